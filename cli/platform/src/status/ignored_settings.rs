//! Settings that are valid but cannot take effect. A node logs a warning for each and runs on; `grid doctor` reports them.
//!
//! A default is never reported, since the operator has not asked for it.

use std::sync::Arc;

use gateway::auth::unit_claims::UnitClaimSettings;
use grid::jobs::JobSpec;
use grid::{ClusterMap, NodeClient};
use grid_config::{IdentityMode, Section as _, Settings};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::configuration::Configuration;
use crate::process::open_files;
use crate::status::cluster::ATTACHED_IGNORED_SETTINGS;

/// One setting without effect.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct IgnoredSetting {
    /// Its key, such as `cluster.replicas`.
    pub(crate) setting: String,
    pub(crate) reason: String,
    pub(crate) remedy: String,
    /// Whether the setting belongs to a feature that is off, so that no request of the operator is overruled.
    #[serde(default)]
    pub(crate) is_unused: bool,
}

impl IgnoredSetting {
    fn new(setting: &str, reason: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self {
            setting: setting.to_owned(),
            reason: reason.into(),
            remedy: remedy.into(),
            is_unused: false,
        }
    }

    fn warn(&self) {
        let Self {
            setting,
            reason,
            remedy,
            ..
        } = self;
        tracing::warn!("the setting {setting} has no effect: {reason}; {remedy}");
    }
}

/// A node's settings, and the rest of its setup that decides whether they take effect.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SettingsContext<'a> {
    pub(crate) configuration: &'a Configuration,
    /// The settings that the node runs with.
    pub(crate) effective: &'a Settings,
    /// The value of `--partitions`.
    pub(crate) partitions_flag: Option<u32>,
    pub(crate) has_database: bool,
}

/// A node's settings without effect.
#[derive(Debug)]
pub(crate) struct IgnoredSettings {
    /// Those that stay so for the life of the process.
    fixed: Vec<IgnoredSetting>,
    /// `cluster.replicas`, if it is set. Whether it matches depends on the cluster map, which changes.
    replicas: Option<u32>,
}

impl IgnoredSettings {
    pub(crate) fn new(circumstances: SettingsContext<'_>) -> Self {
        let Configuration {
            settings: configured,
            sources,
            ..
        } = circumstances.configuration;
        let mut fixed: Vec<_> = partitions(circumstances).into_iter().collect();
        fixed.extend(unused(circumstances));
        fixed.extend(connections(configured));
        Self {
            fixed,
            replicas: sources
                .is_set("cluster.replicas")
                .then_some(configured.cluster.replicas),
        }
    }

    fn current(&self, map: Option<&ClusterMap>) -> Vec<IgnoredSetting> {
        let replicas = self
            .replicas
            .zip(map)
            .and_then(|(wanted, map)| replicas(wanted, map));
        self.fixed.iter().cloned().chain(replicas).collect()
    }

    /// Adds them to the node's status, and logs each when it first applies.
    pub(crate) fn report(self, client: &NodeClient) {
        static JOB: JobSpec = JobSpec::internal("settings_check", "logs settings without effect");
        let (ignored, mut maps) = (Arc::new(self), client.cluster_map());
        let (attached, map) = (Arc::clone(&ignored), maps.clone());
        client.attach(ATTACHED_IGNORED_SETTINGS, move || {
            serde_json::to_value(attached.current(map.borrow().as_deref())).unwrap_or_default()
        });
        client.jobs().start(&JOB, |job| async move {
            let mut logged = Vec::new();
            loop {
                let current = ignored.current(maps.borrow_and_update().as_deref());
                let new = current.iter().filter(|one| !logged.contains(*one));
                new.for_each(IgnoredSetting::warn);
                logged = current;
                job.succeeded();
                if maps.changed().await.is_err() {
                    return job.finish();
                }
            }
        });
    }
}

