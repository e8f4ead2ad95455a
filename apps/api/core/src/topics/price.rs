//! An auction's merged price update, for subscribers that want the latest price instead of every bid.
//!
//! Invariant: a price has the latest value of every field that changed since the last unmergeable event. It therefore supersedes
//! the previous price, and can replace it in any queue.

use std::any::Any;

use app_rules::Currency;
use app_rules::auctions::auction::Change;
use bytes::Bytes;
use gateway::convert::time;
use gateway::protocol::message;
use gateway::protocol::topic::Topic;
use gateway::topics::ring::Mergeable;
use grid_core::{Cursor, Timestamp};

use crate::convert;
use crate::protocol::view::{EndMovedData, PriceChangedData, PriceData};

#[derive(Clone, Copy, Debug)]
struct Bids {
    current_minor: Option<i64>,
    minimum_next_minor: i64,
    count: u32,
    /// `None` after a withdrawal, whose change event does not include it.
    reserve_met: Option<bool>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct PriceUpdate {
    currency: Currency,
    bids: Option<Bids>,
    /// The end time, and the number of extensions.
    end: Option<(Timestamp, u32)>,
    at_ms: u64,
}

impl PriceUpdate {
    /// The price update for a change; `None` for changes that are sent individually at every pace.
    pub(super) fn of(change: &Change, currency: Currency, at_ms: u64) -> Option<Self> {
        let (bids, end) = match change {
            Change::BidPlaced {
                amount,
                minimum_next,
                bids,
                reserve_met,
                ..
            } => {
                let bids = Bids {
                    current_minor: Some(*amount),
                    minimum_next_minor: *minimum_next,
                    count: *bids,
                    reserve_met: Some(*reserve_met),
                };
                (Some(bids), None)
            }
            Change::BidWithdrawn {
                current_price,
                minimum_next,
                bids,
                ..
            } => {
                let bids = Bids {
                    current_minor: *current_price,
                    minimum_next_minor: *minimum_next,
                    count: *bids,
                    reserve_met: None,
                };
                (Some(bids), None)
            }
            Change::AuctionExtended {
                end_time,
                extensions,
                ..
            } => (None, Some((*end_time, *extensions))),
            Change::ItemCreated { .. }
            | Change::AuctionCreated { .. }
            | Change::AuctionStarted { .. }
            | Change::AuctionEnded { .. }
            | Change::AuctionCancelled { .. } => return None,
        };
        Some(Self {
            currency,
            bids,
            end,
            at_ms,
        })
    }
}

impl Mergeable for PriceUpdate {
    fn merge(&self, earlier: Option<Box<dyn Mergeable>>) -> Box<dyn Mergeable> {
        let Some(Ok(mut merged)) = earlier.map(|it| (it as Box<dyn Any>).downcast::<Self>()) else {
            return Box::new(*self);
        };
        *merged = Self {
            bids: self.bids.or(merged.bids),
            end: self.end.or(merged.end),
            ..*self
        };
        merged
    }

    /// The `price_changed` message. `cursor` is that of the last merged change.
    fn message(&self, of: Topic, cursor: Cursor) -> Bytes {
        let money = |minor| convert::money(minor, self.currency);
        let data = PriceChangedData {
            price: self.bids.map(|bids| PriceData {
                current_price: bids.current_minor.map(money),
                minimum_next: money(bids.minimum_next_minor),
                bids: bids.count,
                reserve_met: bids.reserve_met,
            }),
            end: self.end.map(|(end_time, extensions)| EndMovedData {
                end_time: time(end_time),
                extensions,
            }),
        };
        let cursor = Some(cursor);
        message::topic("price_changed", of, &data, cursor, Some(self.at_ms))
    }
}
