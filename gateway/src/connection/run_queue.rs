//! Shares the runtime between clients' tasks and the rest of the process, and measures how long those tasks wait.
//!
//! The runtime runs ready tasks in arrival order, so each step of consensus would wait behind every ready connection. Here the
//! connections get a time slice per *round*. Once it is spent, a ready task waits in this queue for its *turn*, which is one poll.
//! Between two rounds, the runtime runs its other tasks and polls its sockets and timers.
//!
//! Invariants: turns are given in arrival order. A connection waits at most once at a time, so `connections_max` bounds the
//! waiting tasks. Nothing waits unless [`RunQueue::drive`] runs.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use metrics::Gauge;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::standing_queue::StandingQueue;

/// The next round starts after this long even if a long task occupies the driver's thread, so that other threads do not idle.
const YIELD_TIME_MAX: Duration = Duration::from_millis(2);

/// A queue is congested while this many tasks wait, the oldest for this long. New visitors are then slowed, well before any request
/// is rejected.
const CONGESTED_WAITING_MIN: usize = 24;
const CONGESTED_DELAY_MIN: Duration = Duration::from_millis(25);

/// The size of a round, for each thread of the runtime.
#[derive(Clone, Copy, Debug)]
pub(super) struct RoundSize {
    pub(super) slice: Duration,
    /// Keeps clients going on a machine where one turn takes the whole slice.
    pub(super) turns_min: u64,
    /// Bounds a round whose turns are much slower than those of the round before.
    pub(super) turns_max: u64,
}

#[derive(Debug)]
pub(super) struct RunQueue {
    size: RoundSize,
    threads: u64,
    /// The time and the turns that the current round has used.
    spent_ns: AtomicU64,
    turns: AtomicU64,
    has_waiters: AtomicBool,
    was_congested: AtomicBool,
    /// All tasks that run in this queue, ready or not.
    tasks: AtomicUsize,
    standing_delay_ms: AtomicU64,
    /// Tickets are numbered in arrival order. Those below this number may take their turn.
    released: AtomicU64,
    /// The tickets that have been neither used nor dropped.
    open_tickets: AtomicU64,
    state: Mutex<State>,
    first_waiter: Notify,
    delay_gauge: Gauge,
}

#[derive(Debug, Default)]
struct State {
    is_driven: bool,
    waiters: VecDeque<(Instant, Waker)>,
    standing: StandingQueue,
}

impl RunQueue {
    pub(super) fn new(name: &'static str, size: RoundSize, threads: usize) -> Self {
        Self {
            size,
            threads: threads as u64,
            spent_ns: AtomicU64::new(0),
            turns: AtomicU64::new(0),
            has_waiters: AtomicBool::new(false),
            was_congested: AtomicBool::new(false),
            tasks: AtomicUsize::new(0),
            standing_delay_ms: AtomicU64::new(0),
            released: AtomicU64::new(0),
            open_tickets: AtomicU64::new(0),
            state: Mutex::default(),
            first_waiter: Notify::new(),
            delay_gauge: metrics::gauge!("gateway_queue_delay_seconds", "queue" => name),
        }
    }

