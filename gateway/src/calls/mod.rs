//! The call table: every command and query of the API, declared once.
//!
//! ```text
//!   CALLS ──┬─► HTTP routes, WebSocket messages, permissions, quotas, rate-limit prices, metrics
//!           ├─► `grid call`, with its help
//!           └─► /openapi.json, /asyncapi.json, calls.d.ts (`documents`)
//! ```
//!
//! This module is the mechanism; the entries are in `api/<area>/`. An entry names a handler, whose parameter and return
//! types define the request and the response. Most calls need no handler of their own, because the request is a domain's
//! command or query as it is (`builders`).
//!
//! A call may have a standard name and path beside its released ones. [`named`] finds it by either name.

pub(crate) mod builders;
mod cached;
pub(crate) mod call;
pub(crate) mod context;
#[cfg(test)]
mod documents;
pub(crate) mod domains;
pub(crate) mod guard;
mod large;
pub(crate) mod operation;
mod partial;
pub(crate) mod queries;
pub(crate) mod sent;
mod table;
mod topic_table;
mod untagged;

pub use crate::people::authorisation::Who;
pub(crate) use builders::{command_with, query_with};
pub use call::Call;
pub(crate) use call::Price;
pub(crate) use context::{CallContext, CallResult, Positioned, Work};
pub(crate) use domains::{answer, execute, on_own_behalf, plain, refused};
pub(crate) use guard::Guard;
pub(crate) use large::LargeRequest;
pub(crate) use operation::{Operation, Requester, minted};
pub(crate) use queries::query_all;
pub(crate) use sent::{Parts, Sent};
pub use table::{CALLS, named};
pub(crate) use topic_table::{current_state, watched};
pub(crate) use untagged::Untagged;
