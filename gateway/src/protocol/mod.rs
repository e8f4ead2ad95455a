//! The wire protocol, version 1: the types of requests, responses and events.
//!
//! The modules under `api` convert between these types and the domains' types. Fields may be added to requests and
//! responses, but are never renamed or removed.

pub(crate) mod amount;
pub(crate) mod body;
pub(crate) mod code;
mod envelope_fields;
pub(crate) mod frame;
pub(crate) mod message;
pub(crate) mod misplaced;
pub(crate) mod owned_call;
pub(crate) mod pace;
pub(crate) mod page;
pub(crate) mod request;
pub(crate) mod schema;
pub(crate) mod shape;
pub(crate) mod text;
pub(crate) mod topic;
pub(crate) mod type_errors;
pub(crate) mod unknown_fields;
pub(crate) mod view;
pub(crate) mod waiting;

/// The WebSocket subprotocol of this version.
pub const SUBPROTOCOL: &str = "grid.v1.json";
