//! The HTTP routes that are generated from the call table.
//!
//! *Unread* fields are those in a part of the request that the call does not read, such as the body of a `GET`. They are rejected if
//! ignoring them could change the outcome.

use std::sync::Arc;

use axum::Router;
use axum::extract::{FromRequest, FromRequestParts, MatchedPath, RawPathParams, Request, State};
use axum::http::{Method, Uri, request};
use axum::response::Response;
use axum::routing::{MethodFilter, on};
use grid::Read;
use processing_unit::units::limits::PAYLOAD_BYTES_MAX;

use super::answer::{cached_response, json_response};
use super::extract::{Body, caller_or_guest, idempotency_key, read_consistency};
use super::observe::TakeWait;
use super::problem::{Problem, no_method};
use crate::auth::Caller;
use crate::calls::large::LargeRequest;
use crate::calls::{Call, CallTable, Cost, PathValues, RawRequest, Requester, cached};
use crate::connection::unread_fields;
use crate::failure::Failure;
use crate::protocol::misplaced::query_as_json;
use crate::protocol::shape::checked_text;
use crate::protocol::text::Text;
use crate::shared::Shared;
use crate::spaces::query::{ENTRIES_PATH, QUERY};
use crate::units::reject_misplaced_input;
use crate::units::routes::{self, FIND_PATH, HANDLER_PATH, find_uri, request_of};

pub(super) fn routes(table: &'static CallTable) -> Router<Arc<Shared>> {
    let unit_handler = on(MethodFilter::GET.or(MethodFilter::POST), serve_unit);
    let router = Router::new()
        .route(HANDLER_PATH, unit_handler)
        .route(FIND_PATH, on(MethodFilter::GET, serve_find));
    table.iter().fold(router, |router, call| {
        let method = MethodFilter::try_from(call.method.clone()).unwrap_or(MethodFilter::POST);
        let methods = match call.accepts_put {
            true => method.or(MethodFilter::PUT),
            false => method,
        };
        let serve = move |State(shared), request| serve(shared, call, request);
        let handler = on(methods, serve);
        call.paths()
            .fold(router, |router, path| router.route(path, handler.clone()))
    })
}

