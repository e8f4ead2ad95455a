//! A cancellation-safe feed reader: an interrupted read continues at the next call.
//!
//! A read may replay a long stretch of log, or be in the middle of an exchange with a peer. If the partition writer's timers
//! restarted it, it might never finish.
//!
//! A reader that has caught up pauses before its next read. Otherwise every log entry would wake the pump's thread.

use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

use grid::{ErasedSlice, Feed, FeedError, GridClient};
use grid_core::{Cursor, SpaceKind};
use processing_unit::Platform;
use tokio::time::Instant;

use super::pending::Pending;
use super::shared::PumpContext;

/// The longest pause between reads. The feed buffers changes for much longer, so a pause causes no replay of the log.
const PAUSE_MS_MAX: u64 = 50;

type Slice = Result<ErasedSlice, FeedError>;

/// Holds one read at a time. The next read starts only when it is polled.
pub(super) struct Reader {
    space: &'static dyn SpaceKind,
    client: GridClient<Platform>,
    pause_ms: u64,
    read: Pin<Box<dyn Future<Output = (Feed<Platform>, Slice)> + Send>>,
}

impl Reader {
    pub(super) fn new(shared: &PumpContext, from: Cursor) -> Self {
        let space = shared.application.kind().space();
        let feed = shared.client.follow(from.partition, Some(from));
        Self {
            space,
            client: shared.client.clone(),
            pause_ms: shared.settings.flush_interval_ms.clamp(1, PAUSE_MS_MAX),
            read: Box::pin(read(space, feed, None)),
        }
    }

    /// Returns the next slice. Cancellation-safe.
    pub(super) async fn next(&mut self) -> Slice {
        let (feed, slice) = (&mut self.read).await;
        let applied_index = self.client.applied_index(feed.cursor().partition);
        let is_caught_up = matches!(&slice, Ok(slice) if Some(slice.upto_index) == applied_index);
        // The pauses of all readers end together, and so share a wake-up.
        let pause = Duration::from_millis(self.pause_ms - grid::time::now_ms() % self.pause_ms);
        let not_before = is_caught_up.then(|| Instant::now() + pause);
        self.read = Box::pin(read(self.space, feed, not_before));
        slice
    }
}

async fn read(
    space: &dyn SpaceKind,
    mut feed: Feed<Platform>,
    not_before: Option<Instant>,
) -> (Feed<Platform>, Slice) {
    if let Some(time) = not_before {
        tokio::time::sleep_until(time).await;
    }
    let slice = feed.next_erased(space).await;
    (feed, slice)
}

/// Runs `work` while reading ahead up to about `changes_max` changes. A read error does not cancel the work, and is returned with
/// its result.
pub(super) async fn read_while<T>(
    work: impl Future<Output = T>,
    reader: &mut Reader,
    ahead: &mut Pending,
    changes_max: usize,
) -> (T, Result<(), FeedError>) {
    let mut work = std::pin::pin!(work);
    let mut read = Ok(());
    loop {
        tokio::select! {
            biased;
            done = &mut work => return (done, read),
            slice = reader.next(), if read.is_ok() && ahead.changes < changes_max => match slice {
                Ok(slice) => ahead.add(slice),
                Err(error) => read = Err(error),
            },
        }
    }
}
