//! The lifecycle of items and auctions: creation, opening, closing, cancellation and deadlines.

use std::sync::Arc;

use grid_core::{CowVec, Slot, Timestamp};

use super::messages::{Change, NewAuction, NewItem, Outcome, Rejection, Reply, Status};
use super::space::AuctionDomain;
use super::state::{Auction, Item, auction_mut};
use super::terms;
use crate::common::outage;
use crate::feature_level::LEVEL_ACCESS_CONTROL;
use crate::ids::{Actor, AuctionId, UserId};
use crate::messages::Context;

impl AuctionDomain {
    pub(super) fn create_item(
        &mut self,
        context: Context,
        owner: UserId,
        item: NewItem,
    ) -> Result<Reply, Rejection> {
        terms::check_item(&item)?;
        let item_id = item.item_id;
        if self.item(item_id).is_some() {
            return Err(Rejection::IdInUse);
        }
        self.add_item(context, owner, item);
        Ok(Reply::ItemCreated { item_id })
    }

    fn add_item(&mut self, context: Context, owner: UserId, item: NewItem) {
        context.emit(Change::ItemCreated {
            owner,
            item: Box::new(item.clone()),
        });
        let slot = self.slots.get_mut(Slot::of(item.item_id.0));
        slot.items
            .insert(item.item_id, Arc::new(Item { owner, item }));
    }

    pub(super) fn create_auction(
        &mut self,
        context: Context,
        host: UserId,
        auction: NewAuction,
    ) -> Result<Reply, Rejection> {
        let now = context.now();
        let auction_id = auction.auction_id;
        let item_id = auction.item.item_id();
        auction.check(now)?;
        let new_item = auction.item.new_item();
        if self.auction(auction_id).is_some() {
            return Err(Rejection::IdInUse);
        }
        match (new_item, self.item(item_id)) {
            (Some(_), Some(_)) => return Err(Rejection::IdInUse),
            (None, None) => return Err(Rejection::ItemNotFound),
            (None, Some(item)) if item.owner != host => return Err(Rejection::Forbidden),
            _ => {}
        }
        if let Some(&auction_id) = self.index.unfinished.get(&item_id) {
            // The end may be due although no tick has processed it yet.
            self.fire_due(context, auction_id);
            if self.index.unfinished.contains_key(&item_id) {
                return Err(Rejection::ItemAlreadyOnAuction { auction_id });
            }
        }

        if let Some(item) = new_item {
            self.add_item(context, host, item.clone());
        }
        context.emit(Change::AuctionCreated {
            host,
            item_id,
            auction: Box::new(auction.clone()),
        });
        let state = Auction {
            host,
            item_id,
            status: Status::Scheduled,
            start_time: auction.start_time,
            end_time: auction.end_time,
            extensions: 0,
            bidders: CowVec::default(),
            bids: CowVec::default(),
            active_bids: 0,
            leader: None,
            outcome: None,
            terms: Arc::new(auction),
        };
        self.index.add(auction_id, &state);
        let starts_now = state.start_time <= now;
        let slot = self.slots.get_mut(Slot::of(auction_id.0));
        slot.auctions.insert(auction_id, Arc::new(state));
        if starts_now {
            // An auction cannot open before its creation.
            self.open(context, auction_id, now);
        }
        Ok(Reply::AuctionCreated {
            auction_id,
            item_id,
        })
    }

    pub(super) fn start(
        &mut self,
        context: Context,
        auction_id: AuctionId,
        by: Actor,
    ) -> Result<Reply, Rejection> {
        match self.hosted_by(context, auction_id, by)?.status {
            Status::Scheduled => {
                self.open(context, auction_id, context.now());
                Ok(Reply::Started)
            }
            status => Err(Rejection::NotScheduled { status }),
        }
    }

    pub(super) fn close(
        &mut self,
        context: Context,
        auction_id: AuctionId,
        by: Actor,
    ) -> Result<Reply, Rejection> {
        let auction = self.hosted_by(context, auction_id, by)?;
        match auction.status {
            Status::Open => {
                let outcome = auction.outcome_now();
                self.end(context, auction_id, outcome);
                Ok(Reply::Closed { outcome })
            }
            status => Err(Rejection::NotOpen { status }),
        }
    }

