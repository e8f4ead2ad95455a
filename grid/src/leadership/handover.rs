//! Leadership transfer: of one group, or of all groups that a draining node leads.
//!
//! ```text
//!   candidates (voters that are caught up, responsive, reachable and not draining)
//!       ─► pick the one with the fewest leaderships ─► begin the transfer ─► wait until another node leads
//! ```
//!
//! Clients see a pause of a few milliseconds. This node rejects their requests as definitely not executed, and
//! the requests are retried on the new leader. A transfer that its target does not accept costs an election, so
//! only followers that can accept are chosen.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use grid_core::PartitionId;

use crate::leadership::balance::LAG_ENTRIES_MAX;
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::{self, monotonic_now, remaining, whole_ms};
use crate::raft::GroupState;
use crate::replica::member::RaftMember;

/// A follower that has been silent for longer than this may be down.
const SILENCE_MS_MAX: u64 = 1_000;
/// Timeout for one transfer, including the election that follows a failed one.
const HANDOVER_WAIT: Duration = Duration::from_millis(4_000);
/// Timeout for a candidate's status, which shows whether the candidate is draining too.
const REQUEST_WAIT: Duration = Duration::from_millis(500);
/// Pause between searches for a candidate; long enough for the followers of a busy group to catch up.
const CATCH_UP_PAUSE: Duration = Duration::from_millis(50);
/// How often a draining node retries the search for a candidate, in total over all its groups.
const POLLS_MAX: u32 = 40;

/// The result of transferring a node's leaderships.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Handover {
    /// Number of groups that other nodes now lead.
    pub handed_over: u32,
    /// Number of groups that this node still leads, or that have no leader yet.
    pub left: u32,
}

/// Whether a follower can take over, judged by its lag and silence as the current leader sees them.
fn can_lead(lag: u64, silent_ms: Option<u64>) -> bool {
    lag <= LAG_ENTRIES_MAX && silent_ms.is_some_and(|silent| silent <= SILENCE_MS_MAX)
}

/// The followers that can take over a group that this node leads.
pub(crate) fn candidates(components: &Components, member: &RaftMember) -> Vec<NodeId> {
    let GroupState {
        last_log_index,
        voters,
        followers,
        ..
    } = member.group.state();
    followers
        .into_iter()
        .filter(|follower| voters.contains(&follower.node_id))
        .filter(|follower| {
            let lag = last_log_index.saturating_sub(follower.matched_index);
            can_lead(lag, follower.silent_ms)
        })
        .map(|follower| follower.node_id)
        .filter(|node| components.transport.is_reachable(*node))
        .collect()
}

/// Transfers one group's leadership to `to`. Returns whether any other node became leader within [`HANDOVER_WAIT`].
pub(crate) async fn transfer_leadership(member: &RaftMember, own: NodeId, to: NodeId) -> bool {
    let partition = member.replica.partition();
    let started = monotonic_now();
    let mut leadership = member.leadership.clone();
    member.flush().await;
    member.group.begin_handover(to).await;
    let new_leader = leadership.wait_for(|now| now.leader.is_some_and(|leader| leader != own));
    let has_new_leader = matches!(
        tokio::time::timeout(HANDOVER_WAIT, new_leader).await,
        Ok(Ok(_))
    );
    let took_ms = whole_ms(platform::since(started));
    if has_new_leader {
        metrics::counter!("grid_leaderships_handed_over_total").increment(1);
        tracing::info!(%partition, to, took_ms, "a leadership was handed over");
    } else {
        tracing::warn!(%partition, to, took_ms, "a leadership was not taken over");
    }
    has_new_leader
}

/// Transfers all of this node's leaderships; see [`crate::RunningNode::hand_over`].
pub(crate) async fn drain(components: &Components, deadline: Instant) -> Handover {
    components.local_state.begin_draining();
    for (_, member) in components.replicas.all() {
        member.group.leave_elections();
    }
    let mut result = Handover::default();
    let mut stuck = BTreeSet::new();
    let mut polls_left = POLLS_MAX;
    loop {
        let led = led_here(components);
        result.left = led.len() as u32;
        let next = led
            .into_iter()
            .find(|(partition, _)| !stuck.contains(partition));
        let Some((partition, member)) = next.filter(|_| !remaining(deadline).is_zero()) else {
            break;
        };
        match choose_successor(components, &member, &mut polls_left).await {
            Some(to) => {
                if transfer_leadership(&member, components.node, to).await {
                    result.handed_over += 1;
                } else {
                    stuck.insert(partition);
                }
            }
            None => {
                tracing::warn!(%partition, "no other node can lead the partition");
                stuck.insert(partition);
            }
        }
    }
    // The meta group goes last, so that one leader coordinates any moves during the drain. Clients do not wait for it.
    if let Some(meta) = components.replicas.meta()
        && let Some(to) = choose_successor(components, &meta, &mut polls_left).await
    {
        transfer_leadership(&meta, components.node, to).await;
    }
    result
}

fn led_here(components: &Components) -> Vec<(PartitionId, Arc<RaftMember>)> {
    let replicas = components.replicas.partitions().into_iter();
    replicas
        .filter(|(_, member)| member.leadership.borrow().is_local)
        .collect()
}

/// Picks the candidate that the policy ranks best, has the fewest leaderships and is not draining. A candidate with a disk
/// problem is the last resort.
async fn choose_successor(
    components: &Components,
    member: &RaftMember,
    polls_left: &mut u32,
) -> Option<NodeId> {
    loop {
        if !member.leadership.borrow().is_local {
            return None;
        }
        let mut ranked = candidates(components, member);
        let leads = leads(components);
        let rank = |node: NodeId| components.rank(member.replica.partition(), node);
        ranked.sort_by_key(|node| (rank(*node), leads.get(node).copied().unwrap_or(0), *node));
        let has_candidates = !ranked.is_empty();
        let mut next_best = None;
        for node in ranked {
            let status = components.status_of(node, REQUEST_WAIT).await;
            match status.filter(|status| !status.draining) {
                Some(status) if status.wal.trouble.is_none() => return Some(node),
                Some(_) => next_best = next_best.or(Some(node)),
                None => {}
            }
        }
        if next_best.is_some() {
            return next_best;
        }
        // Waiting does not help if all candidates are draining, or if the group has no other voter.
        let voters = member.group.state().voters;
        let is_alone = voters.iter().all(|voter| *voter == components.node);
        if has_candidates || is_alone || *polls_left == 0 {
            return None;
        }
        *polls_left -= 1;
        tokio::time::sleep(CATCH_UP_PAUSE).await;
    }
}

/// How many groups each node leads, as far as this node's replicas know.
pub(crate) fn leads(components: &Components) -> BTreeMap<NodeId, u32> {
    let mut leads = BTreeMap::new();
    for (_, member) in components.replicas.partitions() {
        if let Some(leader) = member.leadership.borrow().leader {
            *leads.entry(leader).or_insert(0) += 1;
        }
    }
    leads
}
