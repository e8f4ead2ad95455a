//! Standalone gateways: the services that they may call on a node, and the table of live gateways.
//!
//! ```text
//!   gateway ─ every second, to every node: its URL, map epoch and revocation serial ─► node
//!           ◄─ the time, a newer map, the leaders, new revocations, other gateways ────┘
//! ```
//!
//! [`may_request`] and [`may_follow`] are the allow-list: commands, queries, routes, change feeds, the report above, a user's own
//! logout, [`deposits`](super::deposits), spool files, [`inquiries`](super::inquiries), key checks, load reports, monitoring data and reservations. Node-to-node
//! services (consensus, membership, rebuilding, node status) are excluded. A new service is denied until it is added here.
//!
//! Invariants: the table is bounded; a gateway expires from it after [`REPORT_LIFETIME`] without a report; the only cluster metadata
//! that a gateway can change are the revocation list, which it can only make stricter, and the reservations of partitions.
//!
//! This module does not persist gateways, which are stateless, and does not inspect commands or queries.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::messages::{GossipUpdate, SERVICE_SPOOL_FILE};
use super::revocations::{Revocation, RevocationUpdate};
use crate::health::status::GatewayEntry;
use crate::platform::monotonic_now;
use crate::service::wire::{
    SERVICE_EXECUTE, SERVICE_EXECUTE_GATHERED, SERVICE_EXECUTE_TRACED, SERVICE_FEED,
    SERVICE_FILTERED_FEED, SERVICE_FORWARD, SERVICE_QUERY, SERVICE_QUERY_EACH, SERVICE_REPLAY,
    SERVICE_ROUTES,
};

/// A gateway's [`Heartbeat`], answered with a [`HeartbeatReply`].
pub(crate) const SERVICE_HEARTBEAT: u8 = 50;
/// Revokes a subject's credentials.
pub(crate) const SERVICE_REVOKE: u8 = 51;
/// Stores a [deposit](super::deposits).
pub(crate) const SERVICE_DEPOSIT: u8 = 52;

/// Checks whether a key ID matches the grid's.
pub(crate) const SERVICE_KEY: u8 = 53;
/// Answers an [inquiry](super::inquiries).
pub(crate) const SERVICE_INQUIRY: u8 = 54;
/// Takes a process's load report, and returns a newer placement policy.
pub(crate) const SERVICE_LOAD: u8 = 55;
/// Reserves a partition for a dedicated sale.
pub(crate) const SERVICE_RESERVE: u8 = 56;
/// Takes a process's [monitoring data](super::observers).
pub(crate) const SERVICE_BROADCAST: u8 = 57;

/// How long a gateway counts as live after its last report.
const REPORT_LIFETIME: Duration = Duration::from_millis(5_000);
/// Capacity of the table. While it is full, new gateways are not recorded.
const GATEWAYS_MAX: usize = 256;
/// Maximum length of a gateway's URL. A gateway with a longer one is not recorded.
const URL_BYTES_MAX: usize = 256;

/// Whether a gateway may send requests to this service.
pub(crate) fn may_request(service: u8) -> bool {
    matches!(
        service,
        SERVICE_EXECUTE
            | SERVICE_QUERY
            | SERVICE_HEARTBEAT
            | SERVICE_REVOKE
            | SERVICE_DEPOSIT
            | SERVICE_SPOOL_FILE
            | SERVICE_KEY
            | SERVICE_INQUIRY
            | SERVICE_LOAD
            | SERVICE_RESERVE
            | SERVICE_BROADCAST
            | SERVICE_QUERY_EACH
            | SERVICE_EXECUTE_TRACED
            | SERVICE_EXECUTE_GATHERED
            | SERVICE_ROUTES
            | SERVICE_FORWARD
    )
}

