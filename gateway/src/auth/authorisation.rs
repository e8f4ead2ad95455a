//! Role-based authorisation.
//!
//! Each call declares its [`Permission`] in the call table; the few routes that are not calls are listed here. The
//! domain then checks ownership.
//!
//! Invariant: a route without a row is rejected. A test checks that every route under `/v1/` has one.

use axum::http::Method;
use processing_unit::units::Role as SdkRole;

use super::caller::Caller;
use super::roles::{Role, Roles};

/// The class of callers that may perform an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Permission {
    /// All callers, including anonymous ones.
    Public,
    /// All callers, or only authenticated ones if `guests_may_watch` is off.
    PublicByDefault,
    /// Authenticated callers who read their own data, including those who came by an emailed link.
    Owner,
    /// Authenticated callers, except those who came by an emailed link.
    LoggedIn,
    /// Managers and admins.
    Staff,
    /// Callers with a role that the application chooses.
    Application(&'static PermissionSpec),
}

#[derive(Debug, PartialEq, Eq)]
pub struct PermissionSpec {
    /// A caller needs one of these.
    pub roles: Roles,
    /// Names the permitted callers in the list of `grid call`.
    pub description: &'static str,
    /// The error message for other callers.
    pub denial: &'static str,
}

/// An anonymous caller.
const ANONYMOUS: u32 = Roles::new(&[Role::sdk(SdkRole::Anyone)]).0;
/// An authenticated caller, with any roles.
const AUTHENTICATED: u32 = Roles::new(&[Role::sdk(SdkRole::User)]).0;
const HOST: u32 = Roles::new(&[Role::HOST]).0;
/// A guest who came by an emailed link.
const HOLDER: u32 = Roles::new(&[Role::HOLDER]).0;
const STAFF: u32 = Roles::new(&[Role::MANAGER, Role::ADMIN]).0;

impl Permission {
    /// The permitted roles, as a bit mask.
    const fn roles(self) -> u32 {
        match self {
            Self::Public | Self::PublicByDefault => ANONYMOUS | AUTHENTICATED,
            Self::Owner => AUTHENTICATED | HOLDER,
            Self::LoggedIn => AUTHENTICATED,
            Self::Staff => STAFF,
            Self::Application(spec) => spec.roles.0,
        }
    }

    /// Whether users without an account are included.
    pub(crate) fn includes_guests(self) -> bool {
        self.roles() & AUTHENTICATED != 0 || Roles(self.roles()).has(Role::sdk(SdkRole::Buyer))
    }

    /// Whether guests and plain accounts are excluded.
    pub const fn needs_staff_role(self) -> bool {
        self.roles() & !(HOST | STAFF | Roles::OTHER_STAFF.0) == 0
    }

    /// The error message for a caller who lacks the role.
    pub(crate) const fn denial_message(self) -> &'static str {
        match self {
            Self::Staff => "that needs the role manager",
            Self::Application(spec) => spec.denial,
            _ => "your roles do not allow that",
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
    pub(crate) const KEEP_CONNECTION: Self = Self::new("keep_connection", Permission::Public);
    /// Read public entities, and subscribe to them.
    pub const WATCH: Self = Self::new("watch", Permission::PublicByDefault);
    /// Read public information, such as the gateway's health and the ticket verification key.
    pub const SEE_PUBLIC: Self = Self::new("see_public", Permission::Public);
    /// Get WebSocket tickets, and end the session.
    pub const OWN_SESSION: Self = Self::new("own_session", Permission::Owner);

    pub const fn new(name: &'static str, who: Permission) -> Self {
        Self { name, who }
    }
}

/// Whether the caller may perform the action. `None` is an anonymous caller.
pub fn allows(action: Action, caller: Option<&Caller>, guests_may_watch: bool) -> bool {
    let caller_roles = match caller.filter(|caller| !caller.is_anonymous) {
        None if action.who == Permission::PublicByDefault && !guests_may_watch => return false,
        None => ANONYMOUS,
        // A caller who came by an emailed link gets no other rights.
        Some(caller) if caller.roles.has(Role::HOLDER) => ANONYMOUS | HOLDER,
        Some(caller) => AUTHENTICATED | caller.roles.0,
    };
    action.who.roles() & caller_roles != 0
}

/// The routes under `/v1/` that are not calls.
pub static ROUTE_RULES: &[RouteRule] = &[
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
    use std::sync::LazyLock;

    use processing_unit::UserId;
    use uuid::Uuid;

    use super::*;
    use crate::calls::{CallTable, TopicKind};
    use crate::protocol::request::{Envelope, Request};
    use crate::protocol::topic::Topic;

    const PILOT: Role = Role::application("pilot", 0, true);
    const PASSENGER: Role = Role::application("passenger", 0, false);
    const PILOTS: Permission = Permission::Application(&PermissionSpec {
        roles: Roles::new(&[PILOT]),
        description: "pilots",
        denial: "that needs the role pilot",
    });

    fn with(roles: &[&str]) -> Caller {
        let roles = Roles::of(roles.iter().copied(), &[PILOT, PASSENGER]);
        let user = UserId(Uuid::nil());
        Caller::known(user, roles, 0, None, Ipv4Addr::LOCALHOST.into())
    }

    #[test]
    fn guests_watch_only_if_the_setting_allows_it() {
        let guest = Caller::anonymous(Uuid::nil(), Ipv4Addr::LOCALHOST.into());
        for guest in [None, Some(&guest)] {
            assert!(!allows(Action::WATCH, guest, false));
            assert!(allows(Action::SEE_PUBLIC, guest, false));
        }
        assert!(allows(Action::WATCH, Some(&with(&[])), false));
    }

    #[test]
    fn unknown_role_names_grant_nothing() {
        let misspelt = ["Admin", "ADMIN", "administrator", "", "offline_access"];
        let names = misspelt
            .into_iter()
            .chain(["anyone", "user", "staff", "pilot"]);
        assert_eq!(Roles::of(names, &[]), Roles::default());
    }

    #[test]
    fn the_roles_of_the_sdk_need_no_application() {
        for role in SdkRole::ALL.map(Role::sdk).into_iter().skip(2) {
            assert_eq!(Roles::of([role.name].into_iter(), &[]), Roles::new(&[role]));
        }
    }

    #[test]
    fn an_application_restricts_its_own_topic_to_its_own_role() {
        static TABLE: LazyLock<CallTable> = LazyLock::new(|| {
            let flight = TopicKind::new("flight", PILOTS, Uuid::max());
            CallTable::new(Vec::new(), vec![flight])
        });
        let message = r#"{"type":"subscribe","topic":"flight"}"#;
        assert!(Envelope::read(message, &crate::PLATFORM_CALLS).is_err());
        let request = Envelope::read(message, &TABLE).expect("valid").request;
        let flight = Topic::Declared("flight", Uuid::max());
        assert!(matches!(request, Request::Subscribe { topic, .. } if topic == flight));

        let watch = Action::new("watch", TABLE.topic("flight").expect("declared").who);
        let (pilot, other) = (with(&["pilot"]), with(&["passenger", "manager"]));
        assert!(allows(watch, Some(&pilot), true));
        assert!(!allows(watch, Some(&other), true) && !allows(watch, None, true));
        assert_eq!(watch.who.denial_message(), "that needs the role pilot");
        assert!(watch.who.needs_staff_role() && pilot.roles.has_other_staff_role());
        assert!(other.roles.has(PASSENGER) && !other.roles.has_other_staff_role());
    }
}
