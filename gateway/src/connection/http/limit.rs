//! The outermost middleware: checks the host name and proxy headers, rate-limits by IP address, and adds the CORS and
//! default security headers.
//!
//! An API request then passes [`observe`] and `identify`. They are plain calls, because for each request, each layer of a router
//! clones and boxes all layers within it.

use axum::extract::Request;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use super::calls::{call_of, cost};
use super::cors::Cors;
use super::discard;
use super::observe::observe;
use super::problem::Problem;
use crate::auth::PeerAddress;
use crate::calls::Call;
use crate::edge::Peer;
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use crate::shared::{Shared, SharedState};

/// Defaults for every response: browsers must treat it as data, not as a page, and must not frame it.
const HEADERS: [(HeaderName, HeaderValue); 5] = [
    (
        header::CONTENT_SECURITY_POLICY,
        HeaderValue::from_static("default-src 'none'; frame-ancestors 'none'"),
    ),
    (
        header::X_CONTENT_TYPE_OPTIONS,
        HeaderValue::from_static("nosniff"),
    ),
    (header::X_FRAME_OPTIONS, HeaderValue::from_static("DENY")),
    (
        header::REFERRER_POLICY,
        HeaderValue::from_static("no-referrer"),
    ),
    (
        HeaderName::from_static("cross-origin-resource-policy"),
        HeaderValue::from_static("same-origin"),
    ),
];

/// The middleware of pages and WebSocket upgrades.
pub(super) async fn limit(shared: SharedState, request: Request, next: Next) -> Response {
    let request = discard::on_rejection(request);
    let cors = Cors::of(&shared.identity, &request);
    if let Some(response) = early_response(&shared, None, cors.as_ref(), &request) {
        return with_headers(response, cors);
    }
    // Behind a proxy, a visit begins with its page instead of a handshake.
    let peer = request.extensions().get::<PeerAddress>().copied();
    if peer.is_some_and(|peer| shared.edge.is_proxy(peer.0)) && accepts_html(request.headers()) {
        let client = shared.identity.address_of(peer, request.headers());
        // Boxed, so that the future of a file's request stays small.
        if let Err(failure) = Box::pin(shared.admission.visitor_turn(client)).await {
            return with_headers(Problem::from(failure).into_response(), cors);
        }
    }
    with_headers(next.run(request).await, cors)
}

/// Whether a request is a browser's navigation.
pub(super) fn accepts_html(headers: &HeaderMap) -> bool {
    let accepted = headers.get_all(header::ACCEPT).iter();
    accepted
        .filter_map(|value| value.to_str().ok())
        .any(|value| value.contains("text/html"))
}

/// The middleware of all other routes.
pub(super) async fn limit_api(shared: SharedState, request: Request, next: Next) -> Response {
    let request = discard::on_rejection(request);
    let cors = Cors::of(&shared.identity, &request);
    let call = call_of(shared.calls, &request);
    if let Some(response) = early_response(&shared, call, cors.as_ref(), &request) {
        return with_headers(response, cors);
    }
    let lineage = shared.requested_lineage(&request);
    let mut response = observe(&shared, call, request, next).await;
    // An unrelated grid rejects the client's token, and must not be taken for the right one.
    if let Some(lineage) = lineage.filter(|_| response.status().is_success()) {
        response
            .headers_mut()
            .insert(crate::lineage::HEADER, lineage);
    }
    with_headers(response, cors)
}

/// The response to a preflight, `forbidden`, `unavailable` or `rate_limited`; `None` if the request may go on.
fn early_response(
    shared: &Shared,
    call: Option<&Call>,
    cors: Option<&Cors>,
    request: &Request,
) -> Option<Response> {
    let preflight = cors.and_then(|cors| cors.preflight(request));
    match (admit(shared, call, request), preflight) {
        (Ok(()), preflight) => preflight,
        // A page cannot read a failed preflight, so the real request gets the 429.
        (Err(failure), Some(passed)) if failure.code != ErrorCode::Forbidden => Some(passed),
        (Err(failure), _) => Some(Problem::from(failure).into_response()),
    }
}

fn with_headers(mut response: Response, cors: Option<Cors>) -> Response {
    if response.status() != StatusCode::SWITCHING_PROTOCOLS {
        let headers = response.headers_mut();
        for (name, value) in HEADERS {
            headers.entry(name).or_insert(value);
        }
        if let Some(cors) = cors {
            cors.add_to(headers);
        }
    }
    response
}

fn admit(shared: &Shared, call: Option<&Call>, request: &Request) -> Result<(), Failure> {
    // Health checkers use arbitrary host names, and these routes reveal nothing sensitive.
    if !matches!(request.uri().path(), "/health" | "/ready") {
        shared
            .identity
            .check_local(request.uri(), request.headers())?;
    }
    shared.check_service(request)?;
    let Some(peer) = request.extensions().get::<Peer>() else {
        return Ok(());
    };
    let address = PeerAddress(peer.address);
    let client = shared.identity.address_of(Some(address), request.headers());
    let cost = cost(call, request.uri(), &|path| shared.app.route_cost(path));
    shared.edge.request(peer, client, cost)
}
