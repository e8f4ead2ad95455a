//! Bidding load on sales with lots. It has the shape of [`super::bidding`], so that the two can be compared: each lot has its
//! own bidders, and each bid raises the price by one increment.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use futures_util::{StreamExt, TryStreamExt, stream};
use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;
use spacegrid_client::Request;
use tokio::task::JoinSet;
use uuid::Uuid;

use super::lots::{STEP_MINOR, Sale};
use crate::api::{Api, Money};
use crate::harness::check::Check;
use crate::harness::pace::Pace;
use crate::harness::plan::{Plan, START_PAUSE};
use crate::harness::recorder::{Kind, Recorder};
use crate::harness::session::{Outcome, Session};
use crate::harness::wire::{IgnoredReply, decimal};
use crate::output::Output;

/// A sale is in one partition. Small sales spread the load over the partitions, as single auctions do.
const LOTS_PER_SALE: usize = 4;
/// How long the lots stay open after the run, for the check.
const OPEN_AFTER: SignedDuration = SignedDuration::from_hours(12);
const REGISTRATIONS_IN_FLIGHT_MAX: usize = 32;

/// A lot, and the responses that its bidders received.
#[derive(Debug, Default)]
pub(crate) struct Lot {
    sale_id: Uuid,
    number: u32,
    sent: AtomicU64,
    accepted: AtomicU64,
    highest_minor: AtomicU64,
    unknown: AtomicU64,
}

async fn bid(mut session: Session, lot: Arc<Lot>, mut pace: Pace) {
    let head = format!(r#""sale_id":"{}","lot":{}"#, lot.sale_id, lot.number);
    while let Some(due) = session.next_due(&mut pace).await {
        let minor = (lot.sent.fetch_add(1, Ordering::Relaxed) + 1) * STEP_MINOR;
        let amount = decimal(minor);
        let request = Request::Call {
            name: "bid_on_lot",
            data: &format!(r#"{{{head},"amount":{{"amount":"{amount}","currency":"EUR"}}}}"#),
        };
        match session.request(Kind::Bid, request, due).await {
            Outcome::Reply(IgnoredReply {}) => {
                lot.accepted.fetch_add(1, Ordering::Relaxed);
                lot.highest_minor.fetch_max(minor, Ordering::Relaxed);
            }
            Outcome::Unknown => _ = lot.unknown.fetch_add(1, Ordering::Relaxed),
            Outcome::Rejected => {}
        }
    }
}

/// Creates `count` lots, registers their bidders, and runs the load.
pub(crate) async fn run(
    output: Output,
    plan: &Plan,
    api: &Api,
    count: usize,
) -> anyhow::Result<(Arc<Recorder>, Vec<Arc<Lot>>)> {
    let count = count.min(plan.connections).max(1);
    let end =
        Timestamp::now().checked_add(SignedDuration::try_from(plan.duration)? + OPEN_AFTER)?;
    let (mut sales, mut lots) = (Vec::new(), Vec::new());
    for ends in vec![end; count].chunks(LOTS_PER_SALE) {
        let mut sale = Sale::open(api, 0, None).await?;
        let numbers = (sale.add(ends).await?..).take(ends.len());
        lots.extend(numbers.map(|number| {
            Arc::new(Lot {
                sale_id: sale.id,
                number,
                ..Lot::default()
            })
        }));
        sales.push(sale);
    }

    let warm_up = Arc::new(Recorder::new(Instant::now(), plan.duration, 1)?);
    let sessions = plan.connect(&warm_up).await?;
    let registrations: Vec<_> = sessions
        .iter()
        .map(|session| sales[session.number() % count / LOTS_PER_SALE].register(session.user()))
        .collect();
    stream::iter(registrations)
        .buffer_unordered(REGISTRATIONS_IN_FLIGHT_MAX)
        .try_for_each(async |_| Ok(()))
        .await?;

    let start = Instant::now() + START_PAUSE;
    let recorder = Arc::new(Recorder::new(start, plan.duration, count)?);
    let mut tasks = JoinSet::new();
    for (number, session) in sessions.into_iter().enumerate() {
        let session = session.with_recorder(Arc::clone(&recorder));
        tasks.spawn(bid(
            session,
            Arc::clone(&lots[number % count]),
            plan.pace(number, start),
        ));
    }
    plan.watch(output, "bidding, seconds", start, tasks).await?;
    Ok((recorder, lots))
}

/// Compares each lot's price and number of bids with the replies. A bid on a lot has no ID to read back.
pub(crate) async fn check(api: &Api, lots: &[Arc<Lot>]) -> anyhow::Result<Check> {
    #[derive(Deserialize)]
    struct Status {
        bids: u64,
        price: Option<Money>,
    }
    #[derive(Deserialize)]
    struct Details {
        now: Status,
    }

    let mut check = Check {
        sql: "not checked",
        ..Check::default()
    };
    for lot in lots {
        let Lot {
            sale_id, number, ..
        } = **lot;
        let Details { now } = api
            .get(&format!("/v1/saleroom/lot?sale_id={sale_id}&lot={number}"))
            .await?;
        let [accepted, highest, unknown] =
            [&lot.accepted, &lot.highest_minor, &lot.unknown].map(|it| it.load(Ordering::Relaxed));
        check.acknowledged += accepted;
        check.unknown += unknown;
        check.in_grid += now.bids;
        check.acknowledged_but_missing += accepted.saturating_sub(now.bids);
        check.rejected_but_present += now.bids.saturating_sub(accepted + unknown);
        let price = u64::try_from(now.price.map_or(Ok(0), |price| price.minor())?)?;
        if now.bids > accepted + unknown || price < highest || (price > highest && unknown == 0) {
            check.differences.push(format!(
                "lot {number} of sale {sale_id} has {} bids up to {}, but {accepted} were accepted, up to {}",
                now.bids, decimal(price), decimal(highest)
            ));
        }
    }
    Ok(check.conclude())
}
