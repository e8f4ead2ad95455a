//! The OpenAPI document: a path for each command, query, listing and index, and the unit's webhooks.

use processing_unit::units::Kind;
use processing_unit::units::limits::ID_BYTES_MAX;
use processing_unit::units::manifest::{EntityManifest, ItemManifest, Manifest};
use serde_json::{Map, Value, json};

use super::schemas::{Schemas, reference};
use super::{
    IDEMPOTENCY_KEY, description, error_code, error_detail, handlers, has_input, info, is_public,
    items, pages, role_names, summary,
};

/// The status, the name in `components.responses`, and the description of the errors of all calls.
const ERRORS: [[&str; 3]; 9] = [
    ["400", "BadRequest", "The input is invalid."],
    ["401", "Unauthenticated", "The token is missing or invalid."],
    ["403", "Forbidden", "The caller may not make this call."],
    [
        "404",
        "NotFound",
        "The unit or the handler does not exist, or the handler found nothing.",
    ],
    [
        "409",
        "Rejected",
        "`unit_rejected` or `unit_failed`, with the cause in `data.reason`. Nothing has changed.",
    ],
    [
        "429",
        "TooManyRequests",
        "The caller's request rate, or their quota in this unit, is used up.",
    ],
    [
        "503",
        "Unavailable",
        "The unit or the grid is overloaded or unavailable. Retry with the same idempotency key.",
    ],
    [
        "507",
        "MemoryFull",
        "The command would add data while the grid's memory is full. Nothing has changed.",
    ],
    ["default", "Problem", "Another error. `code` is stable."],
];

/// The OpenAPI 3.1 document of a unit's version.
pub(crate) fn openapi(manifest: &Manifest, version: u32) -> Value {
    let unit = &manifest.name;
    let mut schemas = Schemas::default();
    let (mut paths, mut webhooks) = (Map::new(), Map::new());
    for entity in &manifest.entities {
        for handler in handlers(entity) {
            let (kind, name) = (handler.item.kind, &handler.item.name);
            let path = format!("/v1/units/{unit}/{}/{{entity_id}}/{name}", entity.name);
            let method = if kind == Kind::Command { "post" } else { "get" };
            let operation = operation(entity, handler, &mut schemas);
            paths.insert(path, json!({method: operation}));
        }
        for item in pages::callable_indexes(entity) {
            let path = format!("/v1/units/{unit}/{}/{}", entity.name, item.item.name);
            paths.insert(
                path,
                json!({"get": find_operation(entity, item, &mut schemas)}),
            );
        }
        for item in items(entity, Kind::Webhook) {
            let kind = format!("{unit}.{}.{}", entity.name, item.item.name);
            let operation = webhook(&kind, entity, item, &mut schemas);
            webhooks.insert(kind, json!({"post": operation}));
        }
    }
    let tags = manifest.entities.iter();
    let tags = tags.map(|entity| {
        let groups = match entity.grouped {
            true => "\n\nAn ID is `GROUP` or `GROUP:MEMBER`. One command can change several entities of a group.",
            false => "",
        };
        json!({"name": entity.name, "description": format!("{}{groups}", entity.description).trim_start()})
    });
    let about = format!(
        "The commands and queries of the unit `{unit}`. Live updates use the WebSocket API: see /v1/units/{unit}/asyncapi.json."
    );
    json!({
        "openapi": "3.1.0",
        "info": info(manifest, version, "HTTP", &about),
        "servers": [{"url": "/"}],
        "tags": tags.collect::<Value>(),
        "paths": paths,
        "webhooks": webhooks,
        "components": components(schemas),
    })
}

pub(super) fn content(schema: &Value) -> Value {
    json!({"application/json": {"schema": schema}})
}

pub(super) fn parameter(name: &str) -> Value {
    json!({"$ref": format!("#/components/parameters/{name}")})
}

/// The parts of an operation that do not depend on its input.
fn base_operation(
    id: &str,
    entity: &EntityManifest,
    handler: &ItemManifest,
    output: &Value,
) -> Value {
    let mut security = vec![json!({"trusted": []}), json!({"token": []})];
    security.extend(is_public(handler).then(|| json!({})));
    let mut operation = json!({
        "operationId": id,
        "tags": [entity.name],
        "summary": summary(handler),
        "description": description(handler),
        "security": security,
        "x-roles": role_names(handler),
        "responses": {"200": {"description": "Success.", "content": content(output)}},
    });
    for [status, name, _] in ERRORS {
        operation["responses"][status] = json!({"$ref": format!("#/components/responses/{name}")});
    }
    operation
}

fn find_operation(entity: &EntityManifest, item: &ItemManifest, schemas: &mut Schemas) -> Value {
    let id = format!("{}.{}.find", entity.name, item.item.name);
    let mut operation = base_operation(&id, entity, item, &pages::page(entity, item, schemas));
    let input = json!({"properties": pages::conditions(item)});
    operation["description"] = format!("{} {}", description(item), pages::order(item)).into();
    operation["parameters"] = query_parameters(&input, schemas).into();
    operation
}

