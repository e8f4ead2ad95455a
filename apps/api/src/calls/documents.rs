//! Generates the API documents from the tables of calls, topics and admin routes. They are checked in, and a test keeps them current.
//!
//! `UPDATE_DOCUMENTS=1 cargo test -p app-api --lib calls::documents` rewrites them. `apps/api/documents/` has the parts that are
//! written by hand: pages, logins, and the messages of a connection itself.

mod admin;
mod asyncapi;
mod openapi;
mod platform;
mod roles;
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

fn source(name: &str) -> Value {
    let text = std::fs::read_to_string(format!("{ROOT}/apps/api/documents/{name}"))
        .expect("a source file");
    serde_json::from_str(&text).unwrap_or_else(|error| panic!("{name}: {error}"))
}

fn check(name: &str, generated: &str) {
    let path = Path::new(ROOT).join(name);
    if std::env::var_os("UPDATE_DOCUMENTS").is_some() {
        std::fs::write(&path, generated).expect("written");
    } else {
        let current = std::fs::read_to_string(&path).unwrap_or_default();
        let hint = "UPDATE_DOCUMENTS=1 cargo test -p app-api --lib calls::documents";
        assert!(generated == current, "{name} is out of date: {hint}");
    }
}

#[test]
fn api_documents_match_the_call_table() {
    let (described, mut selections) = (ApiSchemas::new(), source("platform.json"));
    let paths = selections["openapi.json"]["keep"]["/paths"].as_array_mut();
    paths
        .expect("a list")
        .extend(admin::platform_paths().into_iter().map(Value::from));
    let check_both = |name: &str, amend: fn(&ApiSchemas, &mut Value)| {
        let mut document = source(name);
        amend(&described, &mut document);
        described.add_schemas(&mut document);
        check(&format!("apps/web/api/{name}"), &format!("{document:#}\n"));
        let subset = platform_subset(document, &selections[name]);
        check(&format!("web/api/{name}"), &format!("{subset:#}\n"));
    };
    check_both("openapi.json", openapi::amend);
    check_both("asyncapi.json", asyncapi::amend);
    check("client/npm/calls.d.ts", &typescript::types(&described));
}

#[test]
fn the_manuals_table_of_roles_matches_the_call_table() {
    let name = "docs/operating/identity.md";
    let page = std::fs::read_to_string(Path::new(ROOT).join(name)).expect("the page");
    check(name, &roles::amend(&page));
}

#[test]
fn every_call_has_a_summary_and_unique_names() {
    for call in CALLS.iter() {
        assert!(call.summary().len() > 10, "{}", call.name);
        assert!(
            call.path_params.len() <= PathValues::default().len(),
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
