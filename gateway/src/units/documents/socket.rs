//! The AsyncAPI document: a unit's calls, subscriptions and events on the gateway's WebSocket.
//!
//! A WebSocket message must match exactly one message of the document. A reply or a snapshot does not name its handler, so each
//! is a single message, and `x-reply-data` has the output of each call.
//!
//! An entity's watch handler is the query that authorises a subscriber and returns their first snapshot.

use processing_unit::units::manifest::{EntityManifest, ItemManifest, Manifest};
use processing_unit::units::{Audience, Kind, TOPIC};
use serde_json::{Map, Value, json};

use super::schemas::Schemas;
use super::{
    IDEMPOTENCY_KEY, description, error_code, error_detail, handlers, has_input, info, items,
    pages, permission, role_names, summary,
};

/// The parts of the document that depend on the manifest.
#[derive(Default)]
struct Parts {
    schemas: Schemas,
    /// The messages that clients send, by name.
    requests: Map<String, Value>,
    /// The messages that the server sends, by name.
    responses: Map<String, Value>,
    /// The output of each call, by the name of its request.
    outputs: Map<String, Value>,
    /// The output of each watch handler.
    snapshots: Vec<Value>,
}

/// The AsyncAPI 3.0 document of a unit's version.
pub(crate) fn asyncapi(manifest: &Manifest, version: u32) -> Value {
    let unit = &manifest.name;
    let mut parts = Parts::default();
    for entity in &manifest.entities {
        let address_schema = json!({
            "type": "string",
            "pattern": format!("^{unit}/{}/.", entity.name),
            "description": format!("`{unit}/{}/` and the entity's ID.", entity.name),
        });
        for handler in handlers(entity) {
            parts.add_call(entity, handler, &address_schema);
        }
        for item in pages::callable_indexes(entity) {
            parts.add_find(unit, entity, item);
        }
        // Without a watch handler, clients cannot subscribe to the entity's events.
        for watch in items(entity, Kind::Watch) {
            parts.add_subscription(entity, watch, &address_schema);
            parts.add_events(entity, &address_schema);
        }
    }
    parts.add_responses();
    let about = format!(
        "The calls and subscriptions of the unit `{unit}`: JSON text messages, subprotocol grid.v1.json. /asyncapi.json \
         describes the messages of the connection itself, such as `goodbye`."
    );
    parts.into_document(&info(manifest, version, "WebSocket", &about))
}

/// An object schema. All properties are required, except those named in `optional`.
fn object(properties: Value, optional: &[&str]) -> Value {
    let names = properties.as_object().into_iter().flat_map(Map::keys);
    let required = names.filter(|name| !optional.contains(&name.as_str()));
    let mut schema = json!({"type": "object", "required": required.collect::<Vec<_>>()});
    schema["properties"] = properties;
    schema
}

fn text(description: &str) -> Value {
    json!({"type": "string", "description": description})
}

fn id() -> Value {
    json!({"type": ["string", "number"], "description": "Any number or string of at most 128 bytes. The response repeats it."})
}

fn topic_id() -> Value {
    json!({"type": "string", "format": "uuid", "description": "The entity's key. The first response to `subscribe` has it."})
}

fn cursor() -> Value {
    text("An opaque cursor to resume from.")
}

fn epoch() -> Value {
    text("Identifies the history that cursors belong to. Send it with `from`.")
}

fn timestamp() -> Value {
    json!({"type": "integer", "description": "Milliseconds since the Unix epoch."})
}

impl Parts {
    fn add_call(
        &mut self,
        entity: &EntityManifest,
        handler: &ItemManifest,
        address_schema: &Value,
    ) {
        let base = format!("{}.{}", entity.name, handler.item.name);
        let is_command = handler.item.kind == Kind::Command;
        let kind = if is_command { "command" } else { "query" };
        let mut data = json!({"entity": address_schema, "name": {"const": handler.item.name}});
        if has_input(handler) {
            data["input"] = self.schemas.add(&format!("{base}.input"), &handler.input);
        }
        let mut fields = json!({"type": {"const": format!("unit_{kind}")}, "id": id(), "data": object(data, &[])});
        if is_command {
            fields["key"] = json!({"type": "string", "minLength": 1, "maxLength": 256, "description": IDEMPOTENCY_KEY});
        }
        let message = json!({
            "summary": summary(handler),
            "description": description(handler),
            "x-roles": role_names(handler),
            "payload": object(fields, &["id", "key"]),
        });
        let output = self.schemas.add(&format!("{base}.output"), &handler.output);
        if handler.item.kind == Kind::Watch {
            self.snapshots.push(output.clone());
        }
        let name = format!("{base}.{kind}");
        self.outputs.insert(name.clone(), output);
        self.requests.insert(name, message);
    }

    fn add_find(&mut self, unit: &str, entity: &EntityManifest, item: &ItemManifest) {
        let mut data = pages::conditions(item);
        data["entity_type"] = json!({"const": format!("{unit}/{}", entity.name)});
        data["name"] = json!({"const": item.item.name});
        let data =
            json!({"type": "object", "required": ["entity_type", "name"], "properties": data});
        let fields = json!({"type": {"const": "unit_find"}, "id": id(), "data": data});
        let message = json!({
            "summary": summary(item),
            "description": format!("{} {}", description(item), pages::order(item)),
            "x-roles": role_names(item),
            "payload": object(fields, &["id"]),
        });
        let name = format!("{}.{}.find", entity.name, item.item.name);
        let page = pages::page(entity, item, &mut self.schemas);
        self.outputs.insert(name.clone(), page);
        self.requests.insert(name, message);
    }

