//! The values that handlers see in the fields which a stored row lacks, usually because it is older than they are.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::json::Json;
use crate::limits::VALUE_BYTES_MAX;
use crate::manifest::schema::property;
use crate::ordering::{Index, extract};

/// By dotted path, so an object comes before its fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Defaults(BTreeMap<String, Json>);

/// The defaults of an index or a listing. Snapshots store them by field position.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct IndexDefaults {
    /// Those that decide a row's entry.
    pub(crate) indexed: Defaults,
    /// Those of the rows in a page: the indexed and the top-level fields.
    pub(crate) shown: Defaults,
}

impl IndexDefaults {
    pub(super) fn new(schema: &Value, order: Option<&Index>) -> Self {
        let mut indexed = Defaults::default();
        for field in order.iter().flat_map(|order| &order.fields) {
            indexed.add(schema, &field.path);
        }
        let mut shown = indexed.clone();
        for (name, _) in schema["properties"].as_object().into_iter().flatten() {
            shown.add(schema, name);
        }
        Self { indexed, shown }
    }
}

impl Defaults {
    /// Adds the defaults of a field, and of the objects around it.
    fn add(&mut self, root: &Value, path: &str) {
        let (mut schema, mut names) = (root, Vec::new());
        for name in path.split('.') {
            let Some(field) = property(root, schema, name) else {
                return;
            };
            schema = field;
            names.push(name);
            if let Some(default) = field.get("default")
                && let Ok(value) = Json::parse(default.to_string().as_bytes(), VALUE_BYTES_MAX)
            {
                self.0.insert(names.join("."), value);
            }
        }
    }

    /// The cost of filling a row, which is searched once for each default.
    pub(crate) fn fuel(&self, row: &str) -> u64 {
        (self.0.len() * row.len() / 16) as u64
    }

    /// The row with its missing fields.
    pub(crate) fn fill<'a>(&self, row: &'a str) -> Cow<'a, str> {
        let mut row = Cow::Borrowed(row);
        for (path, value) in &self.0 {
            let (parent, name) = match path.rsplit_once('.') {
                Some((parent, name)) => (extract::field(&row, parent), name),
                None => (Some(&*row), path.as_str()),
            };
            let Some(parent) =
                parent.filter(|json| json.starts_with('{') && extract::field(json, name).is_none())
            else {
                continue;
            };
            let closing_brace = parent.as_ptr().addr() - row.as_ptr().addr() + parent.len() - 1;
            let comma = if parent == "{}" { "" } else { "," };
            let member = [comma, Json::text(name).as_str(), ":", value.as_str()].concat();
            row.to_mut().insert_str(closing_brace, &member);
        }
        row
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Defaults;

    #[test]
    fn only_missing_fields_of_objects_get_their_defaults() {
        let seat = json!({"default": {"row": 1}, "properties": {"row": {"default": 2}}});
        let mut defaults = Defaults::default();
        defaults.add(&json!({"properties": {"seat": seat}}), "seat.row");
        assert_eq!(defaults.fill("{}"), r#"{"seat":{"row":1}}"#);
        assert_eq!(
            defaults.fill(r#"{"seat":{"a":0},"b":0}"#),
            r#"{"seat":{"a":0,"row":2},"b":0}"#
        );
        for row in ["null", r#"{"seat":null}"#, r#"{"seat":{"row":null}}"#] {
            assert_eq!(defaults.fill(row), row);
        }
    }
}
