//! Records the authors of destructive acts, for the report `destructive_acts`.
//!
//! An act may span several commands and partitions, so its record is a command of its own. It is committed before the act, and
//! again with the outcome: a crash can lose the outcome, but not the author. Any partition can take it, so that a lost partition
//! blocks no act on another.

use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, select_ok};
use grid_core::PartitionId;
use processing_unit::acts::{Act, ActRecord};
use processing_unit::units::home_keys;
use processing_unit::{Actor, LEVEL_RECOVERY, UserId};
use uuid::Uuid;

use crate::calls::operation::{Operation, derived_id};
use crate::calls::{CallContext, CallResult, Work};
use crate::effects;
use crate::failure::Failure;
use crate::grid::Grid;
use crate::protocol::code::ErrorCode;

/// A longer target is truncated.
const TARGET_CHARS_MAX: usize = 512;
/// After this long without a commit, the next partition gets the record too. The report merges duplicates.
const HEDGE_DELAY: Duration = Duration::from_millis(250);

/// The sender of a request. Admin handlers take it as an extractor.
#[derive(Debug)]
pub struct Author {
    pub(crate) operator: Option<String>,
    pub(crate) user: Option<UserId>,
}

impl Author {
    /// Runs `work` once its author is committed. `name` is `None` for a request of the same route that destroys nothing.
    pub async fn record<T>(
        self,
        grid: &Grid,
        name: Option<&str>,
        target: &str,
        work: BoxFuture<'_, Result<T, Failure>>,
    ) -> Result<T, Failure> {
        let Some(act) = self.act(grid, name, target)? else {
            return work.await;
        };
        let partition = commit(grid, &act, 0).await.ok_or_else(|| {
            let text = "no partition could record who sent this request, so nothing was done; try again later";
            Failure::new(ErrorCode::Unavailable, text)
        })?;
        let result = work.await;
        if let Some(outcome) = outcome_of(&result) {
            commit_outcome(grid, act, Some(outcome), partition).await;
        }
        result
    }

    /// Records the repair of a halted partition afterwards, because it must also run while no partition can commit.
    pub(crate) async fn record_afterwards<T>(
        self,
        grid: &Grid,
        name: Option<&str>,
        (halted, target): (PartitionId, &str),
        work: BoxFuture<'_, Result<T, Failure>>,
    ) -> Result<T, Failure> {
        let act = self.act(grid, name, target)?;
        let result = work.await;
        let outcome = outcome_of(&result);
        let may_have_effect = result.is_ok() || outcome.is_none();
        if may_have_effect && let Some(act) = act {
            commit_outcome(grid, act, outcome, halted.0 as usize + 1).await;
        }
        result
    }

    fn act(self, grid: &Grid, name: Option<&str>, target: &str) -> Result<Option<Act>, Failure> {
        let Some(name) = name.filter(|_| grid.client.feature_level() >= LEVEL_RECOVERY) else {
            return Ok(None);
        };
        let printable = target.chars().filter(|letter| !letter.is_control());
        Ok(Some(Act {
            id: derived_id(grid.command_key(Actor::NOBODY.user, None)?, b"act"),
            name: name.to_owned(),
            target: printable.take(TARGET_CHARS_MAX).collect(),
            operator: self.operator,
            user: self.user,
            outcome: None,
        }))
    }
}

/// Runs a client's destructive call. A call without a `target` is about its caller.
pub(crate) async fn record_call<'a>(
    CallContext { shared, by, .. }: CallContext<'a>,
    name: &str,
    mut target: Vec<Uuid>,
    work: Work<'a>,
) -> Result<CallResult, Failure> {
    // Each attempt leaves a record for good, so only those that are not rejected are free.
    shared.edge.charge_act(&by.caller)?;
    if target.is_empty() {
        target.push(by.user().0);
    }
    let target: Vec<_> = target.iter().map(Uuid::to_string).collect();
    let author = Author {
        operator: None,
        user: by.viewer(),
    };
    let result = author
        .record(&shared.grid, Some(name), &target.join("/"), work)
        .await;
    if result.is_ok() || outcome_of(&result).is_none() {
        shared.edge.refund_act(&by.caller);
    }
    result
}

fn outcome_of<T>(result: &Result<T, Failure>) -> Option<&'static str> {
    let Err(failure) = result else {
        return Some("ok");
    };
    let failure = effects::resolve(failure.clone());
    (!failure.is_outcome_unknown()).then(|| failure.name())
}

/// The act is over, so a failure here must not change its response.
async fn commit_outcome(grid: &Grid, mut act: Act, outcome: Option<&str>, first: usize) {
    act.outcome = outcome.map(str::to_owned);
    if commit(grid, &act, first).await.is_none() {
        tracing::warn!(
            ?act,
            "no partition recorded the outcome of a destructive act"
        );
    }
}

/// Tries the partitions from `first` on, and returns the one that has committed the record.
async fn commit(grid: &Grid, act: &Act, first: usize) -> Option<usize> {
    let key = grid.command_key(Actor::NOBODY.user, None).ok()?;
    let homes = home_keys(grid.layout);
    let mut attempts = Vec::new();
    for turn in 0..homes.len() {
        let partition = (first + turn) % homes.len();
        let home = homes[partition];
        let attempt = async move {
            if turn > 0 {
                tokio::time::sleep(HEDGE_DELAY * turn as u32).await;
            }
            let act = Box::new(act.clone());
            let command = ActRecord { home, act }.into();
            let operation = Operation::new(grid, key, "record_act", home).draining();
            let done = operation.execute(grid, Actor::NOBODY, command).await;
            done.map(|_| partition)
        };
        attempts.push(attempt.boxed());
    }
    // The record is no part of the request's effect.
    let fastest = effects::scope(select_ok(attempts));
    let deadline = grid.deadline().into();
    let committed = tokio::time::timeout_at(deadline, fastest).await.ok()?;
    committed.ok().map(|(partition, _)| partition)
}
