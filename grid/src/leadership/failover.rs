//! Fast failover: starts elections when this node loses its connection to a leader.
//!
//! ```text
//!   connection lost ─► the leader's lease expires ─► the voters campaign, one after another
//! ```
//!
//! The connections of a killed process close at once. Its followers must still wait until the lease that they granted has
//! expired, but no longer. They skip the randomised delay that normally prevents split votes, and campaign in an order that all
//! of them know and that varies by group. Without this, writes would resume half an election timeout later.
//!
//! Invariant: a campaign starts with a pre-vote. A voter that is still in contact with the leader rejects it, and no term
//! changes. So losing the connection to a live leader does not disturb the group.
//!
//! This module never declares a leader dead and never shortens a lease.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use grid_core::PartitionId;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::cluster::elastic::policy::Rank;
use crate::leadership::Leadership;
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::replica::member::RaftMember;

/// Delay between the campaigns of two voters of a group; longer than an election on a busy machine. If the next voter campaigns
/// too soon, the vote splits and a whole election timeout is lost.
const CAMPAIGN_GAP: Duration = Duration::from_millis(250);
/// Rounds of ordered campaigns. After these, the normal election timeouts apply.
const ROUNDS_MAX: u32 = 4;

/// Runs until `stop` is cancelled. The task is idle while no connection is lost.
pub(crate) async fn run(components: Arc<Components>, stop: CancellationToken) {
    let _ = stop
        .run_until_cancelled(replace_lost_leaders(&components))
        .await;
}

/// A leader that this node can no longer reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct LostLeader {
    leader: NodeId,
    term: u64,
    /// This node's position in the campaign order of the group's remaining voters.
    position: usize,
    /// When any lease that the leader held at the time of the disconnect has expired.
    due: Instant,
}

async fn replace_lost_leaders(components: &Components) {
    let lease = Duration::from_millis(components.resources.cluster.election_timeout_max_ms);
    let mut losses = components.transport.losses();
    // At most one entry per group.
    let mut lost: BTreeMap<PartitionId, LostLeader> = BTreeMap::new();
    loop {
        let due = lost.values().map(|loss| loss.due).min();
        tokio::select! {
            changed = losses.changed() => {
                if changed.is_err() {
                    return;
                }
                for (partition, loss) in lost_leaders(components, Instant::now() + lease) {
                    lost.entry(partition).or_insert(loss);
                }
            }
            () = tokio::time::sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                let now = Instant::now();
                let (ended, waiting) = lost.into_iter().partition(|(_, loss)| loss.due <= now);
                lost = waiting;
                campaign_in_turns(components, ended).await;
            }
        }
    }
}

/// Campaigns for the groups that still have no new leader. It does not matter whether the old leader is reachable again: a killed
/// process may have restarted, and then leads no group.
async fn campaign_in_turns(components: &Components, mut lost: BTreeMap<PartitionId, LostLeader>) {
    let updated = |partition: PartitionId, loss: LostLeader| {
        let member = components.replicas.group(partition)?;
        loss.updated(&member.leadership.borrow())
    };
    for _ in 0..ROUNDS_MAX {
        lost = lost
            .into_iter()
            .filter_map(|(partition, loss)| Some((partition, updated(partition, loss)?)))
            .collect();
        let Some(last) = lost.values().map(|loss| loss.position).max() else {
            return;
        };
        for position in 0..=last {
            for (partition, loss) in lost.iter().filter(|(_, loss)| loss.position == position) {
                // Otherwise another voter is campaigning or has been elected meanwhile.
                if updated(*partition, *loss) == Some(*loss) {
                    campaign(components, *partition).await;
                }
            }
            // The pre-vote and the vote take a round trip each.
            let nodes = components.nodes().into_iter();
            let distance = nodes
                .filter_map(|node| components.transport.distance(node))
                .max();
            tokio::time::sleep(CAMPAIGN_GAP + 2 * distance.unwrap_or_default()).await;
        }
    }
}

