//! Findings about the data pump: paused, lagging or stuck writers, and dead-lettered changes.

use data_pump::pump::{WriterErrorKind, WriterStatus};
use grid::{BacklogState, BacklogStatus};

use super::database;
use super::finding::{Finding, Severity};
use super::observations::{DatabaseObservation, Observations, node_list};
use crate::status::cluster::active_writers;

/// A writer is lagging if a change has waited longer than this.
const BEHIND_MS_MAX: u64 = 10_000;
/// A writer is also lagging if it is more than this many log entries behind.
const BEHIND_ENTRIES_MAX: u64 = 50_000;
/// The most partition writers that a finding quotes.
const EXAMPLES_MAX: usize = 4;

/// A node's ID, and one of its active writers.
pub(super) type ActiveWriter = (u64, WriterStatus);

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    let active = active_writers(observed.statuses().map(|(_, status)| status));
    findings.extend(dead_lettered(observed, &active));
    findings.extend(backlog(observed));
    let unusable = database::unusable(observed, &active);
    if !unusable.is_empty() {
        // Any other finding about the pump would only be a symptom of this one.
        findings.extend(unusable);
        return;
    }
    findings.extend(database::missing_url(observed));
    findings.extend(stuck(&active));
    findings.extend(paused(&active));
    findings.extend(behind(&active));
}

pub(super) fn examples(writers: &[&ActiveWriter]) -> Vec<String> {
    writers
        .iter()
        .take(EXAMPLES_MAX)
        .map(|(node, writer)| {
            let error = writer.last_error.as_deref().unwrap_or("no error");
            let behind = writer.behind_entries.unwrap_or(0);
            let partition = writer.partition;
            format!("partition {partition} on node {node}, {behind} entries behind: {error}")
        })
        .collect()
}

fn stuck(active: &[ActiveWriter]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (error_kind, cause, action) in [
        (
            WriterErrorKind::ForeignDatabase,
            "the database holds another grid's data",
            "if the URL names two sites' servers, start this site's. Otherwise stop this grid if a restore has replaced it, or give the nodes another database; a restored grid takes over its old one only by `grid restore`, with or without --backup",
        ),
        (
            WriterErrorKind::ResyncNeeded,
            "the log no longer reaches back to the database's checkpoint: the database is new, or was \
             restored from an older backup",
            "restore a newer backup of the database, which keeps the history; or fill its tables from the \
             grid's memory: `grid pump resync` shows the gap in the history, `grid pump resync --repair` does it",
        ),
        (
            WriterErrorKind::DatabaseAhead,
            "the database is ahead of the grid's own data",
            "restore a newer backup of the grid, or give it another database",
        ),
        (
            WriterErrorKind::SchemaChanged,
            "the database's schema was altered, so it rejects every change; none was dead-lettered",
            "revert the change to the column, table or privilege that the error names; the pump resumes \
             automatically",
        ),
        (
            WriterErrorKind::TooManyDeadLetters,
            "the database rejected so many changes that the dead-letter queue is full \
             (pump.parked_changes_max); later changes wait in the log",
            "fix the cause (`grid pump dlq list`), then `grid pump dlq retry --all`; the pump \
             resumes automatically",
        ),
        (
            WriterErrorKind::DatabaseRefuses,
            "the database is reachable, but rejects the pump's statements",
            "read the error: the usual causes are missing privileges, a full database disk, or another \
             version's schema",
        ),
    ] {
        let writers: Vec<&ActiveWriter> = active
            .iter()
            .filter(|(_, writer)| writer.error_kind == Some(error_kind))
            .collect();
        if writers.is_empty() {
            continue;
        }
        let is_stuck = writers.iter().any(|(_, writer)| writer.stuck);
        findings.push(Finding {
            code: "pump_stuck",
            severity: Severity::critical_if(is_stuck),
            subject: format!("the pump of {} partitions", writers.len()),
            cause: cause.to_owned(),
            evidence: examples(&writers),
            action: action.to_owned(),
        });
    }
    findings
}

fn paused(active: &[ActiveWriter]) -> Option<Finding> {
    let paused: Vec<&ActiveWriter> = active.iter().filter(|(_, writer)| writer.paused).collect();
    (!paused.is_empty()).then(|| Finding {
        code: "pump_paused",
        severity: Severity::Warning,
        subject: format!("the pump of {} partitions", paused.len()),
        cause: "an operator has paused it: reports are not updated, and the nodes' logs grow until it is \
                resumed"
            .to_owned(),
        evidence: paused
            .iter()
            .take(EXAMPLES_MAX)
            .map(|(node, writer)| {
                let behind = writer.behind_entries.unwrap_or(0);
                let partition = writer.partition;
                format!("partition {partition} on node {node}, {behind} entries behind")
            })
            .collect(),
        action: "`grid pump status` shows who paused it and why; `grid pump resume` resumes it".to_owned(),
    })
}

fn backlog(observed: &Observations) -> Option<Finding> {
    let slowed: Vec<(u64, BacklogStatus)> = observed
        .statuses()
        .map(|(id, status)| (id, status.backlog))
        .filter(|(_, backlog)| backlog.state != BacklogState::Open)
        .collect();
    let refuses = slowed
        .iter()
        .any(|(_, backlog)| backlog.state == BacklogState::Refusing);
    let ids: Vec<u64> = slowed.iter().map(|(id, _)| *id).collect();
    let evidence = slowed.iter().take(EXAMPLES_MAX).map(|(id, backlog)| {
        format!(
            "node {id}: {} MiB wait, new work is throttled from {} and rejected from {}; {} KiB/s drain",
            backlog.bytes >> 20,
            backlog.soft_bytes >> 20,
            backlog.max_bytes >> 20,
            backlog.drained_bytes_per_s >> 10
        )
    });
    (!slowed.is_empty()).then(|| Finding {
        code: "backlog",
        severity: Severity::critical_if(refuses),
        subject: node_list(&ids),
        cause: match refuses {
            true => "the pump's backlog is so large that new work is rejected; work in progress can \
                     finish",
            false => "the pump's backlog is so large that new work is throttled to the database's write rate",
        }
        .to_owned(),
        evidence: evidence.collect(),
        action: "let the database catch up: start it, resume its pump, give it a faster disk; or, where \
                 the nodes' disks have room, raise node.pump_backlog_max_bytes and restart them"
            .to_owned(),
    })
}

