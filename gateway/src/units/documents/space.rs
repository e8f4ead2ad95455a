//! The OpenAPI document of a space: its entries as resources, typed by its schema.

use processing_unit::units::limits::FIND_ROWS_MAX;
use processing_unit::units::spaces::Space;
use serde_json::{Value, json};

use super::http::{components, content, parameter};
use super::schemas::Schemas;

fn typed_parameter(location: &str, name: &str, kind: &str) -> Value {
    json!({"name": name, "in": location, "required": location == "path", "schema": {"type": kind}})
}

fn operation(
    id: &str,
    summary: &str,
    parameters: &[Value],
    responses: &[(&str, Option<&Value>)],
) -> Value {
    let mut operation = json!({
        "operationId": id,
        "summary": summary,
        "parameters": parameters,
        "responses": {"default": {"$ref": "#/components/responses/Problem"}},
    });
    for (status, body) in responses {
        operation["responses"][*status] = match body {
            Some(body) => json!({"description": "Success.", "content": content(body)}),
            None => json!({"description": "Success, without a body."}),
        };
    }
    operation
}

fn entry_operations(value: &Value, written: &Value) -> Value {
    let stale = [typed_parameter("query", "stale", "boolean")];
    let options = [
        parameter("IdempotencyKey"),
        typed_parameter("query", "ttl_ms", "integer"),
        typed_parameter("query", "delay_ms", "integer"),
    ];
    let replies = [("200", Some(written)), ("201", Some(written))];
    let mut methods = json!({
        "parameters": [typed_parameter("path", "key", "string"), typed_parameter("header", "If-Match", "string"), typed_parameter("header", "If-None-Match", "string")],
        "get": operation("read", "Read a value. Its version is the ETag.", &stale, &[("200", Some(value)), ("304", None)]),
        "put": operation("write", "Write a value.", &options, &replies),
        "patch": operation("patch", "Merge a patch into a value.", &options[..2], &replies[..1]),
        "delete": operation("delete", "Delete an entry.", &options[..1], &[("204", None)]),
    });
    methods["put"]["requestBody"] = json!({"required": true, "content": content(value)});
    methods["patch"]["requestBody"] =
        json!({"required": true, "content": {"application/merge-patch+json": {"schema": {}}}});
    methods
}

/// The OpenAPI 3.1 document of a space's definition.
pub(crate) fn space_openapi(space: &Space, version: u32) -> Value {
    let (name, definition, mut schemas) = (&space.name, &space.definition, Schemas::default());
    let value = schemas.add("Value", definition.schema.as_ref().unwrap_or(&Value::Null));
    let time = json!({"type": "string", "format": "date-time"});
    let number = json!({"type": "integer", "format": "int64"});
    let written = json!({
        "type": "object",
        "required": ["version", "created"],
        "properties": {"version": number, "created": {"type": "boolean"}, "expires_at": time},
    });
    let entry = json!({
        "type": "object",
        "required": ["key", "value", "version"],
        "properties": {"key": {"type": "string"}, "value": value, "version": number, "expires_at": time, "leased_until": time, "deliveries": number,
            "failures": number, "error": {"type": "string"}, "kind": {"type": "string"}, "tentative": {"type": "boolean"}},
    });
    let page = json!({
        "type": "object",
        "required": ["items", "next"],
        "properties": {"items": {"type": "array", "items": entry}, "next": {"type": ["string", "null"]}},
    });
    let conditions = format!(
        "For each field a value, or a range with `gt`, `gte`, `lt` or `lte`. The indexes are {}.",
        json!(definition.indexes)
    );
    let filter = [
        typed_parameter("query", "prefix", "string"),
        json!({"name": "where", "in": "query", "description": conditions, "content": content(&json!({"type": "object"}))}),
        json!({"name": "limit", "in": "query", "schema": {"type": "integer", "minimum": 1, "maximum": FIND_ROWS_MAX}}),
        typed_parameter("query", "after", "string"),
        typed_parameter("query", "reverse", "boolean"),
    ];
    let mut components = components(schemas);
    // The other responses, and the descriptions of errors, are about units' handlers.
    components["responses"] = json!({"Problem": components["responses"]["Problem"]});
    components["parameters"] =
        json!({"IdempotencyKey": components["parameters"]["IdempotencyKey"]});
    let problem = &mut components["schemas"]["Problem"]["properties"];
    problem["code"] =
        json!({"type": "string", "examples": ["not_found", "version_conflict", "invalid_entry"]});
    problem["data"] = json!({"type": "object"});
    let (entries_path, entry_path) = (
        format!("/v1/spaces/{name}/entries"),
        format!("/v1/spaces/{name}/entries/{{key}}"),
    );
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": format!("Spacegrid space {name}"),
            "version": version.to_string(),
            "description": "For increments, batches and takes see /openapi.json, and for watches /asyncapi.json.",
        },
        "servers": [{"url": "/"}],
        "security": [{"trusted": []}, {"token": []}, {}],
        "paths": {
            entries_path: {"get": operation("query", "Get a page of entries.", &filter, &[("200", Some(&page))])},
            entry_path: entry_operations(&value, &written),
        },
        "components": components,
    })
}
