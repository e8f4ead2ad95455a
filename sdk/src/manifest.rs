//! Builds the manifest: the JSON description that the grid reads from a module at deployment.

use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{JsonSchema, Schema};
use serde_json::{Value, json};

use crate::context::Context;
use crate::declare::{EntityType, Item, Unit};
use crate::error::Result;

/// JSON Schemas, each with the name of its field in the manifest.
pub type Schemas = Vec<(&'static str, Value)>;

const IS_INTERFACE_2: bool = !cfg!(feature = "interface-1");

/// The patterns that schemars gives decimal types, as written and as accepted. It gives them no format.
const DECIMAL_PATTERNS: [&str; 2] = [r"^-?\d+(\.\d+)?$", r"^-?\d+(\.\d+)?([eE]\d+)?$"];

/// The format gives a decimal its SQL type, and its order in an index.
fn mark_decimal(schema: &mut Schema) {
    let pattern = schema.get("pattern").and_then(Value::as_str);
    if pattern.is_some_and(|pattern| DECIMAL_PATTERNS.contains(&pattern))
        && schema.get("format").is_none()
    {
        schema.insert("format".to_owned(), "decimal".into());
    }
}

fn schema<T: JsonSchema>(mut settings: SchemaSettings) -> Value {
    settings.inline_subschemas = true;
    settings.meta_schema = None;
    if IS_INTERFACE_2 {
        settings = settings.with_transform(RecursiveTransform(mark_decimal));
    }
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

/// An `Option` that is always written is missing only in rows that are older than the field. Handlers read `None` there, and the
/// default makes indexes do the same.
fn mark_null_defaults(stored: &mut Value, written: &Value) {
    let required = stored["required"].clone();
    let has = |list: &Value, name: &str| {
        list.as_array()
            .is_some_and(|all| all.iter().any(|one| one == name))
    };
    let fields = stored.get_mut("properties").and_then(Value::as_object_mut);
    for (name, field) in fields.into_iter().flatten() {
        mark_null_defaults(field, &written["properties"][name]);
        let is_option = has(&written["required"], name) && !has(&required, name);
        if let Some(keywords) = field.as_object_mut().filter(|_| is_option) {
            keywords.entry("default").or_insert(Value::Null);
        }
    }
}

/// Describes a value that the unit stores and reads back.
#[must_use]
pub fn describe_state<T: JsonSchema>() -> Schemas {
    let mut stored = accepted::<T>();
    if IS_INTERFACE_2 {
        mark_null_defaults(&mut stored, &written::<T>());
    }
    vec![("data", stored)]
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

/// Describes the body that a service gets, and its answer.
#[must_use]
pub fn describe_service<I: JsonSchema, O: JsonSchema>() -> Schemas {
    vec![("input", written::<I>()), ("output", accepted::<O>())]
}

fn description(doc: &str) -> String {
    let lines: Vec<_> = doc.lines().map(str::trim).collect();
    lines.join("\n")
}

fn item(item: &Item) -> Value {
    let mut described = json!({
        "kind": item.kind.name,
        "name": item.name,
        "description": description(item.description),
        "roles": item.roles,
        "audience": item.audience,
        "versions": item.versions,
    });
    if let Some(collection) = item.collection {
        described["collection"] = collection.into();
    }
    if item.kind.name == "migration" {
        described["converts"] = item.targets.into();
    }
    if !item.fields.is_empty() {
        described["fields"] = item.paths().collect();
    }
    if item.audience == "own" {
        described["own"] = true.into();
        described["audience"] = "watchers".into();
    }
    for (field, schema) in (item.kind.schemas)() {
        described[field] = schema;
    }
    described
}

fn entity(entity: &EntityType) -> Value {
    let mut described = json!({
        "name": entity.name,
        "description": description(entity.description),
        "state_version": entity.state_version,
        "state": (entity.state)().pop().map(|(_, schema)| schema),
        "items": entity.items.iter().map(item).collect::<Vec<_>>(),
    });
    if entity.is_grouped {
        described["grouped"] = true.into();
    }
    described
}

impl Unit {
    /// The manifest, as the grid reads it at deployment.
    #[must_use]
    pub fn manifest(&self) -> Value {
        let entities: Vec<_> = self.entities.iter().map(entity).collect();
        let mut described = json!({"name": self.name, "entities": entities});
        if IS_INTERFACE_2 {
            described["interface"] = 2.into();
            described["decodes_values"] = true.into();
        }
        if !self.roles.is_empty() {
            described["roles"] = self.roles.into();
        }
        described
    }
}
