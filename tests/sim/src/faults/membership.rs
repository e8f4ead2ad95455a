//! Membership changes during the workload and the faults: nodes join, drain, are reactivated, removed and replaced, and the replica
//! count changes. Requests are not retried: the grid executes or rejects each one, or loses it with the node that received it.
//!
//! At least three nodes remain: fewer could not hold three replicas, and the grid would reject the change.

use std::collections::BTreeSet;

use grid::simulation;
use grid::{ClusterMap, MemberAction, NodeState};
use grid_core::PartitionId;

use crate::cluster::Cluster;
use crate::plan::Plan;
use crate::random::Random;
use crate::requests::{Operation, Request};

/// The time between two membership changes, in simulated milliseconds.
const PAUSE_MS: (u64, u64) = (800, 4_000);
/// The most nodes that join during a run.
const JOINING_MAX: u64 = 3;
const NODES_MIN: usize = 3;
/// The share of runs in which the replica count changes, and the share of membership changes in such a run that change it.
const RESIZING_RUNS_PERCENT: u64 = 25;
const RESIZING_CHANGES_PERCENT: u64 = 40;
/// The counts that a run alternates between. With one replica, the other faults would lose data by design.
const REPLICAS: (u32, u32) = (3, 5);
/// Request IDs from here on belong to membership changes, whose responses appear only in the trace.
const FIRST_REQUEST_ID: u64 = 1 << 61;

pub(super) struct MembershipChanges {
    random: Random,
    /// A separate stream, so that the other runs keep their faults; `None` in those runs.
    resizing: Option<Random>,
    next_ms: u64,
    founders: u64,
    newest_node: u64,
    requested: u64,
    removal_requested: BTreeSet<u64>,
}

impl MembershipChanges {
    pub(super) fn new(plan: &Plan) -> Self {
        let mut resizing = Random::new(plan.seed, 41);
        Self {
            random: Random::new(plan.seed, 4),
            resizing: resizing.chance(RESIZING_RUNS_PERCENT).then_some(resizing),
            next_ms: 2_000,
            founders: plan.nodes,
            newest_node: plan.nodes,
            requested: 0,
            removal_requested: BTreeSet::new(),
        }
    }

    /// The number of membership changes requested, including joins.
    pub(super) fn count(&self) -> u64 {
        self.requested
    }

    /// Whether the node's removal or replacement was requested.
    pub(super) fn was_removal_requested(&self, node: u64) -> bool {
        self.removal_requested.contains(&node)
    }

    /// Requests a membership change if one is due.
    pub(super) fn act(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        if now_ms < self.next_ms {
            return;
        }
        self.next_ms = now_ms + self.random.between(PAUSE_MS.0, PAUSE_MS.1);
        let Some(map) = cluster.latest_map() else {
            return;
        };
        let kind = self.random.between(0, 99);
        if kind < 30 {
            return self.join(cluster);
        }
        let Some(action) = self.resize(&map).or_else(|| self.choose(&map, kind)) else {
            return;
        };
        let Some(node) = self.random.pick(&cluster.up()).copied() else {
            return;
        };
        self.requested += 1;
        simulation::trace_note(&format!("order {node} {action:?}"));
        if let MemberAction::Remove { node, .. } | MemberAction::Replace { node, .. } = action {
            self.removal_requested.insert(node);
        }
        let request = Request {
            request_id: FIRST_REQUEST_ID + self.requested,
            partition: PartitionId(0),
            operation: Operation::ChangeMembers(action),
        };
        cluster.submit(node, request);
    }

    fn join(&mut self, cluster: &mut Cluster<'_>) {
        if self.newest_node < self.founders + JOINING_MAX {
            self.newest_node += 1;
            self.requested += 1;
            cluster.add(self.newest_node);
        }
    }

    fn resize(&mut self, map: &ClusterMap) -> Option<MemberAction> {
        let (low, high) = REPLICAS;
        let replicas = if map.replicas == low { high } else { low };
        let is_due = self.resizing.as_mut()?.chance(RESIZING_CHANGES_PERCENT);
        let fits = map.eligible().len() >= replicas as usize;
        (is_due && fits).then_some(MemberAction::SetReplicas { replicas })
    }

    fn choose(&mut self, map: &ClusterMap, kind: u64) -> Option<MemberAction> {
        let in_state = |state: NodeState| -> Vec<u64> {
            let nodes = map.members().filter(|(_, entry)| entry.state == state);
            nodes.map(|(node, _)| node).collect()
        };
        let (active, draining) = (in_state(NodeState::Active), in_state(NodeState::Draining));
        let node = self.random.pick(&active).copied();
        let may_lose_one = active.len() > NODES_MIN;
        match kind {
            30..55 => node
                .filter(|_| may_lose_one)
                .map(|node| MemberAction::Drain {
                    node,
                    fewer_copies: false,
                }),
            55..65 => {
                let node = self.random.pick(&draining).copied();
                node.map(|node| MemberAction::Activate { node })
            }
            65..85 => node
                .filter(|_| may_lose_one)
                .map(|node| MemberAction::Remove {
                    node,
                    drain: true,
                    fewer_copies: false,
                }),
            _ => {
                let with = self.random.pick(&active).copied()?;
                node.filter(|node| may_lose_one && *node != with)
                    .map(|node| MemberAction::Replace { node, with })
            }
        }
    }
}
