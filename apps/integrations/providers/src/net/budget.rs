//! A node's rate and concurrency limits for one provider. Waiting requests are served by priority, then in order of arrival.
//!
//! Each node may use the provider's whole limit, because usually one node leads the busy event. When the provider throttles it, a
//! node halves its rate and recovers gradually. Only payment pages are divided among nodes beforehand, by the pacer.
//!
//! The outbox's queues and the limit on concurrent webhooks bound the number of waiting requests.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::oneshot;

/// The endpoint that opens payment pages, at every provider.
pub(crate) const PAGE_ENDPOINT: &str = "open";
/// The burst of a budget, in seconds of its rate.
const BURST_S: f64 = 0.5;
/// A throttled rate recovers fully within this many seconds.
const RECOVERY_S: f64 = 20.0;
/// A node's lowest rate, in requests per second.
const RATE_MIN: f64 = 1.0;
/// How often new tokens are handed out while requests wait.
const TICK: Duration = Duration::from_millis(20);

/// A request's priority, highest first. Finishing a payment goes before starting one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Urgency {
    /// A buyer is back from paying, or a webhook has reported the payment.
    BuyerReturned,
    /// Closes an expired payment, whose seats wait for that.
    End,
    /// Polls all open payments with one list.
    BulkPoll,
    /// Opens the checkout page that a buyer waits for.
    Open,
    /// Polls one open payment.
    Watch,
    /// A refund, a receipt, or the end of a card hold.
    Refund,
    /// Fetches changes that were made outside the grid.
    Review,
}

impl Urgency {
    /// How many eighths of the concurrent requests may have this priority, and how many may be in use when one of them starts.
    /// Pages and polls thus cannot starve each other, and both leave room for buyers who have paid.
    const fn eighths(self) -> (usize, usize) {
        match self {
            Self::BuyerReturned | Self::End | Self::BulkPoll => (8, 8),
            Self::Open => (5, 7),
            Self::Watch => (2, 7),
            Self::Refund | Self::Review => (7, 7),
        }
    }
}

/// A provider's limits.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Limits {
    /// Requests per second, for all endpoints together.
    pub(crate) account: f64,
    /// Requests per second, for each endpoint.
    pub(crate) endpoint: f64,
    /// Requests in flight.
    pub(crate) concurrent: usize,
}

impl Limits {
    /// The rate of pages that can also be paid: each needs a second request, which confirms or closes it.
    pub(crate) fn pages_per_minute(self) -> f64 {
        self.endpoint.min(self.account / 2.0) * 60.0
    }
}

/// The rate limit of an endpoint or of the account. Each request takes one token.
#[derive(Debug)]
struct TokenBucket {
    rate_max: f64,
    /// The part of `rate_max` that throttling has left, up to 1.
    fraction: f64,
    tokens: f64,
    at: Instant,
    paused_until: Option<Instant>,
}

impl TokenBucket {
    fn new(rate_max: f64, now: Instant) -> Self {
        Self {
            rate_max,
            fraction: 1.0,
            tokens: (rate_max * BURST_S).max(1.0),
            at: now,
            paused_until: None,
        }
    }

    fn refill(&mut self, now: Instant) -> &mut Self {
        let open_since = self
            .paused_until
            .map_or(self.at, |until| until.max(self.at));
        let passed_s = now.saturating_duration_since(open_since).as_secs_f64();
        self.at = self.at.max(now);
        self.fraction = (self.fraction + passed_s / RECOVERY_S).min(1.0);
        let rate = (self.rate_max * self.fraction).max(RATE_MIN);
        self.tokens = (self.tokens + passed_s * rate).min((rate * BURST_S).max(1.0));
        self
    }

    fn is_paused(&self) -> bool {
        self.paused_until.is_some_and(|until| self.at < until)
    }

    fn has_token(&self) -> bool {
        self.tokens >= 1.0 && !self.is_paused()
    }

    /// Halves the rate, and blocks requests for `pause`.
    fn back_off(&mut self, pause: Duration) {
        // Concurrent requests are throttled together, and halve the rate only once.
        if !self.is_paused() {
            self.fraction /= 2.0;
        }
        self.tokens = self.tokens.min(1.0);
        self.paused_until = self.paused_until.max(Some(self.at + pause));
    }
}

