//! The call table: every command and query of the API, declared once.
//!
//! ```text
//!   CallTable ──┬─► HTTP routes, WebSocket messages, permissions, quotas, rate-limit prices, metrics
//!               ├─► `grid call`, with its help
//!               └─► /openapi.json, /asyncapi.json, calls.d.ts
//! ```
//!
//! This module is the mechanism; the entries come from [`crate::units`], [`crate::spaces`] and the application. An entry names a handler, whose
//! parameter and return types define the request and the response. A call may have a standard name and path beside its released ones.

pub mod cached;
mod call;
mod context;
mod guard;
pub(crate) mod handler;
pub(crate) mod large;
pub mod operation;
pub mod partial;
mod raw_request;
mod response;
mod table;
mod untagged;

pub use crate::auth::authorisation::Permission;
pub use call::{BodyGuard, Call, Cost, Decoded, Precheck, ReadTarget, Signature, StartFn};
pub use context::CallContext;
pub use handler::{Input, Serve};
pub use operation::{Operation, Requester, derived_bits};
pub use raw_request::{PathValues, RawRequest};
pub use response::{CallResponse, CallResult, Positioned, Work};
pub use table::{CallTable, TopicKind};
pub use untagged::Untagged;
