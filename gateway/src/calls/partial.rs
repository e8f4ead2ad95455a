//! The `partial` parameter of lists that query every partition, and its schemas.
//!
//! A call takes the parameter if its function returns [`Partial`](crate::grid::scatter::Partial).
//! The parameter is removed before the call's own fields are
//! parsed, because those types are also queries to the grid, and many reject unknown fields.

use std::collections::BTreeMap;

use axum::http::Uri;
use processing_unit::units::RawJsonRef;
use serde::Deserialize;
use serde_json::{Value, json};

use super::raw_request::RawRequest;
use crate::failure::Failure;
use crate::grid::scatter::Coverage;

const PARAMETER: &str = "partial";

/// A request's fields without one parameter.
pub(super) enum OtherFields {
    Query(Uri),
    Data(String),
}

impl OtherFields {
    pub(super) fn raw(&self) -> RawRequest<'_> {
        match self {
            Self::Query(uri) => RawRequest::Query(uri),
            Self::Data(json) => RawRequest::Data(json),
        }
    }
}

/// A request's other fields; `None` if it does not have `parameter`.
pub(super) fn without(
    raw: RawRequest<'_>,
    parameter: &str,
) -> Result<Option<OtherFields>, Failure> {
    let rest = if let RawRequest::Query(uri) = raw {
        let pairs = uri.query().unwrap_or_default().split('&');
        let (own, others): (Vec<_>, Vec<_>) =
            pairs.partition(|pair| pair.split('=').next() == Some(parameter));
        if own.is_empty() {
            return Ok(None);
        }
        let uri = format!("/?{}", others.join("&")).parse();
        OtherFields::Query(uri.map_err(|_| Failure::bad_request("the query string is malformed"))?)
    } else {
        // The call's own parser reports malformed JSON. Values stay text, so that no number is rounded.
        let mut fields: BTreeMap<String, RawJsonRef<'_>> =
            serde_json::from_str(raw.json()).unwrap_or_default();
        if fields.remove(parameter).is_none() {
            return Ok(None);
        }
        OtherFields::Data(serde_json::to_string(&fields).unwrap_or_default())
    };
    Ok(Some(rest))
}

/// Splits `partial` off a request. `None` if the request does not have it.
pub(super) fn split(raw: RawRequest<'_>) -> Result<Option<(Coverage, OtherFields)>, Failure> {
    #[derive(Deserialize)]
    struct Parameter {
        partial: Option<bool>,
    }

    let Some(rest) = without(raw, PARAMETER)? else {
        return Ok(None);
    };
    let invalid = |_| Failure::bad_request("`partial` is true or false");
    let coverage = match raw.read::<Parameter>().map_err(invalid)?.partial {
        Some(true) => Coverage::partial(),
        Some(false) | None => Coverage::Complete,
    };
    Ok(Some((coverage, rest)))
}

/// Adds `partial` to the schema of a request.
pub fn describe_request(schema: &mut Value) {
    schema["type"] = "object".into();
    schema["properties"][PARAMETER] = json!({
        "type": "boolean",
        "description": "Answer within 3 s, without the partitions that are down or late. See `is_partial`.",
    });
}
