//! Checks the documents of the stored modules and of unusual manifests, by validating example messages against them.

use processing_unit::units::manifest::Manifest;
use processing_unit::units::{Address, Json, Webhook, module};
use serde_json::{Value, json};
use test_support::modules::{COUNTER, PARKING_2};

use super::http::openapi;
use super::socket::asyncapi;

const BODY: &str = "/requestBody/content/application~1json/schema";

/// Both documents, after checking their references.
fn documents(manifest: &Manifest) -> (Value, Value) {
    let both = (openapi(manifest, 7), asyncapi(manifest, 7));
    for document in [&both.0, &both.1] {
        assert_eq!(document["info"]["version"], "7");
        check_references(document, document);
        let components = document["components"].as_object().expect("components");
        for name in components.values().flat_map(keys) {
            let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
            assert!(name.chars().all(is_allowed), "{name}");
        }
    }
    both
}

fn module_documents(bytes: &[u8]) -> (Value, Value) {
    documents(&module::prepare(bytes).expect("a valid module").1)
}

fn item_documents(items: &Value) -> (Value, Value) {
    let manifest = json!({"name": "shop", "interface": 2, "roles": ["clerk"], "entities": [{"name": "cart", "state_version": 1, "items": items}]});
    let json = Json::parse(manifest.to_string().as_bytes(), usize::MAX).expect("JSON");
    documents(&Manifest::parse(&json).expect("a valid manifest"))
}

fn keys(object: &Value) -> Vec<&str> {
    let keys = object.as_object().expect("an object").keys();
    let mut keys: Vec<_> = keys.map(String::as_str).collect();
    keys.sort_unstable();
    keys
}

fn check_references(document: &Value, part: &Value) {
    if let Some(reference) = part["$ref"].as_str() {
        let target = reference.strip_prefix('#');
        let target = target.and_then(|pointer| document.pointer(pointer));
        assert!(target.is_some(), "{reference} dangles");
    }
    let fields = part.as_object().into_iter().flatten();
    let fields = fields.filter(|(name, _)| *name != "const");
    let elements = part.as_array().into_iter().flatten();
    for inner in fields.map(|(_, value)| value).chain(elements) {
        check_references(document, inner);
    }
}

fn accepts(document: &Value, schema: &Value, value: &Value) -> bool {
    let whole =
        json!({"allOf": [schema], "components": {"schemas": document["components"]["schemas"]}});
    let validator = jsonschema::validator_for(&whole).expect("a valid schema");
    validator.is_valid(value)
}

fn accepts_body(document: &Value, operation: &Value, body: &Value) -> bool {
    accepts(document, operation.pointer(BODY).expect("a body"), body)
}

/// The names of the AsyncAPI messages that match a WebSocket message.
fn matching<'a>(document: &'a Value, message: &Value) -> Vec<&'a str> {
    let messages = &document["components"]["messages"];
    let mut names = keys(messages);
    names.retain(|name| accepts(document, &messages[name]["payload"], message));
    names
}

#[test]
fn each_message_of_the_counter_matches_one_description() {
    let (_, socket) = module_documents(COUNTER);
    let entity = "counter/counter/visits";
    let topic_id = Address::parse(entity).expect("an address").key;
    let add = |entity: &str, amount: Value| json!({"type": "unit_command", "id": 1, "key": "k", "data": {"entity": entity, "name": "add", "input": {"amount": amount}}});
    let topic_message = |kind: &str, data: Value| json!({"type": kind, "topic": "unit", "topic_id": topic_id, "data": data, "cursor": "c", "epoch": "e", "timestamp": 1});
    let changed = json!({"entity": entity, "name": "changed", "data": {"value": 3}});
    let examples = json!({
        "counter.add.command": add(entity, json!(1)),
        "counter.get.query": {"type": "unit_query", "data": {"entity": entity, "name": "get"}},
        "counter.subscribe": {"type": "subscribe", "id": 2, "topic": "unit", "entity": entity},
        "counter.unsubscribe": {"type": "unsubscribe", "topic": "unit", "entity": entity},
        "counter.changed.event": topic_message("unit_event", changed),
        "snapshot": topic_message("snapshot", json!({"value": 3})),
        "resumed": topic_message("resumed", json!({"mode": "replayed"})),
        "reply": {"type": "reply", "id": 1, "data": {"value": 3}},
        "error": {"type": "error", "code": "unit_rejected", "message": "too large", "detail": {"reason": "overflow"}},
    });
    assert_eq!(keys(&socket["components"]["messages"]), keys(&examples));
    for name in keys(&examples) {
        assert_eq!(matching(&socket, &examples[name]), [name]);
    }
    for invalid in [
        add(entity, json!("one")),
        add("parking/garage/north", json!(1)),
        topic_message("snapshot", json!({})),
    ] {
        assert!(matching(&socket, &invalid).is_empty(), "{invalid}");
    }
}

