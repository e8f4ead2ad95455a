//! Timed English auctions: one open ascending price, ended by time.
//!
//! ```text
//!   Scheduled ──start (time or host)──► Open ──end (time or host)──► Ended { sold | not sold: reason }
//!       └───────────── cancel ────────────┴──► Cancelled
//! ```
//!
//! Rules: an item has at most one unfinished auction; a bid counts only while the auction is open and
//! only from the minimum on (the starting price, then the current price plus its increment); an equal
//! bid is never accepted, so the earlier one keeps the lead; an accepted bid inside the soft-close
//! window, and only such, extends the end, at most `max_extensions` times; below the reserve the
//! auction ends unsold.
//!
//! An auction's due deadlines fire before any command to it is applied, even when a tick had more deadlines than it could fire. A
//! bid at or after the end is therefore never accepted.
//!
//! Out of scope: proxy bids, buyer's premium and deposits, which [`crate::auctions::saleroom`] has.

pub(crate) mod messages;

mod archival;
#[doc(hidden)]
pub(crate) mod bidder_index;
mod bidder_status;
mod bids;
mod details;
mod host;
mod increment;
mod index;
mod invariants;
mod lifecycle;
mod query;
mod space;
mod state;
mod terms;

pub use crate::ids::Actor;
pub(crate) use archival::{Indexed, Packed};
pub(crate) use bidder_status::BidderStatus;
pub use details::Details;
pub use messages::*;
pub use space::AuctionDomain;