    fn add_subscription(
        &mut self,
        entity: &EntityManifest,
        watch: &ItemManifest,
        address_schema: &Value,
    ) {
        let fields = |kind: &str| json!({"type": {"const": kind}, "id": id(), "topic": {"const": TOPIC}, "entity": address_schema});
        let mut subscribe = fields("subscribe");
        subscribe["from"] = cursor();
        subscribe["epoch"] = epoch();
        let subscribe = json!({
            "summary": "Subscribe to an entity, starting with a snapshot or resuming `from` a cursor.",
            "description": format!("The snapshot is the output of `{}`. {}", watch.item.name, permission(watch)),
            "x-roles": role_names(watch),
            "payload": object(subscribe, &["id", "from", "epoch"]),
        });
        let unsubscribe = json!({"summary": "End a subscription.", "payload": object(fields("unsubscribe"), &["id"])});
        for (kind, message) in [("subscribe", subscribe), ("unsubscribe", unsubscribe)] {
            let name = format!("{}.{kind}", entity.name);
            self.requests.insert(name, message);
        }
    }

    fn add_events(&mut self, entity: &EntityManifest, address_schema: &Value) {
        let events = items(entity, Kind::Event);
        for event in events.filter(|event| event.item.audience != Audience::Private) {
            let name = format!("{}.{}.event", entity.name, event.item.name);
            let data = json!({
                "entity": address_schema,
                "name": {"const": event.item.name},
                "data": self.schemas.add(&name, &event.data),
            });
            let fields = json!({
                "type": {"const": "unit_event"},
                "topic": {"const": TOPIC},
                "topic_id": topic_id(),
                "data": object(data, &[]),
                "cursor": cursor(),
                "timestamp": timestamp(),
            });
            let message = json!({"summary": summary(event), "description": event.description, "payload": object(fields, &[])});
            self.responses.insert(name, message);
        }
    }

    fn add_response(&mut self, kind: &str, summary: &str, mut fields: Value) {
        fields["type"] = json!({"const": kind});
        fields["id"] = id();
        let message = json!({"summary": summary, "payload": object(fields, &["id", "detail"])});
        self.responses.insert(kind.to_owned(), message);
    }

    fn add_responses(&mut self) {
        let data = json!({"description": "The handler's output. `x-reply-data` has its schema for each request."});
        self.add_response("reply", "A request has succeeded.", json!({"data": data}));
        let error =
            json!({"code": error_code(), "message": {"type": "string"}, "detail": error_detail()});
        self.add_response("error", "A request has failed.", error);
        if self.snapshots.is_empty() {
            return;
        }
        let fields = |data: Value| json!({"topic": {"const": TOPIC}, "topic_id": topic_id(), "epoch": epoch(), "data": data});
        let mut snapshot = fields(json!({"anyOf": self.snapshots}));
        snapshot["cursor"] = cursor();
        snapshot["timestamp"] = timestamp();
        let summary = "The output of the entity's watch handler. Later events are changes to it.";
        self.add_response("snapshot", summary, snapshot);
        let mode = json!({"mode": {"type": "string", "enum": ["replayed", "snapshot"]}});
        let summary = "Says whether the missed changes follow as events or as a snapshot.";
        self.add_response("resumed", summary, fields(object(mode, &[])));
    }

    fn into_document(self, info: &Value) -> Value {
        let operation = |action: &str, summary: &str, messages: &Map<String, Value>| {
            let names = messages.keys();
            let messages =
                names.map(|name| json!({"$ref": format!("#/channels/grid/messages/{name}")}));
            json!({
                "action": action,
                "summary": summary,
                "channel": {"$ref": "#/channels/grid"},
                "messages": messages.collect::<Value>(),
            })
        };
        let operations = json!({
            "request": operation("receive", "Messages that clients send.", &self.requests),
            "respond": operation("send", "Responses with the request's `id`, and events with a cursor.", &self.responses),
        });
        let messages: Map<_, _> = self.requests.into_iter().chain(self.responses).collect();
        let references = messages.keys().map(|name| {
            let reference = json!({"$ref": format!("#/components/messages/{name}")});
            (name.clone(), reference)
        });
        let login =
            json!({"ticket": {"type": "string"}, "user_id": {"type": "string", "format": "uuid"}});
        json!({
            "asyncapi": "3.0.0",
            "info": info,
            "defaultContentType": "application/json",
            "servers": {"gateway": {
                "host": "{gateway}",
                "protocol": "ws",
                "variables": {"gateway": {"default": "127.0.0.1:7700", "description": "The gateway's host and port."}},
            }},
            "channels": {"grid": {
                "address": "/v1/ws",
                "description": "In mode `trusted`, `?user_id=UUID` names the caller. In mode `token`, give `?ticket=` from POST /v1/ws-tickets.",
                "bindings": {"ws": {"method": "GET", "query": {"type": "object", "properties": login}}},
                "messages": references.collect::<Map<_, _>>(),
            }},
            "operations": operations,
            "components": {"messages": messages, "schemas": self.schemas.into_value()},
            "x-reply-data": self.outputs,
        })
    }
}
