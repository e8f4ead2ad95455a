//! A node's disk: its directory and log, free space, log retention and scrubbing.

mod checkpoints;
mod disk_forecast;
pub(crate) mod disk_guard;
pub(crate) mod files;
pub(crate) mod retention;
pub(crate) mod scrubber;

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::error::StartError;
use crate::health::status::{DiskProblem, ScrubStatus, WalStatus};
use crate::leadership::disk_fitness::FullDiskDetector;
use crate::node::identity::NodeDirectory;
use crate::platform::DiskSpace;
use crate::wal::Wal;
use disk_forecast::DiskForecast;

/// A node's data directory, its WAL, and the health of their disk.
pub(crate) struct Storage {
    pub(crate) directory: NodeDirectory,
    pub(crate) wal: Arc<Wal>,
    /// An operator has accepted the loss of WAL records up to this record number.
    pub(crate) accepted_loss_upto: u64,
    /// The reason why this node's disk makes it unfit to lead, if any.
    pub(crate) problem: Mutex<Option<DiskProblem>>,
    /// The scrubber's progress and findings.
    pub(crate) scrub: Mutex<ScrubStatus>,
    /// The database's checkpoints as this node's pump last saw them, by partition; see [`checkpoints`].
    pub(crate) checkpoints: Mutex<BTreeMap<u32, u64>>,
    /// The disk guard's latest measurement. Asking the file system may block.
    pub(crate) space: Mutex<Option<DiskSpace>>,
    fullness: Mutex<FullDiskDetector>,
    forecast: Mutex<DiskForecast>,
}

impl Storage {
    /// Starts with no disk problem and no scrub findings.
    pub(crate) fn new(directory: NodeDirectory, wal: Arc<Wal>) -> Result<Self, StartError> {
        Ok(Self {
            accepted_loss_upto: directory.accepted_loss_upto()?,
            directory,
            wal,
            problem: Mutex::default(),
            scrub: Mutex::default(),
            checkpoints: Mutex::default(),
            space: Mutex::default(),
            fullness: Mutex::default(),
            forecast: Mutex::default(),
        })
    }

    /// The storage part of the node's status.
    pub(crate) fn status(&self, reserve_bytes: u64) -> WalStatus {
        let wal = self.wal.stats();
        let room = *self.space.lock();
        let usable_bytes = room.map(|room| room.free_bytes.saturating_sub(reserve_bytes));
        WalStatus {
            segments: wal.segments,
            bytes: wal.bytes,
            syncs: wal.syncs,
            last_sync_us: wal.last_sync_us,
            slowest_sync_us: wal.slowest_sync_us,
            pinned_by: self.wal.pinned_by().map(|(_, group)| group),
            writable: self.wal.writable(),
            spare_ready: wal.spare_ready,
            segment_bytes: wal.segment_bytes,
            disk_free_bytes: room.map(|room| room.free_bytes),
            disk_total_bytes: room.map(|room| room.total_bytes),
            disk_reserve_bytes: reserve_bytes,
            disk_full_in_s: usable_bytes.and_then(|bytes| self.forecast.lock().seconds_left(bytes)),
            usual_sync_us: wal.usual_sync_us,
            trouble: *self.problem.lock(),
            scrub: self.scrub.lock().clone(),
        }
    }
}
