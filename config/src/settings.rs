//! The settings, each with its unit, default and bounds.

use std::collections::BTreeMap;
use std::path::PathBuf;

use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

use crate::backup::BackupSettings;
use crate::branding::BrandingSettings;
use crate::edge::EdgeSettings;
use crate::error::ConfigError;
use crate::export::ExportSettings;
use crate::gateway_tls::GatewayTlsSettings;
use crate::identity::IdentitySettings;
use crate::mail::MailSettings;
use crate::objectives::ObjectiveSettings;
use crate::passes::PassSettings;
use crate::payments::PaymentSettings;
use crate::pump::PumpSettings;
use crate::quotas::QuotaSettings;
use crate::secret::SharedSecret;
use crate::services::{self, ServiceSettings};
use crate::tracing::TracingSettings;
use crate::video::{VideoOrigins, VideoSettings};
use crate::wallets::WalletSettings;
use crate::webhooks::WebhookSettings;

/// The maximum partition count. Metric labels and messages between nodes rely on this bound.
pub const PARTITIONS_MAX: u32 = 256;

/// Below this, a busy node would spend all its time writing snapshots.
const REPLAY_BYTES_MIN: u64 = 1 << 20;

/// Purchases are kept for at least a year.
const RETENTION_DAYS_MIN: u32 = 365;

/// All settings of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Settings {
    /// Settings that must be equal on all nodes.
    pub cluster: ClusterSettings,
    /// Storage, queues and TLS of this node.
    pub node: NodeSettings,
    /// This node's gateway.
    pub gateway: GatewaySettings,
    /// This node's data pump.
    pub pump: PumpSettings,
    /// The exporter of change events to NATS JetStream.
    pub export: ExportSettings,
    /// Scheduled backups.
    pub backup: BackupSettings,
    /// Payment providers.
    pub payments: PaymentSettings,
    /// Outgoing email.
    pub mail: MailSettings,
    /// Optional wallet features.
    pub wallets: WalletSettings,
    /// Outgoing webhooks: the section `[webhooks]`.
    pub signals: WebhookSettings,
    /// The outside services of deployed units, by any label.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub services: BTreeMap<String, ServiceSettings>,
    /// The media server of live sales.
    pub video: VideoSettings,
    /// Distributed tracing.
    pub tracing: TracingSettings,
}

/// When a command is acknowledged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum WalSync {
    /// After a majority has synced its write-ahead log. A power cut loses no acknowledged command.
    #[default]
    Always,
    /// After a majority has written its log, without a sync. If a majority loses power, the latest commands may be lost. Use it
    /// only to measure the cost of syncing.
    Never,
}

/// Settings that must be the same on all nodes of a grid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ClusterSettings {
    /// Partitions of the grid, fixed when it is created. Default 16, 1 to 256.
    pub partitions: u32,
    /// Replicas of each partition in a new grid, at most one per node. Default 3, 1 to 7, odd. `grid node replicas`
    /// changes the count of an existing grid.
    pub replicas: u32,
    /// Leaders send a heartbeat this often. Default 150 ms.
    pub heartbeat_interval_ms: u64,
    /// A follower starts an election after a random time without a heartbeat, between this and `election_timeout_max_ms`. Defaults
    /// 600 and 1000 ms. The minimum must be at least three heartbeat intervals.
    pub election_timeout_min_ms: u64,
    /// See `election_timeout_min_ms`. It is also how long a leader's lease lasts.
    pub election_timeout_max_ms: u64,
    /// Default `always`.
    pub wal_sync: WalSync,
    /// Whether the grid has the applications, ticketing and auctions. Default true; fixed when the grid is created.
    pub apps: bool,
}

impl Default for ClusterSettings {
    fn default() -> Self {
        Self {
            partitions: 16,
            replicas: 3,
            heartbeat_interval_ms: 150,
            election_timeout_min_ms: 600,
            election_timeout_max_ms: 1_000,
            wal_sync: WalSync::Always,
            apps: true,
        }
    }
}

