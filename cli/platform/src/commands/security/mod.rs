//! Commands that issue certificates and tokens.

pub(crate) mod certs;
pub(crate) mod operator;
pub(crate) mod token;
