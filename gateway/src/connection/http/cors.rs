//! CORS: lets pages on allowed origins call the client API and import the JavaScript client.
//!
//! Admin routes and `/metrics` are never shared. Credentials are never allowed: the gateway sets no cookies, and a proxy's cookie
//! or a client certificate must not act for another site's page.

use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};

use crate::auth::Identity;
use crate::pages::file::add_vary;

const METHODS: &str = "GET, HEAD, POST, PUT, PATCH, DELETE";
/// The response headers that a page may read, besides those that browsers always show.
const EXPOSED: &str = "content-disposition, date, etag, grid-age-ms, grid-deliveries, grid-expires-at, grid-leased-until, \
                       grid-lineage, grid-position, location, retry-after, www-authenticate, x-request-id";
/// The longest time for which Chromium caches a preflight. Each request's origin is checked again anyway.
const PREFLIGHT_AGE_S: &str = "7200";
const PREFLIGHT_VARY: &str =
    "access-control-request-headers, access-control-request-private-network";

/// The CORS decision for a request to a shared path.
pub(super) struct Cors {
    /// The request's origin, if it is allowed.
    origin: Option<HeaderValue>,
}

impl Cors {
    /// `None` if no other origin may read the path.
    pub(super) fn of(identity: &Identity, request: &Request) -> Option<Self> {
        let path = request.uri().path();
        let is_shared = path.starts_with("/v1/")
            || path.starts_with("/web/")
            || matches!(path, "/openapi.json" | "/asyncapi.json");
        is_shared.then(|| Self {
            origin: identity.allowed_origin(request.headers()).cloned(),
        })
    }

    /// The response, if the request is the preflight of an allowed page. It passes for every route and method, so that the page
    /// can read the error of the real request.
    pub(super) fn preflight(&self, request: &Request) -> Option<Response> {
        let sent = request.headers();
        if self.origin.is_none()
            || *request.method() != Method::OPTIONS
            || !sent.contains_key(header::ACCESS_CONTROL_REQUEST_METHOD)
        {
            return None;
        }
        let fixed = [
            (header::ACCESS_CONTROL_ALLOW_METHODS, METHODS),
            (header::ACCESS_CONTROL_MAX_AGE, PREFLIGHT_AGE_S),
            (header::VARY, PREFLIGHT_VARY),
        ];
        let mut response = (StatusCode::NO_CONTENT, fixed).into_response();
        let headers = response.headers_mut();
        // `*` does not cover `Authorization`, and a fixed list would break pages whose tracing library adds a header.
        for names in sent.get_all(header::ACCESS_CONTROL_REQUEST_HEADERS) {
            headers.append(header::ACCESS_CONTROL_ALLOW_HEADERS, names.clone());
        }
        if sent.contains_key("access-control-request-private-network") {
            let allowed = HeaderValue::from_static("true");
            headers.insert("access-control-allow-private-network", allowed);
        }
        Some(response)
    }

    /// Completes a response's headers.
    pub(super) fn add_to(self, headers: &mut HeaderMap) {
        // Also without an origin: a cache would otherwise give that response to an allowed page.
        let caching = headers.get(header::CACHE_CONTROL);
        if self.origin.is_some() || caching.is_none_or(|caching| caching != "no-store") {
            add_vary(headers, "origin");
        }
        if let Some(origin) = self.origin {
            headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
            let exposed = HeaderValue::from_static(EXPOSED);
            headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, exposed);
        }
    }
}