/// Whether a gateway may open a stream to this service of a node.
pub(crate) fn may_follow(service: u8) -> bool {
    matches!(
        service,
        SERVICE_FEED | SERVICE_FILTERED_FEED | SERVICE_REPLAY
    )
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Heartbeat {
    /// Empty while the gateway is not ready or is shutting down.
    pub(crate) url: String,
    pub(crate) version: String,
    /// The epoch of the gateway's cluster map.
    pub(crate) epoch: u64,
    /// The serial of the gateway's revocation list.
    pub(crate) revocations: u64,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct HeartbeatReply {
    pub(crate) grid_id: u128,
    pub(crate) news: GossipUpdate,
    pub(crate) revocations: RevocationUpdate,
    /// The gateways that this node knows.
    pub(crate) gateways: Vec<GatewayEntry>,
}

/// A gateway's revocation, such as a logout, which the node forwards to the meta leader.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct RevokeRequest {
    pub(crate) order: Revocation,
    pub(crate) remaining_ms: u64,
}

/// The gateways that have reported recently.
#[derive(Debug, Default)]
pub(crate) struct Gateways {
    last_seen: Mutex<BTreeMap<u64, (GatewayEntry, Instant)>>,
}

impl Gateways {
    /// Records an entry received from a gateway or a node. An empty or invalid URL removes the gateway.
    pub(crate) fn record(&self, entry: GatewayEntry, now: Instant) {
        let is_text = entry.url.bytes().all(|byte| byte.is_ascii_graphic());
        let is_valid = is_text && entry.url.len() <= URL_BYTES_MAX;
        let mut last_seen = self.last_seen.lock();
        last_seen.retain(|_, (_, at)| is_live(*at, now));
        if entry.url.is_empty() || !is_valid {
            last_seen.remove(&entry.id);
        } else if last_seen.len() < GATEWAYS_MAX || last_seen.contains_key(&entry.id) {
            last_seen.insert(entry.id, (entry, now));
        }
    }

    /// The live gateways, including all that share a URL behind a load balancer.
    pub(super) fn with_shared_urls(&self) -> Vec<GatewayEntry> {
        let now = monotonic_now();
        let last_seen = self.last_seen.lock();
        let live = last_seen.values().filter(|(_, at)| is_live(*at, now));
        live.map(|(entry, _)| entry.clone()).collect()
    }

    /// The live gateways, sorted by URL.
    pub(crate) fn live(&self) -> Vec<GatewayEntry> {
        let mut live = self.with_shared_urls();
        live.sort_by(|one, other| (&one.url, one.id).cmp(&(&other.url, other.id)));
        // A gateway that was killed and restarted at the same URL has two entries. List it once.
        live.dedup_by(|one, other| one.url == other.url);
        live
    }
}

fn is_live(at: Instant, now: Instant) -> bool {
    now.saturating_duration_since(at) < REPORT_LIFETIME
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(id: u64, url: &str) -> GatewayEntry {
        GatewayEntry {
            id,
            url: url.to_owned(),
            version: String::new(),
        }
    }

    fn urls(gateways: &Gateways) -> Vec<String> {
        let live = gateways.live().into_iter();
        live.map(|entry| entry.url).collect()
    }

    #[test]
    fn a_gateway_is_listed_while_it_sends_reports() {
        let gateways = Gateways::default();
        let now = monotonic_now();
        let long_ago = now
            .checked_sub(2 * REPORT_LIFETIME)
            .expect("since the start");
        gateways.record(entry(1, "http://gone"), long_ago);
        assert!(
            urls(&gateways).is_empty(),
            "the gateway's last report has expired"
        );
        gateways.record(entry(2, "http://b"), now);
        gateways.record(entry(3, "http://a"), now);
        gateways.record(entry(4, "http://b"), now);
        assert_eq!(urls(&gateways), ["http://a", "http://b"]);
        gateways.record(entry(3, ""), now);
        assert_eq!(
            urls(&gateways),
            ["http://b"],
            "the gateway has deregistered"
        );
        gateways.record(entry(5, "http://a b"), now);
        gateways.record(
            entry(6, &format!("http://{}", "x".repeat(URL_BYTES_MAX))),
            now,
        );
        assert_eq!(urls(&gateways), ["http://b"], "neither is an address");
    }

    #[test]
    fn new_gateways_fill_the_table_to_its_bound_and_evict_no_other() {
        let gateways = Gateways::default();
        let now = monotonic_now();
        gateways.record(entry(0, "http://first"), now);
        for id in 1..GATEWAYS_MAX as u64 + 50 {
            gateways.record(entry(id, &format!("http://{id}")), now);
        }
        let live = urls(&gateways);
        assert_eq!(live.len(), GATEWAYS_MAX);
        assert!(live.contains(&"http://first".to_owned()));
    }

    #[test]
    fn gateways_may_use_only_the_services_of_clients() {
        let allowed: Vec<u8> = (0..=u8::MAX)
            .filter(|service| may_request(*service))
            .collect();
        assert_eq!(
            allowed,
            [
                10, 11, 30, 31, 35, 36, 38, 50, 51, 52, 53, 54, 55, 56, 57, 60
            ],
            "commands, queries, routes, reports, logouts, deposits, spool files, keys, inquiries, load, reservations, monitoring"
        );
        let followed: Vec<u8> = (0..=u8::MAX)
            .filter(|service| may_follow(*service))
            .collect();
        assert_eq!(followed, [12, 18, 32], "feeds and replays");
    }
}
