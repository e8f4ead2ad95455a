//! The load that processes report to the meta leader, and its sum over the grid.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use grid_core::{Demand, PartitionId, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::policy::Policy;
use super::settings::ms;
use crate::cluster::map::ClusterMap;
use crate::memory::MemoryStatus;
use crate::node_id::NodeId;

/// An older report counts as missing.
const REPORT_AGE_MAX: Duration = Duration::from_secs(4);
/// The most processes whose reports are kept: the nodes and the gateways. Further ones are ignored.
const PROCESSES_MAX: usize = 512;
/// The peaks that are listed for operators, for each partition and for the grid. The sums cover all peaks.
const PARTITION_PEAKS_MAX: usize = 3;
const PEAKS_MAX: usize = 10;
/// Peaks are listed this far ahead.
const HORIZON_MS: u64 = 86_400_000;

/// One process's report.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct LoadReport {
    /// The serial of the sender's policy.
    pub(crate) serial: u64,
    pub(crate) connections: u64,
    pub(crate) requests_per_s: u64,
    /// The partitions that the sender leads.
    pub(crate) partitions: BTreeMap<PartitionId, PartitionLoad>,
    /// The partitions that the sender leads although it has halted.
    pub(crate) halted: Vec<PartitionId>,
    /// `None` from a gateway.
    pub(crate) memory: Option<MemoryStatus>,
}

/// The measured and expected load of one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PartitionLoad {
    /// The commands that arrived, rejected ones included.
    pub commands_per_s: u64,
    /// The commands that were rejected because the queue was full or slow.
    pub rejections_per_s: u64,
    /// The mean time that commands waited for the proposer.
    pub queue_delay_ms: u64,
    /// The users expected by peaks that are under way or start within the lead time.
    pub expected_users: u64,
    /// The users expected by peaks that start within the freeze time of now.
    pub opening_users: u64,
    /// The number of peaks that are not over, with or without a date.
    pub peaks_ahead: u64,
    /// The largest of the peaks that are under way or start within a day.
    pub peaks: Vec<Peak>,
    /// The sale that the partition is reserved for, with its phase.
    pub(crate) dedicated: Option<(Uuid, Phase)>,
}

/// Where a sale is relative to its peak.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Phase {
    /// The sale was not created, or has ended or been cancelled.
    Absent,
    Waiting,
    /// From the lead time before the peak until its end.
    Hot,
    Over,
}

/// A scheduled peak of traffic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Peak {
    /// The ID of the event or sale.
    pub entity: Uuid,
    /// Such as `on-sale`.
    pub kind: String,
    /// When the peak starts.
    pub starts_at: Timestamp,
    /// The number of users expected.
    pub users: u64,
    /// Whether the autoscaler provides for it now.
    pub is_hot: bool,
}

impl PartitionLoad {
    /// Starts the sums for a partition.
    pub(super) fn new(partition: PartitionId, policy: &Policy) -> Self {
        let reservation = policy
            .active()
            .find(|reservation| reservation.partition == partition);
        Self {
            dedicated: reservation.map(|reservation| (reservation.entity, Phase::Absent)),
            ..Self::default()
        }
    }

    pub(super) fn add_demand(&mut self, demand: Demand, policy: &Policy, now: Timestamp) {
        let settings = &policy.scaling;
        let phase = match demand.starts_at {
            Some(at) if now > at.max(demand.busy_until) + ms(settings.peak_s) => Phase::Over,
            Some(at) if now + ms(settings.lead_s) >= at => Phase::Hot,
            _ => Phase::Waiting,
        };
        if let Some((entity, known)) = &mut self.dedicated
            && *entity == demand.entity
        {
            *known = phase;
        }
        if phase == Phase::Over {
            return;
        }
        self.peaks_ahead += 1;
        let Some(starts_at) = demand.starts_at.filter(|at| *at <= now + HORIZON_MS) else {
            return;
        };
        if phase == Phase::Hot {
            self.expected_users += demand.users;
        }
        if starts_at.as_millis().abs_diff(now.as_millis()) < ms(settings.freeze_s) {
            self.opening_users += demand.users;
        }
        let key = (phase == Phase::Hot, demand.users);
        let index = self
            .peaks
            .partition_point(|peak| (peak.is_hot, peak.users) >= key);
        if index < PARTITION_PEAKS_MAX && demand.users > 0 {
            let peak = Peak {
                entity: demand.entity,
                kind: demand.kind.to_owned(),
                starts_at,
                users: demand.users,
                is_hot: phase == Phase::Hot,
            };
            self.peaks.insert(index, peak);
            self.peaks.truncate(PARTITION_PEAKS_MAX);
        }
    }
}

/// The load of the whole grid, from the fresh reports.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GridLoad {
    /// The partitions whose leaders have reported.
    pub partitions: BTreeMap<PartitionId, PartitionLoad>,
    /// The client connections of all gateways.
    pub connections: u64,
    /// The client requests that all gateways answer, by HTTP or WebSocket.
    #[serde(default)]
    pub requests_per_s: u64,
    /// The standalone gateways that have reported.
    pub gateways: u32,
    /// The members that have not reported.
    pub silent_nodes: Vec<NodeId>,
    /// The number of partitions without a report.
    pub silent_partitions: u32,
}

