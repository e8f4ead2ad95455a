//! What the buyers of a crowd experienced.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::harness::percentiles::Percentiles;

pub(super) const PAID: &str = "paid";
/// `ends` counts them all.
const ERRORS_LISTED_MAX: usize = 10;
const SOLD_PERCENTS: [usize; 4] = [50, 90, 99, 100];

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Group {
    #[default]
    Crowd,
    /// Buyers who share a network address, and confirm their email addresses.
    OneAddress,
    /// The guests of a script, which has no mailbox.
    Script,
}

#[derive(Debug, Default, Serialize)]
struct GroupResult {
    people: usize,
    paid: usize,
    seats: usize,
}

/// The moments count from the first arrival.
#[derive(Default, Deserialize, Serialize)]
pub(super) struct BuyerOutcome {
    /// The order's last stage, or why the buyer did not pay.
    pub(super) end: String,
    pub(super) group: Group,
    pub(super) error: Option<String>,
    pub(super) has_position: bool,
    pub(super) has_paid: bool,
    pub(super) seats: usize,
    pub(super) requests: usize,
    pub(super) connection_retries: usize,
    pub(super) missed_deadlines: usize,
    pub(super) connected_at: Option<Duration>,
    pub(super) ended_at: Duration,
    pub(super) connect: Option<Duration>,
    pub(super) place: Option<Duration>,
    /// The slowest one.
    pub(super) poll: Option<Duration>,
    pub(super) hold: Option<Duration>,
    pub(super) page: Option<Duration>,
    pub(super) tickets: Option<Duration>,
}

/// One line about the visits that have ended.
pub(super) fn progress(outcomes: &[BuyerOutcome]) -> String {
    let mut ends: BTreeMap<&str, usize> = BTreeMap::new();
    for outcome in outcomes {
        *ends.entry(outcome.end.as_str()).or_default() += 1;
    }
    let p95_s = |time: fn(&BuyerOutcome) -> Option<Duration>| {
        Percentiles::of(outcomes.iter().filter_map(time).collect()).p95_s
    };
    let error = outcomes
        .iter()
        .rev()
        .find_map(|outcome| outcome.error.as_deref());
    format!(
        "{ends:?}; at p95 hold {:.1} s, page {:.1} s, tickets {:.1} s; last error: {}",
        p95_s(|outcome| outcome.hold),
        p95_s(|outcome| outcome.page),
        p95_s(|outcome| outcome.tickets),
        error.unwrap_or("none"),
    )
}

#[derive(Debug, Serialize)]
pub(crate) struct CrowdReport {
    people: usize,
    /// The time from the first arrival until the last buyer was connected.
    connected_in_s: f64,
    /// Failed connection attempts, and lost connections.
    connection_retries: usize,
    /// Requests that a page would have stopped retrying, and that the buyer repeated.
    missed_deadlines: usize,
    buyers_who_repeated: usize,
    /// HTTP requests and WebSocket messages.
    requests: usize,
    /// The time from a buyer's arrival until the first page is loaded and subscribed.
    connect: Percentiles,
    /// The time from a buyer's arrival until a place, for buyers who confirmed no email address.
    place: Percentiles,
    /// Each buyer's slowest poll of the marker.
    poll: Percentiles,
    /// The number of buyers who knew their position on the waiting page.
    with_position: usize,
    groups: BTreeMap<Group, GroupResult>,
    /// The time from asking for seats until they are held.
    hold: Percentiles,
    /// The time from checkout until the payment page is available; the longer one if a buyer checked out twice.
    page: Percentiles,
    /// The time from payment to tickets.
    tickets: Percentiles,
    /// The number of buyers who paid in time and have no tickets.
    without_tickets: usize,
    /// How the visits of those buyers ended.
    told_otherwise: Vec<String>,
    /// The number of buyers by how their visit ended.
    ends: BTreeMap<String, usize>,
    /// By percentage of the seats, when the crowd had bought them.
    sold_after_s: BTreeMap<usize, f64>,
    errors: Vec<String>,
}

impl CrowdReport {
    pub(super) fn new(mut outcomes: Vec<BuyerOutcome>, seats: usize) -> Self {
        outcomes.sort_by_key(|outcome| outcome.ended_at);
        let (mut ends, mut sold_after_s, mut sold) = (BTreeMap::new(), BTreeMap::new(), 0);
        let mut groups: BTreeMap<Group, GroupResult> = BTreeMap::new();
        for outcome in &outcomes {
            let group = groups.entry(outcome.group).or_default();
            group.people += 1;
            group.paid += usize::from(outcome.end == PAID);
            group.seats += outcome.seats;
            *ends.entry(outcome.end.clone()).or_insert(0) += 1;
            sold += outcome.seats;
            for percent in SOLD_PERCENTS {
                if sold * 100 >= seats * percent {
                    sold_after_s
                        .entry(percent)
                        .or_insert(outcome.ended_at.as_secs_f64());
                }
            }
        }
        let of = |time: fn(&BuyerOutcome) -> Option<Duration>| {
            let people = outcomes.iter().filter(|it| it.group != Group::Script);
            Percentiles::of(people.filter_map(time).collect())
        };
        let count =
            |is_so: fn(&BuyerOutcome) -> bool| outcomes.iter().filter(|it| is_so(it)).count();
        let others = outcomes
            .iter()
            .filter(|outcome| outcome.has_paid && outcome.end != PAID);
        let told_otherwise: Vec<String> = others.map(|outcome| outcome.end.clone()).collect();
        let errors = outcomes.iter().filter_map(|outcome| outcome.error.clone());
        Self {
            people: outcomes.len(),
            connected_in_s: of(|outcome| outcome.connected_at).max_s,
            connection_retries: outcomes
                .iter()
                .map(|outcome| outcome.connection_retries)
                .sum(),
            missed_deadlines: outcomes
                .iter()
                .map(|outcome| outcome.missed_deadlines)
                .sum(),
            requests: outcomes.iter().map(|outcome| outcome.requests).sum(),
            connect: of(|outcome| outcome.connect),
            buyers_who_repeated: count(|outcome| outcome.missed_deadlines > 0),
            place: of(|outcome| outcome.place),
            poll: of(|outcome| outcome.poll),
            with_position: count(|outcome| outcome.has_position),
            groups,
            hold: of(|outcome| outcome.hold),
            page: of(|outcome| outcome.page),
            tickets: of(|outcome| outcome.tickets),
            without_tickets: told_otherwise.len(),
            told_otherwise,
            ends,
            sold_after_s,
            errors: errors.take(ERRORS_LISTED_MAX).collect(),
        }
    }

    pub(crate) fn is_ok(&self) -> bool {
        self.without_tickets == 0 && self.errors.is_empty()
    }

    pub(crate) fn text(&self) -> String {
        let mut text = format!(
            "{} buyers connected in {:.1} s, with {} retries; each after {}\n\
             from the link, they had a place in the queue after {}\n\
             they held seats after {}\n\
             they had a page to pay at after {}\n\
             after paying they had their tickets after {}\n\
             {} paid in time and have none\n",
            self.people,
            self.connected_in_s,
            self.connection_retries,
            self.connect,
            self.place,
            self.hold,
            self.page,
            self.tickets,
            self.without_tickets,
        );
        for (end, count) in &self.ends {
            text.push_str(&format!("{count} visits ended as {end}\n"));
        }
        for error in &self.errors {
            text.push_str(&format!("a buyer failed: {error}\n"));
        }
        text
    }
}
