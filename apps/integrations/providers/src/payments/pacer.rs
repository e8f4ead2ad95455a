//! Sets the pace of the events that this node leads, once a second.
//!
//! A node with a waiting room or a queue reads the demand of all partitions, computes the [shares](super::shares), and commits those of its own
//! events. All nodes compute the same shares from the same state, so they need no coordinator. A new leader starts its
//! measurements anew. A partition that does not respond counts as idle.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use app_rules::domains::{self, DomainQuery};
use app_rules::ids::Actor;
use app_rules::ticketing::order::{self, PageDemand, SetPace};
use app_rules::{Answer, Command, EventId, LEVEL_CHECKOUT_QUEUE, Named, Query, Unit};
use futures_util::future::join_all;
use grid::jobs::Job;
use grid::time::now;
use grid::{CommandRequest, GridClient};
use grid_core::IdempotencyKey;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::granted_rate::{GrantedRate, Round};
use super::providers::{ConfiguredProvider, Providers};
use super::shares::{Overbooking, Shares, is_outdated};

/// The name of a node's list of [`LongQueue`] in its status.
pub const ATTACHED_CHECKOUT_QUEUES: &str = "checkout_queues";
const INTERVAL: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(2);
/// An event without a room gets its first pace when this many orders wait, so that ordinary checkouts cost no command.
const PACED_FROM_WAITING: u32 = 5;
/// A wait from which a queue is more than the requests in flight at a healthy provider.
const BACKLOG_MS: u32 = 2_000;
/// The most commands of one round. The busiest events go first, and the others follow in later rounds.
const COMMANDS_MAX: usize = 256;
/// The wait from which a queue is reported.
const LONG_WAIT_S: u64 = 30;
/// The most reported queues of a node. Shorter ones are left out.
const REPORTED_MAX: usize = 10;

/// An event whose buyers wait long for their payment pages.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct LongQueue {
    pub event_id: EventId,
    pub waiting: u32,
    /// The estimate for a new checkout, or the first buyer's wait so far if that is longer.
    pub wait_s: u64,
    pub pages_per_minute: u32,
}

/// Never returns.
pub(crate) async fn run(client: &GridClient<Unit>, providers: &Providers, job: &Job) {
    let long_queues = Arc::new(Mutex::new(Vec::<LongQueue>::new()));
    if !providers.all.is_empty() {
        let long_queues = Arc::clone(&long_queues);
        client.attach(ATTACHED_CHECKOUT_QUEUES, move || {
            serde_json::to_value(&*long_queues.lock()).unwrap_or_default()
        });
    }
    let mut pacer = Pacer::default();
    loop {
        tokio::time::sleep(INTERVAL).await;
        if client.feature_level() < LEVEL_CHECKOUT_QUEUE {
            job.idle();
            continue;
        }
        let own = own_demand(client);
        *long_queues.lock() = own
            .iter()
            .filter_map(long_queue)
            .take(REPORTED_MAX)
            .collect();
        let is_paced =
            |event: &PageDemand| needs_pace(event) && provider_of(providers, event).is_some();
        let others = match own.iter().any(is_paced) {
            true => other_demand(client, &own).await,
            false => Vec::new(),
        };
        let commands = pacer
            .plan(providers, &own, &others)
            .into_iter()
            .take(COMMANDS_MAX);
        let results = join_all(commands.map(|command| commit(client, command))).await;
        match results.into_iter().min_by_key(Result::is_ok) {
            None => job.idle(),
            Some(Ok(())) => job.succeeded(),
            Some(Err(error)) => job.failed(error),
        }
    }
}

/// The busiest event comes first.
fn own_demand(client: &GridClient<Unit>) -> Vec<PageDemand> {
    let of_partition =
        |partition| client.look_at_led(partition, |unit: &Unit| unit.page_demand(now()));
    let mut events: Vec<_> = client
        .local_partitions()
        .filter_map(of_partition)
        .flatten()
        .collect();
    events.sort_by_key(|event| Reverse((event.waiting, event.room_per_minute)));
    events
}

