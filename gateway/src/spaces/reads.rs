//! Combines concurrent reads of entries into one query for each partition, if no local replica can answer them.
//!
//! A read is sent at once if its partition has no query in flight. Otherwise it waits, with later reads, for that query to return.
//! No read joins a query that has been sent, so each stays linearizable. The gateway's admission limits the waiting reads.

use std::sync::Arc;

use futures_util::future::join_all;
use grid::Coalescer;
use grid_core::SlotLayout;
use processing_unit::units;
use processing_unit::units::spaces::{Answer, Caller, Found, Query, Read};
use tokio::sync::oneshot;
use uuid::Uuid;

use crate::failure::Failure;
use crate::grid::Grid;
use crate::units::query_latest;

/// Limits an answer to about 2 MiB. Further reads start another batch.
const BATCH_READS_MAX: usize = 32;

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

/// The unsent reads of one partition.
#[derive(Debug, Default)]
struct Batches(Vec<Batch>);

impl Batches {
    fn push(&mut self, space: &str, caller: &Caller, read: (Uuid, Waiter)) {
        let mut batches = self.0.iter_mut();
        let same = batches.rfind(|batch| batch.space == space && batch.caller == *caller);
        match same.filter(|batch| batch.reads.len() < BATCH_READS_MAX) {
            Some(batch) => batch.reads.push(read),
            None => self.0.push(Batch {
                space: space.to_owned(),
                caller: caller.clone(),
                reads: vec![read],
            }),
        }
    }

    async fn send(self, grid: Arc<Grid>) {
        let mut queries = Vec::with_capacity(self.0.len());
        for batch in self.0 {
            queries.push(batch.send(&grid));
        }
        join_all(queries).await;
    }
}

/// A read that is on its way to the leader, whether or not anybody awaits it.
pub(super) struct ForwardedRead(oneshot::Receiver<Result<Answer, Failure>>);

impl ForwardedRead {
    pub(super) async fn answer(self) -> Result<Answer, Failure> {
        let answer = self.0.await;
        answer.map_err(|_| Failure::from(grid::GridError::Unavailable))?
    }
}

/// By partition.
#[derive(Debug)]
pub(crate) struct EntryReads(Vec<Arc<Coalescer<Batches>>>);

impl EntryReads {
    pub(crate) fn new(layout: SlotLayout) -> Self {
        Self(layout.iter().map(|_| Arc::default()).collect())
    }

    /// Starts a linearizable [`Read::Entry`].
    pub(super) fn forward(
        &self,
        grid: &Arc<Grid>,
        space: &str,
        caller: &Caller,
        id: Uuid,
    ) -> ForwardedRead {
        let (waiter, answer) = oneshot::channel();
        let sender = || {
            let grid = Arc::clone(grid);
            move |batches: Batches| batches.send(grid)
        };
        self.0[grid.layout.partition_of(id).0 as usize]
            .join(|batches| batches.push(space, caller, (id, waiter)), sender);
        ForwardedRead(answer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_has_one_space_one_set_of_rights_and_a_limited_size() {
        let mut batches = Batches::default();
        let mut push = |space: &str, is_open: bool| {
            let caller = Caller {
                is_open,
                ..Caller::default()
            };
            batches.push(space, &caller, (Uuid::nil(), oneshot::channel().0));
        };
        push("a", true);
        push("a", false);
        push("b", true);
        (0..BATCH_READS_MAX).for_each(|_| push("a", true));
        let sizes: Vec<_> = batches.0.iter().map(|batch| batch.reads.len()).collect();
        assert_eq!(sizes, [BATCH_READS_MAX, 1, 1, 1]);
    }
}