fn replicas(wanted: u32, map: &ClusterMap) -> Option<IgnoredSetting> {
    let (actual, nodes) = (map.replicas, map.members().count());
    let (reason, remedy) = if wanted != actual {
        (
            format!(
                "it is {wanted}, but it applies only to a new grid, and this grid's replica count is {actual}"
            ),
            format!("run `grid node replicas {wanted}`, or set it to {actual}"),
        )
    } else if nodes < wanted as usize {
        (
            format!("{wanted} replicas need {wanted} nodes, and the grid has {nodes}"),
            "add nodes, or lower it together with `grid node replicas`".to_owned(),
        )
    } else {
        return None;
    };
    Some(IgnoredSetting::new("cluster.replicas", reason, remedy))
}

fn partitions(circumstances: SettingsContext<'_>) -> Option<IgnoredSetting> {
    const KEY: &str = "cluster.partitions";
    let actual = circumstances.effective.cluster.partitions;
    let Configuration {
        settings, sources, ..
    } = circumstances.configuration;
    let configured = sources.is_set(KEY).then_some(settings.cluster.partitions);
    let mut given = [
        (KEY, configured),
        ("--partitions", circumstances.partitions_flag),
    ]
    .into_iter();
    given.find_map(|(setting, wanted)| {
        let wanted = wanted.filter(|wanted| *wanted != actual)?;
        Some(IgnoredSetting::new(
            setting,
            format!(
                "it is {wanted}, but the grid was created with {actual} partitions, which is fixed"
            ),
            format!("set it to {actual}, which a new node also needs in order to join"),
        ))
    })
}

/// Settings that differ from their default, in a setup that never reads them.
fn unused(circumstances: SettingsContext<'_>) -> Vec<IgnoredSetting> {
    let SettingsContext {
        configuration,
        effective,
        ..
    } = circumstances;
    let configured = &configuration.settings;
    let data_dir = &configured.node.data_dir;
    let app_keys = changed_keys(&configuration.values_of_apps, &Value::Null);
    let mut of_apps = Settings::KEYS_OF_APPS.to_vec();
    of_apps.extend(app_keys.iter().map(String::as_str));
    // Key prefixes, whether they are unused, the reason, and the alternative to removing the setting.
    let rules: [(&[&str], bool, &str, &str); 6] = [
        (
            of_apps.as_slice(),
            !effective.cluster.apps,
            "the grid has no applications",
            "create a grid without --no-apps",
        ),
        (
            &["export."],
            !effective.export.is_enabled(),
            "no broker is configured",
            "set export.nats_urls",
        ),
        (
            &["pump.", "node.pump_backlog_"],
            !circumstances.has_database,
            "the node runs without a database",
            "give the node a database",
        ),
        (
            &[
                "gateway.metrics_token_file",
                "gateway.identity.issuer",
                "gateway.identity.second_factor_roles",
                UnitClaimSettings::KEY,
            ],
            effective.gateway.identity.mode == IdentityMode::Trusted,
            "in mode `trusted` the gateway checks no such token",
            "set gateway.identity.mode to `token`",
        ),
        (
            &["pump.archive_keep_hours", "pump.archive_state_every_bytes"],
            circumstances.has_database && !effective.pump.archive,
            "the log is not archived",
            "set pump.archive to true",
        ),
        (
            &["node.data_dir"],
            *data_dir != effective.node.data_dir,
            "the command line decides the directory",
            "use --data-dir or --node-dir",
        ),
    ];
    let json = |settings: &Settings| serde_json::to_value(settings).unwrap_or_default();
    let mut changed = changed_keys(&json(configured), &json(&Settings::default()));
    let taken = serde_json::json!(configuration.sources.taken_values());
    changed.extend(changed_keys(&taken, &Value::Null));
    let unused = rules.into_iter().filter(|(_, is_unused, ..)| *is_unused);
    let unused = unused.map(|(prefixes, _, reason, remedy)| (prefixes, &[][..], reason, remedy));
    let of_apps =
        (configuration.checks.unused_settings)(effective).filter(|_| effective.cluster.apps);
    unused
        .chain(of_apps.map(|it| (it.prefixes, it.except, it.reason, it.remedy)))
        .flat_map(|(prefixes, except, reason, remedy)| {
            let keys = changed.iter();
            keys.filter(move |key| prefixes.iter().any(|prefix| key.starts_with(prefix)))
                .filter(move |key| !except.contains(&key.as_str()))
                .map(move |key| {
                    IgnoredSetting::new(key, reason, format!("{remedy}, or remove the setting"))
                })
        })
        .map(|ignored| IgnoredSetting {
            is_unused: true,
            ..ignored
        })
        .collect()
}

