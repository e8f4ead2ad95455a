//! Authentication, authorisation and the audit log.
//!
//! ```text
//!   header, ticket or message ─► Identity ─► trusted: identity headers
//!                                   │    └─► token: Verifier ─► keys (provider's JWKS, grid's own)
//!                                   │                  └─► revoked? ─► Caller
//!   Caller × Action ─► authorisation table ─► executed, or rejected ─► audit log
//! ```
//!
//! In mode `trusted` callers name themselves, and the gateway serves only this machine ([`loopback`]). In mode `token` they
//! present a signed token. A token that cannot be verified is rejected, never treated as anonymous.
//!
//! Invariants: a token never appears in a URL or a log; a ticket admits one connection, once; every message and every
//! route under `/v1/` has a row in one table, and any other is rejected.
//!
//! This module does not manage accounts (`crate::api::accounts` does; their tokens are valid in both modes), and does not
//! check who owns an auction (the domain does).

mod account_keys;
mod address;
mod audit;
pub(crate) mod authorisation;
mod bearer;
mod caller;
pub(crate) mod guest_access;
mod guests;
mod handles;
mod hashing;
mod identity;
mod introductions;
mod login;
mod login_batching;
mod loopback;
mod mailboxes;
mod origin;
pub(crate) mod profile;
mod pushes;
mod revocation;
pub(crate) mod roles;
pub(crate) mod second_factor;
pub(crate) mod sessions;
mod tokens;
mod ws_tickets;

pub use account_keys::push_key;
pub(crate) use account_keys::{AccountKeys, Purpose, TOKEN_LIFE_S, ids};
pub(crate) use address::PeerAddress;
pub use audit::AUDIT_LOG;
pub(crate) use bearer::Bearer;
pub(crate) use caller::{Caller, Identified};
pub(crate) use guests::ReturnLink;
pub(crate) use handles::{Name, Naming};
pub(crate) use hashing::Hashing;
pub(crate) use identity::{Identity, random, random_secret};
pub use login::Mode;
pub(crate) use login_batching::LoginBatching;
pub(crate) use mailboxes::Mailboxes;
pub(crate) use pushes::SetPush;
pub(crate) use roles::Role;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) use tokens::confidential_client::Grant;
pub use tokens::own_key::{IdentityKey, IdentityPublicKey, IdentityPublicKeyError, TokenOrder};
pub use tokens::verifier::KeysError;
