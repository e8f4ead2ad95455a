//! Calls for items, single auctions and sales with lots.

pub(crate) mod bidders;
mod clips;
pub(crate) mod commands;
pub(crate) mod import;
pub(crate) mod live;
pub(crate) mod mails;
pub(crate) mod office;
pub(crate) mod receipts;
pub(crate) mod saleroom;
pub(crate) mod terms;
pub(crate) mod video;
