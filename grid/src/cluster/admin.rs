//! Operators' membership requests. The meta leader answers them, since only it knows the move in progress.

use std::sync::Arc;
use std::time::{Duration, Instant};

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use grid_core::PartitionId;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::map::{ClusterMap, GroupEntry, META};
use super::messages::SERVICE_ADMIN;
use super::meta::{execute_meta, meta_leader, read_map};
use super::plan::{Conditions, Move, plan};
use super::reconciler::{conditions, surveyed_conditions};
use super::space::{MapCommand, MapSpace, Rejection};
use crate::client::NodeClient;
use crate::client::doubt::Doubt;
use crate::error::GridError;
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::{monotonic_now, remaining};
use crate::replica::member::RaftMember;

/// Timeout for committing an operator's command in the meta group.
const COMMIT_WAIT: Duration = Duration::from_secs(5);
/// How long to wait for unreachable nodes before rejecting a change for lack of a quorum. A node that has just joined or
/// restarted may still be connecting.
const CONNECT_WAIT: Duration = Duration::from_millis(3_000);
/// Poll interval during [`CONNECT_WAIT`].
const CONNECT_PAUSE: Duration = Duration::from_millis(100);
/// Timeout of one request to the meta leader. It exceeds [`COMMIT_WAIT`] plus [`CONNECT_WAIT`].
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(9_000);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// A membership change. Sent between nodes by position: add variants last.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MemberAction {
    /// Move a node's replicas to other nodes.
    Drain {
        /// The node to drain.
        node: NodeId,
        /// Proceed even if fewer nodes than the replica count remain.
        fewer_copies: bool,
    },
    /// Cancel a drain, so that the node receives replicas again.
    Activate {
        /// The draining node.
        node: NodeId,
    },
    /// Remove a node permanently.
    Remove {
        /// The node to remove.
        node: NodeId,
        /// Drain the node first if it holds replicas.
        drain: bool,
        /// As for [`Self::Drain`].
        fewer_copies: bool,
    },
    /// Move a node's replicas to a successor, then remove the node.
    Replace {
        /// The node to replace.
        node: NodeId,
        /// The successor, which must already be a member.
        with: NodeId,
    },
    /// Change the replica count of every group.
    SetReplicas {
        /// 1, 3, 5 or 7.
        replicas: u32,
    },
}

/// A membership request, or its dry run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberChange {
    /// The requested change.
    pub action: MemberAction,
    /// Only return the plan, and change nothing.
    pub dry_run: bool,
}

/// The replica moves that follow from a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MovePlan {
    /// The map's epoch after the change, or the current epoch for a dry run.
    pub epoch: u64,
    /// The moves, in order. They run one at a time after the change is committed.
    pub moves: Vec<Move>,
}

/// The members, and the replica moves in progress or planned.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MembershipStatus {
    /// The cluster map.
    pub map: ClusterMap,
    /// The planned moves, without the one in progress.
    pub moves: Vec<Move>,
    /// The group that is being moved.
    pub moving: Option<PartitionId>,
    /// A human-readable description of the reconciler's current step.
    pub activity: Option<String>,
    /// Members that the meta leader cannot reach.
    pub down: Vec<NodeId>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum AdminRequest {
    Status,
    Change(MemberChange),
    /// Raise the grid to the newest feature level of its members.
    FollowNewest,
}

