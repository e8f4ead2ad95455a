//! The waiting room before an on-sale. A verifiable lottery ranks the users who came early, later users follow in order of
//! arrival, and users are admitted as fast as they can be served.
//!
//! ```text
//!                opens_at, or `Open`           secret known, or revealed
//!   Gathering ───────────────────────► Sealed ──────────────────────────► Open ⇄ paused
//!
//!   an entry:  Waiting ──► Admitted { pass until } ──► Bought │ Expired │ GivenBack
//!                 └──────► Left
//! ```
//!
//! Entries are numbered in log order. Those added before the room was sealed are *early*, and their ranks are drawn. A later
//! entry's rank is its number. Users are admitted by rank, in batches: no faster than the rate, and with at most `unsold seats ×
//! oversubscription / seats a pass` passes open, rounded up so that the last seats are sold too. Unsold seats are those that are
//! free or on hold, because held seats belong to passes that are still open.
//!
//! A pass is open from admission until its holder buys, returns it, or lets it expire; then the next user is admitted. Seats that
//! are on hold at that point can still be confirmed.
//!
//! The room admits only while seats are on sale (`halts.rs`). A place can be reserved, and can change its holder (`holders.rs`).
//!
//! `lottery.rs` describes the lottery and its threat model. An entry takes 17 bytes in a snapshot, plus 4 for its rank if it is
//! early, and about 30 more in memory for indexes. Joining, leaving, finding a position and admitting cost at most O(log n);
//! opening sorts once.
//!
//! Invariants: a user has at most one entry that waits or is admitted; ranks are a permutation of numbers;
//! all entries before `next_rank` have been admitted or have left, and none from there on is admitted; no
//! more passes are open than were allowed when the last was given.
//!
//! Out of scope: signing passes (the gateway does that, with a key that never enters the log), notifying users of their position
//! (they compute it from the marker, see [`RoomView`]), and changing the order.

pub(crate) mod messages;

pub mod lottery;

mod admission;
mod archival;
mod control;
#[doc(hidden)]
pub(crate) mod departures;
mod entries;
mod halts;
mod holders;
mod index;
mod invariants;
mod pace;
mod query;
mod space;
mod state;

pub(crate) use archival::{Indexed, Packed};
pub use messages::*;
pub use space::WaitingRoomDomain;
