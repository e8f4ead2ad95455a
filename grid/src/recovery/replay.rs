//! Applies log entries to a copy of a partition's state, outside the Raft group's apply loop.
//!
//! The change feed uses this to reproduce change events that are no longer in memory. A rebuild uses it for the entries after the
//! fetched snapshot.

use std::sync::Arc;

use grid_core::Partition;
use grid_core::erased::Batch;

use crate::raft::Group;
use crate::replica::halt::{ApplyFailure, apply_caught};
use crate::replica::state::ReplicaState;

/// The most bytes of log that one step applies.
const STEP_BYTES: usize = 4 << 20;
/// The most entries that one step applies.
const STEP_ENTRIES: u64 = 4_096;
/// A new state catches up to within about this many entries. The replica pauses while the rest are applied.
const LAG_ENTRIES_MAX: u64 = 64;

/// Why a replay cannot continue.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReplayError {
    /// The log no longer has the next entry. Start from a newer snapshot.
    #[error("the log no longer has entry {0}")]
    TooOld(u64),
    /// An entry cannot be applied. Discard the state.
    #[error("the log cannot be applied: {0}")]
    Apply(#[from] ApplyFailure),
    /// The state does not fit into memory. Discard it.
    #[error(transparent)]
    Memory(#[from] std::io::Error),
}

/// Brings a state close enough to the applied index for [`Group::resume`]. Blocking.
pub(crate) fn catch_up(
    group: &Group,
    replica: &ReplicaState,
    state: &mut dyn Partition,
) -> Result<(), ReplayError> {
    // From the position of the discarded state, the feed continues without a gap.
    let discarded_at = *replica.applied().borrow();
    loop {
        let upto = discarded_at.max(group.state().applied_index.saturating_sub(LAG_ENTRIES_MAX));
        if state.applied_index() >= discarded_at && state.applied_index() + LAG_ENTRIES_MAX >= upto
        {
            return Ok(());
        }
        step(group, replica, state, upto, drop)?;
    }
}

/// Applies the next entries, up to `upto` at most, and passes each batch of change events to `sink`. Blocking.
pub(crate) fn step(
    group: &Group,
    replica: &ReplicaState,
    state: &mut dyn Partition,
    upto: u64,
    mut sink: impl FnMut(Arc<dyn Batch>),
) -> Result<(), ReplayError> {
    let applied = state.applied_index();
    if applied >= upto {
        return Ok(());
    }
    // A fresh state has applied nothing, and the log's first index is 0.
    let first = if applied == 0 { 0 } else { applied + 1 };
    let last = upto.min(first + STEP_ENTRIES);
    let entries = group.read_log(first, last, STEP_BYTES).map_err(|error| {
        tracing::warn!(%error, first, "the log cannot be replayed");
        ReplayError::TooOld(first)
    })?;
    if entries.is_empty() {
        return Err(ReplayError::TooOld(first));
    }
    let mut output_bytes = 0;
    for (index, payload) in entries {
        // Limit the output too, since a short command can emit large changes. Never stop after entry 0 alone, which would not
        // advance the applied index.
        if output_bytes >= STEP_BYTES && index > 1 {
            break;
        }
        if index == 0 && applied != 0 {
            continue;
        }
        match payload {
            Some(bytes) => {
                replica.memory.check_load()?;
                let applied = apply_caught(replica.kind, state, index, &bytes)?;
                output_bytes += applied.batch_bytes;
                sink(applied.batch);
            }
            None => state.apply_blank(index).map_err(ApplyFailure::Log)?,
        }
    }
    Ok(())
}