/// The keys whose value is not the default.
pub(super) fn changed_keys(settings: &Value, defaults: &Value) -> Vec<String> {
    fn collect(key: &str, value: &Value, default: &Value, keys: &mut Vec<String>) {
        match value.as_object() {
            Some(fields) => {
                for (name, value) in fields {
                    let inner = format!("{key}.{name}");
                    collect(inner.trim_start_matches('.'), value, &default[name], keys);
                }
            }
            None if value != default => keys.push(key.to_owned()),
            None => {}
        }
    }
    let mut keys = Vec::new();
    collect("", settings, defaults, &mut keys);
    keys
}

fn connections(configured: &Settings) -> Option<IgnoredSetting> {
    let wanted = configured.gateway.connections_max;
    if wanted == Settings::default().gateway.connections_max {
        return None;
    }
    let actual = open_files::reserve_file_descriptors(configured.gateway.clone()).connections_max;
    (actual < wanted).then(|| {
        IgnoredSetting::new(
            "gateway.connections_max",
            format!(
                "it is {wanted}, but the limit on open files leaves room for {actual} connections"
            ),
            "raise the hard limit (`ulimit -Hn`, LimitNOFILE in systemd), or lower the setting",
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ignored(text: &str, has_database: bool) -> Vec<String> {
        let configuration = &crate::configuration::fixtures::configuration(text);
        let mut effective = configuration.settings.clone();
        effective.cluster.partitions = 4;
        effective.node.data_dir = "node-1".into();
        let ignored = IgnoredSettings::new(SettingsContext {
            configuration,
            effective: &effective,
            partitions_flag: Some(4),
            has_database,
        });
        let current = ignored.current(None).into_iter();
        current.map(|one| one.setting).collect()
    }

    #[test]
    fn defaults_are_never_reported() {
        assert_eq!(ignored("", false), [""; 0]);
        let sample = include_str!("../../../../config/spacegrid.toml");
        assert_eq!(ignored(sample, false), ["cluster.partitions"]);
    }

    #[test]
    fn a_setting_is_reported_only_where_it_is_unused() {
        let pump = "[pump]\narchive_ended_after_days = 30";
        assert_eq!(ignored(pump, false), ["pump.archive_ended_after_days"]);
        assert_eq!(ignored(pump, true), [""; 0]);
        assert_eq!(ignored("[signals.loyalty]\npoints = 3", true), [""; 0]);
        for (text, key) in [
            (
                "[cluster]\napps = false\n[signals.loyalty]\npoints = 3",
                "signals.loyalty.points",
            ),
            (
                "cluster.apps = false\nmail.from = 'a@example.com'",
                "mail.from",
            ),
            (
                "gateway.identity.unit_claims.chat = ['name']",
                "gateway.identity.unit_claims.chat",
            ),
            ("[node]\ndata_dir = '/srv'", "node.data_dir"),
            (
                "[gateway]\nmetrics_token_file = 'token'",
                "gateway.metrics_token_file",
            ),
            (
                "[gateway]\nconnections_max = 9000000000",
                "gateway.connections_max",
            ),
            (
                "[pump]\narchive = false\narchive_keep_hours = 1",
                "pump.archive_keep_hours",
            ),
        ] {
            assert_eq!(ignored(text, true), [key]);
        }
    }
}
