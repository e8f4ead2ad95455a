//! The reports for operators and drivers: the autoscaler's state, and the placement with its plan.

use std::collections::BTreeSet;

use grid_core::PartitionId;
use serde::{Deserialize, Serialize};

use super::load::GridLoad;
use super::policy::{Policy, ScaleTarget};
use crate::cluster::plan::Move;
use crate::leadership::transfers::Transfer;
use crate::node_id::NodeId;

/// The autoscaler's latest decision.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assessment {
    /// The size that the autoscaler wants, whether or not it is on.
    pub wanted: ScaleTarget,
    /// The reason for the number of nodes.
    pub nodes_reason: String,
    /// The reason for the number of gateways; `None` if gateways are not scaled.
    pub gateways_reason: Option<String>,
    /// The reason why the grid does not have that many nodes yet.
    pub waiting: Option<String>,
    /// The node whose drain starts now.
    pub drains: Option<NodeId>,
    /// The driver's current error, or that no driver reports.
    #[serde(default)]
    pub driver_problem: Option<String>,
}

/// The autoscaler's state, from the meta leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScaleStatus {
    /// The committed policy, with the settings, the target and the history.
    pub policy: Policy,
    /// The nodes that are not removed, draining ones included.
    pub members: BTreeSet<NodeId>,
    /// The current load.
    pub load: GridLoad,
    /// `None` for a moment after a change of the meta leader or the settings.
    pub assessment: Option<Assessment>,
}

impl ScaleStatus {
    /// The nodes whose processes must run: all members, and the lowest free IDs up to the target. `None` while the autoscaler
    /// is off. A driver has no other input, so any number of drivers agree, and none stops a node that holds replicas.
    #[must_use]
    pub fn nodes_to_run(&self) -> Option<BTreeSet<NodeId>> {
        let missing = (self.policy.target?.nodes as usize).saturating_sub(self.members.len());
        let free = (1..).filter(|node| !self.members.contains(node));
        Some(
            free.take(missing)
                .chain(self.members.iter().copied())
                .collect(),
        )
    }

    /// The number of standalone gateways that must run, never 0; `None` if gateways are not scaled.
    #[must_use]
    pub fn gateways_to_run(&self) -> Option<u32> {
        let target = self
            .policy
            .target
            .filter(|_| self.policy.scaling.gateways_max > 0);
        // A target of 0 is from an older build, or from the moment before gateways were scaled.
        target
            .map(|target| target.gateways)
            .filter(|count| *count > 0)
    }
}

/// The current placement, and the changes that a policy leads to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacementStatus {
    /// The policy that the plan is based on. After a dry run, it is not the committed one.
    pub policy: Policy,
    /// Every partition.
    pub partitions: Vec<PartitionPlacement>,
    /// The planned moves of replicas, in order.
    pub moves: Vec<Move>,
    /// The planned transfers of leaderships among the current replicas, in order.
    pub transfers: Vec<Transfer>,
    /// The reasons why leaders are not balanced at the moment.
    pub obstacles: Vec<String>,
}

/// One partition's place and load.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionPlacement {
    /// The partition's number.
    pub partition: PartitionId,
    /// The current leader.
    pub leader: Option<NodeId>,
    /// The nodes that should hold a replica.
    pub replicas: Vec<NodeId>,
    /// How much the partition counts when replicas and leaders are balanced; 1 if it is quiet.
    pub weight: u32,
    /// `None` if the leader has not reported.
    pub commands_per_s: Option<u64>,
}
