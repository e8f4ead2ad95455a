//! An adaptive rate limit per provider, which all nodes share without coordination.
//!
//! Each node starts with its share of the provider's limit. A node with more demand raises its rate a little every second, and
//! backs off when the provider throttles it. Busy nodes thus get the capacity that others leave unused.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::Semaphore;

/// The burst of a budget, in seconds of its rate.
const BURST_S: f64 = 0.5;
/// Under demand and without rate-limit errors, a budget grows to the provider's maximum in this many seconds.
const GROWTH_S: f64 = 20.0;
/// A node's lowest rate, in requests per second.
const RATE_MIN: f64 = 1.0;
/// The most concurrent requests, which providers limit too.
const IN_FLIGHT_MAX: usize = 64;
const IN_FLIGHT_RETRY_DELAY: Duration = Duration::from_millis(5);
/// The longest sleep of a queued request, after which the budget may have grown.
const SLEEP_MAX: Duration = Duration::from_millis(250);
/// The requests of one endpoint and priority that poll for their turn. Later ones sleep in order of arrival: each poll counts the
/// requests ahead, so thousands of open payments would keep a core busy.
const POLLING_MAX: usize = 32;

/// A request's priority, highest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Urgency {
    /// A buyer is back from paying.
    BuyerReturned,
    /// Opens the checkout page that a buyer waits for.
    Open,
    /// Closes an expired payment.
    End,
    /// Polls all open payments with one list.
    BulkPoll,
    /// Polls one open payment.
    Watch,
    /// A refund, a receipt, or the end of a card hold.
    Refund,
    /// Fetches changes that were made outside the grid.
    Review,
}

/// A provider's rate limits, in requests per second.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Limits {
    /// For all endpoints together.
    pub(crate) account: f64,
    /// For each endpoint.
    pub(crate) endpoint: f64,
}

/// The rate limit of an endpoint or of the account. Each request takes one token.
#[derive(Debug)]
struct TokenBucket {
    /// The provider's limit for all nodes together.
    rate_max: f64,
    rate: f64,
    tokens: f64,
    at: Instant,
    /// Whether a request has had to wait since the last refill.
    has_demand: bool,
    paused_until: Option<Instant>,
}

impl TokenBucket {
    fn new(rate_max: f64, nodes: f64, now: Instant) -> Self {
        let rate = (rate_max / nodes).max(RATE_MIN);
        Self {
            rate_max,
            rate,
            tokens: (rate * BURST_S).max(1.0),
            at: now,
            has_demand: false,
            paused_until: None,
        }
    }

    fn refill(&mut self, now: Instant) {
        let open_since = self.paused_until.max(Some(self.at)).unwrap_or(now);
        let passed_s = now.saturating_duration_since(open_since).as_secs_f64();
        self.at = now;
        if std::mem::take(&mut self.has_demand) {
            let more = self.rate_max * passed_s.min(1.0) / GROWTH_S;
            self.rate = (self.rate + more).min(self.rate_max);
        }
        let tokens_max = (self.rate * BURST_S).max(1.0);
        self.tokens = (self.tokens + passed_s * self.rate).min(tokens_max);
    }

    /// The time until a token is free for a request that has `before` others ahead of it.
    fn wait(&mut self, before: usize, now: Instant) -> Duration {
        self.refill(now);
        if let Some(until) = self.paused_until.filter(|until| now < *until) {
            return until - now;
        }
        let missing = before as f64 + 1.0 - self.tokens;
        if missing <= 0.0 {
            return Duration::ZERO;
        }
        self.has_demand = true;
        Duration::from_secs_f64(missing / self.rate)
    }

    /// Halves the rate, and blocks requests for `pause`.
    fn back_off(&mut self, pause: Duration, now: Instant) {
        // Concurrent requests are throttled together, and halve the rate only once.
        if self.paused_until.is_none_or(|until| until <= now) {
            self.rate = (self.rate / 2.0).max(RATE_MIN);
        }
        self.tokens = self.tokens.min(1.0);
        self.paused_until = self.paused_until.max(Some(now + pause));
    }
}

