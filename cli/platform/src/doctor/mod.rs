//! Diagnoses an unhealthy grid, and suggests remedies.
//!
//! ```text
//!   gateways, nodes, database ──gather──► Observations ──checks (pure)──► Findings
//! ```
//!
//! A finding names a cause, not a symptom: a partition that is degraded because a node is dead gets no finding of its own. If
//! the grid is unhealthy and no check explains why, that is also a finding.
//!
//! Finding codes are stable; docs/operating/operations.md explains each.

mod audit;
mod backups;
mod checks;
mod database;
mod disks;
mod finding;
#[cfg(test)]
pub(crate) mod fixtures;
mod from_node;
mod gather;
mod growth;
mod jobs;
mod links;
mod messaging;
mod nodes;
mod observations;
mod placement;
mod production;
mod pumps;
mod replicas;
mod retirement;
mod services;
mod setup;
pub(crate) mod suspended;
mod units;

use grid::health::HealthState;

pub use checks::{AppChecks, AppObservations, CertificateUse, SharedSection, UnusedSettings};
pub use finding::{Finding, Severity};
pub(crate) use from_node::SlowObservations;
pub(crate) use gather::gather;
pub use observations::node_list;
pub(crate) use observations::{Link, ListedUnit, Observations, UnitListing};
pub use services::{OutageAdvice, outages};

/// Runs all checks, and returns the findings, most severe first.
pub(crate) fn examine(observed: &Observations) -> Vec<Finding> {
    if let Some(findings) = nodes::before_founding(observed) {
        return findings;
    }
    let mut findings = Vec::new();
    retirement::check(observed, &mut findings);
    nodes::check(observed, &mut findings);
    links::check(observed, &mut findings);
    disks::check(observed, &mut findings);
    replicas::check(observed, &mut findings);
    placement::check(observed, &mut findings);
    growth::check(observed, &mut findings);
    pumps::check(observed, &mut findings);
    audit::check(observed, &mut findings);
    messaging::check(observed, &mut findings);
    findings.extend((observed.app_checks.diagnose)(AppObservations {
        statuses: &Vec::from_iter(observed.statuses().map(|(_, status)| status)),
        response: &observed.app_response,
        is_for_production: observed.is_for_production,
    }));
    findings.extend(observed.suspended.partitions.iter().map(suspended::finding));
    units::check(observed, &mut findings);
    backups::check(observed, &mut findings);
    setup::check(observed, &mut findings);
    services::check(observed, &mut findings);
    unexplained(observed, &mut findings);
    jobs::check(observed, &mut findings);
    if observed.is_for_production {
        production::check(observed, &mut findings);
    }
    findings.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
    findings
}

/// Adds a finding if the grid is unhealthy and no other finding explains why.
fn unexplained(observed: &Observations, findings: &mut Vec<Finding>) {
    let is_explained = findings
        .iter()
        .any(|finding| finding.severity > Severity::Notice);
    if observed.health.state == HealthState::Healthy || is_explained {
        return;
    }
    let nodes = observed.health.nodes.iter().flat_map(|node| &node.reasons);
    let partitions = observed.health.partitions.iter();
    let reasons = nodes.chain(partitions.flat_map(|partition| &partition.reasons));
    findings.push(Finding {
        code: "not_healthy",
        severity: Severity::Warning,
        subject: "the grid".to_owned(),
        cause: format!(
            "the grid is {}, and none of the known causes fits; the problem may be transient",
            observed.health.state
        ),
        evidence: reasons.take(8).cloned().collect(),
        action: "run `grid doctor` again in a few seconds; then read the nodes' logs".to_owned(),
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use fixtures::healthy;

    #[test]
    fn a_healthy_grid_has_no_findings() {
        assert_eq!(examine(&healthy()), []);
    }

    #[test]
    fn a_grid_that_is_being_founded_gets_no_advice_to_salvage_it() {
        let mut observed = healthy();
        observed.nodes.retain(|id, _| *id == 1);
        let status = fixtures::node(&mut observed, 1);
        (
            status.rules_followed,
            status.rules_known,
            status.unreachable,
        ) = (1, 35, vec![2, 3]);
        status.replicas.clear();
        let findings = examine(&observed);
        assert_eq!((findings.len(), findings[0].code), (1, "not_founded"));
        assert_eq!(findings[0].evidence, ["node 1 cannot reach node 2, node 3"]);
    }

    #[test]
    fn an_unhealthy_grid_always_has_a_finding() {
        let mut observed = healthy();
        observed.health.state = HealthState::Degraded;
        observed.health.partitions[0].reasons = vec!["something new".to_owned()];
        let findings = examine(&observed);
        assert_eq!(findings[0].code, "not_healthy");
        assert_eq!(findings[0].evidence, ["something new"]);
    }
}
