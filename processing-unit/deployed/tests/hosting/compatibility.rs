//! The check of a new version against the active one.

use deployed_units::compatibility::{self, Class, check_value};
use deployed_units::manifest::Manifest;
use deployed_units::module::prepare;
use deployed_units::ordering::{Order, cursor};
use deployed_units::{Find, Json, Outcome, Release, Role};
use grid_core::codec;
use serde_json::{Value, json};
use test_support::modules::{PARKING_1, PARKING_2};
use uuid::Uuid;

fn deployment_breaks(old: &Manifest, new: &Manifest) -> Vec<String> {
    let found = compatibility::deployment_breaks(old, new);
    found.into_iter().map(|one| one.reason).collect()
}

fn rollback_breaks(old: &Manifest, new: &Manifest) -> Vec<String> {
    let found = compatibility::rollback_breaks(old, new);
    found.into_iter().map(|one| one.reason).collect()
}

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

/// A manifest of interface 2, after replacing the values at these pointers into its entity type. `/items/-` adds an item.
fn shop(edits: &[(&str, Value)]) -> Result<Manifest, String> {
    let fields = json!({
        "owner": {"type": "string"},
        "price": {"type": "string", "format": "decimal"},
        "tags": {"type": "array"},
        "parent": {"anyOf": [{"$ref": "#"}, {"type": "null"}]},
    });
    let items = json!([
        {"kind": "collection", "name": "rows", "data": object(&fields, &[])},
        {"kind": "index", "name": "mine", "collection": "rows", "fields": ["owner", "parent.price"], "roles": ["clerk"], "own": true},
        {"kind": "reply", "name": "paid", "data": true},
        {"kind": "listing", "name": "all", "roles": ["anyone"]},
    ]);
    let mut entity = json!({"name": "thing", "state_version": 1, "grouped": true, "items": items});
    for (pointer, value) in edits.iter().cloned() {
        match pointer {
            "/items/-" => entity["items"].as_array_mut().unwrap().push(value),
            _ => *entity.pointer_mut(pointer).unwrap() = value,
        }
    }
    parse(&json!({"name": "shop", "interface": 2, "roles": ["clerk"], "entities": [entity]}))
}

