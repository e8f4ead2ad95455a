//! Scripted scenarios: sequences of faults that random injection would rarely produce. A run with a scenario has no other
//! faults.

use grid::simulation::{self, CrashLoss, DiskFaults};
use grid_core::PartitionId;

use super::{FaultKind, Faults};
use crate::cluster::Cluster;
use crate::plan::Scenario;

/// When a scenario begins, in simulated milliseconds.
const BEGIN_MS: u64 = 2_000;
/// The downtime of a quick restart.
const RESTART_MS: u64 = 300;
/// Within this time every node has reported its disk's progress to the others, and they have stored it.
const PROPAGATION_MS: u64 = 12_000;
/// How long one node is down, and misses writes, while the clients continue.
const MISSED_MS: u64 = 1_500;
/// How long the node that has all those writes stays down.
const OUTAGE_MS: u64 = 5_000;
/// The latency to the node that receives the whole log.
const SLOW_MS: u64 = 120;
/// More than a link's first window, so that the entries of the founder's time as the sole voter take several round trips.
const FOUNDER_LOG_BYTES: u64 = 200 << 10;
/// A sync that outlasts one attempt of the router, but not the request.
const STALLED_SYNC_MS: u64 = 4_000;
/// A sync that keeps entries replicated but uncommitted most of the time.
const SLOW_SYNC_MS: u64 = 100;
/// How long new syncs are delayed.
const DEGRADED_MS: u64 = 500;
/// Time for an election, and for the clients to resume.
const RECOVERY_MS: u64 = 3_000;

pub(super) struct ScenarioProgress {
    scenario: Option<Scenario>,
    step: u32,
    next_ms: u64,
    /// The node that restarted with an outdated disk, until it detects that.
    outdated: Option<u64>,
}

impl ScenarioProgress {
    pub(super) fn new(scenario: Option<Scenario>) -> Self {
        Self {
            scenario,
            step: 0,
            next_ms: BEGIN_MS,
            outdated: None,
        }
    }

    /// Whether the node has an outdated disk, and so is expected to stop.
    pub(super) fn is_outdated(&self, node: u64) -> bool {
        self.outdated == Some(node)
    }

    /// Wipes the disk of a node that has detected that the disk is outdated.
    pub(super) fn wipe_if_outdated(&mut self, node: u64) {
        if self.is_outdated(node) {
            self.outdated = None;
            simulation::trace_note(&format!("wipe {node}"));
            simulation::wipe_disk(node);
        }
    }
}

impl Faults {
    /// Runs the scenario's next step if it is due and its precondition holds.
    pub(super) fn advance_scenario(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) {
        let Some(scenario) = self.scenario_progress.scenario else {
            return;
        };
        if now_ms < self.scenario_progress.next_ms {
            return;
        }
        let step = self.scenario_progress.step;
        let pause_ms = match scenario {
            Scenario::OldDisk => self.old_disk(cluster, step, now_ms),
            Scenario::WipedFounder => self.wiped_founder(cluster, step, now_ms),
            Scenario::IsolatedLeader => self.isolated_leader(cluster, now_ms),
            Scenario::FailedSyncs => self.failed_syncs(cluster, step, now_ms),
            Scenario::Overload => self.overload(cluster, step, now_ms),
        };
        if let Some(pause_ms) = pause_ms {
            self.count += 1;
            self.scenario_progress.step += 1;
            self.scenario_progress.next_ms = now_ms + pause_ms;
        }
    }

    fn crash_until(&mut self, cluster: &mut Cluster<'_>, node: u64, until_ms: u64) {
        cluster.crash(node, CrashLoss::All);
        self.heal_at(FaultKind::Down(node), until_ms);
    }

    /// Restores an earlier copy of node 1's disk, while node 2 has missed the latest writes and node 3, which has them, is down.
    /// Returns the pause until the next step, or `None` if this step must wait.
    fn old_disk(&mut self, cluster: &mut Cluster<'_>, step: u32, now_ms: u64) -> Option<u64> {
        match step {
            0 if is_fully_replicated(cluster) => {
                self.crash_until(cluster, 1, now_ms + RESTART_MS);
                simulation::copy_disk(1);
                Some(RESTART_MS + PROPAGATION_MS)
            }
            1 if is_fully_replicated(cluster) => {
                self.crash_until(cluster, 2, now_ms + MISSED_MS);
                Some(MISSED_MS - RESTART_MS)
            }
            2 => {
                self.crash_until(cluster, 1, now_ms + RESTART_MS);
                self.crash_until(cluster, 3, now_ms + OUTAGE_MS);
                simulation::trace_note("an old disk");
                simulation::put_back_disk(1);
                self.scenario_progress.outdated = Some(1);
                Some(u64::MAX / 2)
            }
            _ => None,
        }
    }

