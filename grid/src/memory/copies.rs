//! Limits the memory of the state copies on which feeds replay the log.

use std::sync::Arc;

use grid_core::PartitionId;

use super::status::CEILING_PERCENT;
use super::{Memory, MemoryStatus};
use crate::feed::ReplayPriority;

/// Concurrent copies may take the node's memory divided by this, or [`BUDGET_BYTES_MIN`].
const BUDGET_DIVISOR: u64 = 5;
const BUDGET_BYTES_MIN: u64 = 64 << 20;

/// The copies that exist on a node.
#[derive(Debug, Default)]
pub(super) struct Copies {
    bytes: u64,
    /// The number of copies at [`ReplayPriority::Normal`].
    urgent: usize,
}

impl Copies {
    fn admit(&self, status: &MemoryStatus, bytes: u64, priority: ReplayPriority) -> bool {
        let fits = status.used_bytes + self.bytes + bytes <= status.share(CEILING_PERCENT);
        let is_in_budget =
            self.bytes + bytes <= BUDGET_BYTES_MIN.max(status.used_bytes / BUDGET_DIVISOR);
        match priority {
            // A client can take a snapshot instead.
            ReplayPriority::Client | ReplayPriority::Never => fits && is_in_budget,
            // One copy may always try, and ends if the memory does run out.
            _ if self.bytes == 0 => true,
            ReplayPriority::Normal => fits && (is_in_budget || self.urgent == 0),
            ReplayPriority::Background => fits && is_in_budget,
        }
    }
}

/// Counts a copy until it is dropped.
#[derive(Debug)]
pub(crate) struct CopyPermit {
    memory: Arc<Memory>,
    bytes: u64,
    is_urgent: bool,
}

impl Drop for CopyPermit {
    fn drop(&mut self) {
        let mut copies = self.memory.copies.lock();
        copies.bytes -= self.bytes;
        copies.urgent -= usize::from(self.is_urgent);
    }
}

impl Memory {
    /// `None` if there is no room for a copy of the replica now.
    pub(crate) fn admit_copy(
        self: &Arc<Self>,
        partition: PartitionId,
        priority: ReplayPriority,
    ) -> Option<CopyPermit> {
        let (status, is_urgent) = (self.status(), priority == ReplayPriority::Normal);
        let bytes = status.bytes_of(partition);
        let mut copies = self.copies.lock();
        copies.admit(&status, bytes, priority).then(|| {
            copies.bytes += bytes;
            copies.urgent += usize::from(is_urgent);
            CopyPermit {
                memory: Arc::clone(self),
                bytes,
                is_urgent,
            }
        })
    }

    pub(super) fn copy_bytes(&self) -> u64 {
        self.copies.lock().bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_replica_is_copied_once_at_a_time_and_never_for_a_client() {
        let (large, small) = (PartitionId(0), PartitionId(1));
        let memory = Arc::new(Memory::new(0, true));
        *memory.status.lock() = MemoryStatus {
            used_bytes: 3 << 30,
            limit_bytes: 16 << 30,
            replica_bytes: vec![(large, 1 << 30), (small, 1 << 20)],
            ..MemoryStatus::default()
        };
        assert!(memory.admit_copy(small, ReplayPriority::Client).is_some());
        assert!(memory.admit_copy(large, ReplayPriority::Client).is_none());
        let first = memory.admit_copy(large, ReplayPriority::Normal).unwrap();
        assert!(memory.admit_copy(large, ReplayPriority::Normal).is_none());
        assert!(
            memory
                .admit_copy(large, ReplayPriority::Background)
                .is_none()
        );
        drop(first);
        let _export = memory
            .admit_copy(large, ReplayPriority::Background)
            .unwrap();
        assert!(
            memory.admit_copy(large, ReplayPriority::Normal).is_some(),
            "background work does not delay the pump"
        );
    }
}
