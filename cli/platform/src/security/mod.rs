//! Certificates, secret keys, secrets on the command line, and the node's audit log.

pub(crate) mod audit_log;
pub(crate) mod certs;
pub mod keys;
pub(crate) mod reloads;
pub(crate) mod secret_argument;
