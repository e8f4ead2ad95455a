//! Serves static files: the console, the JavaScript client and the API documents.
//!
//! Invariants: every file has an `ETag` and a content type that browsers may not sniff; a page may use only scripts and styles
//! from these files, and may not be framed; client input never becomes a path on disk.

pub mod file;
pub mod folder;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Uri, header};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;

use crate::connection::http::Problem;
use crate::failure::Failure;
use crate::shared::Shared;
use file::File;
use folder::WebFiles;

/// Pages may load their own files and call the gateway and `origins`. Nothing may be inline.
pub fn content_security_policy<'a>(
    origins: impl IntoIterator<Item = &'a str>,
    extra_directives: &str,
) -> HeaderValue {
    let origins: String = origins
        .into_iter()
        .flat_map(|origin| [" ", origin])
        .collect();
    let policy = format!(
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; \
         manifest-src 'self'; connect-src 'self'{origins};{extra_directives} base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    );
    HeaderValue::from_str(&policy).expect("the settings allow plain origins only")
}

pub const PERMISSIONS_POLICY: HeaderName = HeaderName::from_static("permissions-policy");

/// Sent with every file, besides the policy.
const SECURITY_HEADERS: [(HeaderName, &str); 6] = [
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::X_FRAME_OPTIONS, "DENY"),
    (header::REFERRER_POLICY, "no-referrer"),
    (
        HeaderName::from_static("cross-origin-opener-policy"),
        "same-origin",
    ),
    (
        HeaderName::from_static("cross-origin-resource-policy"),
        "same-origin",
    ),
    (
        PERMISSIONS_POLICY,
        // The camera scans tickets.
        "camera=(self), geolocation=(), microphone=(), payment=(), usb=()",
    ),
];

pub fn file_not_found() -> Response {
    Problem::from(Failure::not_found("there is no such file")).into_response()
}

pub fn with_security_headers(mut response: Response, policy: &HeaderValue) -> Response {
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_SECURITY_POLICY, policy.clone());
    for (name, value) in &SECURITY_HEADERS {
        headers.insert(name.clone(), HeaderValue::from_static(value));
    }
    response
}

/// The pages of a gateway without applications.
pub(crate) fn platform_pages(files: &WebFiles) -> Router<Arc<Shared>> {
    let files = files
        .files()
        .map(|(name, bytes)| (name.to_owned(), File::new(name, bytes.clone())));
    let files: Arc<BTreeMap<_, _>> = Arc::new(files.collect());
    let file = get(
        move |State(shared): State<Arc<Shared>>, uri: Uri, headers: HeaderMap| async move {
            let name = match uri.path() {
                "/console" => shared.admin().map(|_| "console/index.html")?,
                path => path.strip_prefix("/web/").unwrap_or(&path[1..]),
            };
            let policy = content_security_policy(None, "");
            let serve = |file: &File| with_security_headers(file.answer(&headers, None), &policy);
            Ok::<_, Problem>(files.get(name).map_or_else(file_not_found, serve))
        },
    );
    Router::new()
        .route("/", get(home))
        .route("/console", file.clone())
        .route("/openapi.json", file.clone())
        .route("/asyncapi.json", file.clone())
        .route("/web/{*file}", file)
}

/// A standalone gateway has no console.
async fn home(State(shared): State<Arc<Shared>>) -> Redirect {
    Redirect::temporary(shared.admin().map_or("/openapi.json", |_| "/console"))
}