#[test]
fn an_index_is_checked_against_its_rows_at_deployment() {
    let interface = shop(&[]).unwrap().interface();
    let (_, _, index) = interface.entities[0].indexes().next().unwrap();
    assert_eq!(index.fields[1].order, Order::Decimal);
    for (pointer, value, reason) in [
        ("/items/1/fields/1", json!("parent.prize"), "values lack"),
        ("/items/1/fields/1", json!("tags"), "is a list"),
        (
            "/items/1/fields/0",
            json!("price"),
            "cannot hold the caller",
        ),
        ("/items/1/fields", json!([]), "1 to 4 fields"),
        ("/items/1/collection", json!("row"), "does not declare"),
        ("/items/1/roles/0", json!("clark"), "the unit's roles"),
        ("/items/3/name", json!("mine"), "more than one"),
    ] {
        let error = shop(&[(pointer, value)]).unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
    let mut first = manifest_with(
        &json!(true),
        &json!([{"kind": "timer", "name": "a", "collection": 7}]),
    );
    first["entities"][0]["grouped"] = json!(true);
    assert!(!parse(&first).unwrap().entities[0].grouped);
    first["entities"][0]["items"][0]["kind"] = json!("reply");
    assert!(parse(&first).unwrap_err().contains("interface 2"));
}

#[test]
fn each_risk_has_its_class_and_grouping_is_never_waived() {
    let old = shop(&[]).unwrap();
    let price = "/items/0/data/properties/price";
    let other_index = json!({"kind": "index", "name": "mine", "fields": ["a"]});
    for (pointer, value, expected) in [
        ("/grouped", json!(false), &[Class::Grouping][..]),
        ("/items/1/roles/0", json!("user"), &[]),
        ("/items/1/own", json!(false), &[Class::Api]),
        ("/items/1", other_index, &[Class::Access, Class::Api]),
        ("/items/2/data", json!({"type": "null"}), &[Class::Tasks]),
        (
            price,
            json!({"type": "boolean"}),
            &[Class::Data, Class::Api],
        ),
        (
            price,
            json!({"type": "string", "pattern": r"^-?\d+(\.\d+)?$"}),
            &[],
        ),
    ] {
        let found = compatibility::deployment_breaks(&old, &shop(&[(pointer, value)]).unwrap());
        let classes: Vec<_> = found.iter().map(|one| one.class).collect();
        assert_eq!(classes, expected, "{found:?}");
        for one in found {
            assert_eq!(one.is_waived(true, &classes), one.class != Class::Grouping);
            assert_eq!(one.is_waived(false, &[Class::Api]), one.class == Class::Api);
        }
    }
}

#[test]
fn renaming_an_indexed_field_needs_a_migration() {
    let old = shop(&[]).unwrap();
    let index_break = |edits: &[(&str, Value)]| {
        let found = compatibility::deployment_breaks(&old, &shop(edits).unwrap());
        found.into_iter().find(|one| one.class == Class::Index)
    };
    let text = json!({"type": "string"});
    let step = json!({"kind": "migration", "name": "up", "converts": ["rows"], "versions": [1, 2]});
    let mut edits = [
        (
            "/items/0/data/properties",
            json!({"holder": text, "price": text, "tags": true, "parent": true}),
        ),
        ("/items/1/fields", json!(["holder"])),
        ("/state_version", json!(2)),
        ("/items/-", step),
    ];
    let found = index_break(&edits[..2]).unwrap();
    assert!(
        found.reason.contains("`holder` replaces `owner`"),
        "{found}"
    );
    assert!(!found.is_waived(false, &Class::WAIVABLE) && found.is_waived(true, &[]));
    assert_eq!(index_break(&edits[..3]), Some(found));
    assert_eq!(index_break(&edits), None);
    // Beside the old field, the new one is only an addition.
    edits[0].1["owner"] = text;
    assert_eq!(index_break(&edits[..2]), None);
}

#[test]
fn a_row_migration_covers_only_its_collection_and_direction() {
    let old = shop(&[]).unwrap();
    let with = |[up, down]: [&str; 2], required: &[&str]| {
        let step = |name, collection, versions| json!({"kind": "row_migration", "name": name, "collection": collection, "versions": versions});
        shop(&[
            ("/state_version", json!(2)),
            ("/items/0/data/required", json!(required)),
            ("/items/-", step("up", up, [1, 2])),
            ("/items/-", step("down", down, [2, 1])),
        ])
        .unwrap()
    };
    let complete = with(["rows", "rows"], &["price"]);
    assert_eq!(deployment_breaks(&old, &complete), [""; 0]);
    assert_eq!(rollback_breaks(&complete, &old), [""; 0]);
    let found = deployment_breaks(&old, &with(["other", "other"], &["price"]));
    assert!(found[0].contains("`rows` changes without a migration"));
    let found = rollback_breaks(&with(["rows", "other"], &[]), &old);
    assert_eq!(found, ["thing: row_migration `up` has no reverse"]);
}

#[test]
fn an_index_of_own_rows_admits_no_other_value_or_cursor() {
    let entity = &shop(&[]).unwrap().interface().entities[0];
    let plan = |edit: &dyn Fn(&mut Find)| {
        let mut find = Find {
            name: "mine".to_owned(),
            caller: Some(Uuid::nil()),
            roles: [Role::Anyone].into_iter().collect(),
            // A custom role that `shop` declares, and that the index `mine` requires.
            own_roles: vec!["clerk".to_owned()],
            ..Find::default()
        };
        find.range.limit = 1;
        edit(&mut find);
        match find.plan(entity) {
            Ok((_, _, bounds)) => Ok(bounds),
            Err(Outcome::Rejected { code, .. }) => Err(code),
            Err(other) => panic!("{other:?}"),
        }
    };
    let others = plan(&|find| find.caller = Some(Uuid::max())).unwrap();
    assert!(plan(&|_| {}).unwrap().end < others.start);
    let code = |edit: &dyn Fn(&mut Find)| plan(edit).unwrap_err();
    assert_eq!(code(&|find| find.own_roles.clear()), "forbidden");
    assert_eq!(code(&|find| find.caller = None), "forbidden");
    assert_eq!(
        code(&|find| find.range.equal.push(Json::null())),
        "forbidden"
    );
    assert_eq!(
        code(&|find| find.range.after = Some(cursor(&others.start))),
        "bad_request"
    );
    let listing = plan(&|find| (find.name, find.prefix) = ("all".to_owned(), "a:".to_owned()));
    assert_eq!(listing, Ok(b"a:".to_vec()..b"a:\xff".to_vec()));
}

#[test]
fn a_release_of_interface_1_keeps_its_bytes_in_snapshots() {
    let first = prepare(PARKING_2).unwrap().0;
    let entities = first.interface.entities.iter().map(|entity| {
        let items = entity
            .items
            .iter()
            .map(|one| (one.kind, &one.name, &one.roles, one.audience, one.versions));
        (&entity.name, entity.state_version, Vec::from_iter(items))
    });
    let interface = (&first.interface.name, Vec::from_iter(entities));
    let released = (
        &first.program,
        &first.digest,
        &first.manifest,
        interface,
        &first.webhooks,
    );
    assert!(codec::encode(&first).unwrap() == codec::encode(&released).unwrap());
    let second = Release {
        interface: shop(&[]).unwrap().interface(),
        services: [("pay".to_owned(), "https://pay.example".to_owned())].into(),
        ..first.clone()
    };
    let both = (first, second);
    assert!(both == codec::decode(&codec::encode(&both).unwrap()).unwrap());
}

#[test]
fn a_migration_of_the_state_covers_only_the_collections_that_it_names() {
    let old = shop(&[]).unwrap();
    let step = |name: &str, versions: [u32; 2], converts: &Value| json!({"kind": "migration", "name": name, "converts": converts, "versions": versions});
    let with = |up: &Value, down: &Value| {
        shop(&[
            ("/state_version", json!(2)),
            ("/items/0/data/required", json!(["price"])),
            ("/items/-", step("up", [1, 2], up)),
            ("/items/-", step("down", [2, 1], down)),
        ])
        .unwrap()
    };
    let (none, rows, older_sdk) = (json!([]), json!(["rows"]), Value::Null);
    assert!(deployment_breaks(&old, &with(&none, &none))[0].contains("`migration NAME on rows`"));
    assert_eq!(
        rollback_breaks(&with(&rows, &none), &old),
        ["thing: migration `up` has no reverse"]
    );
    for new in [with(&rows, &rows), with(&older_sdk, &older_sdk)] {
        assert_eq!(deployment_breaks(&old, &new), [""; 0]);
        assert_eq!(rollback_breaks(&new, &old), [""; 0]);
    }
}
