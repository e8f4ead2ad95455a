//! What has ended leaves memory: an auction with its item and bids, an event with its waiting room, tickets and orders.
//!
//! ```text
//!   in memory ── Pack? ──► bytes, which the pump puts into SQL ── Leave(digest) ──► archived: its id and the digest
//!       ▲                                                                               │
//!       └──────────────── Bring(piece) … until all of them have that digest ◄───────────┘
//! ```
//!
//! Invariants: an entity leaves only as it was packed, and only the same bytes bring it back. Nothing that is meant for it is lost
//! meanwhile: letters and what came of errands wait, and commands and questions are told that it is [`Away`].
//!
//! What it deliberately does not do: know whether SQL has the bytes. Whoever says `Leave` has seen to that.

pub(crate) mod messages;
mod pack;
mod space;
mod state;

pub use messages::*;
pub(crate) use pack::{Pack, Spaces};
pub use space::EndedSpace;
pub(crate) use state::Waiting;