/// A priority and an endpoint.
type Lane = (Urgency, &'static str);

#[derive(Debug)]
struct Limiter {
    limits: Limits,
    account: TokenBucket,
    endpoints: BTreeMap<&'static str, TokenBucket>,
    /// Each lane's requests, by their number of arrival.
    waiting: BTreeMap<Lane, BTreeMap<u64, oneshot::Sender<()>>>,
    arrivals: u64,
    /// By priority.
    in_flight: [usize; Urgency::Review as usize + 1],
}

impl Limiter {
    fn new(limits: Limits, now: Instant) -> Self {
        // Pages must leave tokens of the account for polls: without webhooks, only those find a payment.
        let pages = TokenBucket::new(limits.pages_per_minute() / 60.0, now);
        Self {
            limits,
            account: TokenBucket::new(limits.account, now),
            endpoints: BTreeMap::from([(PAGE_ENDPOINT, pages)]),
            waiting: BTreeMap::new(),
            arrivals: 0,
            in_flight: Default::default(),
        }
    }

    fn enqueue(&mut self, lane: Lane) -> (u64, oneshot::Receiver<()>) {
        let (sender, admitted) = oneshot::channel();
        self.arrivals += 1;
        self.waiting
            .entry(lane)
            .or_default()
            .insert(self.arrivals, sender);
        (self.arrivals, admitted)
    }

    fn endpoint(&mut self, endpoint: &'static str, now: Instant) -> &mut TokenBucket {
        let rate_max = self.limits.endpoint;
        let known = self.endpoints.entry(endpoint);
        known
            .or_insert_with(|| TokenBucket::new(rate_max, now))
            .refill(now)
    }

    /// Admits all requests that the limits allow. The cost does not grow with the number that keep waiting.
    fn admit(&mut self, now: Instant) {
        self.account.refill(now);
        let limits = self.limits;
        let slots = |eighths: usize| (limits.concurrent * eighths).div_ceil(8);
        for (&(urgency, endpoint), requests) in &mut self.waiting {
            let bucket = self.endpoints.entry(endpoint);
            let bucket = bucket.or_insert_with(|| TokenBucket::new(limits.endpoint, now));
            bucket.refill(now);
            let (own, all) = urgency.eighths();
            while bucket.has_token()
                && self.account.has_token()
                && self.in_flight[urgency as usize] < slots(own)
                && self.in_flight.iter().sum::<usize>() < slots(all)
                && let Some((_, request)) = requests.pop_first()
            {
                bucket.tokens -= 1.0;
                self.account.tokens -= 1.0;
                self.in_flight[urgency as usize] += 1;
                // A cancelled request frees its slot when its permit is dropped.
                let _ = request.send(());
            }
        }
    }
}

/// The current limits. They can depend on a key that is reloaded.
#[derive(Clone)]
pub(crate) struct LimitSource(pub(crate) std::sync::Arc<dyn Fn() -> Limits + Send + Sync>);

impl std::fmt::Debug for LimitSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0().fmt(f)
    }
}

impl From<Limits> for LimitSource {
    fn from(limits: Limits) -> Self {
        Self(std::sync::Arc::new(move || limits))
    }
}

#[derive(Debug)]
pub(crate) struct Budget {
    pub(crate) source: LimitSource,
    limiter: Mutex<Limiter>,
    /// Held by the one waiting request that runs the timer for all.
    timer: tokio::sync::Mutex<()>,
}

/// A request's place in the queue, and then its slot among the requests in flight.
#[derive(Debug)]
pub(crate) struct Permit<'a> {
    budget: &'a Budget,
    lane: Lane,
    number: u64,
}

impl Permit<'_> {
    /// Passes the tokens of a request that is not sent to the next one.
    pub(crate) fn return_unused(self) {
        let mut limiter = self.budget.limiter.lock();
        limiter.account.tokens += 1.0;
        limiter.endpoint(self.lane.1, Instant::now()).tokens += 1.0;
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        let mut limiter = self.budget.limiter.lock();
        let requests = limiter.waiting.entry(self.lane).or_default();
        if requests.remove(&self.number).is_none() {
            limiter.in_flight[self.lane.0 as usize] -= 1;
            limiter.admit(Instant::now());
        }
    }
}

impl Budget {
    pub(crate) fn new(limits: impl Into<LimitSource>) -> Self {
        let source = limits.into();
        Self {
            limiter: Mutex::new(Limiter::new(source.0(), Instant::now())),
            source,
            timer: tokio::sync::Mutex::default(),
        }
    }

    /// Also puts changed limits into effect. The pacer calls this in each of its rounds.
    pub(crate) fn limits(&self) -> Limits {
        let limits = self.source.0();
        let mut limiter = self.limiter.lock();
        if limiter.limits != limits {
            let Limiter {
                account, endpoints, ..
            } = Limiter::new(limits, Instant::now());
            (limiter.limits, limiter.account, limiter.endpoints) = (limits, account, endpoints);
        }
        limits
    }

    /// Limits this node to its share of the provider's payment pages.
    pub(crate) fn limit_pages(&self, per_minute: f64) {
        let mut limiter = self.limiter.lock();
        limiter.endpoint(PAGE_ENDPOINT, Instant::now()).rate_max = per_minute / 60.0;
    }

    pub(crate) fn has_waiting_pages(&self) -> bool {
        let limiter = self.limiter.lock();
        let requests = limiter.waiting.get(&(Urgency::Open, PAGE_ENDPOINT));
        requests.is_some_and(|requests| !requests.is_empty())
    }

