//! Auctions: whole sales with lots, their accounting, and their pictures.

pub(crate) mod accounting;
pub(crate) mod live_sale;
pub(crate) mod pictures;
mod video;
pub(crate) mod whole_sale;
