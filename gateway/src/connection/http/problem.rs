//! Errors over HTTP: RFC 9457 problem documents with the protocol's stable codes.

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Serialize;

use crate::effects;
use crate::failure::{Detail, Failure};
use crate::protocol::code::ErrorCode;

#[derive(Serialize)]
struct Document<'a> {
    #[serde(rename = "type")]
    kind: &'static str,
    title: &'static str,
    status: u16,
    code: &'static str,
    detail: &'a str,
    /// Machine-readable details. The RFC reserves `detail` for human-readable text.
    #[serde(skip_serializing_if = "Option::is_none")]
    data: Option<&'a Detail>,
}

pub type HttpResult = Result<Response, Problem>;

#[derive(Debug)]
pub struct Problem(Box<Response>);

impl Problem {
    /// Wraps a custom response.
    pub fn other(response: Response) -> Self {
        Self(Box::new(response))
    }
}

impl<F: Into<Failure>> From<F> for Problem {
    fn from(failure: F) -> Self {
        let failure = effects::resolve(failure.into());
        Self(Box::new(problem(status(&failure), &failure)))
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        *self.0
    }
}

fn status(failure: &Failure) -> StatusCode {
    StatusCode::from_u16(failure.code.http_status()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
}

/// The HTTP status and the serialised problem document of a failure.
pub fn document(failure: &Failure) -> (StatusCode, Vec<u8>) {
    let status = status(failure);
    (status, body(status, failure))
}

fn body(status: StatusCode, failure: &Failure) -> Vec<u8> {
    let document = Document {
        kind: "about:blank",
        title: status.canonical_reason().unwrap_or("Error"),
        status: status.as_u16(),
        code: failure.name(),
        detail: &failure.message,
        data: failure.detail.as_ref(),
    };
    serde_json::to_vec(&document).unwrap_or_default()
}

/// Builds a failure's problem response with an explicit status.
pub(crate) fn problem(status: StatusCode, failure: &Failure) -> Response {
    let content_type = HeaderValue::from_static("application/problem+json");
    let headers = [(header::CONTENT_TYPE, content_type)];
    let mut response = (status, headers, body(status, failure)).into_response();
    let headers = response.headers_mut();
    if let Some(Detail::RetryAfter { retry_after_ms }) = failure.detail {
        headers.insert(header::RETRY_AFTER, retry_after_ms.div_ceil(1_000).into());
    }
    if status == StatusCode::UNAUTHORIZED {
        headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    response.extensions_mut().insert::<ErrorCode>(failure.code);
    response
}

/// The 405 response for a method that the route does not support.
pub(crate) fn no_method() -> Problem {
    let failure = Failure::bad_request("this route does not support that method");
    Problem::other(problem(StatusCode::METHOD_NOT_ALLOWED, &failure))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unauthenticated_response_names_the_authentication_scheme() {
        let scheme = |failure| {
            let response = Problem::from(failure).into_response();
            response.headers().get(header::WWW_AUTHENTICATE).cloned()
        };
        assert_eq!(
            scheme(Failure::unauthenticated()).expect("RFC 9110"),
            "Bearer"
        );
        assert_eq!(scheme(Failure::not_found("nothing")), None);
    }
}
