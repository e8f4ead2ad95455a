//! The check of a new version against the active one.

use deployed_units::Json;
use deployed_units::compatibility::{check_value, deployment_breaks, rollback_breaks};
use deployed_units::manifest::Manifest;
use deployed_units::module::prepare;
use serde_json::{Value, json};
use test_support::modules::{PARKING_1, PARKING_2};

fn parse(manifest: &Value) -> Result<Manifest, String> {
    Manifest::parse(&Json::parse(manifest.to_string().as_bytes(), 1 << 20).unwrap())
}

fn manifest_with(state: &Value, items: &Value) -> Value {
    json!({"name": "test", "entities": [{"name": "thing", "state_version": 1, "state": state, "items": items}]})
}

fn object(properties: &Value, required: &[&str]) -> Value {
    json!({"type": "object", "properties": properties, "required": required})
}

#[test]
fn the_second_parking_version_is_compatible_because_of_its_migration() {
    let (old, mut new) = (prepare(PARKING_1).unwrap().1, prepare(PARKING_2).unwrap().1);
    assert_eq!(deployment_breaks(&old, &new), [""; 0]);
    assert!(deployment_breaks(&new, &old)[0].contains("a migration is missing"));
    new.entities[0].state_version = 1;
    let breaks = deployment_breaks(&old, &new);
    assert_eq!(
        breaks,
        ["garage: the state changes without a migration: `held` is required, but may be missing"]
    );
}

#[test]
fn a_schema_may_widen_for_its_reader_and_not_narrow() {
    let (small, large) = (
        json!({"type": "integer", "format": "uint32", "minimum": 0}),
        json!({"type": "integer", "format": "int64"}),
    );
    let text = json!({"type": "string"});
    let tree = |leaf: &Value| {
        object(
            &json!({"leaf": leaf, "children": {"type": "array", "items": {"$ref": "#"}}}),
            &["leaf"],
        )
    };
    let variant = |name: &str| json!({"type": "object", "properties": {name: text}, "required": [name], "additionalProperties": false});
    let narrow_and_wide = [
        (small.clone(), large.clone()),
        (
            json!({"type": "number", "format": "float"}),
            json!({"type": "number", "format": "double"}),
        ),
        (large.clone(), json!({"type": "number"})),
        (text.clone(), json!({"type": ["string", "null"]})),
        (
            json!({"type": "string", "enum": ["a"]}),
            json!({"oneOf": [{"const": "a"}, {"const": "b", "description": "new"}]}),
        ),
        (
            json!({"oneOf": [variant("a")]}),
            json!({"oneOf": [variant("b"), variant("a")]}),
        ),
        (
            object(&json!({"a": text}), &["a"]),
            object(&json!({"a": text}), &[]),
        ),
        (
            object(&json!({"a": text}), &[]),
            object(&json!({"a": text, "b": text}), &[]),
        ),
        (
            json!({"type": "object", "additionalProperties": small}),
            json!({"type": "object", "additionalProperties": large}),
        ),
        (
            json!({"type": "array", "prefixItems": [text, small]}),
            json!({"type": "array", "prefixItems": [text, large]}),
        ),
        (tree(&small), tree(&large)),
        (text.clone(), json!(true)),
    ];
    for (narrow, wide) in narrow_and_wide {
        let breaks = |old: &Value, new: &Value| {
            deployment_breaks(&parse(old).unwrap(), &parse(new).unwrap())
        };
        let state = |schema| manifest_with(schema, &json!([]));
        let input = |schema| {
            manifest_with(
                &json!(true),
                &json!([{"kind": "command", "name": "a", "roles": ["user"], "input": schema}]),
            )
        };
        for manifest in [&state as &dyn Fn(_) -> Value, &input] {
            assert_eq!(
                breaks(&manifest(&narrow), &manifest(&wide)),
                [""; 0],
                "{narrow} to {wide}"
            );
            assert_eq!(
                breaks(&manifest(&wide), &manifest(&narrow)).len(),
                1,
                "{wide} to {narrow}"
            );
        }
    }
}

