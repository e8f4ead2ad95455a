//! The gateway: the HTTP and WebSocket server in front of the grid.
//!
//! ```text
//!   client ──► connection ──► calls ──► api/<area> ──► grid ──► partitions
//!          ◄── connection ◄── topics ◄── the grid's change feed ◄───┘
//! ```
//!
//! | module | purpose |
//! |---|---|
//! | `connection`, `protocol` | sockets, HTTP, WebSocket sessions, and the wire format |
//! | `people` | authentication, authorisation and the audit log |
//! | `edge`, `quotas`, `body_budget` | limits on rates, lasting effects and memory |
//! | [`calls`] | the call table, from which routes, messages and API documents are derived |
//! | `api` | the table's entries and handlers, by area |
//! | `topics` | subscriptions, and the fan-out of change events |
//! | `admin`, `pages`, `pictures` | operators' routes, web pages and images |
//!
//! Invariants: every command carries an idempotency key; every queue, cache and message is bounded; a slow, silent or
//! faulty client affects only itself.
//!
//! A gateway runs in a node's process or in its own ([`Home`]). A standalone gateway has no admin routes. It makes no
//! decisions about bids or seats and keeps no durable state, so it can be lost at any time.

mod admin;
mod api;
mod body_budget;
mod cache;
pub mod calls;
mod connection;
mod convert;
mod edge;
mod failure;
#[cfg(any(test, feature = "fuzzing"))]
pub mod fuzzing;
mod gateway;
mod grid;
mod observe;
mod pages;
mod people;
mod pictures;
mod protocol;
mod quotas;
mod response_cache;
mod shared;
mod tasks;
mod topics;

pub use ::tickets::{VerifiedTicket, verify_ticket_code};
pub use admin::{
    AdminError, AdminToken, AdminTokenError, ConsoleBackend, HistoryChange, HistoryEnd,
    HistoryLine, JobProgress, JobProgressSource,
};
pub use api::payments::providers::{Concerned, ProviderQueries, TakesPayments};
pub use api::ticketing::documents::google::IntroducesEvents;
pub use api::ticketing::documents::mails::{Attached, MailContent};
pub use api::ticketing::documents::phones::PassUpdate;
pub use connection::tls::{TlsError, TlsOptions};
pub use gateway::{Gateway, GatewayError, GatewayOptions, Home};
pub use observe::{Activity, PurchaseNote, ServedRequests};
pub use pages::WebFiles;
pub use people::{
    AUDIT_LOG, IdentityKey, IdentityPublicKey, IdentityPublicKeyError, KeysError, Mode, TokenOrder,
    push_key,
};
pub use protocol::SUBPROTOCOL;
pub use topics::{EventReplay, NoBeginning};
