//! The applications' routes that are not calls, with their permissions and prices.

use std::sync::Arc;

use app_api_core::roles::SELLERS;
use app_api_core::ticketing::map::layout_route;
use axum::Router;
use axum::http::Method;
use gateway::Shared;
use gateway::auth::authorisation::{Action, RouteRule};
use gateway::calls::{Cost, Permission};

use crate::payments::webhooks;
use crate::ticketing::documents::{counter, downloads, mails, phones};

/// Print one's own tickets.
const OWN_HOLDINGS: Action = Action::new("own_holdings", Permission::Owner);
/// Print an order's tickets. The event checks that the caller is on its staff.
const PRINT_ORDER: Action = Action::new("print_order", Permission::LoggedIn);
/// Upload a picture.
const ADD_PICTURE: Action = Action::new("add_picture", SELLERS);

pub(crate) static ROUTE_RULES: &[RouteRule] = &[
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
    (Method::GET, "/v1/events/{id}/layout", Action::WATCH),
    (
        Method::GET,
        "/v1/events/{id}/orders/{order_id}/pdf",
        PRINT_ORDER,
    ),
    (Method::GET, "/v1/me/*", OWN_HOLDINGS),
    (Method::POST, "/v1/pictures", ADD_PICTURE),
    // An `<img>` sends no token, and only users who may see a lot learn its picture IDs.
    (Method::GET, "/v1/pictures/{picture_id}", Action::SEE_PUBLIC),
    (
        Method::GET,
        "/v1/pictures/{picture_id}/small",
        Action::SEE_PUBLIC,
    ),
];

pub(crate) fn client_routes() -> Router<Arc<Shared>> {
    Router::new()
        .merge(crate::accounts::routes::routes())
        .merge(downloads::routes())
        .merge(counter::routes())
        .merge(layout_route())
        .merge(webhooks::routes())
        .merge(mails::routes())
        .merge(phones::routes())
        .merge(crate::pictures::routes::routes())
}

/// Finding a caller's ticket queries every partition, and rendering a PDF costs as much.
pub(crate) fn route_cost(path: &str) -> Cost {
    match path.starts_with("/v1/me/") || path.ends_with("/pdf") {
        true => Cost::AllPartitions,
        false => Cost::One,
    }
}

/// The source code of the gateway and of both API crates, for tests that check a property of all handlers.
#[cfg(test)]
pub(crate) fn sources() -> String {
    fn read(folder: &std::path::Path) -> String {
        let entries = std::fs::read_dir(folder).expect("a folder");
        let paths = entries.map(|entry| entry.expect("an entry").path());
        let texts = paths.map(|path| match path.is_dir() {
            true => read(&path),
            false => std::fs::read_to_string(&path).expect("a source file"),
        });
        texts.collect()
    }
    let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
    let folders = ["src", "core/src", "../../gateway/src"];
    folders.map(|folder| read(&root.join(folder))).concat()
}

#[cfg(test)]
mod tests {
    use gateway::auth::authorisation::{RoutePermission, route_permission};

    use super::*;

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
                    let route_permission = route_permission(&method, address, ROUTE_RULES);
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
            route_permission(&Method::GET, "/v1/unheard-of", ROUTE_RULES),
            RoutePermission::Nobody
        );
        assert_eq!(
            route_permission(&Method::PATCH, "/v1/login", ROUTE_RULES),
            RoutePermission::NoMethod
        );
    }
}
