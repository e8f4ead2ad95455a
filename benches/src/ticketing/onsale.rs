//! A realistic on-sale: each buyer holds seats, then pays or releases them, and the next buyer takes over the connection.
//!
//! The share of holds that are paid is paced, so that the event sells out over the run. Buyers choose among the seats that they do
//! not know to be sold, as on a seat map; they learn of other buyers' holds through rejections.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use grid_core::FixedHashMap;
use spacegrid_client::Request;
use tokio::task::JoinSet;
use uuid::Uuid;

use crate::harness::identity;
use crate::harness::pace::Pace;
use crate::harness::plan::{Plan, START_PAUSE};
use crate::harness::recorder::{Kind, Recorder};
use crate::harness::seeded_rng::SeededRng;
use crate::harness::session::{Outcome, Session};
use crate::harness::wire::{BestSeatsReply, HoldReply, IgnoredReply, TicketsReply};
use crate::output::Output;
use crate::payments::{self, Buyers};
use crate::seat_map::SeatMap;
use crate::ticketing::ledger::{AcknowledgedWrites, Ledger, RejectedBuyer, SoldTicket};
use crate::ticketing::venue::{rows, seat_indexes};

/// The share of holds that ask for the best available seats.
const BEST_AVAILABLE_PERCENT: u64 = 15;
/// The distribution of the number of seats per hold.
const QUANTITIES: [u32; 10] = [1, 1, 2, 2, 2, 2, 3, 3, 4, 4];
/// The fraction of the run after which the last seat may be sold.
const SOLD_OUT_AT: f64 = 0.95;
/// The number of random attempts to find adjacent unsold seats, before taking any seat.
const PICK_ATTEMPTS_MAX: u32 = 12;
/// Buyers move on to an event's successor when this fraction is sold. Beyond it, adjacent seats become scarce and the request
/// mix would change.
const SUCCESSOR_AT: f64 = 2.0 / 3.0;
/// An on-sale has run out of seats when this fraction of its last event is sold.
const RUN_OUT_AT: f64 = 0.9;

/// A seating plan, which many events may share.
#[derive(Debug)]
struct Hall {
    labels: Vec<String>,
    rows: Vec<Range<u32>>,
    seat_indexes: FixedHashMap<String, u32>,
}

impl Hall {
    fn of(map: &SeatMap) -> Arc<Self> {
        Arc::new(Self {
            labels: map.labels.clone(),
            rows: rows(&map.labels),
            seat_indexes: seat_indexes(&map.labels),
        })
    }
}

/// A sale under way.
#[derive(Debug)]
struct Sale {
    event_id: Uuid,
    hall: Arc<Hall>,
    successor: Option<Arc<Sale>>,
    ledger: Ledger,
    limit: u32,
    pacing: SalePace,
    /// Seats to be sold over the run.
    for_sale: u64,
    /// Seats paid or being paid.
    selling: AtomicU64,
}

impl Sale {
    fn new(on_sale: &EventOnSale, hall: Arc<Hall>, pacing: SalePace) -> Self {
        let map = &on_sale.map;
        let ledger = Ledger::new(map.labels.len());
        for (seat, state) in (0u32..).zip(&map.states) {
            if *state == b's' {
                ledger.mark_sold(seat);
            }
        }
        Self {
            event_id: on_sale.event_id,
            hall,
            successor: None,
            ledger,
            limit: on_sale.limit,
            for_sale: (map.count(b'a') as f64 * pacing.share) as u64,
            pacing,
            selling: AtomicU64::new(0),
        }
    }

    fn sold_share(&self) -> f64 {
        self.ledger.sold_count() as f64 / self.hall.labels.len() as f64
    }

    /// The successor, once it is on sale.
    fn opened_successor(&self) -> Option<&Arc<Self>> {
        self.successor
            .as_ref()
            .filter(|_| self.sold_share() >= SUCCESSOR_AT)
    }

    /// This event, and its successors that have gone on sale.
    fn series(&self) -> impl Iterator<Item = &Self> {
        std::iter::successors(Some(self), |&sale| sale.opened_successor().map(Arc::as_ref))
    }

    fn is_successive(&self) -> bool {
        matches!(self.pacing.payment_mode, PaymentMode::ShopUnpaced(mix) if mix.is_successive)
    }

    fn looks_taken(&self, seat: u32) -> bool {
        self.ledger.is_sold(seat) || (self.is_successive() && self.ledger.is_taken(seat))
    }

