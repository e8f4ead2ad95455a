//! Builds the manifest: the JSON description that the grid reads from a module at deployment.

use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde_json::{Value, json};

use crate::context::Context;
use crate::declare::{EntityType, Item, Unit};
use crate::error::Result;

/// JSON Schemas, each with the name of its field in the manifest.
pub type Schemas = Vec<(&'static str, Value)>;

fn schema<T: JsonSchema>(mut settings: SchemaSettings) -> Value {
    settings.inline_subschemas = true;
    settings.meta_schema = None;
    settings.into_generator().into_root_schema_for::<T>().into()
}

/// The values that the unit accepts for a `T`.
fn accepted<T: JsonSchema>() -> Value {
    schema::<T>(SchemaSettings::draft2020_12().for_deserialize())
}

/// The values that the unit writes for a `T`.
fn written<T: JsonSchema>() -> Value {
    schema::<T>(SchemaSettings::draft2020_12().for_serialize())
}

/// Describes a value that the unit stores and reads back.
#[must_use]
pub fn describe_state<T: JsonSchema>() -> Schemas {
    vec![("data", accepted::<T>())]
}

/// Describes a value that the unit only writes.
#[must_use]
pub fn describe_data<T: JsonSchema>() -> Schemas {
    vec![("data", written::<T>())]
}

/// Describes a command's input and output.
pub fn describe_command<S, I: JsonSchema, O: JsonSchema>(
    _: fn(&mut S, &mut Context<'_>, I) -> Result<O>,
) -> Schemas {
    vec![("input", accepted::<I>()), ("output", written::<O>())]
}

/// Describes a query's input and output.
pub fn describe_query<S, I: JsonSchema, O: JsonSchema>(
    _: fn(&S, &Context<'_>, I) -> Result<O>,
) -> Schemas {
    vec![("input", accepted::<I>()), ("output", written::<O>())]
}

fn description(doc: &str) -> String {
    let lines: Vec<_> = doc.lines().map(str::trim).collect();
    lines.join("\n")
}

fn item(item: &Item) -> Value {
    let roles: Vec<_> = item.roles.iter().map(|role| role.name()).collect();
    let mut described = json!({
        "kind": item.kind.name,
        "name": item.name,
        "description": description(item.description),
        "roles": roles,
        "audience": item.audience,
        "versions": item.versions,
    });
    for (field, schema) in (item.kind.schemas)() {
        described[field] = schema;
    }
    described
}

fn entity(entity: &EntityType) -> Value {
    json!({
        "name": entity.name,
        "description": description(entity.description),
        "state_version": entity.state_version,
        "state": (entity.state)().pop().map(|(_, schema)| schema),
        "items": entity.items.iter().map(item).collect::<Vec<_>>(),
    })
}

impl Unit {
    /// The manifest, as the grid reads it at deployment.
    #[must_use]
    pub fn manifest(&self) -> Value {
        let entities: Vec<_> = self.entities.iter().map(entity).collect();
        json!({"name": self.name, "entities": entities})
    }
}
