//! The request, response and event types of auctions and ticketing.

pub mod amount;
pub mod body;
pub mod codes;
pub(crate) mod forms;
pub mod misplaced_terms;
pub mod view;
pub mod waiting;
