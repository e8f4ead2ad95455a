//! Reconciliation after a restore: compares the providers' records of the lost period with the restored state.
//!
//! ```text
//!   record ──► its order, wallet or sale ──► Known │ Booked │ open, for an operator
//!   refund or payout job ──► waits for Progress::is_paying ──► Clear: the amount that is still owed
//! ```
//!
//! A record is stored in its entity's slot, by the log entry that books it, so submitting it again changes nothing.

pub(crate) mod messages;
mod space;

pub use messages::*;
pub use space::ReconciliationDomain;
