//! Detects diverged replicas by continuously comparing their running state hashes.
//!
//! ```text
//!   leader, every two seconds: ─ requests the hashes at some indexes ─► each other voter
//!          compares the hashes of each index ◄───────────────────────── its running hashes
//!          └─ a replica is outvoted ─► it is notified, checks its own hash, and stops serving
//! ```
//!
//! A diverged replica keeps storing and acknowledging log entries, because the log is correct and the quorum needs it. It does
//! not answer queries, lead, or take or send snapshots. A marker next to its snapshots preserves this status across restarts,
//! until the replica is rebuilt (see `rebuild`).
//!
//! On a tie no replica stops, because stopping the wrong one would lose the correct state. The divergence is reported as
//! undecided, and the comparison repeats until another replica breaks the tie.
//!
//! This check does not find damage that never affects a reply or a change event. The running hash covers only those.
//! `grid verify` compares digests of the whole state.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use grid_config::PARTITIONS_MAX;
use grid_core::{PartitionId, StateHash, codec};
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use crate::health::status::Divergence;
use crate::jobs::{Job, JobSpec};
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::replica::member::RaftMember;
use crate::service::wire::{SERVICE_DIVERGED, SERVICE_HASHES};

/// Interval between a leader's comparisons.
const PERIOD: Duration = Duration::from_secs(2);
/// Timeout for a replica's response.
const ANSWER_WAIT: Duration = Duration::from_millis(1_500);
/// The most indexes of one partition in a request.
pub(crate) const INDEXES_MAX: usize = 2;

/// The log indexes whose hashes are requested, per partition.
pub(crate) type HashesRequest = Vec<(PartitionId, Vec<u64>)>;
/// The hashes in request order. `None` if the replica no longer or does not yet have the hash, or has diverged.
pub(crate) type HashesReply = Vec<Vec<Option<StateHash>>>;

/// Notifies a replica that it was outvoted.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct DivergenceNotice {
    pub(crate) partition: PartitionId,
    pub(crate) index: u64,
    /// The hash that most replicas have at `index`.
    pub(crate) hash: StateHash,
}

/// The result of comparing the hashes at one index.
#[derive(Clone, Debug, PartialEq, Eq)]
enum HashVerdict {
    Equal,
    /// Most replicas have `hash`; `nodes` have a different one.
    Wrong {
        hash: StateHash,
        nodes: Vec<NodeId>,
    },
    Undecided,
}

/// A hash counts as correct if more nodes have it than any other hash.
fn compare_hashes(hashes: &BTreeMap<NodeId, StateHash>) -> HashVerdict {
    let mut counts: Vec<(StateHash, usize)> = Vec::new();
    for hash in hashes.values() {
        match counts.iter_mut().find(|(known, _)| known == hash) {
            Some((_, count)) => *count += 1,
            None => counts.push((*hash, 1)),
        }
    }
    counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    match counts.as_slice() {
        [] | [_] => HashVerdict::Equal,
        [(_, most), (_, next), ..] if most == next => HashVerdict::Undecided,
        [(hash, _), ..] => HashVerdict::Wrong {
            hash: *hash,
            nodes: hashes
                .iter()
                .filter(|(_, found)| *found != hash)
                .map(|(node, _)| *node)
                .collect(),
        },
    }
}

/// A diverged replica stops serving after this time, even if its disk has not stored the mark yet.
const MARK_WAIT: Duration = Duration::from_millis(250);

pub(crate) static JOB: JobSpec =
    JobSpec::internal("divergence_check", "compares the replicas' state hashes");

/// Runs until `stop` is cancelled.
pub(crate) async fn run(components: Arc<Components>, stop: CancellationToken, job: Job) {
    let mut previous_indexes: BTreeMap<PartitionId, u64> = BTreeMap::new();
    while job.next_round(PERIOD, &stop).await {
        for (_, member) in components.replicas.partitions() {
            if member.replica.has_diverged() {
                // An earlier leadership transfer may have failed.
                member.group.step_down().await;
            }
        }
        if stop
            .run_until_cancelled(compare(&components, &mut previous_indexes))
            .await
            .is_none()
        {
            return;
        }
    }
}

