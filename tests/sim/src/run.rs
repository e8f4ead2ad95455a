//! One run: inject faults, then heal them all and check that the cluster converges.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use grid::simulation::{self, Observation, WALL_EPOCH_MS};
use grid::{ClusterMap, META, ReplicaRole};
use grid_core::directives::Step;
use grid_core::{PartitionId, SlotLayout, Timestamp};

use crate::clients::{Clients, OutcomeCounts};
use crate::cluster::{Cluster, STEP_MS};
use crate::faults::panics::{PLANTED_MESSAGE, Panics};
use crate::faults::{Faults, ScalingCounts};
use crate::history::History;
use crate::invariants::{Invariants, ReplicaState, RunEvent, UnitCounts, Violation};
use crate::node::Stopped;
use crate::plan::Plan;
use crate::requests::{Operation, Request};

/// The interval between checks of the nodes' status, in steps.
const STATUS_EVERY: u64 = 25;
/// The interval between checks of the domains' invariants on each replica, in steps.
const INSPECT_EVERY: u64 = 250;
/// The interval between the pump's checkpoints, in steps.
const PUMP_EVERY: u64 = 150;
/// How long a healed cluster may take to converge, in simulated milliseconds.
const CONVERGE_MS_MAX: u64 = 60_000;
/// Request IDs from here on belong to the pump, which ignores the results.
const PUMP_FIRST_REQUEST_ID: u64 = 1 << 60;

/// Statistics of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    /// The seed that reproduces the run.
    pub seed: u64,
    /// A hash of every step of the run.
    pub trace: u64,
    /// Simulated time, in milliseconds.
    pub simulated_ms: u64,
    /// The number of entries in all partitions' logs.
    pub entries: u64,
    /// Commands that were answered.
    pub commands: u64,
    /// Queries that were answered.
    pub queries: u64,
    /// Commands that a client abandoned with an unknown outcome.
    pub unknown: u64,
    /// Faults that were injected.
    pub faults: u64,
    /// Purchases that were moved or refunded because their seats were taken out of the hall.
    pub displaced: u64,
    /// Commands that panicked and were skipped.
    pub skipped_commands: u64,
    /// The same for deadlines.
    pub skipped_deadlines: u64,
    /// The same for messages and job results.
    pub skipped_deliveries: u64,
    /// The rare outcomes of a run with a market.
    pub reached: OutcomeCounts,
    /// The figures of a run with a deployed unit.
    pub unit: UnitCounts,
    /// The figures of a run with the autoscaler.
    pub scaling: ScalingCounts,
}

/// How a run ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// All invariants held.
    Passed(Summary),
    /// An invariant was violated.
    Failed {
        /// The first violation.
        violation: Violation,
        /// The statistics up to the violation.
        summary: Summary,
    },
}

thread_local! {
    static PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// A panic in any task of any node fails the run, unless it was planted; tokio alone would swallow it.
fn watch_panics() {
    std::panic::set_hook(Box::new(|info| {
        if info.payload_as_str() == Some(PLANTED_MESSAGE) {
            return;
        }
        PANIC.with_borrow_mut(|panic| {
            panic.get_or_insert_with(|| {
                // Print it now: a second panic during unwinding aborts the process before the first is reported.
                eprintln!("{info}");
                info.to_string()
            });
        });
    }));
}

struct Run<'a> {
    cluster: Cluster<'a>,
    clients: Clients,
    faults: Faults,
    panics: Option<Panics>,
    history: History,
    invariants: Invariants,
    unit_counts: Rc<Cell<UnitCounts>>,
    /// The index up to which each node's feed has delivered.
    feed_positions: BTreeMap<(u64, PartitionId), u64>,
    steps: u64,
    plan: Plan,
}

/// Runs the simulation that a plan describes.
#[must_use]
pub fn run(plan: &Plan) -> Outcome {
    watch_panics();
    let Some(layout) = SlotLayout::new(plan.partitions) else {
        let violation = Violation {
            invariant: "plan",
            detail: "an impossible number of partitions".to_owned(),
        };
        let summary = Summary::default();
        return Outcome::Failed { violation, summary };
    };
    let cluster = Cluster::start(plan);
    let unit_counts = Rc::default();
    let mut invariants = Invariants::new(layout, cluster.provider(), Rc::clone(&unit_counts));
    if plan.is_elastic {
        invariants.require_redundancy();
    }
    let mut run = Run {
        cluster,
        clients: Clients::new(plan, layout),
        faults: Faults::new(plan),
        panics: plan.has_panics.then(|| Panics::plant(plan)),
        history: History::default(),
        invariants,
        unit_counts,
        feed_positions: BTreeMap::new(),
        steps: 0,
        plan: plan.clone(),
    };
    let result = run.safety().and_then(|()| run.liveness());
    let summary = run.summary();
    match result {
        Ok(()) => Outcome::Passed(summary),
        Err(violation) => Outcome::Failed { violation, summary },
    }
}

