//! Browser tests of the auction pages.

pub(crate) mod bidding;
mod clerk;
mod live;
pub(crate) mod office;
mod receipts;
pub(crate) mod saleroom;
