//! The clerk's actions on a ring of live lots.
//!
//! ```text
//!   waiting ─open─► open ⇄ fair warning ─sell, pass─► closed
//!      ▲─────skip────┤ ⇅ paused                         │
//!                    ▲──────────undo, reopen────────────┘
//! ```
//!
//! Every action names the step that the clerk saw, and produces a new one. So a hammer never falls over an unseen bid, and a
//! second key press or a second clerk cannot repeat an action.

use std::collections::BTreeSet;

use super::checks::{self, amount, invalid, require};
use super::live_state::Ring;
use super::messages::{
    BID_MINOR_MAX, Change, Channel, ClerkActed, ClerkAction, LivePhase, LotEvent, LotState,
    QueuedLot, Rejection, RingStatus, Rings, RunRing,
};
use super::results::check_reason;
use super::state::Sale;
use crate::feature_level::LEVEL_REPAIRS;
use crate::ids::{Actor, UserId};
use crate::messages::Context;

/// The number of waiting lots that a ring's status lists.
const NEXT_LISTED_MAX: usize = 10;
/// The number of a caller's waiting lots that are listed for each ring.
const OWN_LISTED_MAX: usize = 20;

/// Rejects the fields that an action would ignore.
fn check_fields(request: &RunRing) -> Result<(), Rejection> {
    use ClerkAction::{FloorBid, Open, PhoneBid, Reopen, Sell, SetAsk, SetIncrement};

    checks::ring(request.ring)?;
    let (action, rule) = (request.action, "this action does not take it");
    let takes_amount = matches!(action, FloorBid | PhoneBid | SetAsk | SetIncrement);
    require(
        request.lot.is_none() || matches!(action, Open | Reopen),
        "lot",
        rule,
    )?;
    require(request.amount.is_none() || takes_amount, "amount", rule)?;
    require(request.reason.is_none() || action == Sell, "reason", rule)?;
    check_reason(request.reason.as_ref())?;
    require(
        request.paddle.is_none() || matches!(action, FloorBid | PhoneBid | Sell),
        "paddle",
        rule,
    )
}

impl Sale {
    /// The lot that was opened last in a ring.
    pub(super) fn latest_lot(&self, ring: u32) -> Option<u32> {
        let latest = self.rings.get(&ring).map(|ring| ring.lot);
        latest.filter(|number| self.lot(*number).ring() == Some(ring))
    }

    fn current_lot(&self, ring: u32) -> Option<u32> {
        self.latest_lot(ring)
            .filter(|number| self.lot(*number).is_called())
    }

    fn ring_step(&self, ring: u32) -> u64 {
        self.latest_lot(ring)
            .map_or(0, |number| self.lot(number).step)
    }

    /// A ring's waiting lots: first those after its latest lot, then those that were skipped.
    fn waiting_lots(&self, ring: u32) -> impl Iterator<Item = u32> {
        let resume_at = self.rings.get(&ring).and_then(|ring| ring.resume_at);
        let from = resume_at.or(self.latest_lot(ring));
        let index = self.order.iter().position(|number| Some(*number) == from);
        // A lot that was skipped to make way for a reopening is next.
        let first = index.map_or(0, |index| index + usize::from(resume_at.is_none()));
        let (before, after) = self.order.split_at(first);
        let numbers = after.iter().chain(before).copied();
        numbers.filter(move |number| self.lot(*number).is_waiting_in(ring))
    }

    fn ring_status(&self, ring: u32, is_staff: bool) -> RingStatus {
        let webcast = self.webcasts.get(&ring).cloned().unwrap_or_default();
        let increment = self
            .current_lot(ring)
            .and_then(|number| self.lot(number).live.prices.increment);
        let earliest_end = self
            .invoices_from
            .filter(|_| is_staff && !self.is_over())
            .map(Into::into);
        RingStatus {
            ring,
            step: self.ring_step(ring),
            current_lot: self.latest_lot(ring).map(|number| self.lot_now(number)),
            next: self.waiting_lots(ring).take(NEXT_LISTED_MAX).collect(),
            waiting: self.waiting_lots(ring).count() as u32,
            pace_ms: webcast.pace_ms,
            clerk: webcast.clerk.filter(|_| is_staff),
            notices: webcast.notices,
            increment: increment
                .filter(|_| is_staff)
                .map(|minor| self.money(minor)),
            sale_ends_at: earliest_end.filter(|_| self.unfinished == 0),
            kept_open_until: earliest_end.filter(|_| self.is_kept_open),
        }
    }

