//! The documents of a gateway without applications: the entries of the full documents that the platform's documents list.
//! To list another route or message, add its name there with any value.

use std::collections::BTreeSet;

use serde_json::Value;

use super::schemas::named_in;

const RESUME: &str = "/components/messages/goodbye/payload/properties/data/properties/resume/items";

pub(super) fn platform_subset(full: &str, current: &str) -> String {
    let [mut document, current] =
        [full, current].map(|text| serde_json::from_str::<Value>(text).expect("JSON"));
    let mut lists = Vec::from(
        [
            "/paths",
            "/channels/grid/messages",
            "/components/messages",
            "/components/schemas/Code/enum",
            "/operations/request/messages",
            "/operations/tell/messages",
            "/x-reply-data",
        ]
        .map(str::to_owned),
    );
    let payloads = [
        "subscribe",
        "unsubscribe",
        "resumed",
        "snapshot",
        "reply",
        "error",
    ]
    .map(|name| format!("/components/messages/{name}/payload"));
    for payload in payloads.iter().map(String::as_str).chain([RESUME]) {
        let parts = [
            "oneOf",
            "properties",
            "properties/topic/enum",
            "properties/data/anyOf",
        ];
        lists.extend(parts.map(|part| format!("{payload}/{part}")));
    }
    for at in &lists {
        match (document.pointer_mut(at), current.pointer(at)) {
            (Some(Value::Object(all)), Some(Value::Object(own))) => {
                all.retain(|name, _| own.contains_key(name))
            }
            (Some(Value::Array(all)), Some(Value::Array(own))) => {
                all.retain(|item| own.contains(item));
                assert_eq!(all, own, "copy the changed entry of {at} by hand");
            }
            _ => {}
        }
    }
    // The one route that behaves differently.
    if let Some(home) = document.pointer_mut("/paths/~1") {
        *home = current["paths"]["/"].clone();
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
    serde_json::to_string_pretty(&document).expect("JSON") + "\n"
}
