//! The production checklist, docs/operating/production.md, as far as the nodes' statuses show it.

use std::collections::BTreeMap;

use grid::NodeStatus;

use super::finding::{Finding, Severity};
use super::observations::{Observations, node_list};
use crate::status::backups::BackupStatus;
use crate::status::cluster;
use crate::status::placement::Placement;
use crate::status::production::ProductionStatus;

const REPLICAS_MIN: u32 = 3;
/// Findings of other checks that are only notices while a grid is being tried.
const RAISED: [&str; 3] = [
    "audit_roots_unsigned",
    "no_backup_schedule",
    "quorum_in_one_zone",
];

/// An item of the checklist that each node must meet.
struct Item {
    code: &'static str,
    is_missed: fn(&NodeStatus, &ProductionStatus) -> bool,
    cause: &'static str,
    action: &'static str,
}

const ITEMS: [Item; 5] = [
    Item {
        code: "no_authentication",
        is_missed: |status, _| BackupStatus::of(status).is_some_and(|node| !node.is_production),
        cause: "in mode `trusted`, any caller can act as any user",
        action: "set gateway.identity.mode to \"token\" (docs/operating/identity.md)",
    },
    Item {
        code: "peers_without_tls",
        is_missed: |status, _| !status.encrypted,
        cause: "the traffic between nodes is not encrypted",
        action: "start the nodes with --certs, or `grid up` with --tls (docs/operating/machines.md)",
    },
    Item {
        code: "no_database",
        is_missed: |status, _| cluster::pump(status).is_some_and(|pump| !pump.wanted),
        cause: "without PostgreSQL there are no reports, no audit trail and no restore to a point in time",
        action: "start the nodes with --database-url (docs/operating/database.md)",
    },
    Item {
        code: "quick_build",
        is_missed: |_, node| node.is_quick_build,
        cause: "the program is almost unoptimised",
        action: "install a release's archive or package (docs/start/install.md)",
    },
    Item {
        code: "demo_grid",
        is_missed: |_, node| node.is_demo,
        cause: "the grid has sample data, and a sandbox stands in for its outside services",
        action: "create a new grid in another data directory, without --demo and --showcase",
    },
];

/// Adds the checklist's findings to those of the other checks.
pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    let (mut known, mut older) = (Vec::new(), Vec::new());
    for (id, status) in observed.statuses() {
        match ProductionStatus::of(status) {
            Some(node) => known.push((status, node)),
            None => older.push(id),
        }
    }
    for item in &ITEMS {
        let missed = known
            .iter()
            .filter(|(status, node)| (item.is_missed)(status, node));
        let nodes: Vec<u64> = missed.map(|(status, _)| status.node_id).collect();
        findings.extend(
            (!nodes.is_empty())
                .then(|| warning(item.code, node_list(&nodes), item.cause, item.action)),
        );
    }
    let mut risky: BTreeMap<&(String, String), Vec<u64>> = BTreeMap::new();
    for (status, node) in &known {
        for setting in &node.risky_settings {
            risky.entry(setting).or_default().push(status.node_id);
        }
    }
    for ((key, cause), nodes) in risky {
        let action = format!("remove {key} from the settings, and restart the nodes");
        findings.push(warning("risky_setting", node_list(&nodes), cause, &action));
    }
    if !older.is_empty() {
        findings.push(warning(
            "not_checked",
            node_list(&older),
            "a build before 1.0.0 does not report what the checklist needs",
            "upgrade the grid (docs/operating/upgrading.md)",
        ));
    }
    findings.extend(observed.placement().as_ref().and_then(redundancy));
    for finding in findings.iter_mut() {
        if RAISED.contains(&finding.code) {
            finding.severity = finding.severity.max(Severity::Warning);
        }
    }
}

fn redundancy(placement: &Placement) -> Option<Finding> {
    let grid = "the grid".to_owned();
    if placement.replicas < REPLICAS_MIN || placement.zones.len() < REPLICAS_MIN as usize {
        return Some(warning(
            "too_few_replicas",
            grid,
            "with fewer than three replicas, one failed node stops its partitions",
            "run at least three nodes with three replicas (docs/operating/membership.md)",
        ));
    }
    placement.zones.values().any(String::is_empty).then(|| {
        warning(
            "no_zones",
            grid,
            "some nodes have no zone, so the grid cannot tell whether they fail together",
            "start each node with --zone, naming its machine, rack or data centre (docs/operating/membership.md)",
        )
    })
}

fn warning(code: &'static str, subject: String, cause: &str, action: &str) -> Finding {
    Finding {
        code,
        severity: Severity::Warning,
        subject,
        cause: cause.to_owned(),
        evidence: Vec::new(),
        action: action.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::examine;
    use super::super::fixtures::{by_code, healthy, node};
    use super::*;
    use crate::status::backups::ATTACHED_BACKUP;
    use crate::status::cluster::ATTACHED_PLACEMENT;
    use crate::status::production::ATTACHED_PRODUCTION;

    fn attach(observed: &mut Observations, id: u64, key: &str, value: Value) {
        node(observed, id).attached.insert(key.to_owned(), value);
    }

    fn placement(replicas: u32, third_zone: &str) -> Value {
        json!({"replicas": replicas, "zones": {"1": "a", "2": "b", "3": third_zone}, "map_replicas": [1, 2, 3]})
    }

    fn ready() -> Observations {
        let mut observed = healthy();
        observed.is_for_production = true;
        for id in [1, 2, 3] {
            node(&mut observed, id).encrypted = true;
            attach(&mut observed, id, ATTACHED_PRODUCTION, json!({}));
        }
        attach(&mut observed, 1, ATTACHED_PLACEMENT, placement(3, "c"));
        observed
    }

    #[test]
    fn each_missed_item_is_the_only_finding_and_only_for_production() {
        assert_eq!(examine(&ready()), []);
        let facts = [("is_quick_build", "quick_build"), ("is_demo", "demo_grid")];
        let facts = facts.map(|(fact, code)| (ATTACHED_PRODUCTION, json!({fact: true}), code));
        let others = [
            (ATTACHED_PRODUCTION, Value::Null, "not_checked"),
            (
                ATTACHED_PRODUCTION,
                json!({"risky_settings": [["pump.archive", "so"]]}),
                "risky_setting",
            ),
            (ATTACHED_PLACEMENT, placement(1, "c"), "too_few_replicas"),
            (ATTACHED_PLACEMENT, placement(3, ""), "no_zones"),
        ];
        for (key, value, code) in facts.into_iter().chain(others) {
            let mut observed = ready();
            attach(&mut observed, 1, key, value);
            assert_eq!(examine(&observed), [by_code(&observed, code)]);
            observed.is_for_production = false;
            assert_eq!(examine(&observed), [], "{code}");
        }
    }

    #[test]
    fn a_node_in_mode_trusted_without_backups_gets_two_warnings() {
        let mut observed = ready();
        attach(&mut observed, 1, ATTACHED_BACKUP, json!({}));
        for code in ["no_authentication", "no_backup_schedule"] {
            assert_eq!(by_code(&observed, code).severity, Severity::Warning);
        }
        observed.is_for_production = false;
        assert_eq!(examine(&observed), []);
    }

    #[test]
    fn the_checklist_page_names_every_finding() {
        let page = include_str!("../../../../docs/operating/production.md");
        let others = [
            "not_checked",
            "risky_setting",
            "too_few_replicas",
            "no_zones",
        ];
        let codes = ITEMS.iter().map(|item| item.code);
        for code in codes.chain(RAISED).chain(others) {
            assert!(page.contains(&format!("`{code}`")), "{code}");
        }
    }
}