fn behind(active: &[ActiveWriter]) -> Option<Finding> {
    let late: Vec<&ActiveWriter> = active
        .iter()
        .filter(|(_, writer)| {
            !writer.stuck
                && !writer.paused
                && !writer.filling
                && (writer.behind_ms > BEHIND_MS_MAX
                    || writer.behind_entries.unwrap_or(0) > BEHIND_ENTRIES_MAX)
        })
        .collect();
    (!late.is_empty()).then(|| Finding {
        code: "pump_behind",
        severity: Severity::Warning,
        subject: format!("the pump of {} partitions", late.len()),
        cause: "the database writes changes more slowly than the grid produces them, or has stopped answering; \
                reports are late, and the logs grow"
            .to_owned(),
        evidence: examples(&late),
        action: "check the network to the database, and its load (`pg_stat_activity`); give it a faster disk; \
                 watch `grid status --watch`"
            .to_owned(),
    })
}

fn dead_lettered(observed: &Observations, active: &[ActiveWriter]) -> Option<Finding> {
    let (count, evidence) = match &observed.database {
        DatabaseObservation::Running {
            dead_lettered,
            examples,
            ..
        } => (*dead_lettered as u64, examples.clone()),
        DatabaseObservation::Unknown
        | DatabaseObservation::Unreachable(_)
        | DatabaseObservation::Refuses(..) => (
            active.iter().map(|(_, writer)| writer.dead_lettered).sum(),
            Vec::new(),
        ),
    };
    (count > 0).then(|| Finding {
        code: "parked_changes",
        severity: Severity::Warning,
        subject: "the database".to_owned(),
        cause: format!(
            "{count} changes are dead-lettered: they were rejected, or follow a rejected change of the \
             same auction or event. Reports lack them; the grid's state is complete"
        ),
        evidence,
        action: "list them with `grid pump dlq list`, fix the cause, then `grid pump dlq retry \
                 --all`; compare with `grid verify`"
            .to_owned(),
    })
}

#[cfg(test)]
pub(super) mod tests {
    use super::super::examine;
    use super::super::fixtures::{by_code, healthy, set_writers, writers};
    use super::*;

    /// A grid in which the writer of partition 0 has an error.
    pub(in super::super) fn failing(error_kind: WriterErrorKind, stuck: bool) -> Observations {
        let mut observed = healthy();
        let mut writers = writers();
        writers[0].last_error = Some("the server's error".to_owned());
        writers[0].error_kind = Some(error_kind);
        writers[0].stuck = stuck;
        set_writers(&mut observed, 1, writers);
        observed
    }

    #[test]
    fn each_kind_of_stuck_pump_is_critical_and_shows_its_error() {
        for error_kind in [
            WriterErrorKind::ForeignDatabase,
            WriterErrorKind::ResyncNeeded,
            WriterErrorKind::DatabaseAhead,
            WriterErrorKind::DatabaseRefuses,
            WriterErrorKind::SchemaChanged,
            WriterErrorKind::TooManyDeadLetters,
        ] {
            let finding = by_code(&failing(error_kind, true), "pump_stuck");
            assert_eq!(finding.severity, Severity::Critical);
            assert!(finding.evidence[0].contains("the server's error"));
        }
        assert_eq!(examine(&failing(WriterErrorKind::Transient, false)), []);
    }

    #[test]
    fn a_lagging_pump_is_reported() {
        let mut observed = healthy();
        let mut late = writers();
        late[0].behind_ms = 11_000;
        set_writers(&mut observed, 1, late);
        assert_eq!(
            by_code(&observed, "pump_behind").severity,
            Severity::Warning
        );
    }

    #[test]
    fn a_backlog_that_throttles_or_rejects_commands_is_reported() {
        let mut observed = healthy();
        for (id, state, severity) in [
            (2, BacklogState::Slowed, Severity::Warning),
            (3, BacklogState::Refusing, Severity::Critical),
        ] {
            let node = observed.nodes.get_mut(&id).expect("three nodes");
            let status = node.status.as_mut().expect("it answers");
            status.backlog.state = state;
            let finding = by_code(&observed, "backlog");
            assert_eq!(finding.severity, severity);
        }
        assert_eq!(by_code(&observed, "backlog").subject, "node 2, node 3");
    }

    #[test]
    fn a_paused_pump_is_reported_as_paused_and_not_as_lagging() {
        let mut observed = healthy();
        let mut paused = writers();
        paused[0].paused = true;
        paused[0].behind_entries = Some(80_000);
        set_writers(&mut observed, 1, paused);
        let findings = examine(&observed);
        assert_eq!(findings.len(), 1, "{findings:#?}");
        assert_eq!(findings[0].code, "pump_paused");
        assert!(findings[0].evidence[0].contains("80000 entries"));
    }

    #[test]
    fn dead_lettered_changes_are_reported_with_examples() {
        let mut observed = healthy();
        observed.database = DatabaseObservation::Running {
            dead_lettered: 2,
            examples: vec!["seats_sold of …".to_owned()],
            size: None,
        };
        assert_eq!(
            by_code(&observed, "parked_changes").evidence,
            ["seats_sold of …"]
        );
    }
}
