//! The scripted clerk and the online bidders of one ring. Their clients retry a request with its idempotency key until it is
//! answered, so each request ends as a receipt or as a rejection.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use futures_util::future::try_join_all;
use jiff::Timestamp;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::json;
use spacegrid_client::{Client, Code, Error};
use tokio::time::sleep_until;
use uuid::Uuid;

use super::model::{Action, GRACE_MS, Receipt, lead_of};
use crate::api::random_uuid;
use crate::auctions::lots::{Bidder, LotState, STEP_MINOR, Sale, billing_party, euros};
use crate::harness::seeded_rng::SeededRng;

/// The number of online bidders. They bid in turn, so that no connection is closed as idle.
const BIDDERS: usize = 6;
/// The number of floor bids on a lot before its fair warning. An online bid answers each.
const FLOOR_BIDS: u32 = 3;
/// The number of the clerk's actions on an undisturbed lot.
pub(super) const CLERK_ACTIONS: u32 = FLOOR_BIDS + 3;
/// From the reply to a fair warning until the hammer. The margin lets the grid's deadline fire.
pub(super) const HAMMER_WAIT: Duration = Duration::from_millis(GRACE_MS + 50);
/// Racing requests and kills are spread over this time, in ms. It is about the time of two commits.
const RACE_MS: u64 = 8;
/// The most online bids in one race.
const RACERS_MAX: u64 = 3;
/// The most races for one lot, so that its hammer falls eventually.
const RACES_MAX: u32 = 3;
/// The most hammers that the clerk tries on one lot. The grid may repeat a fair warning ten times.
const HAMMERS_MAX: u32 = 20;

/// Waits until `due`, and returns that time in µs since the Unix epoch.
async fn await_due(due: Instant) -> u64 {
    sleep_until(due.into()).await;
    let due = Timestamp::now() - due.elapsed();
    due.as_microsecond().cast_unsigned()
}

#[derive(Deserialize)]
struct RingStatus {
    now: LotState,
}

/// Returns the state of the ring's latest lot.
async fn read_ring(client: &mut Client, sale_id: Uuid) -> anyhow::Result<LotState> {
    #[derive(Deserialize)]
    struct Rings {
        rings: [RingStatus; 1],
    }
    let Rings { rings: [ring] } = client.call("rings", &json!({"sale_id": sale_id})).await?;
    Ok(ring.now)
}

struct Clerk {
    client: Client,
    sale_id: Uuid,
    /// The ring's step as the clerk last saw it.
    step: u64,
    receipts: Vec<Receipt>,
}

impl Clerk {
    async fn act(
        &mut self,
        action: Action,
        paddle: Option<u32>,
        due: Instant,
    ) -> Result<LotState, Error> {
        let sent_us = await_due(due).await;
        let request =
            json!({"sale_id": self.sale_id, "step": self.step, "action": action, "paddle": paddle});
        let RingStatus { now } = self.client.call("run_ring", &request).await?;
        self.step = now.step;
        self.receipts.push(Receipt {
            action,
            lot: now.lot,
            step: now.step,
            lead: lead_of(&now).map(|(leader, price)| (paddle.unwrap_or(leader), price)),
            sent_us,
        });
        Ok(now)
    }
}

struct OnlineBidder {
    bidder: Bidder,
    receipts: Vec<Receipt>,
    /// The outcome of each bid.
    outcomes: Vec<String>,
}

impl OnlineBidder {
    /// Offers the ask of `seen` plus some increments. Returns the lot's state after the bid.
    async fn bid(
        &mut self,
        seen: &LotState,
        increments: u64,
        due: Instant,
    ) -> anyhow::Result<LotState> {
        #[derive(Deserialize)]
        struct BidResult {
            outcome: String,
            now: LotState,
        }
        let ask = seen.ask.as_ref().context("an open lot has no ask")?;
        let amount = euros(ask.minor()?.cast_unsigned() + increments * STEP_MINOR);
        let bid = json!({"sale_id": self.bidder.sale_id, "lot": seen.lot, "amount": amount, "step": seen.step});
        let sent_us = await_due(due).await;
        let BidResult { outcome, now } = self.bidder.client.call("bid_live", &bid).await?;
        if outcome == "accepted" {
            self.receipts.push(Receipt {
                action: Action::OnlineBid,
                lot: seen.lot,
                step: now.step,
                lead: lead_of(&now).map(|(_, price)| (self.bidder.paddle, price)),
                sent_us,
            });
        }
        self.outcomes.push(outcome);
        Ok(now)
    }
}

pub(super) struct Ring {
    clerk: Clerk,
    /// The next to bid comes first.
    online: Vec<OnlineBidder>,
    floor_paddle: u32,
    pub(super) random: SeededRng,
    /// Hammers that were rejected with `stale_step` or `grace_time`.
    pub(super) rejected_hammers: u32,
}

impl Ring {
    /// Connects the sale's host as its clerk, and registers the bidders.
    pub(super) async fn new(sale: &Sale<'_>, host: Uuid) -> anyhow::Result<Self> {
        #[derive(Deserialize)]
        struct Registered {
            paddle: u32,
        }
        let mut client = sale.connect(host).await?;
        let at_desk = json!({"sale_id": sale.id, "billing": billing_party()});
        let floor: Registered = client.call("register_floor_bidder", &at_desk).await?;
        let mut online = Vec::new();
        for _ in 0..BIDDERS {
            online.push(OnlineBidder {
                bidder: sale.register(random_uuid()?).await?,
                receipts: Vec::new(),
                outcomes: Vec::new(),
            });
        }
        Ok(Self {
            clerk: Clerk {
                client,
                sale_id: sale.id,
                step: 0,
                receipts: Vec::new(),
            },
            online,
            floor_paddle: floor.paddle,
            random: SeededRng::new(sale.id.as_u128() as u64),
            rejected_hammers: 0,
        })
    }

