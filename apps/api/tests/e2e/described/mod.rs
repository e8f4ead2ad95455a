//! Checks the API documents against a running gateway: every described route and message is used, every response matches
//! its schema, and nothing undescribed is returned.

mod api_tester;
mod both;
mod desk;
mod document;
mod elastic;
mod failures;
mod http;
mod routes;
mod saleroom;
mod shows;
mod socket;
mod spaces;
mod submitted;
pub(crate) mod units;
mod variants;