    /// Polls `work` only in its turns. The result must stay in one task, because a waiter's waker is not updated.
    pub(super) fn run<F>(&self, work: F) -> Scheduled<'_, F> {
        self.tasks.fetch_add(1, Ordering::Relaxed);
        Scheduled {
            queue: self,
            ticket: None,
            work,
        }
    }

    pub(super) fn has_waiters(&self) -> bool {
        self.has_waiters.load(Ordering::Relaxed)
    }

    /// Whether the queue has been congested since the last call.
    pub(super) fn take_congestion(&self) -> bool {
        self.was_congested.swap(false, Ordering::Relaxed)
    }

    /// How long the tasks of the current round have waited, if the queue is [standing](StandingQueue); otherwise zero.
    pub(super) fn standing_delay(&self) -> Duration {
        Duration::from_millis(self.standing_delay_ms.load(Ordering::Relaxed))
    }

    /// Starts the rounds, and never returns. Dropping it releases all waiters, so that connections can drain at shutdown.
    pub(super) async fn drive(&self) {
        let _driver = Driver::new(self);
        loop {
            if !self.has_waiters() {
                self.first_waiter.notified().await;
            }
            // Either outcome starts the round.
            let _ = tokio::time::timeout(YIELD_TIME_MAX, tokio::task::yield_now()).await;
            self.start_round(Instant::now());
        }
    }

    fn budget_ns(&self) -> u64 {
        self.size.slice.as_nanos() as u64 * self.threads
    }

    /// Returns `None` if the task may run at once.
    fn enqueue(&self, waker: &Waker) -> Option<Ticket<'_>> {
        if !self.has_waiters() && self.spent_ns.load(Ordering::Relaxed) < self.budget_ns() {
            return None;
        }
        let mut state = self.state.lock();
        if !state.is_driven {
            return None;
        }
        let number = self.released.load(Ordering::Relaxed) + state.waiters.len() as u64;
        state.waiters.push_back((Instant::now(), waker.clone()));
        self.open_tickets.fetch_add(1, Ordering::Relaxed);
        if !self.has_waiters.swap(true, Ordering::Relaxed) {
            self.first_waiter.notify_one();
        }
        Some(Ticket {
            queue: self,
            number,
        })
    }

    /// Releases as many waiters as fit into the slice, judging by the last round. They are woken together, so that their commands
    /// share log entries and writes to peers.
    fn start_round(&self, now: Instant) {
        let spent_ns = self.spent_ns.swap(0, Ordering::Relaxed);
        let last_turns = self.turns.swap(0, Ordering::Relaxed);
        let turns = (self.budget_ns().saturating_mul(last_turns) / spent_ns.max(1)).clamp(
            self.size.turns_min * self.threads,
            self.size.turns_max * self.threads,
        );
        let mut state = self.state.lock();
        let waiting = state.waiters.len();
        // With several threads, the last round may not have ended yet.
        let open_tickets = self.open_tickets.load(Ordering::Relaxed);
        let unused = open_tickets.saturating_sub(waiting as u64);
        let count = waiting.min(turns.saturating_sub(unused) as usize);
        // No round may follow the one that empties the queue, so that one must leave no delay behind.
        let delay = match state.waiters.front() {
            Some((since, _)) if count < waiting => now.saturating_duration_since(*since),
            _ => Duration::ZERO,
        };
        if waiting >= CONGESTED_WAITING_MIN && delay >= CONGESTED_DELAY_MIN {
            self.was_congested.store(true, Ordering::Relaxed);
        }
        let tasks = self.tasks.load(Ordering::Relaxed);
        let standing_ms = match state.standing.observe(now, delay, waiting, tasks) {
            true => delay.as_millis() as u64,
            false => 0,
        };
        self.standing_delay_ms.store(standing_ms, Ordering::Relaxed);
        self.delay_gauge.set(delay.as_secs_f64());
        let wakers = self.release(&mut state, count);
        drop(state);
        wakers.into_iter().for_each(Waker::wake);
    }

    fn release(&self, state: &mut State, count: usize) -> Vec<Waker> {
        self.released.fetch_add(count as u64, Ordering::Release);
        let has_waiters = count < state.waiters.len();
        self.has_waiters.store(has_waiters, Ordering::Relaxed);
        let released = state.waiters.drain(..count);
        released.map(|(_, waker)| waker).collect()
    }
}

/// Tasks wait only while this exists.
struct Driver<'a>(&'a RunQueue);

impl<'a> Driver<'a> {
    fn new(queue: &'a RunQueue) -> Self {
        queue.state.lock().is_driven = true;
        Self(queue)
    }
}

impl Drop for Driver<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.is_driven = false;
        self.0.standing_delay_ms.store(0, Ordering::Relaxed);
        let count = state.waiters.len();
        let wakers = self.0.release(&mut state, count);
        drop(state);
        wakers.into_iter().for_each(Waker::wake);
    }
}

/// A task's place in the queue.
struct Ticket<'a> {
    queue: &'a RunQueue,
    number: u64,
}

impl Drop for Ticket<'_> {
    fn drop(&mut self) {
        self.queue.open_tickets.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The future of [`RunQueue::run`].
pub(super) struct Scheduled<'a, F> {
    queue: &'a RunQueue,
    ticket: Option<Ticket<'a>>,
    work: F,
}

impl<F> Drop for Scheduled<'_, F> {
    fn drop(&mut self) {
        self.queue.tasks.fetch_sub(1, Ordering::Relaxed);
    }
}

impl<F: Future + Unpin> Future for Scheduled<'_, F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let this = self.get_mut();
        let queue = this.queue;
        if this.ticket.is_none() {
            this.ticket = queue.enqueue(cx.waker());
        }
        if let Some(ticket) = &this.ticket
            && ticket.number >= queue.released.load(Ordering::Acquire)
        {
            return Poll::Pending;
        }
        this.ticket = None;
        let started = Instant::now();
        let outcome = Pin::new(&mut this.work).poll(cx);
        let took_ns = started.elapsed().as_nanos() as u64;
        queue.spent_ns.fetch_add(took_ns, Ordering::Relaxed);
        queue.turns.fetch_add(1, Ordering::Relaxed);
        outcome
    }
}

