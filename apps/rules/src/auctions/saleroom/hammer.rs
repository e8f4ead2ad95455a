//! Closes live lots, and reverts the clerk's actions.

use std::collections::VecDeque;

use grid_core::Timestamp;

use super::checks::{invalid, require};
use super::lot_state::{Lead, PROMOTER};
use super::messages::{
    Channel, CorrectionKind, LotEvent, LotState, PriceReason, Rejection, RunRing,
};
use super::state::{Sale, Timer};
use crate::accounts::person::messages::MailKind;
use crate::feature_level::LEVEL_REPAIRS;
use crate::ids::UserId;
use crate::messages::Context;

/// How long after a hammer no invoice is written, in ms. Without it, a sale's last lot could not be reopened.
const REOPEN_MS: u64 = 60_000;
/// How long `keep_open` delays the sale's end, in ms. A sale that the clerk forgets is still invoiced.
const KEEP_OPEN_MS: u64 = 12 * 3_600_000;

impl Sale {
    fn check_grace(&self, number: u32) -> Result<(), Rejection> {
        let is_over = self.terms.grace_ms == 0 || self.lot(number).live.is_grace_over;
        is_over.then_some(()).ok_or(Rejection::GraceTime {})
    }

    fn winning_lead(&self, number: u32) -> Option<Lead> {
        let lot = self.lot(number);
        lot.lead.filter(|lead| lead.price >= lot.reserve())
    }

    pub(super) fn sell(
        &mut self,
        context: Context,
        by: UserId,
        number: u32,
        request: &RunRing,
    ) -> Result<(), Rejection> {
        let (requested, lot, winning) =
            (request.paddle, self.lot(number), self.winning_lead(number));
        let was_closed_before = lot.steps.iter().any(|past| past.event == LotEvent::Ended);
        let Some(lead) = winning.or(lot.lead.filter(|_| request.reason.is_some())) else {
            let rule = match lot.lead {
                Some(_) if context.feature_level() >= LEVEL_REPAIRS => {
                    "no bid reaches the reserve: pass the lot, or sell it with a reason"
                }
                _ => "no bid reaches the reserve: pass the lot, or lower its reserve",
            };
            return invalid("action", rule);
        };
        let channel = lot.offers.get(&lead.paddle).map(|offer| offer.channel);
        let is_paddle_typed = matches!(channel, Some(Channel::Floor | Channel::Phone));
        let is_unidentified = Some(lead.paddle) == self.room_paddle;
        let paddle = requested.unwrap_or(lead.paddle);
        if is_unidentified {
            require(
                requested.is_some(),
                "paddle",
                "the number of the floor bidder who has won",
            )?;
            self.check_typed_paddle(number, paddle)?;
            self.check_limit(number, paddle, lead.price)?;
        } else {
            require(paddle == lead.paddle, "paddle", "another paddle leads")?;
        }
        self.check_grace(number)?;
        self.save_checkpoint(number, Some(paddle));
        if is_unidentified {
            self.keep_earlier_bid(number, paddle);
            self.change_lot(number, |lot| {
                let offer = lot.offers.remove(&lead.paddle);
                lot.offers.extend(offer.map(|offer| (paddle, offer)));
                lot.lead = Some(Lead { paddle, ..lead });
            });
            self.count_offer(number, paddle);
        }
        self.close_live_lot(context, number, LotState::Sold);
        // The holder of a mistyped paddle has no other way to notice.
        if is_paddle_typed || was_closed_before || winning.is_none() {
            self.notify_paddle(context, paddle, MailKind::LotAwarded, number);
        }
        if winning.is_none() {
            self.notify_seller_of_result(context, number);
            let entry = self.result_entry(
                context,
                by,
                (CorrectionKind::BelowReserve, number),
                request.reason.clone(),
            );
            self.append_to_log(context, entry);
        }
        Ok(())
    }

    pub(super) fn pass(&mut self, context: Context, number: u32) -> Result<(), Rejection> {
        let rule = "a bid wins this lot: sell it, or undo or withdraw that bid";
        require(self.winning_lead(number).is_none(), "action", rule)?;
        self.check_grace(number)?;
        self.save_checkpoint(number, None);
        self.close_live_lot(context, number, LotState::Passed);
        Ok(())
    }

    fn close_live_lot(&mut self, context: Context, number: u32, state: LotState) {
        let until = Some(context.now() + REOPEN_MS);
        if self.invoices_from < until {
            (self.invoices_from, self.is_kept_open) = (until, false);
        }
        if context.feature_level() >= LEVEL_REPAIRS
            && let Some(ring) = self.ring_of_latest_lot(number)
        {
            ring.last_closed = Some(number);
        }
        self.lot_mut(number).ends_at = context.now();
        self.finish(context, number, state, LotEvent::Ended);
    }

    /// A scheduled end finds the new time when it fires, and schedules itself again.
    pub(super) fn keep_open(&mut self, now: Timestamp) {
        (self.invoices_from, self.is_kept_open) = (Some(now + KEEP_OPEN_MS), true);
        self.timers
            .retain(|(_, timer)| *timer != Timer::InvoiceEarly(PROMOTER));
        self.plan_early_invoices(now);
    }

