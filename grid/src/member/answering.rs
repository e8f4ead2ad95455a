//! Answers queries from a replica, once its state is as fresh as is asked for.

use std::time::{Duration, Instant};

use grid_core::erased::AnyValue;
use grid_core::{Part, Partition};

use super::Member;
use crate::platform::{remaining, whole_ms};
use crate::raft::ReadRefusal;
use crate::service::wire::{Freshness, QueryReply};

/// An answer of a replica.
pub(crate) struct Fresh<A> {
    pub(crate) answer: A,
    /// The log position that it reflects.
    pub(crate) index: u64,
    /// How old it may be, where that was asked.
    pub(crate) age_ms: Option<u64>,
}

impl Member {
    /// Answers a query from this replica, by `ask`, which is given what it has found before until that is all.
    /// Whatever else the replica has to do comes in between. The answer lacks nothing up to its index; parts
    /// that were found later may reflect more.
    ///
    /// # Errors
    /// Why it cannot, in the words of a reply.
    pub(crate) async fn answer(
        &self,
        ask: impl Fn(&dyn Partition, Option<Part<AnyValue>>) -> Option<Part<AnyValue>> + Send,
        freshness: Freshness,
        deadline: Instant,
    ) -> Result<Fresh<AnyValue>, QueryReply> {
        let age = self.await_freshness(freshness, deadline).await?;
        let mut before = None;
        let mut first_index = None;
        loop {
            let (part, index) = self
                .replica
                .read(|state| (ask(state, before.take()), state.applied_index()));
            let index = *first_index.get_or_insert(index);
            // A client of one space asks replicas of that space.
            let part = part.ok_or(QueryReply::NotYet)?;
            if part.looked_upto.is_none() {
                return Ok(Fresh {
                    answer: part.answer,
                    index,
                    // Never younger than it is.
                    age_ms: age.map(|age| whole_ms(age + Duration::from_micros(999))),
                });
            }
            if remaining(deadline).is_zero() {
                return Err(QueryReply::NotYet);
            }
            before = Some(part);
            tokio::task::yield_now().await;
        }
    }

    /// Waits until this replica's state is as fresh as is asked for. Returns how old it may be, where that was
    /// asked.
    async fn await_freshness(
        &self,
        freshness: Freshness,
        deadline: Instant,
    ) -> Result<Option<Duration>, QueryReply> {
        self.queries.increment(1);
        if self.replica.has_diverged() {
            return Err(QueryReply::NotLeader(None));
        }
        let mut age = None;
        match freshness {
            Freshness::Stale if !self.is_serving() => return Err(QueryReply::NotYet),
            Freshness::Stale => {}
            Freshness::StaleWithin { age_max_ms } => {
                // Apart, so that every other read's future is not as large as this one.
                let age_max = Duration::from_millis(age_max_ms);
                age = Box::pin(self.recency.age_within(age_max)).await;
                if age.is_none() {
                    return Err(QueryReply::NotYet);
                }
            }
            Freshness::Linearizable => match self.group.await_linearizable().await {
                Ok(()) => {}
                Err(ReadRefusal::NotLeader(leader)) => return Err(QueryReply::NotLeader(leader)),
                Err(ReadRefusal::NoQuorum) => return Err(QueryReply::NotYet),
            },
            Freshness::AtLeast(index) => {
                let mut applied = self.replica.applied();
                let caught_up = applied.wait_for(|applied| *applied >= index);
                if tokio::time::timeout_at(deadline.into(), caught_up)
                    .await
                    .is_err()
                {
                    return Err(QueryReply::NotYet);
                }
            }
        }
        Ok(age)
    }
}
