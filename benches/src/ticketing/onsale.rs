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

use crate::harness::pace::Pace;
use crate::harness::plan::{Plan, START_PAUSE};
use crate::harness::recorder::{Kind, Recorder};
use crate::harness::seeded_rng::SeededRng;
use crate::harness::session::{Outcome, Session};
use crate::harness::wire::{BestSeatsReply, HoldReply, IgnoredReply, TicketsReply};
use crate::output::Output;
use crate::payments::{self, Buyers};
use crate::seat_map::SeatMap;
use crate::ticketing::ledger::{AcknowledgedWrites, Ledger, SoldTicket};
use crate::ticketing::venue::{rows, seat_indexes};

/// The share of holds that ask for the best available seats.
const BEST_AVAILABLE_PERCENT: u64 = 15;
/// The distribution of the number of seats per hold.
const QUANTITIES: [u32; 10] = [1, 1, 2, 2, 2, 2, 3, 3, 4, 4];
/// The fraction of the run after which the last seat may be sold.
const SOLD_OUT_AT: f64 = 0.95;
/// The number of random attempts to find adjacent unsold seats, before taking any seat.
const PICK_ATTEMPTS_MAX: u32 = 12;

/// A sale under way.
#[derive(Debug)]
struct Sale {
    event_id: Uuid,
    labels: Vec<String>,
    rows: Vec<Range<u32>>,
    seat_indexes: FixedHashMap<String, u32>,
    ledger: Ledger,
    limit: u32,
    start: Instant,
    pacing: SalePace,
    /// Seats to be sold over the run.
    for_sale: u64,
    /// Seats paid or being paid.
    selling: AtomicU64,
}

impl Sale {
    fn new(on_sale: EventOnSale, start: Instant, pacing: SalePace) -> Self {
        let map = on_sale.map;
        let ledger = Ledger::new(map.labels.len());
        for (seat, state) in (0u32..).zip(&map.states) {
            if *state == b's' {
                ledger.mark_sold(seat);
            }
        }
        Self {
            event_id: on_sale.event_id,
            rows: rows(&map.labels),
            seat_indexes: seat_indexes(&map.labels),
            ledger,
            limit: on_sale.limit,
            start,
            for_sale: (map.count(b'a') as f64 * pacing.share) as u64,
            pacing,
            selling: AtomicU64::new(0),
            labels: map.labels,
        }
    }

    /// Whether a buyer may pay for `seats` seats without getting ahead of the pace. If so, they are counted as selling.
    fn try_reserve(&self, seats: u64) -> bool {
        let elapsed = self.start.elapsed().as_secs_f64() / self.pacing.over.as_secs_f64();
        let due = (self.for_sale as f64 * elapsed.min(1.0)) as u64;
        self.selling
            .fetch_update(Ordering::Relaxed, Ordering::Relaxed, |selling| {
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
            let row = sequence.pick(&self.rows);
            let length = row.end - row.start;
            let quantity = quantity.min(length);
            let first = row.start + sequence.below(u64::from(length - quantity) + 1) as u32;
            chosen.extend(first..first + quantity);
            if !chosen.iter().any(|seat| self.ledger.is_sold(*seat)) {
                return;
            }
        }
        if self.ledger.is_sold_out() {
            return;
        }
        // Few seats are left, so take any unsold one.
        let seats = self.labels.len() as u64;
        let from = sequence.below(seats);
        let free = (from..seats).chain(0..from).map(|seat| seat as u32);
        if let Some(seat) = free.into_iter().find(|seat| !self.ledger.is_sold(*seat)) {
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
}

impl Buyer {
    async fn run(mut self, mut pace: Pace) {
        while let Some(due) = self.session.next_due(&mut pace).await {
            match self.held.take() {
                None => self.hold(due).await,
                Some(held) => {
                    if self.decides_to_pay(held.seats.len() as u64) {
                        self.pay(due, held).await;
                        let next_in_line = self.sequence.uuid();
                        self.session.change_user(next_in_line).await;
                    } else {
                        self.release(due, &held).await;
                    }
                }
            }
        }
        if let Some(held) = &self.held {
            self.sale.ledger.outstanding(&held.seats);
        }
    }

    fn decides_to_pay(&mut self, seats: u64) -> bool {
        match self.sale.pacing.payment_mode {
            PaymentMode::ShopUnpaced { percent } => self.sequence.below(100) < percent,
            PaymentMode::Shop | PaymentMode::Provider(_) => self.sale.try_reserve(seats),
        }
    }

    async fn hold(&mut self, due: Instant) {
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
                    let seat_indexes = &self.sale.seat_indexes;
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
                Outcome::Rejected | Outcome::Unknown => return,
            }
        } else {
            let mut seats = Vec::with_capacity(quantity as usize);
            self.sale.choose(&mut self.sequence, quantity, &mut seats);
            let labels: Vec<&str> = seats
                .iter()
                .map(|seat| self.sale.labels[*seat as usize].as_str())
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
                Outcome::Rejected => return,
                Outcome::Unknown => return self.sale.ledger.unknown(&seats),
            }
        };
        self.sale.ledger.held(&held.seats, self.session.number());
        self.held = Some(held);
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
                for ticket in reply.tickets {
                    // The check reports a ticket for an unknown seat as missing.
                    let seat = self
                        .sale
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
                self.sale.ledger.begin_release(&held.seats);
            }
            Outcome::Unknown => self.sale.ledger.unknown(&held.seats),
        }
    }

    /// Starts a checkout without waiting for the payment, whose outcome the provider reports later.
    async fn check_out(&mut self, due: Instant, held: &ActiveHold, buyers: Option<&Buyers>) {
        let sale = Arc::clone(&self.sale);
        let labels = held.seats.iter();
        let labels = labels.filter_map(|seat| sale.labels.get(*seat as usize));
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
        if let Outcome::Unknown = self
            .session
            .request::<IgnoredReply>(Kind::Release, request, due)
            .await
        {
            self.sale.ledger.unknown(&held.seats);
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
    /// Like [`Self::Shop`], but this percentage of holds is paid whatever the tempo, so the request mix is the same at any speed.
    ShopUnpaced { percent: u64 },
    /// Through the grid's payment provider, optionally with buyers who do more than pay.
    Provider(Option<Buyers>),
}

/// Running on-sales.
#[derive(Debug)]
pub(crate) struct RunningSales {
    pub(crate) recorder: Arc<Recorder>,
    /// When the first request is due.
    pub(crate) start: Instant,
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
        // Connecting takes time, so the real recorder starts afterwards.
        let warm_up = Arc::new(Recorder::new(Instant::now(), plan.duration, 1)?);
        let sessions = plan.connect(&warm_up).await?;
        let start = Instant::now() + START_PAUSE;
        let recorder = match recorder {
            Some(shared) => shared,
            None => Arc::new(Recorder::new(start, plan.duration, events_on_sale.len())?),
        };
        let sales: Vec<Arc<Sale>> = events_on_sale
            .into_iter()
            .map(|on_sale| Arc::new(Sale::new(on_sale, start, pacing.clone())))
            .collect();
        let mut tasks = JoinSet::new();
        for (number, session) in sessions.into_iter().enumerate() {
            let buyer = Buyer {
                session: session.with_recorder(Arc::clone(&recorder)),
                sale: Arc::clone(&sales[number % sales.len()]),
                sequence: SeededRng::new(plan.seed.rotate_left(17) ^ (number as u64 + 1)),
                held: None,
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

    /// The acknowledged writes, by event.
    pub(crate) fn close(&self) -> Vec<(Uuid, AcknowledgedWrites)> {
        let sales = self.sales.iter();
        sales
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
