//! Archiving: ended events, auctions, sales and support requests leave memory, and are read back from the database.

pub mod ended;
pub mod pack_id;
pub mod pump_api;
pub(crate) mod unpacked;
