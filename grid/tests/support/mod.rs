//! A minimal space for tests, and clusters of nodes in one process.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use grid::{CommandRequest, GridClient, GridNode, META, NodeOptions, StartError};
use grid_config::{ClusterSettings, NodeSettings};
use grid_core::{
    ApplyContext, CodecError, IdempotencyKey, Part, PartitionId, Slot, Space, SpaceView, Timestamp,
    codec,
};

/// A space that sums numbers, immediately or at a deadline. From feature level 2 on, which build 2 supports, every number
/// counts double.
#[derive(Debug, Default, Clone)]
pub(crate) struct Sum<const BUILD: u16 = 1> {
    total: u64,
    later: BTreeMap<Timestamp, u64>,
    /// A query stays incomplete, and continues in further parts, until the total reaches this value.
    answered_from: u64,
    /// Makes snapshots large.
    ballast: String,
}

#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub(crate) enum Command {
    Add(u64),
    AddAfter {
        wait_ms: u64,
        number: u64,
    },
    /// Violates the purity of apply: the first replica to apply this command adds one extra.
    AddImpurely(u64),
    /// Adds nothing, and makes the log longer.
    Fill(String),
    /// From now on, a query is answered in parts until the total reaches this value.
    AnswerFrom(u64),
    /// Sets the size of the state, in bytes.
    Grow(usize),
    /// Reports so many steps of work.
    Work(u64),
}

/// How many more times adding a number, or restoring a snapshot with that total, panics. Each test has its own numbers.
static PANICS: parking_lot::Mutex<BTreeMap<u64, u32>> = parking_lot::Mutex::new(BTreeMap::new());

pub(crate) fn set_panics(number: u64, times: u32) {
    PANICS.lock().insert(number, times);
}

pub(crate) fn panics_left(number: u64) -> u32 {
    PANICS.lock()[&number]
}

fn panic_if_set(number: u64) {
    if let Some(left @ 1..) = PANICS.lock().get_mut(&number) {
        *left -= 1;
        panic!("a planted bug");
    }
}

/// Whether [`Command::AddImpurely`] has already been applied by one replica, the one that diverges.
static WAS_IMPURE: AtomicBool = AtomicBool::new(false);

impl<const BUILD: u16> SpaceView for Sum<BUILD> {
    fn slots(&self) -> Vec<Slot> {
        Slot::new(0).into_iter().collect()
    }

    fn encode_slot(&self, _slot: Slot, out: &mut Vec<u8>) -> Result<(), CodecError> {
        codec::encode_into(
            &(self.total, &self.later, self.answered_from, &self.ballast),
            out,
        )
    }
}

impl<const BUILD: u16> Space for Sum<BUILD> {
    const RULES: u16 = BUILD;

    type Command = Command;
    type Reply = u64;
    type Change = u64;
    type Query = ();
    type Answer = u64;
    type View = Self;

    fn apply(&mut self, context: &mut ApplyContext<'_, u64>, command: Command) -> u64 {
        match command {
            Command::Add(number) => {
                let counted = number * u64::from(context.feature_level());
                self.total += counted;
                context.emit(counted);
                panic_if_set(number);
            }
            Command::AddImpurely(number) => {
                let first = !WAS_IMPURE.swap(true, Ordering::SeqCst);
                self.total += number + u64::from(first);
            }
            Command::Fill(_) => {}
            Command::Grow(bytes) => self.ballast = "x".repeat(bytes),
            Command::Work(steps) => context.spend(steps),
            Command::AnswerFrom(total) => self.answered_from = total,
            Command::AddAfter { wait_ms, number } => {
                self.later.insert(context.now() + wait_ms, number);
            }
        }
        self.total
    }

    fn next_deadline(&self) -> Option<Timestamp> {
        self.later.keys().next().copied()
    }

    fn fire_due(&mut self, context: &mut ApplyContext<'_, u64>, limit: usize) {
        for _ in 0..limit {
            match self.later.first_entry() {
                Some(entry) if *entry.key() <= context.now() => {
                    let number = entry.remove();
                    self.total += number;
                    context.emit(number);
                }
                _ => return,
            }
        }
    }

    fn query(&self, (): &()) -> u64 {
        self.total
    }

    fn query_part(&self, (): &(), _: Option<Part<u64>>) -> Part<u64> {
        Part {
            answer: self.total,
            looked_upto: (self.total < self.answered_from).then_some(0),
        }
    }

    fn view(&self) -> Self {
        self.clone()
    }

    fn restore_slot(&mut self, _slot: Slot, bytes: &[u8]) -> Result<(), CodecError> {
        (self.total, self.later, self.answered_from, self.ballast) = codec::decode(bytes)?;
        panic_if_set(self.total);
        Ok(())
    }

    fn check_invariants(&self) -> Result<(), String> {
        Ok(())
    }
}

/// Nodes in one process, each with its own directory and sockets.
pub(crate) struct Cluster {
    directory: tempfile::TempDir,
    /// The addresses of the founding nodes.
    first: BTreeMap<u64, String>,
    addresses: BTreeMap<u64, String>,
    pub(crate) nodes: BTreeMap<u64, GridNode<Sum>>,
    pub(crate) partitions: u32,
    pub(crate) settings: NodeSettings,
    /// Whether the log is kept for a pump.
    keep_for_pump: bool,
}

fn listen() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").expect("a free port")
}

fn address(listener: &TcpListener) -> String {
    listener.local_addr().expect("bound").to_string()
}

impl Cluster {
    /// Starts `count` nodes.
    pub(crate) async fn start(count: u64, partitions: u32, settings: NodeSettings) -> Self {
        Self::start_for(count, partitions, settings, false).await
    }

