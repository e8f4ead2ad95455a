//! Request extractors: the caller, the idempotency key, the body and pagination.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::body::HttpBody as _;
use axum::extract::{FromRequest, FromRequestParts, Request};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Uri};
use grid::Read;
use grid_core::PartitionId;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use uuid::Uuid;

use super::ignored_fields::IgnoredFields;
use super::problem::Problem;
use super::reader::BodyReader;
use crate::acts::Author;
use crate::admin::Operator;
use crate::auth::{Caller, Identified, PeerAddress};
use crate::body_budget::{Reservation, SMALL_BYTES_MAX, Tier, parsing_bytes};
use crate::calls::{RawRequest, Requester};
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use crate::protocol::misplaced::body_as_json;
use crate::protocol::page::Paging;
use crate::protocol::shape::{BODY_BYTES_MAX, checked_text};
use crate::protocol::unknown_fields::{self, Strictness};
use crate::quotas::has_staff_role;
use crate::shared::Shared;

const KEY_HEADER: &str = "idempotency-key";

/// An authenticated caller, with the request's idempotency key.
#[derive(Debug)]
pub struct AuthenticatedCaller {
    pub caller: Caller,
    key: Option<String>,
}

impl AuthenticatedCaller {
    pub fn requester(&self) -> Requester<'_> {
        Requester {
            caller: self.caller,
            key: self.key.as_deref(),
        }
    }

    /// Returns `forbidden` with `text` unless the caller is a manager.
    pub fn require_manager(&self, text: &'static str) -> Result<(), Failure> {
        match self.caller.is_manager {
            true => Ok(()),
            false => Err(Failure::new(ErrorCode::Forbidden, text)),
        }
    }
}

impl<S: Sync> FromRequestParts<S> for AuthenticatedCaller {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let caller = identified(parts).ok_or_else(Failure::unauthenticated)?;
        Ok(Self {
            caller,
            key: idempotency_key(&parts.headers)?,
        })
    }
}

impl<S: Sync> FromRequestParts<S> for Author {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let operator = parts.extensions.get::<Operator>();
        Ok(Self {
            operator: Some(operator.ok_or_else(Failure::unauthenticated)?.name.clone()),
            user: identified(parts).map(|caller| caller.user),
        })
    }
}

/// The caller that the authentication middleware found, if any.
fn identified(parts: &Parts) -> Option<Caller> {
    let found = parts.extensions.get::<Identified>();
    found.and_then(|found| found.0)
}

/// The authenticated caller, or else an anonymous one with the client's address.
pub fn caller_or_guest(shared: &Shared, parts: &Parts) -> Caller {
    identified(parts).unwrap_or_else(|| {
        let peer = parts.extensions.get::<PeerAddress>().copied();
        Caller::anonymous(
            Uuid::nil(),
            shared.identity.address_of(peer, &parts.headers),
        )
    })
}

/// HTTP gives headers no encoding: `curl` sends UTF-8, while browsers and Python send Latin-1.
pub(crate) fn idempotency_key(headers: &HeaderMap) -> Result<Option<String>, Failure> {
    let mut values = headers.get_all(KEY_HEADER).iter();
    let Some(key) = values.next() else {
        return Ok(None);
    };
    if values.any(|other| other != key) {
        return Err(Failure::bad_request(
            "Idempotency-Key has two different values: send it once",
        ));
    }
    let latin_1 = |_| key.as_bytes().iter().copied().map(char::from).collect();
    Ok(Some(
        str::from_utf8(key.as_bytes()).map_or_else(latin_1, str::to_owned),
    ))
}

/// The pagination parameters of the query string.
#[derive(Debug)]
pub struct Listing(pub Paging);

impl<S: Sync> FromRequestParts<S> for Listing {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        Ok(Self(RawRequest::Query(&parts.uri).read_with_hints()?))
    }
}

/// Parses the read consistency: `?read=stale`, optionally with `&max_age_ms=500`, or `?read=CURSOR`. The default is a
/// linearizable read.
pub(super) fn read_consistency(uri: &Uri) -> Result<Read, Failure> {
    let query = uri.query().unwrap_or_default();
    let value = |name| query.split('&').find_map(|pair| pair.strip_prefix(name));
    // A cursor's colons may be percent-encoded.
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
            read.map_err(|_| Failure::bad_request("`read` must be `latest`, `stale` or a cursor"))
        }
    }
}

/// Parses an ID from a path or a query parameter.
pub fn id(text: &str) -> Result<Uuid, Failure> {
    Uuid::try_parse(text).map_err(|_| Failure::bad_request("the ID in the URL must be a UUID"))
}

/// Parses a partition number from a path.
pub fn partition(text: &str) -> Result<PartitionId, Failure> {
    text.parse()
        .map(PartitionId)
        .map_err(|_| Failure::bad_request("the partition must be a number"))
}

