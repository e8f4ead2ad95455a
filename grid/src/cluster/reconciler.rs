//! Moves the actual placement towards the desired one, one replica of one group at a time. Runs on the meta leader.
//!
//! Each iteration reads the map and the moving group's membership, and performs one step. The reconciler keeps no essential
//! state, so a new meta leader simply continues the move.
//!
//! If a move's target stays unreachable before it becomes a voter, the move is reverted and another target is chosen. On any
//! other stall the reconciler waits, and [`ReconcilerStatus`](super::local_state::ReconcilerStatus) reports the cause.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use grid_core::{PartitionId, codec};
use tokio_util::sync::CancellationToken;

use super::capacity::Capacity;
use super::map::{ClusterMap, GroupEntry, META, group_name};
use super::messages::{GroupReply, GroupRequest, SERVICE_GROUP, SERVICE_MAP};
use super::meta::{execute_meta, read_map};
use super::plan::{Conditions, MoveReason, next_move};
use super::space::{MapCommand, Rejection};
use super::step::{GroupView, Step, next_step};
use crate::health::status::{DiskProblem, NodeStatus};
use crate::jobs::{Job, JobSpec};
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::{self, monotonic_now};
use crate::raft::{MembershipChange, MembershipError};
use crate::transport::Lane;

/// The pause between two steps of a move.
const STEP_PAUSE: Duration = Duration::from_millis(50);
/// Poll interval while there is no work.
const IDLE_PERIOD: Duration = Duration::from_millis(1_000);
/// Timeout of a membership request to a group's leader.
const CHANGE_WAIT: Duration = Duration::from_millis(6_000);
/// Timeout of a map command.
const COMMAND_WAIT: Duration = Duration::from_millis(3_000);
/// How long a move's target may be unreachable before the move is reverted.
const TARGET_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout for fetching a node's disk status.
const DISK_WAIT: Duration = Duration::from_millis(500);
/// How long a drained node may take to disconnect its clients before it is removed anyway.
const LEAVING_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a peer may take to acknowledge a map.
const PUSH_WAIT: Duration = Duration::from_millis(1_000);

pub(crate) static JOB: JobSpec =
    JobSpec::internal("reconciler", "moves replicas between nodes").every(IDLE_PERIOD);

static MOVES: JobSpec = JobSpec::internal("replica_moves", "carries out a move of a replica").remedy("`grid node list` shows the move: start the nodes that it needs, or give them more memory. It is retried automatically")
.on_demand(CHANGE_WAIT.saturating_mul(2))
.explained_by(&["dead_node", "silent_node", "no_quorum", "no_leader"]);

/// Runs until stopped, and is active only while this node leads the meta group.
pub(crate) async fn reconcile(components: Arc<Components>, stop: CancellationToken, job: Job) {
    let mut pushed_epoch = 0;
    let mut map = components.map.subscribe();
    loop {
        let iteration = async {
            push_map(&components, &mut pushed_epoch);
            run_once(&components).await
        };
        let Some(worked) = stop.run_until_cancelled(iteration).await else {
            return;
        };
        match components.leader(META) == Some(components.node) {
            true => job.succeeded(),
            false => job.idle(),
        }
        let pause = if worked { STEP_PAUSE } else { IDLE_PERIOD };
        tokio::select! {
            biased;
            () = stop.cancelled() => return,
            () = platform::pause(pause) => {}
            changed = map.changed(), if !worked => if changed.is_err() { return },
        }
    }
}

/// Pushes a new map to all other members, if this node is the meta leader.
fn push_map(components: &Arc<Components>, pushed_epoch: &mut u64) {
    let Some(map) = components.current_map() else {
        return;
    };
    if map.epoch == *pushed_epoch || components.leader(META) != Some(components.node) {
        return;
    }
    *pushed_epoch = map.epoch;
    let Ok(payload) = codec::encode(&*map) else {
        return;
    };
    let payload = bytes::Bytes::from(payload);
    for (node, _) in map.members().filter(|(node, _)| *node != components.node) {
        let (transport, payload) = (components.transport.clone(), payload.clone());
        components.resources.tasks.spawn(async move {
            // A node that misses the push polls for the map within a second.
            let _ = transport
                .request(node, Lane::Control, SERVICE_MAP, payload, PUSH_WAIT)
                .await;
        });
    }
}

