//! `grid load closing`: repeatedly kills a sale's leader node in the last second of a lot, while users bid.
//!
//! ```text
//!   one lot closes undisturbed ──► for each kill: add a lot ──► its last second ──► kill -9 ──► the grid recovers
//!   afterwards:  all lots close ──► invoices are paid ──► consignors are paid ──► compare bidders' replies, `grid replay`,
//!                invoices, wallets and payouts;  `grid verify`
//! ```
//!
//! A lot whose closing was delayed stays open while the next lots are added. It keeps getting bids, and may see later kills too.

mod accounts;
mod bidders;
mod model;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::ensure;
use futures_util::future::try_join_all;
use jiff::Timestamp;
use serde::Serialize;
use serde_json::json;
use uuid::Uuid;

use crate::api::{Api, random_uuid};
use crate::auctions::history::{run_grid, steps_of};
use crate::auctions::lots::{KEEP_OPEN_LOT, Sale, euros};
use crate::context::Context;
use crate::harness::fault::{kill_and_await_recovery, leader_of};
use crate::harness::identity::api_as;
use crate::harness::seeded_rng::SeededRng;
use crate::output::{Output, with_commas};
use crate::payments::top_up;
use crate::rolling::{RESTART_WAIT, await_healthy};
use accounts::Expected;
use bidders::{DEPOSIT_MINOR, OpenLots, Paid, PaymentMethod, SimulatedBidder, WALLET_MINOR};
use model::{EXTENSION_MS, OUTAGE_EXTENSION_MS, check_sale};

/// From adding a lot to its planned end.
const LOT_TIME: Duration = Duration::from_secs(2);
/// Bidding continues this long after a lot's planned end, into the last seconds of its outage extension.
const BIDDING_OVERTIME: Duration = Duration::from_millis(OUTAGE_EXTENSION_MS as u64 + 3_000);
/// How long the lots may take to end after the last kill.
const END_WAIT: Duration = Duration::from_secs(180);
const POLL_PAUSE: Duration = Duration::from_millis(250);
/// The winning bid on an uncontested lot, in cents. It exceeds the deposit.
const UNCONTESTED_MINOR: u64 = 12_345;
/// The most violations that are reported.
const EXAMPLES_MAX: usize = 10;

#[derive(Clone, Copy, Debug)]
pub(crate) struct ClosingPlan {
    pub(crate) kills: u32,
    pub(crate) bidders: u32,
    /// Whether lots that are still open after the last kill are withdrawn instead of awaited.
    pub(crate) withdraws_open_lots: bool,
}

#[derive(Debug, Serialize)]
pub(crate) struct ClosingReport {
    pub(crate) ok: bool,
    sale_id: Uuid,
    /// For each kill, the time left until its lot's end as scheduled at that moment.
    kills_before_end_ms: Vec<i64>,
    kills_in_last_second: usize,
    accepted_bids: usize,
    refused_bids: u64,
    lost_bids: usize,
    lots_sold: usize,
    late_ends: u32,
    /// The number of paid invoices, by the payment that completed them.
    invoices_paid: BTreeMap<String, usize>,
    consignors_paid: usize,
    deposits_held: usize,
    /// Whether `grid verify` passed.
    verified: bool,
    /// The first few violations.
    wrong: Vec<String>,
}

/// Adds a lot that gets bids until `overtime` after its planned end. Returns its number and that end.
async fn add_lot(
    sale: &mut Sale<'_>,
    lots: &OpenLots,
    overtime: Duration,
) -> anyhow::Result<(u32, Instant)> {
    let end = Instant::now() + LOT_TIME;
    let lot = sale.add(&[Timestamp::now() + LOT_TIME]).await?;
    lots.offer(lot, end + overtime);
    Ok((lot, end))
}

async fn await_ends(sale: &Sale<'_>) -> anyhow::Result<()> {
    let until = Instant::now() + END_WAIT;
    while !sale.progress().await?.1.is_empty() {
        ensure!(
            Instant::now() < until,
            "timed out waiting for the lots to end"
        );
        tokio::time::sleep(POLL_PAUSE).await;
    }
    Ok(())
}

