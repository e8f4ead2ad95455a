//! Mutual TLS, operators' tokens, and resistance to floods.

pub(crate) mod guest_flood;
mod operators;
pub(crate) mod tls;
