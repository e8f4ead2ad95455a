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
use super::{calls, identify, limit, observe, probes, route};
use crate::api::payments::webhooks;
use crate::api::ticketing::documents::{counter, downloads, mails, phones};
use crate::api::{ticketing, units};
use crate::connection::console_socket;
use crate::connection::upgrade::upgrade;
use crate::failure::Failure;
use crate::pages::Pages;
use crate::people::sessions;
use crate::shared::{Shared, time_zone};
use crate::{admin, pictures};

pub(crate) fn router(shared: Arc<Shared>) -> Router {
    let provider_origin = shared.identity.login().provider_origin();
    let pages = Pages::new(
        &shared.web_files,
        provider_origin,
        time_zone(&shared.settings),
        &shared.settings.house,
        shared.settings.video.as_ref(),
    );
    let fallback = {
        let pages = Arc::clone(&pages);
        move |State(shared): State<Arc<Shared>>, request: Request| async move {
            let backend = shared.admin.as_ref().and_then(|admin| admin.console.get());
            match backend.filter(|_| request.uri().path().starts_with(admin::routes::PREFIX)) {
                Some(backend) => backend.serve(request).await,
                None => no_route(&pages, &request),
            }
        }
    };
    let documented = Arc::new(AdminFields::read(shared.web_files.text("openapi.json")));
    let check_fields = from_fn_with_state((Arc::clone(&shared), documented), admin_fields::check);
    let observed = Router::new()
        .merge(probes::routes())
        .nest(
            admin::routes::PREFIX,
            admin::routes::routes().route_layer(check_fields),
        )
        .route("/v1/route", get(route::route))
        .merge(sessions::routes())
        .merge(downloads::routes())
        .merge(counter::routes())
        .route("/v1/events/{id}/layout", get(ticketing::map::show))
        .merge(calls::routes())
        .merge(units::routes::routes())
        .merge(webhooks::routes())
        .merge(mails::routes())
        .merge(phones::routes())
        .merge(pictures::routes::routes())
        .fallback(fallback)
        .method_not_allowed_fallback(async || no_method())
        .layer(from_fn_with_state(Arc::clone(&shared), identify::identify))
        .layer(from_fn_with_state(Arc::clone(&shared), admin::guard::guard))
        .layer(from_fn_with_state(Arc::clone(&shared), observe::observe));
    Router::new()
        .route("/v1/ws", any(upgrade))
        .route("/ws", any(upgrade))
        .route("/admin/live", any(console_socket::upgrade))
        .merge(observed)
        .merge(pages.router())
        .layer(from_fn_with_state(Arc::clone(&shared), limit::limit))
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

/// The 404 handler: an HTML page for browsers, and a problem document for API clients.
fn no_route(pages: &Pages, request: &Request) -> Response {
    let accepted = request.headers().get_all(header::ACCEPT).iter();
    let is_person = accepted
        .filter_map(|value| value.to_str().ok())
        .any(|value| value.contains("text/html"));
    match is_person && *request.method() == Method::GET {
        true => pages.missing(request.headers()),
        false => Problem::from(Failure::not_found("there is no such address")).into_response(),
    }
}

/// The source code of this crate, for tests that check a property of all handlers.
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
    read(&std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src"))
}