    pub(super) fn all_rings(&self, by: Actor) -> Rings {
        let is_staff = self.is_staff(by);
        let bidder = self
            .paddles
            .get(&by.user)
            .map(|paddle| self.bidder(*paddle));
        let bid_on = bidder
            .into_iter()
            .flat_map(|bidder| &bidder.bid_on)
            .copied();
        let followed: BTreeSet<u32> = self.watched_by(by.user).chain(bid_on).collect();
        let own = |&ring: &u32| {
            let places = self
                .waiting_lots(ring)
                .zip(0..)
                .filter(|(lot, _)| followed.contains(lot));
            places
                .take(OWN_LISTED_MAX)
                .map(move |(lot, ahead)| QueuedLot { lot, ring, ahead })
        };
        let numbers: BTreeSet<u32> = self.lots.iter().filter_map(|lot| lot.ring()).collect();
        let rings = numbers.iter().map(|ring| self.ring_status(*ring, is_staff));
        Rings {
            rings: rings.collect(),
            is_staff,
            own: numbers.iter().flat_map(own).collect(),
        }
    }

    pub(super) fn run_ring(
        &mut self,
        context: Context,
        by: UserId,
        request: RunRing,
    ) -> Result<RingStatus, Rejection> {
        check_fields(&request)?;
        let ring = request.ring;
        let step = self.ring_step(ring);
        if request.step != step {
            return Err(Rejection::StaleStep { step });
        }
        if self.is_over() && matches!(request.action, ClerkAction::Undo | ClerkAction::Reopen) {
            return invalid(
                "action",
                "the sale has ended and is invoiced: take a lot back with credit_invoice",
            );
        }
        self.check_has_opened(context)?;
        if self.is_over() || self.is_cancelled {
            return Err(Rejection::SaleNotOpen {});
        }
        let has_repairs = context.feature_level() >= LEVEL_REPAIRS;
        match request.action {
            // Only these actions can send notifications repeatedly. The others are accepted, so that a full queue does not stop the sale.
            ClerkAction::Reopen | ClerkAction::Undo if has_repairs && !context.may_request() => {
                Err(Rejection::Busy {})
            }
            ClerkAction::Open => self.open_lot(context, ring, request.lot),
            ClerkAction::Reopen => self.reopen(context, ring, request.lot),
            ClerkAction::Undo => self.undo(context, ring),
            ClerkAction::KeepOpen => {
                self.keep_open(context.now());
                Ok(())
            }
            ClerkAction::EndSale => {
                require(
                    self.unfinished == 0,
                    "action",
                    "the sale has lots that are not closed",
                )?;
                self.end(context);
                Ok(())
            }
            _ => {
                let number = self.current_lot(ring).ok_or(Rejection::LotNotOpen {})?;
                self.act_on_current_lot(context, by, number, &request)
            }
        }?;
        self.webcast_mut(ring).clerk = Some(by);
        let late_lot = self.webcast_mut(ring).notices.late_bid.map(|late| late.lot);
        let is_resolved = self
            .current_lot(ring)
            .is_some_and(|lot| !has_repairs || Some(lot) == late_lot);
        if is_resolved
            || (has_repairs && matches!(request.action, ClerkAction::Sell | ClerkAction::Pass))
        {
            self.clear_late_bid(context, ring);
        }
        let mut status = self.ring_status(ring, true);
        if !has_repairs {
            // Replies are part of the state hash.
            (status.increment, status.sale_ends_at) = (None, None);
        }
        let lot = self
            .latest_lot(ring)
            .filter(|_| !matches!(request.action, ClerkAction::EndSale | ClerkAction::KeepOpen));
        let step = status.step;
        context.emit(Change::Clerk(Box::new(ClerkActed {
            by,
            request,
            lot,
            step,
        })));
        Ok(status)
    }

    fn act_on_current_lot(
        &mut self,
        context: Context,
        by: UserId,
        number: u32,
        request: &RunRing,
    ) -> Result<(), Rejection> {
        use ClerkAction::{
            FairWarning, FloorBid, Pass, Pause, PhoneBid, Resume, Sell, SetAsk, SetIncrement, Skip,
        };

        let validate = |money| amount("amount", (money, self.terms.currency), 1..=BID_MINOR_MAX);
        let minor = request.amount.map(validate).transpose()?;
        let phase = self.lot(number).live.phase;
        match (request.action, minor) {
            (Skip, _) => {
                let is_identified =
                    self.room_paddle.is_none() || self.lot(number).leader() != self.room_paddle;
                require(
                    is_identified,
                    "action",
                    "an unidentified floor bid leads: undo it first",
                )?;
                self.add_step(context, number, LotEvent::Skipped, None);
            }
            (SetAsk, Some(minor)) => {
                self.check_above_price(number, minor)?;
                self.save_checkpoint(number, None);
                self.lot_mut(number).live.prices.ask = Some(minor);
                self.add_step(context, number, LotEvent::AskChanged, None);
            }
            (SetIncrement, _) if minor.is_some() || context.feature_level() >= LEVEL_REPAIRS => {
                self.save_checkpoint(number, None);
                let lot = self.lot_mut(number);
                lot.live.prices.increment = minor;
                lot.live.prices.ask.take_if(|_| lot.lead.is_some());
                self.add_step(context, number, LotEvent::AskChanged, None);
            }
            (SetAsk | SetIncrement, None) => return invalid("amount", "this action needs it"),
            (Resume, _) if phase != LivePhase::Open => {
                self.add_step(context, number, LotEvent::Resumed, None)
            }
            _ if phase == LivePhase::Paused => {
                return invalid("action", "the lot is paused: resume first");
            }
            (Pause, _) => self.add_step(context, number, LotEvent::Paused, None),
            (FairWarning, _) => self.add_step(context, number, LotEvent::FairWarning, None),
            (FloorBid, _) => {
                self.enter_bid(context, number, (request.paddle, Channel::Floor), minor)?
            }
            (PhoneBid, _) => {
                self.enter_bid(context, number, (request.paddle, Channel::Phone), minor)?
            }
            (Sell, _) => self.sell(context, by, number, request)?,
            (Pass, _) => self.pass(context, number)?,
            _ => return invalid("action", "the lot is not paused"),
        }
        Ok(())
    }