    /// Whether a buyer may pay for `seats` seats without getting ahead of the pace. If so, they are counted as selling.
    fn try_reserve(&self, start: Instant, seats: u64) -> bool {
        let elapsed = start.elapsed().as_secs_f64() / self.pacing.over.as_secs_f64();
        let due = (self.for_sale as f64 * elapsed.min(1.0)) as u64;
        self.selling
            .try_update(Ordering::Relaxed, Ordering::Relaxed, |selling| {
                (selling + seats <= due).then_some(selling + seats)
            })
            .is_ok()
    }

    fn unreserve(&self, seats: u64) {
        self.selling.fetch_sub(seats, Ordering::Relaxed);
    }

    /// Picks adjacent seats that are not known to be sold, falling back to a single seat.
    fn choose(&self, sequence: &mut SeededRng, quantity: u32, chosen: &mut Vec<u32>) {
        for _ in 0..PICK_ATTEMPTS_MAX {
            chosen.clear();
            let row = sequence.pick(&self.hall.rows);
            let length = row.end - row.start;
            let quantity = quantity.min(length);
            let first = row.start + sequence.below(u64::from(length - quantity) + 1) as u32;
            chosen.extend(first..first + quantity);
            if !chosen.iter().any(|seat| self.looks_taken(*seat)) {
                return;
            }
        }
        if self.ledger.is_sold_out() {
            return;
        }
        // Few seats are left, so take any unsold one.
        let seats = self.hall.labels.len() as u64;
        let from = sequence.below(seats);
        let free = (from..seats).chain(0..from).map(|seat| seat as u32);
        if let Some(seat) = free.into_iter().find(|seat| !self.looks_taken(*seat)) {
            chosen.clear();
            chosen.push(seat);
        }
    }
}

#[derive(Debug)]
struct ActiveHold {
    hold_id: Uuid,
    seats: Vec<u32>,
}

#[derive(Debug)]
struct Buyer {
    session: Session,
    sale: Arc<Sale>,
    sequence: SeededRng,
    held: Option<ActiveHold>,
    start: Instant,
    /// The purchases of the current user.
    purchases: u32,
    /// See [`RejectedBuyer::holds_max`].
    holds_max: usize,
}

impl Buyer {
    async fn run(mut self, mut pace: Pace) {
        // Otherwise all buyers would hold in one round of the schedule, and all pay or release in the next.
        if self.sale.is_successive() && self.sequence.below(2) == 0 {
            self.session.next_due(&mut pace).await;
        }
        while let Some(due) = self.session.next_due(&mut pace).await {
            match self.held.take() {
                None => self.holds_max += usize::from(self.hold(due).await),
                Some(held) => {
                    if self.decides_to_pay(held.seats.len() as u64) {
                        self.pay(due, held).await;
                        self.after_purchase().await;
                    } else {
                        self.release(due, &held).await;
                    }
                }
            }
        }
        if let Some(held) = &self.held {
            self.sale.ledger.outstanding(&held.seats);
        }
        self.finish_user();
    }

    fn finish_user(&mut self) {
        let (user, holds_max) = (self.session.user(), std::mem::take(&mut self.holds_max));
        let buyer = RejectedBuyer { user, holds_max };
        if self.session.take_had_error() {
            self.sale.ledger.rejected_buyer(buyer);
        }
    }

    async fn after_purchase(&mut self) {
        self.purchases += 1;
        let purchases_max = match self.sale.pacing.payment_mode {
            PaymentMode::ShopUnpaced(mix) => mix.purchases,
            PaymentMode::Shop | PaymentMode::Provider(_) => 1,
        };
        if self.purchases == purchases_max {
            self.purchases = 0;
            self.finish_user();
            let (user, token) = identity::next_user(self.sequence.uuid());
            self.session.change_user(user, token).await;
        }
    }

    fn decides_to_pay(&mut self, seats: u64) -> bool {
        match self.sale.pacing.payment_mode {
            PaymentMode::ShopUnpaced(mix) => self.sequence.below(100) < mix.paying_percent,
            PaymentMode::Shop | PaymentMode::Provider(_) => {
                self.sale.try_reserve(self.start, seats)
            }
        }
    }

