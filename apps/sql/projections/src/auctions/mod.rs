//! The tables of single auctions: items, auctions and bids. Sales with lots are stored as records.

pub(crate) mod planner;
pub(crate) mod statements;