/// The end of a fingerprint without applications. With them, the fingerprint is that of the released builds.
const NO_APPS: &str = ";apps=false";

impl ClusterSettings {
    /// The setting `apps` in a [fingerprint](Self::fingerprint).
    #[must_use]
    pub fn has_apps(fingerprint: &str) -> bool {
        !fingerprint.ends_with(NO_APPS)
    }

    /// A string that is equal on two nodes exactly if their cluster settings are.
    #[must_use]
    pub fn fingerprint(&self) -> String {
        format!(
            "partitions={};replicas={};heartbeat={};election={}..{};sync={:?}{}",
            self.partitions,
            self.replicas,
            self.heartbeat_interval_ms,
            self.election_timeout_min_ms,
            self.election_timeout_max_ms,
            self.wal_sync,
            if self.apps { "" } else { NO_APPS }
        )
    }

    /// Whether nodes with these [fingerprints](Self::fingerprint) can run in one grid.
    ///
    /// The replica count is left out, because the cluster map decides it once the grid exists. It stays in the
    /// fingerprint for released builds, which compare the whole text.
    #[must_use]
    pub fn are_compatible(one: &str, other: &str) -> bool {
        let matters = |part: &&str| !part.starts_with("replicas=");
        let others = other.split(';').filter(matters);
        one.split(';').filter(matters).eq(others)
    }
}

/// Settings of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct NodeSettings {
    /// Where the node keeps its log and snapshots. Default `data`.
    pub data_dir: PathBuf,
    /// The node's failure domain, such as a rack. A partition's replicas are placed in different zones if there are enough.
    /// Default empty: the node shares its zone with no other.
    pub zone: String,
    /// The node's memory limit, if it is below that of its cgroup, rlimit or machine. Default 0: none of its own.
    pub memory_limit_bytes: u64,
    /// A partition's snapshot is taken after this many log entries, or later if its state is large. Default 50,000.
    pub snapshot_every_entries: u64,
    /// The cost, in bytes of log, that a restart may replay in addition to half the size of the snapshots. Beyond it, a partition
    /// takes a snapshot. At least 1 MiB. Default 64 MiB, which replays in about a second.
    pub replay_bytes_max: u64,
    /// The most commands queued for a partition's leader. Further commands get `overloaded`. Default 16,384.
    pub proposal_queue_max: usize,
    /// The most bytes in that queue. Default 32 MiB.
    pub proposal_queue_bytes_max: usize,
    /// While commands keep waiting longer than this for a partition's leader, new work gets `overloaded`. Default 100 ms.
    pub queue_delay_target_ms: u64,
    /// Memory for recent changes of a partition, in bytes. Default 16 MiB.
    pub feed_bytes_max: usize,
    /// The certificate of the grid's CA in PEM, or several during a rotation. With this and the node's certificate and key, nodes
    /// connect by mutual TLS. The files are reloaded when they change. Default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_ca_file: Option<PathBuf>,
    /// This node's certificate, see `grid certs create-node`. Default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_certificate_file: Option<PathBuf>,
    /// The certificate's private key. Default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_key_file: Option<PathBuf>,
    /// Whether nodes without certificates may connect beyond loopback. Use it only on an isolated network. Default `false`.
    pub tls_allow_plaintext: bool,
    /// The secret with which a gateway without a certificate authenticates to a node. It is not configurable: in mode `token` the
    /// program takes it from the grid's secrets. Default none: any client that reaches the node's port may act as a gateway.
    #[serde(skip)]
    pub gateway_secret: Option<SharedSecret>,
    /// Whether partition leaders are balanced across the nodes automatically. Default true.
    pub balance_leaders: bool,
    /// With less free disk space than this, new commands get `overloaded` and leaders move to nodes with space. Below half of it,
    /// the node also stops appending entries from other leaders. The reserve is for snapshots, which allow old log segments to be
    /// deleted, so set at least twice the largest partition's snapshot. Default 256 MiB. With 0, commands are rejected only when a
    /// segment does not fit.
    pub disk_reserve_bytes: u64,
    /// The bytes of log, over all partitions of the node, that the database may lack before new work is throttled towards the
    /// pump's rate. Default 4 GiB; 0 turns it off.
    pub pump_backlog_soft_bytes: u64,
    /// The backlog at which new work gets `overloaded`. Payments, releases and closing continue. It must exceed the soft limit.
    /// Default 8 GiB; 0 turns it off.
    pub pump_backlog_max_bytes: u64,
    /// The bytes of each partition's log that are kept after the database has them, in case it loses recent writes through a
    /// restored backup or a failover to an asynchronous replica. Default 16 MiB.
    pub log_keep_bytes: u64,
    /// A node whose syncs usually take longer than this, and four times as long as another node's, leads no partition that others
    /// can lead. Default 100 ms; 0 turns it off.
    pub slow_sync_ms: u64,
    /// The maximum rate at which stored files are reread and verified. Default 4 MiB a second; 0 turns scrubbing off.
    pub scrub_bytes_per_s: u64,
    /// The pause between two passes over all files. Default 3,600 s.
    pub scrub_interval_s: u64,
    /// After a reboot, the machine's clock may be this far ahead of the grid's last known time. If it is further ahead, and no
    /// other machine's clock agrees, the grid waits for `grid clock confirm`. Default 3,600 s.
    pub clock_gap_max_s: u64,
}