    /// Returns `false` if the hold was rejected.
    async fn hold(&mut self, due: Instant) -> bool {
        while let Some(successor) = self.sale.opened_successor().cloned() {
            self.sale = successor;
        }
        let event_id = self.sale.event_id;
        let quantity = (*self.sequence.pick(&QUANTITIES)).min(self.sale.limit);
        let is_best = self.sequence.below(100) < BEST_AVAILABLE_PERCENT;
        let held = if is_best {
            let request = Request::HoldBest {
                event_id,
                section: None,
                quantity,
                pass: None,
            };
            match self
                .session
                .request::<BestSeatsReply>(Kind::Hold, request, due)
                .await
            {
                Outcome::Reply(reply) => {
                    let seat_indexes = &self.sale.hall.seat_indexes;
                    let seats = reply
                        .seats
                        .iter()
                        .filter_map(|label| seat_indexes.get(label).copied())
                        .collect();
                    ActiveHold {
                        hold_id: reply.hold_id,
                        seats,
                    }
                }
                // The seats of a hold with an unknown outcome are unknown too; the hold will expire.
                other => return matches!(other, Outcome::Unknown),
            }
        } else {
            let mut seats = Vec::with_capacity(quantity as usize);
            self.sale.choose(&mut self.sequence, quantity, &mut seats);
            let labels: Vec<&str> = seats
                .iter()
                .map(|seat| self.sale.hall.labels[*seat as usize].as_str())
                .collect();
            let request = Request::HoldSeats {
                event_id,
                labels: &labels,
                pass: None,
            };
            match self
                .session
                .request::<HoldReply>(Kind::Hold, request, due)
                .await
            {
                Outcome::Reply(reply) => ActiveHold {
                    hold_id: reply.hold_id,
                    seats,
                },
                Outcome::Rejected => return false,
                Outcome::Unknown => {
                    self.sale.ledger.unknown(&seats);
                    return true;
                }
            }
        };
        self.sale.ledger.held(&held.seats, self.session.number());
        self.held = Some(held);
        true
    }

    async fn pay(&mut self, due: Instant, held: ActiveHold) {
        let sale = Arc::clone(&self.sale);
        if let PaymentMode::Provider(buyers) = &sale.pacing.payment_mode {
            return self.check_out(due, &held, buyers.as_ref()).await;
        }
        let request = Request::Confirm {
            event_id: self.sale.event_id,
            hold_id: held.hold_id,
            payment_reference: "load",
        };
        let buyer = self.session.user();
        match self
            .session
            .request::<TicketsReply>(Kind::Confirm, request, due)
            .await
        {
            Outcome::Reply(reply) => {
                self.holds_max -= 1;
                for ticket in reply.tickets {
                    // The check reports a ticket for an unknown seat as missing.
                    let seat = self
                        .sale
                        .hall
                        .seat_indexes
                        .get(&ticket.seat)
                        .copied()
                        .unwrap_or(u32::MAX);
                    self.sale.ledger.sold(SoldTicket {
                        seat,
                        ticket_id: ticket.ticket_id,
                        buyer,
                        acknowledged_at: Instant::now(),
                    });
                }
            }
            Outcome::Rejected => {
                self.sale.unreserve(held.seats.len() as u64);
                self.sale.ledger.unpaid(&held.seats);
                self.sale.ledger.begin_release(&held.seats);
            }
            Outcome::Unknown => self.sale.ledger.unknown(&held.seats),
        }
    }

    /// Starts a checkout without waiting for the payment, whose outcome the provider reports later.
    async fn check_out(&mut self, due: Instant, held: &ActiveHold, buyers: Option<&Buyers>) {
        let sale = Arc::clone(&self.sale);
        let labels = held.seats.iter();
        let labels = labels.filter_map(|seat| sale.hall.labels.get(*seat as usize));
        let buyer_hold = payments::BuyerHold {
            user: self.session.user(),
            hold_id: held.hold_id,
            seats: &labels.map(String::as_str).collect::<Vec<_>>(),
        };
        let after = match buyers {
            None => None,
            Some(buyers) => match buyers.check_out(&mut self.sequence, buyer_hold) {
                Some(after) => Some((buyers, after)),
                None => return sale.ledger.begin_release(&held.seats),
            },
        };
        let request = Request::CheckOut {
            event_id: sale.event_id,
            hold_id: held.hold_id,
        };
        let answer = self
            .session
            .request::<IgnoredReply>(Kind::Confirm, request, due);
        match answer.await {
            // The payment may fail, so the seats may become free at any time.
            Outcome::Reply(_) => {
                sale.ledger.begin_release(&held.seats);
                if let Some((buyers, after)) = after {
                    buyers.queue_follow_up(buyer_hold, after);
                }
            }
            Outcome::Rejected => {
                sale.unreserve(held.seats.len() as u64);
                sale.ledger.begin_release(&held.seats);
            }
            Outcome::Unknown => sale.ledger.unknown(&held.seats),
        }
    }