impl GridLoad {
    /// Whether every node and partition has reported.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.silent_nodes.is_empty() && self.silent_partitions == 0
    }

    /// Adds up one figure over the partitions.
    pub fn sum(&self, figure: impl Fn(&PartitionLoad) -> u64) -> u64 {
        self.partitions
            .values()
            .map(figure)
            .fold(0, u64::saturating_add)
    }

    /// The longest queue delay of any partition.
    #[must_use]
    pub fn queue_delay_ms(&self) -> u64 {
        let delays = self.partitions.values().map(|load| load.queue_delay_ms);
        delays.max().unwrap_or(0)
    }

    /// The largest peaks, the hot ones first.
    #[must_use]
    pub fn peaks(&self) -> Vec<Peak> {
        let mut peaks: Vec<&Peak> = self
            .partitions
            .values()
            .flat_map(|load| &load.peaks)
            .collect();
        peaks.sort_by_key(|peak| Reverse((peak.is_hot, peak.users)));
        peaks.into_iter().take(PEAKS_MAX).cloned().collect()
    }
}

/// The outcome of a driver's latest round.
#[derive(Clone, Debug)]
pub(super) struct DriverReport {
    pub(super) error: Option<String>,
    /// Since the start of the receiving node.
    pub(super) at_ms: u64,
}

/// The load on one process's gateway.
#[derive(Clone, Copy, Debug)]
struct ClientLoad {
    connections: u64,
    requests_per_s: u64,
}

/// The latest reports that a node has received.
#[derive(Debug, Default)]
pub(crate) struct LoadTable {
    clients: BTreeMap<u64, (ClientLoad, Instant)>,
    partitions: BTreeMap<PartitionId, (PartitionLoad, Instant)>,
    memory: BTreeMap<NodeId, (MemoryStatus, Instant)>,
    halted: BTreeMap<NodeId, (Vec<PartitionId>, Instant)>,
    pub(super) driver: Option<DriverReport>,
}

impl LoadTable {
    pub(super) fn record(&mut self, from: u64, report: LoadReport, map: &ClusterMap, now: Instant) {
        if self.clients.len() >= PROCESSES_MAX {
            self.clients.retain(|_, (_, at)| is_fresh(*at, now));
        }
        if self.clients.len() < PROCESSES_MAX || self.clients.contains_key(&from) {
            let load = ClientLoad {
                connections: report.connections,
                requests_per_s: report.requests_per_s,
            };
            self.clients.insert(from, (load, now));
        }
        // A gateway leads no partition.
        if map.nodes.contains_key(&from) {
            self.memory.retain(|_, (_, at)| is_fresh(*at, now));
            self.memory
                .extend(report.memory.map(|memory| (from, (memory, now))));
            self.halted.retain(|_, (_, at)| is_fresh(*at, now));
            self.halted.insert(from, (report.halted, now));
            let known = report
                .partitions
                .into_iter()
                .filter(|(partition, _)| partition.0 < map.partitions);
            self.partitions
                .extend(known.map(|(partition, load)| (partition, (load, now))));
        }
    }

    pub(crate) fn memory(&self) -> Vec<(NodeId, MemoryStatus)> {
        self.memory
            .iter()
            .map(|(node, (memory, _))| (*node, memory.clone()))
            .collect()
    }

    pub(super) fn halted(&self) -> BTreeSet<PartitionId> {
        self.halted
            .values()
            .flat_map(|(halted, _)| halted)
            .copied()
            .collect()
    }

    pub(super) fn summary(&self, map: &ClusterMap, now: Instant) -> GridLoad {
        let fresh = self
            .partitions
            .iter()
            .filter(|(_, (_, at))| is_fresh(*at, now));
        let partitions: BTreeMap<_, _> = fresh
            .map(|(partition, (load, _))| (*partition, load.clone()))
            .collect();
        let processes = self
            .clients
            .iter()
            .filter(|(_, (_, at))| is_fresh(*at, now));
        let processes: BTreeMap<u64, ClientLoad> =
            processes.map(|(id, (load, _))| (*id, *load)).collect();
        let members = map.members().map(|(node, _)| node);
        let sum = |figure: fn(&ClientLoad) -> u64| {
            processes.values().map(figure).fold(0, u64::saturating_add)
        };
        GridLoad {
            silent_partitions: map.partitions.saturating_sub(partitions.len() as u32),
            partitions,
            connections: sum(|load| load.connections),
            requests_per_s: sum(|load| load.requests_per_s),
            gateways: processes
                .keys()
                .filter(|id| !map.nodes.contains_key(id))
                .count() as u32,
            silent_nodes: members
                .filter(|node| !processes.contains_key(node))
                .collect(),
        }
    }
}

fn is_fresh(at: Instant, now: Instant) -> bool {
    now.saturating_duration_since(at) < REPORT_AGE_MAX
}
