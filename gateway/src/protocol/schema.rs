//! JSON Schema helpers for requests and responses.

use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::{Value, json};

/// Generates the schema of one type.
pub type SchemaFn = fn(&mut SchemaGenerator) -> Schema;

pub fn describe<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    generator.subschema_for::<T>()
}

/// A self-contained schema, with all subschemas inlined.
pub fn inlined(describe: SchemaFn) -> Value {
    let settings = SchemaSettings::draft2020_12().with(|settings| {
        settings.inline_subschemas = true;
        settings.meta_schema = None;
    });
    describe(&mut settings.into_generator()).to_value()
}

/// Adds a call's path parameters to an object schema, as required fields.
pub(crate) fn with_path_params(schema: Option<Value>, path_params: &[String]) -> Option<Value> {
    if path_params.is_empty() {
        return schema;
    }
    let mut schema = schema.unwrap_or_else(|| json!({"type": "object"}));
    let mut required: Vec<Value> = path_params.iter().map(|field| json!(field)).collect();
    required.extend(schema["required"].as_array().into_iter().flatten().cloned());
    schema["required"] = required.into();
    for field in path_params {
        schema["properties"][field] = match field.ends_with("_id") {
            true => json!({"type": "string", "format": "uuid"}),
            false => json!({"type": "string"}),
        };
    }
    Some(schema)
}

/// The schema of a response or an event. Only the tests that generate the API documents read it, so release builds leave it out.
pub const fn output<T: JsonSchema>() -> SchemaFn {
    if cfg!(debug_assertions) {
        describe::<T>
    } else {
        describe::<()>
    }
}
