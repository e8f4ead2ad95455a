//! Sets the voting floor of an empty replica before it is opened.
//!
//! An empty replica receives the group's log from the first entry, and adopts each historical membership in turn. An earlier
//! disk with the same node ID may have been a voter in those memberships, or even the sole voter of a single-node grid. If the
//! replica acted on them, it could elect itself, or vote for a candidate with an almost empty log. So the node first fetches
//! the leader's last log ID as a floor. Until the replica reaches the floor, it neither campaigns nor votes for a candidate
//! whose log ends below it.
//!
//! The leader responds only while a quorum follows it. That quorum excludes this node, whose replica is not open yet. So the
//! leader's log includes the entry that removed the earlier disk. The floor must also be replicated on a quorum. Otherwise a
//! new leader might never have that entry, and this replica could not vote for it.

use std::sync::Arc;
use std::time::Duration;

use grid_core::PartitionId;

use super::map::GroupEntry;
use super::reconciler::call_leader;
use crate::error::StartError;
use crate::node::components::Components;
use crate::raft::fetch_end_of_log;

/// Timeout for finding the leader and fetching the floor.
const LEADER_WAIT: Duration = Duration::from_secs(2);

/// Stores the voting floor if the replica needs one. Returns whether the replica may be opened: false until the group's leader
/// has provided the floor.
pub(super) async fn prepare(
    components: &Arc<Components>,
    partition: PartitionId,
    group: &GroupEntry,
) -> Result<bool, StartError> {
    #[cfg(feature = "planted-bugs")]
    if crate::platform::simulated::is_planted("early-voter") {
        return Ok(true);
    }
    let failed = |source| StartError::Io {
        what: format!("cannot prepare the log for partition {partition}"),
        source,
    };
    let resources = &components.resources;
    // The founding placement (epoch 1) has no earlier disks. A replacement disk is admitted only after the group has removed
    // its predecessor, which raises the group's epoch.
    if group.epoch == 1 || resources.has_history(partition).map_err(failed)? {
        return Ok(true);
    }
    let view = async || {
        let view = call_leader(components, group, partition, None).await;
        view.ok().flatten()
    };
    let pending = async {
        let leader = view().await?.leader;
        let (transport, own) = (&components.transport, components.node);
        let end = fetch_end_of_log(transport, own, leader, partition.0, LEADER_WAIT).await?;
        let after = view().await?;
        (after.leader == leader && after.is_on_quorum(end.index)).then_some(end)
    };
    let response = tokio::time::timeout(LEADER_WAIT, pending).await;
    let Some(end) = response.ok().flatten() else {
        tracing::debug!(%partition, "a new replica waits for its group to have a leader");
        return Ok(false);
    };
    resources
        .set_voting_floor(partition, end)
        .await
        .map_err(failed)?;
    Ok(true)
}
