//! Auction workloads: bidding, closing lots under failures, live sales, and the fan-out of updates to watchers.

pub(crate) mod bidding;
pub(crate) mod closing;
mod history;
pub(crate) mod live;
pub(crate) mod lot_bidding;
pub(crate) mod lots;
pub(crate) mod neighbours;
pub(crate) mod watch;
