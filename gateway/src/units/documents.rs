//! Generates a deployed unit's OpenAPI and AsyncAPI documents from its manifest.
//!
//! Each document is complete in itself, and has the specification version of the gateway's own document. The names of
//! operations, messages and schemas join the manifest's names with dots. Those names contain no dots, so they cannot collide.

mod http;
mod pages;
mod schemas;
mod socket;
mod space;
#[cfg(test)]
mod tests;

use processing_unit::units::manifest::{EntityManifest, ItemManifest, Manifest};
use processing_unit::units::{Kind, Role};
use serde_json::{Value, json};

pub(crate) use http::{openapi, takes_text};
pub(crate) use socket::asyncapi;
pub(crate) use space::space_openapi;

const IDEMPOTENCY_KEY: &str =
    "Repeating a command with the same key returns the first response, and changes nothing.";

fn info(manifest: &Manifest, version: u32, api: &str, description: &str) -> Value {
    let roles = manifest.roles.iter();
    let roles: Vec<_> = roles
        .map(|role| format!("`{}:{role}`", manifest.name))
        .collect();
    let description = match roles.is_empty() {
        true => description.to_owned(),
        false => format!(
            "{description} A token grants the unit's own roles as {}.",
            roles.join(", ")
        ),
    };
    json!({
        "title": format!("Spacegrid unit {}: {api}", manifest.name),
        "version": version.to_string(),
        "description": description,
    })
}

fn items(entity: &EntityManifest, kind: Kind) -> impl Iterator<Item = &ItemManifest> {
    entity.items.iter().filter(move |one| one.item.kind == kind)
}

/// The commands, queries and the watch handler: the query that returns a subscriber's first snapshot.
fn handlers(entity: &EntityManifest) -> impl Iterator<Item = &ItemManifest> {
    let items = entity.items.iter();
    items.filter(|one| one.item.kind.has_callers())
}

fn has_input(handler: &ItemManifest) -> bool {
    handler.input["type"] != "null"
}

/// The first paragraph of the author's description, or the item's name.
fn summary(item: &ItemManifest) -> String {
    let first = item.description.trim().split("\n\n").next();
    match first.filter(|first| !first.is_empty()) {
        Some(first) => first.replace('\n', " "),
        None => item.item.name.clone(),
    }
}

fn role_names(handler: &ItemManifest) -> Vec<&str> {
    handler.item.role_names().collect()
}

fn is_public(handler: &ItemManifest) -> bool {
    handler.item.roles.contains(&Role::Anyone)
}

fn permission(handler: &ItemManifest) -> String {
    match is_public(handler) {
        true => "Needs no role.".to_owned(),
        false => format!("Needs the role `{}`.", role_names(handler).join("` or `")),
    }
}

/// The author's description, followed by the roles.
fn description(handler: &ItemManifest) -> String {
    let text = format!("{}\n\n{}", handler.description, permission(handler));
    text.trim_start().to_owned()
}

fn error_code() -> Value {
    json!({
        "type": "string",
        "description": "A stable code. `bad_request`: the input is invalid. `forbidden`: the caller lacks the role. \
            `not_found`: the unit or the handler does not exist, or the handler found nothing. `overloaded`: retry with the \
            same idempotency key after `retry_after_ms`. `unit_rejected`: the handler rejected the call. `unit_failed`: the \
            handler crashed or reached a limit, and changed nothing. The gateway's general codes can also occur.",
        "examples": ["bad_request", "forbidden", "not_found", "overloaded", "unit_rejected", "unit_failed"],
    })
}

fn error_detail() -> Value {
    json!({
        "type": "object",
        "description": "Machine-readable details of an error.",
        "properties": {
            "reason": {
                "type": "string",
                "description": "With `unit_rejected`: the unit's own error code. With `unit_failed`: `fuel`, `memory`, \
                    `stack`, `panic`, `trap`, `limit`, `interface` or `migration`.",
            },
            "retry_after_ms": {"type": "integer", "minimum": 0},
            "outcome": {
                "type": "string",
                "enum": ["unknown"],
                "description": "The command may have been applied. Retry with the same idempotency key.",
            },
        },
    })
}