impl LostLeader {
    /// Updates the record from the current leadership; `None` if a new leader was elected. After a failed election the record
    /// takes the new term, so the next voter in order campaigns without waiting for a timeout.
    fn updated(self, now: &Leadership) -> Option<Self> {
        match now.leader {
            None => Some(Self {
                term: now.term,
                ..self
            }),
            Some(leader) => (leader == self.leader && now.term == self.term).then_some(self),
        }
    }
}

/// The groups whose leader is unreachable.
fn lost_leaders(components: &Components, due: Instant) -> BTreeMap<PartitionId, LostLeader> {
    if components.local_state.is_draining() {
        return BTreeMap::new();
    }
    let replicas = components.replicas.all().into_iter();
    replicas
        .filter_map(|(partition, member)| {
            Some((partition, lost_leader(components, partition, &member, due)?))
        })
        .collect()
}

/// Returns the group's leader if it is unreachable. `None` if it is reachable, unknown or local, or if this node is no voter or
/// should never lead.
fn lost_leader(
    components: &Components,
    partition: PartitionId,
    member: &RaftMember,
    due: Instant,
) -> Option<LostLeader> {
    let Leadership { leader, term, .. } = *member.leadership.borrow();
    let leader = leader?;
    if leader == components.node || components.transport.is_reachable(leader) {
        return None;
    }
    let voters = member.group.state().voters;
    let rank = |node: &NodeId| components.rank(partition, *node);
    let mut order = campaign_order(partition, voters, leader);
    order.retain(|node| rank(node) != Rank::Never);
    order.sort_by_key(rank);
    let position = order.into_iter().position(|node| node == components.node)?;
    Some(LostLeader {
        leader,
        term,
        position,
        due,
    })
}

/// The campaign order of the voters other than the leader. It is rotated by partition, so each voter is first in some groups.
fn campaign_order(
    partition: PartitionId,
    voters: impl IntoIterator<Item = NodeId>,
    leader: NodeId,
) -> Vec<NodeId> {
    let mut others: Vec<NodeId> = voters.into_iter().filter(|node| *node != leader).collect();
    others.sort_unstable();
    if !others.is_empty() {
        let first = partition.0 as usize % others.len();
        others.rotate_left(first);
    }
    others
}

async fn campaign(components: &Components, partition: PartitionId) {
    tracing::debug!(%partition, "the leader is out of reach; this replica campaigns");
    if let Some(member) = components.replicas.group(partition) {
        member.group.campaign_if_eligible().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_ends_with_a_new_leader_and_not_with_a_split_vote() {
        let loss = LostLeader {
            leader: 1,
            term: 7,
            position: 1,
            due: Instant::now(),
        };
        let now = |leader, term| Leadership {
            leader,
            term,
            ..Leadership::default()
        };
        assert_eq!(loss.updated(&now(Some(1), 7)), Some(loss));
        let split = loss.updated(&now(None, 8));
        assert_eq!(split.map(|loss| loss.term), Some(8));
        let elected = split.and_then(|loss| loss.updated(&now(Some(2), 8)));
        assert_eq!(elected, None, "in the term of the split vote");
        assert_eq!(loss.updated(&now(Some(2), 8)), None);
        assert_eq!(loss.updated(&now(Some(1), 8)), None, "elected again");
    }

    #[test]
    fn voters_campaign_in_turn_and_each_is_first_for_some_partition() {
        let voters = [1, 2, 3, 4, 5];
        assert_eq!(campaign_order(PartitionId(0), voters, 2), [1, 3, 4, 5]);
        assert_eq!(campaign_order(PartitionId(1), voters, 2), [3, 4, 5, 1]);
        assert_eq!(campaign_order(PartitionId(6), voters, 2), [4, 5, 1, 3]);
        assert!(campaign_order(PartitionId(7), [2], 2).is_empty());
    }
}
