//! Derives a grid's health from its nodes' status reports. It is a pure function, so all consumers get the same result.
//!
//! | state | a partition | a node |
//! |---|---|---|
//! | healthy | the leader has a quorum; all voters respond, serve and keep up | writable, reaches all peers; all replicas serve |
//! | degraded | the leader has a quorum and accepts writes; a voter is down, stopped or lagging | serves, but is not healthy |
//! | read-only | no leader has a quorum, or its WAL is full; a replica still serves stale reads | its WAL accepts no writes |
//! | unavailable | no reachable replica serves | does not respond |
//!
//! A stale read reports the log position that it reflects.
//!
//! The grid has the state of its worst partition. If all partitions are healthy but a node is not, the grid is degraded.

pub(crate) mod gauges;
pub(crate) mod link_reports;
pub(crate) mod smoothed_delay;
pub(crate) mod status;

use std::collections::BTreeMap;
use std::fmt;

use grid_core::PartitionId;
use serde::{Deserialize, Serialize};

use crate::health::status::{DiskProblem, NodeReport, NodeStatus, ReplicaRole, ReplicaStatus};
use crate::memory::MemoryLevel;
use crate::node_id::NodeId;

/// A replica that is more than this many entries behind its leader counts as lagging.
pub const LAG_ENTRIES_MAX: u64 = 2_000;
/// The lease assumed for a node that does not report one: how long a leader may go without a response from a quorum.
const LEASE_MS_UNKNOWN: u64 = 1_000;

/// The health of a partition, a node or the grid, ordered from best to worst. The module's table defines the states.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the module's table defines them")]
pub enum HealthState {
    Healthy,
    Degraded,
    ReadOnly,
    Unavailable,
}

impl fmt::Display for HealthState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Healthy => "healthy",
            Self::Degraded => "degraded",
            Self::ReadOnly => "read-only",
            Self::Unavailable => "unavailable",
        })
    }
}

/// A replica move in progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    /// The nodes that are being added.
    pub joining: Vec<NodeId>,
    /// Whether a change of the voter set is in progress.
    pub voters_change: bool,
}

/// A partition's health.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionHealth {
    /// The partition's ID.
    pub partition: PartitionId,
    /// The result of the assessment; `reasons` explains it.
    pub state: HealthState,
    /// The leader, if there is one that has a quorum.
    pub leader: Option<NodeId>,
    /// The leader's term, or the highest that is known.
    pub term: u64,
    /// The nodes whose replicas vote.
    pub voters: Vec<NodeId>,
    /// For each voter other than the leader, the number of entries that it is behind, according to the leader.
    pub lag_entries: BTreeMap<NodeId, u64>,
    /// The replica move in progress, if any.
    pub moving: Option<Move>,
    /// Why the partition is not healthy, in words for operators.
    pub reasons: Vec<String>,
}

/// A node's health.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeHealth {
    /// The node's ID.
    pub node_id: NodeId,
    /// The result of the assessment; `reasons` explains it.
    pub state: HealthState,
    /// The number of partitions that the node leads.
    pub leads: usize,
    /// Why the node is not healthy, in words for operators.
    pub reasons: Vec<String>,
}

/// A grid's health.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GridHealth {
    /// The state of the worst partition; at least degraded if any node is not healthy.
    pub state: HealthState,
    /// One entry for each node report.
    pub nodes: Vec<NodeHealth>,
    /// One entry for each partition, ordered by ID.
    pub partitions: Vec<PartitionHealth>,
}

/// Whether a replica answers queries and takes part in its Raft group.
pub(crate) fn serves(replica: &ReplicaStatus) -> bool {
    let diverged = replica
        .divergence
        .as_ref()
        .is_some_and(|found| found.decided);
    replica.fault.is_none() && !diverged && replica.role != ReplicaRole::Stopped
}

fn has_quorum(status: &NodeStatus, replica: &ReplicaStatus) -> bool {
    let lease_ms = match status.lease_ms {
        0 => LEASE_MS_UNKNOWN,
        reported => reported,
    };
    // A single voter is a quorum by itself.
    replica.voters.len() == 1 || replica.quorum_silent_ms.is_some_and(|ms| ms <= lease_ms)
}