/// A queued request: its endpoint, its priority and its order of arrival.
type Rank = (&'static str, Urgency, u64);

#[derive(Debug)]
struct Limiter {
    limits: Limits,
    nodes: f64,
    account: TokenBucket,
    endpoints: BTreeMap<&'static str, TokenBucket>,
    waiting: BTreeSet<Rank>,
    /// The places in `waiting`: see [`POLLING_MAX`].
    places: BTreeMap<(&'static str, Urgency), Arc<Semaphore>>,
    arrivals: u64,
    in_flight: usize,
}

impl Limiter {
    fn new(limits: Limits, now: Instant) -> Self {
        Self {
            limits,
            nodes: 1.0,
            account: TokenBucket::new(limits.account, 1.0, now),
            endpoints: BTreeMap::new(),
            waiting: BTreeSet::new(),
            places: BTreeMap::new(),
            arrivals: 0,
            in_flight: 0,
        }
    }

    fn places(&mut self, endpoint: &'static str, urgency: Urgency) -> Arc<Semaphore> {
        let known = self.places.entry((endpoint, urgency));
        Arc::clone(known.or_insert_with(|| Arc::new(Semaphore::new(POLLING_MAX))))
    }

    fn enqueue(&mut self, endpoint: &'static str, urgency: Urgency) -> Rank {
        self.arrivals += 1;
        let rank = (endpoint, urgency, self.arrivals);
        self.waiting.insert(rank);
        rank
    }

    fn endpoint(&mut self, endpoint: &'static str, now: Instant) -> &mut TokenBucket {
        let (rate_max, nodes) = (self.limits.endpoint, self.nodes);
        let known = self.endpoints.entry(endpoint);
        known.or_insert_with(|| TokenBucket::new(rate_max, nodes, now))
    }

    /// Admits a request if it is its turn, or returns its minimum wait.
    fn try_admit(&mut self, rank: Rank, now: Instant) -> Option<Duration> {
        let (endpoint, urgency, _) = rank;
        if self.in_flight >= IN_FLIGHT_MAX {
            return Some(IN_FLIGHT_RETRY_DELAY);
        }
        let first = (endpoint, Urgency::BuyerReturned, 0);
        let before = self.waiting.range(first..rank).count();
        let wait = self.endpoint(endpoint, now).wait(before, now);
        // Background requests leave room for urgent ones.
        let is_background = urgency >= Urgency::BulkPoll;
        let reserved = usize::from(is_background && self.account.rate > 2.0 / BURST_S);
        let wait = wait.max(self.account.wait(reserved, now));
        if !wait.is_zero() {
            return Some(wait);
        }
        self.waiting.remove(&rank);
        self.account.tokens -= 1.0;
        self.endpoint(endpoint, now).tokens -= 1.0;
        self.in_flight += 1;
        None
    }
}

/// This node's share of a provider's rate limits.
#[derive(Debug)]
pub(crate) struct Budget(Mutex<Limiter>);

/// A request's place in the queue.
struct QueuedRequest<'a>(&'a Budget, Rank);

impl Drop for QueuedRequest<'_> {
    fn drop(&mut self) {
        self.0.0.lock().waiting.remove(&self.1);
    }
}

/// A request that may be sent, until this is dropped.
#[derive(Debug)]
pub(crate) struct Permit<'a>(&'a Budget);

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        self.0.0.lock().in_flight -= 1;
    }
}

impl Budget {
    pub(crate) fn new(limits: Limits) -> Self {
        Self(Mutex::new(Limiter::new(limits, Instant::now())))
    }

    /// Divides the limits among `nodes` nodes, including this one.
    pub(crate) fn share_among(&self, nodes: usize) {
        let nodes = nodes.max(1) as f64;
        let limiter = &mut *self.0.lock();
        if (limiter.nodes - nodes).abs() < f64::EPSILON {
            return;
        }
        limiter.nodes = nodes;
        let now = Instant::now();
        for bucket in limiter.endpoints.values_mut().chain([&mut limiter.account]) {
            *bucket = TokenBucket {
                paused_until: bucket.paused_until,
                ..TokenBucket::new(bucket.rate_max, nodes, now)
            };
        }
    }

