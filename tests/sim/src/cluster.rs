//! The simulated nodes and network, with the controls that inject faults.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use app_rules::Unit;
use grid::elastic::ScaleStatus;
use grid::simulation::{self, CrashLoss, DiskFaults};
use grid::{ClusterMap, GridClient, ReplicaRole};

use crate::node::{self, Shared, Stopped, host_name};
use crate::plan::Plan;
use crate::provider::Provider;
use crate::requests::{FeedBatch, Request, RequestId, Response};

/// The length of a simulation step, in milliseconds.
pub(crate) const STEP_MS: u64 = 2;
/// The highest message latency without faults.
const LATENCY_MAX: Duration = Duration::from_millis(6);
const LATENCY_MIN: Duration = Duration::from_millis(1);

/// The fixed latency of a link after its delay fault has ended.
const LATENCY_USUAL: Duration = Duration::from_millis(2);

/// The size of WAL segments in a run with a deployed unit, whose entries carry modules.
const UNIT_SEGMENT_BYTES: u64 = 4 << 20;

pub(crate) struct Cluster<'a> {
    plan: Plan,
    sim: turmoil::Sim<'a>,
    nodes: BTreeMap<u64, Rc<RefCell<Shared>>>,
    up: BTreeSet<u64>,
    /// Requests handed to each node and not yet answered.
    in_flight: BTreeMap<u64, BTreeSet<RequestId>>,
    lost: Vec<(RequestId, Response)>,
    provider: Rc<RefCell<Provider>>,
}

