//! Calls for items, single auctions and sales with lots, and the events that an auction's subscribers get.

pub(crate) mod bidders;
mod clips;
pub(crate) mod commands;
mod events;
pub(crate) mod import;
pub(crate) mod live;
pub(crate) mod mails;
pub(crate) mod office;
pub(crate) mod queries;
mod rejections;
pub(crate) mod saleroom;
mod terms;
pub(crate) mod video;
mod views;

pub(crate) use events::{auction_event, owner};
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) use terms::{new_auction, new_item};
pub(crate) use views::{auction, item, own_bid};
