//! Declares admin routes together with the access that each needs. The guard enforces the table, `GET /admin/v1/routes` lists it,
//! and the API documents have its [descriptions](super::description).

use axum::Router;
use axum::handler::Handler;
use axum::http::Method;
use axum::routing::{MethodRouter, get, post};
use serde::Serialize;

use super::description::Description;

/// The kind of a route, from the least guarded to the most. Each is described at its method of [`AdminRoutes`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Access {
    Read,
    Heartbeat,
    Export,
    Change,
    AdminOnly,
}

#[derive(Clone, Debug, Serialize)]
pub struct AdminRoute {
    pub method: &'static str,
    /// Relative to `/admin/v1`.
    pub path: &'static str,
    access: Access,
    /// Empty for the released path of a renamed route, and for the console's own routes.
    #[serde(skip)]
    pub description: Description,
}

impl AdminRoute {
    fn matches(&self, method: &Method, path: &str) -> bool {
        let mut segments = path.split('/');
        let fits = |pattern: &str| {
            segments
                .next()
                .is_some_and(|segment| pattern == segment || pattern.starts_with('{'))
        };
        (self.method == method.as_str() || (self.method == "GET" && *method == Method::HEAD))
            && self.path.split('/').all(fits)
            && segments.next().is_none()
    }
}

/// The access that a request needs; `None` if no route is declared for it. Of overlapping patterns the strictest counts.
pub(super) fn access_of<'a>(
    routes: impl Iterator<Item = &'a AdminRoute>,
    method: &Method,
    path: &str,
) -> Option<Access> {
    let matching = routes.filter(|route| route.matches(method, path));
    matching.map(|route| route.access).max()
}

/// Admin routes whose handlers have the state `S`. Paths are relative to `/admin/v1`.
#[derive(Debug)]
#[must_use]
pub struct AdminRoutes<S = ()> {
    pub(crate) router: Router<S>,
    pub table: Vec<AdminRoute>,
    last_handler: Option<MethodRouter<S>>,
}

impl<S: Clone + Send + Sync + 'static> Default for AdminRoutes<S> {
    fn default() -> Self {
        Self {
            router: Router::new(),
            table: Vec::new(),
            last_handler: None,
        }
    }
}

impl<S: Clone + Send + Sync + 'static> AdminRoutes<S> {
    /// A GET for all operators, including read-only ones. It must change nothing, and return neither secrets nor users' data.
    pub fn read<T: 'static>(self, path: &'static str, handler: impl Handler<T, S>) -> Self {
        self.declare("GET", path, Access::Read, get(handler))
    }

    /// A GET that returns state, log entries or other data of users. It needs full access, and is audited.
    pub fn export<T: 'static>(self, path: &'static str, handler: impl Handler<T, S>) -> Self {
        self.declare("GET", path, Access::Export, get(handler))
    }

    /// A POST that needs full access, and is audited.
    pub fn change<T: 'static>(self, path: &'static str, handler: impl Handler<T, S>) -> Self {
        self.declare("POST", path, Access::Change, post(handler))
    }

    /// A frequent POST without a lasting effect. It needs full access, and only its rejections by the guard are audited.
    pub fn heartbeat<T: 'static>(self, path: &'static str, handler: impl Handler<T, S>) -> Self {
        self.declare("POST", path, Access::Heartbeat, post(handler))
    }

    /// A POST that needs the admin token itself, and is audited.
    pub(super) fn admin_only<T: 'static>(
        self,
        path: &'static str,
        handler: impl Handler<T, S>,
    ) -> Self {
        self.declare("POST", path, Access::AdminOnly, post(handler))
    }

    fn declare(
        mut self,
        method: &'static str,
        path: &'static str,
        access: Access,
        handler: MethodRouter<S>,
    ) -> Self {
        self.table.push(AdminRoute {
            method,
            path,
            access,
            description: Description::default(),
        });
        self.last_handler = Some(handler.clone());
        self.router = self.router.route(path, handler);
        self
    }

    /// Also serves the route that was declared last under its path in earlier releases. This ends its description.
    pub(super) fn released_as(mut self, path: &'static str, id: &'static str) -> Self {
        let (Some(route), Some(handler)) = (self.table.last_mut(), self.last_handler.take()) else {
            return self;
        };
        route.description.released = Some((path, id));
        let (method, access) = (route.method, route.access);
        self.declare(method, path, access, handler)
    }

    pub fn merge(mut self, other: Self) -> Self {
        self.table.extend(other.table);
        self.router = self.router.merge(other.router);
        self
    }

    pub fn with_state(self, state: S) -> AdminRoutes {
        AdminRoutes {
            router: self.router.with_state(state),
            table: self.table,
            last_handler: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_needs_the_strictest_access_of_the_routes_that_match_it() {
        let row = |method, path, access| AdminRoute {
            method,
            path,
            access,
            description: Description::default(),
        };
        let table = [
            row("GET", "/units/{unit}", Access::Read),
            row("GET", "/units/dump", Access::Export),
            row("POST", "/units/{unit}", Access::Change),
        ];
        for (method, path, access) in [
            (Method::GET, "/units/a", Some(Access::Read)),
            (Method::GET, "/units/dump", Some(Access::Export)),
            (Method::HEAD, "/units/dump", Some(Access::Export)),
            (Method::POST, "/units/a", Some(Access::Change)),
            (Method::PUT, "/units/a", None),
            (Method::GET, "/units", None),
            (Method::GET, "/units/a/entity", None),
        ] {
            assert_eq!(
                access_of(table.iter(), &method, path),
                access,
                "{method} {path}"
            );
        }
    }
}
