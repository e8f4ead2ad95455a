//! The admission rules, and crowds on a simulated processor: the clock is paused, and work moves it on.

use std::future::pending;
use std::pin::pin;
use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::join_all;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{advance, sleep, sleep_until};

use super::*;
use crate::failure::Detail;

const SECOND: Duration = Duration::from_secs(1);
/// The parts of a request. A rejection ends after the first, at a third of the cost.
const READ: Duration = Duration::from_micros(180);
const HANDLE: Duration = Duration::from_micros(80);
const REPLICATE: Duration = Duration::from_micros(180);
const REPLY: Duration = Duration::from_micros(100);
const HANDSHAKE: Duration = Duration::from_micros(400);

/// Occupies the thread.
pub(super) fn work_for(time: Duration) {
    // The first poll moves the clock.
    let _ = advance(time).now_or_never();
}

fn address(number: u32) -> IpAddr {
    IpAddr::V4(number.into())
}

/// A gateway with one thread.
struct Gateway {
    admission: Admission,
    rng: Rng,
    /// A proxy's connections, and how many are free. It opens one for each request that finds none.
    pool: Mutex<(Vec<JoinSet<()>>, u32)>,
}

impl Gateway {
    async fn start() -> Arc<Self> {
        Self::with_slots(50_000).await
    }

    async fn with_slots(connections_max: usize) -> Arc<Self> {
        let gateway = Arc::new(Self {
            admission: Admission::new(connections_max, 1),
            rng: Rng::new(1),
            pool: Mutex::default(),
        });
        let driven = Arc::clone(&gateway);
        tokio::spawn(async move { driven.admission.drive().await });
        yield_now().await;
        gateway
    }

    /// Opens connections that are idle, or that always have work.
    fn connect(self: &Arc<Self>, count: u32, is_busy: bool) -> JoinSet<()> {
        let connection = |gateway: Arc<Self>| async move {
            let serving = pin!(async {
                if !is_busy {
                    pending::<()>().await;
                }
                loop {
                    work_for(READ);
                    yield_now().await;
                }
            });
            let queue = &gateway.admission.queue;
            queue.run(serving, || Class::Connected).await;
        };
        (0..count).map(|_| connection(Arc::clone(self))).collect()
    }

    fn admit(&self, class: Class, user: Option<UserId>) -> Result<(), Duration> {
        let admitted = self.admission.admit(class, user, &self.rng);
        admitted.map_err(|failure| match failure.detail {
            Some(Detail::RetryAfter { retry_after_ms }) => Duration::from_millis(retry_after_ms),
            _ => unreachable!("a rejection has a retry delay"),
        })
    }

    /// Fails with the retry delay.
    async fn request(self: &Arc<Self>, class: Class) -> Result<(), Duration> {
        match &mut *self.pool.lock() {
            (connections, 0) => connections.push(self.connect(1, false)),
            (_, free) => *free -= 1,
        }
        let result = self.serve(class).await;
        self.pool.lock().1 += 1;
        result
    }

    async fn serve(&self, class: Class) -> Result<(), Duration> {
        let turn = self.admission.queue.turn(Class::Connected).await;
        work_for(READ);
        self.admit(class, None)?;
        work_for(HANDLE);
        drop(turn);
        sleep(Duration::from_millis(2)).await;
        work_for(REPLICATE);
        let _turn = self.admission.queue.turn(Class::Finishing).await;
        work_for(REPLY);
        Ok(())
    }

    /// Clients hold a seat and release it, once in each `period`, and obey the retry delays. Returns the successes a second, and the
    /// sorted times that the rejections took.
    async fn surge(self: &Arc<Self>, clients: u32, period: Duration) -> (u32, Vec<Duration>) {
        const SECONDS: u32 = 30;
        let start = Instant::now();
        let end = start + SECOND * SECONDS;
        let client = |gateway: Arc<Self>, mut due: Instant| async move {
            let (mut successes, mut rejections) = (0, Vec::new());
            while due < end {
                sleep_until(due).await;
                if let Err(pause) = gateway.request(Class::Connected).await {
                    rejections.push(due.elapsed());
                    due = Instant::now() + pause;
                    continue;
                }
                successes += u32::from(Instant::now() < end);
                assert_eq!(gateway.request(Class::Finishing).await, Ok(()));
                successes += u32::from(Instant::now() < end);
                due = Instant::now().max(due + period);
            }
            (successes, rejections)
        };
        let all = (0..clients).map(|n| client(Arc::clone(self), start + period * n / clients));
        let ends = JoinSet::from_iter(all).join_all().await;
        let (successes, rejections): (Vec<u32>, Vec<_>) = ends.into_iter().unzip();
        let mut rejections = rejections.concat();
        rejections.sort_unstable();
        (successes.iter().sum::<u32>() / SECONDS, rejections)
    }

    /// Visitors arrive at a steady rate for five seconds. Each makes a handshake and `requests` requests, none of which may be
    /// rejected. Returns when each one arrived and had its turn.
    async fn visits(self: &Arc<Self>, per_s: u32, requests: u32) -> Vec<(Instant, Instant)> {
        let start = Instant::now();
        let visit = |gateway: Arc<Self>, number: u32| async move {
            sleep_until(start + SECOND * number / per_s).await;
            let arrived = Instant::now();
            let turn = gateway.admission.visitor_turn(address(number)).await;
            let admitted = Instant::now();
            work_for(HANDSHAKE);
            drop(turn.expect("a turn in time"));
            for _ in 0..requests {
                sleep(Duration::from_millis(10)).await;
                assert_eq!(gateway.request(Class::New).await, Ok(()));
            }
            (arrived, admitted)
        };
        let all = (0..5 * per_s).map(|number| visit(Arc::clone(self), number));
        let mut times = JoinSet::from_iter(all).join_all().await;
        times.sort_unstable();
        times
    }
}