/// Assesses a grid's health from its nodes' status reports.
#[must_use]
pub fn assess(reports: &[NodeReport], partitions: u32) -> GridHealth {
    let partitions: Vec<_> = (0..partitions)
        .map(|id| assess_partition(reports, PartitionId(id)))
        .collect();
    let nodes: Vec<_> = reports
        .iter()
        .map(|report| assess_node(report, &partitions))
        .collect();
    let worst = partitions.iter().map(|found| found.state).max();
    let mut state = worst.unwrap_or(HealthState::Healthy);
    if nodes.iter().any(|node| node.state > HealthState::Healthy) {
        state = state.max(HealthState::Degraded);
    }
    GridHealth {
        state,
        nodes,
        partitions,
    }
}

fn assess_node(report: &NodeReport, partitions: &[PartitionHealth]) -> NodeHealth {
    let node_id = report.node_id;
    let leads = partitions
        .iter()
        .filter(|partition| partition.leader == Some(node_id))
        .count();
    let Some(status) = &report.status else {
        return NodeHealth {
            node_id,
            state: HealthState::Unavailable,
            leads,
            reasons: vec!["it does not answer".to_owned()],
        };
    };
    let mut state = HealthState::Healthy;
    let mut reasons = Vec::new();
    let mut report_problem = |worse: HealthState, reason: String| {
        state = state.max(worse);
        reasons.push(reason);
    };
    if !status.wal.writable {
        let reason = "its log takes no writes: it failed, or the disk has no room";
        report_problem(HealthState::ReadOnly, reason.to_owned());
    }
    if status
        .memory
        .as_ref()
        .is_some_and(|memory| memory.level == MemoryLevel::Full)
    {
        report_problem(HealthState::Degraded, "its memory is full".to_owned());
    }
    if let Some(jump) = status.clock_jump {
        let worse = match jump.waits {
            true => HealthState::ReadOnly,
            false => HealthState::Degraded,
        };
        report_problem(worse, jump.cause());
    }
    if status.wal.trouble == Some(DiskProblem::Slow) {
        let ms = status.wal.usual_sync_us.unwrap_or(0) / 1_000;
        let reason = format!("its disk is slow ({ms} ms a sync); others lead in its place");
        report_problem(HealthState::Degraded, reason);
    }
    let damaged = status.wal.scrub.damaged.iter();
    for found in damaged.filter(|found| found.repaired_at_ms.is_none()) {
        let reason = format!("a stored file is damaged: {}: {}", found.file, found.what);
        report_problem(HealthState::Degraded, reason);
    }
    if !status.unreachable.is_empty() {
        let nodes = list(&status.unreachable);
        report_problem(HealthState::Degraded, format!("it cannot reach {nodes}"));
    }
    for replica in status.replicas.iter().filter(|replica| !serves(replica)) {
        let partition = replica.partition;
        let why = outage_reason(replica);
        report_problem(
            HealthState::Degraded,
            format!("partition {partition} {why}"),
        );
    }
    NodeHealth {
        node_id,
        state,
        leads,
        reasons,
    }
}

fn outage_reason(replica: &ReplicaStatus) -> String {
    match (&replica.divergence, &replica.fault) {
        (Some(found), _) if found.decided => format!("differs from index {} on", found.index),
        (_, Some(fault)) => format!("has stopped: {fault}"),
        _ => "has stopped".to_owned(),
    }
}

fn list(nodes: &[NodeId]) -> String {
    let nodes: Vec<String> = nodes.iter().map(|node| format!("node {node}")).collect();
    nodes.join(", ")
}

