//! The routes under `/v1/spaces`: each entry is a resource, whose entity tag is its version.

use std::sync::Arc;

use axum::Router;
use axum::extract::rejection::PathRejection;
use axum::extract::{FromRequest, FromRequestParts, Path, Request};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use processing_unit::units::limits::VALUE_BYTES_MAX;
use processing_unit::units::spaces::{Action, Edit, Operation, Permission, Precondition, Written};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;

use super::access::{Access, fetch};
use super::calls::{operation, parse_value, read_entry, written};
use super::errors::{VERSION_CONFLICT, no_entry};
use super::query::SpaceQuery;
use super::views::SpaceWritten;
use crate::auth::Caller;
use crate::calls::RawRequest;
use crate::connection::http::problem::problem;
use crate::connection::http::{
    Body, HttpResult, Problem, caller_or_guest, created, idempotency_key, ok,
};
use crate::failure::{Detail, Failure};
use crate::shared::{Shared, SharedState};
use crate::units::space_openapi;

/// The limit on entity tags in one condition, which enters the log.
const TAGS_MAX: usize = 16;

pub(crate) fn routes() -> Router<Arc<Shared>> {
    Router::new()
        .route("/v1/spaces/{space}", get(describe))
        .route("/v1/spaces/{space}/openapi.json", get(openapi))
        .route("/v1/spaces/{space}/entries", get(list))
        .route(
            "/v1/spaces/{space}/entries/{*key}",
            get(read).put(write).patch(write).delete(delete),
        )
}

fn decoded<T>(path: Result<Path<T>, PathRejection>) -> Result<T, Failure> {
    path.map(|Path(parts)| parts)
        .map_err(|_| Failure::bad_request("the path is not UTF-8"))
}

type SpacePath = Result<Path<String>, PathRejection>;

async fn describe(shared: SharedState, name: SpacePath) -> HttpResult {
    let name = decoded(name)?;
    let (_, space) = fetch(&shared, &name).await?;
    let definition = &space.definition;
    ok(&json!({
        "space": name,
        "indexes": definition.indexes,
        "ttl_ms": definition.ttl_ms,
        "schema": definition.schema,
    }))
}

async fn openapi(shared: SharedState, name: SpacePath) -> HttpResult {
    let name = decoded(name)?;
    let (known, space) = fetch(&shared, &name).await?;
    ok(&space_openapi(&space, known.version))
}

async fn list(shared: SharedState, name: SpacePath, request: Request) -> HttpResult {
    let (name, (parts, body)) = (decoded(name)?, request.into_parts());
    let (query, coverage) = SpaceQuery::from_url(&parts.uri, Some(&name))?;
    let caller = caller_or_guest(&shared, &parts);
    let access = Access::of(&shared, &caller, &name, Permission::Read, query.prefix()).await?;
    let Ok(body) = Body::from_request(Request::new(body), &shared.0).await;
    reject_body(body).await?;
    ok(&query.page(&shared, &access, coverage).await?)
}

/// Ignoring a condition or a filter in the body would delete or return other entries than the caller has meant.
async fn reject_body(body: Body) -> Result<(), Failure> {
    match body.unread_fields().await? {
        Some(fields) if fields.trim() != "{}" => Err(Failure::bad_request(
            "this request takes no body: send options in the query string, and conditions in If-Match",
        )),
        _ => Ok(()),
    }
}

/// An admitted request for one entry.
struct Target {
    caller: Caller,
    access: Access,
    key: String,
    parts: Parts,
}

impl Target {
    async fn of(
        shared: &Arc<Shared>,
        request: Request,
        permission: Permission,
    ) -> Result<(Self, Body), Failure> {
        let (mut parts, body) = request.into_parts();
        let path = Path::<(String, String)>::from_request_parts(&mut parts, &()).await;
        let ((name, key), caller) = (decoded(path)?, caller_or_guest(shared, &parts));
        let access = Access::of(shared, &caller, &name, permission, &key).await?;
        let Ok(body) = Body::from_request(Request::new(body), shared).await;
        Ok((
            Self {
                caller,
                access,
                key,
                parts,
            },
            body,
        ))
    }

