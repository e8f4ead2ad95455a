//! Shares the runtime between clients' tasks and the rest of the process, and measures how long those tasks wait.
//!
//! The runtime runs ready tasks in arrival order, so each step of consensus would wait behind every ready connection. Here the
//! connections get a time slice per *round*. Once it is spent, a ready task waits in this queue for its *turn*, which is one poll.
//! Between two rounds, the runtime runs its other tasks and polls its sockets and timers.
//!
//! Invariants: within a [`Class`], turns are given in arrival order. A connection waits at most once in each class, so
//! `connections_max` bounds the waiting tasks. Nothing waits unless [`RunQueue::drive`] runs.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use metrics::Gauge;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

use super::Class;
use super::standing_queue::StandingQueue;

/// The length of a round, for each thread of the runtime.
const SLICE_NS: u64 = 5_000_000;
/// The fewest and the most turns in a slice, by class. The minimum keeps clients going on a machine where one turn takes the whole
/// slice. The maximum bounds a round whose turns are much slower than those of the round before.
const TURNS: [(u64, u64); 3] = [(32, 256), (32, 256), (2, 16)];
/// Each thread admits a new visitor this often, even if the other classes leave no time. A visit without a waiting room causes
/// about twenty times the work of its first turn, so a share of each round would overload the gateway by itself.
const NEW_TURN_INTERVAL_MAX: Duration = Duration::from_millis(100);
/// The next round starts after this long even if a long task occupies the driver's thread, so that other threads do not idle.
const YIELD_TIME_MAX: Duration = Duration::from_millis(2);

#[derive(Debug)]
pub(in crate::connection) struct RunQueue {
    threads: u64,
    counters: [Counters; 3],
    has_waiters: AtomicBool,
    /// All tasks in [`Self::run`], ready or not.
    tasks: AtomicU64,
    standing_delay_ms: AtomicU64,
    state: Mutex<State>,
    first_waiter: Notify,
    connected_delay: Gauge,
    new_delay: Gauge,
}

/// The part of a class's state that needs no lock.
#[derive(Debug, Default)]
struct Counters {
    /// The time and the turns that the current round has used.
    spent_ns: AtomicU64,
    turns: AtomicU64,
    /// Tickets below this number may take their turn.
    released: AtomicU64,
    /// The tickets that have been neither used nor dropped.
    open_tickets: AtomicU64,
}

#[derive(Debug)]
struct State {
    is_driven: bool,
    next_ticket: u64,
    /// By class and ticket.
    waiters: [BTreeMap<u64, (Instant, Waker)>; 3],
    /// The mean length of a turn, in the last round that had one of that class.
    turn_ns: [u64; 3],
    new_turn_due: Instant,
    standing: StandingQueue,
}

impl RunQueue {
    pub(super) fn new(threads: u64) -> Self {
        let gauge = |name| metrics::gauge!("gateway_queue_delay_seconds", "queue" => name);
        Self {
            threads,
            counters: Default::default(),
            has_waiters: AtomicBool::new(false),
            tasks: AtomicU64::new(0),
            standing_delay_ms: AtomicU64::new(0),
            state: Mutex::new(State {
                is_driven: false,
                next_ticket: 0,
                waiters: Default::default(),
                turn_ns: TURNS.map(|(fewest, _)| SLICE_NS / fewest),
                new_turn_due: Instant::now(),
                standing: StandingQueue::default(),
            }),
            first_waiter: Notify::new(),
            connected_delay: gauge("connections"),
            new_delay: gauge("handshakes"),
        }
    }

    /// Polls `work` only in its turns. `class` is read each time that the task becomes ready. The future must stay in one task,
    /// because a waiter's waker is not updated.
    pub(in crate::connection) async fn run<F: Future>(
        &self,
        mut work: Pin<&mut F>,
        class: impl Fn() -> Class,
    ) -> F::Output {
        let (_task, mut ticket) = (Counted::new(&self.tasks), None);
        let polling = poll_fn(|cx| {
            let _turn = ready!(self.poll_turn(&mut ticket, class(), cx));
            work.as_mut().poll(cx)
        });
        polling.await
    }

