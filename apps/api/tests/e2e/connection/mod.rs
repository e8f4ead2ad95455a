//! HTTP, TLS and the life cycle of WebSockets.

pub(crate) mod bad_input;
pub(crate) mod goodbyes;
pub(crate) mod http;
pub(crate) mod pipelining;
pub(crate) mod requests;
pub(crate) mod tls;
