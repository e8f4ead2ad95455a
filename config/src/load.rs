//! Loads the settings in one call, for a program whose layers have no [sections](crate::Section) of their own.

use std::path::Path;

use serde::de::DeserializeOwned;

use crate::error::ConfigError;
use crate::settings::Settings;
use crate::sources::Sources;

/// Reads the settings: defaults, then `file` (TOML) if given, then the environment.
///
/// # Errors
/// See [`ConfigError`].
pub fn load(file: Option<&Path>) -> Result<Settings, ConfigError> {
    Ok(Sources::read(file)?.rest()?)
}

impl Settings {
    /// Like [`load()`], for an application that has settings of its own in the same file and environment.
    ///
    /// `keys` lists the application's sections (`loyalty`), and its keys in other sections (`payments.timeout_s`). `T` is
    /// deserialized from those that are set, nested as in the file, so it must supply its own defaults.
    ///
    /// # Errors
    /// See [`ConfigError`].
    pub fn load_with<T: DeserializeOwned>(
        file: Option<&Path>,
        keys: &[&str],
    ) -> Result<(Self, T), ConfigError> {
        let mut sources = Sources::read(file)?;
        let own = sources.take_nested(keys)?;
        Ok((sources.rest()?, own))
    }
}

/// Whether `file` or the environment sets a key such as `cluster.replicas`, even to its default value.
#[must_use]
pub fn is_set(file: Option<&Path>, key: &str) -> bool {
    Sources::read(file).is_ok_and(|sources| sources.is_set(key))
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    fn temp_file(text: &str) -> tempfile::NamedTempFile {
        let mut file = tempfile::NamedTempFile::new().expect("temporary file");
        file.write_all(text.as_bytes()).expect("written");
        file
    }

    #[derive(Debug, Default, serde::Deserialize)]
    #[serde(default, deny_unknown_fields)]
    struct Invented {
        loyalty: Points,
        payments: Points,
    }

    #[derive(Debug, Default, serde::Deserialize)]
    #[serde(default, deny_unknown_fields)]
    struct Points {
        points: u32,
    }

    fn load_invented(text: &str) -> Result<(Settings, Invented), ConfigError> {
        Settings::load_with(
            Some(temp_file(text).path()),
            &["loyalty", "payments.points"],
        )
    }

    #[test]
    fn an_application_owns_a_section_and_a_key_in_a_shared_section() {
        let text = "[loyalty]\npoints = 3\n[payments]\npoints = 5\nprovider_url = 'http://127.0.0.1:7790'\n";
        let (settings, own) = load_invented(text).expect("valid");
        assert_eq!((own.loyalty.points, own.payments.points), (3, 5));
        assert!(settings.payments.provider_url.is_some());
        assert!(load(Some(temp_file(text).path())).is_err());

        let (settings, own) = load_invented("[cluster]\npartitions = 4\n").expect("valid");
        assert_eq!((settings.cluster.partitions, own.payments.points), (4, 0));
    }

    #[test]
    fn an_error_in_or_beside_an_applications_setting_is_reported_by_name() {
        for (text, expected) in [
            ("[loyalty]\npionts = 3\n", "`pionts`"),
            ("[payments]\npionts = 3\n", "`pionts`"),
            ("[loyality]\npoints = 3\n", "`loyality`"),
            ("[payments]\npoints = 'many'\n", "\"payments.points\""),
        ] {
            let error = load_invented(text).expect_err(text).to_string();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }

    #[test]
    fn a_file_overrides_defaults() {
        let file = temp_file("[cluster]\npartitions = 4\n[pump]\nretry_min_ms = 7\n");
        let settings = load(Some(file.path())).expect("valid");
        assert_eq!(settings.cluster.partitions, 4);
        assert_eq!(settings.pump.retry_min_ms, 7);
        assert_eq!(settings.cluster.replicas, 3);
    }

    #[test]
    fn a_section_with_two_names_is_read_under_either() {
        let read = |text: &str| load(Some(temp_file(text).path())).expect("valid");
        let documented =
            read("[webhooks]\nallow_http = true\n[gateway.branding]\nname = 'Opera'\n");
        assert!(documented.signals.allow_http);
        assert_eq!(documented.gateway.house.name, "Opera");
        let released = read("[signals]\nallow_http = true\n[gateway.house]\nname = 'Opera'\n");
        assert_eq!(documented, released);

        let both = read(
            "[signals]\nallowed = ['a.internal']\nallow_http = false\n[webhooks]\nallow_http = true\n",
        );
        assert!(both.signals.allow_http);
        assert_eq!(both.signals.allowed, ["a.internal"]);
    }

    #[test]
    fn a_key_set_to_its_default_counts_as_set() {
        let file = temp_file("[cluster]\nreplicas = 3\n");
        assert!(is_set(Some(file.path()), "cluster.replicas"));
        assert!(!is_set(Some(file.path()), "cluster.partitions"));
    }

    #[test]
    fn disabled_wallet_features_reach_the_gateway_settings() {
        let file = temp_file("[wallets]\ntransfers = false\n");
        let settings = load(Some(file.path())).expect("valid");
        let offered = settings.gateway.wallets;
        assert_eq!((offered.transfers, offered.exchange), (false, true));
    }

    #[test]
    fn an_invalid_setting_is_reported_by_name() {
        let wrong = [
            ("[cluster]\npartition = 4\n", "partition"),
            ("[cluster]\npartitions = 0\n", "cluster.partitions"),
            ("[node]\ntls_ca_file = \"ca.crt\"\n", "tls_key_file"),
            ("[cluster]\nreplicas = 2\n", "cluster.replicas"),
            ("[webhooks]\nallow_http = 7\n", "webhooks.allow_http"),
            (
                "[services.pay]\norigin = 'https://pay.example/v1'\n",
                "services.pay.origin",
            ),
            (
                "[services]\na.origin = 'https://A.example'\nb.origin = 'https://a.example:443/'\n",
                "services.b.units",
            ),
            ("[webhooks]\nunknown = 7\n", "unknown"),
            ("[gateway.branding]\nname = ' '\n", "gateway.branding.name"),
            ("[gateway.house]\nname = ' '\n", "gateway.house.name"),
            (
                "[gateway]\npublic_url = \"grid.example\"\n",
                "gateway.public_url",
            ),
            ("[gateway]\ntime_zone = \"Berlin\"\n", "gateway.time_zone"),
            ("[pump]\nretention_changes_days = 364\n", "at least 365"),
            (
                "[cluster]\nelection_timeout_min_ms = 100\n",
                "cluster.election_timeout_min_ms",
            ),
            (
                "[node]\npump_backlog_max_bytes = 9\npump_backlog_soft_bytes = 9\n",
                "node.pump_backlog_max_bytes",
            ),
            (
                "[node]\nproposal_queue_max = \"many\"\n",
                "proposal_queue_max",
            ),
        ];
        for (text, expected) in wrong {
            let error = load(Some(temp_file(text).path()))
                .expect_err("refused")
                .to_string();
            assert!(error.contains(expected), "{text}: {error}");
        }
        assert!(matches!(
            load(Some(Path::new("nowhere.toml"))),
            Err(ConfigError::Missing(_))
        ));
    }

    #[test]
    fn the_committed_sample_is_the_defaults() {
        let sample = load(Some(Path::new("spacegrid.toml"))).expect("valid");
        assert_eq!(sample, Settings::default());
    }
}
