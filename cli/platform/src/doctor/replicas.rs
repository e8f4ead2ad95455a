//! Findings about diverged, halted, stopped, stale, missing or lagging replicas, and about partitions without a quorum.

use cli_shared::output::comma_separated;
use grid::health::{LAG_ENTRIES_MAX, PartitionHealth};
use grid::{Divergence, NodeStatus, ReplicaStatus};
use grid_core::directives::Step;

use super::finding::{Finding, Severity};
use super::observations::{GatewayAnswer, Observations, node_list};

/// The grace period for the first elections after nodes have started.
const FIRST_ELECTION_MS_MAX: u64 = 10_000;

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    for (id, status) in observed.statuses() {
        for replica in &status.replicas {
            findings.extend(diverged(id, replica));
            findings.extend(stopped(id, replica));
        }
    }
    findings.extend(
        observed
            .health
            .partitions
            .iter()
            .filter_map(|health| halted(observed, health)),
    );
    without_leader(observed, findings);
    findings.extend(lagging(observed));
    findings.extend(catching_up(observed));
    findings.extend(
        observed
            .statuses()
            .filter_map(|(id, status)| stale(observed, id, status)),
    );
}

fn diverged(id: u64, replica: &ReplicaStatus) -> Option<Finding> {
    let found = replica.divergence.as_ref()?;
    let partition = replica.partition;
    Some(match found.decided {
        true => Finding {
            code: "diverged_replica",
            severity: Severity::Critical,
            subject: format!("partition {partition} on node {id}"),
            cause: format!(
                "its state differs from the other replicas' at log index {}; it has stopped serving",
                found.index
            ),
            evidence: hashes(found),
            action: format!("`grid partition rebuild --partition {partition} --node {id}`"),
        },
        false => Finding {
            code: "divergence_undecided",
            severity: Severity::Critical,
            subject: format!("partition {partition}, led by node {id}"),
            cause: format!(
                "two replicas differ at log index {}, and no third replica is available to break the tie",
                found.index
            ),
            evidence: hashes(found),
            action: "bring the missing replicas back; the majority then decides automatically"
                .to_owned(),
        },
    })
}

fn hashes(found: &Divergence) -> Vec<String> {
    vec![
        format!("this replica's hash:  {}", found.own_hash),
        format!("the other's hash:     {}", found.other_hash),
    ]
}

fn replicas_of<'a>(
    observed: &'a Observations,
    health: &PartitionHealth,
) -> Vec<(u64, &'a ReplicaStatus)> {
    observed
        .statuses()
        .filter_map(|(id, status)| Some((id, status.replica(health.partition)?)))
        .collect()
}

fn halted(observed: &Observations, health: &PartitionHealth) -> Option<Finding> {
    let replicas = replicas_of(observed, health);
    let halts: Vec<_> = replicas
        .iter()
        .filter_map(|(id, replica)| Some((id, replica.halt.as_ref()?)))
        .collect();
    let (_, halt) = halts.iter().max_by_key(|(_, halt)| halt.index)?;
    let (partition, entry) = (health.partition, halt.index);
    let retry = format!(
        "install a fixed build on all nodes and run `grid partition retry {partition} --entry {entry}`"
    );
    let (code, severity, action) = if replicas
        .iter()
        .any(|(_, replica)| replica.applied_index >= entry)
    {
        (
            "replica_halted",
            Severity::Warning,
            "wait: another replica has applied the entry, and the halted ones are rebuilt from it"
                .to_owned(),
        )
    } else if halt.step == Step::Other {
        ("partition_halted", Severity::Critical, retry)
    } else {
        (
            "partition_halted",
            Severity::Critical,
            format!("`grid partition skip {partition} --entry {entry}`, or {retry}"),
        )
    };
    Some(Finding {
        code,
        severity,
        subject: format!("partition {partition}"),
        cause: format!(
            "entry {entry} fails in {}; until that is resolved, the nodes' logs only grow",
            halt.description
        ),
        evidence: halts
            .iter()
            .map(|(id, halt)| format!("node {id}, entry {}: {}", halt.index, halt.error))
            .collect(),
        action,
    })
}

