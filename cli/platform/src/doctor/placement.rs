//! Findings about the cluster map: a zone that holds a quorum, and a map without one.

use grid::ZoneRisk;

use super::finding::{Finding, Severity};
use super::observations::{Observations, node_list};
use crate::status::placement::Placement;

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    let Some(placement) = observed.placement() else {
        return;
    };
    let risks = placement.zone_risks.iter();
    findings.extend(risks.map(|risk| quorum_in_zone(&placement, risk)));
    // With a partition lost too, `no_quorum` has the advice.
    if observed.has_lost_map() && !observed.has_lost_partition() {
        findings.push(map_without_quorum(&placement));
    }
}

fn quorum_in_zone(placement: &Placement, risk: &ZoneRisk) -> Finding {
    let in_zone = placement
        .zones
        .iter()
        .filter(|(_, zone)| **zone == risk.zone);
    let nodes: Vec<u64> = in_zone.map(|(node, _)| *node).collect();
    Finding {
        code: "quorum_in_one_zone",
        // A grid in a single zone was not meant to survive its loss.
        severity: match nodes.len() == placement.zones.len() {
            true => Severity::Notice,
            false => Severity::Warning,
        },
        subject: format!("zone {}", risk.zone),
        cause: format!("losing this zone would leave {} without a quorum", risk.groups_in_words()),
        evidence: vec![format!("active in the zone: {}", node_list(&nodes))],
        action: "run nodes in at least three zones (`--zone`), so that no zone has half of a partition's replicas; \
                 replicas then spread by themselves, which `grid node list` shows"
            .to_owned(),
    }
}

fn map_without_quorum(placement: &Placement) -> Finding {
    Finding {
        code: "map_without_quorum",
        severity: Severity::Critical,
        subject: "the cluster map".to_owned(),
        cause: "most of its replicas do not answer, so nodes cannot join or be removed, and sessions cannot be revoked"
            .to_owned(),
        evidence: vec![format!("its replicas: {}", node_list(&placement.map_replicas))],
        action: "bring those nodes back. If they are lost for good, the partitions still work: `grid backup create`, \
                 then `grid backup restore` into a new grid"
            .to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use grid_core::PartitionId;

    use super::super::fixtures::{by_code, healthy, node};
    use super::*;
    use crate::status::cluster::ATTACHED_PLACEMENT;

    fn placed(zones: [&str; 3], map_replicas: &[u64]) -> Observations {
        let placement = Placement {
            epoch: 2,
            replicas: 3,
            zones: (1..).zip(zones.map(str::to_owned)).collect(),
            map_replicas: map_replicas.to_vec(),
            zone_risks: vec![ZoneRisk {
                zone: zones[0].to_owned(),
                groups: vec![PartitionId(0)],
            }],
            ..Placement::default()
        };
        let mut observed = healthy();
        let value = serde_json::to_value(placement).expect("plain");
        node(&mut observed, 2)
            .attached
            .insert(ATTACHED_PLACEMENT.to_owned(), value);
        observed
    }

    #[test]
    fn a_quorum_in_one_zone_is_a_warning_unless_there_is_no_other_zone() {
        let severity = |zones| by_code(&placed(zones, &[1, 2, 3]), "quorum_in_one_zone").severity;
        assert_eq!(severity(["a", "a", "b"]), Severity::Warning);
        assert_eq!(severity(["a", "a", "a"]), Severity::Notice);
    }

    #[test]
    fn a_map_without_a_quorum_is_found_while_the_partitions_work() {
        let finding = by_code(&placed(["a", "a", "b"], &[3, 4, 5]), "map_without_quorum");
        assert!(finding.action.contains("grid backup create"));
    }
}
