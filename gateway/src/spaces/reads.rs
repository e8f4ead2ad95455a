//! Combines concurrent reads of entries into one query for each partition, if no local replica can answer them.
//!
//! A read is sent at once if its partition has no query in flight. Otherwise it waits, with later reads, for that query to return.
//! No read joins a query that has been sent, so each stays linearizable. The gateway's admission limits the waiting reads.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use grid_core::SlotLayout;
use parking_lot::Mutex;
use processing_unit::units;
use processing_unit::units::spaces::{Answer, Caller, Found, Query, Read};
use tokio::sync::oneshot;
use uuid::Uuid;

use crate::failure::Failure;
use crate::grid::Grid;
use crate::units::query_latest;

/// Limits an answer to about 2 MiB. Further reads start another batch.
const BATCH_READS_MAX: usize = 32;
/// A slow query delays the next ones no longer than this.
const GATHER_TIME_MAX: Duration = Duration::from_millis(5);

type Waiter = oneshot::Sender<Result<Answer, Failure>>;

/// Reads of one space by callers with the same rights.
#[derive(Debug)]
struct Batch {
    space: String,
    caller: Caller,
    reads: Vec<(Uuid, Waiter)>,
}

impl Batch {
    async fn send(self, grid: &Grid) {
        let (ids, waiters): (Vec<_>, Vec<_>) = self.reads.into_iter().unzip();
        let query = units::Query::Space(Query {
            space: self.space,
            caller: self.caller,
            stale_at: grid::time::if_agreed(),
            read: Read::Entries(ids),
        });
        let result = query_latest(grid, query).await;
        distribute(result.and_then(expect_space_answer), waiters);
    }
}

pub(super) fn expect_space_answer(answer: units::Answer) -> Result<Answer, Failure> {
    match answer {
        units::Answer::Space(answer) => Ok(answer),
        _ => Err(Failure::unexpected("a space's answer was expected")),
    }
}

/// Sending fails only for a caller that has gone.
fn distribute(result: Result<Answer, Failure>, waiters: Vec<Waiter>) {
    if let Ok(Ok(Found::Entries(entries))) = result {
        for (waiter, entry) in waiters.into_iter().zip(entries) {
            let _ = waiter.send(Ok(Ok(Found::Entry(entry))));
        }
    } else {
        for waiter in waiters {
            let _ = waiter.send(result.clone());
        }
    }
}

/// The reads of one partition.
#[derive(Debug, Default)]
struct Queue {
    unsent: Mutex<Vec<Batch>>,
    in_flight: tokio::sync::Mutex<()>,
}

impl Queue {
    /// Returns whether the queue was empty, and so needs a [`Self::flush`].
    fn push(&self, space: &str, caller: &Caller, read: (Uuid, Waiter)) -> bool {
        let mut unsent = self.unsent.lock();
        let was_empty = unsent.is_empty();
        let same = unsent
            .iter_mut()
            .rfind(|batch| batch.space == space && batch.caller == *caller);
        match same.filter(|batch| batch.reads.len() < BATCH_READS_MAX) {
            Some(batch) => batch.reads.push(read),
            None => unsent.push(Batch {
                space: space.to_owned(),
                caller: caller.clone(),
                reads: vec![read],
            }),
        }
        was_empty
    }

    async fn flush(self: Arc<Self>, grid: Arc<Grid>) {
        let _turn = tokio::time::timeout(GATHER_TIME_MAX, self.in_flight.lock()).await;
        let batches = std::mem::take(&mut *self.unsent.lock());
        let mut queries = Vec::with_capacity(batches.len());
        for batch in batches {
            queries.push(batch.send(&grid));
        }
        join_all(queries).await;
    }
}

/// A queue for each partition.
#[derive(Debug)]
pub(crate) struct EntryReads(Vec<Arc<Queue>>);

impl EntryReads {
    pub(crate) fn new(layout: SlotLayout) -> Self {
        Self(layout.iter().map(|_| Arc::default()).collect())
    }

    /// Gives the answer of a linearizable [`Read::Entry`].
    pub(super) async fn read(
        &self,
        grid: &Arc<Grid>,
        space: &str,
        caller: &Caller,
        id: Uuid,
    ) -> Result<Answer, Failure> {
        let queue = &self.0[grid.layout.partition_of(id).0 as usize];
        let (waiter, answer) = oneshot::channel();
        if queue.push(space, caller, (id, waiter)) {
            // In this caller's task, a blocked or closed connection would stall the other callers.
            tokio::spawn(Arc::clone(queue).flush(Arc::clone(grid)));
        }
        answer
            .await
            .map_err(|_| Failure::from(grid::GridError::Unavailable))?
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_has_one_space_one_set_of_rights_and_a_limited_size() {
        let queue = Queue::default();
        let push = |space: &str, is_open: bool| {
            let caller = Caller {
                is_open,
                ..Caller::default()
            };
            queue.push(space, &caller, (Uuid::nil(), oneshot::channel().0))
        };
        assert!(push("a", true));
        assert!(!push("a", false) && !push("b", true));
        assert!((0..BATCH_READS_MAX).all(|_| !push("a", true)));
        let batches = std::mem::take(&mut *queue.unsent.lock());
        let sizes: Vec<_> = batches.iter().map(|batch| batch.reads.len()).collect();
        assert_eq!(sizes, [BATCH_READS_MAX, 1, 1, 1]);
        assert!(push("a", true), "a later read needs its own query");
    }
}
