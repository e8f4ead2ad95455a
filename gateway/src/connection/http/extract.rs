//! Reading requests: who asks, under which key, with which body and page.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::body::to_bytes;
use axum::extract::{FromRequest, FromRequestParts, Request};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Uri};
use grid::Read;
use grid_core::PartitionId;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use uuid::Uuid;

use super::problem::Problem;
use super::unread::Unread;
use crate::calls::{Asker, Sent};
use crate::failure::Failure;
use crate::people::{Caller, Identified};
use crate::protocol::code::ErrorCode;
use crate::protocol::page::Paging;
use crate::protocol::shape::{self, BODY_BYTES_MAX};
use crate::protocol::slips::{self, Purpose};
use crate::shared::Shared;

const KEY_HEADER: &str = "idempotency-key";

/// A caller who must be known, with the key of their command.
#[derive(Debug)]
pub(crate) struct Known {
    pub(crate) caller: Caller,
    key: Option<String>,
}

impl Known {
    pub(crate) fn asker(&self) -> Asker<'_> {
        Asker {
            caller: self.caller,
            key: self.key.as_deref(),
        }
    }

    /// Refuses whoever is no manager, with this text.
    pub(crate) fn must_manage(&self, text: &'static str) -> Result<(), Failure> {
        match self.caller.is_manager {
            true => Ok(()),
            false => Err(Failure::new(ErrorCode::Forbidden, text)),
        }
    }
}

impl<S: Sync> FromRequestParts<S> for Known {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let caller = identified(parts).ok_or_else(Failure::unauthenticated)?;
        Ok(Self {
            caller,
            key: idempotency_key(&parts.headers)?,
        })
    }
}

/// What was found out before the handler.
pub(super) fn identified(parts: &Parts) -> Option<Caller> {
    let found = parts.extensions.get::<Identified>();
    found.and_then(|found| found.0)
}

pub(super) fn idempotency_key(headers: &HeaderMap) -> Result<Option<String>, Failure> {
    headers
        .get(KEY_HEADER)
        .map(|value| {
            value
                .to_str()
                .map(str::to_owned)
                .map_err(|_| Failure::bad_request("Idempotency-Key is not plain text"))
        })
        .transpose()
}

/// Which page of a list, from the query string.
#[derive(Debug)]
pub(crate) struct Listing(pub(crate) Paging);

impl<S: Sync> FromRequestParts<S> for Listing {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        Ok(Self(Sent::Query(&parts.uri).read()?))
    }
}

/// How fresh an answer must be: `?read=stale`, perhaps with `&max_age_ms=500`, `?read=CURSOR`, or else the
/// latest.
pub(super) fn fresh(uri: &Uri) -> Result<Read, Failure> {
    let query = uri.query().unwrap_or_default();
    let value = |name| query.split('&').find_map(|pair| pair.strip_prefix(name));
    // A cursor's colons may come escaped.
    let read = value("read=").map(|text| text.replace("%3A", ":").replace("%3a", ":"));
    match (read.as_deref(), value("max_age_ms=").map(str::parse)) {
        (None | Some("latest"), None) => Ok(Read::Linearizable),
        (Some("stale"), None) => Ok(Read::Stale),
        (Some("stale"), Some(Ok(age_ms))) => Ok(Read::StaleWithin(Duration::from_millis(age_ms))),
        (_, Some(_)) => Err(Failure::bad_request(
            "`max_age_ms` is a number of milliseconds and goes with `read=stale`",
        )),
        (Some(cursor), None) => {
            let read = cursor.parse().map(Read::AtLeast);
            read.map_err(|_| Failure::bad_request("`read` is `latest`, `stale` or a cursor"))
        }
    }
}

/// An id in a path or a parameter.
pub(crate) fn id(text: &str) -> Result<Uuid, Failure> {
    Uuid::try_parse(text).map_err(|_| Failure::bad_request("an id in the address is no UUID"))
}

/// A partition's number in a path.
pub(crate) fn partition(text: &str) -> Result<PartitionId, Failure> {
    text.parse()
        .map(PartitionId)
        .map_err(|_| Failure::bad_request("a partition is a number"))
}

/// A body that is still to be read, and where to note the fields in it that nobody reads.
#[derive(Debug)]
pub(crate) struct Body {
    body: axum::body::Body,
    unread: Unread,
    timeout: Duration,
    /// The longest that the settings allow.
    bytes_max: usize,
}