    /// Opens the next lot, alternates floor and online bids, and gives fair warning, with one step every `pace`.
    pub(super) async fn call_lot(&mut self, pace: Duration) -> anyhow::Result<LotState> {
        let mut due = Instant::now();
        let mut next = || {
            due += pace;
            due
        };
        self.clerk.act(Action::Open, None, next()).await?;
        for _ in 0..FLOOR_BIDS {
            let floor = Some(self.floor_paddle);
            let seen = self.clerk.act(Action::FloorBid, floor, next()).await?;
            self.clerk.step = self.online[0].bid(&seen, 0, next()).await?.step;
            self.online.rotate_left(1);
        }
        Ok(self.clerk.act(Action::FairWarning, None, next()).await?)
    }

    /// Replaces the connections that the previous kill has cut, so that reconnecting does not delay a racing bid.
    pub(super) async fn reconnect_bidders(&mut self) -> anyhow::Result<()> {
        let sale_id = self.clerk.sale_id;
        let online = self.online.iter_mut();
        let reads = online.map(|online| read_ring(&mut online.bidder.client, sale_id));
        try_join_all(reads).await.map(drop)
    }

    /// A random time in a race that begins at `start`.
    pub(super) fn race_time(&mut self, start: Instant) -> Instant {
        start + Duration::from_millis(self.random.below(RACE_MS))
    }

    /// Sells a lot that is under fair warning, and repeats warning and hammer until the hammer is accepted.
    ///
    /// With `race_from`, online bids race from that time on, and against later hammers too. `is_sold` is set as soon as the
    /// clerk has the hammer's reply.
    pub(super) async fn sell(
        &mut self,
        mut seen: LotState,
        (mut hammer_from, mut race_from): (Instant, Option<Instant>),
        is_sold: &Cell<bool>,
    ) -> anyhow::Result<()> {
        for attempt in 1..=HAMMERS_MAX {
            self.try_hammer(&seen, (hammer_from, race_from), is_sold)
                .await?;
            if is_sold.get() {
                return Ok(());
            }
            self.rejected_hammers += 1;
            seen = read_ring(&mut self.clerk.client, self.clerk.sale_id).await?;
            self.clerk.step = seen.step;
            match seen.live.as_ref().map(|live| live.phase.as_str()) {
                Some("fair_warning") => {}
                Some("open") => {
                    let warning = self.clerk.act(Action::FairWarning, None, Instant::now());
                    seen = warning.await?;
                }
                _ => bail!("the hammer was rejected, but the lot is not open: {seen:?}"),
            }
            hammer_from = Instant::now() + HAMMER_WAIT;
            race_from = (race_from.is_some() && attempt < RACES_MAX).then_some(hammer_from);
        }
        bail!("{HAMMERS_MAX} hammers were rejected: {seen:?}")
    }

    async fn try_hammer(
        &mut self,
        seen: &LotState,
        (mut hammer_at, race_from): (Instant, Option<Instant>),
        is_sold: &Cell<bool>,
    ) -> anyhow::Result<()> {
        let mut bid_times = Vec::new();
        if let Some(start) = race_from {
            hammer_at = self.race_time(hammer_at);
            let racers = self.random.below(RACERS_MAX + 1);
            bid_times.extend((0..racers).map(|_| self.race_time(start)));
        }
        // Their amounts differ, so that several bids of a race can be accepted.
        let racers = self.online.iter_mut().zip(&bid_times).zip(0..);
        let bids = racers.map(|((online, due), increments)| online.bid(seen, increments, *due));
        let hammer = async {
            match self.clerk.act(Action::Sell, None, hammer_at).await {
                Ok(_) => is_sold.set(true),
                // The client library has no codes for `stale_step` and `grace_time`.
                Err(Error::Refused {
                    code: Code::Other, ..
                }) => {}
                Err(error) => return Err(error.into()),
            }
            anyhow::Ok(())
        };
        tokio::try_join!(try_join_all(bids), hammer)?;
        self.online.rotate_left(bid_times.len());
        Ok(())
    }

    /// Ends a sale whose lots are all closed, which writes its invoices.
    pub(super) async fn end_sale(&mut self) -> anyhow::Result<()> {
        let clerk = &mut self.clerk;
        let request = json!({"sale_id": clerk.sale_id, "step": clerk.step, "action": "end_sale"});
        let _: IgnoredAny = clerk.client.call("run_ring", &request).await?;
        Ok(())
    }

    pub(super) fn receipts(&self) -> Vec<Receipt> {
        let online = self.online.iter().flat_map(|online| &online.receipts);
        self.clerk.receipts.iter().chain(online).copied().collect()
    }

    /// The number of online bids, by outcome.
    pub(super) fn outcomes(&self) -> BTreeMap<String, u64> {
        let mut counts = BTreeMap::new();
        for outcome in self.online.iter().flat_map(|online| &online.outcomes) {
            *counts.entry(outcome.clone()).or_default() += 1;
        }
        counts
    }
}
