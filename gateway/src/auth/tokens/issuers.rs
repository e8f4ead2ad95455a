//! The tokens that the application issues itself.

use std::fmt::Debug;
use std::net::IpAddr;
use std::sync::Arc;

use super::own_key::IdentityPublicKey;
use super::verifier::TokenError;
use crate::auth::caller::Caller;

#[derive(Debug, Default)]
pub struct TokenIssuers {
    pub sessions: Option<Arc<dyn SessionTokens>>,
    pub restricted: Option<Arc<dyn RestrictedKey>>,
}

/// Tokens of the application's own sessions. They are valid in both authentication modes, `trusted` and `token`.
pub trait SessionTokens: Debug + Send + Sync {
    /// Whether the token claims to be one of these. Nothing is verified.
    fn has_own_header(&self, token: &str) -> bool;

    fn verify(&self, token: &str, address: IpAddr) -> Result<Caller, TokenError>;
}

/// A key that signs tokens like the grid's own, but only for some users and roles, and never with a second factor.
pub trait RestrictedKey: Debug + Send + Sync {
    fn public(&self) -> IdentityPublicKey;

    fn may_sign_for(&self, caller: &Caller) -> bool;
}

/// The lifetime of an account's access token.
pub const TOKEN_LIFE_S: u64 = 600;
