//! Proves that a snapshot can be restored, before any log behind it is dropped.
//!
//! Every section is decoded as a restart would decode it. Sections are independent of each other, so the decoded state is
//! thrown away every few megabytes, and the proof needs little more memory than the largest slot.

use std::io;
use std::path::Path;

use grid_core::{PartitionId, SpaceKind};

use super::format::{damaged, open, read_frame};
use super::paced_file::throttle_since;
use crate::platform::monotonic_now;

/// After this many bytes of sections, the decoded state is dropped and the thread pauses.
const BATCH_BYTES: usize = 4 << 20;

/// # Errors
/// The file cannot be read, or does not hold a complete state of this grid and partition.
pub(super) fn decode(
    kind: &dyn SpaceKind,
    path: &Path,
    grid_id: u128,
    partition: PartitionId,
) -> io::Result<()> {
    let (_, mut input) = open(path, grid_id, partition)?;
    let head = read_frame(&mut input, path)?.ok_or_else(|| damaged(path, "it has no sections"))?;
    let unreadable = |error| damaged(path, error);
    let mut next = read_frame(&mut input, path)?;
    loop {
        let (mut scratch, mut bytes, began) = (kind.restore(), 0, monotonic_now());
        scratch.section(&head).map_err(unreadable)?;
        while bytes < BATCH_BYTES
            && let Some(section) = next
        {
            scratch.section(&section).map_err(unreadable)?;
            bytes += section.len();
            next = read_frame(&mut input, path)?;
        }
        if next.is_none() {
            return scratch.finish().map(drop).map_err(unreadable);
        }
        drop(scratch);
        throttle_since(began);
    }
}
