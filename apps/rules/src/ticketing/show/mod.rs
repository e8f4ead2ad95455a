//! Events from the organiser's side: descriptions, artists, prices, halls, staff, invoices and settlements.
//!
//! ```text
//!   edit ──► version + 1 ──► one change event for all subscribers
//!     └─ occupied seats taken out ──► in batches: the hold ends │ equivalent seats │ a refund ──► an email each
//! ```
//!
//! An event's settings (`ShowSettings`) are stored with its seats in the box office, which needs the prices for every hold, and are
//! archived with them. This space holds only artists, and the progress of clearing seats that were taken out.
//! `rescheduling.rs` moves deadlines with an event's date, and `shared_codes.rs` counts a code's seats across the dates of a show.
//!
//! Invariants: an edit of an older version is rejected; an edit that changes nothing keeps the version and emits nothing; a held
//! or sold seat keeps its price; codes and invoice recipients' addresses are in no change event.
//!
//! Out of scope: paying hosts out. The settlement only computes their share.

mod answers;
mod checks;
mod code_commands;
pub(crate) mod commands;
mod deletion;
mod edits;
mod host;
mod invoice_documents;
mod invoices;
pub(crate) mod messages;
pub(crate) mod model;
mod queries;
mod rescheduling;
pub(crate) mod schedule;
pub(crate) mod settings;
pub(crate) mod shared_codes;
mod space;
pub(crate) mod views;

pub use crate::payments::billing::{Party, Percent};
pub(crate) use host::set_event_host;
pub use messages::*;
pub use space::ShowDomain;