fn stopped(id: u64, replica: &ReplicaStatus) -> Option<Finding> {
    let fault = replica.fault.as_ref().filter(|_| replica.halt.is_none())?;
    let partition = replica.partition;
    if replica.is_unloaded {
        return Some(Finding {
            code: "replica_unloaded",
            severity: Severity::Warning,
            subject: format!("partition {partition} on node {id}"),
            cause: "the replica votes and stores the log, but has no state in memory and serves no requests".to_owned(),
            evidence: vec![fault.clone()],
            action: "wait while it loads; if it does not fit, give the node more memory, add nodes, or delete data".to_owned(),
        });
    }
    Some(Finding {
        code: "stopped_replica",
        severity: Severity::Critical,
        subject: format!("partition {partition} on node {id}"),
        cause: "the replica stopped at an entry that it could not apply or store".to_owned(),
        evidence: vec![fault.clone()],
        action: format!(
            "restart node {id}; if it stops again with the same error, move its directory away \
             and let it rejoin"
        ),
    })
}

fn without_leader(observed: &Observations, findings: &mut Vec<Finding>) {
    let (mut electing, lost): (Vec<_>, Vec<_>) = observed
        .health
        .partitions
        .iter()
        .filter(|partition| partition.leader.is_none())
        .partition(|partition| observed.has_majority(&partition.voters));
    // An election cannot help a partition without a replica in service, and another finding has the cause.
    electing.retain(|health| {
        let replicas = replicas_of(observed, health);
        replicas.is_empty() || replicas.iter().any(|(_, replica)| replica.fault.is_none())
    });
    let answering: Vec<u64> = observed.statuses().map(|(id, _)| id).collect();
    let evidence = |partitions: &[&PartitionHealth]| {
        let ids = partitions.iter().map(|health| health.partition);
        let mut lines = vec![format!("partitions {}", comma_separated(ids))];
        if let Some(first) = partitions.first().filter(|first| !first.voters.is_empty()) {
            lines.push(format!("voters of the first: {}", node_list(&first.voters)));
        }
        lines.push(match answering.is_empty() {
            true => "no node answers".to_owned(),
            false => format!("nodes that answer: {}", node_list(&answering)),
        });
        lines
    };
    if !lost.is_empty() {
        let mut silent = observed.nodes.values().filter(|node| node.status.is_none());
        let caution = match silent.all(|node| matches!(node.gateway, GatewayAnswer::Refused(_))) {
            true => "",
            false if answering.is_empty() => "first check --url and this machine's network. Then ",
            false => {
                "the nodes that answer may be the ones that are cut off, while the others still accept writes: \
                      first run `grid doctor` with every node's gateway in --url. Otherwise, "
            }
        };
        findings.push(Finding {
            code: "no_quorum",
            severity: Severity::Critical,
            subject: format!("{} of the partitions", lost.len()),
            cause: "most of their voters do not answer, so they accept no writes".to_owned(),
            evidence: evidence(&lost),
            action: caution.to_owned() + "bring nodes back until a majority of the voters runs; an election then takes \
                     about a second. If they are lost for good, stop the other nodes, make a backup from their \
                     directories with `grid backup salvage BACKUP --node-dir DIR`, and restore it; `grid restore` \
                     from the database is the alternative (docs/operating/membership.md)",
        });
    }
    let has_begun = |(_, status): (u64, &NodeStatus)| status.uptime_ms > FIRST_ELECTION_MS_MAX;
    if !electing.is_empty() && observed.statuses().any(has_begun) {
        findings.push(Finding {
            code: "no_leader",
            severity: Severity::Critical,
            subject: format!("{} of the partitions", electing.len()),
            cause: "they have no leader although most of their voters run: an election is under \
                    way, or the voters cannot reach each other"
                .to_owned(),
            evidence: evidence(&electing),
            action:
                "check again in a few seconds; if the problem persists, check the network between \
                     the nodes, and their disks"
                    .to_owned(),
        });
    }
}

/// Nodes that are getting replicas. That is a warning while a group is short of them, and routine during a move.
fn catching_up(observed: &Observations) -> Vec<Finding> {
    let awaited = observed.placement().unwrap_or_default().awaited_replicas;
    let findings = observed.statuses().filter_map(|(id, _)| {
        let is_joining = |health: &&PartitionHealth| health.moving.as_ref().is_some_and(|moving| moving.joining.contains(&id));
        let joining = observed.health.partitions.iter().filter(is_joining);
        let mut evidence: Vec<String> = joining.map(|health| format!("it is receiving partition {}", health.partition)).collect();
        evidence.extend(awaited.get(&id).map(|count| format!("replicas still to come: {count}")));
        (!evidence.is_empty()).then(|| Finding {
            code: "node_catching_up",
            severity: match awaited.contains_key(&id) {
                true => Severity::Warning,
                false => Severity::Notice,
            },
            subject: format!("node {id}"),
            cause: "it runs, but does not have all its replicas yet".to_owned(),
            evidence,
            action: "stop no other node until its `/ready?replicas` answers 200; `grid node list` shows the moves, \
                     and what holds them up"
                .to_owned(),
        })
    });
    findings.collect()
}

