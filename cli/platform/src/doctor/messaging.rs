//! Findings about cross-partition messages and outbox jobs.

use grid::PostStatus;

use super::finding::{Finding, Severity};
use super::observations::{Observations, UndecodedMessages};
use crate::recovery::outbox_hold::{held_partitions, is_staging};
use crate::status::production::ProductionStatus;

/// Delivery takes milliseconds, so a message this old has no reachable receiver.
const MESSAGE_WAIT_MS_MAX: u64 = 60_000;
/// Senders listed as evidence.
const SENDERS_SHOWN_MAX: usize = 8;

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    findings.extend(observed.unread.iter().filter_map(unread));
    for (id, status) in observed.statuses() {
        let is_showcase = ProductionStatus::of(status).is_some_and(|node| node.is_showcase);
        let led = status
            .replicas
            .iter()
            .filter(|replica| replica.leader == Some(id));
        for replica in led {
            let subject = format!("partition {}", replica.partition);
            let post = &replica.post;
            findings.extend(message_mismatch(&subject, post));
            findings.extend(stuck_messages(&subject, post, status.grid_time_ms()));
            findings.extend(failed_jobs(&subject, post, is_showcase));
        }
    }
    findings.extend(held(observed));
}

fn message_mismatch(subject: &str, post: &PostStatus) -> Option<Finding> {
    let first = post.disagrees_with.first()?;
    Some(Finding {
        code: "letters_disagree",
        severity: Severity::Critical,
        subject: subject.to_owned(),
        cause: format!(
            "the messages that partition {first} received differ from those that this partition sent: \
             one of the two was restored to another point in time. Delivery has stopped, and pending \
             messages are retained"
        ),
        evidence: post
            .disagrees_with
            .iter()
            .map(|with| format!("partition {with}"))
            .collect(),
        action:
            "restore the whole grid to one point in time with `grid restore --until`; or continue \
                 with `grid partition settle`, and list the missing transfers with `grid report \
                 broken_transfers`"
                .to_owned(),
    })
}

fn stuck_messages(subject: &str, post: &PostStatus, now_ms: u64) -> Option<Finding> {
    let since = post.letters_since_ms?;
    let waited_ms = now_ms.saturating_sub(since);
    if waited_ms < MESSAGE_WAIT_MS_MAX || !post.disagrees_with.is_empty() {
        return None;
    }
    Some(Finding {
        code: "letters_wait",
        severity: Severity::Warning,
        subject: subject.to_owned(),
        cause: format!(
            "{} messages to other partitions wait, such as transfers between wallets, the oldest for {} s",
            post.letters_waiting,
            waited_ms / 1_000
        ),
        evidence: Vec::new(),
        action: "bring back the partitions without a leader: `grid status` names them".to_owned(),
    })
}

fn unread(observed: &UndecodedMessages) -> Option<Finding> {
    let undecoded = observed.unread.iter();
    let count: u64 = undecoded.clone().map(|sender| sender.letters).sum();
    let since = undecoded.clone().map(|sender| sender.since).min()?;
    Some(Finding {
        code: "letters_unread",
        severity: Severity::Warning,
        subject: format!("partition {}", observed.partition),
        cause: format!(
            "{count} cross-partition messages, the oldest from {since}, need a newer feature level than \
             the grid's; they are retained, with any money that they carry, and applied as soon as they \
             can be decoded"
        ),
        evidence: undecoded
            .take(SENDERS_SHOWN_MAX)
            .map(|sender| format!("{} from {}, since {}", sender.letters, sender.from, sender.since))
            .collect(),
        action: "upgrade all nodes to the newest release, then `grid upgrade finish`; `grid upgrade status` shows the progress"
            .to_owned(),
    })
}

