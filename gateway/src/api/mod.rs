//! The API's calls and handlers, by area. Each area's `calls` functions return its entries for [`crate::calls::CALLS`].

pub(crate) mod accounts;
pub(crate) mod archive;
pub(crate) mod auctions;
pub(crate) mod desk;
pub(crate) mod management;
pub(crate) mod payments;
pub(crate) mod ticketing;
pub(crate) mod units;
mod uploads;