    fn check_reopenable(&self, number: u32) -> Result<(), Rejection> {
        let lot = self.lot(number);
        let is_agreed = lot.lead.is_some_and(|lead| lead.why == PriceReason::Agreed);
        require(
            !is_agreed,
            "lot",
            "it was sold at the desk: correct it with change_buyer, or take it back",
        )?;
        require(
            !lot.is_invoiced_early,
            "lot",
            "it has an invoice: take it back with credit_invoice",
        )?;
        require(
            matches!(lot.state, LotState::Sold | LotState::Passed),
            "lot",
            "a sold or passed lot",
        )?;
        require(
            lot.offered.is_none(),
            "lot",
            "its bidder has not answered an offer",
        )
    }

    /// Checks that a bid which will bind again still fits its paddle's limit.
    fn check_revived(&self, number: u32, lead: Option<Lead>) -> Result<(), Rejection> {
        let lot = self.lot(number);
        let raised = lead.filter(|lead| lead.price > lot.exposure(lead.paddle));
        raised.map_or(Ok(()), |lead| {
            self.check_limit(number, lead.paddle, lead.price)
        })
    }

    fn continue_bidding(&mut self, context: Context, number: u32) {
        let lot = self.lot(number);
        let sold = lot.lead.filter(|_| lot.state == LotState::Sold);
        self.unfinished += 1;
        self.change_lot(number, |lot| {
            (lot.state, lot.ends_at) = (LotState::Open, context.now())
        });
        if let Some(lead) = sold {
            self.notify_paddle(context, lead.paddle, MailKind::LotRevoked, number);
            // Sellers learn of other hammers only when the sale ends.
            if lead.price < self.lot(number).reserve() {
                self.notify_seller_of_result(context, number);
            }
        }
    }

    pub(super) fn reopen(
        &mut self,
        context: Context,
        ring: u32,
        requested: Option<u32>,
    ) -> Result<(), Rejection> {
        self.check_ring_is_free(ring)?;
        let number = requested
            .or(self.latest_lot(ring))
            .ok_or(Rejection::LotNotOpen {})?;
        require(
            self.find_lot(number)?.ring() == Some(ring),
            "lot",
            "a live lot of this ring",
        )?;
        self.check_reopenable(number)?;
        self.check_revived(number, self.lot(number).lead)?;
        let latest = self
            .latest_lot(ring)
            .filter(|lot| *lot != number && context.feature_level() >= LEVEL_REPAIRS);
        let ring = self.rings.entry(ring).or_default();
        ring.move_to(number, ring.resume_at.or(latest));
        self.continue_bidding(context, number);
        self.add_step(context, number, LotEvent::Reopened, None);
        Ok(())
    }

    pub(super) fn undo(&mut self, context: Context, ring: u32) -> Result<(), Rejection> {
        let latest = self.latest_lot(ring).zip(self.rings.get(&ring));
        let Some((number, before)) =
            latest.and_then(|(number, ring)| Some((number, ring.checkpoints.back()?.clone())))
        else {
            return invalid(
                "action",
                "there is nothing to undo: withdraw the bid, or reopen the lot",
            );
        };
        let (was_closed, leader) = (!self.lot(number).is_unfinished(), self.lot(number).leader());
        if was_closed {
            self.check_reopenable(number)?;
        }
        self.check_revived(number, before.lead)?;
        let was_bid = before.bids < self.lot(number).bids;
        self.rings
            .entry(ring)
            .and_modify(|ring| drop(ring.checkpoints.pop_back()));
        if was_closed {
            self.continue_bidding(context, number);
        }
        self.change_lot(number, |lot| {
            (lot.lead, lot.live.prices, lot.bids) = (before.lead, before.prices, before.bids);
            for (paddle, offer) in &before.offers {
                lot.offers.remove(paddle);
                lot.offers.extend(offer.map(|offer| (*paddle, offer)));
            }
        });
        if let Some(step) = before.step {
            self.rewind_history(number, step);
        }
        let affected = before.offers.last().map(|(paddle, _)| *paddle);
        self.add_step(context, number, LotEvent::Undone, None);
        if let Some(paddle) = affected {
            self.refresh_bidder_pages(context, paddle);
            if was_bid {
                self.notify_paddle(context, paddle, MailKind::BidCancelled, number);
            }
        }
        if let Some(lead) = before.lead.filter(|lead| Some(lead.paddle) != leader) {
            let mail = self.lot_notification(MailKind::LeadingAgain, number);
            self.notify(context, self.bidder(lead.paddle).user, mail);
        }
        Ok(())
    }

    /// Erases the absentee maximums that live lots keep for an undo or a reopening.
    pub(super) fn drop_live_maximums(&mut self) {
        self.rings
            .values_mut()
            .for_each(|ring| ring.checkpoints.clear());
        for number in 1..=self.lots.len() as u32 {
            if self.lot(number).is_live() {
                self.lot_mut(number).drop_unused_maximum();
                self.change_earlier_bids(number, VecDeque::clear);
            }
        }
    }
}