#[cfg(test)]
mod tests {
    use std::future::{Ready, ready};
    use std::sync::Arc;

    use futures_util::FutureExt;
    use tokio::task::{JoinSet, yield_now};

    use super::*;

    type Waiter<'a> = Scheduled<'a, Ready<usize>>;

    /// With a slice of zero, every task waits and each round has two turns, on a machine of any speed.
    fn queue_with(slice: Duration) -> RunQueue {
        let size = RoundSize {
            slice,
            turns_min: 2,
            turns_max: 8,
        };
        RunQueue::new("test", size, 1)
    }

    /// Polls each task, and returns the numbers of those that had their turn.
    fn poll_all(tasks: &mut Vec<Waiter<'_>>) -> Vec<usize> {
        let mut done = Vec::new();
        tasks.retain_mut(|task| {
            let number = task.now_or_never();
            done.extend(number);
            number.is_none()
        });
        done
    }

    fn waiters(queue: &RunQueue, count: usize) -> Vec<Waiter<'_>> {
        let mut tasks: Vec<_> = (0..count).map(|number| queue.run(ready(number))).collect();
        assert!(poll_all(&mut tasks).is_empty());
        tasks
    }

    #[test]
    fn tasks_wait_once_the_slice_is_spent_and_a_round_fits_the_slice() {
        let queue = queue_with(Duration::from_secs(3_600));
        let _driver = Driver::new(&queue);
        assert_eq!(queue.run(ready(7)).now_or_never(), Some(7));
        queue
            .spent_ns
            .store(2 * queue.budget_ns(), Ordering::Relaxed);
        queue.turns.store(6, Ordering::Relaxed);
        let mut tasks = waiters(&queue, 5);
        queue.start_round(Instant::now());
        assert_eq!(queue.run(ready(7)).now_or_never(), None, "no overtaking");
        assert_eq!(poll_all(&mut tasks), [0, 1, 2]);
    }

    #[test]
    fn rounds_do_not_pile_up_and_no_waiter_is_left_behind() {
        let queue = queue_with(Duration::ZERO);
        let driver = Driver::new(&queue);
        let mut tasks = waiters(&queue, 9);
        queue.start_round(Instant::now());
        queue.start_round(Instant::now());
        assert_eq!(poll_all(&mut tasks), [0, 1]);
        queue.start_round(Instant::now());
        // These connections close before they use their turns.
        drop(tasks.drain(..2));
        queue.start_round(Instant::now());
        assert_eq!(poll_all(&mut tasks), [4, 5]);
        drop(driver);
        assert_eq!(poll_all(&mut tasks), [6, 7, 8]);
        assert_eq!(queue.run(ready(7)).now_or_never(), Some(7));
    }

    #[test]
    fn a_standing_queue_reports_its_delay_until_it_has_drained() {
        let queue = queue_with(Duration::ZERO);
        let _driver = Driver::new(&queue);
        let mut tasks = waiters(&queue, 600);
        let (mut now, mut delays) = (Instant::now(), Vec::new());
        while !tasks.is_empty() {
            now += Duration::from_secs(1);
            queue.start_round(now);
            delays.push(queue.standing_delay());
            assert_eq!(poll_all(&mut tasks).len(), 2);
        }
        assert!(queue.take_congestion() && !queue.take_congestion());
        assert_eq!(delays[0], Duration::ZERO);
        assert!(delays[9] >= Duration::from_secs(10));
        assert_eq!(queue.standing_delay(), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn another_task_overtakes_a_crowd() {
        let queue = Arc::new(queue_with(Duration::ZERO));
        let driven = Arc::clone(&queue);
        let driver = tokio::spawn(async move { driven.drive().await });
        while !queue.state.lock().is_driven {
            yield_now().await;
        }
        let (served, mut crowd) = (Arc::new(AtomicU64::new(0)), JoinSet::new());
        for _ in 0..1_000 {
            let (queue, served) = (Arc::clone(&queue), Arc::clone(&served));
            crowd.spawn(async move {
                queue.run(ready(())).await;
                served.fetch_add(1, Ordering::Relaxed);
            });
        }
        let heartbeat = tokio::spawn(async move { served.load(Ordering::Relaxed) });
        let served_before = heartbeat.await.expect("no panic");
        assert!(served_before < 100, "{served_before}");
        assert_eq!(crowd.join_all().await.len(), 1_000);
        driver.abort();
    }
}