impl FromRequest<Arc<Shared>> for Body {
    type Rejection = Infallible;

    async fn from_request(request: Request, shared: &Arc<Shared>) -> Result<Self, Infallible> {
        let unread = request.extensions().get::<Unread>().cloned();
        Ok(Self {
            body: request.into_body(),
            unread: unread.unwrap_or_default(),
            timeout: Duration::from_millis(shared.settings.edge.body_timeout_ms),
            bytes_max: shared.settings.body_bytes_max,
        })
    }
}

impl Body {
    pub(super) fn unread(&self) -> Unread {
        self.unread.clone()
    }

    /// Reads the text of a JSON body of a harmless shape and of at most so many bytes, in bounded time.
    pub(super) async fn text_within(self, limit: usize) -> Result<String, Failure> {
        let reading = to_bytes(self.body, self.bytes_max.min(limit));
        match tokio::time::timeout(self.timeout, reading).await {
            Ok(Ok(bytes)) => harmless(bytes.into()),
            Ok(Err(error)) if is_length_limit(&error) => Err(Failure::new(
                ErrorCode::MessageTooLarge,
                "the body is too large",
            )),
            Ok(Err(_)) => Err(Failure::bad_request("the body could not be read")),
            Err(_) => Err(Failure::bad_request("the body did not arrive in time")),
        }
    }

    /// The same of the usual length.
    pub(crate) async fn text(self) -> Result<String, Failure> {
        self.text_within(BODY_BYTES_MAX).await
    }

    /// Reads a JSON body.
    pub(crate) async fn json<T: DeserializeOwned + JsonSchema>(self) -> Result<T, Failure> {
        let unread = self.unread();
        let read = slips::read(&self.text().await?, Purpose::Act, &|_| false);
        let (value, fields) = read.map_err(Failure::bad_request)?;
        unread.note(fields);
        Ok(value)
    }
}

fn is_length_limit(error: &axum::Error) -> bool {
    std::error::Error::source(error)
        .is_some_and(|source| source.to_string().contains("length limit"))
}

/// A body as text, unless it is none, or has a shape that no parser should be given.
pub(crate) fn harmless(bytes: Vec<u8>) -> Result<String, Failure> {
    shape::check(&bytes).map_err(|error| Failure::bad_request(error.to_string()))?;
    String::from_utf8(bytes).map_err(|_| Failure::bad_request("the body is no UTF-8"))
}

#[cfg(test)]
mod tests {
    use axum::body::Body;

    use super::*;

    fn read(query: &str) -> Result<Read, ErrorCode> {
        let uri = format!("/?{query}").parse().expect("an address");
        fresh(&uri).map_err(|failure| failure.code)
    }

    #[test]
    fn freshness_is_the_latest_unless_asked_otherwise() {
        assert_eq!(read(""), Ok(Read::Linearizable));
        assert_eq!(read("read=latest"), Ok(Read::Linearizable));
        assert_eq!(read("read=stale"), Ok(Read::Stale));
        let cursor = "3:17:0".parse().expect("a cursor");
        assert_eq!(read("read=3%3A17:0"), Ok(Read::AtLeast(cursor)));
        assert_eq!(read("read=soon"), Err(ErrorCode::BadRequest));
    }

    #[test]
    fn a_stale_read_may_bound_its_age_and_no_other_read_may() {
        let half_a_second = Read::StaleWithin(Duration::from_millis(500));
        assert_eq!(read("read=stale&max_age_ms=500"), Ok(half_a_second));
        for query in [
            "max_age_ms=500",
            "read=latest&max_age_ms=500",
            "read=3:17:0&max_age_ms=500",
            "read=stale&max_age_ms=soon",
            "read=stale&max_age_ms=-1",
        ] {
            assert_eq!(read(query), Err(ErrorCode::BadRequest), "{query}");
        }
    }

    #[tokio::test]
    async fn a_body_over_the_limit_is_told_from_a_broken_one() {
        let error = to_bytes(Body::from("12345"), 4)
            .await
            .expect_err("too long");
        assert!(is_length_limit(&error));
        assert!(to_bytes(Body::from("1234"), 4).await.is_ok());
    }
}