/// Looks up the call of a request that has been routed.
pub(super) fn call_of(table: &'static CallTable, request: &Request) -> Option<&'static Call> {
    let pattern = request.extensions().get::<MatchedPath>()?.as_str();
    if matches!(pattern, HANDLER_PATH | FIND_PATH) {
        return routes::call_of(table, pattern, request.method());
    }
    if pattern.starts_with(ENTRIES_PATH) {
        let is_query = pattern == ENTRIES_PATH && request.method().is_safe();
        return table.named(QUERY).filter(|_| is_query);
    }
    let has_method = |call: &&Call| match *request.method() {
        Method::HEAD => call.method == Method::GET,
        Method::PUT => call.accepts_put,
        ref method => call.method == method,
    };
    table.at_path(pattern).find(has_method)
}

/// A request's cost against the rate limits of its IP address and its user.
pub fn cost(call: Option<&Call>, uri: &Uri, route_cost: &dyn Fn(&str) -> Cost) -> u64 {
    let cost = call.map_or_else(|| route_cost(uri.path()), |call| call.cost);
    cost.of(RawRequest::Query(uri))
}

fn caller_and_key(
    shared: &Shared,
    call: &Call,
    parts: &request::Parts,
) -> Result<(Caller, Option<String>), Failure> {
    let key = call.is_command().then(|| idempotency_key(&parts.headers));
    Ok((caller_or_guest(shared, parts), key.transpose()?.flatten()))
}

/// Serves a unit's handler at its own path, by translating the request to the equivalent call.
async fn serve_unit(
    State(shared): State<Arc<Shared>>,
    request: Request,
) -> Result<Response, Problem> {
    let call = call_of(shared.calls, &request).ok_or_else(no_method)?;
    let (mut parts, body) = request.into_parts();
    let (caller, key) = caller_and_key(&shared, call, &parts)?;
    let path = RawPathParams::from_request_parts(&mut parts, &()).await;
    let path = path.map_err(|_| Failure::bad_request("the path is not UTF-8"))?;
    let path: Vec<_> = path.iter().map(|(_, part)| part).collect();
    let uri = parts.uri.clone();
    let Ok(body) = Body::from_request(Request::from_parts(parts, body), &shared).await;
    let ignored_fields = body.ignored_fields();
    let (body, unread) = match call.is_command() {
        true => (
            Some(checked_text(body.bytes(PAYLOAD_BYTES_MAX).await?)?),
            None,
        ),
        false => (None, body.unread_fields().await?),
    };
    let json = request_of(&shared, &path, &uri, body).await?;
    let by = Requester {
        caller,
        key: key.as_deref(),
    };
    if let Some(unread) = unread {
        Box::pin(reject_misplaced_input(
            (&shared, by),
            (call, RawRequest::Data(&json)),
            &unread,
        ))
        .await?;
    }
    let raw = (&PathValues::default(), RawRequest::Data(&json));
    let done = call.begin((&shared, by), raw, Read::Linearizable)?.await?;
    ignored_fields.note(done.ignored_fields);
    Ok(json_response(call.status, done.json, None))
}

/// Serves a unit's listing or index at its own path.
async fn serve_find(
    State(shared): State<Arc<Shared>>,
    request: Request,
) -> Result<Response, Problem> {
    let call = call_of(shared.calls, &request).ok_or_else(no_method)?;
    let (mut parts, body) = request.into_parts();
    let path = RawPathParams::from_request_parts(&mut parts, &()).await;
    let path = path.map_err(|_| Failure::bad_request("the path is not UTF-8"))?;
    let path: Vec<_> = path.iter().map(|(_, part)| part).collect();
    parts.uri = find_uri(&path, &parts.uri)?;
    Box::pin(serve(shared, call, Request::from_parts(parts, body))).await
}

async fn serve(
    shared: Arc<Shared>,
    call: &'static Call,
    request: Request,
) -> Result<Response, Problem> {
    let (mut parts, body) = request.into_parts();
    let (caller, key) = caller_and_key(&shared, call, &parts)?;
    let read = match call.is_positioned {
        true => read_consistency(&parts.uri)?,
        false => Read::Linearizable,
    };
    let path_values = RawPathParams::from_request_parts(&mut parts, &()).await;
    let path_values = path_values.map_err(|_| Failure::bad_request("the path is not UTF-8"))?;
    let mut path_values = path_values.iter().map(|(_, part)| Text(part.into()));
    let path_values: PathValues<'_> = [path_values.next(), path_values.next()];
    let take_wait = parts.extensions.remove::<TakeWait>();
    let may_be_cached = call.is_cached && parts.uri.query().is_some();
    let headers = may_be_cached.then(|| Box::new(parts.headers.clone()));
    let uri = parts.uri.clone();
    let Ok(body) = Body::from_request(Request::from_parts(parts, body), &shared).await;
    let ignored_fields = body.ignored_fields();
    let by = Requester {
        caller,
        key: key.as_deref(),
    };
    let begin = |raw| call.begin((&shared, by), (&path_values, raw), read);
    let query = uri.query().map(|query| query_as_json(Some(query)));
    let json;
    let done = if call.is_command() && call.has_raw_values {
        let (text, _reserved) = body.unchecked_text(call.bytes_max, caller).await?;
        json = text;
        if let Some(wait) = take_wait {
            wait.note(&json);
        }
        let raw = RawRequest::Body(&json);
        if let Some(query) = &query {
            call.reject_misplaced(by, (&path_values, raw), query)?;
        }
        begin(raw)?.await?
    } else if call.is_command() && call.takes_input() {
        let reader = body.start_reading(call.bytes_max).await?;
        if let Some(start) = reader.start_if_large() {
            let admitted = LargeRequest::admit((&shared, by), (call, &path_values), start);
            let request = Box::pin(admitted).await?;
            let body = reader.finish().await?;
            if let Some(query) = &query {
                let raw = RawRequest::Body(str::from_utf8(&body).unwrap_or_default());
                unread_fields::check((&shared, by), (call, &path_values, raw), query).await?;
            }
            Box::pin(request.run(body, |json| RawRequest::Body(json))).await?
        } else {
            json = checked_text(reader.finish().await?)?;
            let raw = RawRequest::Body(&json);
            if let Some(query) = &query {
                unread_fields::check((&shared, by), (call, &path_values, raw), query).await?;
            }
            begin(raw)?.await?
        }
    } else {
        let raw = RawRequest::Query(&uri);
        if let Some(query) = &query {
            call.reject_misplaced(by, (&path_values, raw), query)?;
        }
        if let Some(unread) = body.unread_fields().await? {
            unread_fields::check((&shared, by), (call, &path_values, raw), &unread).await?;
        }
        if call.is_cached && matches!(read, Read::Stale) {
            let run = |by| call.begin((&shared, by), (&path_values, raw), read);
            // The path alone identifies the request, so a made-up parameter cannot bypass the cache.
            let request = (uri.path(), RawRequest::Data(""));
            Box::pin(cached::serve((&shared, by), request, run)).await?
        } else {
            begin(raw)?.await?
        }
    };
    ignored_fields.note(done.ignored_fields);
    Ok(match done.cached.zip(headers) {
        Some((file, headers)) => cached_response(&shared, &headers, &file, done.read_position),
        None => json_response(call.status, done.json, done.read_position),
    })
}