/// Sells an uncontested lot to one bidder of each payment method, so that even a short run uses all methods.
async fn sell_uncontested(
    sale: &mut Sale<'_>,
    people: &mut [SimulatedBidder],
) -> anyhow::Result<()> {
    for method in PaymentMethod::ALL {
        if let Some(bidder) = people.iter_mut().find(|bidder| bidder.method() == method) {
            let lot = sale.add(&[Timestamp::now() + LOT_TIME]).await?;
            bidder.place_bid(lot, UNCONTESTED_MINOR, false).await?;
        }
    }
    Ok(())
}

/// Compares a bidder's invoice and wallet with the calculation, and returns the differences.
fn check_bidder(bidder: &SimulatedBidder, paid: &Paid, expected: &Expected) -> Vec<String> {
    let (paddle, mut wrong) = (bidder.paddle(), Vec::new());
    let total = expected.totals.get(&paddle).copied();
    let totals: Vec<_> = paid
        .invoices
        .iter()
        .map(|(total, _)| total.cast_unsigned())
        .collect();
    if totals != total.as_slice() {
        wrong.push(format!(
            "paddle {paddle} paid invoices of {totals:?} cents instead of {:?}",
            total.as_slice()
        ));
    }
    let left = WALLET_MINOR - bidder.method().wallet_share(total.unwrap_or(0));
    let balance = paid.available + paid.held;
    if balance != left.cast_signed() {
        wrong.push(format!(
            "paddle {paddle} has {balance} cents, and should have {left}"
        ));
    }
    wrong
}

/// Performs the kills. Returns each kill's lot, and its time in ms since the Unix epoch.
async fn kill_leaders(
    (context, api): (&Context, &Api),
    plan: ClosingPlan,
    sale: &mut Sale<'_>,
    lots: &OpenLots,
) -> anyhow::Result<Vec<(u32, i64)>> {
    let partitions = context.grid_file()?.partitions;
    let mut random = SeededRng::new(sale.id.as_u128() as u64);
    add_lot(sale, lots, Duration::ZERO).await?;
    await_ends(sale).await?;
    let bar = context.output.bar(plan.kills.into(), "kills");
    let mut kills = Vec::new();
    for _ in 0..plan.kills {
        let (lot, end) = add_lot(sale, lots, BIDDING_OVERTIME).await?;
        // Leadership returns to a restarted node, so the leader is looked up as late as possible.
        let before = Duration::from_millis(300 + random.below(700));
        tokio::time::sleep_until((end - before).into()).await;
        let leader = leader_of(api, partitions, sale.id).await?;
        kills.push((lot, Timestamp::now().as_millisecond()));
        kill_and_await_recovery(&context.data_dir, api, leader).await?;
        bar.inc(1);
    }
    bar.finish_and_clear();
    if !plan.withdraws_open_lots {
        await_ends(sale).await?;
    }
    lots.close();
    Ok(kills)
}