fn assess_partition(reports: &[NodeReport], partition: PartitionId) -> PartitionHealth {
    let replicas: Vec<(&NodeStatus, &ReplicaStatus)> = reports
        .iter()
        .filter_map(|report| report.status.as_ref())
        .flat_map(|status| status.replicas.iter().map(move |replica| (status, replica)))
        .filter(|(_, replica)| replica.partition == partition)
        .collect();
    let leader = replicas
        .iter()
        .filter(|(status, replica)| {
            replica.role == ReplicaRole::Leader && serves(replica) && has_quorum(status, replica)
        })
        .max_by_key(|(_, replica)| replica.term)
        .copied();
    // Without a leader, the replica with the highest term has the best view of the voter set.
    let newest = replicas
        .iter()
        .max_by_key(|(_, replica)| replica.term)
        .copied();
    let (_, reference) = match leader.or(newest) {
        Some(found) => found,
        None => return unreachable_partition(partition),
    };
    let mut found = PartitionHealth {
        partition,
        state: HealthState::Healthy,
        leader: leader.map(|(status, _)| status.node_id),
        term: reference.term,
        voters: reference.voters.clone(),
        lag_entries: BTreeMap::new(),
        moving: moving(reference),
        reasons: Vec::new(),
    };
    for &voter in &reference.voters {
        assess_voter(&mut found, &replicas, leader, voter);
    }
    match leader {
        None => {
            let can_answer = replicas.iter().any(|(_, replica)| serves(replica));
            found.state = if can_answer {
                HealthState::ReadOnly
            } else {
                HealthState::Unavailable
            };
            let unreachable_voters =
                reference.voters.len() - answering(&replicas, &reference.voters);
            let missing = replicas
                .iter()
                .filter_map(|(_, replica)| replica.missing_until);
            found.reasons.push(if let Some(index) = missing.max() {
                format!(
                    "the database has its entries up to {index}, and no disk that answers has them: start the node \
                     that has them, or restore the grid from the database"
                )
            } else if 2 * unreachable_voters >= reference.voters.len() {
                "no majority of its voters answers".to_owned()
            } else if !can_answer {
                "none of its replicas is in service".to_owned()
            } else {
                "it has no leader: an election is under way".to_owned()
            });
        }
        Some((status, _)) if !status.wal.writable => {
            found.state = HealthState::ReadOnly;
            let node = status.node_id;
            found.reasons.push(format!(
                "the log of its leader, node {node}, takes no writes"
            ));
        }
        Some((status, _)) if status.clock_jump.is_some_and(|jump| jump.waits) => {
            found.state = HealthState::ReadOnly;
            let node = status.node_id;
            let reason = format!("its leader, node {node}, does not know the time");
            found.reasons.push(reason);
        }
        Some(_) => {}
    }
    found
}

fn unreachable_partition(partition: PartitionId) -> PartitionHealth {
    PartitionHealth {
        partition,
        state: HealthState::Unavailable,
        leader: None,
        term: 0,
        voters: Vec::new(),
        lag_entries: BTreeMap::new(),
        moving: None,
        reasons: vec!["no node with a replica of it answers".to_owned()],
    }
}

fn moving(reference: &ReplicaStatus) -> Option<Move> {
    let is_moving = reference.voters_change || !reference.learners.is_empty();
    is_moving.then(|| Move {
        joining: reference.learners.clone(),
        voters_change: reference.voters_change,
    })
}

fn answering(replicas: &[(&NodeStatus, &ReplicaStatus)], voters: &[NodeId]) -> usize {
    voters
        .iter()
        .filter(|voter| replicas.iter().any(|(status, _)| status.node_id == **voter))
        .count()
}

fn assess_voter(
    found: &mut PartitionHealth,
    replicas: &[(&NodeStatus, &ReplicaStatus)],
    leader: Option<(&NodeStatus, &ReplicaStatus)>,
    voter: NodeId,
) {
    let mut degrade = |reason: String| {
        found.state = found.state.max(HealthState::Degraded);
        found.reasons.push(reason);
    };
    let replica = replicas.iter().find(|(status, _)| status.node_id == voter);
    match replica {
        None => degrade(format!("node {voter} does not answer")),
        Some((_, replica)) if !serves(replica) => {
            degrade(format!(
                "its replica on node {voter} {}",
                outage_reason(replica)
            ));
        }
        Some((_, replica)) if replica.divergence.is_some() => {
            degrade(format!(
                "its replica on node {voter} or another one differs from the rest, undecided"
            ));
        }
        Some(_) => {}
    }
    let Some((status, leader_replica)) = leader.filter(|(status, _)| status.node_id != voter)
    else {
        return;
    };
    let matched = leader_replica
        .followers
        .iter()
        .find(|follower| follower.node_id == voter)
        .map_or(0, |follower| follower.matched_index);
    let lag = leader_replica.last_log_index.saturating_sub(matched);
    if lag > LAG_ENTRIES_MAX && replica.is_some() {
        let leader = status.node_id;
        degrade(format!(
            "node {voter} is {lag} entries behind its leader, node {leader}"
        ));
    }
    found.lag_entries.insert(voter, lag);
}

#[cfg(test)]
mod tests;
