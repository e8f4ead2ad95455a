//! The documents of a gateway without applications: a subset of the full documents.
//!
//! `apps/api/documents/platform.json` selects it by JSON pointers. `keep` lists the keys or items that stay, and `replace` has the
//! values that differ.

use std::collections::BTreeSet;

use serde_json::Value;

use super::schemas::named_in;

pub(super) fn platform_subset(mut document: Value, selection: &Value) -> Value {
    for (at, kept) in selection["keep"].as_object().expect("an object") {
        let kept = kept.as_array().expect("a list");
        let found = match document.pointer_mut(at) {
            Some(Value::Object(all)) => {
                all.retain(|name, _| kept.iter().any(|kept| kept == name));
                all.len()
            }
            Some(Value::Array(all)) => {
                all.retain(|item| kept.contains(item));
                all.len()
            }
            _ => 0,
        };
        assert_eq!(
            found,
            kept.len(),
            "an entry of {at} has changed: update platform.json"
        );
    }
    for (at, value) in selection["replace"].as_object().into_iter().flatten() {
        *document.pointer_mut(at).expect("a value to replace") = value.clone();
    }
    let schemas = document["components"]["schemas"].take();
    let mut wanted = BTreeSet::new();
    named_in(&document, &mut wanted);
    while let Some(name) = wanted.pop_first() {
        let schema = &mut document["components"]["schemas"][&name];
        if schema.is_null() {
            *schema = schemas[&name].clone();
            named_in(schema, &mut wanted);
        }
    }
    document
}
