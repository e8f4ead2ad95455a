//! The operators' routes under `/admin/v1`, which need the admin token or a named operator's token.
//!
//! A new route is a file here and a row in [`routes::routes`], which states its access and describes it. [`guard`] covers every path that starts
//! with `/admin/`, and lets no named operator reach a route without a row. The console's socket, `/admin/live`, checks the token
//! itself.

mod access;
mod clock;
pub mod description;
mod dry_run;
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
pub mod operators;
pub(crate) mod outbox;
pub(crate) mod outbox_retry;
pub mod records;
pub mod routes;
mod sessions;
mod standby;
mod status;
mod suspended;
pub mod table;
pub(crate) mod token;
pub mod units;

pub(crate) use access::{AdminAccess, Operator};