fn operation(entity: &EntityManifest, handler: &ItemManifest, schemas: &mut Schemas) -> Value {
    let id = format!("{}.{}", entity.name, handler.item.name);
    let input = has_input(handler).then(|| schemas.add(&format!("{id}.input"), &handler.input));
    let output = schemas.add(&format!("{id}.output"), &handler.output);
    let mut operation = base_operation(&id, entity, handler, &output);
    let mut parameters = vec![parameter("EntityId")];
    let is_command = handler.item.kind == Kind::Command;
    parameters.extend(is_command.then(|| parameter("IdempotencyKey")));
    match input {
        Some(input) if is_command => {
            operation["requestBody"] = json!({"required": true, "content": content(&input)});
        }
        Some(input) => parameters.extend(query_parameters(&input, schemas)),
        None => {}
    }
    operation["parameters"] = parameters.into();
    operation
}

/// A parameter for each property of a query's input.
fn query_parameters(input: &Value, schemas: &Schemas) -> Vec<Value> {
    // Resolved twice, because a schema's root may only refer to a definition.
    let input = schemas.resolve(schemas.resolve(input));
    let required = input["required"].as_array().map_or(&[][..], Vec::as_slice);
    let properties = input["properties"].as_object().into_iter().flatten();
    let parameters = properties.map(|(name, schema)| {
        let is_required = required.iter().any(|one| one == name);
        let mut parameter = json!({"name": name, "in": "query", "required": is_required});
        if schema["description"].is_string() {
            parameter["description"] = schema["description"].clone();
        }
        // With `schema`, a client would write a list as `a=1&a=2`, but the gateway reads JSON.
        match takes_text(schema) || is_scalar(schemas.resolve(schema)) {
            true => parameter["schema"] = schema.clone(),
            false => parameter["content"] = content(schema),
        }
        parameter
    });
    parameters.collect()
}

/// Whether a string is among the schema's alternatives. The gateway then reads the value as text, without JSON's quotes.
pub(crate) fn takes_text(schema: &Value) -> bool {
    let lists = ["anyOf", "oneOf"].map(|keyword| schema[keyword].as_array());
    let mut kinds = schema["type"].as_array().into_iter().flatten();
    schema["type"] == "string"
        || kinds.any(|kind| kind == "string")
        || lists.into_iter().flatten().flatten().any(takes_text)
}

/// Whether the schema's `type` rules out lists and objects.
fn is_scalar(schema: &Value) -> bool {
    let is_scalar = |kind: &Value| kind.is_string() && kind != "array" && kind != "object";
    match &schema["type"] {
        Value::Array(kinds) => kinds.iter().all(is_scalar),
        kind => is_scalar(kind),
    }
}

fn webhook(
    kind: &str,
    entity: &EntityManifest,
    item: &ItemManifest,
    schemas: &mut Schemas,
) -> Value {
    let id = format!("{}.{}.webhook", entity.name, item.item.name);
    let body = json!({
        "type": "object",
        "required": ["type", "timestamp", "entity_id", "data"],
        "properties": {
            "type": {"const": kind},
            "timestamp": {"type": "string", "format": "date-time"},
            "entity_id": {"type": "string"},
            "data": schemas.add(&id, &item.data),
        },
    });
    let headers = [
        ["webhook-id", "The same for every attempt."],
        [
            "webhook-timestamp",
            "The time of this attempt, in seconds since the Unix epoch.",
        ],
        [
            "webhook-signature",
            "`v1,` and the HMAC-SHA256 of `id.timestamp.body` in base64, as in Standard Webhooks.",
        ],
    ];
    let headers = headers.map(|[name, description]| {
        json!({"name": name, "in": "header", "required": true, "description": description, "schema": {"type": "string"}})
    });
    json!({
        "operationId": id,
        "tags": [entity.name],
        "summary": summary(item),
        "description": item.description,
        "security": [],
        "parameters": headers,
        "requestBody": {"required": true, "content": content(&body)},
        "responses": {"2XX": {"description": "Delivered. After any other response the grid retries."}},
    })
}

pub(super) fn components(mut schemas: Schemas) -> Value {
    let problem = json!({
        "type": "object",
        "required": ["type", "title", "status", "code", "detail"],
        "properties": {
            "type": {"type": "string"},
            "title": {"type": "string"},
            "status": {"type": "integer"},
            "code": error_code(),
            "detail": {"type": "string", "description": "A human-readable message."},
            "data": error_detail(),
        },
    });
    schemas.add("Problem", &problem);
    let responses = ERRORS.iter().map(|[_, name, description]| {
        let content = json!({"application/problem+json": {"schema": reference("Problem")}});
        let response = json!({"description": description, "content": content});
        ((*name).to_owned(), response)
    });
    json!({
        "schemas": schemas.into_value(),
        "responses": responses.collect::<Map<_, _>>(),
        "parameters": {
            "EntityId": {
                "name": "entity_id",
                "in": "path",
                "required": true,
                "description": format!("The entity's ID, which callers choose: up to {ID_BYTES_MAX} bytes."),
                "schema": {"type": "string", "minLength": 1, "maxLength": ID_BYTES_MAX},
            },
            "IdempotencyKey": {
                "name": "Idempotency-Key",
                "in": "header",
                "description": IDEMPOTENCY_KEY,
                "schema": {"type": "string", "minLength": 1, "maxLength": 256},
            },
        },
        "securitySchemes": {
            "token": {"type": "http", "scheme": "bearer", "bearerFormat": "JWT"},
            "trusted": {
                "type": "apiKey",
                "in": "header",
                "name": "X-User-Id",
                "description": "Mode `trusted`, on loopback only: the caller states its user ID, and its roles in X-Roles.",
            },
        },
    })
}
