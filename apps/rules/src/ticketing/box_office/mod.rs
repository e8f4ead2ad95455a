//! Reserved seating: seats are held for a limited time, then confirmed into tickets or released.
//!
//! ```text
//!            hold (chosen or best available)            confirm (payment reference)
//!   Available ───────────────────────────────► Held ───────────────────────────────► Sold
//!       ▲                                        │ release, or expiry at a log position    │
//!       └────────────────────────────────────────┴──── returned, transferred, cancelled ───┘
//! ```
//!
//! Rules: a hold is all or nothing; the best available seats are chosen and held in one step (see `best_available.rs` for the
//! ranking); a buyer holds and owns at most `max_seats_per_buyer` seats of an event, including tickets that they transferred;
//! seats can be held only during the on-sale of a published event;
//! an expired hold cannot be confirmed; confirming a hold again returns the same tickets; a hold fixes its seats' prices. A seat
//! keeps its index and label through every edit.
//!
//! A hold is expired from `expires_at` on, even before a tick has freed its seats. The last [`EXPIRED_HOLDS_KEPT`] expired holds
//! of an event are remembered: their buyers get `HoldExpired`, and buyers of older ones get `HoldNotFound`.
//!
//! A seat takes four bytes. The cost of a hold depends on its seats, not on the size of the event: free seats are counted per row
//! and section, and only the search for the best available seats reads rows.
//!
//! Out of scope: signing ticket codes (the gateway does that, with a key that never enters the log), payments, and notifications.

pub(crate) mod messages;

mod archival;
pub(crate) mod best_available;
mod best_available_legacy;
#[doc(hidden)]
pub(crate) mod buyers;
mod codes;
mod draft;
mod edits;
#[doc(hidden)]
pub(crate) mod expiries;
mod extras;
#[doc(hidden)]
pub(crate) mod free_runs;
mod hall_work;
mod holds;
mod index;
mod invariants;
mod invoices;
mod layout;
#[doc(hidden)]
pub(crate) mod names;
mod number_lists;
mod off_sale_seats;
mod organiser;
mod places;
mod plan;
mod pricing;
mod query;
mod query_messages;
mod replacement;
mod returns;
mod sale;
#[doc(hidden)]
pub(crate) mod seat;
mod sizes;
mod space;
mod state;
mod terms;
mod totals;
mod transfers;
mod views;

pub(crate) use archival::{Indexed, Packed};
pub(crate) use hall_work::{CapturedHall, HallWork, NewHall};
pub use messages::*;
pub use places::{HallSeat, seat_count};
pub use sizes::HALL_BYTES_MAX;
pub use space::{BoxOfficeDomain, OnSaleStatus};
pub use state::EXPIRED_HOLDS_KEPT;
pub use totals::SaleTotals;

pub(crate) use best_available::SearchBudget;
pub(crate) use organiser::{Occupant, Offer};
pub(crate) use returns::{PaidSale, ValidTicket};
