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
/// Only these claims are split at spaces: a group named `site admin` must not grant `admin`.
const SCOPE_CLAIMS: [&str; 2] = ["scope", "scp"];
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
    /// The later of `iat` and `nbf`; `None` if `nbf` is no number.
    pub(crate) fn valid_from_s(&self) -> Option<u64> {
        let not_before = self.others.get("nbf").filter(|nbf| !nbf.is_null());
        let not_before_s = not_before.map_or(Some(0.0), Value::as_f64)?;
        Some(self.iat.max(not_before_s.round() as u64))
    }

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

    /// The issuer, the subject, or a claim that has no field here.
    pub(crate) fn get(&self, name: &str) -> Option<Value> {
        match name {
            "iss" => Some(self.iss.as_str().into()),
            "sub" => Some(self.sub.as_str().into()),
            _ => self.others.get(name).cloned(),
        }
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

    /// Whether the token has an `aud` that the library has compared. The library skips one of another type.
    pub(crate) fn has_audience(&self) -> bool {
        match self.others.get("aud") {
            Some(Value::Array(all)) => all.iter().all(Value::is_string),
            one => one.is_some_and(Value::is_string),
        }
    }

    /// The client of an access token without `aud`. `None` also for Cognito's other tokens, and for Clerk's unfinished logins.
    pub(crate) fn client_without_audience(&self) -> Option<&str> {
        let claim = |name: &str| self.others.get(name);
        let is_usable = claim("aud").is_none()
            && claim("token_use").is_none_or(|kind| kind == "access")
            && claim("sts").is_none_or(|status| status != "pending");
        claim("client_id")
            .or(claim("azp"))?
            .as_str()
            .filter(|_| is_usable)
    }

    /// The values of the claim with this name, or else at this dotted path. `None` if the path crosses a value that is no object.
    fn values_of(&self, claim: &str) -> Option<&[Value]> {
        let mut found = self.others.get(claim);
        if found.is_none()
            && let Some((first, rest)) = claim.split_once('.')
        {
            found = self.others.get(first);
            for name in rest.split('.') {
                found = match found {
                    None | Some(Value::Null) => None,
                    Some(parent) => parent.as_object()?.get(name),
                };
            }
        }
        Some(match found {
            Some(Value::Array(values)) => values.as_slice(),
            None | Some(Value::Null) => &[],
            Some(one) => std::slice::from_ref(one),
        })
    }

    /// Whether `claim` has more than names: an object, a number, or a list that was joined into one text.
    pub(crate) fn has_unreadable_roles(&self, claim: &str) -> bool {
        self.values_of(claim).is_none_or(|values| match values {
            [Value::String(text)] => {
                !SCOPE_CLAIMS.contains(&claim) && text.contains([' ', ',', '['])
            }
            _ => !values.iter().all(Value::is_string),
        })
    }

    /// The roles in `claim`, and Keycloak's roles for the realm and for `clients`: one name, or several with spaces between.
    pub(crate) fn role_names(&self, claim: &str, clients: &str) -> impl Iterator<Item = &str> {
        let is_scope = SCOPE_CLAIMS.contains(&claim);
        let values = self.values_of(claim).unwrap_or_default();
        let named = values
            .iter()
            .filter_map(Value::as_str)
            .flat_map(move |text| text.split(move |c: char| is_scope && c == ' '));
        let realm = self.realm_access.iter().flat_map(|access| &access.roles);
        // One client's name may itself contain a space.
        let accesses: Vec<_> = match self.resource_access.get(clients) {
            Some(access) => vec![access],
            None => clients
                .split_whitespace()
                .filter_map(|name| self.resource_access.get(name))
                .collect(),
        };
        let client = accesses.into_iter().flat_map(|access| &access.roles);
        let keycloak_roles = realm.chain(client).map(String::as_str);
        named.chain(keycloak_roles)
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
        assert_eq!(roles(&shaped, "roles", "shop spacegrid"), found);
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
    fn a_roles_claim_is_read_or_reported() {
        for (claim, rest, is_admin, is_reported) in [
            ("roles", "", false, false),
            ("roles", r#","roles":null"#, false, false),
            ("roles", r#","roles":"site admin""#, false, true),
            ("roles", r#","roles":{"admin":false}"#, false, true),
            ("roles", r#","roles":["admin",7]"#, true, true),
            ("scp", r#","scp":"openid admin""#, true, false),
            ("a.b", r#","a":{"b":["admin"]}"#, true, false),
            ("a.b", r#","a":{}"#, false, false),
            ("a.b", r#","a":"admin""#, false, true),
        ] {
            let token = claims(rest);
            assert_eq!(
                roles(&token, claim, "x").has(Role::ADMIN),
                is_admin,
                "{rest}"
            );
            assert_eq!(token.has_unreadable_roles(claim), is_reported, "{rest}");
        }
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
