//! Token verification, the grid's own key, and the identity provider's client.

mod claims;
pub(crate) mod confidential_client;
pub mod issuers;
pub(crate) mod jwks;
mod keys;
pub(crate) mod own_key;
mod provider_client;
pub mod signatures;
mod verified;
pub mod verifier;