    /// Waits until a request to an endpoint may be sent.
    pub(crate) async fn acquire(&self, endpoint: &'static str, urgency: Urgency) -> Permit<'_> {
        let lane = (urgency, endpoint);
        let (number, admitted) = self.limiter.lock().enqueue(lane);
        let permit = Permit {
            budget: self,
            lane,
            number,
        };
        self.admit();
        tokio::select! {
            biased;
            _ = admitted => {}
            () = self.run_timer() => {}
        }
        permit
    }

    fn admit(&self) {
        self.limiter.lock().admit(Instant::now());
    }

    /// Never returns.
    async fn run_timer(&self) {
        let _timer = self.timer.lock().await;
        loop {
            tokio::time::sleep(TICK).await;
            self.admit();
        }
    }

    /// Whether an endpoint's rate is used up, so that a new request would have to wait.
    pub(crate) fn is_busy(&self, endpoint: &'static str) -> bool {
        let (mut limiter, now) = (self.limiter.lock(), Instant::now());
        limiter.admit(now);
        !limiter.endpoint(endpoint, now).has_token()
    }

    /// Backs off after the provider has throttled an endpoint, or with `None` the whole account.
    pub(crate) fn back_off(&self, endpoint: Option<&'static str>, pause: Duration) {
        let (mut limiter, now) = (self.limiter.lock(), Instant::now());
        let bucket = match endpoint {
            Some(endpoint) => limiter.endpoint(endpoint, now),
            None => limiter.account.refill(now),
        };
        bucket.back_off(pause);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    const STRIPE: Limits = Limits {
        account: 100.0,
        endpoint: 25.0,
        concurrent: 64,
    };
    const PAGES: Lane = (Urgency::Open, PAGE_ENDPOINT);
    const CHECKS: Lane = (Urgency::BuyerReturned, "session");
    const POLLS: Lane = (Urgency::Watch, "session");

    fn enqueue(limiter: &mut Limiter, lane: Lane, count: usize) {
        for _ in 0..count {
            drop(limiter.enqueue(lane));
        }
    }

    /// The number of pages that are admitted within a second, if requests take no time.
    fn pages_from(limiter: &mut Limiter, from: Instant) -> usize {
        let before = limiter.waiting[&PAGES].len();
        for tick in 0..50 {
            limiter.admit(from + TICK * tick);
            limiter.in_flight = Default::default();
        }
        before - limiter.waiting[&PAGES].len()
    }

    #[test]
    fn a_node_starts_with_the_whole_rate_and_recovers_from_throttling() {
        let start = Instant::now();
        let at = |s| start + Duration::from_secs(s);
        let mut limiter = Limiter::new(STRIPE, start);
        enqueue(&mut limiter, PAGES, 1_000);
        assert!(
            (36..=37).contains(&pages_from(&mut limiter, at(0))),
            "with a burst"
        );
        assert!((24..=26).contains(&pages_from(&mut limiter, at(1))));
        for _ in 0..3 {
            // Three requests in flight get the error, and it counts once.
            limiter
                .endpoint(PAGE_ENDPOINT, at(2))
                .back_off(Duration::from_secs(1));
        }
        let later: Vec<_> = (2..15).map(|s| pages_from(&mut limiter, at(s))).collect();
        assert!(matches!(later[..], [0, 12..=14, .., 24..=26]), "{later:?}");
    }

    #[test]
    fn confirmations_go_before_new_pages_and_pages_leave_tokens_for_polls() {
        let now = Instant::now();
        let mut limiter = Limiter::new(
            Limits {
                account: 24.0,
                ..STRIPE
            },
            now,
        );
        enqueue(&mut limiter, PAGES, 100);
        enqueue(&mut limiter, CHECKS, 10);
        limiter.admit(now);
        assert_eq!(
            [CHECKS, PAGES].map(|lane| limiter.waiting[&lane].len()),
            [0, 98]
        );
        enqueue(&mut limiter, POLLS, 100);
        limiter.admit(now + Duration::from_secs(1));
        assert_eq!(
            [PAGES, POLLS].map(|lane| limiter.waiting[&lane].len()),
            [92, 94]
        );
    }

    #[test]
    fn slow_pages_and_polls_leave_slots_for_each_other_and_for_buyers_who_have_paid() {
        let now = Instant::now();
        let (account, endpoint) = (4_000.0, 2_000.0);
        let mut limiter = Limiter::new(
            Limits {
                account,
                endpoint,
                ..STRIPE
            },
            now,
        );
        let in_flight = [POLLS, PAGES, CHECKS].map(|lane| {
            enqueue(&mut limiter, lane, 100);
            limiter.admit(now);
            limiter.in_flight[lane.0 as usize]
        });
        assert_eq!(in_flight, [16, 40, 8]);
    }

    #[tokio::test]
    async fn cancelled_and_unused_requests_leave_their_turn_to_the_next() {
        let budget = Budget::new(Limits {
            account: 1.0,
            endpoint: 1.0,
            concurrent: 1,
        });
        let acquire = || budget.acquire("refund", Urgency::Refund).now_or_never();
        let first = acquire().expect("a token");
        assert!(acquire().is_none());
        first.return_unused();
        assert!(acquire().is_some());
        assert_eq!(budget.limiter.lock().in_flight, [0; 7]);
    }
}
