//! Indexes over all auctions of a partition. They are not in snapshots: a restore rebuilds them, and the invariant
//! check compares them with a recount.

use std::collections::BTreeSet;

use grid_core::{FixedHashMap, ShardedMap, Timestamp};

use super::bidder_index::{BidderIndex, LaterBids};
use super::messages::{Status, WithdrawalPolicy};
use super::state::Auction;
use crate::common::deadlines::Deadlines;
use crate::common::signatures::{SearchTerm, SignatureFile};
use crate::ids::{AuctionId, BidId, ItemId, UserId};

#[derive(Debug, Default)]
pub(super) struct AuctionIndex {
    /// All auctions, for lists in the order of ids, by status, category and title.
    pub(super) listed: SignatureFile<AuctionId>,
    /// The next deadline of every unfinished auction.
    pub(super) deadlines: Deadlines<AuctionId>,
    /// The unfinished auction of an item.
    pub(super) unfinished: FixedHashMap<ItemId, AuctionId>,
    /// Each bidder's public number in an auction, from 1.
    pub(super) aliases: ShardedMap<(AuctionId, UserId), u32>,
    pub(super) by_bidder: BidderIndex,
    /// Only for unfinished auctions whose bids may be withdrawn.
    pub(super) withdrawable: FixedHashMap<AuctionId, WithdrawableBids>,
    /// Accepted bids of all auctions, withdrawn ones included.
    pub(super) bids: u64,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct WithdrawableBids {
    pub(super) positions: BTreeSet<u32>,
    pub(super) position_of: ShardedMap<BidId, u32>,
}

impl AuctionIndex {
    /// Adds an auction with all its bids.
    pub(super) fn add(&mut self, auction_id: AuctionId, auction: &Auction) {
        self.add_prepared(auction_id, auction, LaterBids::of(auction));
    }

    pub(super) fn add_prepared(
        &mut self,
        auction_id: AuctionId,
        auction: &Auction,
        later: LaterBids,
    ) {
        let terms = &auction.terms;
        let marks = [
            Self::mark_of(auction.status),
            SearchTerm::word(&terms.category),
        ];
        let title = SearchTerm::of_text(&terms.title);
        self.listed.add(auction_id, marks.into_iter().chain(title));
        for (alias, bidder) in (1..).zip(auction.bidders.iter()) {
            self.aliases.insert((auction_id, *bidder), alias);
        }
        if let Some(deadline) = auction.deadline() {
            self.deadlines.insert((deadline, auction_id));
            self.unfinished.insert(auction.item_id, auction_id);
            if auction.terms.withdrawal == WithdrawalPolicy::WhileOpen {
                self.withdrawable.entry(auction_id).or_default();
            }
        }
        self.bids += auction.bids.len() as u64;
        self.by_bidder.add_auction(auction_id, auction, later);
        if let Some(open_bids) = self.withdrawable.get_mut(&auction_id) {
            for (position, bid) in (0..)
                .zip(auction.bids.iter())
                .filter(|(_, bid)| !bid.withdrawn)
            {
                open_bids.positions.insert(position);
                open_bids.position_of.insert(bid.bid_id, position);
            }
        }
    }

    /// Removes an auction that has ended, with all its bids.
    pub(super) fn remove(&mut self, auction_id: AuctionId, auction: &Auction) {
        self.listed.remove(auction_id);
        for bidder in auction.bidders.iter() {
            self.aliases.remove(&(auction_id, *bidder));
        }
        self.bids -= auction.bids.len() as u64;
        self.by_bidder.remove_auction(auction_id, auction);
    }

    /// The search mark of a status.
    pub(super) fn mark_of(status: Status) -> SearchTerm {
        SearchTerm::State(status as u8)
    }

    pub(super) fn add_bid(
        &mut self,
        auction_id: AuctionId,
        position: u32,
        bid_id: BidId,
        bidder: UserId,
        at: Timestamp,
    ) {
        self.bids += 1;
        self.by_bidder.add_bid(bidder, at, auction_id, position);
        if let Some(open_bids) = self.withdrawable.get_mut(&auction_id) {
            open_bids.positions.insert(position);
            open_bids.position_of.insert(bid_id, position);
        }
    }

    pub(super) fn withdraw_bid(&mut self, auction_id: AuctionId, position: u32, bid_id: BidId) {
        if let Some(open_bids) = self.withdrawable.get_mut(&auction_id) {
            open_bids.positions.remove(&position);
            open_bids.position_of.remove(&bid_id);
        }
    }

    pub(super) fn reschedule(
        &mut self,
        auction_id: AuctionId,
        from: Option<Timestamp>,
        to: Option<Timestamp>,
    ) {
        if let Some(from) = from {
            self.deadlines.remove(&(from, auction_id));
        }
        if let Some(to) = to {
            self.deadlines.insert((to, auction_id));
        }
    }

    /// Drops the indexes that only an unfinished auction needs.
    pub(super) fn finish(&mut self, auction_id: AuctionId, item_id: ItemId) {
        self.unfinished.remove(&item_id);
        self.withdrawable.remove(&auction_id);
    }
}