async fn other_demand(client: &GridClient<Unit>, own: &[PageDemand]) -> Vec<PageDemand> {
    let query = DomainQuery::Tickets(order::Query::PageDemand { now: now().into() });
    let query = Query::Domain(Named(query));
    let answers = client.query_each(&query, Instant::now() + TIMEOUT).await;
    let own: BTreeSet<_> = own.iter().map(|event| event.event_id).collect();
    let events = answers.into_iter().flat_map(|answer| match answer {
        Some(Answer::Domain(Named(domains::Answer::Tickets(order::Answer::PageDemand(
            events,
        ))))) => events,
        _ => Vec::new(),
    });
    events
        .filter(|event| !own.contains(&event.event_id))
        .collect()
}

/// Whether an event's pace has an effect now. That of a sold-out room has none.
fn needs_pace(event: &PageDemand) -> bool {
    match event.pace {
        None => {
            event.room_per_minute.is_some()
                || event.waiting >= PACED_FROM_WAITING
                || event.longest_wait_ms >= LONG_WAIT_S * 1_000
        }
        Some(pace) => pace.provider_down || event.room_per_minute > Some(0) || event.waiting > 0,
    }
}

/// Whether orders wait in the outbox, where the rate limiter does not see them: a slow provider keeps all running jobs busy.
fn has_backlog<'a>(events: impl Iterator<Item = &'a PageDemand>, pages_per_minute: f64) -> bool {
    let delayed = events.filter(|event| event.longest_wait_ms >= u64::from(BACKLOG_MS));
    let waiting: u32 = delayed.map(|event| event.waiting).sum();
    waiting >= PACED_FROM_WAITING
        && f64::from(waiting) > pages_per_minute * f64::from(BACKLOG_MS) / 60_000.0
}

fn provider_of<'a>(providers: &'a Providers, event: &PageDemand) -> Option<&'a ConfiguredProvider> {
    providers
        .for_currency(event.currency)
        .filter(|_| !event.needs_no_pages)
}

/// The measurements that a node carries from round to round.
#[derive(Debug, Default)]
struct Pacer {
    /// By the provider's name.
    granted: BTreeMap<&'static str, GrantedRate>,
    /// Only for the events of the last round.
    overbooking: BTreeMap<EventId, Overbooking>,
}

impl Pacer {
    /// Limits this node to the pages that other nodes leave, and divides those that it really gets among its own events. Returns
    /// the paces that have changed.
    fn plan(
        &mut self,
        providers: &Providers,
        own: &[PageDemand],
        others: &[PageDemand],
    ) -> Vec<SetPace> {
        let (earlier, ended_at) = (std::mem::take(&mut self.overbooking), Instant::now());
        let mut commands = Vec::new();
        for entry in &providers.all {
            let Some(budget) = entry.provider.budget() else {
                continue;
            };
            let pays_here = |event: &&PageDemand| {
                provider_of(providers, event).is_some_and(|found| found.name == entry.name)
            };
            let capacity = budget.limits().pages_per_minute();
            let of_grid = Shares::new(capacity, own.iter().chain(others).filter(pays_here));
            let allowed_per_minute = of_grid.left_by(others.iter().filter(pays_here));
            budget.limit_pages(allowed_per_minute);

            let granted = self.granted.entry(entry.name).or_insert(GrantedRate::FULL);
            let is_failing = entry.page_failures.is_failing();
            granted.record(Round {
                ended_at,
                pages_opened: entry.pages_opened.swap(0, Ordering::Relaxed),
                allowed_per_minute,
                has_queue: budget.has_waiting_pages()
                    || (!is_failing && has_backlog(own.iter().filter(pays_here), capacity)),
            });
            let is_down = entry.page_failures.is_down(ended_at) || granted.is_stalled(ended_at);
            let of_node = Shares::new(
                allowed_per_minute * granted.fraction,
                own.iter().filter(pays_here),
            );
            for event in own.iter().filter(pays_here) {
                let event_id = event.event_id;
                let mut overbooking = earlier.get(&event_id).copied().unwrap_or(Overbooking::NONE);
                let mut pace = of_node.pace(event, &mut overbooking, is_down);
                // Between rare retries a room admits again, so that one failing order cannot stop a sale. The wait stays unknown.
                pace.provider_down |= is_failing && event.waiting > 0;
                self.overbooking.insert(event_id, overbooking);
                if needs_pace(event) && is_outdated(event, pace) {
                    commands.push(SetPace {
                        event_id,
                        pace: Some(pace),
                    });
                }
            }
        }
        for event in own {
            if event.pace.is_some() && provider_of(providers, event).is_none() {
                commands.push(SetPace {
                    event_id: event.event_id,
                    pace: None,
                });
            }
        }
        commands
    }
}

