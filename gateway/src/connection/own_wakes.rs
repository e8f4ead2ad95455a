//! Lets a future that wakes itself continue in the same poll of its task.
//!
//! hyper passes a request's body through a channel within the connection's task, so each request with a body wakes that task once
//! more. Under overload, that second poll waits behind all other connections, and then finds the processor's caches cold.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::task::{Context, Poll, Wake, Waker};

const POLLING: u8 = 1;
const WOKEN: u8 = 2;

struct OwnWaker {
    state: AtomicU8,
    task: Waker,
}

impl Wake for OwnWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if self.state.fetch_or(WOKEN, Ordering::AcqRel) & POLLING == 0 {
            self.task.wake_by_ref();
        }
    }
}

/// Polls `work` a second time if it was woken during the first. The future must stay in one task, whose waker is not updated.
pub(super) async fn absorb<F: Future>(mut work: Pin<&mut F>) -> F::Output {
    let task = poll_fn(|cx| Poll::Ready(cx.waker().clone())).await;
    let state = AtomicU8::new(0);
    let own = Arc::new(OwnWaker { state, task });
    let waker = Waker::from(Arc::clone(&own));
    let polling = poll_fn(|_| {
        let mut cx = Context::from_waker(&waker);
        own.state.swap(POLLING, Ordering::AcqRel);
        let first = work.as_mut().poll(&mut cx);
        let is_woken = own.state.swap(0, Ordering::AcqRel) & WOKEN != 0;
        match first {
            Poll::Pending if is_woken => work.as_mut().poll(&mut cx),
            result => result,
        }
    });
    polling.await
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use super::*;

    #[derive(Default)]
    struct Wakes(AtomicU8);

    impl Wake for Wakes {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    #[test]
    fn only_the_first_wake_up_within_a_poll_is_absorbed() {
        for (own_wakes, expected) in [(0, (1, 0)), (1, (2, 0)), (9, (2, 1))] {
            let (wakes, mut polls, mut last) = (Arc::new(Wakes::default()), 0, None);
            {
                let work = pin!(poll_fn(|cx| {
                    polls += 1;
                    if polls <= own_wakes {
                        cx.waker().wake_by_ref();
                    }
                    last = Some(cx.waker().clone());
                    Poll::<()>::Pending
                }));
                let waker = Waker::from(Arc::clone(&wakes));
                let polled = pin!(absorb(work)).poll(&mut Context::from_waker(&waker));
                assert!(polled.is_pending());
            }
            assert_eq!((polls, wakes.0.swap(0, Ordering::Relaxed)), expected);
            last.expect("polled").wake();
            assert_eq!(wakes.0.load(Ordering::Relaxed), 1, "a later wake-up");
        }
    }
}
