//! Fault injection: the kinds of faults, their timing and their duration.
//!
//! At random intervals, one of the run's kinds of fault is injected, and healed some time later; several may be active at once.
//! Membership changes ([`membership`]) run alongside them and are not undone. Some runs have a scripted scenario ([`scenarios`]) instead.
//!
//! Only faults that the grid promises to tolerate are injected. Bit flips and lost disks hit at most one node per run, since a
//! second damaged copy may be the last one. Fewer than half of the clocks are wrong at a time.
//!
//! The network behaves like TCP: within a connection nothing is lost, duplicated or reordered, but connections can be delayed and
//! overtake each other. Duplicate requests therefore come from the clients (`clients`).

mod clocks;
mod membership;
pub(crate) mod panics;
mod scaling;
mod scenarios;

use std::collections::BTreeSet;
use std::time::Duration;

use grid::simulation::{self, CrashLoss, DiskFaults};

use crate::cluster::Cluster;
use crate::plan::{FaultMix, Plan};
use crate::random::Random;
use clocks::Clocks;
use membership::MembershipChanges;
use scaling::Scaling;
pub use scaling::ScalingCounts;
use scenarios::ScenarioProgress;

/// The time between two faults, in simulated milliseconds.
const PAUSE_MS: (u64, u64) = (150, 2_500);
/// How long a fault lasts.
const DURATION_MS: (u64, u64) = (100, 5_000);
/// The chance that a clock or disk fault targets a partition leader.
const LEADER_PERCENT: u64 = 60;
/// A node may notice a disk error only after the fault is healed, so it may still stop for this long.
const STOP_GRACE_MS: u64 = 2_000;
/// A node that uses this share of its memory rejects growth, and keeps its replicas.
const FULL_MEMORY_PERCENT: u64 = 85;

enum FaultKind {
    Down(u64),
    Cut(Vec<(u64, u64)>),
    Flapping {
        links: Vec<(u64, u64)>,
        is_cut: bool,
        next_ms: u64,
    },
    Slow(u64, u64),
    Jitter(u64, u64),
    /// Messages between these pairs of nodes are held back.
    Held(Vec<(u64, u64)>),
    /// The node's disk fails, so the node may stop.
    Disk(u64),
    /// The node's disk is full or slow; the node must keep running.
    DiskDegraded(u64),
    Clock(u64),
    MemoryFull(u64),
}

struct Active {
    until_ms: u64,
    fault_kind: FaultKind,
}

pub(crate) struct Faults {
    random: Random,
    mix: FaultMix,
    next_ms: u64,
    active: Vec<Active>,
    /// The node whose files were corrupted, if any.
    corrupted: Option<u64>,
    /// The node that has lost its disk, if one has.
    wiped: Option<u64>,
    clocks: Clocks,
    membership: MembershipChanges,
    scaling: Option<Scaling>,
    scenario_progress: ScenarioProgress,
    /// Nodes that must not start again.
    gone: BTreeSet<u64>,
    may_stop_until: Vec<(u64, u64)>,
    count: u64,
}

