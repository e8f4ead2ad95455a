//! Auctions: single timed auctions, sales with lots, and the reputation of bidders.

pub mod auction;
pub mod reputation;
pub mod saleroom;
