//! Operators' commands that only a partition's leader can execute. Any node accepts them, and finds the leader.

use std::sync::Arc;
use std::time::{Duration, Instant};

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use grid_core::PartitionId;
use grid_core::relay::outbox::JobUpdate;
use serde::{Deserialize, Serialize};

use super::NodeClient;
use crate::error::OperationError;
use crate::leadership::handover;
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::remaining;
use crate::service::wire::SERVICE_LEADER_COMMAND;

/// How long a leader waits until an update of a job is committed.
const COMMIT_WAIT: Duration = Duration::from_secs(5);

/// An operator's command for a partition's leader.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LeaderCommand {
    /// Transfer the leadership to this node. The balancer may move it again later.
    TransferTo(NodeId),
    /// Commit an update of an outbox job.
    UpdateJob(JobUpdate),
}

impl NodeClient {
    /// Sends a command to the partition's leader, and waits for its outcome.
    ///
    /// # Errors
    /// [`OperationError::NoLeader`] if no reachable node leads the partition; otherwise the leader's reason.
    #[async_recursion]
    pub async fn order_leader(
        &self,
        partition: PartitionId,
        command: LeaderCommand,
        deadline: Instant,
    ) -> Result<(), OperationError> {
        let components = &self.components;
        let mut holders = components.holders(partition);
        if holders.is_empty() {
            return Err(OperationError::NotHeld);
        }
        holders.sort_by_key(|node| Some(*node) != components.leader(partition));
        let request = (partition, command);
        let mut error = OperationError::NoLeader;
        for node in holders {
            let outcome = if node == components.node {
                Some(execute_on_leader(components, request.clone()).await)
            } else if components.has_elastic_services() && components.has_route(node) {
                let reply =
                    components.call(node, SERVICE_LEADER_COMMAND, &request, remaining(deadline));
                let reply = reply.await;
                if reply.is_none() {
                    // The node may have executed the command.
                    error = OperationError::TimedOut;
                }
                reply
            } else {
                None
            };
            match outcome {
                None | Some(Err(OperationError::NoLeader)) => {}
                Some(Err(_)) if error == OperationError::TimedOut => break,
                Some(outcome) => return outcome,
            }
        }
        Err(error)
    }
}

/// Executes an operator's command, if this node leads the partition.
pub(crate) async fn execute_on_leader(
    components: &Arc<Components>,
    (partition, command): (PartitionId, LeaderCommand),
) -> Result<(), OperationError> {
    let member = components.replicas.get(partition);
    let member = member.filter(|member| member.leadership.borrow().is_local);
    let member = member.ok_or(OperationError::NoLeader)?;
    let own = components.node;
    match command {
        LeaderCommand::UpdateJob(update) => {
            let committing = super::relay::commit_update(&member, update, COMMIT_WAIT);
            committing.await.map_err(|_| OperationError::TimedOut)
        }
        LeaderCommand::TransferTo(to) if to == own => Ok(()),
        LeaderCommand::TransferTo(to) => {
            if !components.holders(partition).contains(&to) {
                return Err(OperationError::NotHeld);
            }
            if components.rank(partition, to) > components.rank(partition, own) {
                return Err(OperationError::Failed(format!(
                    "the placement policy prefers node {own} to node {to}, and would undo the move; see `grid placement`"
                )));
            }
            if !handover::candidates(components, &member).contains(&to) {
                return Err(OperationError::Failed(format!(
                    "node {to} is unreachable or has not caught up with the partition; try again later"
                )));
            }
            handover::transfer_leadership(&member, own, to).await;
            let leader = member.leadership.borrow().leader;
            // A slow target may still take over.
            (leader == Some(to))
                .then_some(())
                .ok_or(OperationError::TimedOut)
        }
    }
}
