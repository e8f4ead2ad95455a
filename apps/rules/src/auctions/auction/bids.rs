//! Accepts and withdraws bids, and extends an auction after a late bid.

use std::collections::BTreeMap;

use grid_core::Timestamp;

use super::messages::{BIDS_MAX, Change, Outcome, Rejection, Reply, Status, WithdrawalPolicy};
use super::space::AuctionDomain;
use super::state::{Auction, Bid, auction_mut};
use crate::ids::{Actor, AuctionId, BidId, UserId};
use crate::messages::Context;
use crate::money::AMOUNT_MINOR_MAX;

/// The most auctions of one partition that a rejected erasure names.
const TITLES_MAX: usize = 20;

impl Auction {
    /// Validates a bid. The checks run in this order: the auction is open, the bidder is neither the host nor the
    /// leader, the amount reaches the minimum, and the bid limit is not reached.
    fn check_bid(&self, bidder: UserId, amount: i64) -> Result<(), Rejection> {
        if self.status != Status::Open {
            return Err(Rejection::NotOpen {
                status: self.status,
            });
        }
        if bidder == self.host {
            return Err(Rejection::HostMayNotBid);
        }
        let leader = self.leading_bid().and_then(|bid| self.bidder(bid.alias));
        if leader == Some(bidder) {
            return Err(Rejection::OwnBidLeads);
        }
        if amount > AMOUNT_MINOR_MAX {
            return Err(Rejection::Invalid("amount: too large".to_owned()));
        }
        let minimum = self.minimum_next();
        if amount < minimum {
            return Err(Rejection::BidTooLow { minimum });
        }
        if self.bids.len() >= BIDS_MAX {
            return Err(Rejection::TooManyBids);
        }
        Ok(())
    }

    /// The new end, if a bid accepted at `now` extends the auction.
    fn extended_end(&self, now: Timestamp) -> Option<Timestamp> {
        let soft_close = self.terms.soft_close?;
        let is_late = self.end_time.millis_since(now) < soft_close.window_ms;
        let end_time = now + soft_close.extend_ms;
        (is_late && self.extensions < soft_close.max_extensions && end_time > self.end_time)
            .then_some(end_time)
    }
}

impl AuctionDomain {
    /// The titles of the auctions that a user can still win, and of those won that `awaits_invoice`, given their end.
    pub(crate) fn titles_binding(
        &self,
        user: UserId,
        awaits_invoice: impl Fn(AuctionId, Timestamp) -> bool,
    ) -> impl Iterator<Item = String> {
        let binding = |(auction_id, position): (AuctionId, u32)| {
            let auction = self.auction(auction_id)?;
            let leads = auction.leader == Some(position);
            let is_binding = match auction.outcome {
                Some(Outcome::Sold { .. }) => leads && awaits_invoice(auction_id, auction.end_time),
                _ if !auction.is_unfinished() => false,
                _ if auction.terms.withdrawal == WithdrawalPolicy::Forbidden => leads,
                // It leads again if the higher bids are withdrawn.
                _ => !auction.bids.get(position as usize)?.withdrawn,
            };
            is_binding.then_some((auction_id, &auction.terms.title))
        };
        let bids = self.index.by_bidder.newest(user, usize::MAX);
        let titles: BTreeMap<_, _> = bids.filter_map(binding).collect();
        titles.into_values().take(TITLES_MAX).cloned()
    }

    pub(super) fn place_bid(
        &mut self,
        context: Context,
        auction_id: AuctionId,
        bidder: UserId,
        amount: i64,
    ) -> Result<Reply, Rejection> {
        let now = context.now();
        self.auction(auction_id)
            .ok_or(Rejection::AuctionNotFound)?
            .check_bid(bidder, amount)?;
        let auction = auction_mut(&mut self.slots, auction_id);

        let bid_id = BidId(context.mint_id());
        let alias = *self
            .index
            .aliases
            .get_or_insert_with((auction_id, bidder), || {
                auction.bidders.push(bidder);
                auction.bidders.len() as u32
            });
        let position = auction.bids.len() as u32;
        auction.bids.push(Bid {
            bid_id,
            alias,
            amount,
            at: now,
            withdrawn: false,
        });
        auction.active_bids += 1;
        auction.leader = Some(position);
        self.index
            .add_bid(auction_id, position, bid_id, bidder, now);

        let minimum_next = auction.minimum_next();
        context.emit(Change::BidPlaced {
            auction_id,
            bid_id,
            bidder,
            alias,
            amount,
            minimum_next,
            bids: auction.active_bids,
            reserve_met: auction.reserve_met(),
        });
        let extended_end = auction.extended_end(now);
        let end_time = extended_end.unwrap_or(auction.end_time);
        if extended_end.is_some() {
            auction.extensions += 1;
            self.move_end(context, auction_id, end_time);
        }
        Ok(Reply::BidPlaced {
            bid_id,
            amount,
            rank: 1,
            minimum_next,
            end_time,
        })
    }

    /// Withdraws the bidder's own bid. A withdrawn bid is never revived, and the extensions that it caused remain.
    pub(super) fn withdraw_bid(
        &mut self,
        context: Context,
        auction_id: AuctionId,
        bid_id: BidId,
        by: Actor,
    ) -> Result<Reply, Rejection> {
        let auction = self.auction(auction_id).ok_or(Rejection::AuctionNotFound)?;
        if auction.terms.withdrawal == WithdrawalPolicy::Forbidden {
            return Err(Rejection::WithdrawalForbidden);
        }
        if auction.status != Status::Open {
            return Err(Rejection::NotOpen {
                status: auction.status,
            });
        }
        let open_bids = self.index.withdrawable.get(&auction_id);
        let position = open_bids.and_then(|open_bids| open_bids.position_of.get(&bid_id).copied());
        let position = position.ok_or(Rejection::BidNotFound)?;
        let Some(&Bid { alias, .. }) = auction.bids.get(position as usize) else {
            let bids = auction.bids.len();
            let seen = format!("bid {bid_id} is at place {position} of {bids}");
            return Err(Rejection::Damaged { seen });
        };
        // A manager acts for hosts, never for a bidder.
        if auction.bidder(alias) != Some(by.user) {
            return Err(Rejection::Forbidden);
        }

        self.index.withdraw_bid(auction_id, position, bid_id);
        let open_bids = self.index.withdrawable.get(&auction_id);
        let leader = open_bids.and_then(|open_bids| open_bids.positions.last().copied());
        let auction = auction_mut(&mut self.slots, auction_id);
        if let Some(bid) = auction.bids.get_mut(position as usize) {
            bid.withdrawn = true;
        }
        auction.active_bids -= 1;
        auction.leader = leader;
        context.emit(Change::BidWithdrawn {
            auction_id,
            bid_id,
            bidder: by.user,
            alias,
            current_price: auction.current_price(),
            minimum_next: auction.minimum_next(),
            bids: auction.active_bids,
        });
        Ok(Reply::BidWithdrawn)
    }
}
