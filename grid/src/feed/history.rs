//! Replays a partition's log on a copy of its state, to recompute change events that are no longer in memory.
//!
//! A replay restores the newest snapshot at or before the requested position. It then applies the log in steps, on threads that
//! serve no requests. Its priority depends on the reader ([`ReplayPriority`]). Each priority has its own concurrency slots, so
//! neither clients nor background work can delay the data pump.
//!
//! If a reader is dropped, its blocking work continues and keeps its slot until it finishes.

use std::sync::Arc;
use std::time::Duration;

use grid_core::Partition;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::{FeedError, FeedSource, ReplayPriority, Slice};
use crate::memory::CopyPermit;
use crate::platform;
use crate::recovery::replay::{self, ReplayError};

/// The maximum number of concurrent replays per node for the data pump and for gateways' feeds. Further replays wait.
const REPLAYS_MAX: usize = 2;
/// The maximum number of concurrent replays per node for reconnecting clients. Further replays wait.
const CLIENT_REPLAYS_MAX: usize = 1;
/// The maximum number of concurrent background replays per node. Further replays wait.
const BACKGROUND_REPLAYS_MAX: usize = 1;
/// How often a replay that waits for memory asks again.
const MEMORY_POLL: Duration = Duration::from_millis(100);

/// Limits a node's concurrent replays, because each holds a copy of one partition's state in memory.
#[derive(Clone, Debug)]
pub(crate) struct ReplaySlots {
    normal: Arc<Semaphore>,
    client: Arc<Semaphore>,
    background: Arc<Semaphore>,
}

impl ReplaySlots {
    pub(crate) fn new() -> Self {
        Self {
            normal: Arc::new(Semaphore::new(REPLAYS_MAX)),
            client: Arc::new(Semaphore::new(CLIENT_REPLAYS_MAX)),
            background: Arc::new(Semaphore::new(BACKGROUND_REPLAYS_MAX)),
        }
    }

    async fn take(&self, priority: ReplayPriority) -> Result<OwnedSemaphorePermit, FeedError> {
        let slots = match priority {
            ReplayPriority::Normal => &self.normal,
            ReplayPriority::Client => &self.client,
            ReplayPriority::Background => &self.background,
            ReplayPriority::Never => return Err(FeedError::CursorTooOld),
        };
        let permit = Arc::clone(slots).acquire_owned().await;
        permit.map_err(|_| FeedError::Stopped)
    }
}

/// A replay in progress, which holds its concurrency slot.
pub(super) struct HistoryReplay {
    state: platform::DeferredDrop<StateCopy>,
    source: FeedSource,
    slot: OwnedSemaphorePermit,
}

/// The permit is dropped after the state.
struct StateCopy(
    Box<dyn Partition>,
    #[expect(dead_code, reason = "only dropped")] CopyPermit,
);

impl HistoryReplay {
    /// Restores the state at or before `after`.
    pub(super) async fn begin(source: FeedSource, after: u64) -> Result<Self, FeedError> {
        let slot = source.replays.take(source.priority).await?;
        let memory = Arc::clone(&source.replica.memory);
        let permit = loop {
            match memory.admit_copy(source.replica.partition(), source.priority) {
                Some(permit) => break permit,
                None if source.priority == ReplayPriority::Client => {
                    return Err(FeedError::CursorTooOld);
                }
                None => tokio::time::sleep(MEMORY_POLL).await,
            }
        };
        metrics::counter!("grid_feed_replays_total").increment(1);
        let snapshots = source.snapshots.clone();
        let restoring = run(source.priority, slot, move || {
            // The pages of an earlier copy may belong to another thread's arena.
            platform::release_memory();
            snapshots
                .restore_before(after, &memory)
                .map(|state| StateCopy(state, permit))
        });
        let (restored, slot) = restoring.await?;
        let state =
            platform::DeferredDrop::new(restored.map_err(|error| feed_error(error.into()))?);
        Ok(Self {
            state,
            source,
            slot,
        })
    }

    /// Whether the replay has applied the log at least up to `after`.
    pub(super) fn is_at(&self, after: u64) -> bool {
        self.state.0.applied_index() >= after
    }

    /// Applies the next entries, at most up to `applied_index`, and returns their change events after the index `after`.
    pub(super) async fn step(
        self,
        after: u64,
        applied_index: u64,
    ) -> Result<(Self, Slice), FeedError> {
        let Self {
            mut state,
            source,
            slot,
        } = self;
        let replayed = source.clone();
        let stepping = run(source.priority, slot, move || {
            let slice = step_blocking(&replayed, &mut *state.0, after, applied_index)?;
            Ok((state, slice))
        });
        let (stepped, slot) = stepping.await?;
        let (state, slice) = stepped?;
        let advanced = Self {
            state,
            source,
            slot,
        };
        Ok((advanced, slice))
    }
}

fn feed_error(error: ReplayError) -> FeedError {
    match error {
        ReplayError::TooOld(_) => FeedError::CursorTooOld,
        error => {
            tracing::error!(%error, "a replay has failed");
            FeedError::Stopped
        }
    }
}

fn step_blocking(
    source: &FeedSource,
    state: &mut dyn Partition,
    after: u64,
    applied_index: u64,
) -> Result<Slice, FeedError> {
    let mut batches = Vec::new();
    while batches.is_empty() && state.applied_index() < applied_index {
        let stepped = replay::step(
            &source.group,
            &source.replica,
            state,
            applied_index,
            |batch| {
                if batch.index() > after && batch.count() > 0 {
                    batches.push(batch);
                }
            },
        );
        stepped.map_err(feed_error)?;
    }
    Ok(Slice::Local {
        batches,
        upto_index: state.applied_index().max(after),
    })
}

/// Runs blocking work at the given priority. Returns the slot with the result. If the future is dropped, the
/// slot is released when the work finishes.
async fn run<T: Send + 'static>(
    priority: ReplayPriority,
    slot: OwnedSemaphorePermit,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<(T, OwnedSemaphorePermit), FeedError> {
    let work = move || (work(), slot);
    match priority {
        ReplayPriority::Normal => platform::blocking(work).await.ok(),
        ReplayPriority::Client | ReplayPriority::Background => {
            platform::in_background(work).await.ok()
        }
        ReplayPriority::Never => return Err(FeedError::CursorTooOld),
    }
    .ok_or(FeedError::Stopped)
}

#[cfg(all(test, not(feature = "sim")))]
mod tests {
    use std::sync::mpsc;

    use futures_util::FutureExt;

    use super::*;
    use crate::feed::Reach;

    #[tokio::test]
    async fn work_whose_reader_has_gone_keeps_its_slot_until_it_ends() {
        let slots = ReplaySlots::new();
        for priority in [Reach::Log.into(), ReplayPriority::Background] {
            let slot = slots.take(priority).await.expect("free");
            let (end, ended) = mpsc::channel::<()>();
            let mut reading = Box::pin(run(priority, slot, move || ended.recv().is_err()));
            assert!(
                (&mut reading).now_or_never().is_none(),
                "the work is running"
            );
            drop(reading);
            assert!(
                slots.take(priority).now_or_never().is_none(),
                "{priority:?}"
            );
            // Other priorities have their own slots.
            assert!(slots.take(ReplayPriority::Normal).now_or_never().is_some());
            drop(end);
            drop(slots.take(priority).await.expect("free again"));
        }
    }
}
