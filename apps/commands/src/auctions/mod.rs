//! Commands for auctions, and the requests that create a sale with lots.

pub(crate) mod auction;
pub(crate) mod dispute;
pub(crate) mod sale_client;
