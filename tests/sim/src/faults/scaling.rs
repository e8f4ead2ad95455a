//! The autoscaler and the placement policy during the workload and the faults.
//!
//! The capacity of a node changes at random, which makes the load flap between far too much and almost none. An operator changes
//! the preferences for leaders. The driver asks through random nodes and acts on every answer, however late, like several
//! drivers at once; at times it is dead. After the faults, the grid must shrink to three nodes and follow the preferences.

use std::collections::BTreeSet;

use grid::elastic::{LeaderPreferences, ScaleStatus, ScalingSettings};
use grid::simulation;
use grid_core::PartitionId;

use crate::cluster::Cluster;
use crate::node::zone;
use crate::plan::Plan;
use crate::random::Random;
use crate::requests::{Operation, Request};

const POLL_MS: u64 = 300;
/// The time between two changes of the capacity or the preferences, in simulated milliseconds.
const PAUSE_MS: (u64, u64) = (1_000, 7_000);
const DRIVER_DEATH_PERCENT: u64 = 2;
const DRIVER_DEAD_MS: (u64, u64) = (500, 5_000);
const NODES_MIN: u32 = 3;
const NODES_MAX: u32 = 6;
/// The clients send some dozens of commands a second.
const CAPACITIES: [u32; 5] = [1, 1, 8, IDLE_CAPACITY, IDLE_CAPACITY];
const IDLE_CAPACITY: u32 = 100_000;
/// Request IDs from here on belong to this module.
const FIRST_REQUEST_ID: u64 = 3 << 60;

/// The autoscaler's effects in a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ScalingCounts {
    /// Nodes that the driver started.
    pub started: u64,
    /// Nodes that the grid drained and removed.
    pub removed: u64,
    /// Whether a partition counted as busy for the balancer.
    pub has_weighed: bool,
}

pub(super) struct Scaling {
    random: Random,
    next_poll_ms: u64,
    next_change_ms: u64,
    capacity: u32,
    leaders: LeaderPreferences,
    /// The answer that arrived last.
    latest: Option<ScaleStatus>,
    is_healed: bool,
    requests: u64,
    pub(super) counts: ScalingCounts,
}

impl Scaling {
    pub(super) fn new(plan: &Plan) -> Self {
        Self {
            random: Random::new(plan.seed, 42),
            next_poll_ms: 1_000,
            next_change_ms: 5_000,
            capacity: CAPACITIES[0],
            leaders: LeaderPreferences::default(),
            latest: None,
            is_healed: false,
            requests: 0,
            counts: ScalingCounts::default(),
        }
    }

    pub(super) fn stop_faults(&mut self) {
        (self.is_healed, self.capacity) = (true, IDLE_CAPACITY);
    }

    fn settings(&self) -> ScalingSettings {
        ScalingSettings {
            enabled: true,
            nodes_min: NODES_MIN,
            nodes_max: NODES_MAX,
            node_commands_per_s: self.capacity,
            queue_delay_ms: 500,
            lead_s: 2,
            peak_s: 1,
            freeze_s: 1,
            grow_after_s: 1,
            shrink_after_s: 2,
            ..ScalingSettings::default()
        }
    }

    /// `gone` holds the removed nodes, which the driver may start again with an empty disk.
    pub(super) fn act(&mut self, cluster: &mut Cluster<'_>, gone: &mut BTreeSet<u64>, now_ms: u64) {
        for status in cluster.take_scale_statuses() {
            self.start_missing_nodes(&status, cluster, gone);
            self.counts.has_weighed |= !status.policy.weights.is_empty();
            self.latest = Some(status);
        }
        if !self.is_healed && now_ms >= self.next_change_ms {
            self.next_change_ms = now_ms + self.random.between(PAUSE_MS.0, PAUSE_MS.1);
            self.change_settings();
        }
        if now_ms < self.next_poll_ms {
            return;
        }
        self.next_poll_ms = now_ms + POLL_MS;
        if !self.is_healed && self.random.chance(DRIVER_DEATH_PERCENT) {
            self.next_poll_ms += self.random.between(DRIVER_DEAD_MS.0, DRIVER_DEAD_MS.1);
        }
        let operation = match self.latest.as_ref().map(|status| &status.policy) {
            Some(policy) if policy.scaling == self.settings() && policy.leaders == self.leaders => {
                Operation::Scale(None)
            }
            Some(policy) if policy.scaling == self.settings() && self.random.chance(50) => {
                Operation::SetLeaderPreferences(self.leaders.clone())
            }
            _ => Operation::Scale(Some(self.settings())),
        };
        if let Some(node) = self.random.pick(&cluster.up()).copied() {
            self.requests += 1;
            let (request_id, partition) = (FIRST_REQUEST_ID + self.requests, PartitionId(0));
            cluster.submit(
                node,
                Request {
                    request_id,
                    partition,
                    operation,
                },
            );
        }
    }

    fn change_settings(&mut self) {
        self.capacity = self
            .random
            .pick(&CAPACITIES)
            .copied()
            .unwrap_or(self.capacity);
        let node = self.random.between(1, NODES_MIN.into());
        let (zones, never) = (BTreeSet::new(), BTreeSet::new());
        self.leaders = match self.random.between(0, 5) {
            0 => LeaderPreferences {
                zones: [zone(node)].into(),
                never,
            },
            1 => LeaderPreferences {
                zones,
                never: [node].into(),
            },
            2 => LeaderPreferences { zones, never },
            _ => return,
        };
    }

    fn start_missing_nodes(
        &mut self,
        status: &ScaleStatus,
        cluster: &mut Cluster<'_>,
        gone: &mut BTreeSet<u64>,
    ) {
        for node in status
            .nodes_to_run()
            .unwrap_or_default()
            .difference(&status.members)
        {
            if !cluster.node_ids().contains(node) {
                cluster.add(*node);
            } else if gone.remove(node) {
                simulation::trace_note(&format!("wipe {node}"));
                simulation::wipe_disk(*node);
                cluster.restart(*node);
            } else {
                continue;
            }
            self.counts.started += 1;
        }
    }

    /// Describes how the grid differs from the size and the leaders that it should end with.
    pub(super) fn unsettled(&self, cluster: &Cluster<'_>) -> Option<String> {
        let Some(status) = &self.latest else {
            return Some("the autoscaler has never answered".to_owned());
        };
        let up = cluster.up();
        if up.len() != NODES_MIN as usize || status.policy.leaders != self.leaders {
            return Some(format!(
                "nodes {up:?} run, and the autoscaler says {:?}",
                status.assessment
            ));
        }
        let LeaderPreferences { zones, never } = &self.leaders;
        let is_unwanted =
            |node: &u64| never.contains(node) || !zones.is_empty() && !zones.contains(&zone(*node));
        let unwanted = cluster.leaders().into_iter().find(is_unwanted)?;
        Some(format!("node {unwanted} leads despite {:?}", self.leaders))
    }
}
