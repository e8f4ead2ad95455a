//! Flow control: limits the bytes that a connection's streams have in the network.
//!
//! Bytes beyond what a link carries in one round trip only wait in buffers, in front of heartbeats. So a full window grows while
//! round trips are as short as on the idle link, and shrinks when they get longer.

use std::time::Duration;

const INITIAL_BYTES: u64 = 512 << 10;
const BYTES_MIN: u64 = 128 << 10;
const BYTES_MAX: u64 = 32 << 20;
/// The window shrinks above this queueing delay, and grows below half of it.
const QUEUEING_MAX: Duration = Duration::from_millis(100);
/// How often arrival is confirmed within one window.
const CONFIRMATIONS: u64 = 4;
/// A confirmation shrinks the window by its size divided by this. It grows by half as much, because the effect shows a round trip later.
const STEP_DIVISOR: u64 = 8;

/// The position of a ping among the bytes that were sent. Its pong confirms that all earlier bytes have arrived.
#[derive(Clone, Copy, Debug)]
pub(super) struct Position {
    sent: u64,
    was_idle: bool,
}

#[derive(Debug)]
pub(super) struct Window {
    limit: u64,
    sent: u64,
    pinged: u64,
    arrived: u64,
    /// The round trip without queueing.
    idle_round_trip: Duration,
}

impl Default for Window {
    fn default() -> Self {
        Self {
            limit: INITIAL_BYTES,
            sent: 0,
            pinged: 0,
            arrived: 0,
            idle_round_trip: Duration::MAX,
        }
    }
}

impl Window {
    /// Any room admits one message of any size.
    pub(super) fn has_room(&self) -> bool {
        self.sent - self.arrived < self.limit
    }

    /// Counts a message, and returns whether a ping must follow it.
    pub(super) fn add(&mut self, bytes: usize) -> bool {
        self.sent += bytes as u64;
        self.sent - self.pinged >= self.limit / CONFIRMATIONS
    }

    pub(super) fn ping(&mut self) -> Position {
        self.pinged = self.sent;
        Position {
            sent: self.sent,
            was_idle: self.sent == self.arrived,
        }
    }

    pub(super) fn confirm(&mut self, position: Position, round_trip: Duration) {
        if position.was_idle || round_trip < self.idle_round_trip {
            self.idle_round_trip = round_trip;
        }
        let queueing = round_trip - self.idle_round_trip;
        let step = self.limit / STEP_DIVISOR;
        if position.was_idle {
            // The link may change before the next transfer.
            self.limit = self.limit.midpoint(INITIAL_BYTES);
        } else if !self.has_room() && queueing < QUEUEING_MAX / 2 {
            self.limit = BYTES_MAX.min(self.limit + step / 2);
        } else if !self.has_room() && self.limit == BYTES_MIN && queueing > QUEUEING_MAX {
            // A delay that remains with the smallest window belongs to the link.
            self.idle_round_trip = round_trip;
        } else if !self.has_room() && queueing > QUEUEING_MAX {
            self.limit = BYTES_MIN.max(self.limit - step);
        }
        self.arrived = position.sent;
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    /// Sends for a minute over a modelled link. Returns the share of its bandwidth that was used, and the longest queueing delay.
    fn saturate(window: &mut Window, bytes_per_s: f64, round_trip_s: f64) -> (f64, f64) {
        const MESSAGE_BYTES: usize = 128 << 10;
        let (mut now, mut free_at, mut queueing_max) = (0.0, 0.0_f64, 0.0_f64);
        let mut pings = VecDeque::new();
        while now < 60.0 {
            while window.has_room() {
                free_at = free_at.max(now) + MESSAGE_BYTES as f64 / bytes_per_s;
                queueing_max = queueing_max.max(free_at - now);
                if window.add(MESSAGE_BYTES) {
                    pings.push_back((window.ping(), now, free_at + round_trip_s));
                }
            }
            let (position, sent_at, answered_at) =
                pings.pop_front().expect("a full window awaits a pong");
            now = answered_at;
            window.confirm(position, Duration::from_secs_f64(now - sent_at));
        }
        (window.arrived as f64 / now / bytes_per_s, queueing_max)
    }

    #[test]
    fn a_transfer_uses_most_of_a_link_and_queues_for_much_less_than_a_lease() {
        for (bytes_per_s, round_trip_s) in [(3e6, 0.001), (3e6, 0.25), (50e6, 0.25), (500e6, 0.001)]
        {
            // The link's round trip may have been shorter when it was last idle.
            for idle_s in [round_trip_s, 0.001] {
                let mut window = Window::default();
                let idle = window.ping();
                window.confirm(idle, Duration::from_secs_f64(idle_s));
                let (used, queueing_s) = saturate(&mut window, bytes_per_s, round_trip_s);
                assert!(
                    used > 0.5 && queueing_s < 0.3,
                    "{bytes_per_s} B/s, {round_trip_s} s, idle {idle_s}: {used}, {queueing_s}"
                );
            }
        }
    }
}
