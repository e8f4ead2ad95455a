//! The table of roles in `docs/operating/identity.md`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use app_api_core::roles::ROLES;
use gateway::auth::authorisation::{self, Permission};

use crate::calls::CALLS;

const HEADER: &str = "| who may call | calls and routes |\n|---|---|\n";
/// The messages of a WebSocket that are no calls.
const MESSAGES: [(&str, Permission); 6] = [
    ("`ping`", Permission::Public),
    ("`batch`", Permission::Public),
    ("`authenticate`", Permission::Public),
    ("`unsubscribe`", Permission::Public),
    ("`subscribe`", Permission::PublicByDefault),
    ("the topic `own`", Permission::LoggedIn),
];

/// The row's position, and its first cell.
fn callers(permission: Permission) -> (u8, String) {
    let (position, text) = match permission {
        Permission::Public => (0, "everyone"),
        Permission::PublicByDefault => (
            1,
            "everyone; with `guests_may_watch = false`, logged-in users",
        ),
        Permission::Owner => (2, "logged-in users, also by an emailed link"),
        Permission::LoggedIn => (3, "logged-in users"),
        Permission::Staff => (5, "`manager`, `admin`"),
        Permission::Application(spec) => {
            let names = spec
                .roles
                .names(ROLES)
                .into_iter()
                .map(|name| format!("`{name}`"));
            let text = Vec::from_iter(names).join(", ");
            return (4, text.replace("`anyone`", "callers without a login"));
        }
    };
    (position, text.to_owned())
}

/// The page with a current table.
pub(super) fn amend(page: &str) -> String {
    let calls = CALLS
        .iter()
        .map(|call| (format!("`{}`", call.standard_name()), call.permission()));
    let routes = authorisation::ROUTE_RULES
        .iter()
        .chain(crate::routes::ROUTE_RULES);
    // The manual lists released names on one page only.
    let routes = routes.filter(|(_, path, _)| !path.contains("/payment-news/"));
    let routes = routes.map(|(method, path, action)| (format!("`{method} {path}`"), action.who));
    let messages = MESSAGES.map(|(name, permission)| (name.to_owned(), permission));
    let mut rows: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for (name, permission) in calls.chain(routes).chain(messages) {
        let is_route = name.contains('/');
        rows.entry(callers(permission))
            .or_default()
            .insert((is_route, name));
    }
    let (before, rest) = page.split_once(HEADER).expect("the table");
    let (_, after) = rest.split_once("\n\n").expect("its end");
    let mut page = [before, HEADER].concat();
    for ((_, callers), names) in rows {
        let names = Vec::from_iter(names.into_iter().map(|(_, name)| name));
        writeln!(page, "| {callers} | {} |", names.join(", ")).expect("in memory");
    }
    page + "\n" + after
}
