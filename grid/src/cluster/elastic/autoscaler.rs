//! Computes the wanted numbers of nodes and gateways, with reasons. Pure: the caller supplies the load and the time.

use super::hysteresis::{Hysteresis, Periods};
use super::load::{GridLoad, PartitionLoad};
use super::pins::why_needed;
use super::policy::{Policy, ScaleTarget};
use super::settings::{ScalingSettings, ms};
use super::status::Assessment;
use crate::cluster::map::{ClusterMap, NodeState};
use crate::cluster::plan::Conditions;
use crate::node_id::NodeId;

/// The grid shrinks only to a size that the load fills to at most this share, so that load near a boundary changes nothing.
const SHRINK_FILL_PERCENT: u64 = 80;

/// The inputs of one decision.
#[derive(Clone, Copy)]
pub(super) struct Observation<'a> {
    pub(super) map: &'a ClusterMap,
    pub(super) load: &'a GridLoad,
    pub(super) conditions: &'a Conditions,
    /// From a monotonic clock.
    pub(super) now_ms: u64,
}

/// A number of processes, with the reason for it.
struct Need(u32, String);

impl Need {
    fn at_most(self, usable: u32) -> Self {
        match self.0 > usable {
            true => Self(
                usable,
                format!(
                    "{}; further nodes would get none of the busy partitions' work",
                    self.1
                ),
            ),
            false => self,
        }
    }
}

/// Remembers for how long the load has been high or low. A new meta leader starts with no such memory.
#[derive(Debug, Default)]
pub(super) struct Autoscaler {
    nodes: Hysteresis,
    gateways: Hysteresis,
}

fn processes_for(amount: u64, capacity: u32) -> u32 {
    u32::try_from(amount.div_ceil(capacity.max(1).into())).unwrap_or(u32::MAX)
}

/// The processes that `amount` needs, with a margin if that is fewer than `current`.
fn processes_with_margin(current: u32, amount: u64, capacity: u32) -> u32 {
    let padded = processes_for(amount.saturating_mul(100) / SHRINK_FILL_PERCENT, capacity);
    processes_for(amount, capacity).max(padded.min(current))
}

fn largest(needs: impl IntoIterator<Item = Need>) -> Need {
    let larger = |best: Need, next: Need| if next.0 > best.0 { next } else { best };
    needs
        .into_iter()
        .reduce(larger)
        .unwrap_or(Need(0, String::new()))
}

impl Autoscaler {
    /// Returns the next target. While the autoscaler is off, that is only advice, and starts from the grid's current size.
    pub(super) fn assess(&mut self, policy: &Policy, observed: Observation<'_>) -> Assessment {
        let settings = &policy.scaling;
        let periods = Periods {
            rise_ms: ms(settings.grow_after_s),
            fall_ms: ms(settings.shrink_after_s),
        };
        let mut current = policy.target.unwrap_or(ScaleTarget {
            nodes: observed.map.eligible().len() as u32,
            gateways: 0,
        });
        // Gateways that were not scaled so far shrink from their actual number, after the usual period.
        if current.gateways == 0 {
            current.gateways = observed.load.gateways;
        }
        let nodes_min = settings.nodes_min.max(observed.map.replicas);
        let nodes = Dimension {
            name: "nodes",
            current: current.nodes,
            bounds: (nodes_min, settings.nodes_max.max(nodes_min)),
            planned: planned_nodes(policy, observed),
            measured: largest([
                measured_nodes(settings, current.nodes, observed),
                nodes_for_memory(current.nodes, observed),
            ]),
        };
        let gateways = gateway_needs(settings, current.gateways, observed.load);
        let (nodes, nodes_reason) = nodes.decide(&mut self.nodes, observed, periods);
        let (gateways, gateways_reason) = gateways.decide(&mut self.gateways, observed, periods);
        let mut assessment = Assessment {
            wanted: ScaleTarget { nodes, gateways },
            nodes_reason,
            gateways_reason: (settings.gateways_max > 0).then_some(gateways_reason),
            ..Assessment::default()
        };
        if settings.enabled {
            match next_removal(policy, nodes, observed) {
                Ok(node) => assessment.drains = node,
                Err(waiting) => assessment.waiting = Some(waiting),
            }
        }
        assessment
    }
}

