//! Removes an ended auction from the space for archiving, and restores it: see [`crate::archive::ended`].

use std::sync::Arc;

use grid_core::{Slot, Timestamp};
use serde::{Deserialize, Serialize};

use super::bidder_index::LaterBids;
use super::space::AuctionDomain;
use super::state::{Auction, Item};
use crate::common::slots::remove_and_free;
use crate::ids::{AuctionId, ItemId, UserId};

/// An auction with its bids, and a copy of its item, which may also stay in memory.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Packed {
    item: Arc<Item>,
    auction: Arc<Auction>,
}

/// A [`Packed`] with the part of the bidders' index that can be built beforehand.
#[derive(Debug)]
pub(crate) struct Indexed(Packed, LaterBids);

impl Packed {
    pub(crate) fn indexed(self) -> Indexed {
        let later = LaterBids::of(&self.auction);
        Indexed(self, later)
    }

    /// Whether both are the same state. A write copies a shared value, so comparing pointers is enough.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.item, &other.item) && Arc::ptr_eq(&self.auction, &other.auction)
    }

    pub(crate) fn has_ended(&self) -> bool {
        !self.auction.is_unfinished()
    }

    pub(crate) fn bidders(&self) -> impl Iterator<Item = UserId> {
        self.auction.bidders.iter().copied()
    }
}

impl AuctionDomain {
    /// The auctions of a slot that are over and were planned to end by `cutoff`. The time of an early close is not stored.
    pub(crate) fn ended_in(
        &self,
        slot: Slot,
        cutoff: Timestamp,
    ) -> impl Iterator<Item = AuctionId> {
        let stored = self.slots.get(slot).into_iter();
        stored
            .flat_map(|slot| &slot.auctions)
            .filter(move |(_, auction)| !auction.is_unfinished() && auction.end_time <= cutoff)
            .map(|(auction_id, _)| *auction_id)
    }

    pub(crate) fn pack(&self, auction_id: AuctionId) -> Option<Packed> {
        let slot = self.slots.get(Slot::of(auction_id.0))?;
        let auction = Arc::clone(slot.auctions.get(&auction_id)?);
        let item = Arc::clone(slot.items.get(&auction.item_id)?);
        Some(Packed { item, auction })
    }

    /// Removes an ended auction. Also removes and returns its item, unless another auction in memory has that item.
    pub(crate) fn take_out(&mut self, auction_id: AuctionId) -> Option<ItemId> {
        let slot = self.slots.get_mut(Slot::of(auction_id.0));
        let auction = remove_and_free(&mut slot.auctions, &auction_id)?;
        self.index.remove(auction_id, &auction);
        let item_id = auction.item_id;
        if slot.auctions.values().any(|other| other.item_id == item_id) {
            return None;
        }
        slot.items.remove(&item_id);
        if slot.auctions.is_empty() && slot.items.is_empty() {
            self.slots.clear(Slot::of(auction_id.0));
        }
        Some(item_id)
    }

    /// Restores an auction and its item, and returns the item's ID.
    pub(crate) fn put_back(&mut self, auction_id: AuctionId, indexed: Indexed) -> ItemId {
        let Indexed(Packed { item, auction }, later) = indexed;
        let item_id = auction.item_id;
        self.index.add_prepared(auction_id, &auction, later);
        let slot = self.slots.get_mut(Slot::of(auction_id.0));
        slot.items.entry(item_id).or_insert(item);
        slot.auctions.insert(auction_id, auction);
        item_id
    }
}