impl Run<'_> {
    fn summary(&self) -> Summary {
        let counts = self.clients.counts;
        Summary {
            seed: self.plan.seed,
            trace: simulation::trace_hash(),
            simulated_ms: self.cluster.now_ms(),
            entries: self
                .history
                .logs()
                .map(|(_, log)| log.entries.len() as u64)
                .sum(),
            commands: counts.commands,
            queries: counts.queries,
            unknown: counts.unknown,
            reached: counts.reached,
            unit: self.unit_counts.get(),
            faults: self.faults.count(),
            scaling: self.faults.scaling_counts(),
            displaced: self.history.displaced(),
            skipped_commands: self.history.skips(|step| matches!(step, Step::Command(_))),
            skipped_deadlines: self.history.skips(|step| matches!(step, Step::Deadline(_))),
            skipped_deliveries: self
                .history
                .skips(|step| matches!(step, Step::Message { .. } | Step::JobResult(_))),
        }
    }

    fn safety(&mut self) -> Result<(), Violation> {
        while self.cluster.now_ms() < self.plan.safety_ms {
            self.step()?;
            let now_ms = self.cluster.now_ms();
            self.faults.act(&mut self.cluster, now_ms);
        }
        Ok(())
    }

    fn liveness(&mut self) -> Result<(), Violation> {
        let healed_at_ms = self.cluster.now_ms();
        simulation::trace_note("heal");
        self.faults.heal(&mut self.cluster, healed_at_ms);
        self.clients.close();
        loop {
            self.step()?;
            if self.steps.is_multiple_of(STATUS_EVERY) && self.clients.is_settled() {
                let unsettled = self.unsettled();
                match unsettled {
                    None if self.fix_and_resume() => {}
                    None => return self.settle(),
                    Some(problem) if self.converging_ms(healed_at_ms) > CONVERGE_MS_MAX => {
                        return Err(not_converged(problem));
                    }
                    Some(_) => {}
                }
            }
            if self.converging_ms(healed_at_ms) > CONVERGE_MS_MAX + 4 * STATUS_EVERY * STEP_MS {
                let problem = format!("clients still wait; {:?}", self.unsettled());
                return Err(not_converged(problem));
            }
        }
    }

    /// Runs once the cluster has converged in spite of the planted panics. Returns whether there was work to resume.
    fn fix_and_resume(&mut self) -> bool {
        if let Some(panics) = &self.panics {
            panics.fix();
        }
        self.clients.resume_all(&self.history)
    }

    fn converging_ms(&self, since_ms: u64) -> u64 {
        self.cluster.now_ms() - since_ms
    }

    fn check(&mut self, run_event: &RunEvent<'_>) -> Result<(), Violation> {
        self.invariants.check(&self.history, run_event)
    }

    fn step(&mut self) -> Result<(), Violation> {
        self.steps += 1;
        // A task's panic shuts down its runtime and propagates to here.
        let cluster = std::panic::AssertUnwindSafe(&mut self.cluster);
        let stepped = std::panic::catch_unwind(|| {
            let cluster = cluster;
            cluster.0.step()
        })
        .unwrap_or_else(|_| Err("a task panicked".to_owned()));
        if let Some(detail) = PANIC.with_borrow_mut(Option::take) {
            return Err(Violation {
                invariant: "no_panic",
                detail,
            });
        }
        stepped.map_err(|detail| Violation {
            invariant: "nodes_stand",
            detail,
        })?;
        let now_ms = self.cluster.now_ms();
        self.observe()?;
        for (request_id, result) in self.cluster.take_results() {
            simulation::trace_note(&format!("result {request_id} {result:?}"));
            let invariants = &mut self.invariants;
            let mut check =
                |history: &History, run_event: &RunEvent<'_>| invariants.check(history, run_event);
            self.clients
                .on_response(request_id, result, now_ms, &mut self.history, &mut check)?;
        }
        for (node, delivered) in self.cluster.take_feed_batches() {
            self.feed_positions
                .insert((node, delivered.partition), delivered.slice.upto_index);
            self.check(&RunEvent::FeedDelivered {
                node,
                delivered: &delivered,
            })?;
        }
        self.handle_stopped_nodes(now_ms)?;
        self.faults.scale(&mut self.cluster, now_ms);
        if let Some(panics) = &mut self.panics {
            panics.act(&mut self.cluster, now_ms, now_ms > self.plan.safety_ms);
        }
        self.clients.act(&mut self.cluster, &self.history, now_ms);
        if self.steps.is_multiple_of(STATUS_EVERY) {
            self.check_status()?;
        }
        if self.steps.is_multiple_of(INSPECT_EVERY) {
            self.inspect()?;
        }
        if self.plan.has_pump && self.steps.is_multiple_of(PUMP_EVERY) {
            self.pump();
        }
        Ok(())
    }

    fn observe(&mut self) -> Result<(), Violation> {
        let seen_at = Timestamp::from_millis(WALL_EPOCH_MS + self.cluster.now_ms());
        for observation in simulation::take_observations() {
            match observation {
                Observation::Applied {
                    node,
                    partition,
                    index,
                    entry,
                    hash,
                } => {
                    let position = (node, partition, index);
                    let committed = self.history.applied(seen_at, position, entry.clone(), hash);
                    let committed = committed.map_err(|detail| Violation {
                        invariant: "replicas_agree",
                        detail,
                    })?;
                    if let Some(committed) = committed {
                        self.check(&RunEvent::Committed(&committed))?;
                    }
                    let entry = entry.as_deref();
                    self.check(&RunEvent::Applied {
                        node,
                        partition,
                        index,
                        entry,
                        hash,
                    })?;
                }
                Observation::Restored {
                    node,
                    partition,
                    index,
                    hash,
                } => self.check(&RunEvent::Restored {
                    node,
                    partition,
                    index,
                    hash,
                })?,
                // Leave `feed_positions` unchanged: the feed may have continued from another node meanwhile.
                Observation::Opened { node, partition } => {
                    self.check(&RunEvent::Opened { node, partition })?;
                }
                Observation::SwitchedOff { node } => {
                    self.feed_positions.retain(|(other, _), _| *other != node);
                    self.check(&RunEvent::Crashed { node })?;
                }
            }
        }
        Ok(())
    }

    fn handle_stopped_nodes(&mut self, now_ms: u64) -> Result<(), Violation> {
        for (node, stopped) in self.cluster.stopped() {
            let is_expected = match stopped {
                Stopped::Removed => self.faults.was_removal_requested(node),
                _ => self.faults.justifies_stop(node, now_ms),
            };
            let reason = format!("{stopped:?}");
            simulation::trace_note(&format!("stopped {node} {reason}"));
            self.check(&RunEvent::Stopped {
                node,
                reason: &reason,
                is_expected,
            })?;
            let is_permanent = matches!(stopped, Stopped::Damaged(_) | Stopped::Removed);
            self.faults
                .retire(&mut self.cluster, node, is_permanent, now_ms);
        }
        Ok(())
    }

    fn check_status(&mut self) -> Result<(), Violation> {
        for node in self.cluster.node_ids() {
            if let Some(client) = self.cluster.client(node) {
                let status = client.status();
                self.check(&RunEvent::Status {
                    node,
                    status: &status,
                })?;
            }
            if let Some(map) = self.cluster.map_of(node) {
                self.check(&RunEvent::Map { node, map: &map })?;
            }
        }
        Ok(())
    }

    fn inspect(&mut self) -> Result<(), Violation> {
        for node in self.cluster.node_ids() {
            let Some(client) = self.cluster.client(node) else {
                continue;
            };
            for partition in client.local_partitions() {
                let verdict = client
                    .inspect(partition, grid_core::PartitionState::check_invariants)
                    .unwrap_or(Ok(()));
                self.check(&RunEvent::Inspected {
                    node,
                    partition,
                    verdict,
                })?;
            }
        }
        Ok(())
    }

    /// Sends each leader the position of its own node's feed as a checkpoint, as the data pump would.
    fn pump(&mut self) {
        for node in self.cluster.node_ids() {
            let Some(client) = self.cluster.client(node) else {
                continue;
            };
            for replica in client.status().replicas {
                let delivered = self.feed_positions.get(&(node, replica.partition)).copied();
                if replica.role == ReplicaRole::Leader
                    && let Some(upto) = delivered
                {
                    let request = Request {
                        request_id: PUMP_FIRST_REQUEST_ID + self.steps,
                        partition: replica.partition,
                        operation: Operation::Pumped(upto),
                    };
                    self.cluster.submit(node, request);
                }
            }
        }
    }

    /// Describes why the membership has not converged yet, if it has not.
    fn unsettled_members(&self) -> Option<String> {
        let Some(map) = self.cluster.latest_map() else {
            return Some("the grid is not founded".to_owned());
        };
        if let Some((partition, group)) = map.moving() {
            return Some(format!("partition {partition} is being moved: {group:?}"));
        }
        let eligible = map.eligible();
        let copies = eligible.len().min(map.replicas as usize);
        for (partition, group) in &map.groups {
            let placed = group.replicas.iter().filter(|node| eligible.contains(node));
            // Replicas stay on a permanently failed node unless its removal is requested.
            if placed.count() != copies || group.replicas.len() != copies {
                return Some(format!("partition {partition} is not in place: {group:?}"));
            }
        }
        let up = self.cluster.up();
        up.into_iter()
            .find_map(|node| self.unsettled_node(node, &map))
    }

    fn unsettled_node(&self, node: u64, map: &ClusterMap) -> Option<String> {
        let Some(client) = self.cluster.client(node) else {
            return Some(format!("node {node} has not started"));
        };
        let epoch = self.cluster.map_of(node).map_or(0, |map| map.epoch);
        if epoch != map.epoch {
            return Some(format!("node {node} has the map of epoch {epoch}"));
        }
        let unreachable = client.status().unreachable;
        let is_member = |node: u64| map.members().any(|(member, _)| member == node);
        if let Some(gone) = unreachable
            .into_iter()
            .find(|unreachable| !is_member(*unreachable))
        {
            return Some(format!(
                "node {node} looks for node {gone}, which is no member"
            ));
        }
        let held: Vec<PartitionId> = client.local_partitions().collect();
        let groups = map.groups.iter().filter(|(partition, group)| {
            **partition != META && group.holders().any(|holder| holder == node)
        });
        let wanted: Vec<PartitionId> = groups.map(|(partition, _)| *partition).collect();
        (held != wanted).then(|| format!("node {node} holds {held:?} and should {wanted:?}"))
    }

    /// Describes why the cluster has not converged yet, if it has not.
    fn unsettled(&self) -> Option<String> {
        if let Some(problem) = self
            .unsettled_members()
            .or_else(|| self.faults.unsettled_scaling(&self.cluster))
        {
            return Some(problem);
        }
        for (partition, log) in self.history.logs() {
            let waiting = log.state().post().messages().waiting();
            if waiting > 0 {
                return Some(format!("{waiting} messages of partition {partition} wait"));
            }
            let jobs = log.state().post().outbox().len();
            if jobs > 0 {
                return Some(format!("{jobs} outbox jobs of partition {partition} wait"));
            }
            if log
                .state()
                .next_deadline()
                .is_some_and(|at| at <= log.state().clock())
            {
                return Some(format!("partition {partition} has overdue deadlines"));
            }
            let last = log.last_index();
            let mut has_leader = false;
            for node in self.cluster.up() {
                let Some(client) = self.cluster.client(node) else {
                    return Some(format!("node {node} has not started"));
                };
                let status = client.status();
                let found = status.replicas.iter().find(|r| r.partition == *partition);
                let Some(replica) = found else {
                    continue;
                };
                has_leader |= replica.role == ReplicaRole::Leader;
                let delivered = self
                    .feed_positions
                    .get(&(node, *partition))
                    .copied()
                    .unwrap_or(0);
                if replica.applied_index != last || delivered != last || replica.halt.is_some() {
                    return Some(format!(
                        "partition {partition} is at {last}, its feed on node {node} at {delivered}, the replica {replica:?}"
                    ));
                }
            }
            if !has_leader {
                return Some(format!("partition {partition} has no leader"));
            }
        }
        self.clients.unsettled_unit(&self.history)
    }

    fn settle(&mut self) -> Result<(), Violation> {
        self.check_status()?;
        self.inspect()?;
        let mut replicas = Vec::new();
        for node in self.cluster.up() {
            let Some(client) = self.cluster.client(node) else {
                continue;
            };
            for partition in client.local_partitions() {
                let view = client.inspect(partition, grid_core::PartitionState::view);
                let digest = view.and_then(|view| {
                    Some((view.applied_index(), view.hash(), view.digest().ok()?))
                });
                if let Some((index, hash, digest)) = digest {
                    replicas.push(ReplicaState {
                        node,
                        partition,
                        index,
                        hash,
                        digest,
                    });
                }
            }
        }
        self.check(&RunEvent::Settled {
            replicas: &replicas,
        })
    }
}

fn not_converged(detail: String) -> Violation {
    Violation {
        invariant: "converges",
        detail,
    }
}
