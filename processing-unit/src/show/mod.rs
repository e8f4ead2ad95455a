//! Events as their organisers run them: what is said of them and their artists, their prices, their halls, their staff, and
//! their books.
//!
//! ```text
//!   edit ──► version + 1 ──► one fact for all who watch the event
//!     └─ seats taken out that somebody has ──► a few at a time: the hold ends │ equal seats │ the money back ──► a mail each
//! ```
//!
//! An event's file lies with its seats in the box office, which needs its prices for every hold, and leaves memory with them.
//! This space has only artists, and how far the clearing of a hall is.
//!
//! Invariants: an edit of an older version is refused; one that changes nothing leaves the version as it is, and tells nobody;
//! whoever has a seat keeps its price; codes and the addresses of invoices are in no fact.
//!
//! What it deliberately does not do: pay a host out. The settlement says what is theirs.

mod answers;
mod checks;
pub(crate) mod commands;
mod editing;
pub(crate) mod file;
mod host;
mod invoices;
pub(crate) mod messages;
pub(crate) mod model;
mod questions;
mod space;
pub(crate) mod views;

pub use crate::billing::{Party, Percent};
pub(crate) use host::set_event_host;
pub use messages::*;
pub use space::ShowSpace;
