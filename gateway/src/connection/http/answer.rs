//! Good answers of handlers.

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Serialize;

use super::problem::Problem;
use crate::failure::Failure;
use crate::grid::Reflected;
use crate::protocol::code::ErrorCode;

/// The log position that an answer reflects, as a cursor.
const POSITION_HEADER: &str = "grid-position";
/// How old the answer to a stale read with a bound may be, in milliseconds.
const AGE_HEADER: &str = "grid-age-ms";

/// A JSON response.
pub(super) fn json<T: Serialize>(status: StatusCode, value: &T) -> Result<Response, Problem> {
    let body = serde_json::to_vec(value)
        .map_err(|_| Failure::new(ErrorCode::Internal, "the response cannot be written"))?;
    let json = HeaderValue::from_static("application/json");
    Ok((status, [(header::CONTENT_TYPE, json)], body).into_response())
}

pub(crate) fn ok<T: Serialize>(value: &T) -> Result<Response, Problem> {
    json(StatusCode::OK, value)
}

/// The same with what the answer reflects.
pub(crate) fn ok_at<T: Serialize>(value: &T, reflected: Reflected) -> Result<Response, Problem> {
    answered(StatusCode::OK, value, Some(reflected))
}

pub(super) fn answered<T: Serialize>(
    status: StatusCode,
    value: &T,
    reflected: Option<Reflected>,
) -> Result<Response, Problem> {
    let mut response = json(status, value)?;
    let Some(reflected) = reflected else {
        return Ok(response);
    };
    if let Ok(text) = HeaderValue::from_str(&reflected.position.to_string()) {
        response.headers_mut().insert(POSITION_HEADER, text);
    }
    if let Some(age) = reflected.age {
        let age_ms = u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
        response.headers_mut().insert(AGE_HEADER, age_ms.into());
    }
    Ok(response)
}

pub(crate) fn created<T: Serialize>(value: &T) -> Result<Response, Problem> {
    json(StatusCode::CREATED, value)
}