/// Performs one step. Returns whether more work may be ready immediately.
async fn run_once(components: &Arc<Components>) -> bool {
    let Some(meta) = components.replicas.meta() else {
        return false;
    };
    if !meta.leadership.borrow().is_local || meta.group.await_linearizable().await.is_err() {
        set_activity(components, None);
        components.local_state.reconciling.lock().note_moving(None);
        return false;
    }
    let Some(map) = read_map(&meta) else {
        // The first meta leader of a new grid commits the map that it received from the founder.
        let Some(founded) = components.current_map() else {
            return false;
        };
        let command = MapCommand::Found(ClusterMap::clone(&founded));
        return try_commit(components, &command).await;
    };
    let moving = map.moving();
    let group = moving.map(|(partition, _)| partition);
    components.local_state.reconciling.lock().note_moving(group);
    if let Some((partition, group)) = moving {
        return advance_move(components, &map, partition, group).await;
    }
    if let Some(command) = next_node_command(components, &map)
        && !super::departure::interrupts_handover(components, &command).await
    {
        return try_commit(components, &command).await;
    }
    let conditions = conditions(components, &map).await;
    let Some(next) = next_move(&map, &conditions) else {
        // A lack of memory or a disk problem may be blocking a move, so report it.
        let lacks_memory = next_move(&map, &conditions.without_memory())
            .filter(|next| matches!(next.reason, MoveReason::Leaving | MoveReason::MissingCopy));
        let blocker = lacks_memory.map(|next| {
            Rejection::NoMemory {
                partitions: vec![next.partition],
            }
            .to_string()
        });
        components
            .jobs
            .record(&MOVES, "", &blocker.as_ref().map_or(Ok(()), Err));
        let blocker =
            blocker.or_else(|| (!conditions.disks.is_empty()).then(|| conditions.describe()));
        set_activity(components, blocker);
        return false;
    };
    let Some(group) = map.groups.get(&next.partition) else {
        return false;
    };
    tracing::info!(
        partition = %next.partition, from = next.from, to = next.to, reason = ?next.reason,
        "a replica move is planned"
    );
    let command = MapCommand::Place {
        group: next.partition,
        replicas: next.applied_to(&group.replicas),
        epoch: group.epoch,
    };
    try_commit(components, &command).await
}

/// Current node health. The nodes are asked only if the next move has a target node.
pub(super) async fn conditions(components: &Components, map: &ClusterMap) -> Conditions {
    let reported = reported_conditions(components, map);
    match next_move(map, &reported).is_some_and(|next| next.to.is_some()) {
        true => surveyed_conditions(components, map).await,
        false => reported,
    }
}

/// Node health from the load reports, which say nothing about disks.
pub(super) fn reported_conditions(components: &Components, map: &ClusterMap) -> Conditions {
    Conditions {
        down: down(components, map),
        disks: BTreeMap::new(),
        capacity: Capacity::of(components.local_state.loads.lock().memory()),
        policy: components.current_policy(),
    }
}

/// Node health from each node's status. A node that does not respond counts as having a healthy disk; reachability is checked
/// separately.
pub(super) async fn surveyed_conditions(components: &Components, map: &ClusterMap) -> Conditions {
    let requests = map
        .members()
        .map(async |(node, _)| match node == components.node {
            true => Some(components.status()),
            false => components.status_of(node, DISK_WAIT).await,
        });
    let statuses = futures_util::future::join_all(requests).await;
    let mut conditions = reported_conditions(components, map);
    let mut memory = components.local_state.loads.lock().memory();
    for status in statuses.into_iter().flatten() {
        conditions
            .disks
            .extend(problem_of(&status).map(|problem| (status.node_id, problem)));
        memory.extend(status.memory.map(|own| (status.node_id, own)));
    }
    conditions.capacity = Capacity::of(memory);
    conditions
}

fn problem_of(status: &NodeStatus) -> Option<DiskProblem> {
    let is_stuck = !status.wal.writable;
    status.wal.trouble.or(is_stuck.then_some(DiskProblem::Full))
}

