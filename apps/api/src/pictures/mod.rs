//! `/v1/pictures`: uploading and serving pictures. They are stored only in the database, which the gateway reaches through
//! a node's data pump.
//!
//! Invariants: a picture is committed before its ID is returned; the content of an ID never changes.

pub(crate) mod downloads;
pub(crate) mod routes;
pub(crate) mod uploads;
