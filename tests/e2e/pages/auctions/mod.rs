//! Browser tests of the auction pages.

pub(crate) mod bidding;
mod clerk;
mod live;
pub(crate) mod office;
pub(crate) mod saleroom;
