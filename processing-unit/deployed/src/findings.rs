//! Judges single values for a dry run: whether a new module can read them, and which fields they would lose.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::Value;

use crate::interface::quoted_list;
use crate::json::Json;
use crate::limits::VALUE_BYTES_MAX;
use crate::validation::{Dialect, Schema};

/// The effect of a deployment on a stored value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Impact {
    /// Its migration fails, or the new type or an index cannot hold it.
    Fails,
    /// It loses a field, or is no longer reachable.
    LosesData,
    /// Its migration removes fields and adds others. Only the author knows whether they carry the same data.
    ReplacesFields,
}

/// The declared type of a state, a row or a timer's input.
pub(crate) struct StoredType {
    /// Also checks the formats of texts, and ignores unknown fields. `None` if the schema has an unsupported keyword.
    standard: Option<Schema>,
    unit: Schema,
}

impl StoredType {
    pub(crate) fn new(schema: &Value) -> Result<Self, String> {
        Ok(Self {
            standard: Schema::compile(schema, Dialect::Standard, true).ok(),
            unit: Schema::compile(schema, Dialect::Unit, false)?,
        })
    }

    pub(crate) fn judge(&self, json: &str) -> Option<(Impact, String)> {
        let error = |schema: &Schema, json: &str| schema.check(json).0.err();
        let is_loss = |reason: &str| reason.ends_with("is unknown to the unit");
        if let Some(reason) = self
            .standard
            .as_ref()
            .and_then(|schema| error(schema, json))
        {
            return Some((Impact::Fails, reason));
        }
        let mut reason = error(&self.unit, json)?;
        if !is_loss(&reason) {
            return Some((Impact::Fails, reason));
        }
        // An unknown field that is null holds nothing to lose.
        if let Some(filled) = without_nulls(json) {
            let other = error(&self.unit, filled.as_str())?;
            if is_loss(&other) {
                reason = other;
            }
        }
        Some((Impact::LosesData, reason))
    }
}

fn without_nulls(json: &str) -> Option<Json> {
    fn strip(value: &mut Value) {
        match value {
            Value::Object(fields) => {
                fields.retain(|_, field| !field.is_null());
                fields.values_mut().for_each(strip);
            }
            Value::Array(items) => items.iter_mut().for_each(strip),
            _ => {}
        }
    }
    let mut value: Value = serde_json::from_str(json).ok()?;
    strip(&mut value);
    Json::parse(value.to_string().as_bytes(), VALUE_BYTES_MAX).ok()
}

/// Adds the paths that have a value in `one`, and none in `other`.
fn add_missing(one: &Value, other: &Value, path: &str, paths: &mut BTreeSet<String>) {
    match (one, other) {
        (Value::Null, _) => {}
        (_, Value::Null) => {
            paths.insert(path.strip_prefix('.').unwrap_or(path).to_owned());
        }
        (Value::Object(fields), Value::Object(_)) => {
            for (name, field) in fields {
                add_missing(field, &other[name], &format!("{path}.{name}"), paths);
            }
        }
        (Value::Array(items), Value::Array(_)) => {
            for (at, item) in items.iter().enumerate() {
                add_missing(item, &other[at], &format!("{path}[]"), paths);
            }
        }
        _ => {}
    }
}

/// Compares a value with the result of its migration.
pub(crate) fn judge_migration(old: &str, new: &str) -> Option<(Impact, String)> {
    if old == new {
        return None;
    }
    let old: Value = serde_json::from_str(old).ok()?;
    let new: Value = serde_json::from_str(new).ok()?;
    let missing = |one: &Value, other: &Value| {
        let mut paths = BTreeSet::new();
        add_missing(one, other, "", &mut paths);
        (!paths.is_empty()).then(|| quoted_list(paths.iter().map(String::as_str)))
    };
    let removed = missing(&old, &new)?;
    Some(match missing(&new, &old) {
        Some(added) => (
            Impact::ReplacesFields,
            format!("the migration removes {removed}, and adds {added}"),
        ),
        None => (
            Impact::LosesData,
            format!("the migration removes {removed}"),
        ),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_value_fails_its_type_or_loses_only_fields_that_hold_data() {
        let schema = json!({"properties": {"id": {"type": "string", "format": "uuid"}}});
        let declared = StoredType::new(&schema).expect("a schema");
        for (value, impact) in [
            (r#"{"id":"ann"}"#, Some(Impact::Fails)),
            (r#"{"saved":5}"#, Some(Impact::LosesData)),
            (r#"{"saved":null}"#, None),
        ] {
            assert_eq!(
                declared.judge(value).map(|found| found.0),
                impact,
                "{value}"
            );
        }
    }

    #[test]
    fn a_migration_that_forgets_a_field_differs_from_a_rename() {
        for (new, impact) in [
            (r#"[{"cents":null}]"#, Some(Impact::LosesData)),
            (r#"[{"cents":500}]"#, Some(Impact::ReplacesFields)),
            (r#"[{"saved":"5","more":1}]"#, None),
        ] {
            let found = judge_migration(r#"[{"saved":5}]"#, new);
            assert_eq!(found.map(|found| found.0), impact, "{new}");
        }
    }
}
