//! Commands that issue certificates and tokens.

pub(crate) mod certs;
pub(crate) mod token;