    pub(super) fn cancel(
        &mut self,
        context: Context,
        auction_id: AuctionId,
        by: Actor,
    ) -> Result<Reply, Rejection> {
        let auction = self.hosted_by(context, auction_id, by)?;
        if !auction.is_unfinished() {
            return Err(Rejection::NotOpen {
                status: auction.status,
            });
        }
        self.finish(auction_id, |auction| auction.status = Status::Cancelled);
        context.emit(Change::AuctionCancelled { auction_id });
        Ok(Reply::Cancelled)
    }

    /// Processes all of an auction's deadlines that are due.
    pub(super) fn fire_due(&mut self, context: Context, auction_id: AuctionId) {
        let now = context.now();
        let is_due = |auction: &Auction| auction.deadline().is_some_and(|at| at <= now);
        // At most twice: opening, then the end.
        while self.auction(auction_id).is_some_and(is_due) {
            self.fire_deadline(context, auction_id);
        }
    }

    /// Opens or ends an auction whose deadline has passed.
    pub(super) fn fire_deadline(&mut self, context: Context, auction_id: AuctionId) {
        let Some(auction) = self.auction(auction_id) else {
            return;
        };
        match auction.status {
            Status::Scheduled => {
                let start_time = auction.start_time;
                self.open(context, auction_id, start_time);
            }
            Status::Open => match outage::postponed(context, auction.end_without_outages()) {
                Some(end_time) => self.move_end(context, auction_id, end_time),
                None => {
                    let outcome = auction.outcome_now();
                    self.end(context, auction_id, outcome);
                }
            },
            Status::Ended | Status::Cancelled => {}
        }
    }

    pub(super) fn move_end(
        &mut self,
        context: Context,
        auction_id: AuctionId,
        end_time: Timestamp,
    ) {
        let auction = auction_mut(&mut self.slots, auction_id);
        let before = auction.deadline();
        auction.end_time = end_time;
        self.index.reschedule(auction_id, before, Some(end_time));
        context.emit(Change::AuctionExtended {
            auction_id,
            end_time,
            extensions: auction.extensions,
        });
    }

    fn open(&mut self, context: Context, auction_id: AuctionId, start_time: Timestamp) {
        let auction = auction_mut(&mut self.slots, auction_id);
        let before = auction.deadline();
        auction.status = Status::Open;
        auction.start_time = start_time;
        self.index
            .reschedule(auction_id, before, auction.deadline());
        self.index
            .listed
            .change_state(auction_id, auction.status as u8);
        context.emit(Change::AuctionStarted {
            auction_id,
            start_time,
        });
    }

    fn end(&mut self, context: Context, auction_id: AuctionId, outcome: Outcome) {
        self.finish(auction_id, |auction| {
            auction.status = Status::Ended;
            auction.outcome = Some(outcome);
        });
        context.emit(Change::AuctionEnded {
            auction_id,
            outcome,
        });
    }

    fn finish(&mut self, auction_id: AuctionId, change: impl FnOnce(&mut Auction)) {
        let auction = auction_mut(&mut self.slots, auction_id);
        let before = auction.deadline();
        change(auction);
        self.index.reschedule(auction_id, before, None);
        self.index
            .listed
            .change_state(auction_id, auction.status as u8);
        self.index.finish(auction_id, auction.item_id);
    }

    /// The auction, if `by` may act as its host. A manager who has bid may not: closing early would make them win.
    fn hosted_by(
        &self,
        context: Context,
        auction_id: AuctionId,
        by: Actor,
    ) -> Result<&Auction, Rejection> {
        let auction = self.auction(auction_id).ok_or(Rejection::AuctionNotFound)?;
        let has_bid = || auction.bidders.iter().any(|bidder| *bidder == by.user);
        if auction.host == by.user
            || by.is_manager && !(context.feature_level() >= LEVEL_ACCESS_CONTROL && has_bid())
        {
            Ok(auction)
        } else {
            Err(Rejection::Forbidden)
        }
    }
}
