//! Users: their profiles, accounts and notifications.
//!
//! ```text
//!   SetPerson ──► name, language; a new address ──► outbox job: an email with a code ──► ConfirmMail ──► address confirmed
//!   an event is rescheduled, a ticket is received ──► outbox job: an email, to a confirmed address only
//!   an order changes status ──► outbox job: an email, also to an unconfirmed address
//!   a link in such an email ──► read-only access; AskAccessCode ──► a code ──► ShowAccessCode ──► full access
//!   Enter ──► a session, and an account if none exists; an account change ──► outbox job: an email, also to the old address
//!   ForgetPerson ──► all is erased except the counters of sent codes and link revocations
//! ```
//!
//! A user's name and email address are stored only in that user's slot. Change events, records, cross-partition messages and
//! outbox jobs carry only IDs, and the email sender queries this module for the rest. The audit trail and the SQL tables
//! therefore hold no name or address, and can be kept after a user is erased.
//!
//! Invariants: an unconfirmed address receives only its code and a limited number of emails about purchases; a code allows
//! only a few attempts; each email is enqueued once.
//!
//! Out of scope: rendering and sending emails, checking passwords and signatures (gateways do that), and finding the owner of
//! an address (its [handle](crate::accounts::handle) does that).

mod account;
mod address;
mod backlog;
mod consent;
mod erasure;
mod lifecycle;
mod mail_kinds;
mod mails;
pub(crate) mod messages;
mod notifications;
mod rejections;
mod second_factor;
mod space;
mod state;
mod totp;

pub use address::{parse_email, without_invisible};
pub use backlog::{BACKLOG_BYTES_MAX, USER_BACKLOG_MAX};
pub use messages::*;
pub use space::{PersonDomain, check};
