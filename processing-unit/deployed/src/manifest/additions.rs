//! Reads the parts of a manifest that module interface 2 has added: the unit's own roles, and indexes.
//!
//! *Own roles* are the custom roles that a unit or space declares. An index's flag `own` is unrelated: it restricts each caller
//! to the rows that carry the caller's user ID.

use serde::Deserialize as _;
use serde_json::{Map, Value, json};

use super::schema::FieldType;
use crate::interface::{OWNER, Role};
use crate::limits::{INDEX_FIELD_BYTES_MAX, INDEX_FIELDS_MAX, OWN_ROLES_MAX};
use crate::names::check_name;
use crate::ordering::{Index, Order};

type Object = Map<String, Value>;

fn objects<'a>(
    parent: &'a mut Object,
    list: &str,
) -> impl Iterator<Item = &'a mut Object> + use<'a> {
    let list = parent.get_mut(list).and_then(Value::as_array_mut);
    list.into_iter().flatten().filter_map(Value::as_object_mut)
}

/// Gives each item the form of [`Item`](crate::Item). Interface 1 ignores unknown fields, so there the additions are removed.
pub(super) fn normalise(manifest: &mut Value) -> Result<(), String> {
    let Some(manifest) = manifest.as_object_mut() else {
        return Ok(());
    };
    let is_v1 = match manifest.get("interface").and_then(Value::as_u64) {
        None | Some(0 | 1) => true,
        Some(2) => false,
        Some(later) => {
            return Err(format!(
                "the module needs module interface {later}: upgrade the grid, or use its SDK"
            ));
        }
    };
    if is_v1 {
        manifest.remove("interface");
        manifest.remove("roles");
    }
    let declared = manifest
        .get("roles")
        .and_then(Value::as_array)
        .cloned()
        .unwrap_or_default();
    check_own_roles(&declared)?;
    for entity in objects(manifest, "entities") {
        if is_v1 {
            entity.remove("grouped");
        }
        for item in objects(entity, "items") {
            item.remove("own_roles");
            item.remove("index");
            match is_v1 {
                true => drop(item.remove("collection")),
                false => normalise_item(item, &declared)?,
            }
        }
    }
    Ok(())
}

fn is_built_in(role: &Value) -> bool {
    Role::deserialize(role).is_ok()
}

fn check_own_roles(roles: &[Value]) -> Result<(), String> {
    if roles.len() > OWN_ROLES_MAX {
        return Err(format!(
            "a unit has at most {OWN_ROLES_MAX} roles of its own"
        ));
    }
    for (at, role) in roles.iter().enumerate() {
        check_name(role.as_str().unwrap_or_default())?;
        if is_built_in(role) || roles[..at].contains(role) {
            return Err(format!(
                "the role {role} is built in, or declared twice: choose another name"
            ));
        }
    }
    Ok(())
}

fn normalise_item(item: &mut Object, declared: &[Value]) -> Result<(), String> {
    let is_index = item.get("kind").is_some_and(|kind| kind == "index");
    if let Some(Value::Array(roles)) = item.get_mut("roles") {
        let own: Vec<_> = roles.extract_if(.., |role| !is_built_in(role)).collect();
        // An index's prefix selects values, not IDs.
        if is_index && own.iter().any(|role| role == OWNER) {
            return Err("an index cannot be `for Owner`: begin it with a field that has the user ID, and write `for User as own`".to_owned());
        }
        if let Some(unknown) = own
            .iter()
            .find(|role| **role != OWNER && !declared.contains(role))
        {
            return Err(format!(
                "the role {unknown} is not built in: add it to the unit's roles"
            ));
        }
        item.insert("own_roles".to_owned(), own.into());
    }
    if is_index {
        let paths = item
            .get("fields")
            .and_then(Value::as_array)
            .into_iter()
            .flatten();
        let fields: Vec<_> = paths
            .map(|path| json!({"path": path, "order": Order::Plain}))
            .collect();
        let own = item.remove("own").unwrap_or(Value::Bool(false));
        item.insert("index".to_owned(), json!({"fields": fields, "own": own}));
    }
    Ok(())
}

/// Sets the order of each field from the rows' schema. An error continues a sentence about the index.
pub(super) fn resolve_index(index: &mut Index, schema: Option<&Value>) -> Result<(), String> {
    let schema = schema.ok_or("is on a collection that the entity type does not declare")?;
    if !(1..=INDEX_FIELDS_MAX).contains(&index.fields.len()) {
        return Err(format!("needs 1 to {INDEX_FIELDS_MAX} fields"));
    }
    for (at, field) in index.fields.iter_mut().enumerate() {
        let path = &field.path;
        if path.len() > INDEX_FIELD_BYTES_MAX || path.split('.').any(str::is_empty) {
            return Err(
                "has an invalid field: write a name, or a path such as `seat.row`".to_owned(),
            );
        }
        let error = |problem| Err(format!("has the field `{path}`, {problem}"));
        field.order = match FieldType::at(schema, path) {
            FieldType::Missing => {
                return error("which the stored values lack: use its name in JSON");
            }
            FieldType::Compound => {
                return error("which is a list or an object: choose a number, a text or a boolean");
            }
            FieldType::Text | FieldType::Any => Order::Plain,
            _ if index.own && at == 0 => {
                return error("which cannot hold the caller: put a user ID first");
            }
            FieldType::Boolean | FieldType::Number => Order::Plain,
            FieldType::Decimal => Order::Decimal,
            FieldType::Time => Order::Time,
        };
    }
    Ok(())
}
