//! `grid load live`: a live sale with a scripted clerk, floor and online bids, many watchers, and kills of its leader.
//!
//! ```text
//!   measured lots:  open ─► floor and online bids ─► fair warning ─► hammer ─► the bare write loop's turn
//!   for each kill:  open ─► floor and online bids ─► fair warning ─► kill -9, online bids and the hammer race
//!   afterwards:     compare the replies with `grid replay` and the invoices; count the watchers' steps; `grid verify`
//! ```
//!
//! A delay runs from a request's scheduled time to the arrival of the step that its reply names. All processes use the same
//! machine's clock.

mod model;
mod report;
mod ring;

use std::cell::Cell;
use std::time::{Duration, Instant};

use anyhow::ensure;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::json;
use tokio::time::{sleep, sleep_until};

use crate::api::{Api, Money};
use crate::auctions::history::{Step, run_grid, steps_of};
use crate::auctions::lots::{KEEP_OPEN_LOT, Sale};
use crate::auctions::watch::audience::{Audience, SendTimes};
use crate::context::Context;
use crate::harness::fault::{kill_and_await_recovery, leader_of};
use crate::harness::machine::Machine;
use crate::rolling::{RESTART_WAIT, await_healthy};
use model::{Action, GRACE_MS, Lead, check_sale};
use report::{Delays, LiveReport};
use ring::{CLERK_ACTIONS, HAMMER_WAIT, Ring};

/// The most lots that are tried for one kill. A kill is skipped if the hammer's reply arrives first.
const LOTS_PER_KILL_MAX: u32 = 30;
/// How long the invoices may take after the sale's end.
const INVOICE_WAIT: Duration = Duration::from_secs(30);
const POLL_PAUSE: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug)]
pub(crate) struct LivePlan {
    pub(crate) watchers: usize,
    /// The number of lots whose delays are measured.
    pub(crate) lots: u32,
    /// The time between two steps of a measured lot.
    pub(crate) pace: Duration,
    pub(crate) kills: u32,
}

struct LiveSale<'a> {
    context: &'a Context,
    api: &'a Api,
    sale: Sale<'a>,
    ring: Ring,
    watchers: Audience,
    consoles: Audience,
}

impl<'a> LiveSale<'a> {
    async fn open(context: &'a Context, api: &'a Api, watchers: usize) -> anyhow::Result<Self> {
        let sale = Sale::open_with(api, json!({"grace_ms": GRACE_MS}), |_| None).await?;
        let start = (sale.id, sale.progress().await?.0);
        let watchers = Audience::connect(api.gateways(), start, watchers).await?;
        // The worst case for a clerk, whose user ID can sort anywhere.
        let consoles = watchers.connect_last_in_line().await?;
        Ok(Self {
            ring: Ring::new(&sale, context.user).await?,
            context,
            api,
            sale,
            watchers,
            consoles,
        })
    }

    /// Sells undisturbed lots. After each, the bare loop writes as many messages as the clerk has caused.
    async fn measure(&mut self, plan: LivePlan) -> anyhow::Result<Option<Delays>> {
        let mut bare = None;
        let bar = self.context.output.bar(plan.lots.into(), "lots");
        for _ in 0..plan.lots {
            self.sale.add_live().await?;
            let warned = self.ring.call_lot(plan.pace).await?;
            let hammer_at = Instant::now() + plan.pace.max(HAMMER_WAIT);
            self.ring
                .sell(warned, (hammer_at, None), &Cell::default())
                .await?;
            // A poll of the watchers' process would delay the hammer's arrival.
            sleep(plan.pace).await;
            let (step, _) = self.sale.progress().await?;
            self.watchers.catch_up(step).await?;
            self.consoles.catch_up(step).await?;
            let bare = match &mut bare {
                Some(bare) => bare,
                None => bare.insert(self.watchers.bare_loop().await?),
            };
            for _ in 0..CLERK_ACTIONS {
                bare.write(plan.pace).await?;
            }
            bar.inc(1);
        }
        bar.finish_and_clear();
        let (mut clerk, mut online) = (SendTimes::new(), SendTimes::new());
        for receipt in self.ring.receipts() {
            let times = match receipt.action {
                Action::OnlineBid => &mut online,
                _ => &mut clerk,
            };
            times.insert(receipt.step, receipt.sent_us);
        }
        Ok(bare.map(|bare| Delays {
            clerk_to_watchers: self.watchers.delay(&clerk),
            clerk_to_first_watcher: self.watchers.first_delay(&clerk),
            online_bid_to_clerk: self.consoles.delay(&online),
            bare_loop: bare.delay(),
        }))
    }

