//! Findings about the backup schedule. The errors of single backups are those of the job `backup`.

use super::finding::{Finding, Severity};
use super::observations::{Observations, node_list};
use crate::recovery::outbox_hold::is_staging;
use crate::status::backups::BackupStatus;

/// A backup is overdue after two intervals and this time. The alert `BackupOld` has the same rule.
const MARGIN_S: u64 = 600;

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    let nodes: Vec<(u64, u64, BackupStatus)> = observed
        .statuses()
        .filter(|(_, status)| !is_staging(status))
        .filter_map(|(id, status)| Some((id, status.grid_time_ms(), BackupStatus::of(status)?)))
        .collect();
    // The first node with a schedule takes the backups.
    let Some((runner, clock_ms, status)) =
        nodes.iter().find(|(_, _, status)| status.is_scheduled())
    else {
        if nodes
            .iter()
            .any(|(_, _, status)| status.is_production || observed.is_for_production)
        {
            findings.push(Finding {
                code: "no_backup_schedule",
                severity: Severity::Notice,
                subject: "the grid".to_owned(),
                cause: "no node takes scheduled backups".to_owned(),
                evidence: Vec::new(),
                action: "run `grid backup keygen`, and set backup.destination and backup.recipients (docs/operating/backup.md)".to_owned(),
            });
        }
        return;
    };
    let others = nodes
        .iter()
        .filter(|(_, _, other)| other.digest != status.digest);
    let others: Vec<u64> = others.map(|(id, _, _)| *id).collect();
    if !others.is_empty() {
        findings.push(Finding {
            code: "backup_settings_differ",
            severity: Severity::Warning,
            subject: node_list(&others),
            cause: format!("their [backup] settings differ from those of node {runner}: without that node, backups are taken differently or not at all"),
            evidence: Vec::new(),
            action: "give all nodes the same [backup] settings, and restart those that change".to_owned(),
        });
    }
    if !status.damaged.is_empty() {
        findings.push(Finding {
            code: "backup_damaged",
            severity: Severity::Notice,
            subject: status.destination.clone(),
            cause: "some stored backups cannot be restored".to_owned(),
            evidence: status.damaged.clone(),
            action: "see `grid backup list`; make them readable, or delete them".to_owned(),
        });
    }
    let age_s = status.age_s(*clock_ms);
    if age_s > 2 * status.interval_s + MARGIN_S {
        let newest = status
            .newest
            .iter()
            .map(|newest| format!("the newest is {}", newest.folder));
        findings.push(Finding {
            code: "backup_old",
            severity: Severity::Warning,
            subject: status.destination.clone(),
            cause: format!("no backup covers the last {} minutes, although backup.interval_s is {}", age_s / 60, status.interval_s),
            evidence: newest.chain(status.error.clone()).collect(),
            action: format!(
                "fix the error of the job `backup` on node {runner}, or the partition without a leader. If backups are only slow, raise backup.interval_s"
            ),
        });
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::fixtures::{healthy, node};
    use super::*;
    use crate::status::backups::ATTACHED_BACKUP;

    /// Node 3 is of an older build.
    fn codes(first: &Value, second: &Value) -> Vec<&'static str> {
        let (mut observed, mut findings) = (healthy(), Vec::new());
        for (id, backup) in [(1, first), (2, second)] {
            let status = node(&mut observed, id);
            status.clock_ms = 1_000_000;
            status
                .attached
                .insert(ATTACHED_BACKUP.to_owned(), backup.clone());
        }
        check(&observed, &mut findings);
        findings.iter().map(|finding| finding.code).collect()
    }

    #[test]
    fn a_staging_copy_needs_no_schedule() {
        let (mut observed, mut findings) = (healthy(), Vec::new());
        let status = node(&mut observed, 1);
        status.grid_id = grid_core::restore::staging_id(uuid::Uuid::nil()).to_string();
        status
            .attached
            .insert(ATTACHED_BACKUP.to_owned(), json!({"is_production": true}));
        check(&observed, &mut findings);
        assert!(findings.is_empty());
    }

    #[test]
    fn a_missing_unequal_or_overdue_schedule_is_found() {
        let unscheduled = json!({"is_production": true});
        assert_eq!(codes(&json!({}), &json!({})), [""; 0]);
        assert_eq!(codes(&unscheduled, &unscheduled), ["no_backup_schedule"]);
        let mut scheduled = json!({"interval_s": 60, "digest": "a"});
        assert_eq!(codes(&scheduled, &scheduled), ["backup_old"]);
        scheduled["newest"] = json!({"at_ms": 280_000, "folder": "a", "bytes": 1});
        assert_eq!(codes(&scheduled, &scheduled), [""; 0]);
        assert_eq!(codes(&unscheduled, &scheduled), ["backup_settings_differ"]);
        scheduled["damaged"] = json!(["b: p0.snap.age is missing"]);
        assert_eq!(codes(&scheduled, &scheduled), ["backup_damaged"]);
    }
}
