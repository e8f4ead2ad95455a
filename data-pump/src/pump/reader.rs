//! A cancellation-safe feed reader: an interrupted read continues at the next call.
//!
//! A read may replay a long stretch of log, or be in the middle of an exchange with a peer. If the partition writer's timers
//! restarted it, it might never finish.

use std::future::Future;
use std::pin::Pin;

use grid::{ErasedSlice, Feed, FeedError};
use grid_core::{Cursor, SpaceKind};
use processing_unit::Platform;

use super::pending::Pending;
use super::shared::PumpContext;

type Slice = Result<ErasedSlice, FeedError>;

/// Holds one read at a time. The next read starts only when it is polled.
pub(super) struct Reader {
    space: &'static dyn SpaceKind,
    read: Pin<Box<dyn Future<Output = (Feed<Platform>, Slice)> + Send>>,
}

impl Reader {
    pub(super) fn new(shared: &PumpContext, from: Cursor) -> Self {
        let space = shared.application.kind().space();
        let feed = shared.client.follow(from.partition, Some(from));
        Self {
            space,
            read: Box::pin(read(space, feed)),
        }
    }

    /// Returns the next slice. Cancellation-safe.
    pub(super) async fn next(&mut self) -> Slice {
        let (feed, slice) = (&mut self.read).await;
        self.read = Box::pin(read(self.space, feed));
        slice
    }
}

async fn read(space: &dyn SpaceKind, mut feed: Feed<Platform>) -> (Feed<Platform>, Slice) {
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
