//! The `read` parameter of public queries: with `stale`, the response comes from the gateway's
//! [cache](crate::response_cache), and is the one that a visitor without a login gets.

use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::Instant;
use uuid::Uuid;

use super::operation::Requester;
use super::partial::{OtherFields, without};
use super::raw_request::RawRequest;
use super::response::{CallResult, Work};
use crate::auth::Caller;
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use crate::response_cache::FailedQuery;
use crate::shared::Shared;

const PARAMETER: &str = "read";

/// Splits `read` off a request, and returns whether it is `stale`. `None` if the request does not have it.
pub(super) fn split(raw: RawRequest<'_>) -> Result<Option<(bool, OtherFields)>, Failure> {
    #[derive(Deserialize)]
    struct Parameter {
        read: Option<String>,
    }

    let Some(rest) = without(raw, PARAMETER)? else {
        return Ok(None);
    };
    match raw
        .read::<Parameter>()
        .map(|given| given.read)
        .as_ref()
        .map(Option::as_deref)
    {
        Ok(Some("stale")) => Ok(Some((true, rest))),
        Ok(Some("latest") | None) => Ok(Some((false, rest))),
        _ => Err(Failure::bad_request("`read` is `latest` or `stale`")),
    }
}

/// Serves a request from the cache, or else by `run`.
pub(crate) async fn serve<'a>(
    (shared, by): (&Shared, Requester<'a>),
    (name, raw): (&str, RawRequest<'_>),
    run: impl Fn(Requester<'a>) -> Result<Work<'a>, Failure>,
) -> Result<CallResult, Failure> {
    let (cache, arrived_at) = (&shared.response_cache, Instant::now());
    let request = match raw {
        RawRequest::Query(uri) => format!("{name} {uri}"),
        _ => format!("{name} {}", raw.json()),
    };
    let hit = || {
        let response = cache.get(&request, arrived_at)?;
        metrics::counter!("gateway_cache_hits_total").increment(1);
        Some(response)
    };
    if let Some(response) = hit() {
        return Ok(response);
    }
    let mut lock = cache.lock(&request).await;
    if let Some(response) = hit() {
        return Ok(response);
    }
    // A crowd that waits for an event's publication shares `not_found`. A later request must not get it: the event may exist by then.
    let failed = lock.as_deref().and_then(Option::as_ref);
    let failed = failed.filter(|last| last.request == request && last.queried_at > arrived_at);
    let public = if let Some(failed) = failed {
        Err(failed.failure.clone())
    } else {
        let caller =
            Caller::anonymous(Uuid::from_u128(shared.edge.rng.unique()), by.caller.address);
        let queried_at = Instant::now();
        let mut public = run(Requester { caller, key: None })?.await;
        match (&mut public, lock.as_deref_mut()) {
            (Ok(response), _) => cache.insert(request, response, queried_at),
            (Err(failure), Some(last)) => {
                let failure = failure.clone();
                *last = Some(FailedQuery {
                    request,
                    failure,
                    queried_at,
                });
            }
            (Err(_), None) => {}
        }
        public
    };
    drop(lock);
    match public {
        // Staff see a draft that visitors do not.
        Err(failure) if failure.code == ErrorCode::NotFound && !by.caller.is_anonymous => {
            run(by)?.await
        }
        result => result,
    }
}

/// Adds `read` to the schema of a request.
pub fn describe_request(schema: &mut Value) {
    schema["properties"][PARAMETER] = json!({
        "type": "string",
        "enum": ["latest", "stale"],
        "description": "With `stale`, the response may be half a second old, and is the one that a visitor without a login gets.",
    });
}