    /// Waits for a single turn. Dropping the future gives up the place.
    pub(in crate::connection) async fn turn(&self, class: Class) -> Turn<'_> {
        let mut ticket = None;
        poll_fn(|cx| self.poll_turn(&mut ticket, class, cx)).await
    }

    pub(in crate::connection) fn has_waiters(&self) -> bool {
        self.has_waiters.load(Ordering::Relaxed)
    }

    pub(super) fn waiting(&self, class: Class) -> u64 {
        let counters = &self.counters[class as usize];
        counters.open_tickets.load(Ordering::Relaxed)
    }

    /// How long the round's connected tasks have waited, if their queue is [standing](StandingQueue); otherwise zero.
    pub(in crate::connection) fn standing_delay(&self) -> Duration {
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
            self.start_round();
        }
    }

    fn poll_turn<'a>(
        &'a self,
        ticket: &mut Option<Ticket<'a>>,
        class: Class,
        cx: &Context<'_>,
    ) -> Poll<Turn<'a>> {
        if ticket.is_none() {
            *ticket = self.enqueue(class, cx.waker());
        }
        if ticket.as_ref().is_some_and(Ticket::is_waiting) {
            return Poll::Pending;
        }
        let class = ticket.take().map_or(class, |ticket| ticket.class);
        Poll::Ready(Turn(&self.counters[class as usize], Instant::now()))
    }

    /// Returns `None` if the task may run at once.
    fn enqueue(&self, class: Class, waker: &Waker) -> Option<Ticket<'_>> {
        let spent_ns = |counters: &Counters| counters.spent_ns.load(Ordering::Relaxed);
        let spent_ns: u64 = self.counters.iter().map(spent_ns).sum();
        if !self.has_waiters() && spent_ns < SLICE_NS * self.threads {
            return None;
        }
        let mut state = self.state.lock();
        if !state.is_driven {
            return None;
        }
        let number = state.next_ticket;
        state.next_ticket += 1;
        state.waiters[class as usize].insert(number, (Instant::now(), waker.clone()));
        if !self.has_waiters.swap(true, Ordering::Relaxed) {
            self.first_waiter.notify_one();
        }
        Some(Ticket {
            queue: self,
            class,
            number,
            _open: Counted::new(&self.counters[class as usize].open_tickets),
        })
    }

    /// Releases as many waiters as fit into the slice, judging by the last round. Each class gets the time that those before it
    /// leave. The waiters are woken together, so that their commands share log entries and writes to peers.
    fn start_round(&self) {
        let (mut state, now) = (self.state.lock(), Instant::now());
        let (mut left_ns, mut wakers) = (SLICE_NS * self.threads, Vec::new());
        for class in Class::ALL {
            let turn_ns = self.measure_turns(&mut state, class);
            let waiters = &state.waiters[class as usize];
            let (waiting, oldest) = (waiters.len() as u64, waiters.values().next());
            let waited = oldest.map_or(Duration::ZERO, |(since, _)| now - *since);
            let turns = match class {
                // Otherwise clients that trickle their bodies could stop all other requests.
                Class::Finishing if self.waiting(Class::Connected) > 0 => left_ns * 3 / 4 / turn_ns,
                Class::New if now >= state.new_turn_due => self.threads.max(left_ns / turn_ns),
                _ => left_ns / turn_ns,
            };
            // With several threads, the last round may not have ended yet.
            let unused = self.waiting(class).saturating_sub(waiting);
            let count = waiting.min(turns.saturating_sub(unused));
            left_ns = left_ns.saturating_sub(turns.min(count + unused) * turn_ns);
            self.release(&mut state, class, count, &mut wakers);
            // No round may follow the one that empties the queue, so that one must leave no delay behind.
            let delay = waited * u32::from(count < waiting);
            if class == Class::Connected {
                let tasks = self.tasks.load(Ordering::Relaxed);
                let is_standing = state.standing.observe(now, delay, waiting, tasks);
                let standing_ms = u64::from(is_standing) * delay.as_millis() as u64;
                self.standing_delay_ms.store(standing_ms, Ordering::Relaxed);
                self.connected_delay.set(delay.as_secs_f64());
            } else if class == Class::New {
                self.new_delay.set(delay.as_secs_f64());
                if count > 0 {
                    state.new_turn_due = now + NEW_TURN_INTERVAL_MAX;
                }
            }
        }
        drop(state);
        wakers.into_iter().for_each(Waker::wake);
    }

    /// Resets the class's counters for a new round, and returns the expected length of its turns.
    fn measure_turns(&self, state: &mut State, class: Class) -> u64 {
        let (counters, (fewest, most)) = (&self.counters[class as usize], TURNS[class as usize]);
        let spent_ns = counters.spent_ns.swap(0, Ordering::Relaxed);
        if let Some(mean_ns) = spent_ns.checked_div(counters.turns.swap(0, Ordering::Relaxed)) {
            state.turn_ns[class as usize] = mean_ns.clamp(SLICE_NS / most, SLICE_NS / fewest);
        }
        state.turn_ns[class as usize]
    }

    fn release(&self, state: &mut State, class: Class, count: u64, wakers: &mut Vec<Waker>) {
        let waiters = &mut state.waiters[class as usize];
        let oldest = (0..count).map_while(|_| waiters.pop_first());
        wakers.extend(oldest.map(|(_, (_, waker))| waker));
        let first_waiting = *waiters.keys().next().unwrap_or(&state.next_ticket);
        let released = &self.counters[class as usize].released;
        released.store(first_waiting, Ordering::Release);
        let has_waiters = state.waiters.iter().any(|waiters| !waiters.is_empty());
        self.has_waiters.store(has_waiters, Ordering::Relaxed);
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
        let (mut state, mut wakers) = (self.0.state.lock(), Vec::new());
        state.is_driven = false;
        self.0.standing_delay_ms.store(0, Ordering::Relaxed);
        for class in Class::ALL {
            self.0.release(&mut state, class, u64::MAX, &mut wakers);
        }
        drop(state);
        wakers.into_iter().for_each(Waker::wake);
    }
}

