//! The calls' addresses in `openapi.json`.

use gateway::calls::{Call, Permission};
use serde_json::{Value, json};

use super::schemas::{ApiSchemas, MARK, never_null};
use crate::calls::CALLS;

/// A route that is described by hand and has a standard path too: the method, the released path, the standard path, and the
/// operation ID at the standard path.
const WEBHOOK_ALIAS: [&str; 4] = [
    "post",
    "/v1/payment-news/{provider}",
    "/v1/payment-webhooks/{provider}",
    "paymentWebhook",
];

pub(super) fn amend(described: &ApiSchemas, document: &mut Value) {
    for call in CALLS.iter() {
        let mut operation = operation(call, &described.calls[call.name]);
        let methods = &mut document["paths"][call.path];
        let method = call.method.as_str().to_lowercase();
        assert!(
            methods[&method].is_null(),
            "{} is described by hand too",
            call.name
        );
        methods[&method] = operation.clone();
        if call.accepts_put {
            operation["operationId"] = camel(&format!("{}_again", call.name)).into();
            methods["put"] = operation;
        }
        if call.standard_path() != call.path {
            let id = match call.standard_name() {
                name if name == call.name => camel(&format!("{name}_alias")),
                name => camel(name),
            };
            add_alias(document, [&method, call.path, call.standard_path(), &id]);
        }
    }
    add_alias(document, WEBHOOK_ALIAS);
    super::admin::amend(described, document);
}

/// Describes the operation of a released path at its standard path too.
pub(super) fn add_alias(document: &mut Value, [method, released, standard, id]: [&str; 4]) {
    let mut operation = document["paths"][released][method].clone();
    assert!(operation.is_object(), "{released} is not described");
    operation[MARK] = true.into();
    operation["x-alias-of"] = operation["operationId"].take();
    operation["operationId"] = id.into();
    operation["description"] = format!("Also available at `{released}`.").into();
    document["paths"][standard][method] = operation;
}

fn operation(call: &Call, (sent, answer): &(Option<Value>, Value)) -> Value {
    let content = |schema| json!({"application/json": {"schema": schema}});
    let parameter = |name| json!({"$ref": format!("#/components/parameters/{name}")});
    let mut done = json!({"description": "Success.", "content": content(answer)});
    let mut parameters = in_path(call.path);
    let mut operation = json!({
        MARK: true,
        "operationId": camel(call.name),
        "summary": call.summary(),
        "security": match call.permission() {
            Permission::Public | Permission::PublicByDefault => json!([]),
            _ => json!([{"trusted": []}, {"token": []}]),
        },
    });
    let mut rejections = vec!["400", "401", "403", "404", "503"];
    if call.is_command() {
        parameters.push(parameter("IdempotencyKey"));
        rejections.extend(["409", "410", "507"]);
        if let Some(sent) = sent {
            operation["requestBody"] = json!({"required": true, "content": content(sent)});
            rejections.push("413");
        }
    } else {
        parameters.extend(call.fields().iter().flat_map(in_query));
    }
    if call.is_positioned {
        parameters.extend(["read", "max_age_ms"].map(parameter));
        done["headers"] = json!({
            "grid-age-ms": {"$ref": "#/components/headers/age"},
            "grid-position": {"description": "The cursor that the response reflects.", "schema": {"type": "string"}},
        });
    }
    operation["parameters"] = parameters.into();
    operation["responses"][call.status.as_str()] = done;
    for status in rejections {
        operation["responses"][status] = json!({"$ref": "#/components/responses/Problem"});
    }
    operation
}

pub(super) fn in_path(path: &str) -> Vec<Value> {
    let parts = path.split('/');
    let names = parts.filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
    let parameter =
        |name| json!({"name": name, "in": "path", "required": true, "schema": {"type": "string"}});
    names.map(parameter).collect()
}

/// The fields of a query, as URL parameters.
pub(super) fn in_query(schema: &Value) -> Vec<Value> {
    let required = schema["required"].as_array().cloned().unwrap_or_default();
    let fields = schema["properties"].as_object().into_iter().flatten();
    let fields = fields.map(|(name, field)| {
        let mut schema = field.clone();
        never_null(&mut schema);
        let of = schema.as_object_mut().expect("an object");
        of.remove("default");
        let words = of
            .remove("description")
            .unwrap_or_else(|| "Return only entries with this value.".into());
        json!({
            "name": name,
            "in": "query",
            "required": required.contains(&json!(name)),
            "description": words,
            "schema": schema,
        })
    });
    fields.collect()
}

fn camel(name: &str) -> String {
    let mut words = name.split('_');
    let first = words.next().unwrap_or_default().to_owned();
    words.fold(first, |name, word| {
        let (head, tail) = word.split_at(1);
        name + &head.to_uppercase() + tail
    })
}