#[tokio::test(start_paused = true)]
async fn at_three_times_the_capacity_successes_stay_high_and_rejections_are_quick() {
    const CLIENTS: u32 = 4_000;
    for has_proxy in [false, true] {
        let gateway = Gateway::start().await;
        let _idle = gateway.connect(if has_proxy { 0 } else { CLIENTS }, false);
        let (peak, rejections) = gateway.surge(85, Duration::ZERO).await;
        assert!(peak > 1_700 && rejections.is_empty(), "{peak}");

        let period = SECOND * 2 * CLIENTS / (3 * peak);
        let (successes, rejections) = gateway.surge(CLIENTS, period).await;
        let p99 = rejections[rejections.len() * 99 / 100];
        assert!(10 * successes > 9 * peak, "{successes} of {peak}");
        assert!(p99 < SECOND / 2, "{p99:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn visitors_are_not_held_back_while_the_gateway_has_time() {
    let gateway = Gateway::start().await;
    let _idle = gateway.connect(20_000, false);
    // They take 94 % of the processor.
    let times = gateway.visits(1_000, 1).await;
    let waits = times.iter().map(|(arrived, admitted)| *admitted - *arrived);
    let longest = waits.max().expect("visitors");
    assert!(longest < SECOND / 10, "{longest:?}");
}

#[tokio::test(start_paused = true)]
async fn too_many_visitors_wait_in_order_and_those_who_are_in_are_not_rejected() {
    let gateway = Gateway::start().await;
    let _idle = gateway.connect(1_000, false);
    let start = Instant::now();
    let times = gateway.visits(600, 8).await;
    // Within the last rounds, the runtime decides the order. The waits are up to nine seconds.
    let mut latest = start;
    for (_, admitted) in times {
        latest = latest.max(admitted);
        assert!(latest - admitted < SECOND / 25, "{:?}", latest - admitted);
    }
    let work = (HANDSHAKE + (READ + HANDLE + REPLICATE + REPLY) * 8) * 3_000;
    assert!(start.elapsed() * 9 < work * 10, "{:?}", start.elapsed());
}

#[tokio::test(start_paused = true)]
async fn a_busy_gateway_admits_returning_addresses_and_a_few_new_ones() {
    let gateway = Gateway::with_slots(900).await;
    let visit = |number: u32| {
        let gateway = Arc::clone(&gateway);
        async move {
            let arrived = Instant::now();
            let turn = gateway.admission.visitor_turn(address(number)).await;
            (turn.is_ok(), arrived.elapsed().as_secs())
        }
    };
    assert_eq!(visit(0).await, (true, 0));
    let _busy = gateway.connect(200, true);
    sleep(SECOND).await;
    let others = async {
        sleep(SECOND).await;
        visit(0).await
    };
    let (crowd, returning) = tokio::join!(join_all((1..=301).map(visit)), others);
    assert_eq!(returning, (true, 0));
    assert_eq!(
        [0, 100, 299].map(|at| crowd[at]),
        [(true, 0), (true, 10), (false, 25)]
    );
    assert_eq!(crowd[300], (false, 0), "the queue was full");
}

#[tokio::test(start_paused = true)]
async fn anonymous_requests_are_rejected_first_and_a_buyers_or_finishing_ones_never() {
    let [buyer, other] = [1, 2].map(|number| Some(UserId(Uuid::from_u128(number))));
    let (order, callers) = (
        Uuid::from_u128(3),
        [
            (Class::Finishing, None),
            (Class::Connected, buyer),
            (Class::Connected, other),
            (Class::New, None),
        ],
    );
    // A turn takes 180 µs, so the delays are 90, 126 and 360 ms.
    for (connections, expected) in [
        (500, [true, true, true, true]),
        (700, [true, true, true, false]),
        (2_000, [true, true, false, false]),
    ] {
        let gateway = Gateway::start().await;
        let admission = &gateway.admission;
        admission.prioritise(buyer.expect("a user"), order, SECOND * 60);
        let mut busy = gateway.connect(connections, true);
        sleep(SECOND * 2).await;
        let admitted = callers.map(|(class, user)| gateway.admit(class, user).is_ok());
        assert_eq!(admitted, expected, "{connections}");
        busy.shutdown().await;
        sleep(SECOND).await;
        assert_eq!(gateway.admit(Class::New, None), Ok(()));
    }
}

#[tokio::test(start_paused = true)]
async fn endless_rejections_spread_their_retries_and_let_some_requests_pass() {
    let gateway = Gateway::start().await;
    let _busy = gateway.connect(2_000, true);
    sleep(SECOND * 2).await;
    let wait_s = |_| Some(gateway.admit(Class::Connected, None).err()?.as_secs());
    let waits_s = Vec::from_iter((0..4_000).map(wait_s));
    assert!(waits_s.iter().all(Option::is_some), "a first wave");
    assert_eq!(
        [0, 1_350, 2_400, 3_999].map(|client| waits_s[client]),
        [0, 3, 10, 19].map(Some)
    );

    sleep(SHARE_AFTER).await;
    let later = (0..3_200).map(|_| gateway.admit(Class::New, None));
    assert_eq!(later.filter(Result::is_ok).count(), 200);
}
