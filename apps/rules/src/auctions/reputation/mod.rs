//! Bidder reputation: one mark for each paid or unpaid invoice, withdrawn bid and dispute.
//!
//! Marks are stored in the bidder's slot, and sales add them by cross-partition message. If a sale requires a reputation, the
//! gateway passes it the counts.
//!
//! Invariants: a mark names its cause; it counts for two years, or until an objection strikes it; an objection is decided within
//! thirty days, by a manager or else in the bidder's favour.
//!
//! When a user is erased, their negative marks are copied to the keyed hash of their email address and phone number. A user who
//! later registers for a sale with one of those takes the marks over.
//!
//! Out of scope: storing free text.

pub(crate) mod messages;
mod space;

pub use messages::*;
pub use space::ReputationDomain;