    pub(super) fn check_ring_is_free(&self, ring: u32) -> Result<(), Rejection> {
        require(
            self.current_lot(ring).is_none(),
            "action",
            "sell, pass or skip the current lot first",
        )
    }

    fn open_lot(
        &mut self,
        context: Context,
        ring: u32,
        requested: Option<u32>,
    ) -> Result<(), Rejection> {
        self.check_ring_is_free(ring)?;
        let Some(number) = requested.or_else(|| self.waiting_lots(ring).next()) else {
            return invalid("action", "the ring has no waiting lot");
        };
        require(
            self.find_lot(number)?.is_waiting_in(ring),
            "lot",
            "a waiting live lot of this ring",
        )?;
        self.rings.entry(ring).or_default().move_to(number, None);
        self.webcast_mut(ring).count_opening(context.now());
        self.lot_mut(number).ends_at = context.now();
        self.add_step(context, number, LotEvent::Called, None);
        Ok(())
    }

    pub(super) fn save_checkpoint(&mut self, number: u32, paddle: Option<u32>) {
        let checkpoint = self.lot(number).checkpoint(paddle, self.step + 1);
        if let Some(ring) = self.ring_of_latest_lot(number) {
            ring.push(checkpoint);
        }
    }

    pub(super) fn ring_of_latest_lot(&mut self, number: u32) -> Option<&mut Ring> {
        let ring = self.lot(number).ring()?;
        self.rings.get_mut(&ring).filter(|ring| ring.lot == number)
    }

    /// Sets a live lot's phase for a step that is about to be published. Every step ends a fair warning, also one that the clerk
    /// did not cause, because bidders need time to react to it.
    pub(super) fn update_phase(&mut self, context: Context, number: u32, event: LotEvent) {
        use LotEvent::{
            Bid, BidWithdrawn, BuyerChanged, Called, Changed, FairWarning, HeldBack, Paused,
            Reopened, Resumed, Skipped, SoldAfterwards, Undone, Withdrawn,
        };

        let (now, grace_ms) = (context.now(), u64::from(self.terms.grace_ms));
        let lot = self.lot(number);
        let phase = match (event, lot.live.phase) {
            _ if lot.state != LotState::Open => LivePhase::Waiting,
            (Skipped, _) => LivePhase::Waiting,
            (Paused, _) => LivePhase::Paused,
            (FairWarning, _) => LivePhase::FairWarning,
            (Called | Reopened | Resumed, _)
            | (Undone, LivePhase::Waiting)
            | (_, LivePhase::FairWarning) => LivePhase::Open,
            (_, phase) => phase,
        };
        if matches!(
            event,
            BidWithdrawn | Changed | HeldBack | Skipped | Withdrawn | BuyerChanged | SoldAfterwards
        ) && let Some(ring) = self.ring_of_latest_lot(number)
        {
            // An undo must not bring back a state from before a change that it does not know.
            ring.checkpoints.clear();
        }
        self.change_end(number, now, |lot| {
            lot.live.enter(phase);
            lot.live.has_repair_rules = context.feature_level() >= LEVEL_REPAIRS;
            lot.live.hammer_from = (event == FairWarning && grace_ms > 0).then(|| now + grace_ms);
            let is_overtaken = |ask: &mut i64| lot.lead.is_some_and(|lead| lead.price >= *ask);
            let is_used = matches!(event, Bid | BidWithdrawn) || phase == LivePhase::Waiting;
            lot.live
                .prices
                .ask
                .take_if(|ask| is_used || is_overtaken(ask));
        });
    }
}
