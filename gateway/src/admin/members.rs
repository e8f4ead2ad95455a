//! Admin routes for membership: list the nodes and planned moves, change a node, set the replica count.
//!
//! The cluster map assigns the replicas of each Raft group (one per partition, and one for the map itself) to nodes. The
//! reconciler is the background job that moves replicas until the groups match the map.

use axum::extract::Path;
use grid::{
    META, MemberAction, MemberChange, MembershipStatus, Move, MoveReason, NodeId, NodeState,
    Rejection,
};
use grid_core::PartitionId;
use serde::{Deserialize, Serialize};

use super::dry_run::mark_dry_run;
use super::operate::node_id;
use crate::connection::http::{AuthenticatedCaller, Body, HttpResult, ok};
use crate::failure::{Detail, Failure};
use crate::protocol::code::ErrorCode;
use crate::shared::{Shared, SharedState};

#[derive(Serialize)]
struct Members {
    grid_id: String,
    /// Grows with every change of the map.
    epoch: u64,
    /// Reserved for moving slots between partitions, which is not implemented yet.
    slots_epoch: u64,
    partitions: u32,
    replicas: u32,
    /// The grid's feature level.
    rules: u16,
    nodes: Vec<NodeView>,
    groups: Vec<GroupView>,
    /// The group that is being moved.
    moving: Option<Group>,
    /// The reconciler's current step, in words.
    activity: Option<String>,
    moves: Vec<MoveView>,
}

#[derive(Serialize)]
struct NodeView {
    node_id: NodeId,
    state: NodeState,
    /// Whether the reconciler's node can reach it.
    reachable: bool,
    zone: String,
    peer_address: String,
    gateway_address: String,
    /// Identifies its disk.
    incarnation: String,
    /// Whether it has returned with a new disk that is not admitted yet.
    returning: bool,
    remove_when_empty: bool,
    replaced_by: Option<NodeId>,
    /// The number of replicas assigned to it.
    replicas: usize,
    /// The highest feature level that its build supports.
    rules: u16,
}

#[derive(Serialize)]
struct GroupView {
    partition: Group,
    replicas: Vec<NodeId>,
    /// Nodes dropped from `replicas` that may still be voters.
    leaving: Vec<NodeId>,
    /// Whether the group's Raft membership is confirmed to match `replicas`.
    settled: bool,
    epoch: u64,
}

/// A partition's number, or `"meta"` for the map's own group.
#[derive(Serialize)]
#[serde(untagged)]
enum Group {
    Partition(u32),
    Meta(&'static str),
}

#[derive(Serialize)]
struct MoveView {
    partition: Group,
    from: Option<NodeId>,
    to: Option<NodeId>,
    reason: MoveReason,
}

#[derive(Serialize)]
struct MembershipChange {
    dry_run: bool,
    epoch: u64,
    moves: Vec<MoveView>,
    /// Ways in which the change makes the grid less fault-tolerant. They do not stop it.
    warnings: Vec<Warning>,
}

#[derive(Serialize)]
struct Warning {
    code: &'static str,
    message: String,
}

#[derive(Debug, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReplicasBody {
    /// 1, 3, 5 or 7.
    replicas: u32,
    #[serde(default)]
    dry_run: bool,
}

/// The options of a membership change. Each action uses those that apply to it.
#[derive(Debug, Default, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MemberBody {
    dry_run: bool,
    fewer_copies: bool,
    drain: bool,
    with: Option<NodeId>,
}

fn group(partition: PartitionId) -> Group {
    if partition == META {
        Group::Meta("meta")
    } else {
        Group::Partition(partition.0)
    }
}

fn moves(moves: Vec<Move>) -> Vec<MoveView> {
    let view = |planned: Move| MoveView {
        partition: group(planned.partition),
        from: planned.from,
        to: planned.to,
        reason: planned.reason,
    };
    moves.into_iter().map(view).collect()
}

