//! Answers queries from a replica once its state has the requested freshness.

use std::any::Any;
use std::time::{Duration, Instant};

use grid_core::SlowAnswer;
use grid_core::erased::AnyValue;

use super::RaftMember;
use crate::platform::{self, remaining, whole_ms};
use crate::raft::ReadRejection;
use crate::service::wire::{Freshness, QueryReply};

/// A query's answer with its log position and staleness.
pub(crate) struct ReplicaAnswer<A> {
    pub(crate) answer: A,
    /// The log index that the answer reflects.
    pub(crate) index: u64,
    /// Upper bound of the answer's staleness, if the query limited it.
    pub(crate) age_ms: Option<u64>,
}

impl RaftMember {
    /// Answers one of the space's queries from this replica. The answer is computed in parts, so that entries can be applied in
    /// between. It reflects all entries up to its index, and later parts may reflect newer entries.
    ///
    /// # Errors
    /// The [`QueryReply`] that explains why this replica cannot answer.
    pub(crate) async fn answer(
        &self,
        query: &(dyn Any + Send + Sync),
        freshness: Freshness,
        deadline: Instant,
    ) -> Result<ReplicaAnswer<AnyValue>, QueryReply> {
        let age = self.await_freshness(freshness, deadline).await?;
        // Round up, so that the age is never understated.
        let age_ms = age.map(|age| whole_ms(age + Duration::from_micros(999)));
        let slow = self
            .replica
            .read_loaded(|state| Some((state.slow_answer(query)?, state.applied_index())));
        if let Some((slow, index)) = slow.flatten() {
            let answer = Box::pin(self.compute(slow, deadline)).await?;
            return Ok(ReplicaAnswer {
                answer,
                index,
                age_ms,
            });
        }
        let mut previous_part = None;
        let mut first_index = None;
        loop {
            let (part, index) = self
                .replica
                .read_loaded(|state| {
                    (
                        state.answer(query, previous_part.take()),
                        state.applied_index(),
                    )
                })
                .ok_or(QueryReply::NotYet)?;
            let index = *first_index.get_or_insert(index);
            // `None` means a query of another space, which a space's client never sends.
            let part = part.ok_or(QueryReply::NotYet)?;
            if part.looked_upto.is_none() {
                return Ok(ReplicaAnswer {
                    answer: part.answer,
                    index,
                    age_ms,
                });
            }
            if remaining(deadline).is_zero() {
                return Err(QueryReply::NotYet);
            }
            previous_part = Some(part);
            tokio::task::yield_now().await;
        }
    }

    /// Computes a slow answer on a blocking thread, without the replica's lock.
    async fn compute(
        &self,
        slow: SlowAnswer<AnyValue>,
        deadline: Instant,
    ) -> Result<AnyValue, QueryReply> {
        let computing = async {
            let permit = self.replica.slow_queries().acquire_owned().await.ok()?;
            // The computation holds its permit until it ends, even if the caller has gone.
            let (answer, _permit) = platform::blocking(move || (slow(), permit)).await.ok()?;
            Some(answer)
        };
        let computed = tokio::time::timeout_at(deadline.into(), computing).await;
        computed.ok().flatten().ok_or(QueryReply::NotYet)
    }

    /// Waits until the state has the requested freshness. For [`Freshness::StaleWithin`], returns an upper bound of its age.
    async fn await_freshness(
        &self,
        freshness: Freshness,
        deadline: Instant,
    ) -> Result<Option<Duration>, QueryReply> {
        self.queries.increment(1);
        if !self.replica.is_in_service() {
            return Err(QueryReply::NotLeader(None));
        }
        let mut age = None;
        match freshness {
            Freshness::Stale if !self.is_serving() => return Err(QueryReply::NotYet),
            Freshness::Stale => {}
            Freshness::StaleWithin { age_max_ms } => {
                // Boxed, so that this large future does not enlarge the future of every other read.
                let age_max = Duration::from_millis(age_max_ms);
                age = Box::pin(self.staleness.age_within(age_max)).await;
                if age.is_none() {
                    return Err(QueryReply::NotYet);
                }
            }
            Freshness::Linearizable => match self.group.await_linearizable().await {
                Ok(()) => {}
                Err(ReadRejection::NotLeader(leader)) => return Err(QueryReply::NotLeader(leader)),
                Err(ReadRejection::NoQuorum) => return Err(QueryReply::NotYet),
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