    /// Stalls all disks once. Then it repeatedly crashes the leader while its followers sync entries, which the next leader
    /// commits. Both leave many attempts unknown, and their retries reach the queue together.
    fn overload(&mut self, cluster: &mut Cluster<'_>, step: u32, now_ms: u64) -> Option<u64> {
        let leader = cluster.leaders().first().copied()?;
        let (sync_delay_ms, pause_ms) = match step {
            0 => (STALLED_SYNC_MS, STALLED_SYNC_MS + RECOVERY_MS),
            _ if step % 2 == 1 => (SLOW_SYNC_MS, DEGRADED_MS),
            _ => {
                self.crash_until(cluster, leader, now_ms + RESTART_MS);
                return Some(RECOVERY_MS);
            }
        };
        simulation::trace_note(&format!("all syncs take {sync_delay_ms} ms"));
        for node in cluster.up() {
            let faults = DiskFaults {
                sync_delay_ms,
                ..DiskFaults::default()
            };
            simulation::disk_faults(node, faults);
            self.heal_at(FaultKind::DiskDegraded(node), now_ms + DEGRADED_MS);
        }
        Some(pause_ms)
    }

    fn isolated_leader(&mut self, cluster: &mut Cluster<'_>, now_ms: u64) -> Option<u64> {
        let leader = cluster.leaders().first().copied()?;
        self.freeze_until(cluster, leader, now_ms + OUTAGE_MS);
        Some(OUTAGE_MS + MISSED_MS)
    }

    fn failed_syncs(&mut self, cluster: &mut Cluster<'_>, step: u32, now_ms: u64) -> Option<u64> {
        if step % 2 == 1 {
            self.power_cut(cluster, now_ms);
            return Some(OUTAGE_MS + RECOVERY_MS);
        }
        cluster.leaders().first()?;
        simulation::trace_note("all syncs fail");
        for node in cluster.up() {
            simulation::disk_faults(
                node,
                DiskFaults {
                    fail_syncs: true,
                    ..DiskFaults::default()
                },
            );
            self.heal_at(FaultKind::Disk(node), now_ms + MISSED_MS);
        }
        Some(MISSED_MS)
    }

    /// A grid founded by one node grows to three, and then the founder loses its disk. It is cut off when it has only the
    /// beginning of the log, in which it is the sole voter.
    fn wiped_founder(&mut self, cluster: &mut Cluster<'_>, step: u32, now_ms: u64) -> Option<u64> {
        let log_bytes = cluster.client(1)?.log_bytes_after(PartitionId(0), 0);
        match step {
            0 if log_bytes > FOUNDER_LOG_BYTES => {
                cluster.add(2);
                cluster.add(3);
                Some(RESTART_MS)
            }
            1 if is_fully_replicated(cluster) => {
                self.crash_until(cluster, 1, now_ms + RESTART_MS);
                simulation::trace_note("wipe 1");
                simulation::wipe_disk(1);
                let slow = std::time::Duration::from_millis(SLOW_MS);
                for other in [2, 3] {
                    cluster.delay(1, other, Some(slow));
                    self.heal_at(FaultKind::Slow(1, other), now_ms + OUTAGE_MS);
                }
                Some(RESTART_MS)
            }
            2 if log_bytes > 0 => {
                self.freeze_until(cluster, 1, now_ms + RECOVERY_MS);
                Some(u64::MAX / 2)
            }
            _ => None,
        }
    }
}

/// Whether all nodes are up, have the cluster map, and hold a replica of every partition.
fn is_fully_replicated(cluster: &Cluster<'_>) -> bool {
    let nodes = cluster.node_ids();
    let has_map = |node: &u64| cluster.map_of(*node).is_some();
    cluster.up().len() == nodes.len()
        && nodes.iter().all(has_map)
        && cluster.latest_map().is_some_and(|map| {
            let is_everywhere = |replicas: usize| replicas == nodes.len();
            map.moving().is_none()
                && map
                    .groups
                    .values()
                    .all(|group| is_everywhere(group.replicas.len()))
        })
}