    /// Starts `count` nodes that keep their logs for a pump.
    pub(crate) async fn start_for_pump(
        count: u64,
        partitions: u32,
        settings: NodeSettings,
    ) -> Self {
        Self::start_for(count, partitions, settings, true).await
    }

    async fn start_for(
        count: u64,
        partitions: u32,
        settings: NodeSettings,
        keep_for_pump: bool,
    ) -> Self {
        let listeners: BTreeMap<u64, TcpListener> =
            (1..=count).map(|node| (node, listen())).collect();
        let addresses: BTreeMap<u64, String> = listeners
            .iter()
            .map(|(node, listener)| (*node, address(listener)))
            .collect();
        let directory = tempfile::tempdir().expect("temporary directory");
        let nodes = BTreeMap::new();
        let mut cluster = Self {
            directory,
            first: addresses.clone(),
            addresses,
            nodes,
            partitions,
            settings,
            keep_for_pump,
        };
        for (node, listener) in listeners {
            cluster.start_on(node, listener).await;
        }
        cluster
    }

    /// Waits until every node has its replicas.
    pub(crate) async fn founded(&self) {
        for node in self.nodes.values() {
            let client = node.client();
            let mut map = client.cluster_map();
            let known = map.wait_for(Option::is_some).await.expect("the node runs");
            let groups = known.as_ref().expect("waited for").groups.clone();
            drop(known);
            let held = groups.iter().filter(|(partition, group)| {
                **partition != META && group.replicas.contains(&client.node_id())
            });
            let held = held.count();
            until("its replicas are open", || {
                client.local_partitions().count() == held
            })
            .await;
        }
    }

    /// Starts a further node, which joins through the first ones.
    pub(crate) async fn join(&mut self, node: u64) {
        let listener = listen();
        self.addresses.insert(node, address(&listener));
        self.start_on(node, listener).await;
    }

    /// A node's data directory.
    pub(crate) fn directory(&self, node: u64) -> PathBuf {
        self.directory.path().join(format!("node-{node}"))
    }

    async fn start_on(&mut self, node: u64, listener: TcpListener) {
        let started = self.try_start_on(node, listener).await;
        self.nodes.insert(node, started.expect("started"));
    }

    async fn try_start_on<const BUILD: u16>(
        &self,
        node: u64,
        listener: TcpListener,
    ) -> Result<GridNode<Sum<BUILD>>, StartError> {
        // A sole founder needs the later nodes as seeds; otherwise it would found a new grid after losing its disk.
        let is_alone = self.first.len() == 1 && self.first.contains_key(&node);
        let others = self.addresses.iter().filter(|(other, _)| **other != node);
        let seeds = others
            .filter(|_| is_alone)
            .map(|(_, address)| address.clone());
        let started = GridNode::start(NodeOptions {
            grid_id: 7,
            node_id: node,
            members: self.first.clone(),
            seeds: seeds.collect(),
            peer_address: None,
            gateway_address: String::new(),
            listener,
            cluster: ClusterSettings {
                partitions: self.partitions,
                ..ClusterSettings::default()
            },
            settings: NodeSettings {
                data_dir: self.directory(node),
                ..self.settings.clone()
            },
            keep_for_pump: self.keep_for_pump,
        });
        started.await
    }

    /// Starts a second node with an ID that is already in use, in its own directory.
    pub(crate) async fn start_duplicate(&self, node: u64) -> Self {
        let mut other = Self {
            directory: tempfile::tempdir().expect("temporary directory"),
            first: self.first.clone(),
            addresses: BTreeMap::new(),
            nodes: BTreeMap::new(),
            partitions: self.partitions,
            settings: self.settings.clone(),
            keep_for_pump: self.keep_for_pump,
        };
        other.start_on(node, listen()).await;
        other
    }

    /// Tries to start a node again at its old address.
    pub(crate) async fn try_restart<const BUILD: u16>(
        &self,
        node: u64,
    ) -> Result<GridNode<Sum<BUILD>>, StartError> {
        let listener = TcpListener::bind(&self.addresses[&node]).expect("its port is free again");
        self.try_start_on(node, listener).await
    }

    /// Starts a node again at its old address.
    pub(crate) async fn restart(&mut self, node: u64) {
        let address = &self.addresses[&node];
        let listener = TcpListener::bind(address).expect("its port is free again");
        self.start_on(node, listener).await;
    }

    /// Shuts a node down and waits until it has stopped.
    pub(crate) async fn stop(&mut self, node: u64) {
        let stopped = self.nodes.remove(&node).expect("the node runs");
        stopped.shutdown().await;
    }

    /// A client on a node.
    pub(crate) fn client(&self, node: u64) -> GridClient<Sum> {
        self.nodes[&node].client()
    }
}

/// Polls until `condition` holds. Panics with `expectation` on timeout.
pub(crate) async fn until(expectation: &str, condition: impl Fn() -> bool) {
    let wait = async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    let waited = tokio::time::timeout_at(far_deadline().into(), wait).await;
    assert!(waited.is_ok(), "{expectation}");
}

/// A deadline far beyond what any test takes when it passes.
pub(crate) fn far_deadline() -> Instant {
    Instant::now() + Duration::from_secs(90)
}

/// Wraps a command in a request with the idempotency key `key`.
pub(crate) fn request(key: u128, command: Command) -> CommandRequest<Command> {
    CommandRequest {
        key: IdempotencyKey(key),
        fingerprint: 0,
        command,
    }
}

/// The only partition of small clusters.
pub(crate) const P0: PartitionId = PartitionId(0);