/// The next readmission or removal of a node, if one is due. Called only while no group is moving.
fn next_node_command(components: &Components, map: &ClusterMap) -> Option<MapCommand> {
    let returning = map
        .members()
        .find(|(node, entry)| entry.returning.is_some() && !map.holds_anything(*node));
    if let Some((node, _)) = returning {
        return Some(MapCommand::Readmit { node });
    }
    let leaving = map.members().find(|(node, _)| map.is_leaving(*node));
    let Some((node, _)) = leaving else {
        components.local_state.reconciling.lock().leaving = None;
        return None;
    };
    let now = monotonic_now();
    let since = {
        let known = &mut components.local_state.reconciling.lock().leaving;
        let since = known.filter(|(known, _)| *known == node);
        known.insert(since.unwrap_or((node, now))).1
    };
    let is_late = now.saturating_duration_since(since) >= LEAVING_TIMEOUT;
    (is_late || down(components, map).contains(&node)).then_some(MapCommand::Remove { node })
}

async fn try_commit(components: &Arc<Components>, command: &MapCommand) -> bool {
    match execute_meta(components, command, monotonic_now() + COMMAND_WAIT).await {
        Ok(Ok(_)) => true,
        Ok(Err(rejection)) => {
            tracing::debug!(refusal = %rejection, ?command, "a change of the cluster map was rejected");
            false
        }
        Err(error) => {
            tracing::debug!(%error, "the cluster map cannot be changed just now");
            false
        }
    }
}

fn set_activity(components: &Components, activity: Option<String>) {
    let mut reconciling = components.local_state.reconciling.lock();
    if reconciling.activity != activity {
        if let Some(activity) = &activity {
            tracing::debug!(activity, "moving replicas");
        }
        reconciling.activity = activity;
    }
}

/// Performs the next step of the current move.
async fn advance_move(
    components: &Arc<Components>,
    map: &ClusterMap,
    partition: PartitionId,
    group: &GroupEntry,
) -> bool {
    let view = match call_leader(components, group, partition, None).await {
        Ok(Some(view)) => view,
        Ok(None) => return false,
        Err(error) => {
            let problem = format!("{}: {error}", group_name(partition));
            components.jobs.record(&MOVES, "", &Err::<(), _>(&problem));
            set_activity(components, Some(problem));
            return true;
        }
    };
    let wanted: BTreeSet<NodeId> = group.replicas.iter().copied().collect();
    let Conditions {
        mut down, capacity, ..
    } = reported_conditions(components, map);
    // A target that the replica does not fit into counts as unreachable, so that the move is reverted.
    down.extend(
        wanted
            .difference(&view.voters)
            .filter(|node| capacity.has_overflowed(**node, partition)),
    );
    let down = &down;
    let step = next_step(&wanted, &view, down);
    set_activity(
        components,
        Some(format!("{}: {step}", group_name(partition))),
    );
    if let Some(command) =
        revert_stalled_move(components, map, partition, group, &view, &step, down)
    {
        return try_commit(components, &command).await;
    }
    let change = match step {
        Step::LeaveJoint => MembershipChange::Flatten,
        Step::AddLearner(node) => MembershipChange::AddLearner(node),
        Step::Promote(node) => MembershipChange::Promote(node),
        Step::TransferLeader(node) => {
            let ready = wanted
                .difference(down)
                .copied()
                .filter(|other| view.is_caught_up(*other));
            // Of equal ranks, the first is taken.
            let successor = [node]
                .into_iter()
                .chain(ready)
                .min_by_key(|other| components.rank(partition, *other));
            MembershipChange::TransferLeader(successor.unwrap_or(node))
        }
        Step::SetVoters(voters) => MembershipChange::SetVoters(voters),
        Step::DropLearner(node) => MembershipChange::DropLearner(node),
        Step::CatchUp { .. } | Step::NoQuorum => return true,
        Step::Settle => {
            let command = MapCommand::Settle {
                group: partition,
                epoch: group.epoch,
            };
            return try_commit(components, &command).await;
        }
    };
    tracing::info!(%partition, ?change, "a group's membership is changed");
    let changed = call_leader(components, group, partition, Some(change)).await;
    let changed = changed.map_err(|error| format!("{}: {error}", group_name(partition)));
    components.jobs.record(&MOVES, "", &changed);
    true
}

