//! Mutual TLS, the admin token, and resistance to floods.

pub(crate) mod guest_flood;
pub(crate) mod tls;
