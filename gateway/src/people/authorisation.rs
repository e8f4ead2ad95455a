//! Role-based authorisation.
//!
//! Each call declares [`Who`] may use it in the table of calls; the few routes that are not calls are listed here. The
//! domain then checks ownership, such as whether an auction is the host's or a hold the buyer's.
//!
//! Invariant: a route without a row is rejected. A test checks that every route under `/v1/` has one.

use axum::http::Method;

use super::caller::Caller;
use super::roles::Role;

/// The class of callers that may perform an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Who {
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
const GUEST: u16 = 1 << 4;
/// An authenticated caller, with any roles.
const KNOWN: u16 = 1 << 5;
const BIDDER: u16 = Role::Bidder as u16;
const BUYER: u16 = Role::Buyer as u16;
const HOST: u16 = Role::Host as u16;
const HOLDER: u16 = Role::Holder as u16;
const STAFF: u16 = Role::Manager as u16 | Role::Admin as u16;

impl Who {
    const fn roles(self) -> u16 {
        match self {
            Self::Anybody | Self::Watcher => GUEST | KNOWN,
            Self::Owner => KNOWN | HOLDER,
            Self::Known => KNOWN,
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
        self.roles() & (KNOWN | BUYER) != 0
    }

    /// Whether guests and plain accounts are excluded.
    pub(crate) const fn needs_staff_role(self) -> bool {
        self.roles() & (GUEST | KNOWN | BIDDER | BUYER) == 0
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
pub(crate) struct Action {
    /// The action's name in the audit log and the purchase log.
    pub(crate) name: &'static str,
    pub(crate) who: Who,
}

impl Action {
    /// Connection upkeep: ping, unsubscribe, and renew the token.
    pub(crate) const KEEP_CONNECTION: Self = Self::new("keep_connection", Who::Anybody);
    /// Read auctions and events, and subscribe to them.
    pub(crate) const WATCH: Self = Self::new("watch", Who::Watcher);
    /// Read public information, such as the gateway's health and the ticket verification key.
    const SEE_PUBLIC: Self = Self::new("see_public", Who::Anybody);
    /// Get WebSocket tickets, and end the session.
    const OWN_SESSION: Self = Self::new("own_session", Who::Owner);
    /// Print one's own tickets.
    const OWN_HOLDINGS: Self = Self::new("own_holdings", Who::Owner);
    /// Print an order's tickets. The event checks that the caller is on its staff.
    const PRINT_ORDER: Self = Self::new("print_order", Who::Known);
    /// Upload a picture.
    const ADD_PICTURE: Self = Self::new("add_picture", Who::Seller);

    const fn new(name: &'static str, who: Who) -> Self {
        Self { name, who }
    }

    /// Whether the action buys, returns or transfers a purchase.
    pub(crate) fn is_about_buying(self) -> bool {
        matches!(self.who, Who::Buyer | Who::Payer)
            || matches!(
                self.name,
                "check_out" | "leave_seats" | "give_back" | "pass_on"
            )
    }
}

/// Whether the caller may perform the action. `None` is treated as a guest.
pub(crate) fn allows(action: Action, caller: Option<&Caller>, guests_may_watch: bool) -> bool {
    let who = match caller.filter(|caller| !caller.is_guest) {
        None if action.who == Who::Watcher && !guests_may_watch => return false,
        None => GUEST,
        // A caller who came by an emailed link gets no other rights.
        Some(caller) if caller.roles.has(Role::Holder) => GUEST | HOLDER,
        Some(caller) => KNOWN | caller.roles.0,
    };
    action.who.roles() & who != 0
}

/// The routes under `/v1/` that are not calls.
const ADDRESSES: [(Method, &str, Action); 22] = [
    (Method::GET, "/v1/login", Action::SEE_PUBLIC),
    (Method::POST, "/v1/login/tokens", Action::SEE_PUBLIC),
    (Method::POST, "/v1/guests", Action::SEE_PUBLIC),
    (Method::POST, "/v1/guests/return", Action::SEE_PUBLIC),
    (Method::POST, "/v1/guests/code", Action::OWN_SESSION),
    (Method::POST, "/v1/guests/login", Action::OWN_SESSION),
    (Method::GET, "/v1/ticket-key", Action::SEE_PUBLIC),
    // The provider is authenticated by its signature.
    (
        Method::POST,
        "/v1/payment-news/{provider}",
        Action::SEE_PUBLIC,
    ),
    (
        Method::POST,
        "/v1/payment-webhooks/{provider}",
        Action::SEE_PUBLIC,
    ),
    (Method::POST, "/v1/ws-tickets", Action::OWN_SESSION),
    (Method::POST, "/v1/logout", Action::OWN_SESSION),
    (Method::GET, "/v1/events/{id}/layout", Action::WATCH),
    (
        Method::GET,
        "/v1/events/{id}/orders/{order_id}/pdf",
        Action::PRINT_ORDER,
    ),
    (Method::GET, "/v1/me/{what}", Action::OWN_HOLDINGS),
    (Method::GET, "/v1/route", Action::SEE_PUBLIC),
    (Method::GET, "/v1/units", Action::WATCH),
    (Method::GET, "/v1/units/{unit}", Action::WATCH),
    (Method::GET, "/v1/units/{unit}/openapi.json", Action::WATCH),
    (Method::GET, "/v1/units/{unit}/asyncapi.json", Action::WATCH),
    (Method::POST, "/v1/pictures", Action::ADD_PICTURE),
    // An `<img>` sends no token, and only users who may see a lot learn its picture IDs.
    (Method::GET, "/v1/pictures/{picture_id}", Action::SEE_PUBLIC),
    (
        Method::GET,
        "/v1/pictures/{picture_id}/small",
        Action::SEE_PUBLIC,
    ),
];

/// The result of looking a route up in the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RoutePermission {
    /// The route needs permission for this action.
    For(Action),
    /// The route has rows, but none for this method.
    NoMethod,
    /// The route has no row, so all callers are rejected.
    Nobody,
}

/// Looks up a request's action by method and route pattern. Routes outside `/v1/` pass: probes and pages are public,
/// and admin routes have their own guard.
pub(crate) fn route_permission(method: &Method, pattern: &str) -> RoutePermission {
    if !pattern.starts_with("/v1/") {
        return RoutePermission::For(Action::SEE_PUBLIC);
    }
    let method = match *method {
        Method::HEAD => &Method::GET,
        _ => method,
    };
    let mut rows = ADDRESSES
        .iter()
        .filter(|(_, row, _)| *row == pattern || is_below_me(row, pattern))
        .peekable();
    if rows.peek().is_none() {
        return RoutePermission::Nobody;
    }
    match rows.find(|(allowed, _, _)| allowed == method) {
        Some((_, _, action)) => RoutePermission::For(*action),
        None => RoutePermission::NoMethod,
    }
}

/// One row covers all routes below `/v1/me/`, which serve the caller's own data.
fn is_below_me(row: &str, pattern: &str) -> bool {
    row == "/v1/me/{what}" && pattern.starts_with("/v1/me/")
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use app_rules::UserId;
    use uuid::Uuid;

    use super::*;
    use crate::connection::http::router::sources;
    use crate::people::roles::Roles;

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

    /// Every route in the source code must have a row for each of its methods.
    #[test]
    fn every_v1_route_is_in_the_permission_table() {
        let source = sources();
        let mut found = 0;
        for part in source.split(".route(").skip(1) {
            let Some(address) = part.trim_start().strip_prefix('"') else {
                continue;
            };
            let (address, rest) = address.split_once('"').expect("a closed string");
            if !address.starts_with("/v1/") || address == "/v1/ws" {
                continue;
            }
            // A route's methods appear before the next route or the end of the function.
            let handlers = rest.split("\n}").next().unwrap_or_default();
            let mut methods = 0;
            for (name, method) in [
                ("get(", Method::GET),
                ("post(", Method::POST),
                ("put(", Method::PUT),
                ("delete(", Method::DELETE),
                ("patch(", Method::PATCH),
            ] {
                if handlers.contains(name) {
                    methods += 1;
                    let route_permission = route_permission(&method, address);
                    assert!(
                        matches!(route_permission, RoutePermission::For(_)),
                        "{method} {address}"
                    );
                }
            }
            assert!(methods > 0, "{address} has no method that this test knows");
            found += 1;
        }
        assert!(found >= 12, "only {found} addresses were found");
        assert_eq!(
            route_permission(&Method::GET, "/v1/unheard-of"),
            RoutePermission::Nobody
        );
        assert_eq!(
            route_permission(&Method::PATCH, "/v1/login"),
            RoutePermission::NoMethod
        );
    }
}