impl Default for NodeSettings {
    fn default() -> Self {
        Self {
            data_dir: PathBuf::from("data"),
            zone: String::new(),
            memory_limit_bytes: 0,
            snapshot_every_entries: 50_000,
            replay_bytes_max: 64 << 20,
            proposal_queue_max: 16_384,
            proposal_queue_bytes_max: 32 << 20,
            queue_delay_target_ms: 100,
            feed_bytes_max: 16 << 20,
            tls_ca_file: None,
            tls_certificate_file: None,
            tls_key_file: None,
            tls_allow_plaintext: false,
            gateway_secret: None,
            balance_leaders: true,
            disk_reserve_bytes: 256 << 20,
            pump_backlog_soft_bytes: 4 << 30,
            pump_backlog_max_bytes: 8 << 30,
            log_keep_bytes: 16 << 20,
            slow_sync_ms: 100,
            scrub_bytes_per_s: 4 << 20,
            scrub_interval_s: 3_600,
            clock_gap_max_s: 3_600,
        }
    }
}

/// Settings of a node's gateway.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct GatewaySettings {
    /// The most concurrent connections. Further ones get status 503. Default 50,000.
    pub connections_max: usize,
    /// The longest WebSocket message from a client, in bytes. Default 64 KiB.
    pub message_bytes_max: usize,
    /// The largest HTTP body of a new event, in bytes. Other bodies have at most 256 KiB. Default 16 MiB (a venue of 200,000
    /// seats).
    pub body_bytes_max: usize,
    /// The most messages queued for one client. Beyond it the connection is closed. Default 1,024.
    pub send_queue_max: usize,
    /// The most requests in flight per connection. Further ones wait in the socket. Default 64.
    pub requests_in_flight_max: usize,
    /// The most requests in flight over all connections. Further ones get `overloaded`. Default 32,768.
    pub work_max: usize,
    /// The most bytes in the bodies of those requests. An HTTP body counts with its first 16 KiB. Default 256 MiB.
    pub work_bytes_max: usize,
    /// Memory for receiving and parsing bodies of more than 16 KiB, and for decoding pictures. Default 1 GiB.
    pub body_memory_bytes_max: usize,
    /// The most subscriptions per connection. Default 256.
    pub subscriptions_max: usize,
    /// A request without a result after this time gets `unavailable`. Default 10,000 ms.
    pub request_timeout_ms: u64,
    /// The interval for pinging clients, so that proxies keep idle connections open. Default 25,000 ms.
    pub ping_interval_ms: u64,
    /// A client that sends nothing, not even a pong, for this long is closed. Default 60,000 ms.
    pub idle_timeout_ms: u64,
    /// The minimum interval between seat updates to one subscriber. Default 200 ms (5 a second).
    pub seat_update_interval_ms: u64,
    /// `GET /v1/route` steers the clients of one auction, event or sale to this many gateways. Default 0: to all of them.
    pub gateways_per_topic: usize,
    /// The gateway's URL for clients, `http://…` or `https://…`. Set it behind a proxy, in a container, or when listening on all
    /// addresses. Default: the listen address, which is advertised only locally if other machines cannot use it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub public_url: Option<String>,
    /// The time zone in which pages show times, such as `Europe/Berlin`. Default: this machine's zone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// The operator's name, colours, logo and legal links: the section `[gateway.branding]`.
    pub house: BrandingSettings,
    /// Whether the counter takes cash. Default: true, unless payments get fiscal receipts, which the counter cannot issue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub counter_takes_cash: Option<bool>,
    /// The least number of days from the start of an event's on-sale to the event, by the venue's clocks. Default 0: no limit.
    pub on_sale_lead_days_min: u16,
    /// A TrueType or OpenType font for printed tickets, for scripts other than Latin, Greek and Cyrillic. Default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ticket_font_file: Option<PathBuf>,
    /// Apple Wallet and Google Wallet passes. Default none.
    pub passes: PassSettings,
    /// Derived from the section `[video]` when the settings are loaded.
    #[serde(skip)]
    pub video: Option<VideoOrigins>,
    /// The file with the admin token, 64 hexadecimal digits. `SPACEGRID_ADMIN_TOKEN` and the command line take precedence.
    /// Default: `admin.token` in the data directory, created at the first start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub admin_token_file: Option<PathBuf>,
    /// The file with the token for `/metrics` in mode `token`: 64 hexadecimal digits. Default none: only the admin token is
    /// accepted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metrics_token_file: Option<PathBuf>,
    /// Authentication of callers.
    pub identity: IdentitySettings,
    /// Limits per IP address and per user.
    pub edge: EdgeSettings,
    /// How much a caller can make the grid store, send or guess.
    pub quotas: QuotaSettings,
    /// The TLS listener.
    pub tls: GatewayTlsSettings,
    /// Service level objectives.
    pub objectives: ObjectiveSettings,
    /// A copy of the section `[wallets]`, made while loading. It cannot be set here.
    #[serde(skip)]
    pub wallets: WalletSettings,
    /// A copy of the section `[tracing]`, in the same way.
    #[serde(skip)]
    pub tracing: TracingSettings,
}

