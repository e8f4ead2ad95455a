//! The stage for API requests, but not pages: request IDs, the limit on work in flight, metrics and common response headers.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use axum::extract::{MatchedPath, Request};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use grid::trace::HttpExchange;
use grid::{CommandClass, REQUEST_LOG};
use tracing::Instrument;

use super::identify::identify;
use super::ignored_fields::IgnoredFields;
use super::problem::Problem;
use crate::auth::PeerAddress;
use crate::body_budget::SMALL_BYTES_MAX;
use crate::calls::Call;
use crate::connection::work_limit::WorkPermit;
use crate::failure::Failure;
use crate::observe::RequestKind;
use crate::observe::tracer::RequestSpan;
use crate::protocol::code::ErrorCode;
use crate::shared::Shared;
use crate::spaces::take;

/// The maximum length of a client-supplied request ID. A longer one is replaced.
const REQUEST_ID_BYTES_MAX: usize = 128;

const REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

/// Whether a take's body asks to wait for an entry, which must not count against the latency objective.
#[derive(Clone, Debug, Default)]
pub(super) struct TakeWait(Arc<AtomicBool>);

impl TakeWait {
    pub(super) fn note(&self, body: &str) {
        self.0.store(take::has_wait(body), Ordering::Relaxed);
    }

    fn is_requested(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// Checks the request's origin, limits the work in flight, records metrics and adds the common response headers.
pub(super) async fn observe(
    shared: &Shared,
    call: Option<&Call>,
    mut request: Request,
    next: Next,
) -> Response {
    let started = Instant::now();
    let kind = match *request.method() {
        _ if !is_client_api(request.uri().path()) => RequestKind::HttpOperator,
        Method::GET | Method::HEAD => RequestKind::HttpRead,
        _ => RequestKind::HttpWrite,
    };
    let take_wait = (request.uri().path() == "/v1/space-takes").then(TakeWait::default);
    if let Some(wait) = &take_wait {
        request.extensions_mut().insert(wait.clone());
    }
    let request_id = request_id(shared, request.headers());
    let span = tracing::debug_span!(
        target: REQUEST_LOG,
        "request",
        id = request_id.to_str().unwrap_or_default(),
        method = %request.method(),
        path = request.uri().path()
    );
    let peer = request.extensions().get::<PeerAddress>().copied();
    let traced = start_span(shared, kind, call, &request);
    let ignored_fields = IgnoredFields::default();
    if matches!(*request.method(), Method::POST | Method::PUT) {
        request.extensions_mut().insert(ignored_fields.clone());
    }
    let (uri, headers) = (request.uri(), request.headers());
    let mut response = if shared.identity.admits_origin(peer, uri, headers) {
        let class = class_of(shared, call, uri.path());
        match limit_work(shared, class, &request) {
            Ok(permit) => {
                // Boxed, because the enclosing future would otherwise store this one twice.
                let serving =
                    Box::pin(identify(shared, (call, class), request, next)).instrument(span);
                let response = match traced {
                    Some((traced, ..)) => Box::pin(traced.context.scope(serving)).await,
                    None => serving.await,
                };
                drop(permit);
                ignored_fields.add_to(response).await
            }
            Err(failure) => Problem::from(failure).into_response(),
        }
    } else {
        let failure = Failure::new(
            ErrorCode::Forbidden,
            "requests from this origin are not allowed; see gateway.identity.allowed_origins",
        );
        Problem::from(failure).into_response()
    };
    let code = response.extensions().get::<ErrorCode>().copied();
    let took = if take_wait.is_some_and(|wait| wait.is_requested()) {
        Duration::ZERO
    } else {
        started.elapsed()
    };
    shared.metrics.count(kind, code, took);
    if let Some((traced, call, mut http)) = traced {
        http.status = response.status().as_u16();
        traced.finish(call, Some(*http), code.map(|code| (code, code.as_str())));
    }
    let headers = response.headers_mut();
    headers.insert(REQUEST_ID, request_id);
    let caching = headers.entry(header::CACHE_CONTROL);
    caching.or_insert(HeaderValue::from_static("no-store"));
    response
}

/// The span of a sampled request, with the name of its call. The exchange gets its status from the response.
fn start_span(
    shared: &Shared,
    kind: RequestKind,
    call: Option<&Call>,
    request: &Request,
) -> Option<(RequestSpan, &'static str, Box<HttpExchange>)> {
    if kind == RequestKind::HttpOperator {
        return None;
    }
    let traceparent = || request.headers().get("traceparent")?.to_str().ok();
    let span = shared.tracer.start(traceparent, &shared.edge.rng)?;
    let route = request.extensions().get::<MatchedPath>();
    Some((
        span,
        call.map_or("other", |call| call.name),
        Box::new(HttpExchange {
            method: request.method().to_string(),
            route: route.map(|route| route.as_str().to_owned()),
            status: 0,
        }),
    ))
}

/// The client's request ID if it is safe to log, otherwise a new one.
fn request_id(shared: &Shared, headers: &HeaderMap) -> HeaderValue {
    let is_loggable = |value: &&HeaderValue| {
        (1..=REQUEST_ID_BYTES_MAX).contains(&value.len())
            && value.as_bytes().iter().all(u8::is_ascii_graphic)
    };
    if let Some(given) = headers.get(REQUEST_ID).filter(is_loggable) {
        return given.clone();
    }
    HeaderValue::from_str(&format!("{:032x}", shared.edge.rng.unique()))
        .unwrap_or(HeaderValue::from_static("unknown"))
}

/// Whether a path belongs to the client API, as opposed to the routes for operators and their tools.
fn is_client_api(path: &str) -> bool {
    path.starts_with("/v1/")
}

/// `None` for a route outside the client API. Those are never rejected, so that the grid can still be monitored under overload.
fn class_of(shared: &Shared, call: Option<&Call>, path: &str) -> Option<CommandClass> {
    let class = || call.map_or_else(|| shared.app.route_class(path), |call| call.class);
    is_client_api(path).then(class)
}

/// Counts a request and its announced length as work in flight.
fn limit_work(
    shared: &Shared,
    class: Option<CommandClass>,
    request: &Request,
) -> Result<Option<WorkPermit>, Failure> {
    let Some(class) = class else {
        return Ok(None);
    };
    let announced = request
        .headers()
        .get(header::CONTENT_LENGTH)
        .and_then(|value| value.to_str().ok()?.parse().ok());
    let has_body = request.headers().contains_key(header::TRANSFER_ENCODING);
    // The caller is not authorised yet, and announcing a length costs nothing. The body budget counts the rest later.
    let longest = SMALL_BYTES_MAX;
    let bytes = match announced {
        Some(bytes) => longest.min(bytes),
        None if has_body => longest,
        None => 0,
    };
    shared.work_limit.admit(class, bytes).map(Some)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_take_that_asks_to_wait_is_not_timed() {
        let wait = TakeWait::default();
        assert!(!wait.is_requested());
        for (body, waits) in [
            ("{}", false),
            (r#"{"wait_ms":0}"#, false),
            (r#"{"wait_ms":1}"#, true),
        ] {
            wait.note(body);
            assert_eq!(wait.is_requested(), waits, "{body}");
        }
    }
}
