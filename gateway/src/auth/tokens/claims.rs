//! The claims of a verified token: subject, roles and lifetime.
//!
//! Roles are read from the configured claim (`roles` by default), and from Keycloak's `realm_access.roles` and
//! `resource_access.<client>.roles`.

use std::collections::BTreeMap;

use processing_unit::UserId;
use serde::Deserialize;
use serde_json::Value;
use uuid::Uuid;

/// Length of a UUID with its hyphens.
const UUID_BYTES: usize = 36;
/// Values of the claim `typ` for access tokens.
pub(crate) const ACCESS_TYPES: &[&str] = &["Bearer", "at+jwt"];
/// Values of the claim `typ` for ID tokens.
pub(crate) const ID_TYPES: &[&str] = &["ID"];

/// The claims that the gateway uses. Times are seconds since the Unix epoch; fractions are rejected.
#[derive(Debug, Deserialize)]
pub(crate) struct Claims {
    pub(crate) iss: String,
    pub(crate) sub: String,
    pub(crate) iat: u64,
    pub(crate) exp: u64,
    typ: Option<String>,
    realm_access: Option<Access>,
    #[serde(default)]
    resource_access: BTreeMap<String, Access>,
    /// All other claims, including the roles claim and the profile.
    #[serde(flatten)]
    others: BTreeMap<String, Value>,
}

#[derive(Debug, Deserialize)]
struct Access {
    #[serde(default)]
    roles: Vec<String>,
}

impl Claims {
    /// Whether `typ` is absent or one of these types. This excludes refresh tokens, for example.
    pub(crate) fn has_type(&self, types: &[&str]) -> bool {
        self.typ
            .as_deref()
            .is_none_or(|typ| types.iter().any(|known| known.eq_ignore_ascii_case(typ)))
    }

    /// The user ID: the subject if it is a UUID, or else a UUID derived from the subject and the issuer, so that equal
    /// names at different issuers are different users.
    pub(crate) fn user(&self) -> UserId {
        let verbatim = Some(&self.sub)
            .filter(|sub| sub.len() == UUID_BYTES)
            .and_then(|sub| Uuid::try_parse(sub).ok());
        UserId(verbatim.unwrap_or_else(|| {
            let issuer = Uuid::new_v5(&Uuid::NAMESPACE_URL, self.iss.as_bytes());
            Uuid::new_v5(&issuer, self.sub.as_bytes())
        }))
    }

    /// The claims that have no field here.
    pub(crate) fn others(&self) -> &BTreeMap<String, Value> {
        &self.others
    }

    /// Whether the claim `amr` (RFC 8176) has one of these authentication methods.
    pub(crate) fn has_method(&self, wanted: &[String]) -> bool {
        let methods = self.others.get("amr").and_then(Value::as_array);
        let mut methods = methods.into_iter().flatten().filter_map(Value::as_str);
        methods.any(|method| wanted.iter().any(|one| one == method))
    }

    /// The roles in `claim`, and Keycloak's roles for the realm and for `client`.
    pub(crate) fn role_names(&self, claim: &str, client: &str) -> impl Iterator<Item = &str> {
        let named = match self.others.get(claim) {
            Some(Value::Array(names)) => names.as_slice(),
            Some(one) => std::slice::from_ref(one),
            None => &[],
        };
        let realm = self.realm_access.iter().flat_map(|access| &access.roles);
        let client = self.resource_access.get(client);
        let client = client.into_iter().flat_map(|access| &access.roles);
        let keycloak_roles = realm.chain(client).map(String::as_str);
        named.iter().filter_map(Value::as_str).chain(keycloak_roles)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::auth::roles::{Role, Roles};

    fn roles(claims: &Claims, claim: &str, client: &str) -> Roles {
        Roles::of(claims.role_names(claim, client), &[])
    }

    fn claims(rest: &str) -> Claims {
        let text = format!(r#"{{"iss":"https://a","sub":"anna","iat":1,"exp":2{rest}}}"#);
        serde_json::from_str(&text).expect("claims")
    }

    #[test]
    fn roles_are_found_where_keycloak_puts_them() {
        let shaped = claims(
            r#","realm_access":{"roles":["bidder","offline_access"]},
               "resource_access":{"spacegrid":{"roles":["host"]},"account":{"roles":["admin"]}}"#,
        );
        let found = roles(&shaped, "roles", "spacegrid");
        assert_eq!(found, Roles::of(["bidder", "host"].into_iter(), &[]));
        assert!(!found.has(Role::ADMIN), "another client's role");
        assert_eq!(roles(&claims(""), "roles", "spacegrid"), Roles::default());
    }

    #[test]
    fn roles_are_found_in_the_claim_of_the_settings_alone() {
        let named = "https://shop.example/roles";
        let shaped = claims(
            r#","roles":["manager"],"https://shop.example/roles":["host",7],"group":"bidder""#,
        );
        let only = |role| Roles::of([role].into_iter(), &[]);
        assert_eq!(roles(&shaped, "roles", "x"), only("manager"));
        assert_eq!(roles(&shaped, named, "x"), only("host"));
        assert_eq!(roles(&shaped, "group", "x"), only("bidder"));
        assert_eq!(roles(&shaped, "groups", "x"), Roles::default());
    }

    #[test]
    fn a_subject_is_a_uuid_or_becomes_one_of_its_issuer() {
        let id = "6f0e2d52-3a5c-4c8e-9b58-1f2d3c4b5a69";
        let mut named = claims("");
        let annas = named.user();
        assert_eq!(annas, claims("").user());
        named.iss = "https://b".to_owned();
        assert_ne!(annas, named.user(), "the same subject at another issuer");
        named.sub = id.to_owned();
        let verbatim = UserId(Uuid::parse_str(id).expect("a UUID"));
        assert_eq!(named.user(), verbatim);
        // Other spellings of the same UUID are other subjects.
        named.sub = id.replace('-', "");
        assert_ne!(named.user(), verbatim);
    }

    #[test]
    fn only_tokens_of_the_wanted_kind_are_taken() {
        assert!(claims("").has_type(ACCESS_TYPES) && claims("").has_type(ID_TYPES));
        assert!(claims(r#","typ":"Bearer""#).has_type(ACCESS_TYPES));
        assert!(!claims(r#","typ":"Bearer""#).has_type(ID_TYPES));
        for typ in ["ID", "Refresh", "Offline", "Logout"] {
            let typed = claims(&format!(r#","typ":"{typ}""#));
            assert!(!typed.has_type(ACCESS_TYPES), "{typ}");
            assert_eq!(typed.has_type(ID_TYPES), typ == "ID", "{typ}");
        }
    }
}