/// The nodes or the gateways.
struct Dimension {
    name: &'static str,
    current: u32,
    bounds: (u32, u32),
    /// Takes effect at once.
    planned: Need,
    /// Takes effect once it has lasted.
    measured: Need,
}

impl Dimension {
    fn decide(
        self,
        hysteresis: &mut Hysteresis,
        observed: Observation<'_>,
        periods: Periods,
    ) -> (u32, String) {
        let (min, max) = self.bounds;
        let current = self.current.max(self.planned.0).clamp(min, max);
        let floor = Need(min, "this is the minimum".to_owned());
        let Need(need, mut reason) = largest([floor, self.planned, self.measured]);
        if need > max {
            reason = format!(
                "{reason}, which needs {need} {}, and the maximum is {max}",
                self.name
            );
        }
        let mut need = need.min(max);
        if need < current && !observed.load.is_complete() {
            need = current;
            "load reports are missing, so the load is unknown".clone_into(&mut reason);
        }
        let next = hysteresis.follow(current, need, observed.now_ms, periods);
        if let Some(left_ms) = hysteresis.falls_in_ms(observed.now_ms, periods) {
            let left_s = left_ms.div_ceil(1_000);
            reason =
                format!("{need} would do ({reason}); shrinks in {left_s} s if the load stays low");
        } else if need > next {
            reason = format!("{reason}; grows to {need} if that lasts");
        } else if next < current {
            reason = format!("the load has been low for {} s", periods.fall_ms / 1_000);
        }
        (next, reason)
    }
}

fn gateway_needs(settings: &ScalingSettings, current: u32, load: &GridLoad) -> Dimension {
    let users = load.sum(|load| load.expected_users);
    let (connections, requests) = (load.connections, load.requests_per_s);
    let for_users = processes_for(users, settings.gateway_connections).max(processes_for(
        settings.commands_of(users),
        settings.gateway_requests_per_s(),
    ));
    Dimension {
        name: "gateways",
        current,
        // Without a gateway no client could cause the load that brings one back.
        bounds: (
            settings.gateways_min.max(1).min(settings.gateways_max),
            settings.gateways_max,
        ),
        planned: Need(for_users, format!("{users} users are expected")),
        measured: largest([
            Need(
                processes_with_margin(current, connections, settings.gateway_connections),
                format!("{connections} clients are connected"),
            ),
            Need(
                processes_with_margin(current, requests, settings.gateway_requests_per_s()),
                format!("{requests} requests/s arrive"),
            ),
        ]),
    }
}

/// The most nodes that can share the partitions' commands. A partition works only on its replicas' nodes. For one that
/// saturates them, further nodes can only take the other partitions away.
fn usable_nodes(
    settings: &ScalingSettings,
    observed: Observation<'_>,
    rate_of: impl Fn(&PartitionLoad) -> u64,
) -> u32 {
    let (replicas, capacity) = (observed.map.replicas, settings.node_commands_per_s);
    let (mut saturating, mut other_rate) = (0_u32, 0_u64);
    for rate in observed.load.partitions.values().map(rate_of) {
        match processes_for(rate, capacity) > replicas {
            true => saturating += 1,
            false => other_rate = other_rate.saturating_add(rate),
        }
    }
    let for_others = processes_with_margin(u32::MAX, other_rate, capacity).max(replicas);
    for_others
        .saturating_add(saturating * replicas)
        .min(observed.map.partitions * replicas)
}

/// The nodes that the schedule needs. Traffic that has already arrived for a peak is not counted twice.
fn planned_nodes(policy: &Policy, observed: Observation<'_>) -> Need {
    let settings = &policy.scaling;
    let dedicated = policy.pins().count() as u32;
    let isolated = Need(
        if dedicated == 0 {
            0
        } else {
            observed.map.replicas * (1 + dedicated)
        },
        format!(
            "each hot dedicated sale needs {} nodes of its own ({dedicated} now)",
            observed.map.replicas
        ),
    );
    let expected = settings.commands_of(observed.load.sum(|load| load.expected_users));
    let Some(peak) = observed.load.peaks().into_iter().find(|peak| peak.is_hot) else {
        return isolated;
    };
    let reason = format!(
        "{expected} commands/s are expected; the largest peak is the {} of {}, with {} users",
        peak.kind, peak.entity, peak.users
    );
    let usable = usable_nodes(settings, observed, |load| {
        settings.commands_of(load.expected_users)
    });
    largest([
        Need(
            processes_for(expected, settings.node_commands_per_s),
            reason,
        )
        .at_most(usable),
        isolated,
    ])
}

