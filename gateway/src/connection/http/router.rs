//! Assembles all HTTP routes and their middleware.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::{HeaderValue, Method, header};
use axum::middleware::from_fn_with_state;
use axum::response::{IntoResponse, Response};
use axum::routing::{any, get};

use super::admin_fields::{self, AdminFields};
use super::problem::{Problem, no_method};
use super::{calls, limit, probes, route};
use crate::admin;
use crate::auth::sessions;
use crate::connection::console_socket;
use crate::connection::upgrade::upgrade;
use crate::failure::Failure;
use crate::shared::Shared;

pub(crate) fn router(shared: Arc<Shared>) -> Router {
    let documented = Arc::new(AdminFields::read(shared.web_files.text("openapi.json")));
    let check_fields = from_fn_with_state((Arc::clone(&shared), documented), admin_fields::check);
    let admin = admin::routes::routes().merge(shared.app.admin_routes());
    if let Some(access) = &shared.admin {
        // Each listener builds the same table.
        access.table.get_or_init(|| admin.table);
    }
    let api = Router::new()
        .merge(probes::routes())
        .nest(
            admin::routes::PREFIX,
            admin.router.route_layer(check_fields),
        )
        .route("/v1/route", get(route::route))
        .merge(sessions::routes())
        .merge(calls::routes(shared.calls))
        .merge(shared.app.routes())
        .merge(crate::units::routes::routes())
        .merge(crate::spaces::rest::routes())
        .fallback(fallback)
        .method_not_allowed_fallback(async || no_method())
        .layer(from_fn_with_state(Arc::clone(&shared), limit::limit_api));
    Router::new()
        .route("/v1/ws", any(upgrade))
        .route("/ws", any(upgrade))
        .route("/admin/live", any(console_socket::upgrade))
        .merge(shared.app.pages())
        .layer(from_fn_with_state(Arc::clone(&shared), limit::limit))
        .merge(api)
        .with_state(shared)
}

/// Adds an HSTS header, so that the browser uses only TLS for the next year.
pub(crate) async fn add_hsts(mut response: Response) -> Response {
    let a_year = HeaderValue::from_static("max-age=31536000");
    response
        .headers_mut()
        .insert(header::STRICT_TRANSPORT_SECURITY, a_year);
    response
}

/// Admin routes that the gateway lacks go to the console's backend. Any other unknown route is a 404, as a page for a browser.
async fn fallback(State(shared): State<Arc<Shared>>, request: Request) -> Response {
    let backend = shared.admin.as_ref().and_then(|admin| admin.console.get());
    if let Some(backend) =
        backend.filter(|_| request.uri().path().starts_with(admin::routes::PREFIX))
    {
        return backend.serve(request).await;
    }
    if limit::accepts_html(request.headers())
        && *request.method() == Method::GET
        && let Some(page) = shared.app.not_found_page(request.headers())
    {
        return page;
    }
    Problem::from(Failure::not_found("there is no such address")).into_response()
}