/// The command that reverts a move, if its target is not yet a voter and has been unreachable for too long.
fn revert_stalled_move(
    components: &Components,
    map: &ClusterMap,
    partition: PartitionId,
    group: &GroupEntry,
    view: &GroupView,
    step: &Step,
    down: &BTreeSet<NodeId>,
) -> Option<MapCommand> {
    let mut reconciling = components.local_state.reconciling.lock();
    let target = match step {
        Step::AddLearner(node) | Step::CatchUp { node, .. }
            if down.contains(node) && !view.voters.contains(node) =>
        {
            *node
        }
        _ => {
            reconciling.unreachable_target = None;
            return None;
        }
    };
    let since = match reconciling.unreachable_target {
        Some((node, since)) if node == target => since,
        _ => {
            let now = monotonic_now();
            reconciling.unreachable_target = Some((target, now));
            now
        }
    };
    if platform::since(since) < TARGET_TIMEOUT {
        return None;
    }
    reconciling.unreachable_target = None;
    // Revert to the current voters, in the map's order where it lists them.
    let mut replicas: Vec<NodeId> = group
        .holders()
        .filter(|node| view.voters.contains(node))
        .collect();
    let known = |node: &&NodeId| map.nodes.contains_key(node) && !replicas.contains(node);
    let others: Vec<NodeId> = view.voters.iter().filter(known).copied().collect();
    replicas.extend(others);
    tracing::warn!(%partition, target, "a move is cancelled because its target does not answer or lacks memory");
    Some(MapCommand::Place {
        group: partition,
        replicas,
        epoch: group.epoch,
    })
}

/// Finds a group's leader, and reads or changes the membership there.
pub(super) async fn call_leader(
    components: &Arc<Components>,
    group: &GroupEntry,
    partition: PartitionId,
    change: Option<MembershipChange>,
) -> Result<Option<GroupView>, MembershipError> {
    let mut candidates: Vec<NodeId> = components.leader(partition).into_iter().collect();
    candidates.extend(group.holders());
    let mut last = MembershipError::NotLeader(None);
    let mut tried: BTreeSet<NodeId> = BTreeSet::new();
    while let Some(node) = candidates
        .iter()
        .copied()
        .find(|node| !tried.contains(node))
    {
        tried.insert(node);
        let request = GroupRequest {
            group: partition,
            change: change.clone(),
        };
        let reply: Option<GroupReply> = if node == components.node {
            Some(serve_group_request(components, request).await)
        } else {
            components
                .call(node, SERVICE_GROUP, &request, CHANGE_WAIT)
                .await
        };
        match reply {
            Some(Ok(view)) => {
                components.note_leader(partition, Some(node), 0);
                return Ok(view);
            }
            Some(Err(MembershipError::NotLeader(leader))) => {
                candidates.splice(0..0, leader);
            }
            Some(Err(error)) => return Err(error),
            // The change may have been applied. The next iteration checks.
            None if change.is_some() => {
                last = MembershipError::Failed(format!("node {node} does not answer"));
            }
            None => {}
        }
    }
    Err(last)
}

/// Reads or changes the membership of a group that this node leads.
pub(super) async fn serve_group_request(
    components: &Components,
    request: GroupRequest,
) -> GroupReply {
    let GroupRequest { group, change } = request;
    let member = components.replicas.group(group);
    let member = member.ok_or(MembershipError::NotLeader(None))?;
    if matches!(change, Some(MembershipChange::TransferLeader(_))) {
        member.flush().await;
    }
    match change {
        None => member.group.view().await.map(Some),
        Some(change) => member.group.change_membership(change).await.map(|()| None),
    }
}

/// The members that this node cannot reach.
pub(super) fn down(components: &Components, map: &ClusterMap) -> BTreeSet<NodeId> {
    map.members()
        .map(|(node, _)| node)
        .filter(|node| *node != components.node && !components.transport.is_reachable(*node))
        .collect()
}
