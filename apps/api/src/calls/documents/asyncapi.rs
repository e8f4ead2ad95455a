//! The messages of calls and topics in `asyncapi.json`.

use app_api_core::topics::table::TOPIC_KINDS;
use app_rules::units;
use gateway::calls::Call;
use gateway::protocol::topic::OWN;
use serde_json::{Map, Value, json};

use super::schemas::{ApiSchemas, Event, MARK, Topic};
use crate::calls::CALLS;

pub(super) fn amend(described: &ApiSchemas, document: &mut Value) {
    let messages = &mut document["components"]["messages"];
    let mut generated = Map::new();
    for call in CALLS.iter() {
        generated.insert(
            call.name.to_owned(),
            request(call, &described.calls[call.name].0),
        );
    }
    generated.extend(
        described
            .events
            .iter()
            .map(|declared_event| (declared_event.name.clone(), event(declared_event))),
    );
    generated.insert("snapshot".to_owned(), snapshot(described));
    for (name, message) in &generated {
        assert!(messages[name].is_null(), "{name} is described by hand too");
        messages[name] = message.clone();
    }
    let topics = TOPIC_KINDS.iter().map(|topic| topic.kind.name);
    let topics: Value = topics.chain([units::TOPIC, units::SPACE_TOPIC]).collect();
    for at in [
        "/subscribe/payload",
        "/unsubscribe/payload",
        "/resumed/payload",
        "/goodbye/payload/properties/data/properties/resume/items",
    ] {
        let schema = messages.pointer_mut(at).expect("described");
        schema["properties"]["topic"]["enum"] = topics.clone();
    }
    let names = messages.as_object().expect("an object").keys();
    let names = names.map(|name| {
        (
            name.clone(),
            json!({"$ref": format!("#/components/messages/{name}")}),
        )
    });
    document["channels"]["grid"]["messages"] = names.collect::<Map<_, _>>().into();
    for (operation, are_requests) in [("request", true), ("tell", false)] {
        let reference = |name: &String| json!({"$ref": format!("#/channels/grid/messages/{name}")});
        let named = document["operations"][operation]["messages"]
            .as_array_mut()
            .expect("a list");
        let more = generated
            .keys()
            .filter(|name| described.calls.contains_key(name.as_str()) == are_requests);
        named.extend(more.map(reference));
    }
    let replies = document["x-reply-data"].as_object_mut().expect("an object");
    for (name, (_, answer)) in &described.calls {
        replies.insert((*name).to_owned(), answer.clone());
    }
    let mut answers: Vec<Value> = replies.values().cloned().collect();
    answers.sort_by_key(ToString::to_string);
    answers.dedup();
    let reply = &mut document["components"]["messages"]["reply"]["payload"]["properties"];
    reply["data"] = json!({"anyOf": answers});
}

/// Adds a field that is always there.
fn require(object: &mut Value, name: &str, schema: Value) {
    object["properties"][name] = schema;
    let required = object["required"].as_array_mut().expect("a list");
    required.push(name.into());
}

fn of_type(name: &str) -> Value {
    json!({"type": "object", "required": ["type"], "properties": {"type": {"const": name}}})
}

fn id() -> Value {
    json!({"type": ["string", "number"], "description": "Any number or string of at most 128 bytes. The response repeats it."})
}

fn request(call: &Call, named: &Option<Value>) -> Value {
    let mut payload = of_type(call.name);
    match call.request_schema() {
        Some(sent) if call.is_flat => {
            payload = json!({"type": "object", "required": sent["required"], "properties": sent["properties"]});
            require(&mut payload, "type", json!({"const": call.name}));
        }
        Some(sent) if !call.path_params.is_empty() => require(&mut payload, "data", sent),
        Some(sent) if !call.takes_input() => payload["properties"]["data"] = sent,
        _ => named
            .iter()
            .for_each(|sent| require(&mut payload, "data", sent.clone())),
    }
    if call.standard_name() != call.name {
        payload["properties"]["type"] = json!({
            "enum": [call.standard_name(), call.name],
            "description": "Both names are the same call.",
        });
    }
    payload["properties"]["id"] = id();
    payload["properties"]["key"] = json!({"type": "string", "minLength": 1, "maxLength": 256, "description": "Idempotency key."});
    payload["properties"]["traceparent"] =
        json!({"type": "string", "description": "W3C trace context."});
    json!({MARK: true, "summary": call.summary(), "payload": payload})
}

/// The fields that every message of a topic has.
fn of_topic(name: &str, topic: Topic, data: &Value, has: &[&str]) -> Value {
    let mut payload = of_type(name);
    let an_id = json!({"$ref": "#/components/schemas/Id"});
    match topic {
        Topic::By(field) => require(&mut payload, field, an_id),
        Topic::Named(name) => {
            require(&mut payload, "topic", json!({"const": name}));
            if name != OWN {
                require(&mut payload, "topic_id", an_id);
            }
        }
    }
    require(&mut payload, "data", data.clone());
    for (field, schema) in [
        (
            "cursor",
            json!({"type": "string", "description": "An opaque cursor to resume from."}),
        ),
        (
            "timestamp",
            json!({"type": "integer", "description": "Milliseconds since the Unix epoch."}),
        ),
    ] {
        match has.contains(&field) {
            true => require(&mut payload, field, schema),
            false => payload["properties"][field] = schema,
        }
    }
    payload
}

fn event(event: &Event) -> Value {
    let payload = of_topic(&event.name, event.topic, &event.data, event.has);
    json!({MARK: true, "summary": event.summary, "payload": payload})
}

fn snapshot(described: &ApiSchemas) -> Value {
    // Each unit's own document describes its snapshots.
    let of_units = (Topic::Named(units::TOPIC), json!({}));
    let kinds = described
        .snapshots
        .iter()
        .chain([&of_units])
        .map(|(topic, data)| {
            let mut payload = of_topic("snapshot", *topic, data, &["cursor", "timestamp"]);
            let epoch = "Identifies the history that cursors belong to. Send it with `from`.";
            require(
                &mut payload,
                "epoch",
                json!({"type": "string", "description": epoch}),
            );
            let pace = "The maximum rate of merged updates, if the subscriber requested them.";
            payload["properties"]["updates_per_s"] = json!({"type": "number", "description": pace});
            payload["properties"]["id"] = id();
            payload
        });
    let summary = "The topic's complete state. Later events are changes to it.";
    json!({MARK: true, "summary": summary, "payload": {"oneOf": kinds.collect::<Vec<_>>()}})
}