/// Adds one to a counter until it is dropped.
struct Counted<'a>(&'a AtomicU64);

impl<'a> Counted<'a> {
    fn new(counter: &'a AtomicU64) -> Self {
        counter.fetch_add(1, Ordering::Relaxed);
        Self(counter)
    }
}

impl Drop for Counted<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// A task's place in the queue.
struct Ticket<'a> {
    queue: &'a RunQueue,
    class: Class,
    number: u64,
    _open: Counted<'a>,
}

impl Ticket<'_> {
    fn is_waiting(&self) -> bool {
        let released = &self.queue.counters[self.class as usize].released;
        self.number >= released.load(Ordering::Acquire)
    }
}

impl Drop for Ticket<'_> {
    fn drop(&mut self) {
        if self.is_waiting() {
            self.queue.state.lock().waiters[self.class as usize].remove(&self.number);
        }
    }
}

/// Charges the round for the time until it is dropped.
pub(in crate::connection) struct Turn<'a>(&'a Counters, Instant);

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let took_ns = self.1.elapsed().as_nanos() as u64;
        self.0.spent_ns.fetch_add(took_ns, Ordering::Relaxed);
        self.0.turns.fetch_add(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use futures_util::FutureExt;
    use futures_util::future::LocalBoxFuture;
    use tokio::task::{JoinSet, yield_now};

    use super::super::tests::work_for;
    use super::*;

    const SLICE: Duration = Duration::from_nanos(SLICE_NS);
    const NONE: [u32; 0] = [];

    /// A queue of one thread whose round is spent, by a turn so long that the next round has the fewest turns.
    async fn busy_queue() -> RunQueue {
        let queue = RunQueue::new(1);
        let turn = queue.turn(Class::Connected).await;
        work_for(SLICE);
        drop(turn);
        queue
    }

    /// Waiting tasks, which return their numbers.
    struct Waiters<'a>(Vec<LocalBoxFuture<'a, u32>>);

    impl<'a> Waiters<'a> {
        fn new(queue: &'a RunQueue, class: Class, count: u32, turn_time: Duration) -> Self {
            let task = move |number| async move {
                let _turn = queue.turn(class).await;
                work_for(turn_time);
                number
            };
            let mut waiters = Self((0..count).map(|n| task(n).boxed_local()).collect());
            assert_eq!(waiters.run(), NONE);
            waiters
        }

        /// Returns the numbers of the tasks that had their turn.
        fn run(&mut self) -> Vec<u32> {
            let mut done = Vec::new();
            self.0.retain_mut(|task| {
                let number = task.now_or_never();
                done.extend(number);
                number.is_none()
            });
            done
        }
    }

    #[tokio::test(start_paused = true)]
    async fn tasks_wait_once_the_slice_is_spent_and_a_round_fits_the_slice() {
        let queue = busy_queue().await;
        let _driver = Driver::new(&queue);
        let mut tasks = Waiters::new(&queue, Class::Connected, 100, SLICE / 50);
        queue.start_round();
        assert_eq!(tasks.run(), Vec::from_iter(0..32));
        let latecomer = queue.turn(Class::Connected).now_or_never();
        assert!(latecomer.is_none(), "no overtaking");
        queue.start_round();
        assert_eq!(tasks.run(), Vec::from_iter(32..82));
        queue.start_round();
        assert_eq!(tasks.run(), Vec::from_iter(82..100));
        assert!(queue.turn(Class::New).now_or_never().is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn each_class_gets_the_time_that_those_before_it_leave_and_none_starves() {
        let queue = busy_queue().await;
        let _driver = Driver::new(&queue);
        let mut classes = [
            Waiters::new(&queue, Class::Finishing, 48, SLICE / 32),
            Waiters::new(&queue, Class::Connected, 64, SLICE / 32),
            Waiters::new(&queue, Class::New, 20, SLICE / 10),
        ];
        let rounds = [(); 5].map(|()| {
            queue.start_round();
            classes.each_mut().map(|tasks| tasks.run().len())
        });
        let expected = [[24, 8, 1], [24, 8, 0], [0, 32, 0], [0, 16, 5], [0, 0, 10]];
        assert_eq!(rounds, expected);
    }

    #[tokio::test(start_paused = true)]
    async fn rounds_do_not_pile_up_and_no_waiter_is_left_behind() {
        let queue = busy_queue().await;
        let driver = Driver::new(&queue);
        let mut tasks = Waiters::new(&queue, Class::New, 12, SLICE);
        queue.start_round();
        queue.start_round();
        assert_eq!(tasks.run(), [0, 1]);
        queue.start_round();
        // Two connections close before they use their turns, and three while they wait.
        drop(tasks.0.drain(..5));
        assert_eq!(queue.waiting(Class::New), 5);
        queue.start_round();
        assert_eq!(tasks.run(), [7, 8]);
        drop(driver);
        assert_eq!(tasks.run(), [9, 10, 11]);
        assert!(queue.turn(Class::New).now_or_never().is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn another_task_overtakes_a_crowd() {
        let queue = Arc::new(busy_queue().await);
        let driven = Arc::clone(&queue);
        let driver = tokio::spawn(async move { driven.drive().await });
        while !queue.state.lock().is_driven {
            yield_now().await;
        }
        let (served, mut crowd) = (Arc::new(AtomicU64::new(0)), JoinSet::new());
        for _ in 0..1_000 {
            let (queue, served) = (Arc::clone(&queue), Arc::clone(&served));
            crowd.spawn(async move {
                let _turn = queue.turn(Class::New).await;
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
