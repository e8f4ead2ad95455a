//! Who may do what.
//!
//! Every call says [`Who`] may, in its line of the table; the few addresses that are no calls have their rows here. Whether an
//! auction is the host's own, or a hold the buyer's, the domain decides afterwards.
//!
//! Invariant: what has no row is refused. A test sees to it that no address under `/v1/` is without one.

use axum::http::Method;

use super::caller::Caller;
use super::roles::Role;

/// Who may do something.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Who {
    /// Also those who are not known.
    Anybody,
    /// The same, unless the house shows its auctions and events only to those who are.
    Watcher,
    /// Whoever is known, to see what is theirs, also by a link in a mail.
    Owner,
    /// Whoever is known, with their own.
    Known,
    /// Bidders.
    Bidder,
    /// Bidders, and those who buy without an account.
    Buyer,
    /// The same, and cashiers, who say what is paid for.
    Payer,
    /// Hosts, for their own auctions and events, managers and admins.
    Seller,
    /// The same, and those who stand at the doors.
    Steward,
    /// Managers and admins.
    Staff,
}

/// Someone who is not known at all.
const GUEST: u16 = 1 << 4;
/// Someone who is known, whatever their roles.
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

    /// Whether somebody who has bought without an account may.
    pub(crate) const fn has_buyers(self) -> bool {
        self.roles() & (KNOWN | BUYER) != 0
    }

    /// Whether guests and plain accounts are excluded.
    pub(crate) const fn needs_staff_role(self) -> bool {
        self.roles() & (GUEST | KNOWN | BIDDER | BUYER) == 0
    }

    /// Why someone with the wrong roles may not.
    pub(crate) const fn refusal(self) -> &'static str {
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

/// What somebody wants to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Action {
    /// In the audit log and the purchase log.
    pub(crate) name: &'static str,
    pub(crate) who: Who,
}

impl Action {
    /// What a connection itself needs: pings, giving subscriptions up, showing a fresh token.
    pub(crate) const KEEP_CONNECTION: Self = Self::new("keep_connection", Who::Anybody);
    /// Look at auctions and events, and subscribe to them.
    pub(crate) const WATCH: Self = Self::new("watch", Who::Watcher);
    /// What everybody may know: whether the gateway is there, how tickets are checked.
    const SEE_PUBLIC: Self = Self::new("see_public", Who::Anybody);
    /// Get tickets for WebSockets, end the session.
    const OWN_SESSION: Self = Self::new("own_session", Who::Owner);
    /// Print one's own tickets.
    const OWN_HOLDINGS: Self = Self::new("own_holdings", Who::Owner);
    /// Print an order's tickets; the event says who is of its staff.
    const PRINT_ORDER: Self = Self::new("print_order", Who::Known);
    /// Give the house a picture.
    const ADD_PICTURE: Self = Self::new("add_picture", Who::Seller);

    const fn new(name: &'static str, who: Who) -> Self {
        Self { name, who }
    }

    /// Whether somebody buys by it, or gives back or away what was bought.
    pub(crate) fn is_about_buying(self) -> bool {
        matches!(self.who, Who::Buyer | Who::Payer)
            || matches!(
                self.name,
                "check_out" | "leave_seats" | "give_back" | "pass_on"
            )
    }
}

/// Whether the caller may; `None` and guests are the same.
pub(crate) fn allows(action: Action, caller: Option<&Caller>, guests_may_watch: bool) -> bool {
    let who = match caller.filter(|caller| !caller.is_guest) {
        None if action.who == Who::Watcher && !guests_may_watch => return false,
        None => GUEST,
        // Nothing else counts beside that.
        Some(caller) if caller.roles.has(Role::Holder) => GUEST | HOLDER,
        Some(caller) => KNOWN | caller.roles.0,
    };
    action.who.roles() & who != 0
}

/// The addresses under `/v1/` that are no calls.
const ADDRESSES: [(Method, &str, Action); 17] = [
    (Method::GET, "/v1/login", Action::SEE_PUBLIC),
    (Method::POST, "/v1/login/tokens", Action::SEE_PUBLIC),
    (Method::POST, "/v1/guests", Action::SEE_PUBLIC),
    (Method::POST, "/v1/guests/return", Action::SEE_PUBLIC),
    (Method::POST, "/v1/guests/code", Action::OWN_SESSION),
    (Method::POST, "/v1/guests/login", Action::OWN_SESSION),
    (Method::GET, "/v1/ticket-key", Action::SEE_PUBLIC),
    // A provider's signature says who it is.
    (
        Method::POST,
        "/v1/payment-news/{provider}",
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
    (Method::POST, "/v1/pictures", Action::ADD_PICTURE),
    // An `<img>` shows no token, and only who may see a lot learns the ids.
    (Method::GET, "/v1/pictures/{picture_id}", Action::SEE_PUBLIC),
    (
        Method::GET,
        "/v1/pictures/{picture_id}/small",
        Action::SEE_PUBLIC,
    ),
];

/// What the table says of an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ruling {
    /// Whoever may do this.
    For(Action),
    /// The address has rows, but none for the method.
    NoMethod,
    /// The address has no row: nobody may.
    Nobody,
}

/// What a request is about, by its method and the pattern of its address. Outside of `/v1/` there are
/// probes and pages, which are everybody's, and orders of operators, which have a guard of their own.
pub(crate) fn ruling(method: &Method, pattern: &str) -> Ruling {
    if !pattern.starts_with("/v1/") {
        return Ruling::For(Action::SEE_PUBLIC);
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
        return Ruling::Nobody;
    }
    match rows.find(|(allowed, _, _)| allowed == method) {
        Some((_, _, action)) => Ruling::For(*action),
        None => Ruling::NoMethod,
    }
}

/// Everything below `/v1/me/` is the caller's own.
fn is_below_me(row: &str, pattern: &str) -> bool {
    row == "/v1/me/{what}" && pattern.starts_with("/v1/me/")
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use processing_unit::UserId;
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
    fn guests_watch_only_where_that_is_set() {
        let guest = Caller::guest(Uuid::nil(), Ipv4Addr::LOCALHOST.into());
        for guest in [None, Some(&guest)] {
            assert!(!allows(Action::WATCH, guest, false));
            assert!(allows(Action::SEE_PUBLIC, guest, false));
        }
        assert!(allows(Action::WATCH, Some(&with(&[])), false));
    }

    #[test]
    fn roles_of_other_houses_count_for_nothing() {
        let roles =
            Roles::of(["Admin", "ADMIN", "administrator", "", "offline_access"].into_iter());
        assert_eq!(roles, Roles::default());
    }

    /// The sources name every address; each must have a row, for each of its methods.
    #[test]
    fn no_address_is_without_a_row() {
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
            // The methods stand before the next route, or before the end of the function.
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
                    let ruling = ruling(&method, address);
                    assert!(matches!(ruling, Ruling::For(_)), "{method} {address}");
                }
            }
            assert!(methods > 0, "{address} has no method that this test knows");
            found += 1;
        }
        assert!(found >= 12, "only {found} addresses were found");
        assert_eq!(ruling(&Method::GET, "/v1/unheard-of"), Ruling::Nobody);
        assert_eq!(ruling(&Method::PATCH, "/v1/login"), Ruling::NoMethod);
    }
}