async fn commit(client: &GridClient<Unit>, set: SetPace) -> Result<(), String> {
    let by = Actor {
        is_manager: true,
        ..Actor::NOBODY
    };
    let request = CommandRequest {
        key: IdempotencyKey(Uuid::new_v4().as_u128()),
        fingerprint: 0,
        command: Command::Domain(Named(domains::Issued {
            by,
            command: set.into(),
        })),
    };
    let partition = client.layout().partition_of(set.event_id.0);
    let executed = client
        .execute(partition, request, Instant::now() + TIMEOUT)
        .await;
    executed
        .map(drop)
        .map_err(|error| format!("the pace of event {} cannot be set: {error}", set.event_id))
}

fn long_queue(event: &PageDemand) -> Option<LongQueue> {
    let pace = event.pace?;
    let wait_s = pace.wait_ms(event.waiting).max(event.longest_wait_ms) / 1_000;
    (wait_s >= LONG_WAIT_S).then_some(LongQueue {
        event_id: event.event_id,
        waiting: event.waiting,
        wait_s,
        pages_per_minute: pace.pages_per_minute,
    })
}

#[cfg(test)]
mod tests {
    use app_rules::Currency;
    use grid_config::PaymentSettings;

    use super::*;

    #[test]
    fn a_pace_is_committed_when_it_changes_and_removed_when_no_provider_is_needed() {
        let settings = PaymentSettings {
            provider_url: Some("http://provider.invalid".to_owned()),
            ..PaymentSettings::default()
        };
        let limits = toml::from_str("provider.endpoint_requests_per_second = 10").expect("valid");
        let providers = Providers::new(&settings)
            .expect("usable")
            .with_limits(&crate::Sections { limits });
        let quiet = PageDemand {
            event_id: EventId(Uuid::nil()),
            currency: Currency::from_code("EUR").expect("known"),
            waiting: 1,
            longest_wait_ms: 0,
            requests_per_minute: 6,
            repeats_per_minute: 0,
            room_per_minute: None,
            needs_no_pages: false,
            pace: None,
        };
        let mut pacer = Pacer::default();
        assert_eq!(pacer.plan(&providers, &[quiet], &[]), []);
        let stuck = PageDemand {
            longest_wait_ms: 30_000,
            ..quiet
        };
        assert!(needs_pace(&stuck), "only a queue with a pace is reported");
        let slow = [PageDemand {
            waiting: 17,
            ..stuck
        }];
        assert!(has_backlog(slow.iter(), 120.0));
        assert!(!has_backlog(slow.iter(), 1_500.0));
        let mut busy = PageDemand {
            waiting: 500,
            ..quiet
        };
        busy.pace = pacer.plan(&providers, &[busy], &[busy])[0].pace;
        let reported = long_queue(&busy).expect("long");
        assert_eq!((reported.pages_per_minute, reported.wait_s), (300, 100));
        assert_eq!(pacer.plan(&providers, &[busy], &[busy]), []);
        assert_eq!(
            pacer.plan(&Providers::default(), &[busy], &[])[0].pace,
            None
        );
        busy.needs_no_pages = true;
        assert_eq!(pacer.plan(&providers, &[busy], &[])[0].pace, None);
    }
}
