//! An adaptive rate limit per provider, which all nodes share without coordination.
//!
//! Each node starts with its share of the provider's limit. A node with more demand raises its rate a little every second, and
//! backs off when the provider throttles it. Busy nodes thus get the capacity that others leave unused.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// The burst of a budget, in seconds of its rate.
const BURST_S: f64 = 0.5;
/// Under demand and without rate-limit errors, a budget grows to the provider's maximum in this many seconds.
const GROWTH_S: f64 = 20.0;
/// The least that a node asks, in requests a second.
const RATE_MIN: f64 = 1.0;
/// Requests that are under way at a time: providers limit that too.
const UNDER_WAY_MAX: usize = 64;
/// The retry delay when too many requests are in flight.
const CROWDED: Duration = Duration::from_millis(5);
/// The longest sleep of a queued request, after which the budget may have grown.
const SLEEP_MAX: Duration = Duration::from_millis(250);

/// Who comes first, the most urgent above.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Urgency {
    /// A buyer is back from paying.
    Look,
    /// A buyer waits for a page.
    Open,
    /// A payment's time ends.
    End,
    /// All open payments at once.
    Roll,
    /// One open payment.
    Watch,
    /// Money that goes back.
    Back,
    /// Fetches changes that were made outside the grid.
    Review,
}

/// A provider's rate limits, in requests per second.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Limits {
    /// In all.
    pub(crate) account: f64,
    /// Of one kind.
    pub(crate) endpoint: f64,
}

/// Room for requests of one kind, as it comes with time.
#[derive(Debug)]
struct Pace {
    /// The provider's limit for all nodes together.
    most: f64,
    rate: f64,
    room: f64,
    at: Instant,
    /// Whether a request has had to wait since then.
    is_wanted: bool,
    closed_until: Option<Instant>,
}

impl Pace {
    fn new(most: f64, nodes: f64, now: Instant) -> Self {
        let rate = (most / nodes).max(RATE_MIN);
        Self {
            most,
            rate,
            room: (rate * BURST_S).max(1.0),
            at: now,
            is_wanted: false,
            closed_until: None,
        }
    }

    fn go_on(&mut self, now: Instant) {
        let open_since = self.closed_until.max(Some(self.at)).unwrap_or(now);
        let passed_s = now.saturating_duration_since(open_since).as_secs_f64();
        self.at = now;
        if std::mem::take(&mut self.is_wanted) {
            let more = self.most * passed_s.min(1.0) / GROWTH_S;
            self.rate = (self.rate + more).min(self.most);
        }
        let room_max = (self.rate * BURST_S).max(1.0);
        self.room = (self.room + passed_s * self.rate).min(room_max);
    }

    /// How long until there is room for one more, beside those before it.
    fn wait(&mut self, before: usize, now: Instant) -> Duration {
        self.go_on(now);
        if let Some(until) = self.closed_until.filter(|until| now < *until) {
            return until - now;
        }
        let missing = before as f64 + 1.0 - self.room;
        if missing <= 0.0 {
            return Duration::ZERO;
        }
        self.is_wanted = true;
        Duration::from_secs_f64(missing / self.rate)
    }

    /// It was too much, and nothing may be asked for some time.
    fn fall_back(&mut self, pause: Duration, now: Instant) {
        // Those that were under way together say it together.
        if self.closed_until.is_none_or(|until| until <= now) {
            self.rate = (self.rate / 2.0).max(RATE_MIN);
        }
        self.room = self.room.min(1.0);
        self.closed_until = self.closed_until.max(Some(now + pause));
    }
}

/// A queued request: its endpoint, its urgency and its order of arrival.
type Rank = (&'static str, Urgency, u64);

#[derive(Debug)]
struct Line {
    limits: Limits,
    nodes: f64,
    account: Pace,
    endpoints: BTreeMap<&'static str, Pace>,
    waiting: BTreeSet<Rank>,
    came: u64,
    under_way: usize,
}

impl Line {
    fn new(limits: Limits, now: Instant) -> Self {
        Self {
            limits,
            nodes: 1.0,
            account: Pace::new(limits.account, 1.0, now),
            endpoints: BTreeMap::new(),
            waiting: BTreeSet::new(),
            came: 0,
            under_way: 0,
        }
    }

    fn enter(&mut self, endpoint: &'static str, urgency: Urgency) -> Rank {
        self.came += 1;
        let place = (endpoint, urgency, self.came);
        self.waiting.insert(place);
        place
    }

    fn endpoint(&mut self, endpoint: &'static str, now: Instant) -> &mut Pace {
        let (most, nodes) = (self.limits.endpoint, self.nodes);
        let known = self.endpoints.entry(endpoint);
        known.or_insert_with(|| Pace::new(most, nodes, now))
    }

    /// Admits a request if it is its turn, or returns its minimum wait.
    fn step(&mut self, place: Rank, now: Instant) -> Option<Duration> {
        let (endpoint, urgency, _) = place;
        if self.under_way >= UNDER_WAY_MAX {
            return Some(CROWDED);
        }
        let first = (endpoint, Urgency::Look, 0);
        let before = self.waiting.range(first..place).count();
        let wait = self.endpoint(endpoint, now).wait(before, now);
        // Background requests leave room for urgent ones.
        let is_patient = urgency >= Urgency::Roll;
        let left = usize::from(is_patient && self.account.rate > 2.0 / BURST_S);
        let wait = wait.max(self.account.wait(left, now));
        if !wait.is_zero() {
            return Some(wait);
        }
        self.waiting.remove(&place);
        self.account.room -= 1.0;
        self.endpoint(endpoint, now).room -= 1.0;
        self.under_way += 1;
        None
    }
}

/// This node's share of a provider's rate limits.
#[derive(Debug)]
pub(crate) struct Budget(Mutex<Line>);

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
        self.0.0.lock().under_way -= 1;
    }
}