fn failed_jobs(subject: &str, post: &PostStatus, is_showcase: bool) -> Option<Finding> {
    let sample = match is_showcase {
        true => ". The showcase makes one sample payment fail, so that you can retry it",
        false => "",
    };
    (post.errands_given_up > 0).then(|| Finding {
        code: "errands_given_up",
        severity: Severity::Warning,
        subject: subject.to_owned(),
        cause: format!(
            "{} of its outbox jobs, such as payments, failed{sample}",
            post.errands_given_up
        ),
        evidence: Vec::new(),
        action: "`grid outbox list` says why; then `grid outbox retry --all`, or `retry` or `drop` for one job".to_owned(),
    })
}

/// Also reported while no job is open: the next payment would be held.
fn held(observed: &Observations) -> Option<Finding> {
    let statuses = observed.statuses().map(|(_, status)| status);
    let held = held_partitions(statuses.filter(|status| !is_staging(status)));
    let owner = held.values().next()?.owner;
    let open_jobs: u64 = held.values().map(|partition| partition.open_jobs).sum();
    let partitions: Vec<String> = held.keys().map(u32::to_string).collect();
    Some(Finding {
        code: "errands_held",
        severity: Severity::Warning,
        subject: "the grid".to_owned(),
        cause: "it was restored and holds its outbox jobs, new ones too: no payment, refund, email, webhook, exported event or scheduled backup goes out".to_owned(),
        evidence: vec![format!(
            "partitions {} belong to grid {owner}, with {open_jobs} open jobs",
            partitions.join(", ")
        )],
        action: "once the old grid is gone for good, run `grid outbox release`".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use grid_core::PartitionId;

    use super::super::fixtures::{by_code, healthy, node};
    use super::*;

    #[test]
    fn stuck_messages_and_failed_outbox_jobs_are_reported() {
        let severity_of = |change: fn(&mut PostStatus), code| {
            let mut observed = healthy();
            let status = node(&mut observed, 1);
            status.clock_ms = 1_000_000;
            let led = status
                .replicas
                .iter_mut()
                .find(|replica| replica.leader == Some(1));
            change(&mut led.expect("the node leads a partition").post);
            by_code(&observed, code).severity
        };
        let message_mismatch = |post: &mut PostStatus| post.disagrees_with.push(PartitionId(2));
        assert_eq!(
            severity_of(message_mismatch, "letters_disagree"),
            Severity::Critical
        );
        let stuck_messages = |post: &mut PostStatus| post.letters_since_ms = Some(900_000);
        assert_eq!(
            severity_of(stuck_messages, "letters_wait"),
            Severity::Warning
        );
        let failed_jobs = |post: &mut PostStatus| post.errands_given_up = 2;
        assert_eq!(
            severity_of(failed_jobs, "errands_given_up"),
            Severity::Warning
        );
    }

    #[test]
    fn a_restored_grid_is_a_warning_even_without_an_open_job() {
        let mut observed = healthy();
        let replica = &mut node(&mut observed, 1).replicas[0];
        replica.applied_index += 1;
        replica.post.errands_grid = Some("another".to_owned());
        assert_eq!(
            by_code(&observed, "errands_held").severity,
            Severity::Warning
        );
        // A replica that has not applied the release yet does not count.
        node(&mut observed, 1).replicas[0].applied_index -= 2;
        assert!(held(&observed).is_none());
    }

    #[test]
    fn undecodable_messages_are_reported() {
        let mut observed = healthy();
        let from = "8c1f8a54-91a0-4d4e-9f57-0d4f5f8d7a11";
        let text = format!(
            r#"[{{"partition":2,"unread":[{{"from":"{from}","since":"2026-12-20T21:10:45Z","letters":3}}]}}]"#
        );
        observed.unread = serde_json::from_str(&text).expect("a gateway's response");
        let finding = by_code(&observed, "letters_unread");
        assert_eq!(finding.subject, "partition 2");
        let seen = format!("3 from {from}, since 2026-12-20T21:10:45.000Z");
        assert_eq!(finding.evidence, [seen]);
    }
}
