//! Describes the listings and indexes that callers may use, for a unit's OpenAPI and AsyncAPI documents.
//!
//! A listing pages through all entities of a type by ID; an index orders entities, or the rows of a collection, by declared
//! fields.

use processing_unit::units::Kind;
use processing_unit::units::manifest::{EntityManifest, ItemManifest};
use serde_json::{Value, json};

use super::schemas::Schemas;
use crate::calls::partial;
use crate::protocol::schema::{describe, inlined};
use crate::units::find::UnitFind;

pub(super) fn callable_indexes(entity: &EntityManifest) -> impl Iterator<Item = &ItemManifest> {
    let items = entity.items.iter();
    items.filter(|one| matches!(one.item.kind, Kind::Index | Kind::Listing) && one.item.has_roles())
}

/// A sentence about the order of the items.
pub(super) fn order(declared: &ItemManifest) -> String {
    let Some(index) = &declared.item.index else {
        return "Ordered by ID.".to_owned();
    };
    let paths: Vec<_> = index
        .fields
        .iter()
        .map(|field| field.path.as_str())
        .collect();
    let own = match index.own {
        true => " The first field is always the caller's user ID.",
        false => "",
    };
    format!("Ordered by `{}`.{own}", paths.join("`, `"))
}

/// The schemas of the optional fields of a request, by name.
pub(super) fn conditions(declared: &ItemManifest) -> Value {
    let mut schema = inlined(describe::<UnitFind>);
    partial::describe_request(&mut schema);
    let mut fields = schema["properties"].take();
    if let Some(fields) = fields.as_object_mut() {
        fields.retain(|name, _| match name.as_str() {
            "entity_type" | "name" => false,
            "equal" => declared.item.index.is_some(),
            _ => true,
        });
    }
    fields
}

/// Adds the schema of a page's values as a component, and returns the schema of the page.
pub(super) fn page(
    entity: &EntityManifest,
    declared: &ItemManifest,
    schemas: &mut Schemas,
) -> Value {
    let (item, text) = (&declared.item, json!({"type": "string"}));
    let row = entity.row_schema(item.collection.as_deref());
    let name = format!("{}.{}.value", entity.name, item.name);
    let mut value = schemas.add(&name, row.unwrap_or(&Value::Null));
    if item.kind == Kind::Listing {
        // An entity may have only rows or timers.
        value = json!({"anyOf": [value, {"type": "null"}]});
    }
    let mut found = json!({"type": "object", "required": ["id", "value"], "properties": {"id": text, "value": value}});
    if item.collection.is_some() {
        found["properties"]["key"] = text;
        found["required"] = json!(["id", "key", "value"]);
    }
    json!({
        "type": "object",
        "required": ["items", "next"],
        "properties": {
            "items": {"type": "array", "items": found},
            "next": {"type": ["string", "null"], "description": "Pass it as `after`, until it is null."},
            "is_partial": {"type": "boolean"},
            "missing_partitions": {"type": "integer"},
        },
    })
}
