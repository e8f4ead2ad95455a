//! Whether a node has all its replicas, so that another node may be stopped.
//!
//! A replica counts once its group's leader lists it as a voter, and it hears that leader and has stored and applied its log. A group
//! without a leader is not waited for, because its repair may need every node to be restarted. A halted partition still has a leader
//! that replicates the log, so its replicas must vote, but need no state.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use futures_util::future::join_all;
use grid_core::PartitionId;
use tokio::time::timeout;

use super::map::{ClusterMap, GroupEntry, META};
use super::reconciler::call_leader;
use crate::client::NodeClient;
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::raft::MembershipError;
use crate::replica::state::Outage;

const LEADER_WAIT: Duration = Duration::from_secs(1);
/// A replica that needs longer for the entries that its leader has now is not caught up.
const CATCH_UP_WAIT: Duration = Duration::from_secs(1);
const CATCH_UP_PAUSE: Duration = Duration::from_millis(50);

impl ClusterMap {
    /// The groups that are short of a replica which `node` is due to provide: those that still list its lost disk, and those
    /// below the replica count.
    #[must_use]
    pub fn awaited_replicas(&self, node: NodeId) -> Vec<PartitionId> {
        let Some(entry) = self.nodes.get(&node) else {
            return Vec::new();
        };
        let is_returning = entry.returning.is_some();
        let is_awaited = |group: &GroupEntry| match group.replicas.contains(&node) {
            true => is_returning,
            false => {
                (is_returning || entry.is_eligible())
                    && group.replicas.len() < self.replicas as usize
            }
        };
        let awaited = self.groups.iter().filter(|(_, group)| is_awaited(group));
        awaited.map(|(id, _)| *id).collect()
    }
}

impl NodeClient {
    /// Whether this node still opens the first replicas of a new or restored grid.
    #[must_use]
    pub fn is_founding(&self) -> bool {
        let map = self.components.current_map();
        !self.components.local_state.has_applied_map()
            && map.is_none_or(|map| map.groups.values().all(|group| group.epoch == 1))
    }

    /// The groups, including [`META`], in which this node should be a caught-up voter and is not. Takes up to two seconds.
    ///
    /// `unavailable` names the partitions that are known to be lost or halted. If any other partition's leader does not answer,
    /// the replica counts as missing, because the fault may be this node's.
    #[async_recursion]
    pub async fn missing_replicas(&self, unavailable: &BTreeSet<PartitionId>) -> Vec<PartitionId> {
        let (components, node) = (&self.components, self.components.node);
        let map = components.current_map();
        let Some(map) = map.filter(|map| map.admits(node, components.info.incarnation)) else {
            return self.layout().iter().chain([META]).collect();
        };
        let awaited = map.awaited_replicas(node);
        let mut checks = Vec::new();
        for (&id, group) in &map.groups {
            let is_unavailable = match id {
                META => 2 * components.reachable_replicas(META) <= group.holders().count(),
                partition => unavailable.contains(&partition),
            };
            if awaited.contains(&id) || group.holders().any(|holder| holder == node) {
                checks.push(async move {
                    let is_missing = is_missing(components, id, group, is_unavailable).await;
                    is_missing.then_some(id)
                });
            }
        }
        join_all(checks).await.into_iter().flatten().collect()
    }
}

async fn is_missing(
    components: &Arc<Components>,
    id: PartitionId,
    group: &GroupEntry,
    is_unavailable: bool,
) -> bool {
    let view = match timeout(LEADER_WAIT, call_leader(components, group, id, None)).await {
        Ok(Ok(Some(view))) => view,
        Ok(Err(MembershipError::InProgress)) => return true,
        _ => return !is_unavailable,
    };
    if !view.voters.contains(&components.node) {
        return !group.leaving.contains(&components.node);
    }
    let Some(member) = components.replicas.group(id) else {
        return true;
    };
    // The remedy for a state that does not fit is a restart of all nodes with more memory.
    let lacks_memory = matches!(member.replica.outage(), Some(Outage::Unloaded(_)))
        && components.resources.memory.status().has_overflowed;
    if !(member.replica.is_in_service() || is_unavailable || lacks_memory) {
        return true;
    }
    let (node, end) = (components.node, view.last_index);
    let catching_up = async {
        // A replica with a hung disk still applies entries. Only the leader knows which ones it has stored.
        let mut view = view;
        while view.leader != node && view.matched.get(&node) < Some(&end) {
            tokio::time::sleep(CATCH_UP_PAUSE).await;
            if let Ok(Some(newer)) = call_leader(components, group, id, None).await {
                view = newer;
            }
        }
        // An idle replica has the whole log even if its link to the leader is broken.
        while member.group.state().applied_index < end || !member.group.is_fresh() {
            tokio::time::sleep(CATCH_UP_PAUSE).await;
        }
    };
    timeout(CATCH_UP_WAIT, catching_up).await.is_err()
}
