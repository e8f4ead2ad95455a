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
//! This module does not manage users (the application or an identity provider does), and does not check who owns an entity
//! (its domain does).

mod address;
pub(crate) mod audit;
pub mod authorisation;
mod bearer;
mod caller;
pub mod identity;
pub mod login;
mod loopback;
mod origin;
mod profile_claims;
mod revocation;
pub mod roles;
pub mod second_factor;
pub(crate) mod sessions;
pub mod token_texts;
pub mod tokens;
pub mod unit_claims;
pub mod unit_roles;
mod ws_tickets;

pub(crate) use address::{PeerAddress, is_private_address, is_private_request};
pub(crate) use bearer::Bearer;
pub use caller::{Caller, Identified};
pub(crate) use identity::Identity;
pub use identity::{random, random_secret};
pub use revocation::RestoreCutoff;
pub use roles::Role;
pub use tokens::confidential_client::Grant;
pub use tokens::issuers::TOKEN_LIFE_S;
