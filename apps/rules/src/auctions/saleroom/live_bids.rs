//! Floor, phone and online bids on a called lot. They compete with absentee maximums by the rules of timed lots.

use super::checks::{amount, invalid, require};
use super::ledger::BidKind;
use super::lot_state::Offer;
use super::messages::{
    BID_MINOR_MAX, Change, Channel, LateBid, LiveBidOutcome, LiveBidRecorded, LiveBidResult,
    LivePhase, LotEvent, LotState, PaddleKind, ReceivedBid, Rejection,
};
use super::state::Sale;
use crate::ids::UserId;
use crate::messages::Context;

impl Sale {
    pub(super) fn bid_live(
        &mut self,
        context: Context,
        user: UserId,
        ReceivedBid { sent, received_at }: ReceivedBid,
    ) -> Result<LiveBidResult, Rejection> {
        let (number, lot) = (sent.lot, self.find_lot(sent.lot)?);
        require(lot.is_live(), "lot", "it is no live lot: use bid_on_lot")?;
        let maximum = amount(
            "amount",
            (sent.amount, self.terms.currency),
            1..=BID_MINOR_MAX,
        )?;
        require(
            sent.step <= self.step,
            "step",
            "a step that the sale has reached",
        )?;
        let paddle = self.paddle_for(user, number)?;
        let (ask, found_step) = (self.minimum_bid(lot), lot.step);
        let outcome = match lot.live.phase {
            _ if self.is_cancelled => LiveBidOutcome::NotOpen,
            LivePhase::Waiting | LivePhase::Closed => LiveBidOutcome::NotOpen,
            LivePhase::Paused => LiveBidOutcome::Paused,
            _ if maximum < ask => LiveBidOutcome::BelowAsk,
            _ => match self.check_live_bid(number, paddle, ask) {
                Ok(()) => LiveBidOutcome::Accepted,
                Err(Rejection::LeadingAlready {}) => LiveBidOutcome::LeadingAlready,
                Err(Rejection::OverLimit { .. }) => LiveBidOutcome::OverLimit,
                Err(rejection) => return Err(rejection),
            },
        };
        context.emit(Change::LiveBid(LiveBidRecorded {
            sale_id: self.sale_id,
            lot: number,
            paddle,
            amount: sent.amount,
            received_at,
            seen_step: sent.step,
            found_step,
            outcome,
        }));
        let mut receipt = None;
        if outcome == LiveBidOutcome::Accepted {
            self.place_live_bid(context, number, (paddle, Channel::Online), ask);
            receipt = sent.receipt.then(|| self.latest_receipt(number)).flatten();
        } else if let Some(ring) = self.ring_that_just_closed(number)
            && maximum >= ask
            && self.check_live_bid(number, paddle, ask).is_ok()
        {
            let late = LateBid {
                lot: number,
                paddle,
                amount: self.money(ask),
                after_ms: received_at
                    .0
                    .as_millis()
                    .saturating_sub(self.lot(number).ends_at.as_millis()),
            };
            self.show_late_bid(context, ring, late);
        }
        let now = self.lot_now(number);
        Ok(LiveBidResult {
            outcome,
            is_leading: now.leader == Some(paddle),
            now,
            receipt,
        })
    }

    /// The ring whose latest hammer fell on this lot, while the sale goes on.
    fn ring_that_just_closed(&self, number: u32) -> Option<u32> {
        let lot = self.lot(number);
        let is_closed = matches!(lot.state, LotState::Sold | LotState::Passed)
            && !self.is_over()
            && !self.is_cancelled;
        let is_latest = |ring: &u32| {
            self.rings
                .get(ring)
                .is_some_and(|ring| ring.last_closed.unwrap_or(ring.lot) == number)
        };
        lot.ring().filter(|ring| is_closed && is_latest(ring))
    }

