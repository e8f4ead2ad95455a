//! The console's backend, which the program that runs the gateway supplies. Its data comes from parts that the gateway does not
//! know, such as the SQL data pump and the checks of `grid doctor`.

use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;
use tokio::sync::watch;

use super::table::{AdminRoute, AdminRoutes};
use crate::connection::http::Problem;
use crate::connection::http::problem::no_method;
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

type Subscribe = Box<dyn Fn() -> watch::Receiver<Arc<str>> + Send + Sync>;

/// Further admin routes, and the source of the overviews that open consoles receive.
pub struct ConsoleBackend {
    routes: Router,
    pub(super) table: Vec<AdminRoute>,
    pub(crate) subscribe: Subscribe,
}

impl std::fmt::Debug for ConsoleBackend {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ConsoleBackend")
    }
}

impl ConsoleBackend {
    /// Each console calls `subscribe` once, and is sent every new value. Read-only operators get these values too.
    #[must_use]
    pub fn new(
        routes: AdminRoutes,
        subscribe: impl Fn() -> watch::Receiver<Arc<str>> + Send + Sync + 'static,
    ) -> Self {
        let AdminRoutes { router, table, .. } = routes;
        let routes = Router::new()
            .nest("/admin/v1", router)
            .fallback(async || AdminError::NotFound("there is no such address".to_owned()))
            .method_not_allowed_fallback(async || no_method());
        Self {
            routes,
            table,
            subscribe: Box::new(subscribe),
        }
    }

    pub(crate) async fn serve(&self, request: Request) -> Response {
        let Ok(response) = TowerToHyperService::new(self.routes.clone())
            .call(request)
            .await;
        response
    }
}

/// An error of a backend's route. It is sent as a problem document.
#[derive(Debug)]
pub enum AdminError {
    /// The request cannot succeed as it is.
    BadRequest(String),
    /// The request names something that does not exist.
    NotFound(String),
    /// A retry may succeed.
    Unavailable(String),
}

impl IntoResponse for AdminError {
    fn into_response(self) -> Response {
        let failure = match self {
            Self::BadRequest(text) => Failure::bad_request(text),
            Self::NotFound(text) => Failure::not_found(text),
            Self::Unavailable(text) => Failure::new(ErrorCode::Unavailable, text),
        };
        Problem::from(failure).into_response()
    }
}