impl Cluster<'_> {
    pub(crate) fn start(plan: &Plan) -> Self {
        simulation::begin(plan.seed);
        if plan.unit.is_some() {
            simulation::set_segment_bytes(UNIT_SEGMENT_BYTES);
        }
        let sim = turmoil::Builder::new()
            .rng_seed(plan.seed)
            .tick_duration(Duration::from_millis(STEP_MS))
            .simulation_duration(Duration::from_secs(100_000))
            .min_message_latency(LATENCY_MIN)
            .max_message_latency(LATENCY_MAX)
            .tcp_capacity(1 << 16)
            .build();
        let mut cluster = Self {
            plan: plan.clone(),
            sim,
            nodes: BTreeMap::new(),
            up: BTreeSet::new(),
            in_flight: BTreeMap::new(),
            lost: Vec::new(),
            provider: Rc::default(),
        };
        for node in 1..=plan.nodes {
            cluster.add(node);
        }
        cluster
    }

    /// Starts a new node. A node that is not a founding member asks the founders to join.
    pub(crate) fn add(&mut self, node: u64) {
        simulation::trace_note(&format!("add {node}"));
        if self.plan.nodes == 1 {
            // A sole founder needs the later nodes as seeds, or it would found a second grid after losing its disk.
            for shared in self.nodes.values() {
                shared.borrow_mut().seeds.push(node::address(node));
            }
        }
        let shared = Rc::new(RefCell::new(Shared {
            provider: Rc::clone(&self.provider),
            ..Shared::default()
        }));
        let (plan, host_state) = (self.plan.clone(), Rc::clone(&shared));
        self.sim.host(host_name(node), move || {
            node::run(plan.clone(), node, Rc::clone(&host_state))
        });
        self.nodes.insert(node, shared);
        self.up.insert(node);
    }

    /// The records of the payment provider, which all nodes share.
    pub(crate) fn provider(&self) -> Rc<RefCell<Provider>> {
        Rc::clone(&self.provider)
    }

    /// Advances the simulation by [`STEP_MS`].
    pub(crate) fn step(&mut self) -> Result<(), String> {
        self.sim
            .step()
            .map(|_| ())
            .map_err(|error| format!("a node's software ended: {error}"))
    }

    /// The simulated time since the beginning.
    pub(crate) fn now_ms(&self) -> u64 {
        self.sim.elapsed().as_millis() as u64
    }

    /// The latest cluster map that a running node has.
    pub(crate) fn latest_map(&self) -> Option<Arc<ClusterMap>> {
        let maps = self.nodes.keys().filter_map(|node| self.map_of(*node));
        maps.max_by_key(|map| map.epoch)
    }

    /// A node's copy of the cluster map, if the node is running.
    pub(crate) fn map_of(&self, node: u64) -> Option<Arc<ClusterMap>> {
        self.client(node)?.cluster_map().borrow().clone()
    }

    /// The running nodes that believe they lead a partition.
    pub(crate) fn leaders(&self) -> Vec<u64> {
        let leads = |node: &u64| {
            let status = self.client(*node).map(|client| client.status());
            let replicas = status.into_iter().flat_map(|status| status.replicas);
            replicas
                .into_iter()
                .any(|replica| replica.role == ReplicaRole::Leader)
        };
        self.up.iter().copied().filter(leads).collect()
    }

    pub(crate) fn node_ids(&self) -> Vec<u64> {
        self.nodes.keys().copied().collect()
    }

    pub(crate) fn up(&self) -> Vec<u64> {
        self.up.iter().copied().collect()
    }

    /// The handle of a node that has started.
    pub(crate) fn client(&self, node: u64) -> Option<GridClient<Unit>> {
        self.nodes.get(&node)?.borrow().client.clone()
    }

    /// Submits a request to a node; `false` if the node is not running.
    pub(crate) fn submit(&mut self, node: u64, request: Request) -> bool {
        let Some(shared) = self.nodes.get(&node) else {
            return false;
        };
        let mut shared = shared.borrow_mut();
        if shared.client.is_none() {
            return false;
        }
        self.in_flight
            .entry(node)
            .or_default()
            .insert(request.request_id);
        shared.inbox.push_back(request);
        true
    }

    /// The results of requests since the last call.
    pub(crate) fn take_results(&mut self) -> Vec<(RequestId, Response)> {
        let mut results = std::mem::take(&mut self.lost);
        for (node, shared) in &self.nodes {
            for (request_id, result) in std::mem::take(&mut shared.borrow_mut().results) {
                if let Some(in_flight) = self.in_flight.get_mut(node) {
                    in_flight.remove(&request_id);
                }
                results.push((request_id, result));
            }
        }
        results
    }

    /// The batches that the nodes' change feeds delivered since the last call.
    pub(crate) fn take_feed_batches(&mut self) -> Vec<(u64, FeedBatch)> {
        let take = |(node, shared): (&u64, &Rc<RefCell<Shared>>)| {
            let batches = std::mem::take(&mut shared.borrow_mut().feed_batches);
            batches
                .into_iter()
                .map(|batch| (*node, batch))
                .collect::<Vec<_>>()
        };
        self.nodes.iter().flat_map(take).collect()
    }

    /// The autoscaler's states that the nodes returned since the last call.
    pub(crate) fn take_scale_statuses(&mut self) -> Vec<ScaleStatus> {
        let nodes = self.nodes.values();
        nodes
            .flat_map(|shared| std::mem::take(&mut shared.borrow_mut().scale_statuses))
            .collect()
    }

    /// Nodes that stopped by themselves, and why.
    pub(crate) fn stopped(&self) -> Vec<(u64, Stopped)> {
        let stopped = |(node, shared): (&u64, &Rc<RefCell<Shared>>)| {
            Some((*node, shared.borrow().stopped.clone()?))
        };
        self.nodes.iter().filter_map(stopped).collect()
    }

    /// Powers a node off. `loss` decides how much unsynced data is lost.
    pub(crate) fn crash(&mut self, node: u64, loss: CrashLoss) {
        if !self.up.remove(&node) {
            return;
        }
        simulation::trace_note(&format!("crash {node} {loss:?}"));
        // Crash the disk first, so that writes from the node's destructors do not reach it.
        simulation::crash_disk(node, loss);
        self.sim.crash(host_name(node));
        if let Some(shared) = self.nodes.get(&node) {
            let mut shared = shared.borrow_mut();
            // Results and feed batches that the node produced before the crash are still delivered.
            shared.client = None;
            shared.stopped = None;
            shared.inbox.clear();
            let results = &shared.results;
            if let Some(in_flight) = self.in_flight.get_mut(&node) {
                for (request_id, _) in results {
                    in_flight.remove(request_id);
                }
                let lost = std::mem::take(in_flight);
                self.lost.extend(
                    lost.into_iter()
                        .map(|request_id| (request_id, Response::NodeStopped)),
                );
            }
        }
    }

    /// Restarts a node and clears its disk faults.
    pub(crate) fn restart(&mut self, node: u64) {
        if self.up.insert(node) {
            simulation::trace_note(&format!("restart {node}"));
            simulation::disk_faults(node, DiskFaults::default());
            self.sim.bounce(host_name(node));
        }
    }

    /// Cuts the link between two nodes in one direction.
    pub(crate) fn cut(&mut self, from: u64, to: u64) {
        simulation::trace_note(&format!("cut {from} {to}"));
        self.sim.partition_oneway(host_name(from), host_name(to));
    }

    /// Restores a link that was cut.
    pub(crate) fn heal(&mut self, from: u64, to: u64) {
        simulation::trace_note(&format!("mend {from} {to}"));
        self.sim.repair_oneway(host_name(from), host_name(to));
    }

    /// Sets the latency between two nodes; `None` restores the default.
    pub(crate) fn delay(&mut self, a: u64, b: u64, delay: Option<Duration>) {
        simulation::trace_note(&format!("delay {a} {b} {delay:?}"));
        let (a, b) = (host_name(a), host_name(b));
        self.sim
            .set_link_latency(a, b, delay.unwrap_or(LATENCY_USUAL));
    }

    /// Gives each message between two nodes a random latency of up to `latency_max`, which reorders them; `None` restores the default.
    /// Also ends any delay on the link, because its minimum latency could exceed the new maximum.
    pub(crate) fn jitter(&mut self, a: u64, b: u64, latency_max: Option<Duration>) {
        simulation::trace_note(&format!("jitter {a} {b} {latency_max:?}"));
        let (a, b) = (host_name(a), host_name(b));
        let latency_max = latency_max.unwrap_or(LATENCY_MAX);
        self.sim.set_link_latency(a.clone(), b.clone(), LATENCY_MIN);
        self.sim.set_link_max_message_latency(a, b, latency_max);
    }

    /// Holds back all messages between two nodes.
    pub(crate) fn hold(&mut self, a: u64, b: u64) {
        simulation::trace_note(&format!("hold {a} {b}"));
        self.sim.hold(host_name(a), host_name(b));
    }

    /// Delivers the held messages at once.
    pub(crate) fn release(&mut self, a: u64, b: u64) {
        simulation::trace_note(&format!("release {a} {b}"));
        self.sim.release(host_name(a), host_name(b));
    }
}
