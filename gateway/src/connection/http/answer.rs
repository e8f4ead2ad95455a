//! Builds the successful responses of HTTP handlers.

use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response;
use serde::Serialize;

use super::problem::Problem;
use crate::failure::Failure;
use crate::grid::ReadPosition;
use crate::pages::file::{File, NO_STORE};
use crate::protocol::code::ErrorCode;
use crate::shared::Shared;

/// The log position that a response reflects, as a cursor.
const POSITION_HEADER: &str = "grid-position";
/// The maximum age of the data returned by a bounded-staleness read, in milliseconds.
const AGE_HEADER: &str = "grid-age-ms";
/// The headers of a usual response, with those that the middleware adds.
const USUAL_HEADERS: usize = 12;
/// A CDN may serve a crowd from one response for a second. Browsers revalidate, so that a reload shows a change.
const BRIEFLY_PUBLIC: HeaderValue = HeaderValue::from_static("public, max-age=0, s-maxage=1");

fn serialise(value: &impl Serialize) -> Result<Vec<u8>, Failure> {
    serde_json::to_vec(value)
        .map_err(|_| Failure::new(ErrorCode::Internal, "the response could not be serialised"))
}

pub(super) fn json<T: Serialize>(status: StatusCode, value: &T) -> Result<Response, Problem> {
    Ok(json_response(status, serialise(value)?, None))
}

pub fn ok<T: Serialize>(value: &T) -> Result<Response, Problem> {
    json(StatusCode::OK, value)
}

/// Like [`ok`], with headers for the log position and age of the data.
pub fn ok_at<T: Serialize>(value: &T, read_position: ReadPosition) -> Result<Response, Problem> {
    Ok(json_response(
        StatusCode::OK,
        serialise(value)?,
        Some(read_position),
    ))
}

pub fn created<T: Serialize>(value: &T) -> Result<Response, Problem> {
    json(StatusCode::CREATED, value)
}

/// Builds a response from JSON that is already serialised.
pub(super) fn json_response(
    status: StatusCode,
    body: Vec<u8>,
    read_position: Option<ReadPosition>,
) -> Response {
    let json = HeaderValue::from_static("application/json");
    let mut response = Response::new(Body::from(body));
    *response.status_mut() = status;
    response.headers_mut().reserve(USUAL_HEADERS);
    response.headers_mut().insert(header::CONTENT_TYPE, json);
    with_position(response, read_position)
}

/// Builds a response from the gateway's cache, which holds what a visitor without a login sees.
pub(super) fn cached_response(
    shared: &Shared,
    request: &HeaderMap,
    file: &File,
    read_position: Option<ReadPosition>,
) -> Response {
    let caching = match shared.settings.identity.guests_may_watch {
        true => BRIEFLY_PUBLIC,
        false => NO_STORE,
    };
    with_position(file.respond_with(request, caching), read_position)
}

fn with_position(mut response: Response, read_position: Option<ReadPosition>) -> Response {
    let Some(read_position) = read_position else {
        return response;
    };
    if let Ok(text) = HeaderValue::from_str(&read_position.position.to_string()) {
        response.headers_mut().insert(POSITION_HEADER, text);
    }
    if let Some(age) = read_position.age {
        let age_ms = u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
        response.headers_mut().insert(AGE_HEADER, age_ms.into());
    }
    response
}
