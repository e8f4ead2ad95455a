//! The simulated world: every node's disk and clock, the source of randomness, and the recorded observations.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use grid_core::{PartitionId, StateHash};
use parking_lot::Mutex;
use tokio::runtime::{Handle, Id};

use super::disk::{CrashLoss, Disk, DiskFaults};
use crate::platform::{MemoryReading, Uptime};

/// The wall clock time at which every simulation starts: 2026-01-01.
pub const WALL_EPOCH_MS: u64 = 1_767_225_600_000;

/// An event on a node or one of its replicas, recorded for the simulation's checks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Observation {
    /// A replica applied an entry.
    Applied {
        /// The node that holds the replica.
        node: u64,
        /// The replica's partition.
        partition: PartitionId,
        /// The entry's log index.
        index: u64,
        /// The entry's bytes; `None` for one that carries nothing for the space.
        entry: Option<Vec<u8>>,
        /// The state hash after the entry.
        hash: StateHash,
    },
    /// A replica reached an index without applying the preceding entries: at startup, or from a peer's snapshot.
    Restored {
        /// The node that holds the replica.
        node: u64,
        /// The replica's partition.
        partition: PartitionId,
        /// The log index that the replica reached.
        index: u64,
        /// The state hash at that index.
        hash: StateHash,
    },
    /// A replica was opened, either new or from the node's files.
    Opened {
        /// The node that holds the replica.
        node: u64,
        /// The replica's partition.
        partition: PartitionId,
    },
    /// A node's power was cut.
    SwitchedOff {
        /// The node's ID.
        node: u64,
    },
}

#[derive(Default)]
struct Node {
    disk: Arc<Mutex<Disk>>,
    copy: Option<Disk>,
    wall_skew_ms: i64,
    power_cuts: u64,
    memory_percent: u64,
}

#[derive(Default)]
struct World {
    random: u64,
    nodes: BTreeMap<u64, Node>,
    runtimes: Vec<(Id, u64)>,
    observations: Vec<Observation>,
    trace: u64,
    lines: Option<Vec<String>>,
    planted: Option<String>,
    segment_bytes: Option<u64>,
}

thread_local! {
    static WORLD: RefCell<World> = RefCell::default();
}

fn with<T>(use_it: impl FnOnce(&mut World) -> T) -> T {
    WORLD.with_borrow_mut(use_it)
}

