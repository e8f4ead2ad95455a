//! The rising price of a timed or live lot. The highest maximum leads at the lowest sufficient price, and the earlier one wins a tie.

use super::lot_state::{Lead, Lot, Offer};
use super::messages::{Channel, PriceReason, Rejection};
use super::state::Sale;

/// A paddle that may lead.
#[derive(Clone, Copy)]
struct Contender {
    paddle: u32,
    /// See [`Offer::minimum`].
    minimum: i64,
    /// Its maximum, capped by the available part of its limit.
    reach: i64,
}

impl Sale {
    /// The current leader, whose reach is at least the price even if their limit has shrunk.
    fn incumbent(&self, lot: &Lot) -> Option<Contender> {
        let Lead { paddle, price, .. } = lot.lead?;
        let offer = lot.offers.get(&paddle)?;
        let reach = offer
            .maximum
            .min(self.available_limit(paddle, lot))
            .max(price);
        Some(Contender {
            paddle,
            minimum: offer.minimum,
            reach,
        })
    }

    /// The leader's price, given the reach of the next best bid.
    fn lead_of(&self, lot: &Lot, leader: Contender, next: Option<i64>) -> Lead {
        let (mut price, mut why) = match next {
            None => (lot.start(), PriceReason::Start),
            Some(next) if next >= leader.reach => (leader.reach, PriceReason::Earlier),
            Some(next) => {
                let above = self.proxy_bid_over(lot, next);
                (above.min(leader.reach), PriceReason::AboveNext)
            }
        };
        if leader.minimum >= price && why != PriceReason::Earlier {
            (price, why) = (leader.minimum, PriceReason::Bid);
        }
        let reserve = lot.reserve();
        if price < reserve && reserve <= leader.reach {
            (price, why) = (reserve, PriceReason::Reserve);
        }
        Lead {
            paddle: leader.paddle,
            price,
            why,
        }
    }

    /// Accepts a bid, and returns whether it may be published.
    pub(super) fn bid_timed(
        &mut self,
        number: u32,
        paddle: u32,
        maximum: i64,
        is_plain: bool,
    ) -> Result<bool, Rejection> {
        let lot = self.lot(number);
        if let Some(lead) = lot.lead.filter(|lead| lead.paddle == paddle) {
            return match is_plain {
                true => Err(Rejection::LeadingAlready {}),
                false => self.change_maximum(number, lead, maximum),
            };
        }
        let (ask, room) = (self.minimum_bid(lot), self.available_limit(paddle, lot));
        if maximum < ask {
            return Err(Rejection::BelowAsk {
                ask: self.money(ask),
            });
        }
        let minimum = if is_plain { maximum } else { 0 };
        if room < ask.max(minimum) {
            return Err(Rejection::OverLimit {
                room: self.money(room),
            });
        }
        let offer = Offer {
            minimum,
            maximum,
            step: self.step + 1,
            channel: Channel::Absentee,
            ..Offer::default()
        };
        self.bid_against_leader(number, paddle, offer);
        Ok(true)
    }

    /// Places a checked bid against the leader's. On a live lot, it may replace the leader's own bid.
    pub(super) fn bid_against_leader(&mut self, number: u32, paddle: u32, offer: Offer) {
        let lot = self.lot(number);
        let new = Contender {
            paddle,
            minimum: offer.minimum,
            reach: offer.maximum.min(self.available_limit(paddle, lot)),
        };
        let (leader, beaten) = match self
            .incumbent(lot)
            .filter(|incumbent| incumbent.paddle != paddle)
        {
            Some(incumbent) if incumbent.reach >= new.reach => (incumbent, Some(new)),
            incumbent => (new, incumbent),
        };
        let lead = self.lead_of(lot, leader, beaten.map(|beaten| beaten.reach));
        self.keep_earlier_bid(number, paddle);
        self.change_lot(number, |lot| {
            lot.lead = Some(lead);
            lot.replace_offer(paddle, offer);
            if let Some(beaten) = beaten
                && let Some(outbid) = lot.offers.get_mut(&beaten.paddle)
            {
                outbid.maximum = beaten.reach;
            }
        });
    }

    /// Changes the leader's maximum. The price moves only if the maximum now reaches the reserve.
    fn change_maximum(&mut self, number: u32, lead: Lead, maximum: i64) -> Result<bool, Rejection> {
        if maximum < lead.price {
            return Err(Rejection::BelowAsk {
                ask: self.money(lead.price),
            });
        }
        let lot = self.lot(number);
        let reserve = lot.reserve();
        let reaches =
            lead.price < reserve && reserve <= maximum.min(self.available_limit(lead.paddle, lot));
        self.change_lot(number, |lot| {
            lot.offers.entry(lead.paddle).and_modify(|offer| {
                // A higher maximum confirms the bid.
                offer.is_revocable &= maximum <= offer.maximum;
                offer.maximum = maximum;
            });
            if reaches {
                lot.lead = Some(Lead {
                    price: reserve,
                    why: PriceReason::Reserve,
                    ..lead
                });
            }
        });
        Ok(reaches)
    }

    /// Raises the price to a reserve that was lowered to within the leader's reach.
    pub(super) fn bid_up_to_reserve(&mut self, number: u32) {
        let lot = self.lot(number);
        let (price, why) = (lot.reserve(), PriceReason::Reserve);
        if let Some((lead, incumbent)) = lot.lead.zip(self.incumbent(lot))
            && lead.price < price
            && price <= incumbent.reach
        {
            self.change_lot(number, |lot| lot.lead = Some(Lead { price, why, ..lead }));
        }
    }

    /// Withdraws a paddle's bid, and puts back the `restored` ones. The price is recomputed from the remaining bids, and never rises.
    pub(super) fn withdraw_timed(
        &mut self,
        number: u32,
        paddle: u32,
        restored: impl IntoIterator<Item = (u32, Offer)>,
    ) {
        // The copy below must not copy the watchers, of which there may be half a million.
        let watchers = std::mem::take(&mut self.lot_mut(number).watchers);
        let lot = self.lot(number);
        let incumbent = self
            .incumbent(lot)
            .filter(|incumbent| incumbent.paddle != paddle);
        let mut updated = lot.clone();
        updated.offers.remove(&paddle);
        updated.offers.extend(restored);
        let leader = incumbent.or_else(|| {
            // Outbid paddles may have used their limits on other lots since.
            updated.offers.retain(|paddle, offer| {
                offer.maximum = offer.maximum.min(self.available_limit(*paddle, lot));
                offer.maximum >= offer.minimum.max(lot.start())
            });
            let (paddle, offer) = updated.best(|_, _| true)?;
            Some(Contender {
                paddle,
                minimum: offer.minimum,
                reach: offer.maximum,
            })
        });
        let lead = leader.map(|leader| {
            let next = updated.best(|paddle, _| paddle != leader.paddle);
            self.lead_of(lot, leader, next.map(|(_, offer)| offer.maximum))
        });
        let is_cheaper = lead
            .zip(lot.lead)
            .is_some_and(|(new, old)| new.price < old.price);
        if incumbent.is_none() || is_cheaper {
            updated.lead = lead;
        }
        self.change_lot(number, |lot| {
            *lot = Lot {
                watchers,
                ..updated
            }
        });
    }
}