#[test]
fn parking_has_its_calls_roles_and_webhook() {
    let (http, _) = module_documents(PARKING_2);
    let path = |name: &str| format!("/v1/units/parking/garage/{{entity_id}}/{name}");
    let names = [
        "confirm", "find", "hold", "open", "overview", "release", "transfer",
    ];
    assert_eq!(keys(&http["paths"]), names.map(path));

    let open = &http["paths"][path("open")]["post"];
    assert_eq!(open["summary"], "Opens a garage, or changes it.");
    assert_eq!(open["x-roles"], json!(["manager"]));
    assert_eq!(open["security"], json!([{"trusted": []}, {"token": []}]));
    let key = "#/components/parameters/IdempotencyKey";
    assert_eq!(open["parameters"][1]["$ref"], key);
    let garage = json!({"name": "North", "spaces": 2, "hold_seconds": 60});
    assert!(accepts_body(&http, open, &garage));
    assert!(!accepts_body(&http, open, &json!({"name": "North"})));

    let overview = &http["paths"][path("overview")]["get"];
    assert_eq!(overview["security"][2], json!({}), "a token is optional");
    assert_eq!(overview["parameters"].as_array().map(Vec::len), Some(1));
    let find = &http["paths"][path("find")]["get"];
    let id = json!({"name": "reservation_id", "in": "query", "required": true, "schema": {"type": "string"}});
    assert_eq!(find["parameters"][1], id);

    let sent = Webhook {
        at: grid_core::Timestamp::ZERO,
        from: Address::parse("parking/garage/north").expect("an address"),
        epoch: 1,
        name: "full".to_owned(),
        url: String::new(),
        number: 1,
        data: Json::parse(br#"{"spaces":2}"#, usize::MAX).expect("JSON"),
    };
    let body = serde_json::from_str(&sent.body("2026-01-01T00:00:00Z")).expect("JSON");
    let webhook = &http["webhooks"][sent.kind()]["post"];
    assert!(accepts_body(&http, webhook, &body));
}

#[test]
fn recursive_schemas_and_definitions_of_the_same_name_keep_their_meaning() {
    let command = |name: &str, leaf: &str| {
        let input = json!({
            "$id": "https://example.com/tree",
            "type": "object",
            "properties": {
                "children": {"type": "array", "items": {"$ref": "#"}},
                "default": {"$ref": "#/$defs/Node"},
                "odd": {"$ref": "#/$defs/No~1d%C3%A9/properties/leaf"},
                "alike": {"$ref": "#/properties/default"},
                "literal": {"const": {"$ref": "#"}},
                "dangling": {"$ref": "#/$defs/Missing"},
                "remote": {"$ref": "https://example.com/other"},
            },
            "$defs": {
                "Node": {"anyOf": [{"type": leaf}, {"type": "array", "items": {"$ref": "#/$defs/Node"}}]},
                "No/dé": {"properties": {"leaf": {"type": "boolean"}}},
            },
        });
        json!({"kind": "command", "name": name, "roles": ["user"], "input": input})
    };
    let (http, _) = item_documents(&json!([command("a", "integer"), command("b", "string")]));
    let is_valid = |name: &str, child: Value| {
        let path = format!("/v1/units/shop/cart/{{entity_id}}/{name}");
        let body = json!({"children": [{"children": [child]}]});
        accepts_body(&http, &http["paths"][path]["post"], &body)
    };
    assert!(is_valid(
        "a",
        json!({"default": [[1]], "alike": 2, "odd": true})
    ));
    assert!(is_valid(
        "a",
        json!({"literal": {"$ref": "#"}, "remote": 1})
    ));
    assert!(is_valid("b", json!({"default": [["one"]]})));
    assert!(!is_valid("b", json!({"default": [[1]]})));
    assert!(!is_valid("a", json!({"alike": "two"})));
    assert!(!is_valid("a", json!({"odd": 1})));
    assert!(!is_valid("a", json!(1)));
}

#[test]
fn lists_and_objects_in_a_query_string_are_json() {
    let properties = json!({"after": {"oneOf": [{"type": "string"}, {"type": "null"}]}, "limit": {"type": "integer"}, "tags": {"type": "array"}});
    let input = json!({"type": "object", "properties": properties, "required": ["limit"]});
    let (http, _) = item_documents(
        &json!([{"kind": "query", "name": "list", "roles": ["user"], "input": input}]),
    );
    let parameters = &http["paths"]["/v1/units/shop/cart/{entity_id}/list"]["get"]["parameters"];
    let expected = json!([
        {"$ref": "#/components/parameters/EntityId"},
        {"name": "after", "in": "query", "required": false, "schema": properties["after"]},
        {"name": "limit", "in": "query", "required": true, "schema": properties["limit"]},
        {"name": "tags", "in": "query", "required": false, "content": {"application/json": {"schema": properties["tags"]}}},
    ]);
    assert_eq!(*parameters, expected);
}

#[test]
fn only_indexes_with_roles_are_described_and_their_pages_are_typed() {
    let line = json!({"type": "object", "properties": {"price": {"type": "integer"}}});
    let (http, socket) = item_documents(&json!([
        {"kind": "collection", "name": "lines", "data": line},
        {"kind": "index", "name": "by_price", "collection": "lines", "fields": ["price"], "roles": ["clerk"]},
        {"kind": "index", "name": "inner", "collection": "lines", "fields": ["price"]},
        {"kind": "listing", "name": "all", "roles": ["user"]},
    ]));
    let paths = ["/v1/units/shop/cart/all", "/v1/units/shop/cart/by_price"];
    assert_eq!(keys(&http["paths"]), paths);
    assert_eq!(http["paths"][paths[1]]["get"]["x-roles"], json!(["clerk"]));
    assert!(http["info"].to_string().contains("shop:clerk"));
    let find = json!({"type": "unit_find", "data": {"entity_type": "shop/cart", "name": "by_price", "from": 5}});
    assert_eq!(matching(&socket, &find), ["cart.by_price.find"]);
    let schema = &socket["x-reply-data"]["cart.by_price.find"];
    for (price, is_valid) in [(json!(5), true), (json!("5"), false)] {
        let page =
            json!({"items": [{"id": "a", "key": "k", "value": {"price": price}}], "next": null});
        assert_eq!(accepts(&socket, schema, &page), is_valid);
    }
}

#[test]
fn private_parts_are_left_out_and_equal_names_do_not_collide() {
    let secret = json!({"description": "secret"});
    let items = json!([
        {"kind": "command", "name": "subscribe", "roles": ["user"], "input": {"type": "null"}},
        {"kind": "event", "name": "subscribe"},
        {"kind": "event", "name": "secret", "audience": "private", "data": secret},
        {"kind": "timer", "name": "secret", "data": secret},
        {"kind": "collection", "name": "secret", "data": secret},
        {"kind": "watch", "name": "get", "roles": ["user"]},
    ]);
    let (http, socket) = item_documents(&items);
    assert!(!format!("{http}{socket}").contains("secret"));
    let command = &http["paths"]["/v1/units/shop/cart/{entity_id}/subscribe"]["post"];
    assert!(command.is_object() && command.get("requestBody").is_none());
    let names = keys(&socket["components"]["messages"]);
    for name in [
        "cart.subscribe",
        "cart.subscribe.command",
        "cart.subscribe.event",
    ] {
        assert!(names.contains(&name), "{names:?}");
    }

    let (_, unwatched) = item_documents(&json!([items[0], items[1]]));
    let names = keys(&unwatched["components"]["messages"]);
    assert_eq!(names, ["cart.subscribe.command", "error", "reply"]);
}