impl Default for GatewaySettings {
    fn default() -> Self {
        Self {
            connections_max: 50_000,
            gateways_per_topic: 0,
            tracing: TracingSettings::default(),
            message_bytes_max: 64 << 10,
            body_bytes_max: 16 << 20,
            send_queue_max: 1_024,
            requests_in_flight_max: 64,
            work_max: 32_768,
            work_bytes_max: 256 << 20,
            body_memory_bytes_max: 1 << 30,
            subscriptions_max: 256,
            request_timeout_ms: 10_000,
            ping_interval_ms: 25_000,
            idle_timeout_ms: 60_000,
            seat_update_interval_ms: 200,
            public_url: None,
            time_zone: None,
            house: BrandingSettings::default(),
            counter_takes_cash: None,
            on_sale_lead_days_min: 0,
            ticket_font_file: None,
            passes: PassSettings::default(),
            video: None,
            admin_token_file: None,
            metrics_token_file: None,
            identity: IdentitySettings::default(),
            edge: EdgeSettings::default(),
            quotas: QuotaSettings::default(),
            tls: GatewayTlsSettings::default(),
            objectives: ObjectiveSettings::default(),
            wallets: WalletSettings::default(),
        }
    }
}

impl GatewaySettings {
    fn address_violation(&self) -> Option<(&'static str, String)> {
        let url = self.public_url.as_deref()?;
        let rule = "http:// or https:// and a host".to_owned();
        (!is_gateway_url(url)).then_some(("gateway.public_url", rule))
    }

