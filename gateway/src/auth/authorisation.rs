//! Role-based authorisation.
//!
//! Each call declares its [`Permission`] in the call table; the few routes that are not calls are listed here. The
//! domain then checks ownership.
//!
//! Invariant: a route without a row is rejected. A test checks that every route under `/v1/` has one.

use axum::http::Method;

use super::caller::Caller;
use super::roles::Role;

/// The class of callers that may perform an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Permission {
    /// All callers, including anonymous ones.
    Anybody,
    /// All callers, or only authenticated ones if `guests_may_watch` is off.
    Watcher,
    /// Authenticated callers who read their own data, including those who came by an emailed link.
    Owner,
    /// Authenticated callers, except those who came by an emailed link.
    Known,
    /// Bidders.
    Bidder,
    /// Bidders, and guests who buy without an account.
    Buyer,
    /// Bidders, buyers, and cashiers, who confirm payments.
    Payer,
    /// Hosts, for their own auctions and events, managers and admins.
    Seller,
    /// Hosts, managers, admins, and stewards, who check tickets in.
    Steward,
    /// Managers and admins.
    Staff,
}

/// An anonymous caller.
const ANONYMOUS: u16 = 1 << 4;
/// An authenticated caller, with any roles.
const AUTHENTICATED: u16 = 1 << 5;
const BIDDER: u16 = Role::Bidder as u16;
const BUYER: u16 = Role::Buyer as u16;
const HOST: u16 = Role::Host as u16;
const HOLDER: u16 = Role::Holder as u16;
const STAFF: u16 = Role::Manager as u16 | Role::Admin as u16;

impl Permission {
    const fn roles(self) -> u16 {
        match self {
            Self::Anybody | Self::Watcher => ANONYMOUS | AUTHENTICATED,
            Self::Owner => AUTHENTICATED | HOLDER,
            Self::Known => AUTHENTICATED,
            Self::Bidder => BIDDER,
            Self::Buyer => BIDDER | BUYER,
            Self::Payer => BIDDER | BUYER | Role::Cashier as u16,
            Self::Seller => HOST | STAFF,
            Self::Steward => HOST | STAFF | Role::Steward as u16,
            Self::Staff => STAFF,
        }
    }

    /// Whether guests who buy without an account are included.
    pub(crate) const fn has_buyers(self) -> bool {
        self.roles() & (AUTHENTICATED | BUYER) != 0
    }

    /// Whether guests and plain accounts are excluded.
    pub const fn needs_staff_role(self) -> bool {
        self.roles() & (ANONYMOUS | AUTHENTICATED | BIDDER | BUYER) == 0
    }

    /// The error message for a caller who lacks the role.
    pub(crate) const fn denial_message(self) -> &'static str {
        match self {
            Self::Bidder => "that needs the role bidder",
            Self::Buyer => "that needs the role bidder or buyer",
            Self::Payer => "that needs the role bidder or cashier",
            Self::Seller => "that needs the role host or manager",
            Self::Steward => "that needs the role steward, host or manager",
            Self::Staff => "that needs the role manager",
            Self::Anybody | Self::Watcher | Self::Owner | Self::Known => {
                "your roles do not allow that"
            }
        }
    }
}

/// An operation that needs authorisation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Action {
    /// The action's name in the audit log and the purchase log.
    pub name: &'static str,
    pub who: Permission,
}

impl Action {
    /// Connection upkeep: ping, unsubscribe, and renew the token.
    pub(crate) const KEEP_CONNECTION: Self = Self::new("keep_connection", Permission::Anybody);
    /// Read public entities, and subscribe to them.
    pub const WATCH: Self = Self::new("watch", Permission::Watcher);
    /// Read public information, such as the gateway's health and the ticket verification key.
    pub const SEE_PUBLIC: Self = Self::new("see_public", Permission::Anybody);
    /// Get WebSocket tickets, and end the session.
    pub const OWN_SESSION: Self = Self::new("own_session", Permission::Owner);

    pub const fn new(name: &'static str, who: Permission) -> Self {
        Self { name, who }
    }
}

