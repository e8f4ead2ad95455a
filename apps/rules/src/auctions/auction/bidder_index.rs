//! Finds a bidder's bids in all auctions of a partition, newest first.
//!
//! An auction's first bids are in one tree that all auctions share. Its later bids are in a tree of its own, so archiving
//! or restoring a large auction moves that tree as a whole.
//!
//! New bids wait in a buffer and enter the shared tree in sorted batches, which misses the processor's cache far less often.

use std::collections::{BTreeMap, BTreeSet};

use grid_core::Timestamp;
use uuid::Uuid;

use super::state::Auction;
use crate::ids::{AuctionId, UserId};

/// How many bids of an auction are in the shared tree. A query looks at each auction that has more.
pub const SHARED_BIDS_MAX: usize = 20_000;

/// The size of a batch. A query scans the whole buffer.
pub const BUFFERED_BIDS_MAX: usize = 1_024;

/// The last part is the bid's position in its auction.
type BidKey = (UserId, Timestamp, AuctionId, u32);

#[derive(Debug, Default)]
pub struct BidderIndex {
    shared: BTreeSet<BidKey>,
    pub buffered: Vec<BidKey>,
    later: BTreeMap<AuctionId, LaterBids>,
}

impl PartialEq for BidderIndex {
    fn eq(&self, other: &Self) -> bool {
        let all =
            |index: &Self| BTreeSet::from_iter(index.shared.iter().chain(&index.buffered).copied());
        self.later == other.later && all(self) == all(other)
    }
}

/// The bids of one auction beyond [`SHARED_BIDS_MAX`].
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct LaterBids(BTreeSet<(UserId, Timestamp, u32)>);

impl LaterBids {
    pub(super) fn of(auction: &Auction) -> Self {
        Self(bids(auction).skip(SHARED_BIDS_MAX).collect())
    }
}

fn bids(auction: &Auction) -> impl Iterator<Item = (UserId, Timestamp, u32)> {
    let bids = (0..).zip(auction.bids.iter());
    bids.filter_map(|(position, bid)| Some((auction.bidder(bid.alias)?, bid.at, position)))
}

impl BidderIndex {
    pub(super) fn add_auction(
        &mut self,
        auction_id: AuctionId,
        auction: &Auction,
        later: LaterBids,
    ) {
        for (bidder, at, position) in bids(auction).take(SHARED_BIDS_MAX) {
            self.shared.insert((bidder, at, auction_id, position));
        }
        if !later.0.is_empty() {
            self.later.insert(auction_id, later);
        }
    }

    fn flush(&mut self) {
        self.buffered
            .sort_unstable_by_key(|(bidder, ..)| bidder.0.as_u64_pair().0);
        self.shared.extend(self.buffered.drain(..));
    }

    pub(super) fn remove_auction(&mut self, auction_id: AuctionId, auction: &Auction) {
        self.flush();
        for (bidder, at, position) in bids(auction).take(SHARED_BIDS_MAX) {
            self.shared.remove(&(bidder, at, auction_id, position));
        }
        self.later.remove(&auction_id);
    }

    pub fn add_bid(&mut self, bidder: UserId, at: Timestamp, auction_id: AuctionId, position: u32) {
        if (position as usize) < SHARED_BIDS_MAX {
            self.buffered.push((bidder, at, auction_id, position));
            if self.buffered.len() >= BUFFERED_BIDS_MAX {
                self.flush();
            }
        } else {
            self.later
                .entry(auction_id)
                .or_default()
                .0
                .insert((bidder, at, position));
        }
    }

    /// The auction and the position of each of the bidder's `limit` newest bids.
    pub fn newest(&self, bidder: UserId, limit: usize) -> impl Iterator<Item = (AuctionId, u32)> {
        let (earliest, latest) = (Timestamp::ZERO, Timestamp::from_millis(u64::MAX));
        let first = (bidder, earliest, AuctionId(Uuid::nil()), 0);
        let last = (bidder, latest, AuctionId(Uuid::max()), u32::MAX);
        let shared = self.shared.range(first..=last).rev().take(limit);
        let mut found: Vec<_> = shared
            .chain(self.buffered.iter().filter(|bid| bid.0 == bidder))
            .map(|(_, at, auction_id, position)| (*at, *auction_id, *position))
            .collect();
        for (auction_id, LaterBids(later)) in &self.later {
            let own = later.range((bidder, earliest, 0)..=(bidder, latest, u32::MAX));
            found.extend(
                own.rev()
                    .take(limit)
                    .map(|(_, at, position)| (*at, *auction_id, *position)),
            );
        }
        found.sort_unstable();
        let newest = found.into_iter().rev().take(limit);
        newest.map(|(_, auction_id, position)| (auction_id, position))
    }
}
