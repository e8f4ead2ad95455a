//! Closes live lots, and reverts the clerk's actions.

use super::checks::{invalid, require};
use super::live_state::Ring;
use super::messages::{LotEvent, LotState, Rejection};
use super::state::{Lead, Sale};
use crate::accounts::person::messages::MailKind;
use crate::messages::Context;

/// How long after a hammer no invoice is written, in ms. Without it, a sale's last lot could not be reopened.
const REOPEN_MS: u64 = 60_000;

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
        number: u32,
        named: Option<u32>,
    ) -> Result<(), Rejection> {
        let Some(lead) = self.winning_lead(number) else {
            return invalid(
                "action",
                "no bid reaches the reserve: pass the lot, or lower its reserve",
            );
        };
        let is_unidentified = Some(lead.paddle) == self.room_paddle;
        let paddle = named.unwrap_or(lead.paddle);
        if is_unidentified {
            require(
                named.is_some(),
                "paddle",
                "the number of the floor bidder who has won",
            )?;
            self.check_named_paddle(number, paddle)?;
            self.check_limit(number, paddle, lead.price)?;
        } else {
            require(paddle == lead.paddle, "paddle", "another paddle leads")?;
        }
        self.check_grace(number)?;
        self.save_checkpoint(number, Some(paddle));
        if is_unidentified {
            self.change_lot(number, |lot| {
                let offer = lot.offers.remove(&lead.paddle);
                lot.offers.extend(offer.map(|offer| (paddle, offer)));
                lot.lead = Some(Lead { paddle, ..lead });
            });
            self.count_offer(number, paddle);
        }
        self.close_live_lot(context, number, LotState::Sold);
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
        self.invoices_from = Some(context.now() + REOPEN_MS);
        self.lot_mut(number).ends_at = context.now();
        self.finish(context, number, state, LotEvent::Ended);
    }

    fn check_reopenable(&self, number: u32) -> Result<(), Rejection> {
        let lot = self.lot(number);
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
        let grows = lead.filter(|lead| lead.price > lot.share(lead.paddle));
        grows.map_or(Ok(()), |lead| {
            self.check_limit(number, lead.paddle, lead.price)
        })
    }

    fn continue_bidding(&mut self, context: Context, number: u32) {
        self.unfinished += 1;
        self.change_lot(number, |lot| {
            (lot.state, lot.ends_at) = (LotState::Open, context.now())
        });
    }

    pub(super) fn reopen(
        &mut self,
        context: Context,
        ring: u32,
        named: Option<u32>,
    ) -> Result<(), Rejection> {
        self.check_ring_is_free(ring)?;
        let number = named
            .or(self.latest_lot(ring))
            .ok_or(Rejection::LotNotOpen {})?;
        require(
            self.named_lot(number)?.ring() == Some(ring),
            "lot",
            "a live lot of this ring",
        )?;
        self.check_reopenable(number)?;
        self.check_revived(number, self.lot(number).lead)?;
        self.rings.insert(ring, Ring::new(number));
        self.continue_bidding(context, number);
        self.step(context, number, LotEvent::Reopened, None);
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
        let affected = before.offers.last().map(|(paddle, _)| *paddle);
        self.step(context, number, LotEvent::Undone, None);
        if let Some(paddle) = affected {
            self.nudge(context, paddle);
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
            }
        }
    }
}