/// Whether the caller may perform the action. `None` is treated as a guest.
pub fn allows(action: Action, caller: Option<&Caller>, guests_may_watch: bool) -> bool {
    let who = match caller.filter(|caller| !caller.is_guest) {
        None if action.who == Permission::Watcher && !guests_may_watch => return false,
        None => ANONYMOUS,
        // A caller who came by an emailed link gets no other rights.
        Some(caller) if caller.roles.has(Role::Holder) => ANONYMOUS | HOLDER,
        Some(caller) => AUTHENTICATED | caller.roles.0,
    };
    action.who.roles() & who != 0
}

/// The routes under `/v1/` that are not calls.
static ROUTE_RULES: &[RouteRule] = &[
    (Method::GET, "/v1/login", Action::SEE_PUBLIC),
    (Method::POST, "/v1/login/tokens", Action::SEE_PUBLIC),
    (Method::POST, "/v1/ws-tickets", Action::OWN_SESSION),
    (Method::POST, "/v1/logout", Action::OWN_SESSION),
    (Method::GET, "/v1/route", Action::SEE_PUBLIC),
    (Method::GET, "/v1/units", Action::WATCH),
    (Method::GET, "/v1/units/{unit}", Action::WATCH),
    (Method::GET, "/v1/units/{unit}/openapi.json", Action::WATCH),
    (Method::GET, "/v1/units/{unit}/asyncapi.json", Action::WATCH),
    // Each space then checks its own roles.
    (Method::GET, "/v1/spaces/*", Action::WATCH),
    (Method::PUT, SPACE_ENTRY, Action::WATCH),
    (Method::PATCH, SPACE_ENTRY, Action::WATCH),
    (Method::DELETE, SPACE_ENTRY, Action::WATCH),
];
const SPACE_ENTRY: &str = "/v1/spaces/{space}/entries/{*key}";

/// The permission for a method of a route. A pattern that ends in `*` covers all routes with that prefix.
pub type RouteRule = (Method, &'static str, Action);

/// The result of looking a route up in the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoutePermission {
    /// The route needs permission for this action.
    For(Action),
    /// The route has rows, but none for this method.
    NoMethod,
    /// The route has no row, so all callers are rejected.
    Nobody,
}

/// Looks up a request's action by method and route pattern. Routes outside `/v1/` pass: probes and pages are public,
/// and admin routes have their own guard.
pub fn route_permission(
    method: &Method,
    pattern: &str,
    app_rules: &[RouteRule],
) -> RoutePermission {
    if !pattern.starts_with("/v1/") {
        return RoutePermission::For(Action::SEE_PUBLIC);
    }
    let method = match *method {
        Method::HEAD => &Method::GET,
        _ => method,
    };
    let matches_wildcard = |row: &str| {
        row.strip_suffix('*')
            .is_some_and(|start| pattern.starts_with(start))
    };
    let mut rows = ROUTE_RULES
        .iter()
        .chain(app_rules)
        .filter(|(_, row, _)| *row == pattern || matches_wildcard(row))
        .peekable();
    if rows.peek().is_none() {
        return RoutePermission::Nobody;
    }
    match rows.find(|(allowed, _, _)| allowed == method) {
        Some((_, _, action)) => RoutePermission::For(*action),
        None => RoutePermission::NoMethod,
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use processing_unit::UserId;
    use uuid::Uuid;

    use super::*;
    use crate::auth::roles::Roles;

    fn with(roles: &[&str]) -> Caller {
        let roles = Roles::of(roles.iter().copied());
        let user = UserId(Uuid::nil());
        Caller::known(user, roles, 0, None, Ipv4Addr::LOCALHOST.into())
    }

    #[test]
    fn guests_watch_only_if_the_setting_allows_it() {
        let guest = Caller::guest(Uuid::nil(), Ipv4Addr::LOCALHOST.into());
        for guest in [None, Some(&guest)] {
            assert!(!allows(Action::WATCH, guest, false));
            assert!(allows(Action::SEE_PUBLIC, guest, false));
        }
        assert!(allows(Action::WATCH, Some(&with(&[])), false));
    }

    #[test]
    fn unknown_role_names_grant_nothing() {
        let roles =
            Roles::of(["Admin", "ADMIN", "administrator", "", "offline_access"].into_iter());
        assert_eq!(roles, Roles::default());
    }
}
