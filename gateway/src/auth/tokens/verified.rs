//! The cache of verified tokens, so that a client's requests cost one signature check and not one each.
//!
//! It holds only what a token itself proves: `Identity` checks revocations on every request. Invalid tokens are never cached.

use std::ops::Range;
use std::sync::Arc;

use ring::digest::{SHA256, digest};

use crate::auth::caller::Caller;
use crate::auth::profile_claims::ProfileClaims;
use crate::cache::Cache;

/// Beyond either limit the least recently used tokens are dropped, and verified again on their next use.
const TOKENS_MAX: usize = 50_000;
const BYTES_MAX: usize = 16 << 20;

/// A token's SHA-256. With a weaker hash, a forged token could match a verified one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct TokenHash([u8; 32]);

impl TokenHash {
    pub(super) fn of(token: &str) -> Self {
        let mut hash = [0; 32];
        hash.copy_from_slice(digest(&SHA256, token.as_bytes()).as_ref());
        Self(hash)
    }
}

#[derive(Debug)]
pub(super) struct Verified {
    pub(super) caller: Caller,
    pub(super) profile: Option<ProfileClaims>,
    /// From the verification to the expiry. At other times only a full check can apply `nbf` and the leeway.
    pub(super) valid_s: Range<u64>,
    /// The version of the provider's keys when the verification began.
    pub(super) keys_version: u64,
}

impl Verified {
    fn bytes(&self) -> usize {
        let texts = self.profile.iter().flat_map(|of| [&of.name, &of.email]);
        size_of::<Self>() + texts.flatten().map(String::len).sum::<usize>()
    }
}

#[derive(Debug)]
pub(super) struct VerifiedTokens(Cache<TokenHash, Arc<Verified>>);

impl Default for VerifiedTokens {
    fn default() -> Self {
        let bytes_of = |token: &Arc<Verified>| token.bytes();
        Self(Cache::within_bytes(TOKENS_MAX, BYTES_MAX, bytes_of))
    }
}

impl VerifiedTokens {
    pub(super) fn get(
        &self,
        hash: TokenHash,
        now_s: u64,
        keys_version: u64,
    ) -> Option<Arc<Verified>> {
        let token = self.0.get(hash)?;
        (token.valid_s.contains(&now_s) && token.keys_version == keys_version).then_some(token)
    }

    pub(super) fn insert(&self, hash: TokenHash, token: Verified) {
        // If a table was full, the token is not cached, so that a retry can store its roles and claims.
        if token.caller.unit_roles.is_stored() && token.caller.unit_claims.is_stored() {
            self.0.insert(hash, Arc::new(token));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_token_is_cached_until_it_expires_or_the_keys_change() {
        let (tokens, hash) = (VerifiedTokens::default(), TokenHash::of("a.b.c"));
        let token = Verified {
            caller: Caller::anonymous(Uuid::nil(), Ipv4Addr::LOCALHOST.into()),
            profile: None,
            valid_s: 100..200,
            keys_version: 1,
        };
        tokens.insert(hash, token);
        let found = [99, 100, 199, 200].map(|now_s| tokens.get(hash, now_s, 1).is_some());
        assert_eq!(found, [false, true, true, false]);
        assert!(tokens.get(hash, 150, 2).is_none());
        assert!(tokens.get(TokenHash::of("a.b.d"), 150, 1).is_none());
    }
}
