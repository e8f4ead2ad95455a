//! The operators' routes under `/admin/v1`, which need the admin token.
//!
//! A new route is a file here and a line in [`routes::routes`]. [`guard`] covers every path that starts with `/admin/`, so
//! no route can be added without it. The console's socket, `/admin/live`, checks the token itself.
//!
//! The token does not identify an operator. It proves that its holder can read the node's data directory, or got the token
//! from a user who can.

mod access;
mod clock;
pub mod elastic;
pub(crate) mod extension;
mod feature_level;
pub(crate) mod guard;
mod history;
pub(crate) mod history_line;
pub(crate) mod job_progress;
pub mod members;
pub mod messages;
pub mod operate;
pub(crate) mod outbox;
pub(crate) mod outbox_retry;
pub mod records;
pub(crate) mod routes;
mod sessions;
mod status;
mod suspended;
pub(crate) mod token;
pub mod units;

pub(crate) use access::AdminAccess;