/// SplitMix64.
fn next(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let z = (*state ^ (*state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

/// Starts a simulation on this thread. Resets all state except the planted bug and the in-memory trace, if one was requested.
pub fn begin(seed: u64) {
    with(|world| {
        *world = World {
            random: seed,
            trace: 0xcbf2_9ce4_8422_2325,
            lines: world.lines.take(),
            planted: world.planted.take(),
            ..World::default()
        }
    });
}

/// Sets the size of WAL segments for this run. A log entry may take half of a segment.
pub fn set_segment_bytes(bytes: u64) {
    with(|world| world.segment_bytes = Some(bytes));
}

/// Small by default, so that a simulated log rotates often.
pub(crate) fn segment_bytes() -> u64 {
    with(|world| world.segment_bytes).unwrap_or(256 << 10)
}

/// Returns the next value of the seeded random number generator that all nodes share.
pub fn draw() -> u64 {
    with(|world| next(&mut world.random))
}

/// Assigns the current tokio runtime to a node, and switches the node's machine on.
pub fn enter(node: u64) {
    let id = Handle::current().id();
    with(|world| {
        world.runtimes.retain(|(_, known)| *known != node);
        world.runtimes.push((id, node));
        world.nodes.entry(node).or_default().disk.lock().is_on = true;
    });
}

/// The node that owns the current tokio runtime.
fn current_node() -> Option<u64> {
    let id = Handle::try_current().ok()?.id();
    with(|world| {
        let found = world.runtimes.iter().find(|(known, _)| *known == id);
        found.map(|(_, node)| *node)
    })
}

fn disk(node: u64) -> Arc<Mutex<Disk>> {
    with(|world| Arc::clone(&world.nodes.entry(node).or_default().disk))
}

/// The disk that a path `/node-N/…` is on.
pub(super) fn disk_of(path: &Path) -> io::Result<Arc<Mutex<Disk>>> {
    let first = path
        .components()
        .find_map(|component| match component {
            Component::Normal(name) => name.to_str(),
            _ => None,
        })
        .and_then(|name| name.strip_prefix("node-")?.parse().ok());
    let node = first
        .ok_or_else(|| io::Error::other(format!("{} is on no simulated disk", path.display())))?;
    Ok(disk(node))
}

/// Replaces the faults injected into a node's disk.
pub fn disk_faults(node: u64, faults: DiskFaults) {
    disk(node).lock().faults = faults;
}

/// Cuts a node's power. The caller must then crash the node's host, and call [`enter`] when the host restarts.
pub fn crash_disk(node: u64, loss: CrashLoss) {
    note_off(node);
    with(|world| world.nodes.entry(node).or_default().power_cuts += 1);
    disk(node).lock().crash(loss, draw);
}

/// Records that a node is off, in order with its earlier observations.
fn note_off(node: u64) {
    with(|world| world.observations.push(Observation::SwitchedOff { node }));
}

/// Empties a node's disk.
pub fn wipe_disk(node: u64) {
    *disk(node).lock() = Disk::default();
}

/// Keeps a copy of the disk of a node that is off.
pub fn copy_disk(node: u64) {
    let copy = disk(node).lock().copy();
    with(|world| world.nodes.entry(node).or_default().copy = Some(copy));
}

/// Replaces the disk of a node that is off with the copy saved by [`copy_disk`].
pub fn put_back_disk(node: u64) {
    let copy = with(|world| world.nodes.entry(node).or_default().copy.take());
    if let Some(copy) = copy {
        *disk(node).lock() = copy;
    }
}

/// Flips a bit in one of a node's files with this extension. Returns the path and the offset, or `None` if no file is suitable.
pub fn corrupt_disk(node: u64, extension: &str) -> Option<(PathBuf, u64)> {
    disk(node).lock().flip_bit(extension, draw)
}

/// How long a sync of this node's log takes.
pub(crate) fn sync_delay(path: &Path) -> Duration {
    let delay_ms = disk_of(path).map_or(0, |disk| disk.lock().faults.sync_delay_ms);
    Duration::from_millis(delay_ms)
}

/// Sets how far a node's wall clock is from the true time.
pub fn set_wall_skew(node: u64, skew_ms: i64) {
    with(|world| world.nodes.entry(node).or_default().wall_skew_ms = skew_ms);
}

/// Sets how much of its memory a node uses, whatever its state.
pub fn set_memory_percent(node: u64, percent: u64) {
    with(|world| world.nodes.entry(node).or_default().memory_percent = percent);
}

pub(crate) fn read_memory(_setting_bytes: u64) -> MemoryReading {
    let percent =
        current_node().and_then(|node| with(|world| Some(world.nodes.get(&node)?.memory_percent)));
    let bytes = MemoryReading::UNLIMITED / 100 * percent.unwrap_or(0);
    MemoryReading {
        allocated_bytes: bytes,
        charged_bytes: bytes,
        limit_bytes: MemoryReading::UNLIMITED,
        source: "machine",
    }
}

/// Milliseconds since the Unix epoch, as the current node sees it.
pub(crate) fn wall_clock_ms() -> u64 {
    let elapsed = turmoil::sim_elapsed().unwrap_or_default();
    let true_ms = WALL_EPOCH_MS + elapsed.as_millis() as u64;
    let skew_ms = current_node().map_or(0, |node| {
        with(|world| world.nodes.get(&node).map_or(0, |node| node.wall_skew_ms))
    });
    true_ms.saturating_add_signed(skew_ms)
}

/// The uptime of the current node's machine. Each node has its own machine, which gets a new boot ID after a power cut.
pub(crate) fn uptime() -> Uptime {
    let elapsed = turmoil::sim_elapsed().unwrap_or_default();
    let boot = current_node().map(|node| {
        let power_cuts = with(|world| world.nodes.get(&node).map_or(0, |node| node.power_cuts));
        (u128::from(node) << 64) | u128::from(power_cuts)
    });
    Uptime {
        boot,
        ms: elapsed.as_millis() as u64,
    }
}

/// Records that a replica of the current node applied an entry or, if `entry` is `None`, was restored.
pub(crate) fn observe(
    partition: PartitionId,
    index: u64,
    hash: StateHash,
    entry: Option<Option<&[u8]>>,
) {
    let Some(node) = current_node() else {
        return;
    };
    let observation = match entry {
        Some(entry) => Observation::Applied {
            node,
            partition,
            index,
            entry: entry.map(<[u8]>::to_vec),
            hash,
        },
        None => Observation::Restored {
            node,
            partition,
            index,
            hash,
        },
    };
    trace_note(&format!(
        "node {node} partition {partition} at {index} {hash}"
    ));
    with(|world| world.observations.push(observation));
}

/// Records that the current node opened a replica.
pub(crate) fn observe_opened(partition: PartitionId) {
    let Some(node) = current_node() else {
        return;
    };
    trace_note(&format!("node {node} opens partition {partition}"));
    let opened = Observation::Opened { node, partition };
    with(|world| world.observations.push(opened));
}

/// Returns the observations recorded since the last call.
pub fn take_observations() -> Vec<Observation> {
    with(|world| std::mem::take(&mut world.observations))
}

/// Keeps the trace's lines from now on; returns those kept so far.
pub fn trace_to_memory() -> Vec<String> {
    with(|world| world.lines.replace(Vec::new()).unwrap_or_default())
}

/// A hash of everything that happened so far.
#[must_use]
pub fn trace_hash() -> u64 {
    with(|world| world.trace)
}

/// Adds a line to the trace.
pub fn trace_note(line: &str) {
    with(|world| {
        world.add_to_trace(line.as_bytes());
        if let Some(lines) = &mut world.lines {
            let at_ms = turmoil::sim_elapsed().unwrap_or_default().as_millis();
            lines.push(format!("{at_ms} {line}"));
        }
    });
}

pub(super) fn trace_disk(what: &str, path: &Path, offset: u64, bytes: &[u8]) {
    let sum = crc32c::crc32c(bytes);
    let length = bytes.len();
    trace_note(&format!(
        "{what} {} {offset} {length} {sum:08x}",
        path.display()
    ));
}

impl World {
    /// Uses FNV-1a, because the hash only has to differ when the lines differ.
    fn add_to_trace(&mut self, bytes: &[u8]) {
        for byte in bytes.iter().chain(b"\n") {
            self.trace = (self.trace ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }
}

/// Enables a deliberately planted bug by its name.
pub fn plant(bug: &str) {
    with(|world| world.planted = Some(bug.to_owned()));
}

/// Whether the planted bug with this name is enabled.
#[must_use]
pub fn is_planted(bug: &str) -> bool {
    with(|world| world.planted.as_deref() == Some(bug))
}

/// Randomness from the simulation's seed.
pub(crate) mod random {
    use getrandom::Error;

    #[expect(clippy::unnecessary_wraps, reason = "the real implementation can fail")]
    pub(crate) fn fill(bytes: &mut [u8]) -> Result<(), Error> {
        for part in bytes.chunks_mut(8) {
            part.copy_from_slice(&super::draw().to_le_bytes()[..part.len()]);
        }
        Ok(())
    }

    #[expect(clippy::unnecessary_wraps, reason = "the real implementation can fail")]
    pub(crate) fn u64() -> Result<u64, Error> {
        Ok(super::draw())
    }
}
