//! Silent lots: a paddle has one bid, which it raises or deletes; the highest leads, and the earlier one wins a tie.
//!
//! Every bid counts against its paddle's limit, since any may lead once others are deleted.

use super::messages::{Channel, PriceReason, Rejection};
use super::state::{Lead, Offer, PROMOTER, Sale};

fn lead_by(paddle: u32, offer: Offer) -> Lead {
    let why = match offer.gift {
        0 => PriceReason::Bid,
        _ => PriceReason::Doubled,
    };
    Lead {
        paddle,
        price: offer.most + offer.gift,
        why,
    }
}

impl Sale {
    pub(super) fn bid_silently(
        &mut self,
        number: u32,
        paddle: u32,
        most: i64,
    ) -> Result<(), Rejection> {
        let lot = self.lot(number);
        let own = lot.offers.get(&paddle);
        let ask = own.map_or(self.minimum_bid(lot), |own| own.most + 1);
        let room = self.available_limit(paddle, lot);
        if most < ask {
            return Err(Rejection::BelowAsk {
                ask: self.money(ask),
            });
        }
        if most > room {
            return Err(Rejection::OverLimit {
                room: self.money(room),
            });
        }
        self.raise_silent(number, paddle, (most, own.map_or(0, |own| own.gift)));
        Ok(())
    }

    /// Replaces a paddle's bid with a higher one. `most` is the bidder's amount, and `gift` is the promotion.
    pub(super) fn raise_silent(&mut self, number: u32, paddle: u32, (most, gift): (i64, i64)) {
        let offer = Offer {
            least: most,
            most,
            step: self.step + 1,
            gift,
            channel: Channel::Absentee,
            ..Offer::default()
        };
        let lot = self.lot_mut(number);
        if lot.lead.is_none_or(|lead| lead.price < most + gift) {
            lot.lead = Some(lead_by(paddle, offer));
        }
        let before = lot.replace_offer(paddle, offer);
        self.bidder_mut(paddle).used += most - before.map_or(0, |before| before.most);
        self.bidder_mut(PROMOTER).used += gift - before.map_or(0, |before| before.gift);
    }

    pub(super) fn delete_silent(&mut self, number: u32, paddle: u32) {
        let lot = self.lot_mut(number);
        let Some(removed) = lot.offers.remove(&paddle) else {
            return;
        };
        if lot.leader() == Some(paddle) {
            lot.lead = lot
                .best(|_, _| true)
                .map(|(paddle, offer)| lead_by(paddle, offer));
        }
        self.bidder_mut(paddle).used -= removed.most;
        self.bidder_mut(PROMOTER).used -= removed.gift;
    }
}
