//! Generates the API documents from the tables of calls and topics. They are checked in, and a test keeps them current.
//!
//! `UPDATE_DOCUMENTS=1 cargo test -p app-api --lib calls::documents` rewrites them. Parts without the mark `x-declared` are
//! written by hand: pages, logins, admin routes, and the messages of a connection itself.

mod asyncapi;
mod openapi;
mod platform;
mod schemas;
mod typescript;

use std::path::Path;

use app_api_core::topics::table::TOPIC_KINDS;
use gateway::calls::PathValues;
use gateway::protocol::schema::inlined;
use serde_json::Value;

use super::CALLS;
use platform::platform_subset;
use schemas::ApiSchemas;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

fn check(name: &str, generate: impl Fn(&ApiSchemas, &str) -> String) {
    let path = Path::new(ROOT).join(name);
    let current = std::fs::read_to_string(&path).unwrap_or_default();
    let generated = generate(&ApiSchemas::new(), &current);
    if std::env::var_os("UPDATE_DOCUMENTS").is_some() {
        std::fs::write(&path, &generated).expect("written");
    } else {
        let hint = "UPDATE_DOCUMENTS=1 cargo test -p app-api --lib calls::documents";
        assert!(generated == current, "{name} is out of date: {hint}");
    }
}

#[test]
fn api_documents_match_the_call_table() {
    let json = |amend: fn(&ApiSchemas, &mut Value)| {
        move |described: &ApiSchemas, text: &str| {
            let mut document = serde_json::from_str(text).expect("JSON");
            amend(described, &mut document);
            described.add_schemas(&mut document);
            serde_json::to_string_pretty(&document).expect("JSON") + "\n"
        }
    };
    check("apps/web/api/openapi.json", json(openapi::amend));
    check("apps/web/api/asyncapi.json", json(asyncapi::amend));
    for name in ["web/api/openapi.json", "web/api/asyncapi.json"] {
        let full = std::fs::read_to_string(format!("{ROOT}/apps/{name}")).expect("a document");
        check(name, |_, current| platform_subset(&full, current));
    }
    check("client/npm/calls.d.ts", |described, _| {
        typescript::types(described)
    });
}

#[test]
fn every_call_has_a_summary_and_unique_names() {
    for call in CALLS.iter() {
        assert!(call.summary().len() > 10, "{}", call.name);
        assert!(
            call.address.len() <= PathValues::default().len(),
            "{}",
            call.name
        );
        for name in [call.name, call.standard_name()] {
            let others = CALLS
                .iter()
                .filter(|other| other.name == name || other.standard_name() == name);
            assert_eq!(others.count(), 1, "{name}");
        }
    }
}

/// [`Untagged`](gateway::calls::Untagged) would remove the tag of a response that is itself an enum.
#[test]
fn no_response_is_an_externally_tagged_enum() {
    let of_topics = TOPIC_KINDS.iter().flat_map(|topic| {
        let events = topic.events.iter().map(|(_, event)| *event);
        events.chain([topic.snapshot])
    });
    for describe_response in CALLS.iter().map(|call| call.response).chain(of_topics) {
        let schema = inlined(describe_response);
        let is_tag = |variant: &Value| {
            variant["properties"]
                .as_object()
                .is_some_and(|fields| fields.len() == 1)
                && variant["additionalProperties"] == false
        };
        let mut variants = schema["oneOf"].as_array().into_iter().flatten();
        assert!(!variants.any(is_tag), "{schema}");
    }
}