#[test]
fn callers_keep_their_handlers_roles_and_fields() {
    let fields = |names: &[&str]| {
        object(
            &names
                .iter()
                .map(|name| (*name, json!({"type": "string"})))
                .collect(),
            names,
        )
    };
    let query = |name, role, output| {
        parse(&manifest_with(
            &json!(true),
            &json!([{"kind": "query", "name": name, "roles": [role], "output": fields(output)}]),
        ))
        .unwrap()
    };
    let old = query("get", "user", &["a"]);
    assert_eq!(
        deployment_breaks(&old, &query("get", "anyone", &["a", "b"])),
        [""; 0]
    );
    for (new, expected) in [
        (query("fetch", "user", &["a"]), "query `get`: it is removed"),
        (
            query("get", "manager", &["a"]),
            "the role user loses access",
        ),
        (
            query("get", "user", &["b"]),
            "`a` is required, but may be missing",
        ),
    ] {
        assert!(
            deployment_breaks(&old, &new).concat().contains(expected),
            "{expected}"
        );
    }
}

#[test]
fn a_rollback_is_unsafe_if_the_earlier_version_cannot_read_the_state() {
    let state =
        |values: &[&str]| parse(&manifest_with(&json!({"enum": values}), &json!([]))).unwrap();
    assert!(rollback_breaks(&state(&["a", "b"]), &state(&["a"]))[0].contains("may be \"b\""));
    assert!(rollback_breaks(&state(&["a"]), &state(&["a", "b"])).is_empty());
}

#[test]
fn a_schema_that_refers_only_to_itself_ends_the_check() {
    let state = |schema| parse(&manifest_with(&schema, &json!([]))).unwrap();
    let endless = state(json!({"anyOf": [{"$ref": "#"}, {"$ref": "#"}]}));
    assert!(
        deployment_breaks(&state(json!({"type": "null"})), &endless)[0].contains("too complex")
    );
}

#[test]
fn an_exported_event_cannot_contain_personal_data() {
    let (_, parking) = prepare(PARKING_1).unwrap();
    let reservation = &parking.entities[0].items[0].data;
    let event = |audience| {
        parse(&manifest_with(
            &json!(true),
            &json!([{"kind": "event", "name": "a", "audience": audience, "data": reservation}]),
        ))
    };
    assert!(event("exported").unwrap_err().contains("personal data"));
    assert!(event("watchers").is_ok());
}

#[test]
fn a_rollback_may_drop_a_command_but_no_stored_data() {
    let manifest = |fields, items| parse(&manifest_with(&object(&fields, &[]), &items)).unwrap();
    let breaks =
        |fields, items| rollback_breaks(&manifest(fields, items), &manifest(json!({}), json!([])));
    assert!(breaks(json!({"savings": true}), json!([]))[0].contains("`savings` is unknown"));
    for kind in ["collection", "timer", "message"] {
        assert!(breaks(json!({}), json!([{"kind": kind, "name": "a"}]))[0].contains("removed"));
    }
    assert!(
        breaks(
            json!({}),
            json!([{"kind": "command", "name": "a", "roles": ["user"]}])
        )
        .is_empty()
    );
    let [first, second] = [PARKING_1, PARKING_2].map(|file| prepare(file).unwrap().1);
    assert_eq!(rollback_breaks(&second, &first), [""; 0]);
}

#[test]
fn a_repaired_value_must_fit_its_schema() {
    let count = json!({"type": ["integer", "null"], "format": "uint64"});
    let schema = object(
        &json!({"counts": {"type": "array", "items": count}, "state": {"enum": ["open"]}}),
        &["counts"],
    );
    let check = |text: &str| check_value(&schema, &Json::parse(text.as_bytes(), 99).unwrap());
    assert_eq!(
        check(r#"{"counts":[null,18446744073709551615],"state":"open"}"#),
        Ok(())
    );
    for (text, reason) in [
        ("{}", "`counts` is missing"),
        (r#"{"count":[]}"#, "`count` is unknown to the unit"),
        (
            r#"{"counts":["1"]}"#,
            "`counts[0]` cannot be of type string",
        ),
        (
            r#"{"counts":[18446744073709551616]}"#,
            "`counts[0]` is out of range",
        ),
        (
            r#"{"counts":[],"state":"shut"}"#,
            "`state` is none of the allowed values",
        ),
    ] {
        assert_eq!(check(text).unwrap_err(), reason);
    }
}