    async fn release(&mut self, due: Instant, held: &ActiveHold) {
        self.sale.ledger.begin_release(&held.seats);
        let request = Request::Release {
            event_id: self.sale.event_id,
            hold_id: held.hold_id,
        };
        match self.session.request(Kind::Release, request, due).await {
            Outcome::Reply(IgnoredReply {}) => self.holds_max -= 1,
            Outcome::Rejected => {}
            Outcome::Unknown => self.sale.ledger.unknown(&held.seats),
        }
    }
}

/// An event to be sold.
#[derive(Debug)]
pub(crate) struct EventOnSale {
    pub(crate) event_id: Uuid,
    /// Seats that one buyer may hold and own.
    pub(crate) limit: u32,
    /// The current state of its seats.
    pub(crate) map: SeatMap,
}

/// How fast seats are paid for.
#[derive(Clone, Debug)]
pub(crate) struct SalePace {
    /// The time over which the seats are sold.
    pub(crate) over: Duration,
    /// The fraction of the seats that is sold; the rest are only held and released.
    pub(crate) share: f64,
    pub(crate) payment_mode: PaymentMode,
}

/// How buyers pay.
#[derive(Clone, Debug)]
pub(crate) enum PaymentMode {
    /// The shop takes the payment itself, and confirms the hold.
    Shop,
    /// Like [`Self::Shop`], but a fixed percentage of holds is paid whatever the tempo, so the request mix is the same at any speed.
    ShopUnpaced(FixedMix),
    /// Through the grid's payment provider, optionally with buyers who do more than pay.
    Provider(Option<Buyers>),
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct FixedMix {
    pub(crate) paying_percent: u64,
    /// A new user takes over a connection after this many purchases; never if 0.
    pub(crate) purchases: u32,
    /// Whether events succeed each other. Buyers then also avoid held seats, so that the mix stays the same as an event fills.
    pub(crate) is_successive: bool,
}

impl FixedMix {
    fn purchases_in(self, requests: f64) -> f64 {
        requests / 2.0 * self.paying_percent as f64 / 100.0
    }

    /// The users who take over a connection during this many requests.
    pub(crate) fn new_users_for(self, requests: f64) -> usize {
        let purchases = self.purchases_in(requests) as usize;
        purchases.checked_div(self.purchases as usize).unwrap_or(0)
    }

    /// The seats that successive events need for this many requests, with a tenth in reserve.
    pub(crate) fn seats_for(self, requests: f64) -> f64 {
        let quantity = f64::from(QUANTITIES.iter().sum::<u32>()) / QUANTITIES.len() as f64;
        1.1 * self.purchases_in(requests) * quantity / SUCCESSOR_AT
    }
}

/// Running on-sales.
#[derive(Debug)]
pub(crate) struct RunningSales {
    pub(crate) recorder: Arc<Recorder>,
    /// When the first request is due.
    pub(crate) start: Instant,
    /// The first event of each on-sale.
    sales: Vec<Arc<Sale>>,
    tasks: JoinSet<()>,
}

impl RunningSales {
    /// Connects the buyers, assigns them to the events round-robin, and starts them.
    pub(crate) async fn open(
        plan: &Plan,
        events_on_sale: Vec<EventOnSale>,
        pacing: SalePace,
    ) -> anyhow::Result<Self> {
        Self::open_with_recorder(None, plan, events_on_sale, pacing).await
    }

    /// Like [`Self::open`]. With a recorder, the requests are counted together with those of other buyers.
    pub(crate) async fn open_with_recorder(
        recorder: Option<Arc<Recorder>>,
        plan: &Plan,
        events_on_sale: Vec<EventOnSale>,
        pacing: SalePace,
    ) -> anyhow::Result<Self> {
        let sales = events_on_sale
            .into_iter()
            .map(|on_sale| Arc::new(Sale::new(&on_sale, Hall::of(&on_sale.map), pacing.clone())))
            .collect();
        Self::start_buyers(recorder, plan, sales, Duration::ZERO).await
    }