/// Voters that do not follow their working leader, unless a start, an outage, a broken link or lag explains it.
fn stale(observed: &Observations, id: u64, status: &NodeStatus) -> Option<Finding> {
    let unreached_by = observed.cut_off_from(id);
    let mut partitions = status.stale_partitions();
    partitions.retain(|partition| {
        let health = observed.health.partitions.get(partition.0 as usize);
        health
            .zip(status.replica(*partition))
            .is_some_and(|(health, replica)| {
                health
                    .leader
                    .is_some_and(|leader| !unreached_by.contains(&leader))
                    && health
                        .lag_entries
                        .get(&id)
                        .is_some_and(|lag| *lag <= LAG_ENTRIES_MAX)
                    && replica.fault.is_none()
                    && replica.divergence.is_none()
            })
    });
    (!partitions.is_empty() && status.uptime_ms > FIRST_ELECTION_MS_MAX).then(|| Finding {
        code: "stale_replica",
        severity: Severity::Warning,
        subject: format!("node {id}"),
        cause: "it is connected, but its replicas do not keep up with their leaders, so subscribers are served from \
                other replicas"
            .to_owned(),
        evidence: vec![format!("partitions {}", comma_separated(partitions))],
        action: "after a restart, wait until it has caught up; otherwise check whether its disk hangs or is full, and \
                 its bandwidth. Stop no other node meanwhile"
            .to_owned(),
    })
}

fn lagging(observed: &Observations) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (id, _) in observed.statuses() {
        let behind: Vec<(u32, u64)> = observed
            .health
            .partitions
            .iter()
            .filter_map(|partition| {
                let lag = *partition.lag_entries.get(&id)?;
                (lag > LAG_ENTRIES_MAX).then_some((partition.partition.0, lag))
            })
            .collect();
        // The lag of an unreachable node is only a symptom.
        if behind.is_empty() || !observed.cut_off_from(id).is_empty() {
            continue;
        }
        findings.push(Finding {
            code: "lagging_replica",
            severity: Severity::Warning,
            subject: format!("node {id}"),
            cause:
                "its replicas are behind their leaders; until it has caught up another fault may \
                    cost a majority"
                    .to_owned(),
            evidence: behind
                .iter()
                .take(8)
                .map(|(partition, lag)| format!("partition {partition}: {lag} entries"))
                .collect(),
            action:
                "watch it catch up with `grid status --watch`; if it does not, look at its disk \
                     and processor"
                    .to_owned(),
        });
    }
    findings
}

#[cfg(test)]
mod tests {
    use grid::ReplicaRole;

    use super::super::examine;
    use super::super::fixtures::{by_code, healthy, node, reassess};
    use super::super::observations::GatewayAnswer;
    use super::*;

    fn divergence(decided: bool) -> Divergence {
        Divergence {
            index: 4_711,
            own_hash: "aa".to_owned(),
            other_hash: "bb".to_owned(),
            noticed_at_ms: 0,
            decided,
        }
    }

    #[test]
    fn a_diverged_replica_is_named_with_place_and_hashes_and_the_command() {
        let mut observed = healthy();
        node(&mut observed, 3).replicas[0].divergence = Some(divergence(true));
        reassess(&mut observed);
        let findings = examine(&observed);
        assert_eq!(findings.len(), 1, "{findings:#?}");
        let finding = &findings[0];
        assert_eq!(finding.code, "diverged_replica");
        assert_eq!(finding.subject, "partition 0 on node 3");
        assert!(finding.cause.contains("4711"));
        assert!(finding.evidence[0].contains("aa") && finding.evidence[1].contains("bb"));
        assert!(
            finding
                .action
                .contains("grid partition rebuild --partition 0 --node 3")
        );
    }

    #[test]
    fn two_differing_replicas_without_a_third_are_undecided() {
        let mut observed = healthy();
        node(&mut observed, 1).replicas[0].divergence = Some(divergence(false));
        let finding = by_code(&observed, "divergence_undecided");
        assert_eq!(finding.severity, Severity::Critical);
    }

