//! Ticketing workloads: on-sales, waiting rooms, and events that are edited while they sell.

pub(crate) mod closed_loop;
pub(crate) mod edits;
pub(crate) mod ledger;
pub(crate) mod onsale;
pub(crate) mod sales;
pub(crate) mod surge;
pub(crate) mod venue;
pub(crate) mod waiting_room;