fn members(grid_id: String, status: MembershipStatus) -> Members {
    let map = status.map;
    let loads: Vec<usize> = map.nodes.keys().map(|node| map.load(*node)).collect();
    let nodes = map.nodes.into_iter().zip(loads);
    Members {
        grid_id,
        epoch: map.epoch,
        slots_epoch: map.slots_epoch,
        partitions: map.partitions,
        replicas: map.replicas,
        rules: map.rules,
        nodes: nodes
            .map(|((node_id, entry), replicas)| NodeView {
                node_id,
                state: entry.state,
                reachable: entry.state != NodeState::Removed && !status.down.contains(&node_id),
                zone: entry.zone,
                peer_address: entry.peer_address,
                gateway_address: entry.gateway_address,
                incarnation: format!("{:016x}", entry.incarnation),
                returning: entry.returning.is_some(),
                remove_when_empty: entry.remove_when_empty,
                replaced_by: entry.replaced_by,
                replicas,
                rules: entry.rules,
            })
            .collect(),
        groups: map
            .groups
            .into_iter()
            .map(|(partition, entry)| GroupView {
                partition: group(partition),
                replicas: entry.replicas,
                leaving: entry.leaving,
                settled: entry.settled,
                epoch: entry.epoch,
            })
            .collect(),
        moving: status.moving.map(group),
        activity: status.activity,
        moves: moves(status.moves),
    }
}

pub(super) async fn list(shared: SharedState) -> HttpResult {
    let node = shared.node()?;
    let status = node.membership(shared.grid.deadline()).await?;
    ok(&members(node.status().grid_id, status))
}

pub(super) async fn change(
    shared: SharedState,
    operator: AuthenticatedCaller,
    Path((node, action)): Path<(String, String)>,
    body: Body,
) -> HttpResult {
    operator.require_manager("only a manager can change the grid's membership")?;
    let node = node_id(&node)?;
    let options: MemberBody = body.json().await?;
    let (dry_run, fewer_copies) = (options.dry_run, options.fewer_copies);
    let action = match (action.as_str(), options.with) {
        ("drain", None) => MemberAction::Drain { node, fewer_copies },
        ("activate", None) => MemberAction::Activate { node },
        ("remove", None) => MemberAction::Remove {
            node,
            drain: options.drain,
            fewer_copies,
        },
        ("replace", Some(with)) => MemberAction::Replace { node, with },
        ("replace", None) => {
            let failure = Failure::bad_request("`with` must name the replacement node");
            return Err(failure.into());
        }
        _ => return Err(Failure::not_found("unknown action for a node").into()),
    };
    submit(&shared, MemberChange { action, dry_run }).await
}

pub(super) async fn set_replicas(
    shared: SharedState,
    operator: AuthenticatedCaller,
    body: Body,
) -> HttpResult {
    operator.require_manager("only a manager can change the replica count")?;
    let ReplicasBody { replicas, dry_run } = body.json().await?;
    let action = MemberAction::SetReplicas { replicas };
    submit(&shared, MemberChange { action, dry_run }).await
}

async fn submit(shared: &Shared, change: MemberChange) -> HttpResult {
    let node = shared.node()?;
    let before = node.membership(shared.grid.deadline()).await?;
    let changing = node.change_members(change.clone(), shared.grid.deadline());
    let plan = changing.await??;
    let response = ok(&MembershipChange {
        dry_run: change.dry_run,
        epoch: plan.epoch,
        warnings: warnings(&before, &change.action, &plan.moves),
        moves: moves(plan.moves),
    })?;
    Ok(mark_dry_run(response, change.dry_run))
}

fn warnings(before: &MembershipStatus, action: &MemberAction, moves: &[Move]) -> Vec<Warning> {
    let risks = before.map.added_zone_risks(&before.moves, moves);
    let zones = risks.into_iter().map(|risk| Warning {
        code: "quorum_in_one_zone",
        message: format!(
            "after this change, losing zone {} would leave {} without a quorum",
            risk.zone,
            risk.groups_in_words()
        ),
    });
    let drops_to_one_replica =
        *action == MemberAction::SetReplicas { replicas: 1 } && before.map.replicas > 1;
    let single = drops_to_one_replica.then(|| Warning {
        code: "single_replica",
        message: "with one replica, a stopped node stops its partitions, and a lost disk loses their data"
            .to_owned(),
    });
    zones.chain(single).collect()
}

impl From<Rejection> for Failure {
    fn from(rejection: Rejection) -> Self {
        let reason = rejection.code();
        Self::new(ErrorCode::MembershipRefused, rejection.to_string())
            .with(Detail::Reason { reason })
    }
}
