//! Validates values against the schemas of an API description.

use serde_json::{Map, Value, json};

/// An OpenAPI or AsyncAPI document, made strict: an undescribed property fails the test, although clients should ignore it.
pub(super) struct Document(pub(super) Value);

impl Document {
    pub(super) fn read(text: &str) -> Self {
        let mut root: Value = serde_json::from_str(text).expect("JSON");
        forbid_unknown_properties(&mut root);
        Self(root)
    }

    /// Follows a `$ref` of this document.
    pub(super) fn resolve<'a>(&'a self, value: &'a Value) -> &'a Value {
        match value["$ref"].as_str() {
            Some(reference) => self
                .0
                .pointer(reference.trim_start_matches('#'))
                .unwrap_or_else(|| panic!("{reference} leads nowhere")),
            None => value,
        }
    }

    /// Fails the test if the value does not match the schema.
    pub(super) fn check(&self, what: &str, schema: &Value, value: &Value) {
        // Copying all components for each check would take most of the test's time.
        let mut standalone = json!({"allOf": [schema]});
        self.copy_referenced(schema, &mut standalone);
        let validator = jsonschema::options()
            .should_validate_formats(true)
            .build(&standalone)
            .unwrap_or_else(|error| panic!("{what}: {error} in {schema}"));
        let errors: Vec<String> = validator
            .iter_errors(value)
            .map(|error| format!("{} at {}", error, error.instance_path()))
            .collect();
        assert!(errors.is_empty(), "{what}: {errors:#?}\n{value}");
    }

    /// Copies the components that `schema` refers to, directly or not, to the same places in `standalone`.
    fn copy_referenced(&self, schema: &Value, standalone: &mut Value) {
        if let Some(reference) = schema["$ref"].as_str() {
            let path = reference.split('/').skip(1);
            let place = path.fold(&mut *standalone, |place, key| &mut place[key]);
            if place.is_null() {
                let component = self.resolve(schema);
                *place = component.clone();
                self.copy_referenced(component, standalone);
            }
        }
        let fields = schema.as_object().into_iter().flat_map(Map::values);
        for part in fields.chain(schema.as_array().into_iter().flatten()) {
            self.copy_referenced(part, standalone);
        }
    }

    pub(super) fn map(&self, pointer: &str) -> &Map<String, Value> {
        let found = self.0.pointer(pointer).and_then(Value::as_object);
        found.unwrap_or_else(|| panic!("no {pointer}"))
    }
}

fn forbid_unknown_properties(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            let is_schema = fields.get("properties").is_some_and(Value::is_object)
                && fields.get("type") == Some(&json!("object"));
            if is_schema {
                fields.entry("additionalProperties").or_insert(json!(false));
            }
            fields.values_mut().for_each(forbid_unknown_properties);
        }
        Value::Array(items) => items.iter_mut().for_each(forbid_unknown_properties),
        _ => {}
    }
}