impl Budget {
    pub(crate) fn new(limits: Limits) -> Self {
        Self(Mutex::new(Line::new(limits, Instant::now())))
    }

    /// Shares it with so many nodes, this one among them.
    pub(crate) fn share_among(&self, nodes: usize) {
        let nodes = nodes.max(1) as f64;
        let line = &mut *self.0.lock();
        if (line.nodes - nodes).abs() < f64::EPSILON {
            return;
        }
        line.nodes = nodes;
        let now = Instant::now();
        for pace in line.endpoints.values_mut().chain([&mut line.account]) {
            *pace = Pace {
                closed_until: pace.closed_until,
                ..Pace::new(pace.most, nodes, now)
            };
        }
    }

    /// Waits until a request of a kind may be sent.
    pub(crate) async fn turn(&self, endpoint: &'static str, urgency: Urgency) -> Permit<'_> {
        let place = self.0.lock().enter(endpoint, urgency);
        let waiting = QueuedRequest(self, place);
        loop {
            let wait = self.0.lock().step(waiting.1, Instant::now());
            match wait {
                None => return Permit(self),
                Some(wait) => tokio::time::sleep(wait.min(SLEEP_MAX)).await,
            }
        }
    }

    /// Whether a new request would have to wait.
    pub(crate) fn is_busy(&self, endpoint: &'static str) -> bool {
        let now = Instant::now();
        let mut line = self.0.lock();
        let has_room = line.endpoint(endpoint, now).wait(0, now).is_zero();
        !has_room || line.waiting.iter().any(|(waits, ..)| *waits == endpoint)
    }

    /// Notes that the provider was asked too much: of this kind, or in all.
    pub(crate) fn fall_back(&self, endpoint: Option<&'static str>, pause: Duration) {
        let now = Instant::now();
        let mut line = self.0.lock();
        let pace = match endpoint {
            Some(endpoint) => line.endpoint(endpoint, now),
            None => &mut line.account,
        };
        pace.fall_back(pause, now);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    const STRIPE: Limits = Limits {
        account: 100.0,
        endpoint: 25.0,
    };

    /// How many of those that wait for a kind are let go within some milliseconds.
    fn let_go(line: &mut Line, places: &mut VecDeque<Rank>, from: Instant, ms: u64) -> usize {
        let before = places.len();
        for at in (0..ms).step_by(50) {
            let now = from + Duration::from_millis(at);
            while let Some(place) = places.pop_front() {
                if line.step(place, now).is_some() {
                    places.push_front(place);
                    break;
                }
            }
            line.under_way = 0;
        }
        before - places.len()
    }

    #[test]
    fn a_node_asks_its_share_at_first_and_then_what_others_leave() {
        let start = Instant::now();
        let mut line = Line::new(STRIPE, start);
        line.nodes = 5.0;
        let mut places: VecDeque<_> = (0..1_000)
            .map(|_| line.enter("session", Urgency::Look))
            .collect();
        let first = let_go(&mut line, &mut places, start, 1_000);
        assert!((5..=9).contains(&first), "{first}: 5 a second, and a burst");
        let mut last = 0;
        for second in 1..30 {
            let from = start + Duration::from_secs(second);
            last = let_go(&mut line, &mut places, from, 1_000);
        }
        assert!((24..=26).contains(&last), "{last}: all that Stripe allows");
        let now = start + Duration::from_secs(30);
        let pause = Duration::from_secs(2);
        for _ in 0..3 {
            // Three requests in flight get the error, and it counts once.
            line.endpoint("session", now).fall_back(pause, now);
        }
        assert_eq!(let_go(&mut line, &mut places, now, 1_999), 0);
        let later = let_go(&mut line, &mut places, now + pause, 1_000);
        assert!((11..=15).contains(&later), "{later}: half of it");
    }

    #[test]
    fn the_urgent_go_first_and_find_room_beside_others() {
        let now = Instant::now();
        let mut line = Line::new(STRIPE, now);
        let refunds: Vec<_> = (0..200)
            .map(|_| line.enter("refund", Urgency::Back))
            .collect();
        let mut later: Vec<_> = (0..20)
            .map(|_| line.enter("session", Urgency::Watch))
            .collect();
        let buyer = line.enter("session", Urgency::Look);
        for place in refunds {
            line.step(place, now);
        }
        line.under_way = 0;
        assert_eq!(line.step(buyer, now), None, "beside 200 refunds");
        later.retain(|place| line.step(*place, now).is_some());
        assert_eq!(later.len(), 9, "the rest of half a second's room");
        let another = line.enter("session", Urgency::Look);
        let waits = |line: &mut Line, place| line.step(place, now).expect("no room");
        assert!(waits(&mut line, another) < waits(&mut line, later[0]));
    }

    #[tokio::test]
    async fn whoever_stops_waiting_stands_in_nobodys_way() {
        let budget = Budget::new(Limits {
            account: 2.0,
            endpoint: 2.0,
        });
        let turn = budget.turn("refund", Urgency::Back).await;
        assert!(budget.is_busy("refund"));
        assert!(!budget.is_busy("session"));
        let second = budget.turn("refund", Urgency::Back);
        tokio::select! {
            biased;
            _ = second => panic!("there is no room"),
            () = std::future::ready(()) => {}
        }
        assert!(budget.0.lock().waiting.is_empty());
        drop(turn);
        assert_eq!(budget.0.lock().under_way, 0);
    }
}
