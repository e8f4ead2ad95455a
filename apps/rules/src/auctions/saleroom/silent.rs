//! Silent lots: a paddle has one bid, which it raises or deletes; the highest leads, the earlier of equals.
//!
//! Each bid uses its limit, since any may lead once others are deleted.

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
        let (ask, room) = (
            own.map_or(self.minimum_bid(lot), |own| own.most + 1),
            self.available_limit(paddle, lot),
        );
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

    /// Gives a paddle a bid that counts for more than its last: its own part and the promoter's.
    pub(super) fn raise_silent(&mut self, number: u32, paddle: u32, (most, gift): (i64, i64)) {
        let offer = Offer {
            least: most,
            most,
            step: self.step + 1,
            gift,
            is_revocable: false,
            outbid: None,
            channel: Channel::Absentee,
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
        let Some(gone) = lot.offers.remove(&paddle) else {
            return;
        };
        if lot.leader() == Some(paddle) {
            lot.lead = lot
                .best(|_, _| true)
                .map(|(paddle, offer)| lead_by(paddle, offer));
        }
        self.bidder_mut(paddle).used -= gone.most;
        self.bidder_mut(PROMOTER).used -= gone.gift;
    }
}