/// Picks the indexes to compare in this round. One is the applied index of the previous round, which the followers have reached
/// by now. The other is the latest mark before it, which a slow follower has too.
fn indexes(member: &RaftMember, previous_indexes: &mut BTreeMap<PartitionId, u64>) -> Vec<u64> {
    let partition = member.replica.partition();
    let applied = member.replica.read(|state| state.applied_index());
    let earlier = previous_indexes
        .insert(partition, applied)
        .unwrap_or(applied);
    let mark = member.replica.mark_before(earlier);
    let mut indexes = vec![earlier];
    indexes.extend(mark.filter(|mark| *mark != earlier));
    indexes
}

async fn compare(components: &Components, previous_indexes: &mut BTreeMap<PartitionId, u64>) {
    let mut requests: BTreeMap<NodeId, HashesRequest> = BTreeMap::new();
    let mut found: BTreeMap<(PartitionId, u64), BTreeMap<NodeId, StateHash>> = BTreeMap::new();
    for (partition, member) in components.replicas.partitions() {
        if !member.leadership.borrow().is_local || member.replica.has_diverged() {
            continue;
        }
        let indexes = indexes(&member, previous_indexes);
        for &index in &indexes {
            if let Some(hash) = member.replica.hash_at(index) {
                found
                    .entry((partition, index))
                    .or_default()
                    .insert(components.node, hash);
            }
        }
        for node in member.group.state().voters {
            if node != components.node {
                requests
                    .entry(node)
                    .or_default()
                    .push((partition, indexes.clone()));
            }
        }
    }
    let pending = requests.iter().map(|(&node, request)| async move {
        let response = components
            .call(node, SERVICE_HASHES, request, ANSWER_WAIT)
            .await;
        let reply: HashesReply = response?;
        Some((node, request, reply))
    });
    for (node, request, reply) in futures_util::future::join_all(pending)
        .await
        .into_iter()
        .flatten()
    {
        for ((partition, indexes), hashes) in request.iter().zip(reply) {
            for (&index, hash) in indexes.iter().zip(hashes) {
                if let (Some(known), Some(hash)) = (found.get_mut(&(*partition, index)), hash) {
                    known.insert(node, hash);
                }
            }
        }
    }
    for ((partition, index), hashes) in found {
        // A comparison needs a hash from another replica.
        if hashes.len() > 1 {
            handle_comparison(components, partition, index, &hashes).await;
        }
    }
}

/// Acts on the hashes at one index: records a match or a tie, or stops the outvoted replicas.
async fn handle_comparison(
    components: &Components,
    partition: PartitionId,
    index: u64,
    hashes: &BTreeMap<NodeId, StateHash>,
) {
    let Some(member) = components.replicas.get(partition) else {
        return;
    };
    let (Some(own), Some(other)) = (
        hashes.get(&components.node),
        hashes
            .values()
            .find(|hash| Some(*hash) != hashes.get(&components.node)),
    ) else {
        member.replica.note_compared(index);
        return;
    };
    let hashes_by_node: Vec<String> = hashes
        .iter()
        .map(|(node, hash)| format!("node {node}: {hash}"))
        .collect();
    let (hash, nodes) = match compare_hashes(hashes) {
        HashVerdict::Equal => return,
        HashVerdict::Undecided => {
            tracing::error!(%partition, index, words = ?hashes_by_node, "replicas differ, and none is outvoted");
            member.replica.set_divergence(Divergence {
                index,
                own_hash: own.to_string(),
                other_hash: other.to_string(),
                noticed_at_ms: crate::time::now_ms(),
                decided: false,
            });
            return;
        }
        HashVerdict::Wrong { hash, nodes } => (hash, nodes),
    };
    tracing::error!(%partition, index, words = ?hashes_by_node, wrong = ?nodes, "replicas differ");
    member.replica.forget_undecided();
    let notice = DivergenceNotice {
        partition,
        index,
        hash,
    };
    for node in nodes {
        if node == components.node {
            handle_notice(&member, notice).await;
        } else if let Ok(payload) = codec::encode(&notice) {
            let confirmed = components
                .request(node, SERVICE_DIVERGED, payload, ANSWER_WAIT)
                .await;
            if let Err(error) = confirmed {
                tracing::warn!(%error, node, %partition, "the diverged replica could not be notified; the next comparison retries");
            }
        }
    }
}