    /// Enters a bid for the clerk, who may take any amount above the price.
    pub(super) fn enter_bid(
        &mut self,
        context: Context,
        number: u32,
        (paddle, channel): (Option<u32>, Channel),
        minor: Option<i64>,
    ) -> Result<(), Rejection> {
        let lot = self.lot(number);
        let minor = minor.unwrap_or_else(|| self.minimum_bid(lot));
        self.check_above_price(number, minor)?;
        let paddle = match paddle {
            Some(paddle) => {
                self.check_typed_paddle(number, paddle)?;
                self.check_live_bid(number, paddle, minor)?;
                paddle
            }
            None if channel == Channel::Floor => self.room_paddle(context),
            None => return invalid("paddle", "a phone bid needs it"),
        };
        self.place_live_bid(context, number, (paddle, channel), minor);
        Ok(())
    }

    pub(super) fn check_above_price(&self, number: u32, minor: i64) -> Result<(), Rejection> {
        let is_above = self.lot(number).lead.is_none_or(|lead| lead.price < minor);
        require(is_above, "amount", "above the current price")?;
        require(
            minor <= BID_MINOR_MAX,
            "amount",
            "the ask exceeds the highest possible bid",
        )
    }

    /// Checks a paddle number that the clerk has typed.
    pub(super) fn check_typed_paddle(&self, number: u32, paddle: u32) -> Result<(), Rejection> {
        self.check_not_erased(paddle)?;
        let bidder = self.find_bidder(paddle)?;
        require(
            bidder.kind != PaddleKind::Room,
            "paddle",
            "the number of a bidder",
        )?;
        match self.paddle_for(bidder.user, number) {
            Err(Rejection::PaddleNeeded {}) => invalid(
                "paddle",
                "its deposit is missing, or it has an unpaid invoice",
            ),
            Err(Rejection::OwnLot {}) => invalid("paddle", "its holder sells this lot"),
            checked => checked.map(drop),
        }
    }

    pub(super) fn check_limit(
        &self,
        number: u32,
        paddle: u32,
        minor: i64,
    ) -> Result<(), Rejection> {
        let room = self.available_limit(paddle, self.lot(number));
        match minor <= room {
            true => Ok(()),
            false => Err(Rejection::OverLimit {
                room: self.money(room),
            }),
        }
    }

    fn check_live_bid(&self, number: u32, paddle: u32, minor: i64) -> Result<(), Rejection> {
        let lot = self.lot(number);
        // Below the reserve, a leader without competition can buy the lot only by raising their own bid.
        if lot
            .lead
            .is_some_and(|lead| lead.paddle == paddle && lead.price >= lot.reserve())
        {
            return Err(Rejection::LeadingAlready {});
        }
        self.check_limit(number, paddle, minor)
    }

    fn place_live_bid(
        &mut self,
        context: Context,
        number: u32,
        (paddle, channel): (u32, Channel),
        minor: i64,
    ) {
        self.save_checkpoint(number, Some(paddle));
        let lot = self.lot(number);
        let leading = |paddle| {
            lot.offers
                .get(&paddle)
                .filter(|_| lot.leader() == Some(paddle))
        };
        // The other bidders are watching, so only an absentee is notified.
        let absentee = lot.leader().filter(|paddle| {
            leading(*paddle).is_some_and(|offer| offer.channel == Channel::Absentee)
        });
        let offer = Offer {
            minimum: minor,
            maximum: leading(paddle).map_or(minor, |own| own.maximum.max(minor)),
            step: self.step + 1,
            channel,
            ..Offer::default()
        };
        let lot = self.lot_mut(number);
        if minor < lot.start() {
            lot.live.prices.start = Some(minor);
        }
        lot.bids += 1;
        self.bid_against_leader(number, paddle, offer);
        self.count_offer(number, paddle);
        self.add_step(context, number, LotEvent::Bid, Some(paddle));
        self.notify_outbid(context, number, absentee);
        let kind = BidKind::of_live_bid(channel);
        self.record_bid(context, number, (paddle, kind, minor), true);
    }
}
