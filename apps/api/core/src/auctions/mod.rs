//! Bids and their receipts, and the queries and events of single auctions.

pub mod bids;
pub(crate) mod events;
pub mod notes;
pub mod queries;
pub(crate) mod rejections;
pub mod views;
