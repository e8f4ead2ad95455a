//! `/v1/pictures`: the house's pictures. They are in the database alone, which a node's pump reaches for the gateway.
//!
//! Invariants: a picture is committed before its id is told; what an id shows never changes.

pub(crate) mod routes;
mod showing;
mod taking;

pub(crate) use showing::Showing;
pub(crate) use taking::Taking;
