//! Names and email addresses from providers' tokens, for users who have not entered them here.
//!
//! They are only kept in a bounded in-memory cache.

use std::collections::BTreeMap;

use processing_unit::UserId;
use serde_json::Value;

use crate::cache::Cache;

/// The cache's capacity, in users.
const USERS_MAX: usize = 20_000;
/// Longer names and email addresses are ignored.
const TEXT_BYTES_MAX: usize = 254;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProfileClaims {
    pub name: Option<String>,
    pub email: Option<String>,
    /// Whether the provider has verified the email address.
    pub is_proven: bool,
}

#[derive(Debug)]
pub(crate) struct ProfileClaimsCache(Cache<UserId, ProfileClaims>);

impl Default for ProfileClaimsCache {
    fn default() -> Self {
        Self(Cache::new(USERS_MAX))
    }
}

impl ProfileClaimsCache {
    /// Caches and returns the OpenID Connect claims `name` and `email`, if either is present.
    pub(super) fn remember(
        &self,
        user: UserId,
        claims: &BTreeMap<String, Value>,
    ) -> Option<ProfileClaims> {
        let text = |name: &str| {
            let text = claims.get(name)?.as_str()?.trim();
            (1..=TEXT_BYTES_MAX)
                .contains(&text.len())
                .then(|| text.to_owned())
        };
        let (name, email) = (text("name"), text("email"));
        if name.is_none() && email.is_none() {
            return None;
        }
        // Some providers send this boolean as a string.
        let is_proven = claims
            .get("email_verified")
            .is_some_and(|value| *value == Value::Bool(true) || value.as_str() == Some("true"));
        let profile_claims = ProfileClaims {
            name,
            email,
            is_proven,
        };
        self.insert(user, &profile_claims);
        Some(profile_claims)
    }

    pub(super) fn insert(&self, user: UserId, claims: &ProfileClaims) {
        self.0.insert(user, claims.clone());
    }

    pub(super) fn of(&self, user: UserId) -> Option<ProfileClaims> {
        self.0.get(user)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use uuid::Uuid;

    use super::*;

    #[test]
    fn an_email_address_is_verified_only_if_the_provider_says_so() {
        let known = ProfileClaimsCache::default();
        let ann = UserId(Uuid::from_u128(1));
        for (claims, wanted) in [
            (json!({}), None),
            (json!({"email": "", "name": 7}), None),
            (json!({"email": "ann@a.example"}), Some(false)),
            (
                json!({"email": "ann@a.example", "email_verified": false}),
                Some(false),
            ),
            (
                json!({"email": "ann@a.example", "email_verified": true}),
                Some(true),
            ),
            (
                json!({"email": "ann@a.example", "email_verified": "true"}),
                Some(true),
            ),
        ] {
            let claims = serde_json::from_value(claims).expect("claims");
            known.remember(ann, &claims);
            assert_eq!(
                known.of(ann).map(|known| known.is_proven),
                wanted,
                "{claims:?}"
            );
        }
    }
}
