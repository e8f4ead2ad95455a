//! The HTTP interface: the router, and helpers that handlers share. Most routes come from the call table ([`calls`]).
//! Routes that return no JSON or are not for clients have handlers in their own modules.

mod admin_fields;
mod answer;
pub mod calls;
mod cors;
mod discard;
mod extract;
mod identify;
mod ignored_fields;
mod limit;
mod observe;
mod probes;
pub mod problem;
mod reader;
mod route;
pub(crate) mod router;

pub use answer::{created, ok, ok_at};
pub(crate) use extract::idempotency_key;
pub use extract::{AuthenticatedCaller, Body, Listing, caller_or_guest, id, partition};
pub use problem::{HttpResult, Problem};