impl AdminRequest {
    fn is_write(&self) -> bool {
        match self {
            Self::Status => false,
            Self::Change(change) => !change.dry_run,
            Self::FollowNewest => true,
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum AdminReply {
    Status(Box<MembershipStatus>),
    Changed(Result<MovePlan, Rejection>),
    /// The grid's feature level after the request.
    Followed(Result<u16, Rejection>),
    NotLeader(Option<NodeId>),
    /// The change may still be committed. An older build cannot decode this, and retries as after a lost reply.
    Unknown,
}

/// Translates an operator's request into a map command, and plans the moves that follow from it.
pub(super) fn prepare(
    map: &ClusterMap,
    action: &MemberAction,
    conditions: &Conditions,
) -> Result<(MapCommand, Vec<Move>), Rejection> {
    let command = command_for(map, action);
    let mut after = MapSpace::default();
    after.apply_command(MapCommand::Found(map.clone()))?;
    after.apply_command(command.clone())?;
    let Some(after) = after.map() else {
        return Err(Rejection::NotFounded);
    };
    let moves = plan(after, conditions);
    let eligible = after.eligible();
    let wanted = eligible.len().min(after.replicas as usize);
    let is_stuck = |group: &GroupEntry| match *action {
        MemberAction::SetReplicas { .. } => group.replicas.len() != wanted,
        MemberAction::Drain { node, .. }
        | MemberAction::Activate { node }
        | MemberAction::Remove { node, .. }
        | MemberAction::Replace { node, .. } => {
            !eligible.contains(&node) && group.replicas.contains(&node)
        }
    };
    let planned = after.after(&moves).groups.into_iter();
    let stuck: Vec<PartitionId> = planned
        .filter(|(_, group)| is_stuck(group))
        .map(|(partition, _)| partition)
        .collect();
    if !stuck.is_empty() {
        let unlimited = after.after(&plan(after, &conditions.without_memory()));
        if !unlimited.groups.values().any(is_stuck) {
            return Err(Rejection::NoMemory { partitions: stuck });
        }
        let mut why = conditions.describe();
        if why.is_empty() {
            "no other node can take a copy".clone_into(&mut why);
        }
        return Err(Rejection::NoQuorum {
            partitions: stuck,
            why,
        });
    }
    Ok((command, moves))
}

fn command_for(map: &ClusterMap, action: &MemberAction) -> MapCommand {
    match *action {
        MemberAction::Drain { node, fewer_copies } => MapCommand::Drain {
            node,
            fewer_copies,
            remove: false,
            replaced_by: None,
        },
        MemberAction::Activate { node } => MapCommand::Activate { node },
        MemberAction::Remove {
            node, drain: false, ..
        } if map.holds_anything(node) => MapCommand::Remove { node },
        // An empty node is drained too, so that it disconnects its clients before it is removed.
        MemberAction::Remove {
            node, fewer_copies, ..
        } => MapCommand::Drain {
            node,
            fewer_copies,
            remove: true,
            replaced_by: None,
        },
        MemberAction::Replace { node, with } => MapCommand::Drain {
            node,
            fewer_copies: false,
            remove: true,
            replaced_by: Some(with),
        },
        MemberAction::SetReplicas { replicas } => MapCommand::SetReplicas { replicas },
    }
}

/// Builds of this feature level and later can read all map commands.
const MAP_COMMANDS_LEVEL: u16 = 16;

/// Checks that every member can read the map commands of this build.
pub(super) fn check_upgraded(components: &Components) -> Result<(), Rejection> {
    let map = components.current_map().ok_or(Rejection::NotFounded)?;
    let (followed, needed) = (
        map.rules,
        components.kind.feature_level().min(MAP_COMMANDS_LEVEL),
    );
    match followed >= needed {
        true => Ok(()),
        false => Err(Rejection::UpgradeUnfinished { followed, needed }),
    }
}

/// Runs [`prepare`] on the current map and node conditions, and returns the map's epoch with the result. `None` without
/// a map.
async fn prepare_connected(
    components: &Components,
    meta: &RaftMember,
    action: &MemberAction,
) -> Option<(u64, Result<(MapCommand, Vec<Move>), Rejection>)> {
    let until = monotonic_now() + CONNECT_WAIT;
    loop {
        let map = read_map(meta)?;
        let conditions = surveyed_conditions(components, &map).await;
        let prepared = prepare(&map, action, &conditions);
        let is_transient = matches!(prepared, Err(Rejection::NoQuorum { .. }));
        if !is_transient || monotonic_now() >= until {
            return Some((map.epoch, prepared));
        }
        tokio::time::sleep(CONNECT_PAUSE).await;
    }
}

/// The newest feature level of any member. A node that has just restarted with a newer build may not have announced its level
/// yet, so this waits up to [`CONNECT_WAIT`] for the members to agree. `None` without a map.
async fn announced_newest_level(components: &Components, meta: &RaftMember) -> Option<u16> {
    let until = monotonic_now() + CONNECT_WAIT;
    loop {
        let map = read_map(meta)?;
        let newest = map.newest_feature_level();
        let agree = map.members().all(|(_, entry)| entry.rules == newest);
        if (agree && newest >= components.info.rules) || monotonic_now() >= until {
            return Some(newest);
        }
        tokio::time::sleep(CONNECT_PAUSE).await;
    }
}

/// Handles an admin request on the meta leader. Other nodes reply `NotLeader`.
pub(super) async fn handle_admin_request(
    components: &Arc<Components>,
    request: AdminRequest,
) -> AdminReply {
    let Some(meta) = components.replicas.meta() else {
        return AdminReply::NotLeader(components.leader(META));
    };
    if meta.group.await_linearizable().await.is_err() {
        let leader = components
            .leader(META)
            .filter(|node| *node != components.node);
        return AdminReply::NotLeader(leader);
    }
    let Some(map) = read_map(&meta) else {
        return AdminReply::NotLeader(None);
    };
    match request {
        AdminRequest::Status => {
            let conditions = conditions(components, &map).await;
            AdminReply::Status(Box::new(MembershipStatus {
                moves: plan(&map, &conditions),
                moving: map.moving().map(|(partition, _)| partition),
                activity: components.local_state.reconciling.lock().activity.clone(),
                down: conditions.down.into_iter().collect(),
                map,
            }))
        }
        AdminRequest::FollowNewest => {
            let Some(rules) = announced_newest_level(components, &meta).await else {
                return AdminReply::NotLeader(None);
            };
            let command = MapCommand::Follow { rules };
            match execute_meta(components, &command, monotonic_now() + COMMIT_WAIT).await {
                Ok(reply) => AdminReply::Followed(reply.map(|_| rules)),
                Err(GridError::OutcomeUnknown) => AdminReply::Unknown,
                Err(_) => AdminReply::NotLeader(None),
            }
        }
        AdminRequest::Change(change) => {
            let Some((epoch, prepared)) =
                prepare_connected(components, &meta, &change.action).await
            else {
                return AdminReply::NotLeader(None);
            };
            let (command, moves) = match prepared {
                Ok(prepared) => prepared,
                Err(rejection) => return AdminReply::Changed(Err(rejection)),
            };
            if change.dry_run {
                return AdminReply::Changed(Ok(MovePlan { epoch, moves }));
            }
            match execute_meta(components, &command, monotonic_now() + COMMIT_WAIT).await {
                Ok(reply) => AdminReply::Changed(reply.map(|epoch| MovePlan { epoch, moves })),
                Err(GridError::OutcomeUnknown) => AdminReply::Unknown,
                Err(_) => AdminReply::NotLeader(None),
            }
        }
    }
}

impl NodeClient {
    /// Watches this node's copy of the cluster map. The value is `None` before the grid is founded.
    #[must_use]
    pub fn cluster_map(&self) -> watch::Receiver<Option<Arc<ClusterMap>>> {
        self.components.map.subscribe()
    }

    /// Fetches the members and the planned moves from the meta leader.
    ///
    /// # Errors
    /// [`GridError::Unavailable`] if no quorum of the meta group responds in time.
    #[async_recursion]
    pub async fn membership(&self, deadline: Instant) -> Result<MembershipStatus, GridError> {
        match call_meta_leader(&self.components, AdminRequest::Status, deadline).await? {
            AdminReply::Status(status) => Ok(*status),
            _ => Err(GridError::Unavailable),
        }
    }

    /// Waits for the meta group to have a leader, and returns it.
    ///
    /// # Errors
    /// [`GridError::Unavailable`] if no leader is known by the deadline.
    #[async_recursion]
    pub async fn leader_of_map(&self, deadline: Instant) -> Result<NodeId, GridError> {
        let leaderships = self.components.leaderships.get(&META);
        let mut leaderships = leaderships.ok_or(GridError::Unavailable)?.subscribe();
        let led = leaderships.wait_for(|leadership| leadership.leader.is_some());
        match tokio::time::timeout_at(deadline.into(), led).await {
            Ok(Ok(leadership)) => leadership.leader.ok_or(GridError::Unavailable),
            _ => Err(GridError::Unavailable),
        }
    }

    /// Submits a membership change, or plans it as a dry run. The moves are made in the
    /// background: see [`Self::membership`].
    ///
    /// # Errors
    /// [`GridError::OutcomeUnknown`] if no quorum of the meta group responds in time, so that the change
    /// may still be committed. It is safe to retry. The inner result carries the grid's [`Rejection`].
    #[async_recursion]
    pub async fn change_members(
        &self,
        change: MemberChange,
        deadline: Instant,
    ) -> Result<Result<MovePlan, Rejection>, GridError> {
        // Checked here, because a meta leader of an older build could not even decode the request.
        if matches!(change.action, MemberAction::SetReplicas { .. })
            && let Err(rejection) = check_upgraded(&self.components)
        {
            return Ok(Err(rejection));
        }
        match call_meta_leader(&self.components, AdminRequest::Change(change), deadline).await? {
            AdminReply::Changed(changed) => Ok(changed),
            _ => Err(GridError::Unavailable),
        }
    }

    /// Finishes an upgrade: raises the grid to the highest feature level that its nodes support, and returns that level. Before
    /// this call, any node can be rolled back to the older build. Afterwards none can.
    ///
    /// # Errors
    /// [`GridError::OutcomeUnknown`] if no quorum of the meta group responds in time, so that the change
    /// may still be committed. It is safe to retry. The inner result may be [`Rejection::OlderNodes`].
    #[async_recursion]
    pub async fn raise_feature_level(
        &self,
        deadline: Instant,
    ) -> Result<Result<u16, Rejection>, GridError> {
        match call_meta_leader(&self.components, AdminRequest::FollowNewest, deadline).await? {
            AdminReply::Followed(followed) => Ok(followed),
            _ => Err(GridError::Unavailable),
        }
    }
}

async fn call_meta_leader(
    components: &Arc<Components>,
    request: AdminRequest,
    deadline: Instant,
) -> Result<AdminReply, GridError> {
    let (mut attempt, mut doubt) = (0, Doubt::default());
    loop {
        let reply = match meta_leader(components, attempt) {
            Some(node) if node == components.node => {
                handle_admin_request(components, request.clone()).await
            }
            Some(node) if components.has_route(node) => {
                let timeout = remaining(deadline).min(ATTEMPT_TIMEOUT);
                components
                    .call(node, SERVICE_ADMIN, &request, timeout)
                    .await
                    .unwrap_or(AdminReply::Unknown)
            }
            _ => AdminReply::NotLeader(None),
        };
        match reply {
            AdminReply::NotLeader(leader) => components.note_leader(META, leader, 0),
            AdminReply::Unknown => {
                if request.is_write() {
                    doubt.raise();
                }
                components.note_leader(META, None, 0);
            }
            // The earlier attempt may be the reason for this rejection.
            AdminReply::Changed(Err(_)) | AdminReply::Followed(Err(_)) if doubt.is_raised() => {
                return Err(GridError::OutcomeUnknown);
            }
            reply => return Ok(reply),
        }
        if remaining(deadline).is_zero() {
            // A leader of an older build replies `NotLeader` when its commit times out.
            if request.is_write() {
                doubt.raise();
            }
            return Err(doubt.resolve(GridError::Unavailable));
        }
        attempt += 1;
        tokio::time::sleep(RETRY_PAUSE.min(remaining(deadline))).await;
    }
}