    /// Waits until a request to an endpoint may be sent.
    pub(crate) async fn acquire(&self, endpoint: &'static str, urgency: Urgency) -> Permit<'_> {
        let places = self.0.lock().places(endpoint, urgency);
        let _place = places.acquire().await;
        let rank = self.0.lock().enqueue(endpoint, urgency);
        let waiting = QueuedRequest(self, rank);
        loop {
            let wait = self.0.lock().try_admit(waiting.1, Instant::now());
            match wait {
                None => return Permit(self),
                Some(wait) => tokio::time::sleep(wait.min(SLEEP_MAX)).await,
            }
        }
    }

    /// Whether a new request would have to wait.
    pub(crate) fn is_busy(&self, endpoint: &'static str) -> bool {
        let now = Instant::now();
        let mut limiter = self.0.lock();
        let has_room = limiter.endpoint(endpoint, now).wait(0, now).is_zero();
        !has_room || limiter.waiting.iter().any(|(waits, ..)| *waits == endpoint)
    }

    /// Backs off after the provider has throttled an endpoint, or with `None` the whole account.
    pub(crate) fn back_off(&self, endpoint: Option<&'static str>, pause: Duration) {
        let now = Instant::now();
        let mut limiter = self.0.lock();
        let bucket = match endpoint {
            Some(endpoint) => limiter.endpoint(endpoint, now),
            None => &mut limiter.account,
        };
        bucket.back_off(pause, now);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use futures_util::FutureExt as _;

    use super::*;

    const STRIPE: Limits = Limits {
        account: 100.0,
        endpoint: 25.0,
    };

    /// The number of queued requests that are admitted within `ms`.
    fn admitted_within(
        limiter: &mut Limiter,
        ranks: &mut VecDeque<Rank>,
        from: Instant,
        ms: u64,
    ) -> usize {
        let before = ranks.len();
        for at in (0..ms).step_by(50) {
            let now = from + Duration::from_millis(at);
            while let Some(rank) = ranks.pop_front() {
                if limiter.try_admit(rank, now).is_some() {
                    ranks.push_front(rank);
                    break;
                }
            }
            limiter.in_flight = 0;
        }
        before - ranks.len()
    }

    #[test]
    fn a_node_starts_with_its_share_and_grows_into_unused_capacity() {
        let start = Instant::now();
        let mut limiter = Limiter::new(STRIPE, start);
        limiter.nodes = 5.0;
        let mut ranks: VecDeque<_> = (0..1_000)
            .map(|_| limiter.enqueue("session", Urgency::BuyerReturned))
            .collect();
        let first = admitted_within(&mut limiter, &mut ranks, start, 1_000);
        assert!((5..=9).contains(&first), "{first}: 5 a second, and a burst");
        let mut last = 0;
        for second in 1..30 {
            let from = start + Duration::from_secs(second);
            last = admitted_within(&mut limiter, &mut ranks, from, 1_000);
        }
        assert!((24..=26).contains(&last), "{last}: all that Stripe allows");
        let now = start + Duration::from_secs(30);
        let pause = Duration::from_secs(2);
        for _ in 0..3 {
            // Three requests in flight get the error, and it counts once.
            limiter.endpoint("session", now).back_off(pause, now);
        }
        assert_eq!(admitted_within(&mut limiter, &mut ranks, now, 1_999), 0);
        let later = admitted_within(&mut limiter, &mut ranks, now + pause, 1_000);
        assert!((11..=15).contains(&later), "{later}: half of it");
    }

    #[test]
    fn the_urgent_go_first_and_find_room_beside_others() {
        let now = Instant::now();
        let mut limiter = Limiter::new(STRIPE, now);
        let refunds: Vec<_> = (0..200)
            .map(|_| limiter.enqueue("refund", Urgency::Refund))
            .collect();
        let mut later: Vec<_> = (0..20)
            .map(|_| limiter.enqueue("session", Urgency::Watch))
            .collect();
        let buyer = limiter.enqueue("session", Urgency::BuyerReturned);
        for rank in refunds {
            limiter.try_admit(rank, now);
        }
        limiter.in_flight = 0;
        assert_eq!(limiter.try_admit(buyer, now), None, "beside 200 refunds");
        later.retain(|rank| limiter.try_admit(*rank, now).is_some());
        assert_eq!(later.len(), 9, "the rest of half a second's room");
        let another = limiter.enqueue("session", Urgency::BuyerReturned);
        let waits = |limiter: &mut Limiter, rank| limiter.try_admit(rank, now).expect("no room");
        assert!(waits(&mut limiter, another) < waits(&mut limiter, later[0]));
    }

    #[tokio::test]
    async fn a_cancelled_request_leaves_the_queue() {
        let budget = Budget::new(Limits {
            account: 2.0,
            endpoint: 2.0,
        });
        let permit = budget.acquire("refund", Urgency::Refund).await;
        assert!(budget.is_busy("refund"));
        assert!(!budget.is_busy("session"));
        let second = budget.acquire("refund", Urgency::Refund);
        tokio::select! {
            biased;
            _ = second => panic!("there is no room"),
            () = std::future::ready(()) => {}
        }
        assert!(budget.0.lock().waiting.is_empty());
        drop(permit);
        assert_eq!(budget.0.lock().in_flight, 0);
    }

    #[tokio::test]
    async fn only_the_head_of_a_long_queue_polls_and_a_buyer_passes_it() {
        let budget = Budget::new(STRIPE);
        budget.0.lock().in_flight = IN_FLIGHT_MAX;
        let watch = |_| Box::pin(budget.acquire("session", Urgency::Watch));
        let mut watches: Vec<_> = (0..POLLING_MAX + 5).map(watch).collect();
        for watch in &mut watches {
            assert!(watch.now_or_never().is_none());
        }
        assert_eq!(budget.0.lock().waiting.len(), POLLING_MAX);
        budget.0.lock().in_flight = 0;
        let buyer = budget.acquire("session", Urgency::BuyerReturned);
        assert!(buyer.now_or_never().is_some());
    }
}
