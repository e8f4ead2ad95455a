//! Keeps a node within its memory limit.
//!
//! | share of the limit | effect |
//! |---|---|
//! | 70 % allocated | a warning; replicas move to nodes with room |
//! | 75 % allocated, or 88 % charged | full: the leaders of the node's partitions mark their entries, and the space rejects growth |
//! | 94 % charged | loading a snapshot or replaying the log is given up |
//! | 97 % charged | the largest replica is unloaded |
//!
//! The first two come earlier if a copy of the largest replica would otherwise not fit; see [`MemoryStatus::reserves_copy`].

mod copies;
mod feeds;
pub(crate) mod guard;
mod status;

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::time::{Duration, Instant};

use grid_core::PartitionId;
use parking_lot::Mutex;

use crate::node_id::NodeId;
use crate::platform::{self, MemoryReading, monotonic_now};
pub(crate) use copies::CopyPermit;
pub(crate) use status::CEILING_PERCENT;
pub use status::{MemoryLevel, MemoryStatus};

const CHARGED_LOAD_PERCENT: u64 = 94;
/// A load measures the memory at most this often.
const LOAD_CHECK_PERIOD: Duration = Duration::from_millis(10);
/// A full peer that falls silent counts as full for this long, which covers a restart.
const PEER_REPORT_LIFETIME: Duration = Duration::from_secs(30);
/// See [`MemoryStatus::has_overflowed`].
const OVERFLOW_LIFETIME: Duration = Duration::from_secs(120);
/// The recent changes of all partitions take at most the limit divided by this, and the log's cache half as much.
const CACHE_DIVISOR: u64 = 16;

/// A node's knowledge of its own memory and of its peers'.
#[derive(Debug, Default)]
pub(crate) struct Memory {
    setting_bytes: u64,
    status: Mutex<MemoryStatus>,
    /// The partitions on each full peer, and the time of its report.
    full_peers: Mutex<BTreeMap<NodeId, (Vec<PartitionId>, Instant)>>,
    copies: Mutex<copies::Copies>,
    had_room_at: Mutex<Option<Instant>>,
    overflowed_at: Mutex<Option<Instant>>,
}

impl Memory {
    pub(crate) fn new(setting_bytes: u64, reserves_copy: bool) -> Self {
        let limit_bytes = platform::read_memory(setting_bytes).limit_bytes;
        Self {
            setting_bytes,
            status: Mutex::new(MemoryStatus {
                limit_bytes,
                reserves_copy,
                ..MemoryStatus::default()
            }),
            ..Self::default()
        }
    }

    fn read(&self) -> MemoryReading {
        platform::read_memory(self.setting_bytes)
    }

    /// The guard's latest sample.
    pub(crate) fn status(&self) -> MemoryStatus {
        let has_overflowed = self
            .overflowed_at
            .lock()
            .is_some_and(|at| platform::since(at) < OVERFLOW_LIFETIME);
        MemoryStatus {
            has_overflowed,
            ..self.status.lock().clone()
        }
    }

    /// Limits the size of each of `count` caches, which fill even while memory is full.
    pub(crate) fn cache_bytes(&self, wanted_bytes: usize, count: u32) -> usize {
        let share = self.status.lock().limit_bytes / CACHE_DIVISOR / u64::from(count);
        wanted_bytes.min(usize::try_from(share).unwrap_or(usize::MAX))
    }

    /// An empty list means that the peer has room again.
    pub(crate) fn note_full_peer(&self, peer: NodeId, partitions: Vec<PartitionId>) {
        self.full_peers
            .lock()
            .insert(peer, (partitions, monotonic_now()));
    }

    /// Whether this node or another one with a replica of the partition is full.
    pub(crate) fn is_full_for(&self, partition: PartitionId) -> bool {
        let mut peers = self.full_peers.lock();
        peers.retain(|_, (_, at)| platform::since(*at) < PEER_REPORT_LIFETIME);
        peers.values().any(|(full, _)| full.contains(&partition))
            || self.status.lock().level == MemoryLevel::Full
    }

    /// Call this often while a state is loaded. Blocking.
    ///
    /// # Errors
    /// [`io::ErrorKind::OutOfMemory`]: drop the state.
    pub(crate) fn check_load(&self) -> io::Result<()> {
        if self
            .had_room_at
            .lock()
            .is_some_and(|at| platform::since(at) < LOAD_CHECK_PERIOD)
        {
            return Ok(());
        }
        if self.read().is_exhausted(CHARGED_LOAD_PERCENT) {
            platform::release_memory();
            if self.read().is_exhausted(CHARGED_LOAD_PERCENT) {
                return Err(self.overflow());
            }
        }
        *self.had_room_at.lock() = Some(monotonic_now());
        Ok(())
    }

    /// After an overflow, declines a snapshot unless it would fit even at several times its size. Otherwise a leader would
    /// send it again and again.
    pub(crate) fn check_retry(
        &self,
        partition: PartitionId,
        snapshot_bytes: u64,
    ) -> io::Result<()> {
        let status = self.status();
        let needed =
            status.used_bytes.saturating_sub(status.bytes_of(partition)) + 4 * snapshot_bytes;
        match status.has_overflowed
            && partition != crate::cluster::META
            && needed > status.share(CEILING_PERCENT)
        {
            true => Err(out_of_memory()),
            false => Ok(()),
        }
    }

    fn overflow(&self) -> io::Error {
        *self.overflowed_at.lock() = Some(monotonic_now());
        out_of_memory()
    }
}

fn out_of_memory() -> io::Error {
    io::Error::new(
        io::ErrorKind::OutOfMemory,
        "it does not fit into the node's memory; raise the limit, or add nodes",
    )
}

/// A queue of this capacity is too small to be worth shrinking.
const CAPACITY_MIN: usize = 64;

/// Shrinks a queue that is less than a quarter full, which takes constant amortised time.
pub(crate) fn release_spare_capacity<T>(queue: &mut VecDeque<T>) {
    if queue.len() < queue.capacity() / 4 {
        queue.shrink_to((2 * queue.len()).max(CAPACITY_MIN));
    }
}
