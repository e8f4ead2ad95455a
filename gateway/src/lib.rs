//! The gateway: the HTTP and WebSocket server in front of the grid.
//!
//! ```text
//!   client ──► connection ──► calls ──► a handler ───► grid ──► partitions
//!          ◄── connection ◄── topics ◄── the grid's change feed ◄───┘
//! ```
//!
//! | module | purpose |
//! |---|---|
//! | `connection`, `protocol` | sockets, HTTP, WebSocket sessions, and the wire format |
//! | `auth` | authentication, authorisation and the audit log |
//! | `edge`, `quotas`, `body_budget` | limits on rates, lasting effects and memory |
//! | [`calls`] | the call table, from which routes, messages and API documents are derived |
//! | [`units`], [`spaces`] | the calls and routes of deployed units and of spaces |
//! | [`application`] | the calls, routes, topics and pages that an application adds |
//! | `topics` | subscriptions, and the fan-out of change events |
//! | `admin`, `pages` | operators' routes, the console and other static files |
//!
//! Invariants: every command carries an idempotency key; every queue, cache and message is bounded; a slow, silent or
//! faulty client affects only itself.
//!
//! A gateway runs in a node's process or in its own ([`Topology`]). A standalone gateway has no admin routes. It makes no
//! business decisions and keeps no durable state, so it can be lost at any time.

#![allow(missing_docs, reason = "only this workspace uses the crate")]

mod acts;
pub mod admin;
pub mod application;
pub mod auth;
pub mod body_budget;
pub mod cache;
pub mod caller_call;
pub mod calls;
pub mod connection;
pub mod convert;
mod edge;
pub mod effects;
mod error;
mod failure;
mod gateway;
pub mod grid;
mod lineage;
mod no_apps;
pub mod observe;
pub mod pages;
pub mod protocol;
pub mod quotas;
mod response_cache;
mod sections;
pub mod shards;
mod shared;
pub mod spaces;
mod tasks;
pub mod topics;
pub mod units;

pub use acts::Author;
pub use admin::extension::{AdminError, ConsoleBackend};
pub use admin::history_line::{HistoryChange, HistoryEnd, HistoryLine};
pub use admin::job_progress::{JobProgress, JobProgressSource};
pub use admin::table::AdminRoutes;
pub use admin::token::{AdminToken, AdminTokenError};
pub use application::ApplicationFactory;
pub use auth::audit::{AUDIT_LOG, audit_line, is_operator_record};
pub use auth::login::Mode;
pub use auth::tokens::jwks::KeysError;
pub use auth::tokens::own_key::{
    IdentityKey, IdentityPublicKey, IdentityPublicKeyError, TokenSpec,
};
pub use connection::tls::{TlsError, TlsOptions};
pub use error::GatewayError;
pub use failure::{Detail, Failure, Pending};
pub use gateway::{Gateway, GatewayOptions, Topology};
pub use lineage::lineage_of;
pub use no_apps::{PLATFORM_CALLS, no_apps};
pub use observe::activity::Activity;
pub use observe::request_stats::ServedRequests;
pub use pages::folder::WebFiles;
pub use protocol::SUBPROTOCOL;
pub use protocol::code::ErrorCode;
pub use sections::Sections;
pub use shared::Shared;
