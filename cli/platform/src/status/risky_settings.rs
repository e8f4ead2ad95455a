//! The settings that trade durability or safety for something else, for `grid doctor --production`.

use grid_config::{Settings, Sources};
use serde_json::Value;

const HOUR_S: u64 = 3_600;
const DAY_S: u64 = 24 * HOUR_S;

/// The values of a setting that are a risk. A default never is.
#[derive(Clone, Copy, Debug)]
enum Risky {
    Changed,
    Zero,
    Above(u64),
    /// A list with an item that ends in one of these.
    Lists(&'static [&'static str]),
}

const EVERY_ADDRESS: Risky = Risky::Lists(&["/0"]);

/// A key or section, its risky values, and their consequence. These are the released settings, which cannot grow; a newer
/// [section](grid_config::Section::risks) states its own risks.
const RISKS: [(&str, Risky, &str); 22] = [
    (
        "cluster.wal_sync",
        Risky::Changed,
        "a power cut loses acknowledged writes",
    ),
    (
        "node.disk_reserve_bytes",
        Risky::Zero,
        "the disk fills up before commands are rejected",
    ),
    (
        "node.pump_backlog_max_bytes",
        Risky::Zero,
        "an outage of the database fills the nodes' disks",
    ),
    (
        "node.log_keep_bytes",
        Risky::Zero,
        "writes that the database loses in a failover cannot be repeated",
    ),
    (
        "node.scrub_bytes_per_s",
        Risky::Zero,
        "a damaged file is found only when it is needed",
    ),
    (
        "node.scrub_interval_s",
        Risky::Above(30 * DAY_S),
        "a damaged file is found late",
    ),
    (
        "node.clock_gap_max_s",
        Risky::Above(DAY_S),
        "a wrong clock after a reboot ends deadlines without a confirmation",
    ),
    (
        "gateway.identity.leeway_s",
        Risky::Above(300),
        "expired tokens keep working",
    ),
    (
        "gateway.identity.token_life_max_s",
        Risky::Above(31 * DAY_S),
        "a stolen token works for over a month",
    ),
    (
        "gateway.identity.default_roles",
        Risky::Lists(&["admin", "manager"]),
        "every user of the provider has that role",
    ),
    (
        "gateway.identity.allowed_origins",
        Risky::Lists(&["*"]),
        "every web page may call the gateway",
    ),
    (
        "gateway.identity.trusted_proxies",
        EVERY_ADDRESS,
        "every client can choose its address, and so evade limits",
    ),
    (
        "gateway.edge.exempt",
        EVERY_ADDRESS,
        "no client has a rate limit",
    ),
    (
        "gateway.quotas",
        Risky::Zero,
        "one caller can store, send or guess without a limit",
    ),
    (
        "signals.allowed",
        EVERY_ADDRESS,
        "webhooks can reach every private address",
    ),
    (
        "signals.allow_http",
        Risky::Changed,
        "webhooks can be read and changed on their way",
    ),
    (
        "export.allow_plaintext",
        Risky::Changed,
        "change events and the broker's credentials can be read on their way",
    ),
    (
        "backup.allow_plaintext",
        Risky::Changed,
        "requests to the backup store can be read and replayed",
    ),
    (
        "backup.interval_s",
        Risky::Above(DAY_S),
        "a restore from a backup can lose over a day",
    ),
    (
        "video.free_bytes_min",
        Risky::Zero,
        "recordings fill the disk",
    ),
    (
        "pump.archive",
        Risky::Changed,
        "the grid cannot be restored from the database, or to a point in time",
    ),
    (
        "pump.audit_root_interval_s",
        Risky::Above(HOUR_S),
        "recent changes can be altered in the database unnoticed",
    ),
];

fn is_within(key: &str, section: &str) -> bool {
    key.strip_prefix(section)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

impl Risky {
    fn includes(self, value: &Value) -> bool {
        match self {
            Self::Changed => true,
            Self::Zero => value.as_u64() == Some(0),
            Self::Above(most) => value.as_u64().is_some_and(|number| number > most),
            Self::Lists(ends) => {
                let mut items = value
                    .as_array()
                    .into_iter()
                    .flatten()
                    .filter_map(Value::as_str);
                items.any(|item| ends.iter().any(|end| item.ends_with(end)))
            }
        }
    }
}

/// Each risky setting's key, and a sentence with its value and the consequence.
pub(super) fn find(settings: &Settings, sources: &Sources) -> Vec<(String, String)> {
    let json = |settings: &Settings| serde_json::to_value(settings).unwrap_or_default();
    let values = json(settings);
    let changed = super::ignored_settings::changed_keys(&values, &json(&Settings::default()));
    let risky = changed.into_iter().filter_map(|key| {
        let value = key.split('.').fold(&values, |section, name| &section[name]);
        let (.., consequence) = RISKS
            .iter()
            .find(|(section, risky, _)| is_within(&key, section) && risky.includes(value))?;
        let text = format!("with {key} = {value}, {consequence}");
        Some((key, text))
    });
    let of_sections = sources.risks().iter();
    let of_sections = of_sections
        .map(|(key, consequence)| ((*key).to_owned(), format!("with this {key}, {consequence}")));
    risky.chain(of_sections).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_risk_names_a_setting() {
        let defaults = serde_json::to_value(Settings::default()).unwrap();
        for (key, ..) in RISKS {
            let default = key
                .split('.')
                .fold(&defaults, |section, name| &section[name]);
            assert!(!default.is_null(), "{key} is no setting");
        }
    }

    #[test]
    fn only_risky_values_are_found() {
        assert_eq!(find(&Settings::default(), &Sources::default()), []);
        let settings = serde_json::json!({
            "cluster": {"wal_sync": "never"},
            "node": {"scrub_bytes_per_s": 1, "log_keep_bytes": 0},
            "gateway": {"identity": {"leeway_s": 301, "trusted_proxies": ["10.0.0.0/8"]}, "edge": {"exempt": ["::/0"]}},
            "signals": {"allow_http": true},
            "pump": {"archive": false, "archive_keep_hours": 1},
        });
        let newer = crate::configuration::fixtures::configuration("signals.loyalty.points = 100");
        let found = find(&serde_json::from_value(settings).unwrap(), &newer.sources);
        let keys: BTreeSet<&str> = found.iter().map(|(key, _)| key.as_str()).collect();
        let expected = "cluster.wal_sync gateway.edge.exempt gateway.identity.leeway_s node.log_keep_bytes pump.archive signals.allow_http signals.loyalty.points";
        assert_eq!(keys, expected.split(' ').collect());
    }
}
