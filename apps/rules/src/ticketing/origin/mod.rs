//! Limits how much of an on-sale one person can take with many user IDs. Since [`crate::LEVEL_FAIR_ON_SALE`].
//!
//! A guest's user ID is free, so the limits count what is scarce. A buyer's *origin* is their network address until they confirm an
//! email address, and then their mailbox. Gateways send each as a hash with a key for the event.
//!
//! ```text
//!   a new guest ──► within the address's limit ──► a buyer of that address
//!                   beyond it ──► unconfirmed, with a reserved place ──confirms──► a buyer of that mailbox
//! ```
//!
//! A buyer is counted once, at their first place or hold, and keeps their origin. A buyer who never had a place and has no seats
//! makes room for the next one.
//!
//! Invariants: a user is at most one buyer of an event; an event's origins are erased within a day after its on-sale has ended. Only
//! a removal puts an origin into a change event, as the target of a destructive act.

pub(crate) mod messages;

mod limits;
mod oversight;
mod space;

pub(crate) use limits::Applicant;
pub use messages::*;
pub use space::OriginDomain;
