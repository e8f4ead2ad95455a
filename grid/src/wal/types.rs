//! Values that the write-ahead log exchanges with its callers: entries, recovery results and statistics.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;

use bytes::Bytes;

/// A callback that runs when an operation is durable or has failed.
pub(crate) type DurableCallback = Box<dyn FnOnce(io::Result<()>) + Send>;

/// A Raft log entry of one group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WalEntry {
    pub(crate) index: u64,
    /// Short metadata: the entry's term and kind.
    pub(crate) meta: Bytes,
    pub(crate) payload: Bytes,
}

/// The state recovered when the log was opened.
#[derive(Debug, Default)]
pub(crate) struct Recovered {
    pub(crate) groups: BTreeMap<u32, RecoveredGroup>,
    pub(crate) torn_tail: Option<TornTail>,
}

/// One group's recovered vote and log positions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RecoveredGroup {
    pub(crate) vote: Option<Bytes>,
    pub(crate) committed: Option<Bytes>,
    /// The index and meta of the last purged entry.
    pub(crate) purged: Option<(u64, Bytes)>,
    /// The log position that the group's replica had reached when this node last forgot the group. Opaque to the WAL.
    pub(crate) floor: Option<Bytes>,
}

impl RecoveredGroup {
    pub(super) fn advance_purged(&mut self, purged: Option<(u64, Bytes)>) {
        let index = |purged: &Option<(u64, Bytes)>| purged.as_ref().map(|(index, _)| *index);
        if index(&purged) > index(&self.purged) {
            self.purged = purged;
        }
    }
}

/// A partial write from a crash, which recovery has removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TornTail {
    pub(crate) file: PathBuf,
    pub(crate) offset: u64,
    /// The length from `offset` to the last non-zero byte.
    pub(crate) bytes: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct WalStats {
    pub(crate) segments: u64,
    pub(crate) bytes: u64,
    pub(crate) syncs: u64,
    pub(crate) last_sync_us: u64,
    /// The maximum over the last ten to twenty seconds.
    pub(crate) slowest_sync_us: u64,
    /// The median of the latest syncs, or `None` if there were too few.
    pub(crate) usual_sync_us: Option<u64>,
    pub(crate) spare_ready: bool,
    pub(crate) segment_bytes: u64,
}
