//! Withdraws single bids from a live lot. Only each paddle's latest bid competes, so the lot keeps earlier ones to restore them.

use std::collections::VecDeque;

use super::live_state::EarlierBid;
use super::lot_state::{Lead, Lot, Offer};
use super::messages::{LotEvent, PastStep, PriceReason};
use super::sizes::OFFER_BYTES;
use super::state::Sale;
use crate::common::weight::times;

/// The number of replaced bids that a lot keeps. The oldest are dropped.
const EARLIER_BIDS_MAX: usize = 50;

impl Lot {
    /// Marks the steps from `first` on that no longer count, and hides prices that would reveal a secret maximum.
    fn void_steps(&mut self, first: u64, is_void: impl Fn(&PastStep) -> bool) {
        let price = self.lead.map(|lead| lead.price);
        for step in self
            .steps
            .iter_mut()
            .rev()
            .take_while(|it| it.step >= first)
        {
            step.is_undone |= is_void(step);
            if step.why != Some(PriceReason::Bid) && step.price.map(|it| it.minor) > price {
                (step.price, step.why) = (None, None);
            }
        }
    }

    /// The leader's price before a step, if that is lower and no bid has come since. The increment may have grown meanwhile.
    fn cheaper_lead_before(&self, step: u64) -> Option<Lead> {
        let current = self.lead.filter(|lead| lead.why != PriceReason::Reserve)?;
        let past = self.steps.iter().rfind(|past| past.step < step)?;
        let earlier = Lead {
            paddle: past.leader?,
            price: past.price?.minor,
            why: past.why?,
        };
        let is_covered = |(paddle, offer): (&u32, &Offer)| {
            offer.step < step && (*paddle == current.paddle || offer.maximum <= earlier.price)
        };
        (earlier.paddle == current.paddle
            && earlier.price < current.price
            && self.offers.iter().all(is_covered))
        .then_some(earlier)
    }
}

impl Sale {
    pub(super) fn change_earlier_bids<T>(
        &mut self,
        number: u32,
        change: impl FnOnce(&mut VecDeque<EarlierBid>) -> T,
    ) -> T {
        self.content_bytes -= times(self.lot(number).earlier_bids.len(), OFFER_BYTES);
        let result = change(&mut self.lot_mut(number).earlier_bids);
        self.content_bytes += times(self.lot(number).earlier_bids.len(), OFFER_BYTES);
        result
    }

    /// Keeps a paddle's bid, which the next step replaces.
    pub(super) fn keep_earlier_bid(&mut self, number: u32, paddle: u32) {
        let (lot, replaced_at) = (self.lot(number), self.step + 1);
        if lot.live.has_repair_rules
            && !self.is_over()
            && let Some(&offer) = lot.offers.get(&paddle)
        {
            self.change_earlier_bids(number, |bids| {
                if bids.len() >= EARLIER_BIDS_MAX {
                    bids.pop_front();
                }
                bids.push_back(EarlierBid {
                    paddle,
                    offer,
                    replaced_at,
                });
            });
        }
    }

    /// Removes and returns a paddle's latest replaced bid, capped at `maximum`.
    fn take_earlier_bid(&mut self, number: u32, paddle: u32, maximum: i64) -> Option<(u32, Offer)> {
        self.change_earlier_bids(number, |bids| {
            bids.retain(|bid| bid.paddle != paddle || bid.offer.minimum <= maximum);
            let offer = bids
                .remove(bids.iter().rposition(|bid| bid.paddle == paddle)?)?
                .offer;
            Some((
                paddle,
                Offer {
                    maximum: offer.maximum.min(maximum),
                    ..offer
                },
            ))
        })
    }

    /// Withdraws a paddle's latest bid, or all of its bids.
    pub(super) fn withdraw_live_bid(&mut self, number: u32, paddle: u32, withdraws_all: bool) {
        let lot = self.lot(number);
        let Some((&withdrawn, lead)) = lot.offers.get(&paddle).zip(lot.lead) else {
            return;
        };
        // Selling the lot has moved the last unidentified floor bid to its buyer's paddle.
        let floor = self
            .room_paddle
            .filter(|floor| !lot.offers.contains_key(floor));
        if withdraws_all {
            self.change_earlier_bids(number, |bids| bids.retain(|bid| bid.paddle != paddle));
        }
        let own = self.take_earlier_bid(number, paddle, withdrawn.maximum);
        let floor_bid = floor.and_then(|floor| self.take_earlier_bid(number, floor, lead.price));
        self.withdraw_timed(number, paddle, own.into_iter().chain(floor_bid));
        self.change_lot(number, |lot| {
            lot.lead = lot.cheaper_lead_before(withdrawn.step).or(lot.lead);
            lot.live.prices.start.take_if(|_| lot.lead.is_none());
            lot.void_steps(withdrawn.step, |past| past.step == withdrawn.step);
        });
    }

    /// Takes the winning bid from a lot's previous buyer, who keeps the bid that they had before.
    pub(super) fn remove_winning_bid(&mut self, number: u32, lead: Lead) {
        let earlier = self.take_earlier_bid(number, lead.paddle, lead.price);
        let offers = &mut self.lot_mut(number).offers;
        offers.remove(&lead.paddle);
        offers.extend(earlier);
    }

    /// Updates a lot's history after an undo has restored its state from before the step `first`.
    pub(super) fn rewind_history(&mut self, number: u32, first: u64) {
        self.change_earlier_bids(number, |bids| bids.retain(|bid| bid.replaced_at < first));
        let is_void = |past: &PastStep| {
            matches!(
                past.event,
                LotEvent::Bid | LotEvent::AskChanged | LotEvent::Ended
            )
        };
        self.lot_mut(number).void_steps(first, is_void);
    }
}
