//! The outermost middleware: checks the host name and proxy headers, rate-limits by IP address, and adds the CORS and
//! default security headers.

use axum::extract::Request;
use axum::http::{HeaderName, HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use super::calls::{call_of, cost};
use super::cors::Cors;
use super::discard;
use super::problem::Problem;
use crate::edge::Peer;
use crate::failure::Failure;
use crate::people::PeerAddress;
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

/// Forwards the request, or responds with `forbidden` or `rate_limited`.
pub(super) async fn limit(shared: SharedState, request: Request, next: Next) -> Response {
    let request = discard::on_rejection(request);
    let cors = Cors::of(&shared.identity, &request);
    let preflight = cors.as_ref().and_then(|cors| cors.preflight(&request));
    let mut response = match (admit(&shared, &request), preflight) {
        (Ok(()), None) => next.run(request).await,
        (Ok(()), Some(passed)) => passed,
        // A page cannot read a failed preflight, so the real request gets the 429.
        (Err(failure), Some(passed)) if failure.code != ErrorCode::Forbidden => passed,
        (Err(failure), _) => Problem::from(failure).into_response(),
    };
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

fn admit(shared: &Shared, request: &Request) -> Result<(), Failure> {
    // Health checkers use arbitrary host names, and these routes reveal nothing sensitive.
    if !matches!(request.uri().path(), "/health" | "/ready") {
        shared
            .identity
            .check_local(request.uri(), request.headers())?;
    }
    let Some(peer) = request.extensions().get::<Peer>() else {
        return Ok(());
    };
    let address = PeerAddress(peer.address);
    let client = shared.identity.address_of(Some(address), request.headers());
    let call = call_of(shared.calls, request);
    let cost = cost(call, request.uri(), &|path| shared.app.route_cost(path));
    shared.edge.request(peer, client, cost)
}
