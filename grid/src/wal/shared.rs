//! State shared by the log's callers, its writer and its helper threads.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::free_space::{FreeSpace, FreeSpaceLevel};
use super::index::Index;
use super::pins::Pins;
use super::record::{self, Kind};
use super::segment::Segment;
use super::spare::SpareState;
use super::sync_times::SyncTimes;
use super::types::WalEntry;
use super::{DurableCallback, WalStats};
use crate::platform::monotonic_now;

/// The approximate memory of a queued operation besides its body.
const OPERATION_OVERHEAD_BYTES: usize = 512;

/// A record queued for the writer.
pub(super) struct Operation {
    pub(super) kind: Kind,
    pub(super) group: u32,
    pub(super) body: Vec<u8>,
    /// The rest of an append's body. The writer copies them straight into its batch.
    pub(super) entries: Vec<WalEntry>,
    /// The operation number that the index assigned to an append. 0 for other kinds.
    pub(super) number: u64,
    pub(super) done: Option<DurableCallback>,
}

impl Operation {
    pub(super) fn new(kind: Kind, group: u32, body: Vec<u8>) -> Self {
        Self {
            kind,
            group,
            body,
            entries: Vec::new(),
            number: 0,
            done: None,
        }
    }

    pub(super) fn body_bytes(&self) -> usize {
        record::body_bytes(&self.body, &self.entries)
    }

    pub(super) fn bytes(&self) -> usize {
        self.body_bytes() + OPERATION_OVERHEAD_BYTES
    }
}

#[derive(Debug)]
pub(super) struct Shared {
    pub(super) index: Mutex<Index>,
    pub(super) segments: Mutex<BTreeMap<u64, Arc<Segment>>>,
    pub(super) pins: Mutex<Pins>,
    /// Committed positions that wait for the next batch.
    pub(super) committed: Mutex<BTreeMap<u32, Bytes>>,
    /// The size of the operations that the writer has not taken yet.
    pub(super) queued_bytes: AtomicUsize,
    pub(super) spares: Arc<SpareState>,
    /// The reason for the log's failure. Once it is set, nothing more is written.
    pub(super) failure: watch::Sender<Option<String>>,
    pub(super) free_space: FreeSpace,
    pub(super) segment_bytes: u64,
    pub(super) times: Mutex<SyncTimes>,
    /// The number of the last record that is synced.
    pub(super) synced_number: AtomicU64,
    /// Set to request a rotation before the active segment is full.
    pub(super) rotation_requested: AtomicBool,
    pub(super) allows_leftovers: AtomicBool,
    /// The newest segment that was found corrupt, or 0 if there is none.
    pub(super) newest_corrupt: AtomicU64,
}

impl Shared {
    pub(super) fn new(
        index: Index,
        segments: BTreeMap<u64, Arc<Segment>>,
        pins: Pins,
        segment_bytes: u64,
    ) -> Self {
        Self {
            index: Mutex::new(index),
            segments: Mutex::new(segments),
            pins: Mutex::new(pins),
            committed: Mutex::default(),
            queued_bytes: AtomicUsize::new(0),
            spares: Arc::default(),
            failure: watch::Sender::new(None),
            free_space: FreeSpace::new(segment_bytes),
            segment_bytes,
            times: Mutex::new(SyncTimes::new(monotonic_now())),
            synced_number: AtomicU64::new(0),
            rotation_requested: AtomicBool::new(false),
            allows_leftovers: AtomicBool::new(false),
            newest_corrupt: AtomicU64::new(0),
        }
    }

    pub(super) fn has_failed(&self) -> bool {
        self.failure.borrow().is_some()
    }

    pub(super) fn free_space_level(&self) -> FreeSpaceLevel {
        self.free_space.level(self.spares.is_ready())
    }

    pub(super) fn stats(&self) -> WalStats {
        let segments = self.segments.lock();
        let mut times = self.times.lock();
        let now = monotonic_now();
        WalStats {
            segments: segments.len() as u64,
            bytes: segments.values().map(|segment| segment.bytes).sum(),
            syncs: times.count,
            last_sync_us: times.last_us,
            slowest_sync_us: times.slowest_us(now),
            usual_sync_us: times.usual_us(now),
            spare_ready: self.spares.is_ready(),
            segment_bytes: self.segment_bytes,
        }
    }
}
