//! Decides what a service's response means.
//!
//! An earlier attempt may have had its effect. So a status that a service or its proxy gives before it looks at the idempotency key,
//! or while the earlier attempt is still running, is no rejection.

use std::time::Duration;

use axum::http::{self, HeaderMap, response};
use http_body_util::BodyExt;
use http_client::cause;
use hyper::body::Incoming;
use processing_unit::units::limits::{TEXT_BYTES_MAX, VALUE_BYTES_MAX};
use processing_unit::units::requests::{Response, Route, ServiceResult};
use processing_unit::units::{Json, check_name};
use serde_json::Value;

use super::headers::redact;
use crate::retry_after::retry_after;

/// A failed attempt that is repeated.
#[derive(Debug)]
pub(super) struct Retry {
    pub(super) reason: String,
    /// The delay that the service has requested.
    pub(super) wait: Duration,
}

impl From<String> for Retry {
    fn from(reason: String) -> Self {
        let wait = Duration::ZERO;
        Self { reason, wait }
    }
}

/// Stops reading once the body is too long.
pub(super) async fn read(
    response: http::Response<Incoming>,
) -> Result<(response::Parts, Vec<u8>), String> {
    let (head, mut body) = response.into_parts();
    let mut bytes = Vec::new();
    while bytes.len() <= VALUE_BYTES_MAX {
        let Some(frame) = body.frame().await else {
            break;
        };
        if let Ok(data) = frame.map_err(|error| cause(&error))?.into_data() {
            bytes.extend_from_slice(&data);
        }
    }
    Ok((head, bytes))
}

pub(super) fn classify(
    route: &Route,
    head: &response::Parts,
    body: &[u8],
    secrets: &HeaderMap,
) -> Result<ServiceResult, Retry> {
    let status = head.status;
    let text = redact(String::from_utf8_lossy(body).into_owned(), secrets);
    let text = text.trim_start_matches('\u{feff}').trim();
    let json = match text {
        _ if body.len() > VALUE_BYTES_MAX => Err(format!("is longer than {VALUE_BYTES_MAX} bytes")),
        _ if str::from_utf8(body).is_err() => Err("is not UTF-8".to_owned()),
        "" => Ok(Json::null()),
        _ => Json::parse(text.as_bytes(), VALUE_BYTES_MAX),
    };
    let failed =
        |reason: &str| ServiceResult::Failed(format!("the service answers {status}, but {reason}"));
    let advice = match status.as_u16() {
        200..=299 => {
            return Ok(match json {
                Ok(output) => ServiceResult::Answered(Response::Ok(output)),
                Err(reason) => failed(&format!("its answer {reason}")),
            });
        }
        300..=399 => {
            return Ok(failed(
                "redirects are not followed: deploy with the final URL",
            ));
        }
        403 => {
            ": check the origin and the headers_file in [services]; if it has declined the request, use `grid unit answer`"
        }
        409 => ": if it has declined the request, use `grid unit answer`",
        401 | 407 => ": check the origin and the headers_file in [services]",
        // A 404 is a rejection only if the unit chose the path and the body is JSON or empty. Otherwise the URL is probably wrong.
        404 if route.path.is_empty() || json.is_err() => ": check its URL",
        405 => ": check its URL",
        408 | 421 | 425 | 429 | ..200 | 500.. => "",
        code => return Ok(ServiceResult::Answered(rejection(code, text))),
    };
    Err(Retry {
        reason: format!("it answers {status}{advice}"),
        wait: retry_after(&head.headers).unwrap_or_default(),
    })
}

fn rejection(status: u16, body: &str) -> Response {
    let json: Value = serde_json::from_str(body).unwrap_or_default();
    let codes = [&json["code"], &json["error"]["code"], &json["error"]];
    let code = codes
        .into_iter()
        .filter_map(Value::as_str)
        .find(|code| check_name(code).is_ok());
    let messages = [&json["message"], &json["error"]["message"], &json["detail"]];
    let message = messages.into_iter().find_map(Value::as_str).unwrap_or(body);
    Response::Rejected {
        code: code.map_or_else(|| format!("http_{status}"), str::to_owned),
        message: message[..message.floor_char_boundary(TEXT_BYTES_MAX)].to_owned(),
    }
}