type Injector = fn(&mut Faults, &mut Cluster<'_>, u64);

impl Faults {
    pub(crate) fn new(plan: &Plan) -> Self {
        Self {
            random: Random::new(plan.seed, 3),
            mix: plan.faults,
            // Usually enough for the cluster to start before the first fault.
            next_ms: 1_500,
            active: Vec::new(),
            corrupted: None,
            wiped: None,
            clocks: Clocks::new(plan),
            membership: MembershipChanges::new(plan),
            scaling: plan.is_elastic.then(|| Scaling::new(plan)),
            scenario_progress: ScenarioProgress::new(plan.scenario),
            gone: BTreeSet::new(),
            may_stop_until: Vec::new(),
            count: 0,
        }
    }

    /// The number of faults injected, including membership changes.
    pub(crate) fn count(&self) -> u64 {
        self.count + self.membership.count()
    }

    /// Whether the node's removal or replacement was requested, or the autoscaler may have removed it.
    pub(crate) fn was_removal_requested(&self, node: u64) -> bool {
        self.membership.was_removal_requested(node) || self.scaling.is_some() && node > 3
    }

    /// Runs the autoscaler's driver, which goes on after the faults are healed.
    pub(crate) fn scale(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        if let Some(scaling) = &mut self.scaling {
            scaling.act(cluster, &mut self.gone, now_ms);
        }
    }

    pub(crate) fn scaling_counts(&self) -> ScalingCounts {
        self.scaling
            .as_ref()
            .map(|scaling| scaling.counts)
            .unwrap_or_default()
    }

    /// Describes why the autoscaler or the balancer is not done yet, if so.
    pub(crate) fn unsettled_scaling(&self, cluster: &Cluster<'_>) -> Option<String> {
        self.scaling.as_ref()?.unsettled(cluster)
    }

    /// Heals expired faults, and injects the next one if it is due.
    pub(crate) fn act(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        let (expired, active) = std::mem::take(&mut self.active)
            .into_iter()
            .partition(|fault| fault.until_ms <= now_ms);
        self.active = active;
        for fault in expired {
            self.undo(cluster, fault.fault_kind, now_ms);
        }
        for fault in &mut self.active {
            if let FaultKind::Flapping {
                links,
                is_cut,
                next_ms,
            } = &mut fault.fault_kind
                && *next_ms <= now_ms
            {
                *is_cut = !*is_cut;
                *next_ms = now_ms + self.random.between(50, 800);
                for (from, to) in links {
                    if *is_cut {
                        cluster.cut(*from, *to);
                    } else {
                        cluster.heal(*from, *to);
                    }
                }
            }
        }
        if self.mix.membership {
            self.membership.act(cluster, now_ms);
        }
        self.advance_scenario(cluster, now_ms);
        if now_ms < self.next_ms {
            return;
        }
        self.next_ms = now_ms + self.random.between(PAUSE_MS.0, PAUSE_MS.1);
        let mix = self.mix;
        let kinds: [(bool, Injector); 13] = [
            (mix.crashes || mix.bit_flips, Self::crash),
            (mix.power_cuts, Self::power_cut),
            (mix.partitions, Self::partition),
            (mix.delays, Self::slow_link),
            (mix.reordering, Self::reorder_messages),
            (mix.reordering, Self::hold_messages),
            (mix.reordering, Self::freeze),
            (mix.clock_jumps, Self::clock_jump),
            (mix.slow_disks, Self::slow_disk),
            (mix.failing_disks, Self::failing_disk),
            (mix.full_disks, Self::full_disk),
            (mix.wiped_disks, Self::wipe),
            (mix.full_memory, Self::full_memory),
        ];
        let kinds: Vec<Injector> = kinds
            .into_iter()
            .filter_map(|(is_enabled, inject)| is_enabled.then_some(inject))
            .collect();
        if let Some(inject) = self.random.pick(&kinds).copied() {
            self.count += 1;
            inject(self, cluster, now_ms);
        }
    }

    /// Heals all faults; nodes with damaged files stay down.
    pub(crate) fn heal(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        for fault in std::mem::take(&mut self.active) {
            self.undo(cluster, fault.fault_kind, now_ms);
        }
        if let Some(scaling) = &mut self.scaling {
            scaling.stop_faults();
        }
    }

    /// Whether a disk fault justifies that the node stopped by itself.
    pub(crate) fn justifies_stop(&self, node: u64, now_ms: u64) -> bool {
        let is_disk_fault = |fault: &Active| matches!(fault.fault_kind, FaultKind::Disk(affected) if affected == node);
        self.corrupted == Some(node)
            || self.scenario_progress.is_outdated(node)
            || self.active.iter().any(is_disk_fault)
            || self
                .may_stop_until
                .iter()
                .any(|(affected, until_ms)| *affected == node && now_ms <= *until_ms)
    }

    /// Powers off a node that stopped by itself; permanently if its files are damaged or the grid has removed it.
    pub(crate) fn retire(
        &mut self,
        cluster: &mut Cluster<'_>,
        node: u64,
        is_permanent: bool,
        now: u64,
    ) {
        cluster.crash(node, CrashLoss::Some);
        self.scenario_progress.wipe_if_outdated(node);
        if is_permanent {
            self.gone.insert(node);
            if let Some(scaling) = &mut self.scaling {
                scaling.counts.removed += 1;
            }
        } else {
            self.heal_later(FaultKind::Down(node), now);
        }
    }

    fn heal_later(&mut self, fault_kind: FaultKind, now_ms: u64) {
        let until_ms = now_ms + self.random.between(DURATION_MS.0, DURATION_MS.1);
        self.heal_at(fault_kind, until_ms);
    }

    fn heal_at(&mut self, fault_kind: FaultKind, until_ms: u64) {
        self.active.push(Active {
            until_ms,
            fault_kind,
        });
    }

    fn undo(&mut self, cluster: &mut Cluster<'_>, fault_kind: FaultKind, now_ms: u64) {
        match fault_kind {
            FaultKind::Down(node) => {
                if !self.gone.contains(&node) {
                    cluster.restart(node);
                }
            }
            FaultKind::Cut(links) | FaultKind::Flapping { links, .. } => {
                for (from, to) in links {
                    cluster.heal(from, to);
                }
            }
            FaultKind::Slow(a, b) => cluster.delay(a, b, None),
            FaultKind::Jitter(a, b) => cluster.jitter(a, b, None),
            FaultKind::Held(pairs) => {
                for (a, b) in pairs {
                    cluster.release(a, b);
                }
            }
            FaultKind::Disk(node) => {
                self.may_stop_until.push((node, now_ms + STOP_GRACE_MS));
                simulation::disk_faults(node, DiskFaults::default());
            }
            FaultKind::DiskDegraded(node) => simulation::disk_faults(node, DiskFaults::default()),
            FaultKind::MemoryFull(node) => simulation::set_memory_percent(node, 0),
            FaultKind::Clock(node) => self.clocks.correct(node, now_ms),
        }
    }

    fn any_up(&mut self, cluster: &Cluster<'_>) -> Option<u64> {
        self.random.pick(&cluster.up()).copied()
    }

    /// A random running node, preferably a leader.
    fn pick_preferring_leader(&mut self, cluster: &Cluster<'_>) -> Option<u64> {
        let leaders = cluster.leaders();
        if !leaders.is_empty() && self.random.chance(LEADER_PERCENT) {
            return self.random.pick(&leaders).copied();
        }
        self.any_up(cluster)
    }

    fn any_two(&mut self, cluster: &Cluster<'_>) -> Option<(u64, u64)> {
        let nodes = cluster.node_ids();
        let (a, b) = (*self.random.pick(&nodes)?, *self.random.pick(&nodes)?);
        (a != b).then_some((a, b))
    }

    fn crash(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        let Some(node) = self.any_up(cluster) else {
            return;
        };
        let losses = [CrashLoss::All, CrashLoss::Some, CrashLoss::Nothing];
        let loss = losses[self.random.next() as usize % losses.len()];
        cluster.crash(node, loss);
        if self.mix.bit_flips && self.corrupted.is_none_or(|corrupted| corrupted == node) {
            let extension = if self.random.chance(60) {
                "seg"
            } else {
                "snap"
            };
            if let Some((path, at)) = simulation::corrupt_disk(node, extension) {
                simulation::trace_note(&format!("flip {} {at}", path.display()));
                self.corrupted = Some(node);
            }
        }
        self.heal_later(FaultKind::Down(node), now_ms);
    }

    fn power_cut(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        for node in cluster.up() {
            cluster.crash(node, CrashLoss::All);
            self.heal_later(FaultKind::Down(node), now_ms);
        }
    }

    /// Partitions the network in two: one-way or both ways, steady or flapping.
    fn partition(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        let (mut left, mut right) = (Vec::new(), Vec::new());
        for node in cluster.node_ids() {
            if self.random.chance(40) {
                left.push(node);
            } else {
                right.push(node);
            }
        }
        let one_way = self.random.chance(35);
        let mut links = Vec::new();
        for a in &left {
            for b in &right {
                links.push((*a, *b));
                if !one_way {
                    links.push((*b, *a));
                }
            }
        }
        if self.random.chance(30) {
            let flapping = FaultKind::Flapping {
                links,
                is_cut: false,
                next_ms: now_ms,
            };
            return self.heal_later(flapping, now_ms);
        }
        for (from, to) in &links {
            cluster.cut(*from, *to);
        }
        self.heal_later(FaultKind::Cut(links), now_ms);
    }

    fn slow_link(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        if let Some((a, b)) = self.any_two(cluster) {
            let delay = Duration::from_millis(self.random.between(20, 1_500));
            cluster.delay(a, b, Some(delay));
            self.heal_later(FaultKind::Slow(a, b), now_ms);
        }
    }

    fn reorder_messages(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        if let Some((a, b)) = self.any_two(cluster) {
            let latency_max = Duration::from_millis(self.random.between(20, 600));
            cluster.jitter(a, b, Some(latency_max));
            self.heal_later(FaultKind::Jitter(a, b), now_ms);
        }
    }

    fn hold_messages(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        if let Some((a, b)) = self.any_two(cluster) {
            cluster.hold(a, b);
            self.heal_later(FaultKind::Held(vec![(a, b)]), now_ms);
        }
    }

    /// Holds back a node's messages in both directions, then delivers them at once. The node thus receives stale messages after
    /// another node may have taken over as leader.
    fn freeze(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        let Some(node) = self.pick_preferring_leader(cluster) else {
            return;
        };
        let until_ms = now_ms + self.random.between(DURATION_MS.0, DURATION_MS.1);
        self.freeze_until(cluster, node, until_ms);
    }

    fn freeze_until(&mut self, cluster: &mut Cluster<'_>, node: u64, until_ms: u64) {
        let others = cluster.node_ids().into_iter();
        let pairs: Vec<_> = others
            .filter(|other| *other != node)
            .map(|other| (node, other))
            .collect();
        for (a, b) in &pairs {
            cluster.hold(*a, *b);
        }
        self.heal_at(FaultKind::Held(pairs), until_ms);
    }

    /// Replaces a node's disk with an empty one. Only when all other nodes are up, because a quorum for acknowledged writes may
    /// depend on this copy.
    fn wipe(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        let up = cluster.up();
        let are_all_up = up.len() + self.gone.len() == cluster.node_ids().len()
            && up.iter().all(|node| cluster.map_of(*node).is_some());
        let Some(node) = self.any_up(cluster) else {
            return;
        };
        if !are_all_up || self.wiped.is_some() {
            return;
        }
        cluster.crash(node, CrashLoss::All);
        simulation::trace_note(&format!("wipe {node}"));
        simulation::wipe_disk(node);
        self.wiped = Some(node);
        self.heal_later(FaultKind::Down(node), now_ms);
    }

    fn full_memory(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        if let Some(node) = self.any_up(cluster) {
            simulation::trace_note(&format!("full memory {node}"));
            simulation::set_memory_percent(node, FULL_MEMORY_PERCENT);
            self.heal_later(FaultKind::MemoryFull(node), now_ms);
        }
    }

    fn clock_jump(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        let Some(node) = self.pick_preferring_leader(cluster) else {
            return;
        };
        if self.clocks.jump(&mut self.random, node, now_ms) {
            self.heal_later(FaultKind::Clock(node), now_ms);
        }
    }

    fn inject_disk_fault(
        &mut self,
        cluster: &mut Cluster<'_>,
        now_ms: u64,
        (fault_kind, faults): (fn(u64) -> FaultKind, DiskFaults),
    ) {
        if let Some(node) = self.pick_preferring_leader(cluster) {
            simulation::trace_note(&format!("disk {node} {faults:?}"));
            simulation::disk_faults(node, faults);
            self.heal_later(fault_kind(node), now_ms);
        }
    }

    fn slow_disk(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        let faults = DiskFaults {
            sync_delay_ms: self.random.between(5, 700),
            ..DiskFaults::default()
        };
        self.inject_disk_fault(cluster, now_ms, (FaultKind::DiskDegraded, faults));
    }

    fn failing_disk(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        let fail_writes = self.random.chance(50);
        let faults = DiskFaults {
            fail_writes,
            fail_syncs: !fail_writes,
            ..DiskFaults::default()
        };
        self.inject_disk_fault(cluster, now_ms, (FaultKind::Disk, faults));
    }

    fn full_disk(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        let faults = DiskFaults {
            is_full: true,
            ..DiskFaults::default()
        };
        self.inject_disk_fault(cluster, now_ms, (FaultKind::DiskDegraded, faults));
    }
}
