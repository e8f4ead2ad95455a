//! Bidding load: each auction has its own bidders, and each bid raises the price by one increment.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use futures_util::{StreamExt, TryStreamExt, stream};
use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;
use serde_json::json;
use spacegrid_client::Request;
use tokio::task::JoinSet;
use uuid::Uuid;

use crate::api::Api;
use crate::harness::pace::Pace;
use crate::harness::plan::{Plan, START_PAUSE};
use crate::harness::recorder::{Kind, Recorder};
use crate::harness::session::{Outcome, Session};
use crate::harness::wire::{BidReply, decimal};
use crate::output::Output;

/// The bid increment and the starting price, in minor units.
const INCREMENT: u64 = 100;
/// How long the auctions stay open after the run, for the check.
const OPEN_AFTER_HOURS: i64 = 24;
const CREATES_IN_FLIGHT_MAX: usize = 16;

#[derive(Clone, Copy, Debug)]
pub(crate) struct AcceptedBid {
    pub(crate) bid_id: Uuid,
    /// In minor units.
    pub(crate) amount: u64,
}

/// An auction and the responses that its bidders received.
#[derive(Debug)]
pub(crate) struct Lot {
    pub(crate) auction_id: Uuid,
    /// The next bid's step.
    step: AtomicU64,
    accepted: Mutex<Vec<AcceptedBid>>,
    /// The amounts of the rejected bids.
    rejected: Mutex<BTreeSet<u64>>,
    unknown: AtomicU64,
}

impl Lot {
    pub(crate) fn accepted(&self) -> Vec<AcceptedBid> {
        self.accepted
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Each amount is bid once in a run, and so identifies its bid.
    pub(crate) fn was_rejected(&self, amount: u64) -> bool {
        let rejected = self.rejected.lock().unwrap_or_else(PoisonError::into_inner);
        rejected.contains(&amount)
    }

    /// The number of bids whose outcome is unknown.
    pub(crate) fn unknown(&self) -> u64 {
        self.unknown.load(Ordering::Relaxed)
    }
}

#[derive(Deserialize)]
struct Created {
    auction_id: Uuid,
}

#[derive(Deserialize)]
struct AuctionView {
    minimum_next: crate::api::Money,
}

/// Creates auctions that are open now.
async fn create(api: &Api, count: usize, plan: &Plan) -> anyhow::Result<Vec<Lot>> {
    let start = Timestamp::now();
    let open =
        SignedDuration::try_from(plan.duration)? + SignedDuration::from_hours(OPEN_AFTER_HOURS);
    let end = start.checked_add(open)?;
    let creating = (1..=count).map(|number| {
        let body = json!({
            "item": {"name": format!("Load lot {number}"), "category": "load"},
            "category": "load", "currency": "EUR", "starting_price": "1.00", "increment": "1.00",
            "start_time": start.to_string(), "end_time": end.to_string(),
        });
        async move {
            let created: Created = api.post("/v1/auctions", &body, None).await?;
            anyhow::Ok(Lot::new(created.auction_id, 1))
        }
    });
    stream::iter(creating)
        .buffered(CREATES_IN_FLIGHT_MAX)
        .try_collect()
        .await
}

/// Uses existing auctions, continuing from their current prices.
async fn use_existing(api: &Api, auctions: &[Uuid]) -> anyhow::Result<Vec<Lot>> {
    let mut lots = Vec::with_capacity(auctions.len());
    for auction_id in auctions {
        let view: AuctionView = api.get(&format!("/v1/auctions/{auction_id}")).await?;
        let minimum = u64::try_from(view.minimum_next.minor()?)?;
        lots.push(Lot::new(*auction_id, minimum.div_ceil(INCREMENT)));
    }
    Ok(lots)
}

impl Lot {
    fn new(auction_id: Uuid, step: u64) -> Self {
        Self {
            auction_id,
            step: AtomicU64::new(step),
            accepted: Mutex::default(),
            rejected: Mutex::default(),
            unknown: AtomicU64::new(0),
        }
    }
}

async fn bid(mut session: Session, lot: Arc<Lot>, mut pace: Pace) {
    while let Some(due) = session.next_due(&mut pace).await {
        let amount = lot.step.fetch_add(1, Ordering::Relaxed) * INCREMENT;
        let request = Request::Bid {
            auction_id: lot.auction_id,
            amount: &decimal(amount),
        };
        match session.request::<BidReply>(Kind::Bid, request, due).await {
            Outcome::Reply(reply) => {
                let mut accepted = lot.accepted.lock().unwrap_or_else(PoisonError::into_inner);
                accepted.push(AcceptedBid {
                    bid_id: reply.bid_id,
                    amount,
                });
            }
            Outcome::Unknown => {
                lot.unknown.fetch_add(1, Ordering::Relaxed);
            }
            Outcome::Rejected => {
                let mut rejected = lot.rejected.lock().unwrap_or_else(PoisonError::into_inner);
                rejected.insert(amount);
            }
        }
    }
}

/// Runs the load and returns the accepted bids. If no auctions are given, creates `count` new ones.
pub(crate) async fn run(
    output: Output,
    plan: &Plan,
    api: &Api,
    auctions: &[Uuid],
    count: usize,
) -> anyhow::Result<(Arc<Recorder>, Vec<Arc<Lot>>)> {
    let lots = match auctions {
        [] => create(api, count.min(plan.connections).max(1), plan).await?,
        auctions => use_existing(api, auctions).await?,
    };
    let lots: Vec<Arc<Lot>> = lots.into_iter().map(Arc::new).collect();
    let warm_up = Arc::new(Recorder::new(Instant::now(), plan.duration, 1)?);
    let sessions = plan.connect(&warm_up).await?;
    let start = Instant::now() + START_PAUSE;
    let recorder = Arc::new(Recorder::new(start, plan.duration, lots.len())?);
    let mut tasks = JoinSet::new();
    for (number, session) in sessions.into_iter().enumerate() {
        let lot = Arc::clone(&lots[number % lots.len()]);
        let session = session.with_recorder(Arc::clone(&recorder));
        tasks.spawn(bid(session, lot, plan.pace(number, start)));
    }
    plan.watch(output, "bidding, seconds", start, tasks).await?;
    Ok((recorder, lots))
}
