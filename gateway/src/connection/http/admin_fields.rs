//! Middleware that rejects [misplaced fields](crate::protocol::misplaced) on admin routes.
//!
//! These routes are not in the call table, so their fields come from `openapi.json`, which is generated from their table.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{FromRequest, FromRequestParts, MatchedPath, RawPathParams, Request, State};
use axum::middleware::Next;
use axum::response::Response;
use serde_json::{Value, json};

use super::extract::{Body, idempotency_key};
use super::problem::Problem;
use crate::admin::routes::PREFIX;
use crate::failure::Failure;
use crate::protocol::misplaced::{
    EffectiveRequest, KnownFields, RequestPart, body_as_json, each_field, query_as_json,
};
use crate::protocol::shape::BODY_BYTES_MAX;
use crate::shared::Shared;

/// The fields of each admin route and their place, by method and path. Routes that take a file are left out.
#[derive(Debug)]
pub(super) struct AdminFields(BTreeMap<String, (KnownFields, RequestPart)>);

/// A field of a JSON object. The document is too large to build as a tree.
fn field<'a>(json: &'a str, wanted: &str) -> &'a str {
    let mut found = "null";
    each_field(json, &mut |name, value| {
        if name == wanted {
            found = value;
        }
    });
    found
}

impl AdminFields {
    pub(super) fn read(openapi: &str) -> Self {
        let mut components = BTreeMap::new();
        each_field(field(openapi, "components"), &mut |kind, named| {
            each_field(named, &mut |name, json| {
                components.insert(format!("#/components/{kind}/{name}"), json);
            });
        });
        let resolve =
            |value: &Value| match value["$ref"].as_str().and_then(|name| components.get(name)) {
                Some(json) => serde_json::from_str(json).unwrap_or_default(),
                None => value.clone(),
            };
        let mut routes = BTreeMap::new();
        each_field(field(openapi, "paths"), &mut |path, methods| {
            if path.starts_with(PREFIX) {
                each_field(methods, &mut |method, operation| {
                    let fields = fields_of(
                        &serde_json::from_str(operation).unwrap_or_default(),
                        &resolve,
                    );
                    routes.extend(
                        fields.map(|fields| (format!("{} {path}", method.to_uppercase()), fields)),
                    );
                });
            }
        });
        Self(routes)
    }
}

fn fields_of(
    operation: &Value,
    resolve: &dyn Fn(&Value) -> Value,
) -> Option<(KnownFields, RequestPart)> {
    if let Some(body) = operation.get("requestBody") {
        let schema = resolve(&body["content"].get("application/json")?["schema"]);
        return Some((KnownFields::of(&schema), RequestPart::Body));
    }
    let mut schema = json!({});
    for parameter in operation["parameters"]
        .as_array()
        .into_iter()
        .flatten()
        .map(resolve)
    {
        if parameter["in"] == "query" {
            schema["properties"][parameter["name"].as_str()?] = parameter["schema"].clone();
        }
    }
    Some((KnownFields::of(&schema), RequestPart::Query))
}

pub(super) async fn check(
    State((shared, routes)): State<(Arc<Shared>, Arc<AdminFields>)>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let pattern = request
        .extensions()
        .get::<MatchedPath>()
        .map_or("", MatchedPath::as_str);
    let Some((known, place)) = routes.0.get(&format!("{} {pattern}", request.method())) else {
        return Ok(next.run(request).await);
    };
    let (mut parts, body) = request.into_parts();
    let Ok(body) = Body::from_request(Request::new(body), &shared).await;
    let bytes = body.bytes(BODY_BYTES_MAX).await?;
    let path = RawPathParams::from_request_parts(&mut parts, &()).await;
    let path = path.map_err(|_| Failure::bad_request("the path is not UTF-8"))?;
    let (query, body) = (query_as_json(parts.uri.query()), body_as_json(&bytes));
    let key = idempotency_key(&parts.headers)?;
    let effective = EffectiveRequest {
        path: &path.iter().collect::<Vec<_>>(),
        is_command: !parts.method.is_safe(),
        key: key.as_deref(),
        ..EffectiveRequest::new(
            known,
            *place,
            if *place == RequestPart::Body {
                &body
            } else {
                &query
            },
        )
    };
    for fields in [&query, &body] {
        effective.check(fields).map_err(Failure::bad_request)?;
    }
    Ok(next.run(Request::from_parts(parts, bytes.into())).await)
}
