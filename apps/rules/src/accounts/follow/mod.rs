//! Subscriptions to notifications about an auction or a hold: outbid, ending soon, won, lost.
//!
//! Each follower is stored in the slot of the followed entity, with a deadline of its own. The end of an auction with 100,000
//! followers is therefore announced in small batches. A bid costs one lookup for the outbid user, and none if there are no
//! followers at all.
//!
//! Invariants: each notification is sent once; a user who is outbid repeatedly is notified at most once in ten minutes, and not at
//! all if they lead again by then.
//!
//! Out of scope: choosing between email and push, which the user's slot does.

pub(crate) mod messages;
mod space;

pub use messages::*;
pub use space::FollowDomain;
