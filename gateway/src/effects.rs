//! Prevents a request with several steps from reporting "nothing was done" after one step was applied.
//!
//! `overloaded`, `rate_limited`, `quota_exceeded`, `memory_full` and a plain `unavailable` promise that nothing was done. Each
//! request therefore runs in a [`scope`], the functions that send commands [`record`] those that may have changed something, and
//! from then on these errors become an unknown outcome. The flag is task-local, so that no handler can forget to pass it on.

use std::cell::Cell;

use futures_util::TryFutureExt as _;
use grid::GridError;

use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

tokio::task_local! {
    static MAY_HAVE_EFFECT: Cell<bool>;
}

/// Gives `work` a flag of its own. Within a request, this hides bookkeeping that is no part of the request's effect, such as
/// counting a login attempt.
pub fn scope<F: Future>(work: F) -> impl Future<Output = F::Output> {
    MAY_HAVE_EFFECT.scope(Cell::new(false), work)
}

/// Runs a request in a [`scope`], and applies [`resolve`] to its error.
pub(crate) fn track<T>(
    work: impl Future<Output = Result<T, Failure>>,
) -> impl Future<Output = Result<T, Failure>> {
    scope(work.map_err(resolve))
}

/// Notes that a step of the current request was applied.
pub fn record() {
    // Background jobs send commands too, and have no scope.
    let _ = MAY_HAVE_EFFECT.try_with(|flag| flag.set(true));
}

/// Calls [`record`] if a command may have been applied in spite of this error.
pub fn observe(error: &GridError) {
    if matches!(error, GridError::OutcomeUnknown | GridError::ReplyDropped) {
        record();
    }
}

/// Replaces an error that promises "nothing was done", if the current request cannot keep that promise.
pub(crate) fn resolve(failure: Failure) -> Failure {
    use ErrorCode::{MemoryFull, Overloaded, RateLimited, Unavailable};

    let is_promise = matches!(
        failure.code,
        Overloaded | RateLimited | MemoryFull | Unavailable
    );
    match is_promise && MAY_HAVE_EFFECT.try_with(Cell::get).unwrap_or(false) {
        true => failure.after_applied_step(),
        false => failure,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn overloaded_after(step: impl Future<Output = ()>) -> Failure {
        let request = track(async {
            step.await;
            tokio::task::yield_now().await;
            Err::<(), _>(Failure::from(GridError::Overloaded { retry_after_ms: 1 }))
        });
        request.await.expect_err("rejected")
    }

    #[tokio::test]
    async fn only_a_requests_own_effects_make_its_outcome_unknown() {
        // The calls of a batch share one task like this.
        let (applied, rejected, lost, bookkeeping) = tokio::join!(
            overloaded_after(async { record() }),
            overloaded_after(async { observe(&GridError::Unavailable) }),
            overloaded_after(async { observe(&GridError::OutcomeUnknown) }),
            overloaded_after(scope(async { record() })),
        );
        assert!(applied.is_outcome_unknown() && lost.is_outcome_unknown());
        assert_eq!(
            [rejected.code, bookkeeping.code],
            [ErrorCode::Overloaded; 2]
        );
    }
}
