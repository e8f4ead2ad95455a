//! The operators' routes under `/admin/v1`, which need the admin token.
//!
//! A new route is a file here and a line in [`routes::routes`]. [`guard`] covers every path that starts with `/admin/`, so
//! no route can be added without it. The console's socket, `/admin/live`, checks the token itself.
//!
//! The token does not identify an operator. It proves that its holder can read the node's data directory, or got the token
//! from a user who can.

mod access;
mod clock;
pub(crate) mod elastic;
pub(crate) mod ended;
mod extension;
mod feature_level;
pub(crate) mod guard;
mod history;
mod history_line;
mod job_progress;
pub(crate) mod members;
mod messages;
pub(crate) mod operate;
pub(crate) mod outbox;
pub(crate) mod outbox_retry;
mod people;
pub(crate) mod routes;
mod sessions;
mod status;
mod suspended;
mod token;
pub(crate) mod units;

pub(crate) use access::AdminAccess;
pub use extension::{AdminError, ConsoleBackend};
pub use history_line::{HistoryChange, HistoryEnd, HistoryLine};
pub use job_progress::{JobProgress, JobProgressSource};
pub use token::{AdminToken, AdminTokenError};