    async fn change(
        &self,
        shared: &Shared,
        edit: Edit,
        delay_ms: Option<u64>,
    ) -> Result<Written, Problem> {
        let key = idempotency_key(&self.parts.headers)?;
        let action = Action::One(Operation {
            condition: condition_of(&self.parts.headers)?,
            ..operation(&self.access.space.name, &self.key, None, delay_ms, edit)?
        });
        match self.access.execute(shared, key.as_deref(), action).await {
            Err(failure) if failure.name() == VERSION_CONFLICT => Err(Problem::other(problem(
                StatusCode::PRECONDITION_FAILED,
                &failure,
            ))),
            done => Ok(written(done?)?),
        }
    }
}

/// The versions that a conditional header names. `*` stands for all but 0, the version of an absent entry.
fn versions_in(headers: &HeaderMap, name: &HeaderName) -> Result<Option<Precondition>, Failure> {
    if !headers.contains_key(name) {
        return Ok(None);
    }
    let (lines, mut versions) = (headers.get_all(name).iter(), Vec::new());
    for tag in lines.flat_map(|line| line.to_str().unwrap_or_default().split(',')) {
        // Proxies that compress a response weaken its tag or add a suffix, and shells drop the quotes.
        let tag = tag.trim().trim_start_matches("W/").trim_matches('"');
        if tag == "*" {
            return Ok(Some(Precondition::NoneOf(vec![0])));
        }
        let digits = tag.split_once('-').map_or(tag, |(digits, _)| digits);
        versions.extend(digits.parse::<u64>().ok().filter(|version| *version > 0));
    }
    match versions.len() > TAGS_MAX {
        true => Err(Failure::bad_request(format!(
            "{name} takes at most {TAGS_MAX} entity tags"
        ))),
        false => Ok(Some(Precondition::OneOf(versions))),
    }
}

/// Combines `If-Match` and `If-None-Match`.
fn condition_of(headers: &HeaderMap) -> Result<Option<Precondition>, Failure> {
    use Precondition::{NoneOf, OneOf};

    let wanted = versions_in(headers, &header::IF_MATCH)?;
    let Some(unwanted) = versions_in(headers, &header::IF_NONE_MATCH)? else {
        return Ok(wanted);
    };
    let except = |mut kept: Vec<u64>, removed: &Precondition| {
        kept.retain(|version| !removed.holds(*version));
        OneOf(kept)
    };
    Ok(Some(
        match (wanted.unwrap_or(NoneOf(Vec::new())), unwanted) {
            (OneOf(kept), unwanted) => except(kept, &unwanted),
            (NoneOf(excluded), NoneOf(kept)) => except(kept, &OneOf(excluded)),
            (NoneOf(excluded), OneOf(more)) => NoneOf([excluded, more].concat()),
        },
    ))
}

fn set_header(response: &mut Response, name: &'static str, text: Option<String>) {
    if let Some(value) = text.and_then(|text| HeaderValue::try_from(text).ok()) {
        response.headers_mut().insert(name, value);
    }
}

async fn read(shared: SharedState, request: Request) -> HttpResult {
    #[derive(Deserialize, JsonSchema)]
    #[serde(deny_unknown_fields)]
    struct ReadOptions {
        stale: Option<bool>,
    }

    let ReadOptions { stale } = RawRequest::Query(request.uri()).read_with_hints()?;
    let (target, body) = Target::of(&shared, request, Permission::Read).await?;
    reject_body(body).await?;
    let entry = read_entry(&shared, &target.access, &target.key, stale).await?;
    let (entry, headers) = (entry.ok_or_else(no_entry)?, &target.parts.headers);
    let version = entry.version;
    if versions_in(headers, &header::IF_MATCH)?.is_some_and(|wanted| !wanted.holds(version)) {
        let failure =
            Failure::refused(VERSION_CONFLICT, format!("the entry has version {version}"));
        let failure = failure.with(Detail::DomainFields(json!({"version": version})));
        return Ok(problem(StatusCode::PRECONDITION_FAILED, &failure));
    }
    let mut response = match versions_in(headers, &header::IF_NONE_MATCH)? {
        Some(cached) if cached.holds(version) => StatusCode::NOT_MODIFIED.into_response(),
        _ => ok(&entry.value)?,
    };
    for (name, text) in [
        ("etag", Some(format!("\"{version}\""))),
        ("grid-expires-at", entry.expires_at),
        ("grid-leased-until", entry.leased_until),
        (
            "grid-deliveries",
            entry.deliveries.map(|count| count.to_string()),
        ),
    ] {
        set_header(&mut response, name, text);
    }
    Ok(response)
}