    /// Starts an on-sale for each list of events, which are sold in turn. All have the seats of `model`. The plan's duration
    /// includes the warm-up.
    pub(crate) async fn open_series(
        plan: &Plan,
        model: &EventOnSale,
        series: &[Vec<Uuid>],
        mix: FixedMix,
        warm_up: Duration,
    ) -> anyhow::Result<Self> {
        let hall = Hall::of(&model.map);
        let pacing = SalePace {
            over: plan.duration,
            share: 1.0,
            payment_mode: PaymentMode::ShopUnpaced(mix),
        };
        let sales = series.iter().filter_map(|event_ids| {
            let mut successor = None;
            for &event_id in event_ids.iter().rev() {
                let sale = Sale::new(model, Arc::clone(&hall), pacing.clone());
                successor = Some(Arc::new(Sale {
                    event_id,
                    successor,
                    ..sale
                }));
            }
            successor
        });
        Self::start_buyers(None, plan, sales.collect(), warm_up).await
    }

    async fn start_buyers(
        recorder: Option<Arc<Recorder>>,
        plan: &Plan,
        sales: Vec<Arc<Sale>>,
        warm_up: Duration,
    ) -> anyhow::Result<Self> {
        // Connecting takes time, so the real recorder starts afterwards.
        let connecting = Arc::new(Recorder::new(Instant::now(), plan.duration, 1)?);
        let sessions = plan.connect(&connecting).await?;
        let start = Instant::now() + START_PAUSE;
        let recorder = match recorder {
            Some(shared) => shared,
            None => Arc::new(Recorder::new(start + warm_up, plan.duration, sales.len())?),
        };
        let mut tasks = JoinSet::new();
        for (number, session) in sessions.into_iter().enumerate() {
            let buyer = Buyer {
                session: session.with_recorder(Arc::clone(&recorder)),
                sale: Arc::clone(&sales[number % sales.len()]),
                sequence: SeededRng::new(plan.seed.rotate_left(17) ^ (number as u64 + 1)),
                held: None,
                start,
                purchases: 0,
                holds_max: 0,
            };
            tasks.spawn(buyer.run(plan.pace(number, start)));
        }
        Ok(Self {
            recorder,
            start,
            sales,
            tasks,
        })
    }

    /// Takes the buyers' tasks, for a caller that awaits them itself.
    pub(crate) fn take_tasks(&mut self) -> JoinSet<()> {
        std::mem::take(&mut self.tasks)
    }

    /// Waits until all buyers have finished, which they do when the plan's schedule ends.
    pub(crate) async fn ended(&mut self) -> anyhow::Result<()> {
        while let Some(ended) = self.tasks.join_next().await {
            ended.context("a connection's task ended early")?;
        }
        Ok(())
    }

    fn opened(&self) -> impl Iterator<Item = &Sale> {
        self.sales.iter().flat_map(|first| first.series())
    }

    /// The event that each on-sale is selling now.
    pub(crate) fn current_events(&self) -> impl Iterator<Item = Uuid> {
        let current = self.sales.iter().filter_map(|first| first.series().last());
        current.map(|sale| sale.event_id)
    }

    pub(crate) fn tickets(&self) -> usize {
        self.opened().map(|sale| sale.ledger.sold_count()).sum()
    }

    pub(crate) fn has_run_out(&self) -> bool {
        self.opened()
            .any(|sale| sale.successor.is_none() && sale.sold_share() >= RUN_OUT_AT)
    }

    /// The acknowledged writes, by event.
    pub(crate) fn close(&self) -> Vec<(Uuid, AcknowledgedWrites)> {
        self.opened()
            .map(|sale| (sale.event_id, sale.ledger.close()))
            .collect()
    }
}

/// Sells an event, and returns the measurements and the acknowledged writes.
pub(crate) async fn run(
    output: Output,
    plan: &Plan,
    on_sale: EventOnSale,
) -> anyhow::Result<(Arc<Recorder>, AcknowledgedWrites)> {
    let pacing = SalePace {
        over: plan.duration.mul_f64(SOLD_OUT_AT),
        share: 1.0,
        payment_mode: PaymentMode::Shop,
    };
    let mut selling = RunningSales::open(plan, vec![on_sale], pacing).await?;
    let tasks = selling.take_tasks();
    plan.watch(output, "on sale, seconds", selling.start, tasks)
        .await?;
    let writes = selling.close().pop().map(|(_, writes)| writes);
    Ok((selling.recorder, writes.unwrap_or_default()))
}