/// The nodes that the measured load needs, together with the peaks that have not arrived yet.
fn measured_nodes(settings: &ScalingSettings, current: u32, observed: Observation<'_>) -> Need {
    let load = observed.load;
    let arrived = load.sum(|load| load.commands_per_s);
    let rate_of = |load: &PartitionLoad| {
        load.commands_per_s
            .max(settings.commands_of(load.expected_users))
    };
    let rate = load.sum(rate_of);
    let by_rate = Need(
        processes_with_margin(current, rate, settings.node_commands_per_s),
        match rate - arrived {
            0 => format!("{arrived} commands/s arrive"),
            more => format!("{arrived} commands/s arrive, and {more} more are expected"),
        },
    )
    .at_most(usable_nodes(settings, observed, rate_of));
    let (rejections, delay_ms) = (
        load.sum(|load| load.rejections_per_s),
        load.queue_delay_ms(),
    );
    let overload_reason = match rejections {
        0 if delay_ms <= settings.queue_delay_ms.into() => return by_rate,
        0 => format!("commands wait {delay_ms} ms for their leader"),
        _ => format!("{rejections} commands/s are rejected as overloaded"),
    };
    // Another node is added only once the previous one has taken its share.
    let has_settled =
        observed.map.eligible().len() as u32 >= current && observed.map.moving().is_none();
    let usable = usable_nodes(settings, observed, |load| {
        let is_overloaded =
            load.rejections_per_s > 0 || load.queue_delay_ms > u64::from(settings.queue_delay_ms);
        if is_overloaded {
            u64::MAX
        } else {
            rate_of(load)
        }
    });
    largest([
        by_rate,
        // An overloaded grid does not shrink, since moves would add to its load.
        Need(current + u32::from(has_settled), overload_reason).at_most(usable.max(current)),
    ])
}

fn nodes_for_memory(current: u32, observed: Observation<'_>) -> Need {
    let (capacity, replicas) = (&observed.conditions.capacity, observed.map.replicas);
    let padded = capacity.nodes_needed(replicas, SHRINK_FILL_PERCENT);
    Need(
        capacity
            .nodes_needed(replicas, 100)
            .max(padded.min(current)),
        format!(
            "the state takes {} MiB of memory for each of {replicas} replicas",
            capacity.state_bytes() >> 20
        ),
    )
}

/// The node to drain now, if any, or the reason why the grid is not at its target yet.
fn next_removal(
    policy: &Policy,
    target: u32,
    observed: Observation<'_>,
) -> Result<Option<NodeId>, String> {
    let (map, eligible) = (observed.map, observed.map.eligible());
    if let Some((node, entry)) = map.members().find(|(_, entry)| !entry.is_eligible()) {
        return Err(match entry.state {
            NodeState::Draining if entry.remove_when_empty => {
                format!("node {node} is being drained")
            }
            NodeState::Draining => {
                format!("an operator has drained node {node}; activate or remove it")
            }
            _ => format!("node {node} is returning with an empty disk"),
        });
    }
    let size = eligible.len() as u32;
    if size < target {
        return Err(format!(
            "{size} of {target} nodes have joined. If that lasts, check that a driver runs, and read the new nodes' logs"
        ));
    }
    // A StatefulSet can only lose its highest ordinal.
    let Some(&node) = eligible.last().filter(|_| size > target) else {
        return Ok(None);
    };
    let problems = observed.conditions.describe();
    let obstacle = if !problems.is_empty() {
        problems.as_str()
    } else if !observed.load.is_complete() {
        "load reports are missing"
    } else if policy.is_frozen {
        "a peak is starting"
    } else if map.moving().is_some() {
        "a replica is being moved"
    } else if let Some(need) = why_needed(map, &policy.leaders, &eligible, node) {
        need
    } else {
        return Ok(Some(node));
    };
    Err(format!("node {node} stays for now: {obstacle}"))
}