    fn time_zone_violation(&self) -> Option<(&'static str, String)> {
        let name = self.time_zone.as_deref()?;
        let rule = "a zone of the IANA database, such as Europe/Berlin".to_owned();
        let is_known = TimeZone::get(name).is_ok();
        (!is_known).then_some(("gateway.time_zone", rule))
    }
}

/// Whether a string is a valid gateway URL.
#[must_use]
pub fn is_gateway_url(text: &str) -> bool {
    let rest = text
        .strip_prefix("http://")
        .or_else(|| text.strip_prefix("https://"));
    rest.is_some_and(|rest| {
        rest.starts_with(|first: char| first != '/') && rest.bytes().all(|b| b.is_ascii_graphic())
    })
}

impl Settings {
    /// The prefixes of the keys that only the applications read.
    pub const KEYS_OF_APPS: &[&str] = &["payments.", "mail.", "video.", "gateway.passes."];

    /// Checks the bounds of values and the rules between settings.
    ///
    /// # Errors
    /// [`ConfigError::Invalid`] with the setting and its bounds.
    pub fn validate(&self) -> Result<(), ConfigError> {
        let gateway = &self.gateway;
        let violation = gateway.identity.violation();
        let violation = violation.or_else(|| gateway.edge.violation());
        let violation = violation.or_else(|| gateway.quotas.violation());
        let violation = violation.or_else(|| gateway.objectives.violation());
        let violation = violation.or_else(|| gateway.address_violation());
        let violation = violation.or_else(|| gateway.time_zone_violation());
        let violation = violation.or_else(|| gateway.house.violation());
        let violation = violation.or_else(|| self.payments.violation());
        let violation = violation.or_else(|| self.mail.violation());
        let violation = violation.or_else(|| self.export.violation());
        let violation = violation.or_else(|| self.backup.violation());
        let violation = violation.or_else(|| self.video.violation());
        let violation = violation.or_else(|| self.tracing.violation());
        let violation = violation.or_else(|| self.signals.violation());
        if let Some((setting, rule)) = violation.or_else(|| gateway.tls.violation()) {
            let setting = setting.to_owned();
            return Err(ConfigError::Invalid { setting, rule });
        }
        if let Some((setting, rule)) = services::violation(&self.services) {
            return Err(ConfigError::Invalid { setting, rule });
        }
        self.validate_bounds()
    }

    fn validate_kept(&self) -> Result<(), ConfigError> {
        let retentions = [
            (
                "pump.retention_changes_days",
                self.pump.retention_changes_days,
            ),
            (
                "pump.retention_purchases_days",
                self.pump.retention_purchases_days,
            ),
        ];
        for (setting, days) in retentions {
            if (1..RETENTION_DAYS_MIN).contains(&days) {
                let rule = format!(
                    "0 (kept for ever), or at least {RETENTION_DAYS_MIN}: they are the log of purchases"
                );
                return Err(ConfigError::Invalid {
                    setting: setting.to_owned(),
                    rule,
                });
            }
        }
        Ok(())
    }

