//! The wire protocol, version 1: the types of requests, responses and events.
//!
//! Handlers convert between these types and the domains' types. Fields may be added to requests and
//! responses, but are never renamed or removed.

pub mod code;
mod envelope_fields;
pub(crate) mod frame;
pub mod message;
pub(crate) mod misplaced;
pub(crate) mod owned_call;
pub mod pace;
pub mod page;
pub mod request;
pub mod schema;
pub mod shape;
pub mod space;
pub mod text;
pub mod topic;
pub(crate) mod type_errors;
pub mod unknown_fields;

/// The WebSocket subprotocol of this version.
pub const SUBPROTOCOL: &str = "grid.v1.json";
