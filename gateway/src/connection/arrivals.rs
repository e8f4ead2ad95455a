//! Paces new visitors before their TLS handshake, so that a crowd gets only the time that connected callers leave.
//!
//! A visitor's first connection leads to dozens of requests and further connections. Rejecting those at random would let nobody
//! finish, so only an address that has not connected lately waits here. It waits long, because it cannot be told when to return:
//! a closed connection is an error page in a browser, and an immediate retry in a program.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Instant, sleep};

use crate::cache::Cache;

const KNOWN_ADDRESSES_MAX: usize = 65_536;
const KNOWN_FOR: Duration = Duration::from_secs(3_600);
/// Browsers give a handshake 30 s.
const WAIT_MAX: Duration = Duration::from_secs(25);
/// Once the oldest has waited this long, the newest go first, because their clients are sure to be there still.
const IN_ORDER_WAIT_MAX: Duration = Duration::from_secs(2);
/// The rate changes once in this period.
const PERIOD: Duration = Duration::from_millis(200);
const RELEASE_INTERVAL: Duration = Duration::from_millis(20);
const RATE_MIN_PER_S: f64 = 2.0;
const DECREASE_FACTOR: f64 = 0.7;
const INCREASE_FACTOR: f64 = 1.15;
/// Applies below the usual rate. Otherwise a stall of two seconds would hold back a steady flow of visitors for five more.
const RECOVERY_FACTOR: f64 = 2.0;
/// The usual rate is a moving average over about this time.
const USUAL_RATE_WINDOW: Duration = Duration::from_secs(10);
/// The limit ends after this long without congestion or waiting visitors.
const LIMIT_LINGERS: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct Arrivals {
    known: Cache<IpAddr, Instant>,
    /// Beyond this, the oldest waiting connection is closed.
    waiting_max: usize,
    state: Mutex<State>,
    first_waiter: Notify,
}

#[derive(Debug)]
struct State {
    waiting: VecDeque<(Instant, oneshot::Sender<()>)>,
    period_began: Instant,
    admitted_in_period: u32,
    usual_per_s: f64,
    limit: Option<Limit>,
}

#[derive(Clone, Copy, Debug)]
struct Limit {
    per_s: f64,
    /// When the next visitor is due.
    next: Instant,
    last_needed: Instant,
}

impl Arrivals {
    pub(super) fn new(waiting_max: usize) -> Self {
        Self {
            known: Cache::new(KNOWN_ADDRESSES_MAX),
            waiting_max,
            state: Mutex::new(State {
                waiting: VecDeque::new(),
                period_began: Instant::now(),
                admitted_in_period: 0,
                usual_per_s: 0.0,
                limit: None,
            }),
            first_waiter: Notify::new(),
        }
    }

    /// Waits for the address's turn. Returns false if the connection must be closed. `was_congested` says whether connected
    /// callers have been delayed since its last call.
    pub(super) async fn admit(&self, address: IpAddr, was_congested: impl Fn() -> bool) -> bool {
        let is_known = self
            .known
            .get(address)
            .is_some_and(|at| at.elapsed() < KNOWN_FOR);
        if !is_known
            && let Some(turn) = self.enqueue(was_congested)
            && turn.await.is_err()
        {
            return false;
        }
        self.known.insert(address, Instant::now());
        true
    }

    /// Returns `None` if the visitor need not wait.
    fn enqueue(&self, was_congested: impl Fn() -> bool) -> Option<oneshot::Receiver<()>> {
        let (mut state, now) = (self.state.lock(), Instant::now());
        state.adjust(now, was_congested);
        if state.waiting.is_empty() && state.take_turn(now) {
            return None;
        }
        if state.waiting.len() >= self.waiting_max {
            state.waiting.pop_front();
        }
        let (sender, turn) = oneshot::channel();
        state.waiting.push_back((now, sender));
        self.first_waiter.notify_one();
        Some(turn)
    }

    /// Releases the waiting visitors, and never returns.
    pub(super) async fn drive(&self, was_congested: impl Fn() -> bool) {
        loop {
            let is_idle = self.state.lock().waiting.is_empty();
            if is_idle {
                self.first_waiter.notified().await;
            }
            sleep(RELEASE_INTERVAL).await;
            let (mut state, now) = (self.state.lock(), Instant::now());
            state.adjust(now, &was_congested);
            state.release(now);
        }
    }
}

