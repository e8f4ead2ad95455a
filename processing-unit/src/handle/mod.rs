//! What people log in by: mail addresses, phone numbers, login names, and who they are at an identity provider. Each is an entity
//! named by a keyed hash that gateways make, so one slot decides whose it is, however many ask at the same moment.
//!
//! ```text
//!   SendCode ──► errand: a mail with a code and a link ──► ShowCode ──► whose it is; nobody's becomes the newcomer's
//!   TryPassword ──► counted before anybody hashes it; after five, each waits longer ──► PasswordWasRight
//! ```
//!
//! Invariants: a handle has at most one owner; a code is good once, for ten minutes and five tries; an address is here only while its
//! code is good.
//!
//! What it deliberately does not do: draw codes, which gateways do from the system's random numbers, or know an account.

pub(crate) mod messages;
mod space;

pub use messages::*;
pub use space::HandleSpace;