    /// Sells a lot, and kills the sale's leader during the grace time, or else as the hammer is sent.
    ///
    /// Returns the lot and the time of the kill in ms since the Unix epoch, or `None` if the hammer's reply came first.
    async fn sell_with_kill(&mut self, is_in_grace: bool) -> anyhow::Result<Option<(u32, i64)>> {
        let (context, api) = (self.context, self.api);
        let partitions = context.grid_file()?.partitions;
        self.sale.add_live().await?;
        let warned = self.ring.call_lot(Duration::ZERO).await?;
        let (lot, hammer_from) = (warned.lot, Instant::now() + HAMMER_WAIT);
        self.ring.reconnect_bidders().await?;
        match is_in_grace {
            true => sleep(Duration::from_millis(self.ring.random.below(GRACE_MS / 2))).await,
            false => sleep_until(hammer_from.into()).await,
        }
        // Leadership returns to a restarted node, so the leader is looked up as late as possible.
        let leader = leader_of(api, partitions, self.sale.id).await?;
        let start = Instant::now();
        let (kill_at, is_sold) = (self.ring.race_time(start), Cell::new(false));
        let kill = async {
            sleep_until(kill_at.into()).await;
            if is_sold.get() {
                return Ok(None);
            }
            let at = Timestamp::now().as_millisecond();
            kill_and_await_recovery(&context.data_dir, api, leader).await?;
            anyhow::Ok(Some((lot, at)))
        };
        let times = (hammer_from.max(start), Some(start));
        let (killed, ()) = tokio::try_join!(kill, self.ring.sell(warned, times, &is_sold))?;
        Ok(killed)
    }

    async fn kill_leaders(&mut self, count: u32) -> anyhow::Result<Vec<(u32, i64)>> {
        let bar = self.context.output.bar(count.into(), "kills");
        let (mut kills, mut lots) = (Vec::new(), 0);
        while kills.len() < count as usize {
            lots += 1;
            ensure!(
                lots <= count * LOTS_PER_KILL_MAX,
                "the hammer is nearly always answered before the kill"
            );
            let is_in_grace = kills.len().is_multiple_of(2);
            kills.extend(Box::pin(self.sell_with_kill(is_in_grace)).await?);
            bar.set_position(kills.len() as u64);
        }
        bar.finish_and_clear();
        Ok(kills)
    }

    /// `grid replay` warns and omits the latest steps while a restarted node cannot serve them, so this repeats it for at most
    /// [`INVOICE_WAIT`].
    async fn logged_steps(&self) -> anyhow::Result<Vec<Step>> {
        let (last, _) = self.sale.progress().await?;
        let until = Instant::now() + INVOICE_WAIT;
        loop {
            let steps = steps_of(self.context, self.sale.id).await?;
            if steps.len() as u64 >= last || Instant::now() > until {
                return Ok(steps);
            }
            sleep(POLL_PAUSE).await;
        }
    }

    /// Waits for the invoices of so many lots, at most [`INVOICE_WAIT`]. Returns each line's lot, buyer and hammer price.
    async fn invoice_lines(&self, lots: usize) -> anyhow::Result<Vec<(u32, Lead)>> {
        #[derive(Deserialize)]
        struct Invoices {
            invoices: Vec<InvoicePage>,
        }
        #[derive(Deserialize)]
        struct InvoicePage {
            invoice: Invoice,
        }
        #[derive(Deserialize)]
        struct Invoice {
            paddle: u32,
            lines: Vec<Line>,
        }
        #[derive(Deserialize)]
        struct Line {
            lot: u32,
            cost: Cost,
        }
        #[derive(Deserialize)]
        struct Cost {
            hammer: Money,
        }
        let until = Instant::now() + INVOICE_WAIT;
        loop {
            let Invoices { invoices } = self.sale.query("invoices").await?;
            let mut lines = Vec::new();
            for InvoicePage { invoice } in invoices {
                for line in invoice.lines {
                    lines.push((line.lot, (invoice.paddle, line.cost.hammer.minor()?)));
                }
            }
            if lines.len() >= lots || Instant::now() > until {
                return Ok(lines);
            }
            sleep(POLL_PAUSE).await;
        }
    }
}

/// Runs the sale, and checks it.
pub(crate) async fn run(context: &Context, plan: LivePlan) -> anyhow::Result<LiveReport> {
    let api = &context.api()?;
    await_healthy(api, RESTART_WAIT).await?;
    let mut live = Box::pin(LiveSale::open(context, api, plan.watchers)).await?;
    let delays = Box::pin(live.measure(plan)).await?;
    let kills = live.kill_leaders(plan.kills).await?;
    live.sale.withdraw(KEEP_OPEN_LOT).await?;
    live.ring.end_sale().await?;

    let receipts = live.ring.receipts();
    let count = |action| receipts.iter().filter(|it| it.action == action).count();
    let invoiced = live.invoice_lines(count(Action::Sell)).await?;
    let verdict = check_sale(&live.logged_steps().await?, &receipts, &invoiced);
    let (is_verified, verify_output) = run_grid(context, &["verify"]).await?;
    // Counted last, so that a late duplicate is included.
    let (step, _) = live.sale.progress().await?;
    let watchers = live.watchers.catch_up(step).await?;
    let consoles = live.consoles.catch_up(step).await?;
    let to_hammer = |(lot, at): &(u32, i64)| Some(verdict.hammers.get(lot)? - at);
    Ok(LiveReport {
        ok: verdict.violations.is_empty()
            && watchers.has_every_step()
            && consoles.has_every_step()
            && is_verified,
        machine: Machine::read(),
        sale_id: live.sale.id,
        delays,
        watchers,
        consoles,
        kill_to_hammer_ms: kills.iter().filter_map(to_hammer).collect(),
        lots_sold: verdict.hammers.len(),
        floor_bids: count(Action::FloorBid),
        online_bids: live.ring.outcomes(),
        rejected_hammers: live.ring.rejected_hammers,
        repeated_warnings: verdict.repeated_warnings,
        violations: verdict.violations,
        verify_failure: (!is_verified).then_some(verify_output),
    })
}
