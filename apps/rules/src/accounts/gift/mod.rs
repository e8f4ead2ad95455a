//! Gifts: a ticket or money that is offered to an email address or through a link, and is transferred only when it is accepted.
//!
//! ```text
//!   Offer ──► offered ──► Take ──► money: accepted           a ticket: taking ──message to its event──► accepted, or failed
//!                └──► declined, withdrawn, or lapsed after seven days: the money is released
//! ```
//!
//! A gift is stored in its sender's slot, next to their wallet. Money is reserved there immediately. A ticket remains the sender's,
//! and valid, until its event has transferred it to the recipient.
//!
//! Invariants: a gift is accepted at most once; a gift's money is held exactly while the gift is offered; the recipient's address
//! is stored only while the gift is offered.
//!
//! Out of scope: links. Gateways sign them, and require a valid link from the user who accepts a gift.

pub(crate) mod messages;
mod space;

pub use messages::*;
pub use space::GiftDomain;
