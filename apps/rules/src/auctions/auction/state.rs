//! One slot's items and auctions, exactly as a snapshot stores them.

use std::sync::Arc;

use grid_core::{CodecError, CowVec, Slot, SlotMap, Timestamp, codec};
use serde::{Deserialize, Serialize};

use super::increment::increment_at;
use super::messages::{NewAuction, NewItem, NotSoldReason, Outcome, Status};
use crate::common::slots::{Entities, SlotState, decode_entities, encode_entities};
use crate::common::weight::times;
use crate::ids::{AuctionId, BidId, ItemId, UserId};

/// The auction space's state in one slot. Entities are shared with views and copied on write.
#[derive(Clone, Debug, Default)]
pub(crate) struct AuctionSlot {
    pub(super) items: Entities<ItemId, Item>,
    pub(super) auctions: Entities<AuctionId, Auction>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Item {
    pub(super) owner: UserId,
    pub(super) item: NewItem,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Bid {
    pub(super) bid_id: BidId,
    /// The bidder, as [`Auction::bidder`] resolves it.
    pub(super) alias: u32,
    pub(super) amount: i64,
    pub(super) at: Timestamp,
    pub(super) withdrawn: bool,
}

/// Invariants: the amounts of bids that are not withdrawn strictly ascend in the order of acceptance, so the last of them leads;
/// `outcome` is set exactly when the status is `Ended`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Auction {
    pub(super) host: UserId,
    pub(super) item_id: ItemId,
    pub(super) terms: Arc<NewAuction>,
    pub(super) status: Status,
    /// When it opened or will open.
    pub(super) start_time: Timestamp,
    /// The effective end, extensions included.
    pub(super) end_time: Timestamp,
    pub(super) extensions: u32,
    /// Indexed by alias minus one.
    pub(super) bidders: CowVec<UserId>,
    /// In the order of acceptance.
    pub(super) bids: CowVec<Bid>,
    #[serde(rename = "standing")]
    pub(super) active_bids: u32,
    /// The index of the leading bid in `bids`.
    pub(super) leader: Option<u32>,
    pub(super) outcome: Option<Outcome>,
}

impl Auction {
    /// Its logical size. The terms have a flat weight: they are small, and the size is computed for every bid.
    pub(super) fn bytes(&self) -> u64 {
        const TERMS_BYTES: u64 = 2_048;
        const BID_BYTES: u64 = 40;
        const BIDDER_BYTES: u64 = 16;
        TERMS_BYTES + times(self.bids.len(), BID_BYTES) + times(self.bidders.len(), BIDDER_BYTES)
    }

    pub(super) fn deadline(&self) -> Option<Timestamp> {
        match self.status {
            Status::Scheduled => Some(self.start_time),
            Status::Open => Some(self.end_time),
            Status::Ended | Status::Cancelled => None,
        }
    }

    /// The latest end that the terms and the extensions by bids allow.
    pub(super) fn end_without_outages(&self) -> Timestamp {
        let extend_ms = self.terms.soft_close.map_or(0, |rule| rule.extend_ms);
        let latest = self.terms.end_time + extend_ms.saturating_mul(self.extensions.into());
        latest.min(self.end_time)
    }

    pub(super) fn is_unfinished(&self) -> bool {
        self.deadline().is_some()
    }

    pub(super) fn leading_bid(&self) -> Option<&Bid> {
        self.bids.get(self.leader? as usize)
    }

    pub(super) fn current_price(&self) -> Option<i64> {
        self.leading_bid().map(|bid| bid.amount)
    }

    /// The minimum amount of the next bid.
    pub(super) fn minimum_next(&self) -> i64 {
        match self.current_price() {
            Some(price) => price + increment_at(&self.terms.increments, price),
            None => self.terms.starting_price.max(1),
        }
    }

    /// Whether the highest bid may win; without a reserve any may.
    pub(super) fn reserve_met(&self) -> bool {
        match (self.terms.reserve_price, self.current_price()) {
            (None, _) => true,
            (Some(_), None) => false,
            (Some(reserve), Some(price)) => price >= reserve,
        }
    }

    pub(super) fn bidder(&self, alias: u32) -> Option<UserId> {
        self.bidders.get(alias.checked_sub(1)? as usize).copied()
    }

    /// Checks that bids have bidders, and that the leader is a bid.
    pub(super) fn check_references(&self) -> Result<(), String> {
        let (bids, bidders) = (self.bids.len(), self.bidders.len());
        let has_unknown_bidder = |bid: &&Bid| self.bidder(bid.alias).is_none();
        if let Some(bid) = self.bids.iter().find(has_unknown_bidder) {
            let Bid { bid_id, alias, .. } = bid;
            return Err(format!("bid {bid_id} is by bidder {alias} of {bidders}"));
        }
        match self.leader {
            Some(position) if position as usize >= bids => {
                Err(format!("the bid at place {position} of {bids} leads"))
            }
            _ => Ok(()),
        }
    }

    /// How the auction ends if it ends now.
    pub(super) fn outcome_now(&self) -> Outcome {
        let not_sold = |reason| Outcome::NotSold { reason };
        let Some(bid) = self.leading_bid() else {
            return not_sold(NotSoldReason::NoBids);
        };
        match self.bidder(bid.alias) {
            Some(winner) if self.reserve_met() => Outcome::Sold {
                bid_id: bid.bid_id,
                winner,
                alias: bid.alias,
                amount: bid.amount,
            },
            _ => not_sold(NotSoldReason::ReserveNotMet),
        }
    }
}

/// An auction for writing; a shared one is copied first.
///
/// # Panics
/// If the auction does not exist. Callers must have looked it up first.
pub(super) fn auction_mut(slots: &mut SlotMap<AuctionSlot>, auction_id: AuctionId) -> &mut Auction {
    let slot = Slot::of(auction_id.0);
    let auction = slots.get_mut(slot).auctions.get_mut(&auction_id);
    match auction {
        Some(auction) => Arc::make_mut(auction),
        None => panic!("auction {auction_id} was found, and is not in its slot, {slot}"),
    }
}

impl SlotState for AuctionSlot {
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), CodecError> {
        codec::encode_into(&(self.items.len() as u64, self.auctions.len() as u64), out)?;
        encode_entities(&self.items, out)?;
        encode_entities(&self.auctions, out)
    }

    fn decode(bytes: &[u8]) -> Result<(Self, &[u8]), CodecError> {
        let ((items, auctions), rest): ((u64, u64), _) = codec::decode_prefix(bytes)?;
        let (items, rest) = decode_entities(items, rest)?;
        let (auctions, rest) = decode_entities(auctions, rest)?;
        Ok((Self { items, auctions }, rest))
    }
}