/// A request body that has not been read yet, with the collector for its ignored fields.
#[derive(Debug)]
pub struct Body {
    body: axum::body::Body,
    ignored_fields: IgnoredFields,
    shared: Arc<Shared>,
}

impl FromRequest<Arc<Shared>> for Body {
    type Rejection = Infallible;

    async fn from_request(request: Request, shared: &Arc<Shared>) -> Result<Self, Infallible> {
        let ignored_fields = request.extensions().get::<IgnoredFields>().cloned();
        Ok(Self {
            body: request.into_body(),
            ignored_fields: ignored_fields.unwrap_or_default(),
            shared: Arc::clone(shared),
        })
    }
}

impl Body {
    pub(super) fn ignored_fields(&self) -> IgnoredFields {
        self.ignored_fields.clone()
    }

    /// Starts to read a body of at most `limit` bytes, or the configured maximum if that is lower.
    pub(super) async fn start_reading(self, limit: usize) -> Result<BodyReader, Failure> {
        let settings = &self.shared.settings;
        let time = Duration::from_millis(settings.edge.body_timeout_ms);
        BodyReader::start(self.body, limit.min(settings.body_bytes_max), time).await
    }

    /// Reads and parses the body of a route outside the call table. A large body uses the public share of the body budget.
    async fn parse<T: Send + 'static>(
        self,
        parse: fn(String) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let shared = Arc::clone(&self.shared);
        let reader = self.start_reading(BODY_BYTES_MAX).await?;
        let Some((_, length)) = reader.start_if_large() else {
            return parse(checked_text(reader.finish().await?)?);
        };
        let budget = &shared.body_budget;
        let received = budget.reserve_receive(Tier::Public, length).await?;
        let json = checked_text(reader.finish().await?)?;
        let parsed = budget
            .reserve_parse(Tier::Public, parsing_bytes(&json))
            .await?;
        let parsing = tokio::task::spawn_blocking(move || {
            let _reserved = (received, parsed);
            parse(json)
        });
        let failed = |_| Failure::new(ErrorCode::Internal, "the body could not be parsed");
        parsing.await.map_err(failed)?
    }

    /// Reads JSON whose shape the handler checks. A large body keeps its part of the body budget while the reservation lives.
    pub(crate) async fn unchecked_text(
        self,
        limit: usize,
        caller: Caller,
    ) -> Result<(String, Option<Reservation>), Failure> {
        let shared = Arc::clone(&self.shared);
        let (reader, mut reserved) = (self.start_reading(limit).await?, None);
        let length = reader.start_if_large().map(|(_, length)| length);
        if let Some(length) = length {
            let tier = match has_staff_role(&shared, caller) {
                true => Tier::Staff,
                false => Tier::Public,
            };
            reserved = Some(shared.body_budget.reserve_receive(tier, length).await?);
        }
        Ok((utf8(reader.finish().await?)?, reserved))
    }

    /// Parses an operator's request with entries or a schema, which may nest more deeply than other requests.
    pub(crate) async fn json_with_values<T: DeserializeOwned + JsonSchema>(
        self,
    ) -> Result<T, Failure> {
        let json = utf8(self.bytes(BODY_BYTES_MAX).await?)?;
        RawRequest::Body(if json.is_empty() { "{}" } else { &json }).read_with_hints()
    }

    /// Reads a file. The caller must limit the number of concurrent reads.
    pub async fn bytes(self, limit: usize) -> Result<Vec<u8>, Failure> {
        self.start_reading(limit).await?.finish().await
    }

    /// The fields in the body of a request that takes none, as a JSON object.
    pub(crate) async fn unread_fields(self) -> Result<Option<String>, Failure> {
        if self.body.is_end_stream() {
            return Ok(None);
        }
        Ok(Some(body_as_json(&self.bytes(SMALL_BYTES_MAX).await?)))
    }

    /// Reads a JSON body as text.
    pub async fn text(self) -> Result<String, Failure> {
        self.parse(Ok).await
    }

    pub async fn json<T>(self) -> Result<T, Failure>
    where
        T: DeserializeOwned + JsonSchema + Send + 'static,
    {
        let ignored_fields = self.ignored_fields();
        let read = |json: String| {
            unknown_fields::read(&json, Strictness::Typos, &|_| false).map_err(Failure::bad_request)
        };
        let (value, fields) = self.parse(read).await?;
        ignored_fields.note(fields);
        Ok(value)
    }
}

/// A body's text without its byte order mark.
fn utf8(mut bytes: Vec<u8>) -> Result<String, Failure> {
    if bytes.starts_with("\u{feff}".as_bytes()) {
        bytes.drain(..3);
    }
    String::from_utf8(bytes).map_err(|_| Failure::bad_request("the body is not UTF-8"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(query: &str) -> Result<Read, ErrorCode> {
        let uri = format!("/?{query}").parse().expect("an address");
        read_consistency(&uri).map_err(|failure| failure.code)
    }

    #[test]
    fn reads_are_linearizable_by_default() {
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
}
