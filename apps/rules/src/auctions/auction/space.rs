//! The auction space: the state, the dispatch of commands, views and restore.

use std::sync::Arc;

use grid_core::{CodecError, Slot, SlotMap, Timestamp};
use uuid::Uuid;

use super::index::AuctionIndex;
use super::messages::{Command, Rejection, Reply};
use super::state::{Auction, AuctionSlot, Item};
use crate::common::deadlines::scheduled_by;
use crate::common::slots::{SlotState, SlotsView, ids_in};
use crate::common::weight::logical_size;
use crate::domain::Domain;
use crate::ids::{AuctionId, ItemId};
use crate::messages::Context;

/// All auctions and items of a partition.
///
/// Invariant: the index equals one rebuilt from the slots.
#[derive(Debug, Default)]
pub struct AuctionDomain {
    pub(super) slots: SlotMap<AuctionSlot>,
    pub(super) index: AuctionIndex,
}

scheduled_by!(AuctionDomain.index.deadlines);

impl AuctionDomain {
    /// Applies one command.
    ///
    /// # Errors
    /// A rejection, which changes nothing beyond firing that auction's due deadlines.
    pub fn apply(&mut self, context: Context, command: Command) -> Result<Reply, Rejection> {
        match command {
            Command::CreateItem { owner, item } => self.create_item(context, owner, *item),
            Command::CreateAuction { host, auction } => {
                self.create_auction(context, host, *auction)
            }
            Command::Start { auction_id, by } => {
                self.fire_due(context, auction_id);
                self.start(context, auction_id, by)
            }
            Command::Close { auction_id, by } => {
                self.fire_due(context, auction_id);
                self.close(context, auction_id, by)
            }
            Command::Cancel { auction_id, by } => {
                self.fire_due(context, auction_id);
                self.cancel(context, auction_id, by)
            }
            Command::PlaceBid {
                auction_id,
                bidder,
                amount,
            } => {
                self.fire_due(context, auction_id);
                self.place_bid(context, auction_id, bidder, amount)
            }
            Command::WithdrawBid {
                auction_id,
                bid_id,
                by,
            } => {
                self.fire_due(context, auction_id);
                self.withdraw_bid(context, auction_id, bid_id, by)
            }
        }
    }

    pub(crate) fn is_overdue(&self, entity: Uuid, now: Timestamp) -> bool {
        self.index.deadlines.is_overdue(entity, now)
    }

    /// Fires the earliest opening or end.
    pub(crate) fn fire_next(&mut self, context: Context) {
        if let Some(&(_, auction_id)) = self.index.deadlines.first() {
            self.fire_deadline(context, auction_id);
        }
    }

    pub(crate) fn end_time(&self, auction_id: AuctionId) -> Option<Timestamp> {
        Some(self.auction(auction_id)?.end_time)
    }

    pub(super) fn auction(&self, auction_id: AuctionId) -> Option<&Auction> {
        let slot = self.slots.get(Slot::of(auction_id.0))?;
        slot.auctions.get(&auction_id).map(Arc::as_ref)
    }

    pub(super) fn item(&self, item_id: ItemId) -> Option<&Item> {
        let slot = self.slots.get(Slot::of(item_id.0))?;
        slot.items.get(&item_id).map(Arc::as_ref)
    }
}

impl Domain for AuctionDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let (state, rest) = AuctionSlot::decode(bytes)?;
        if state.items.is_empty() && state.auctions.is_empty() {
            return Ok(rest);
        }
        for (auction_id, auction) in &state.auctions {
            let damaged = |problem| CodecError::Decode(format!("auction {auction_id}: {problem}"));
            auction.check_references().map_err(damaged)?;
            self.index.add(*auction_id, auction);
        }
        *self.slots.get_mut(slot) = state;
        Ok(rest)
    }

    fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64 {
        let Some(slot) = self.slots.get(slot) else {
            return 0;
        };
        let item = slot.items.get(&ItemId(entity)).map_or(0, logical_size);
        item + slot
            .auctions
            .get(&AuctionId(entity))
            .map_or(0, |auction| auction.bytes())
    }

    fn large_entities(&self, slot: Slot) -> Vec<Uuid> {
        ids_in(self.slots.get(slot).map(|slot| &slot.auctions), |id| id.0)
    }

    fn check_invariants(&self) -> Result<(), String> {
        self.check()
    }
}
