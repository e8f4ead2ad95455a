//! openraft's watch channels.
//!
//! A Raft group publishes several values on every turn of its loop, mostly while no task waits for them. tokio's channel is built
//! for many waiters, and takes eight locks to wake them on each send. This one takes one.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use openraft::rt::watch::{RecvError, SendError, Watch, WatchReceiver, WatchSender};
use parking_lot::{Mutex, RwLock, RwLockReadGuard};

pub(crate) struct LightWatch;

/// Lock order: `value`, then `state`. Wakers are woken and dropped without either, because that may drop a receiver.
struct Channel<T> {
    value: RwLock<T>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Changes only while the value is locked for writing.
    version: u64,
    senders: usize,
    receivers: usize,
    last_receiver_id: u64,
    /// At most one for each receiver, with its ID.
    wakers: Vec<(u64, Waker)>,
}

impl State {
    fn take_waker(&mut self, receiver_id: u64) -> Option<Waker> {
        let index = self.wakers.iter().position(|(id, _)| *id == receiver_id)?;
        Some(self.wakers.swap_remove(index).1)
    }
}

fn wake(wakers: Vec<(u64, Waker)>) {
    wakers.into_iter().for_each(|(_, waker)| waker.wake());
}

/// Replaces the value.
pub(crate) struct Sender<T>(Arc<Channel<T>>);

/// Reads the value, and waits for changes.
pub(crate) struct Receiver<T> {
    channel: Arc<Channel<T>>,
    id: u64,
    seen_version: u64,
}

impl Watch for LightWatch {
    type Sender<T: Send + Sync> = Sender<T>;
    type Receiver<T: Send + Sync> = Receiver<T>;
    type Ref<'a, T: Send + 'a> = RwLockReadGuard<'a, T>;

    fn channel<T: Send + Sync>(value: T) -> (Sender<T>, Receiver<T>) {
        let channel = Arc::new(Channel {
            value: RwLock::new(value),
            state: Mutex::default(),
        });
        (Sender::new(&channel), Receiver::new(&channel, None))
    }
}

impl<T> Sender<T> {
    fn new(channel: &Arc<Channel<T>>) -> Self {
        channel.state.lock().senders += 1;
        Self(Arc::clone(channel))
    }
}

impl<T: Send + Sync> WatchSender<LightWatch, T> for Sender<T> {
    fn send(&self, mut value: T) -> Result<(), SendError<T>> {
        if self.0.state.lock().receivers == 0 {
            return Err(SendError(value));
        }
        self.send_if_modified(|current| {
            std::mem::swap(current, &mut value);
            true
        });
        Ok(())
    }

    fn send_if_modified<F: FnOnce(&mut T) -> bool>(&self, modify: F) -> bool {
        let mut value = self.0.value.write();
        if !modify(&mut value) {
            return false;
        }
        let mut state = self.0.state.lock();
        state.version += 1;
        let wakers = std::mem::take(&mut state.wakers);
        drop((state, value));
        wake(wakers);
        true
    }

    fn borrow_watched(&self) -> RwLockReadGuard<'_, T> {
        self.0.value.read()
    }

    fn subscribe(&self) -> Receiver<T> {
        Receiver::new(&self.0, None)
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        Self::new(&self.0)
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.senders -= 1;
        if state.senders == 0 {
            let wakers = std::mem::take(&mut state.wakers);
            drop(state);
            wake(wakers);
        }
    }
}

impl<T> Receiver<T> {
    fn new(channel: &Arc<Channel<T>>, seen_version: Option<u64>) -> Self {
        let mut state = channel.state.lock();
        state.receivers += 1;
        state.last_receiver_id += 1;
        Self {
            channel: Arc::clone(channel),
            id: state.last_receiver_id,
            seen_version: seen_version.unwrap_or(state.version),
        }
    }

    fn poll_changed(&mut self, cx: &Context<'_>) -> Poll<Result<(), RecvError>> {
        let mut state = self.channel.state.lock();
        if state.version != self.seen_version {
            self.seen_version = state.version;
            return Poll::Ready(Ok(()));
        }
        if state.senders == 0 {
            return Poll::Ready(Err(RecvError(())));
        }
        let is_current = |(id, waker): &(u64, Waker)| *id == self.id && waker.will_wake(cx.waker());
        if !state.wakers.iter().any(is_current) {
            let outdated = state.take_waker(self.id);
            state.wakers.push((self.id, cx.waker().clone()));
            drop((state, outdated));
        }
        Poll::Pending
    }
}

impl<T: Send + Sync> WatchReceiver<LightWatch, T> for Receiver<T> {
    async fn changed(&mut self) -> Result<(), RecvError> {
        tokio::task::coop::cooperative(poll_fn(|cx| self.poll_changed(cx))).await
    }

    fn borrow_watched(&self) -> RwLockReadGuard<'_, T> {
        self.channel.value.read()
    }

    fn borrow_and_update(&mut self) -> RwLockReadGuard<'_, T> {
        let value = self.channel.value.read();
        self.seen_version = self.channel.state.lock().version;
        value
    }
}

impl<T> Clone for Receiver<T> {
    fn clone(&self) -> Self {
        Self::new(&self.channel, Some(self.seen_version))
    }
}

impl<T> Drop for Receiver<T> {
    fn drop(&mut self) {
        let mut state = self.channel.state.lock();
        state.receivers -= 1;
        let waker = state.take_waker(self.id);
        drop((state, waker));
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn passes_the_tests_of_openraft() {
        type Suite = openraft::rt::testing::Suite<crate::platform::Runtime>;
        Suite::test_watch_init_value().await;
        Suite::test_watch_overwrite_init_value().await;
        Suite::test_watch_send_error_no_receiver().await;
        Suite::test_watch_send_if_modified().await;
        Suite::test_watch_wait_until().await;
        Suite::test_watch_changed_marks_as_seen().await;
        Suite::test_watch_borrow_and_update_marks_seen().await;
        Suite::test_watch_changed_returns_immediately_when_unseen().await;
        Suite::test_watch_multiple_borrow_then_changed().await;
        Suite::test_watch_wait_loop_pattern().await;
        Suite::test_watch_multiple_receivers().await;
        Suite::test_watch_subscribe().await;
    }

    #[tokio::test]
    async fn dropped_receivers_leave_no_waker_and_the_last_sender_wakes_the_others() {
        let (sender, mut receiver) = LightWatch::channel(0);
        assert!(receiver.clone().changed().now_or_never().is_none());
        assert!(sender.0.state.lock().wakers.is_empty());
        drop(sender.clone());
        let waiting = tokio::spawn(async move { receiver.changed().await });
        tokio::task::yield_now().await;
        assert!(!waiting.is_finished());
        drop(sender);
        assert!(waiting.await.unwrap().is_err());
    }
}
