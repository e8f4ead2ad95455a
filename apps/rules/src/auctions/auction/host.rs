//! Transfers an auction to another host.

use std::sync::Arc;

use grid_core::Slot;

use super::space::AuctionDomain;
use super::state::auction_mut;
use crate::host::messages::Rejection;
use crate::ids::{AuctionId, ItemId, UserId};
use crate::messages::Context;

impl AuctionDomain {
    /// Returns the previous host and the item. The item changes owner too, so that the new host can offer it again.
    pub(crate) fn set_host(
        &mut self,
        context: Context,
        auction_id: AuctionId,
        host: UserId,
    ) -> Result<(UserId, ItemId), Rejection> {
        let auction = self.auction(auction_id).ok_or(Rejection::NotFound {})?;
        let (previous, item_id) = (auction.host, auction.item_id);
        context.spend(auction.bidders.len() as u64);
        if auction.bidders.iter().any(|bidder| *bidder == host) {
            return Err(Rejection::HostBids {});
        }
        if previous != host {
            auction_mut(&mut self.slots, auction_id).host = host;
            let slot = self.slots.get_mut(Slot::of(item_id.0));
            if let Some(item) = slot.items.get_mut(&item_id) {
                Arc::make_mut(item).owner = host;
            }
        }
        Ok((previous, item_id))
    }
}