    #[test]
    fn a_stopped_replica_is_reported_with_its_error() {
        let mut observed = healthy();
        node(&mut observed, 2).replicas[1].fault = Some("entry 7 is unreadable".to_owned());
        reassess(&mut observed);
        let finding = by_code(&observed, "stopped_replica");
        assert_eq!(finding.subject, "partition 1 on node 2");
        assert_eq!(finding.evidence, ["entry 7 is unreadable"]);
    }

    #[test]
    fn a_minority_that_reaches_no_other_gateway_may_itself_be_cut_off() {
        let mut observed = healthy();
        for id in [2, 3] {
            observed.nodes.insert(id, Default::default());
        }
        for replica in &mut node(&mut observed, 1).replicas {
            replica.role = ReplicaRole::Candidate;
        }
        reassess(&mut observed);
        assert!(by_code(&observed, "no_quorum").action.contains("cut off"));
    }

    #[test]
    fn a_grid_without_an_answering_node_gets_no_empty_lists() {
        let mut observed = healthy();
        for id in 1..=3 {
            observed.nodes.insert(id, Default::default());
        }
        reassess(&mut observed);
        let finding = by_code(&observed, "no_quorum");
        assert_eq!(finding.evidence[1..], ["no node answers"]);
        assert!(!finding.action.contains("nodes that answer"));
    }

    #[test]
    fn a_lost_majority_is_named_beside_the_dead_nodes() {
        let mut observed = healthy();
        for id in [2, 3] {
            let dead = observed.nodes.get_mut(&id).expect("three");
            dead.gateway = GatewayAnswer::Refused("Connection refused".to_owned());
            dead.status = None;
        }
        for replica in &mut node(&mut observed, 1).replicas {
            replica.role = ReplicaRole::Candidate;
        }
        reassess(&mut observed);
        let finding = by_code(&observed, "no_quorum");
        assert_eq!(finding.severity, Severity::Critical);
        assert!(finding.action.contains("grid backup salvage"));
        let findings = examine(&observed);
        assert!(
            findings
                .iter()
                .all(|one| !one.action.contains("`grid node remove"))
        );
        let dead = examine(&observed)
            .into_iter()
            .filter(|finding| finding.code == "dead_node");
        assert!(
            dead.clone().count() == 2 && dead.into_iter().all(|f| f.severity == Severity::Critical)
        );
    }

    #[test]
    fn an_election_is_distinguished_from_a_lost_majority() {
        let mut observed = healthy();
        node(&mut observed, 1).replicas[0].role = ReplicaRole::Candidate;
        reassess(&mut observed);
        assert_eq!(
            by_code(&observed, "no_leader").subject,
            "1 of the partitions"
        );
        for id in 1..=3 {
            node(&mut observed, id).uptime_ms = FIRST_ELECTION_MS_MAX;
        }
        assert!(
            examine(&observed)
                .iter()
                .all(|finding| finding.code != "no_leader")
        );
    }

    #[test]
    fn a_stale_replica_is_reported_unless_its_leader_cannot_reach_it() {
        let mut observed = healthy();
        let attached = &mut node(&mut observed, 3).attached;
        attached.insert("stale_partitions".to_owned(), serde_json::json!([0]));
        assert_eq!(by_code(&observed, "stale_replica").subject, "node 3");
        node(&mut observed, 1).unreachable = vec![3];
        assert!(
            examine(&observed)
                .iter()
                .all(|finding| finding.code != "stale_replica")
        );
    }

    #[test]
    fn a_node_that_awaits_replicas_is_catching_up() {
        let mut observed = healthy();
        let placement = serde_json::json!({"map_replicas": [1, 2], "awaited_replicas": {"3": 2}});
        node(&mut observed, 1)
            .attached
            .insert("placement".to_owned(), placement);
        assert_eq!(by_code(&observed, "node_catching_up").subject, "node 3");
    }

    #[test]
    fn a_lagging_replica_is_reported_unless_it_is_cut_off() {
        let mut observed = healthy();
        let leader = &mut node(&mut observed, 1).replicas[0];
        leader.last_log_index += LAG_ENTRIES_MAX + 100;
        leader.followers[0].matched_index = leader.last_log_index;
        reassess(&mut observed);
        assert_eq!(
            by_code(&observed, "lagging_replica").severity,
            Severity::Warning
        );
        node(&mut observed, 1).unreachable = vec![2, 3];
        assert!(lagging(&observed).is_empty());
    }
}
