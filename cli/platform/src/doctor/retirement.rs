//! The finding of a grid that is out of service.

use grid::{Retirement, ServiceStage};

use super::finding::{Finding, Severity};
use super::observations::Observations;

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    let stages = observed
        .statuses()
        .map(|(_, status)| Retirement::of(status));
    let Some(found) = stages
        .filter(|one| !one.is_serving())
        .max_by_key(|one| (one.stage == ServiceStage::Retired, one.successor))
    else {
        return;
    };
    let (code, cause, action) = match found.stage {
        ServiceStage::Retired => (
            "grid_retired",
            "a restored grid replaces it, so it serves nobody and sends nothing",
            "send clients to the other site. If both sites have sold, run `grid standby compare`; then stop these nodes and gateways (docs/operating/standby.md)",
        ),
        _ => (
            "grid_paused",
            "`grid standby handover` has stopped it, and has not finished",
            "if that command no longer runs, run it again, or serve again with `grid standby handover --cancel`",
        ),
    };
    findings.push(Finding {
        code,
        severity: Severity::Critical,
        subject: "the grid".to_owned(),
        cause: cause.to_owned(),
        evidence: found
            .successor
            .iter()
            .map(|id| format!("the database belongs to grid {id}"))
            .collect(),
        action: action.to_owned(),
    });
}
