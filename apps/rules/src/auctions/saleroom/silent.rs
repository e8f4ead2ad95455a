//! Silent lots: a paddle has one bid, which it raises or deletes; the highest leads, and the earlier one wins a tie.
//!
//! Every bid counts against its paddle's limit, since any may lead once others are deleted.

use super::lot_state::{Lead, Offer, PROMOTER};
use super::messages::{Channel, PriceReason, Rejection};
use super::state::Sale;

fn lead_by(paddle: u32, offer: Offer) -> Lead {
    let why = match offer.promotion {
        0 => PriceReason::Bid,
        _ => PriceReason::Doubled,
    };
    Lead {
        paddle,
        price: offer.maximum + offer.promotion,
        why,
    }
}

impl Sale {
    pub(super) fn bid_silently(
        &mut self,
        number: u32,
        paddle: u32,
        maximum: i64,
    ) -> Result<(), Rejection> {
        let lot = self.lot(number);
        let own = lot.offers.get(&paddle);
        let ask = own.map_or(self.minimum_bid(lot), |own| own.maximum + 1);
        let room = self.available_limit(paddle, lot);
        if maximum < ask {
            return Err(Rejection::BelowAsk {
                ask: self.money(ask),
            });
        }
        if maximum > room {
            return Err(Rejection::OverLimit {
                room: self.money(room),
            });
        }
        self.raise_silent(
            number,
            paddle,
            (maximum, own.map_or(0, |own| own.promotion)),
        );
        Ok(())
    }

    /// Replaces a paddle's bid with a higher one.
    pub(super) fn raise_silent(
        &mut self,
        number: u32,
        paddle: u32,
        (maximum, promotion): (i64, i64),
    ) {
        let offer = Offer {
            minimum: maximum,
            maximum,
            step: self.step + 1,
            promotion,
            channel: Channel::Absentee,
            ..Offer::default()
        };
        let lot = self.lot_mut(number);
        if lot.lead.is_none_or(|lead| lead.price < maximum + promotion) {
            lot.lead = Some(lead_by(paddle, offer));
        }
        let before = lot.replace_offer(paddle, offer);
        self.bidder_mut(paddle).used += maximum - before.map_or(0, |before| before.maximum);
        self.bidder_mut(PROMOTER).used += promotion - before.map_or(0, |before| before.promotion);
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
        self.bidder_mut(paddle).used -= removed.maximum;
        self.bidder_mut(PROMOTER).used -= removed.promotion;
    }
}