impl State {
    fn adjust(&mut self, now: Instant, was_congested: impl Fn() -> bool) {
        let length = now - self.period_began;
        if length < PERIOD {
            return;
        }
        let admitted_per_s = f64::from(self.admitted_in_period) / length.as_secs_f64();
        (self.period_began, self.admitted_in_period) = (now, 0);
        let weight = length.div_duration_f64(USUAL_RATE_WINDOW).min(1.0);
        self.usual_per_s += weight * (admitted_per_s - self.usual_per_s);
        // After a long period without visitors, the congestion may be long past.
        if was_congested() && length < LIMIT_LINGERS {
            let per_s = self.limit.map_or(admitted_per_s, |limit| limit.per_s);
            self.limit = Some(Limit {
                per_s: (per_s * DECREASE_FACTOR).max(RATE_MIN_PER_S),
                next: self.limit.map_or(now, |limit| limit.next),
                last_needed: now,
            });
        } else if let Some(limit) = &mut self.limit {
            if !self.waiting.is_empty() {
                let recovered = self.usual_per_s.min(limit.per_s * RECOVERY_FACTOR);
                limit.per_s = recovered.max(limit.per_s * INCREASE_FACTOR);
                limit.last_needed = now;
            } else if now - limit.last_needed >= LIMIT_LINGERS {
                self.limit = None;
            }
        }
    }

    fn take_turn(&mut self, now: Instant) -> bool {
        if let Some(limit) = &mut self.limit {
            if now < limit.next {
                return false;
            }
            // At most one period's unused turns are saved.
            let unused = (now - limit.next).min(PERIOD);
            limit.next = now - unused + Duration::from_secs_f64(1.0 / limit.per_s);
        }
        self.admitted_in_period += 1;
        true
    }

    fn release(&mut self, now: Instant) {
        while let Some(waited) = self.waiting.front().map(|(since, _)| now - *since) {
            if waited >= WAIT_MAX {
                self.waiting.pop_front();
                continue;
            }
            if !self.take_turn(now) {
                return;
            }
            let next = match waited < IN_ORDER_WAIT_MAX {
                true => self.waiting.pop_front(),
                false => self.waiting.pop_back(),
            };
            if let Some((_, turn)) = next {
                // The gateway may be stopping.
                let _ = turn.send(());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use futures_util::future::join_all;

    use super::*;

    fn address(number: u32) -> IpAddr {
        IpAddr::V4(number.into())
    }

    /// Whether each of 1,000 simultaneous visitors is admitted by a gateway that stays congested for this long.
    async fn crowd(arrivals: &Arrivals, congested_s: u64) -> Vec<bool> {
        sleep(PERIOD).await;
        let began = Instant::now();
        let was_congested = || began.elapsed().as_secs() < congested_s;
        let visits = (0..1_000).map(|number| arrivals.admit(address(number), was_congested));
        tokio::select! {
            admitted = join_all(visits) => admitted,
            () = arrivals.drive(was_congested) => unreachable!("it never returns"),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_congested_gateway_keeps_admitting_some_visitors_and_all_who_return() {
        let arrivals = Arrivals::new(1_000);
        let admitted = crowd(&arrivals, 60).await;
        let count = admitted.iter().filter(|is_in| **is_in).count();
        assert!((48..54).contains(&count), "{count}");
        assert_eq!([2, 500, 999].map(|at| admitted[at]), [true, false, true]);
        for _ in 0..10 {
            assert_eq!(
                arrivals.admit(address(2), || true).now_or_never(),
                Some(true)
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_steady_flow_of_visitors_hardly_waits_for_frequent_short_congestions() {
        let (arrivals, began) = (Arrivals::new(1_000), Instant::now());
        // From the 30th second on, every third period for ten seconds.
        let was_congested = || {
            let period = began.elapsed().as_millis() / PERIOD.as_millis();
            (150..200).contains(&period) && period.is_multiple_of(3)
        };
        let visit = async |number: u32| {
            sleep(Duration::from_millis(10) * number).await;
            let arrived = Instant::now();
            assert!(arrivals.admit(address(number), was_congested).await);
            arrived.elapsed()
        };
        let waits = tokio::select! {
            waits = join_all((0..5_000).map(visit)) => waits,
            () = arrivals.drive(was_congested) => unreachable!("it never returns"),
        };
        let longest = waits.into_iter().max().expect("visitors");
        assert!((PERIOD / 10..6 * PERIOD).contains(&longest), "{longest:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn after_the_congestion_all_waiting_visitors_are_admitted_and_the_limit_ends() {
        let arrivals = Arrivals::new(900);
        let admitted = crowd(&arrivals, 5).await;
        assert_eq!(admitted.iter().filter(|is_in| **is_in).count(), 1 + 900);
        sleep(LIMIT_LINGERS).await;
        for number in 1_000..9_000 {
            assert_eq!(
                arrivals.admit(address(number), || false).now_or_never(),
                Some(true)
            );
        }
    }
}
