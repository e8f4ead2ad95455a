//! The in-flight requests of one connection. Most connections have only one at a time, which is stored without allocating a set.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;

use super::work::WorkOutcome;

type Work = Pin<Box<dyn Future<Output = WorkOutcome> + Send>>;

/// Invariant: requests are first polled in arrival order, and so reach the grid in that order.
#[derive(Default)]
pub(super) struct InFlight {
    first: Option<Work>,
    /// Allocated on demand.
    others: Option<FuturesUnordered<Work>>,
}

impl InFlight {
    pub(super) fn push(&mut self, work: Work) {
        match self.len() {
            0 => self.first = Some(work),
            _ => self.others.get_or_insert_default().push(work),
        }
    }

    pub(super) fn len(&self) -> usize {
        usize::from(self.first.is_some()) + self.others.as_ref().map_or(0, FuturesUnordered::len)
    }

    /// Returns the outcome of a finished request, or registers the task to be woken when one finishes.
    pub(super) fn take_done(&mut self, cx: &mut Context<'_>) -> Option<WorkOutcome> {
        if let Some(first) = &mut self.first
            && let Poll::Ready(done) = first.as_mut().poll(cx)
        {
            self.first = None;
            return Some(done);
        }
        match self.others.as_mut()?.poll_next_unpin(cx) {
            Poll::Ready(Some(done)) => return Some(done),
            Poll::Ready(None) => self.others = None,
            Poll::Pending => {}
        }
        None
    }
}