/// Runs the sale, and checks its steps and its money.
pub(crate) async fn run(context: &Context, plan: ClosingPlan) -> anyhow::Result<ClosingReport> {
    let api = &context.api()?;
    top_up(
        api,
        (WALLET_MINOR * u64::from(plan.bidders)).cast_signed(),
        "pay",
    )
    .await?;
    let mut terms = accounts::terms();
    terms["extension_s"] = json!(EXTENSION_MS / 1_000);
    terms["deposit"] = euros(DEPOSIT_MINOR);
    let mut sale = Sale::open_with(api, terms, |lot| Some(accounts::consignor_of(lot))).await?;
    accounts::add_consignors(&sale).await?;
    let users = (0..plan.bidders).map(|_| random_uuid());
    let users = users.collect::<anyhow::Result<Vec<Uuid>>>()?;
    let mut people = try_join_all(
        users
            .iter()
            .map(|user| SimulatedBidder::arrive(api, &sale, *user)),
    )
    .await?;

    await_healthy(api, RESTART_WAIT).await?;
    sell_uncontested(&mut sale, &mut people).await?;
    let lots = OpenLots::new();
    let bidding = try_join_all(people.iter_mut().map(|bidder| bidder.bid(&lots)));
    let (kills, _) = tokio::try_join!(
        kill_leaders((context, api), plan, &mut sale, &lots),
        bidding
    )?;
    for lot in sale.progress().await?.1.into_iter().chain([KEEP_OPEN_LOT]) {
        sale.withdraw(lot).await?;
    }
    let paying = people.iter_mut().zip(&users);
    let paid = try_join_all(
        paying.map(async |(bidder, user)| bidder.pay(&sale, &api_as(api, *user)).await),
    )
    .await?;
    let consignors_paid = accounts::pay_consignors(&sale).await?;

    let steps = steps_of(context, sale.id).await?;
    let accepted: Vec<_> = people
        .iter()
        .flat_map(|bidder| bidder.accepted.clone())
        .collect();
    let times: Vec<i64> = kills.iter().map(|(_, at)| *at).collect();
    let mut verdict = check_sale(&steps, &accepted, &times);
    let expected = Expected::new(&verdict.sold);
    let mut invoices_paid = BTreeMap::new();
    for (bidder, paid) in people.iter().zip(&paid) {
        verdict.wrong.extend(check_bidder(bidder, paid, &expected));
        for (_, paid_with) in &paid.invoices {
            *invoices_paid.entry(paid_with.clone()).or_default() += 1;
        }
    }
    verdict.wrong.extend(expected.differences(&sale).await?);
    let (verified, verify_output) = run_grid(context, &["verify"]).await?;
    verdict.wrong.truncate(EXAMPLES_MAX);
    if !verified {
        verdict
            .wrong
            .push(format!("`grid verify` failed: {verify_output}"));
    }
    let before_end = |&(lot, at): &(u32, i64)| {
        let then = steps
            .iter()
            .rfind(|step| step.data.now.lot == lot && step.timestamp <= at);
        then.map_or(0, |step| step.data.now.ends_at - at)
    };
    let before_end: Vec<i64> = kills.iter().map(before_end).collect();
    let deposits_held = paid.iter().filter(|paid| paid.held != 0).count();
    Ok(ClosingReport {
        ok: verdict.wrong.is_empty() && verdict.lost_bids + deposits_held == 0,
        sale_id: sale.id,
        kills_in_last_second: before_end
            .iter()
            .filter(|ms| (1..=1_000).contains(*ms))
            .count(),
        kills_before_end_ms: before_end,
        accepted_bids: accepted.len(),
        refused_bids: people.iter().map(|bidder| bidder.refused).sum(),
        lost_bids: verdict.lost_bids,
        lots_sold: verdict.sold.len(),
        late_ends: verdict.late_ends,
        invoices_paid,
        consignors_paid,
        deposits_held,
        verified,
        wrong: verdict.wrong,
    })
}

impl ClosingReport {
    pub(crate) fn print(&self, output: Output) -> anyhow::Result<()> {
        output.result(self, || {
            let wrong = self
                .wrong
                .iter()
                .map(|violation| format!("WRONG {violation}\n"));
            let paid = self
                .invoices_paid
                .iter()
                .map(|(with, count)| format!("{count} {with}"));
            format!(
                "sale {}: its leader was killed {} times, {} of them in the last second of a lot\n\
                 {} bids accepted, {} of them lost; {} refused\n\
                 {} lots sold; {} extensions after an outage\n\
                 invoices paid: {}; {} consignors paid\n\
                 {} deposits are still held; `grid verify` {}\n{}{}",
                self.sale_id,
                self.kills_before_end_ms.len(),
                self.kills_in_last_second,
                with_commas(self.accepted_bids as u64),
                self.lost_bids,
                with_commas(self.refused_bids),
                self.lots_sold,
                self.late_ends,
                paid.collect::<Vec<_>>().join(", "),
                self.consignors_paid,
                self.deposits_held,
                if self.verified { "passes" } else { "FAILS" },
                wrong.collect::<String>(),
                if self.ok {
                    "every lot ended by its rule"
                } else {
                    "a check FAILS"
                },
            )
        })
    }
}