/// Returns the hashes of this node's replicas for a leader's comparison.
pub(crate) fn answer(components: &Components, request: &HashesRequest) -> HashesReply {
    request
        .iter()
        .take(PARTITIONS_MAX as usize)
        .map(|(partition, indexes)| {
            let member = components.replicas.get(*partition);
            let member = member.filter(|member| member.replica.is_in_service());
            indexes
                .iter()
                .take(INDEXES_MAX)
                .map(|index| member.as_ref()?.replica.hash_at(*index))
                .collect()
        })
        .collect()
}

/// Marks this replica as diverged and stops serving, if its hash really differs from the majority's.
pub(crate) async fn handle_notice(member: &RaftMember, notice: DivergenceNotice) {
    let Some(own) = member.replica.hash_at(notice.index) else {
        return;
    };
    if own == notice.hash || !member.replica.is_in_service() {
        return;
    }
    let divergence = Divergence {
        index: notice.index,
        own_hash: own.to_string(),
        other_hash: notice.hash.to_string(),
        noticed_at_ms: crate::time::now_ms(),
        decided: true,
    };
    tracing::error!(
        partition = %notice.partition,
        index = divergence.index,
        own = divergence.own_hash,
        others = divergence.other_hash,
        "this replica differs from the others and stops serving; rebuild it"
    );
    metrics::counter!("grid_divergences_total").increment(1);
    let (snapshots, mark) = (member.snapshots.clone(), divergence.clone());
    let marking = crate::platform::blocking(move || {
        if let Err(error) = snapshots.mark_diverged(&mark) {
            tracing::error!(%error, "the replica's divergence could not be stored");
        }
    });
    let _ = tokio::time::timeout(MARK_WAIT, marking).await;
    member.replica.set_divergence(divergence);
    member.group.set_may_lead(false);
    member.group.step_down().await;
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hashes(values: &[u8]) -> BTreeMap<NodeId, StateHash> {
        (1..)
            .zip(values.iter().map(|&byte| StateHash([byte; 32])))
            .collect()
    }

    #[test]
    fn the_outvoted_replica_counts_as_diverged() {
        assert_eq!(compare_hashes(&hashes(&[7, 7, 7])), HashVerdict::Equal);
        for (values, wrong) in [([7, 7, 9], vec![3]), ([9, 7, 7], vec![1])] {
            let hash = StateHash([7; 32]);
            assert_eq!(
                compare_hashes(&hashes(&values)),
                HashVerdict::Wrong { hash, nodes: wrong }
            );
        }
        let verdict = compare_hashes(&hashes(&[7, 1, 7, 2, 7]));
        assert!(matches!(verdict, HashVerdict::Wrong { nodes, .. } if nodes == [2, 4]));
    }

    #[test]
    fn a_tie_between_hashes_is_undecided() {
        assert_eq!(compare_hashes(&hashes(&[7, 9])), HashVerdict::Undecided);
        assert_eq!(compare_hashes(&hashes(&[7, 8, 9])), HashVerdict::Undecided);
        assert_eq!(
            compare_hashes(&hashes(&[7, 7, 9, 9])),
            HashVerdict::Undecided
        );
    }
}