    fn validate_bounds(&self) -> Result<(), ConfigError> {
        self.validate_kept()?;
        let invalid = |setting: &str, rule: &str| {
            Err(ConfigError::Invalid {
                setting: setting.to_owned(),
                rule: rule.to_owned(),
            })
        };
        let cluster = &self.cluster;
        if !(1..=PARTITIONS_MAX).contains(&cluster.partitions) {
            let rule = format!("between 1 and {PARTITIONS_MAX}");
            return invalid("cluster.partitions", &rule);
        }
        if !(1..=7).contains(&cluster.replicas) || cluster.replicas.is_multiple_of(2) {
            return invalid("cluster.replicas", "1, 3, 5 or 7");
        }
        if cluster.heartbeat_interval_ms < 10 {
            return invalid("cluster.heartbeat_interval_ms", "at least 10");
        }
        if cluster.election_timeout_min_ms < 3 * cluster.heartbeat_interval_ms {
            return invalid(
                "cluster.election_timeout_min_ms",
                "at least three heartbeat intervals",
            );
        }
        if cluster.election_timeout_max_ms <= cluster.election_timeout_min_ms {
            return invalid(
                "cluster.election_timeout_max_ms",
                "above election_timeout_min_ms",
            );
        }
        let node = &self.node;
        let files = [
            &node.tls_ca_file,
            &node.tls_certificate_file,
            &node.tls_key_file,
        ];
        if files.iter().any(|file| file.is_some()) && files.iter().any(|file| file.is_none()) {
            return invalid(
                "node.tls_ca_file, tls_certificate_file and tls_key_file",
                "given together or not at all",
            );
        }
        if self.pump.archive_state_every_bytes < REPLAY_BYTES_MIN {
            return invalid("pump.archive_state_every_bytes", "at least 1048576");
        }
        if (1..64 << 20).contains(&node.memory_limit_bytes) {
            return invalid("node.memory_limit_bytes", "0, or at least 67108864");
        }
        if node.replay_bytes_max < REPLAY_BYTES_MIN {
            return invalid("node.replay_bytes_max", "at least 1048576");
        }
        if node.pump_backlog_max_bytes > 0
            && node.pump_backlog_max_bytes <= node.pump_backlog_soft_bytes
        {
            return invalid(
                "node.pump_backlog_max_bytes",
                "0, or above pump_backlog_soft_bytes",
            );
        }
        self.validate_positive()
    }

    fn validate_positive(&self) -> Result<(), ConfigError> {
        let positive = [
            (
                "node.snapshot_every_entries",
                self.node.snapshot_every_entries > 0,
            ),
            ("node.proposal_queue_max", self.node.proposal_queue_max > 0),
            (
                "node.proposal_queue_bytes_max",
                self.node.proposal_queue_bytes_max > 0,
            ),
            (
                "node.queue_delay_target_ms",
                self.node.queue_delay_target_ms > 0,
            ),
            ("node.scrub_interval_s", self.node.scrub_interval_s > 0),
            ("gateway.connections_max", self.gateway.connections_max > 0),
            ("gateway.send_queue_max", self.gateway.send_queue_max > 0),
            (
                "gateway.requests_in_flight_max",
                self.gateway.requests_in_flight_max > 0,
            ),
            ("gateway.work_max", self.gateway.work_max > 0),
            ("gateway.work_bytes_max", self.gateway.work_bytes_max > 0),
            (
                "gateway.body_memory_bytes_max",
                self.gateway.body_memory_bytes_max > 0,
            ),
            ("pump.batch_changes_max", self.pump.batch_changes_max > 0),
            ("pump.connections_max", self.pump.connections_max > 0),
            ("pump.retry_min_ms", self.pump.retry_min_ms > 0),
            (
                "pump.audit_root_interval_s",
                self.pump.audit_root_interval_s > 0,
            ),
            (
                "pump.audit_root_leaves_max",
                self.pump.audit_root_leaves_max > 0,
            ),
        ];
        match positive.iter().find(|(_, holds)| !holds) {
            Some((setting, _)) => Err(ConfigError::Invalid {
                setting: (*setting).to_owned(),
                rule: "at least 1".to_owned(),
            }),
            None => Ok(()),
        }
    }
}
