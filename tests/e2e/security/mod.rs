//! Mutual TLS, operators' tokens, the rotation of secrets, and resistance to floods.

pub(crate) mod guest_flood;
mod operators;
mod rotation;
mod stale_keys;
pub(crate) mod tls;
