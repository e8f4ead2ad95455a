//! An auction's status from one user's point of view, for notifications.

use grid_core::Timestamp;

use super::messages::{Outcome, Status};
use super::space::AuctionDomain;
use crate::ids::{AuctionId, UserId};
use crate::money::Money;

#[derive(Clone, Debug)]
pub(crate) struct BidderStatus {
    pub(crate) title: String,
    pub(crate) price: Option<Money>,
    pub(crate) status: Status,
    pub(crate) end_time: Timestamp,
    pub(crate) has_bid: bool,
    pub(crate) is_outbid: bool,
    pub(crate) has_won: bool,
}

impl AuctionDomain {
    pub(crate) fn leader(&self, auction_id: AuctionId) -> Option<UserId> {
        let auction = self.auction(auction_id)?;
        auction.bidder(auction.leading_bid()?.alias)
    }

    /// `None` if the auction does not exist.
    pub(crate) fn bidder_status(
        &self,
        auction_id: AuctionId,
        user: UserId,
    ) -> Option<BidderStatus> {
        let auction = self.auction(auction_id)?;
        let currency = auction.terms.currency;
        let price = auction.current_price();
        Some(BidderStatus {
            title: auction.terms.title.clone(),
            price: price.map(|minor| Money { minor, currency }),
            status: auction.status,
            end_time: auction.end_time,
            has_bid: self.index.aliases.get(&(auction_id, user)).is_some(),
            is_outbid: self.leader(auction_id).is_some_and(|leader| leader != user),
            has_won: matches!(auction.outcome, Some(Outcome::Sold { winner, .. }) if winner == user),
        })
    }
}
