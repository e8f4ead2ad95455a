//! The applications' part of `grid doctor`, and the findings about long checkout queues, lost payments and waiting notifications.

mod setup;

use app_providers::{
    ATTACHED_CHECKOUT_QUEUES, ATTACHED_RECONCILIATION, LongQueue, ReconciliationHealth,
};
use app_rules::accounts::person::{BACKLOG_BYTES_MAX, BacklogStatus, USER_BACKLOG_MAX};
use cli_platform::doctor::{AppChecks, AppObservations, Finding, Severity, outages};
use grid::NodeStatus;
use grid_core::PartitionId;
use serde::Deserialize;
use serde_json::Value;

/// How long dropped notifications are reported.
const DROPPED_REPORTED_MS: u64 = 86_400_000;

/// An item of the response of `GET /admin/v1/outbox/backlog`.
#[derive(Clone, Debug, Deserialize)]
struct PartitionBacklog {
    partition: PartitionId,
    backlog: BacklogStatus,
}

pub(crate) const CHECKS: &AppChecks = &AppChecks {
    route: Some("/admin/v1/outbox/backlog"),
    diagnose,
    status_fields: setup::status_fields,
    shared_sections: setup::SHARED_SECTIONS,
    certificates: setup::CERTIFICATES,
    unused_settings: setup::unused_settings,
};

fn diagnose(observed: AppObservations<'_>) -> Vec<Finding> {
    let (statuses, backlogs) = (observed.statuses, observed.response);
    let attached = Vec::from_iter(
        statuses
            .iter()
            .map(|status| (status.node_id, &status.attached)),
    );
    let mut findings = setup::checklist(&attached, observed.is_for_production);
    findings.extend(outages(statuses, setup::outage_advice));
    for queues in statuses
        .iter()
        .filter_map(|status| status.attached.get(ATTACHED_CHECKOUT_QUEUES))
    {
        findings.extend(long_queues(queues));
    }
    findings.extend(reconciliation(statuses));
    let now_ms = statuses.iter().map(|status| status.grid_time_ms()).max();
    for backlog in Vec::<PartitionBacklog>::deserialize(backlogs).unwrap_or_default() {
        findings.extend(waiting_notifications(&backlog));
        findings.extend(dropped_notifications(&backlog, now_ms.unwrap_or_default()));
    }
    findings
}

fn reconciliation(statuses: &[&NodeStatus]) -> Vec<Finding> {
    let attached = statuses
        .iter()
        .filter_map(|status| status.attached.get(ATTACHED_RECONCILIATION));
    let nodes: Vec<_> = attached
        .filter_map(|health| ReconciliationHealth::deserialize(health).ok())
        .collect();
    let open: usize = nodes.iter().map(|health| health.open).sum();
    let pending = nodes
        .into_iter()
        .find_map(|health| health.problem)
        .map(|problem| Finding {
            code: "reconciliation_pending",
            severity: Severity::Warning,
            subject: "payments".to_owned(),
            cause:
                "the lost period is not listed; from feature level 32, all refunds and payouts wait for that"
                    .to_owned(),
            evidence: vec![problem],
            action: "see `grid reconcile status` (docs/guides/payments.md)".to_owned(),
        });
    let lost = (open > 0).then(|| Finding {
        code: "lost_payments",
        severity: Severity::Warning,
        subject: "payments".to_owned(),
        cause: format!(
            "{open} charges, refunds or payouts that the restore has lost are not booked"
        ),
        evidence: Vec::new(),
        action: "see `grid reconcile list`, and decide with `grid reconcile resolve`".to_owned(),
    });
    pending.into_iter().chain(lost).collect()
}

fn long_queues(attached: &Value) -> Vec<Finding> {
    let queues = Vec::<LongQueue>::deserialize(attached).unwrap_or_default();
    queues.into_iter().map(long_queue).collect()
}

fn long_queue(queue: LongQueue) -> Finding {
    Finding {
        code: "checkouts_wait",
        severity: Severity::Warning,
        subject: format!("event {}", queue.event_id),
        cause: format!(
            "{} buyers wait about {} s for their payment pages. While the provider works, the event gets {} pages a minute",
            queue.waiting, queue.wait_s, queue.pages_per_minute
        ),
        evidence: Vec::new(),
        action: "if the provider works, add a waiting room with `grid waitingroom create`, or have the provider raise its limit \
                 and set [payments.limits] (docs/guides/payments.md)"
            .to_owned(),
    }
}

fn waiting_notifications(observed: &PartitionBacklog) -> Option<Finding> {
    let backlog = observed.backlog;
    let percent = backlog.bytes * 100 / BACKLOG_BYTES_MAX;
    (backlog.waiting > 0).then(|| Finding {
        code: "notifications_wait",
        severity: match percent {
            ..80 => Severity::Warning,
            _ => Severity::Critical,
        },
        subject: format!("partition {}", observed.partition),
        cause: format!(
            "{} emails and pushes wait for room in the outbox. Their backlog is {percent} % full, and drops further ones at 100 %",
            backlog.waiting
        ),
        evidence: Vec::new(),
        action: "they are sent as the outbox empties. If it does not, `grid outbox list` shows why; `grid outbox retry --all` \
                 retries failed jobs"
            .to_owned(),
    })
}

fn dropped_notifications(observed: &PartitionBacklog, now_ms: u64) -> Option<Finding> {
    let dropped = observed.backlog.dropped?;
    let age_ms = now_ms.saturating_sub(dropped.last_at.0.as_millis());
    (age_ms < DROPPED_REPORTED_MS).then(|| Finding {
        code: "notifications_dropped",
        severity: Severity::Warning,
        subject: format!("partition {}", observed.partition),
        cause: format!(
            "{} emails and pushes were dropped, the latest at {}: the backlog was full, or had {USER_BACKLOG_MAX} for one user",
            dropped.count, dropped.last_at
        ),
        evidence: Vec::new(),
        action: "find their recipients in SQL: the rows of `changes` of the kind `mailed` with the outcome `dropped`".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_long_checkout_queue_is_reported() {
        let event_id = uuid::Uuid::nil();
        let found = long_queues(
            &json!([{"event_id": event_id, "waiting": 5_000, "wait_s": 200, "pages_per_minute": 1_500}]),
        );
        assert_eq!(found[0].code, "checkouts_wait");
        assert!(found[0].cause.starts_with("5000 buyers wait about 200 s"));
    }

    #[test]
    fn a_notification_backlog_is_reported_and_drops_are_reported_for_a_day() {
        let dropped = json!({"count": 2, "last_at": "1970-01-01T00:00:00Z"});
        let response = json!([{"partition": 1, "backlog": {"waiting": 9, "bytes": 60_000_000, "dropped": dropped}}]);
        let found = diagnose(AppObservations {
            statuses: &[],
            response: &response,
            is_for_production: false,
        });
        let codes: Vec<_> = found.iter().map(|finding| finding.code).collect();
        assert_eq!(codes, ["notifications_wait", "notifications_dropped"]);
        assert_eq!(found[0].severity, Severity::Critical);
        assert!(found[1].cause.starts_with("2 emails"));
        let backlog = PartitionBacklog::deserialize(&response[0]).expect("a backlog");
        assert!(dropped_notifications(&backlog, DROPPED_REPORTED_MS).is_none());
    }
}
