//! What pings show about a connection: whether the peer answers, its round trip, and how many bytes have arrived.
//!
//! A cut cable or a lost machine sends no FIN, and the system would retransmit for minutes. Silence is counted in checks, not in
//! time, so that a process that was paused itself does not blame its peers.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::frame::{Frame, Kind};
use super::outbound::{Outbound, OverflowPolicy, PushError};
use super::window::{Position, Window};
use crate::platform::{monotonic_now, since};

/// The ID of a pong that answers the oldest ping. Builds that forward no requests send 0.
pub(super) const PONG_ANSWER: u64 = 1;
/// The ID of a pong that answers no ping. It shows that a large frame is still arriving.
pub(super) const PONG_PROGRESS: u64 = 2;

/// A peer that was silent at this many checks in a row has left two pings unanswered.
const UNRESPONSIVE_CHECKS: u32 = 3;
/// Beyond this many unanswered pings, no more are sent.
const PINGS_MAX: usize = 1024;
/// The number of recent round trips that are stored.
const SAMPLES_MAX: usize = 7;
/// Smaller stream messages, such as acknowledgements, never wait for the window.
const WINDOWED_BYTES_MIN: usize = 1024;

#[derive(Debug, Default)]
struct State {
    window: Window,
    /// The unanswered pings, oldest first.
    pings: VecDeque<(Instant, Position)>,
    answered: u64,
    round_trips: VecDeque<Duration>,
    is_closed: bool,
}

#[derive(Debug, Default)]
pub(super) struct Link {
    state: Mutex<State>,
    changed: Notify,
    /// Streams get the window in order of arrival.
    turn: tokio::sync::Mutex<()>,
    silent_checks: AtomicU32,
    can_forward: AtomicBool,
}

impl Link {
    /// Records a sign that the connection works. The peer's pings are none: they also arrive when this side's bytes do not.
    pub(super) fn record_answer(&self) {
        self.silent_checks.store(0, Ordering::Relaxed);
    }

    /// Returns the number of earlier checks since the last answer.
    pub(super) fn check(&self) -> u32 {
        self.silent_checks.fetch_add(1, Ordering::Relaxed)
    }

    pub(super) fn is_responsive(&self) -> bool {
        self.silent_checks.load(Ordering::Relaxed) < UNRESPONSIVE_CHECKS
    }

    pub(super) fn can_forward(&self) -> bool {
        self.can_forward.load(Ordering::Relaxed)
    }

    /// The median of the recent round trips.
    pub(super) fn round_trip(&self) -> Option<Duration> {
        let mut samples = Vec::from(self.state.lock().round_trips.clone());
        samples.sort_unstable();
        samples.get(samples.len().checked_sub(1)? / 2).copied()
    }

    /// The shortest recent round trip, which a busy process distorts least.
    pub(super) fn distance(&self) -> Option<Duration> {
        self.state.lock().round_trips.iter().min().copied()
    }

    /// Returns the number of pings so far.
    pub(super) fn ping(&self, outbound: &Outbound) -> u64 {
        let mut state = self.state.lock();
        if state.pings.len() < PINGS_MAX
            && outbound
                .push(Frame::bare(Kind::Ping, 0), OverflowPolicy::UseReserve)
                .is_ok()
        {
            let position = state.window.ping();
            state.pings.push_back((monotonic_now(), position));
        }
        state.answered + state.pings.len() as u64
    }

    pub(super) fn record_pong(&self, id: u64) {
        if id == PONG_PROGRESS {
            return;
        }
        self.can_forward.store(id == PONG_ANSWER, Ordering::Relaxed);
        let mut state = self.state.lock();
        let Some((sent_at, position)) = state.pings.pop_front() else {
            return;
        };
        let round_trip = since(sent_at);
        state.answered += 1;
        state.window.confirm(position, round_trip);
        state.round_trips.truncate(SAMPLES_MAX - 1);
        state.round_trips.push_front(round_trip);
        drop(state);
        self.changed.notify_waiters();
    }

    pub(super) fn close(&self) {
        self.state.lock().is_closed = true;
        self.changed.notify_waiters();
    }

    async fn until(&self, condition: impl Fn(&State) -> bool) {
        let is_over = |state: &State| state.is_closed || condition(state);
        loop {
            let changed = self.changed.notified();
            if is_over(&self.state.lock()) {
                return;
            }
            changed.await;
        }
    }

    /// Queues a stream's message once the window has room. Cancel safe.
    pub(super) async fn send(&self, outbound: &Outbound, frame: Frame) -> Result<(), PushError> {
        let bytes = frame.payload.len();
        if bytes < WINDOWED_BYTES_MIN {
            return outbound.push_when_room(frame).await;
        }
        let _turn = self.turn.lock().await;
        self.until(|state| state.window.has_room()).await;
        outbound.push_when_room(frame).await?;
        if self.state.lock().window.add(bytes) {
            self.ping(outbound);
        }
        Ok(())
    }

    /// Waits until the peer has every message that is queued or waits for the window now, or the connection is closed.
    pub(super) async fn flush(&self, outbound: &Outbound) {
        drop(self.turn.lock().await);
        let pings = self.ping(outbound);
        self.until(|state| state.answered >= pings).await;
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_full_window_holds_back_large_messages_until_a_pong_of_any_build() {
        let (link, outbound) = (Link::default(), Outbound::default());
        let sends = |bytes| {
            link.send(&outbound, Frame::new(Kind::Data, 1, vec![0; bytes].into()))
                .now_or_never()
                .is_some()
        };
        for id in [0, PONG_ANSWER] {
            assert!(sends(1 << 20));
            link.record_pong(PONG_PROGRESS);
            assert!(!sends(WINDOWED_BYTES_MIN) && sends(WINDOWED_BYTES_MIN - 1));
            tokio::time::advance(Duration::from_millis(80)).await;
            link.record_pong(id);
            assert_eq!(link.can_forward(), id != 0);
        }
        assert_eq!(link.round_trip(), Some(Duration::from_millis(80)));
    }
}