async fn write(shared: SharedState, request: Request) -> HttpResult {
    #[derive(Deserialize, JsonSchema)]
    #[serde(deny_unknown_fields)]
    struct WriteOptions {
        ttl_ms: Option<u64>,
        delay_ms: Option<u64>,
    }

    let WriteOptions { ttl_ms, delay_ms } = RawRequest::Query(request.uri()).read_with_hints()?;
    let (target, body) = Target::of(&shared, request, Permission::Write).await?;
    let is_patch = target.parts.method == Method::PATCH;
    let kind = target.parts.headers.get(header::CONTENT_TYPE);
    // A JSON Patch is an array: read as a merge patch, it would replace the whole value.
    if is_patch && kind.is_some_and(|kind| kind.as_bytes().starts_with(b"application/json-patch")) {
        let failure =
            Failure::bad_request("JSON Patch is not supported: send application/merge-patch+json");
        return Ok(problem(StatusCode::UNSUPPORTED_MEDIA_TYPE, &failure));
    }
    let (text, _reserved) = body.unchecked_text(VALUE_BYTES_MAX, target.caller).await?;
    let edit = match (parse_value("the body", &text)?, is_patch) {
        (patch, true) => Edit::Patch { patch, ttl_ms },
        (value, false) => Edit::Write { value, ttl_ms },
    };
    let done = SpaceWritten::from(target.change(&shared, edit, delay_ms).await?);
    let mut response = if done.created {
        created(&done)?
    } else {
        ok(&done)?
    };
    set_header(&mut response, "etag", Some(format!("\"{}\"", done.version)));
    Ok(response)
}

async fn delete(shared: SharedState, request: Request) -> HttpResult {
    if request.uri().query().is_some_and(|query| !query.is_empty()) {
        let text = "DELETE takes no query string: send a condition in If-Match, and write a key's `?` as %3F";
        return Err(Failure::bad_request(text).into());
    }
    let (target, body) = Target::of(&shared, request, Permission::Write).await?;
    reject_body(body).await?;
    match target.change(&shared, Edit::Delete, None).await?.existed {
        true => Ok(StatusCode::NO_CONTENT.into_response()),
        false => Err(no_entry().into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conditional_headers_select_the_versions_that_may_be_changed() {
        for (if_match, if_none_match, expected) in [
            (None, None, vec![0, 1, 2]),
            (Some("*"), None, vec![1, 2]),
            (None, Some("*"), vec![0]),
            (Some(r#"W/"1", "2-gzip""#), None, vec![1, 2]),
            (Some("2"), None, vec![2]),
            (Some(r#""0", "other""#), None, vec![]),
            (Some(""), None, vec![]),
            (None, Some(r#""1""#), vec![0, 2]),
            (Some("*"), Some(r#""1""#), vec![2]),
            (Some(r#""1","2""#), Some(r#""2""#), vec![1]),
            (Some("*"), Some("*"), vec![]),
        ] {
            let mut headers = HeaderMap::new();
            for (name, text) in [("if-match", if_match), ("if-none-match", if_none_match)] {
                if let Some(text) = text {
                    headers.insert(name, HeaderValue::from_static(text));
                }
            }
            let condition = condition_of(&headers).expect("few tags");
            let passes = |version: &u64| condition.as_ref().is_none_or(|only| only.holds(*version));
            let passing: Vec<u64> = (0..3).filter(passes).collect();
            assert_eq!(passing, expected, "{headers:?}");
        }
    }
}
