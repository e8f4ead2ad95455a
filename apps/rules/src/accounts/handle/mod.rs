//! Login identifiers: email addresses, phone numbers, login names and identities at an identity provider. Each is an entity whose ID
//! is a keyed hash computed by gateways, so a single slot decides its owner, even under concurrent claims.
//!
//! ```text
//!   SendCode ──► outbox job: an email with a code and a link ──► ShowCode ──► the owner; the newcomer if there was none
//!   TryPassword ──► counted before the password is hashed; after five, the delay grows ──► PasswordWasRight
//!   AddGuest ──► a guest has confirmed the email address ──► a gateway merges the guest into its account ──► RemoveGuest
//! ```
//!
//! Invariants: a handle has at most one owner; a code is single-use, and valid for ten minutes and five attempts; an address is
//! stored here only while its code is valid.
//!
//! Out of scope: generating codes (gateways do that with the system's random number generator), and accounts.

pub(crate) mod messages;
mod space;

pub use messages::*;
pub use space::HandleDomain;
