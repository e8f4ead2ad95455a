//! The caller of a request: user ID, roles and token lifetime.

use std::net::IpAddr;

use axum::http::HeaderMap;
use processing_unit::{Actor, UserId};
use uuid::Uuid;

use super::roles::{Role, Roles};
use super::token_texts::TextId;

/// Header that names the caller.
const USER_HEADER: &str = "x-user-id";
/// Header with the caller's roles, separated by commas.
pub(super) const ROLES_HEADER: &str = "x-roles";

/// The sender of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Caller {
    /// Random and unique for an anonymous caller.
    pub user: UserId,
    /// Role `manager` or `admin`.
    pub is_manager: bool,
    pub roles: Roles,
    pub unit_roles: TextId,
    pub unit_claims: TextId,
    pub is_anonymous: bool,
    /// When the token was issued, in seconds since the Unix epoch.
    pub issued_at_s: u64,
    /// When the token expires, in seconds since the Unix epoch.
    pub expires_at_s: Option<u64>,
    pub address: IpAddr,
    /// The session ID, if the caller has logged in to an account.
    pub session: Option<Uuid>,
    /// Whether the token proves a second factor, or needs none.
    pub has_second_factor: bool,
    /// Roles that do not count, because the token has no second factor. They are not in `roles`.
    pub withheld: Roles,
}

/// The result of authenticating an HTTP request, before its handler runs.
#[derive(Clone, Copy, Debug)]
pub struct Identified(pub Option<Caller>);

impl Caller {
    /// The caller named by the headers, or by a WebSocket's query. They may claim any role.
    pub(crate) fn from_trusted(
        headers: &HeaderMap,
        query_user: Option<&str>,
        address: IpAddr,
        app_roles: &[Role],
    ) -> Option<Self> {
        let named = match headers.get(USER_HEADER) {
            Some(value) => value.to_str().ok()?,
            None => query_user?,
        };
        let user = UserId(Uuid::try_parse(named.trim()).ok()?);
        let caller = Self::known(user, Roles::default(), 0, None, address);
        Some(caller.with_claimed_roles(headers, app_roles))
    }

    /// The manager for an admin request that claims no user and no role. The CLI claims the same ID.
    pub(crate) fn default_operator(headers: &HeaderMap, address: IpAddr) -> Option<Self> {
        const OPERATOR: UserId = UserId(Uuid::from_u128(0x0e7a_7042_0000_4000_8000_0000_0000_0001));
        let roles = Roles::new(&[Role::MANAGER]);
        let has_claim = headers.contains_key(USER_HEADER) || headers.contains_key(ROLES_HEADER);
        (!has_claim).then(|| Self::known(OPERATOR, roles, 0, None, address))
    }

    /// Adds the default roles of mode `trusted` and the roles that the headers claim.
    pub(super) fn with_claimed_roles(self, headers: &HeaderMap, app_roles: &[Role]) -> Self {
        let named = headers
            .get(ROLES_HEADER)
            .and_then(|value| value.to_str().ok())
            .unwrap_or_default();
        let claimed = Roles::of(named.split(',').map(str::trim), app_roles);
        let roles = claimed.and(self.roles).and(Roles::TRUSTED);
        Self {
            session: self.session,
            ..Self::known(
                self.user,
                roles,
                self.issued_at_s,
                self.expires_at_s,
                self.address,
            )
        }
    }

    /// An authenticated caller, without a session, a second factor or unit roles.
    pub fn known(
        user: UserId,
        roles: Roles,
        issued_at_s: u64,
        expires_at_s: Option<u64>,
        address: IpAddr,
    ) -> Self {
        Self {
            user,
            is_manager: roles.has(Role::MANAGER) || roles.has(Role::ADMIN),
            roles,
            unit_roles: TextId::default(),
            unit_claims: TextId::default(),
            is_anonymous: false,
            issued_at_s,
            expires_at_s,
            address,
            session: None,
            has_second_factor: false,
            withheld: Roles::default(),
        }
    }

    /// An anonymous caller. The ID must be unique, so that the caller owns nothing.
    pub(crate) fn anonymous(id: Uuid, address: IpAddr) -> Self {
        Self {
            is_anonymous: true,
            ..Self::known(UserId(id), Roles::default(), 0, None, address)
        }
    }

    /// Whether the caller's roles give them rights over the entities that they host.
    pub(crate) fn may_host(self) -> bool {
        self.is_manager || self.roles.has(Role::HOST)
    }

    /// The caller as the domains know them.
    pub fn actor(self) -> Actor {
        Actor {
            user: self.user,
            is_manager: self.is_manager,
            lacks_host_role: !self.may_host(),
            lacks_second_factor: self.withheld.has(Role::NAMED_STAFF),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    #[test]
    fn a_trusted_caller_is_a_uuid_with_roles() {
        let mut headers = HeaderMap::new();
        let from = |headers: &HeaderMap, query: Option<&str>| {
            Caller::from_trusted(headers, query, Ipv4Addr::LOCALHOST.into(), &[])
        };
        let id = "6f0e2d52-3a5c-4c8e-9b58-1f2d3c4b5a69";
        assert_eq!(from(&headers, None), None);
        assert_eq!(from(&headers, Some("me")), None);
        let plain = from(&headers, Some(id)).expect("known");
        assert!(!plain.is_manager && plain.roles == Roles::of(["bidder", "host"].into_iter(), &[]));
        headers.insert(USER_HEADER, id.parse().expect("header"));
        headers.insert(ROLES_HEADER, "host, manager".parse().expect("header"));
        assert!(from(&headers, None).is_some_and(|c| c.is_manager));
        headers.insert(USER_HEADER, "nobody".parse().expect("header"));
        assert_eq!(from(&headers, Some(id)), None);
    }
}
