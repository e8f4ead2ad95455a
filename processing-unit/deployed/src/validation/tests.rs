//! Each keyword with values on both sides of it, the limits of a check, and the definitions of spaces.

use grid_core::codec;
use serde_json::{Value, json};

use crate::compatibility::{Class, check_value, deployment_breaks};
use crate::spaces::{Definition, Permission};
use crate::{Json, Release, Role, Roles};

/// Each line has a schema, then values that fit, then values that do not.
const CASES: &str = r##"
{"type":"integer"} ; 1 1.0 1e30 ; 1.5 "1" null
{"minimum":-1.5,"exclusiveMaximum":9007199254740993} ; -1.50 9007199254740992.9 "x" ; -1.51 -10 9007199254740993
{"multipleOf":0.01} ; 136.67 -4.02 0 1e300 ; 0.001
{"enum":[1,"é",{"a":1,"b":[]}]} ; 1.00 "\u00e9" {"b":[],"a":1} ; true "1" {"a":1}
{"minLength":2,"maxLength":2} ; "😀😀" [] ; "😀" "abc"
{"uniqueItems":true} ; [1,"1",[1],[[],1],[[1]]] ; [1,1.0] [{"a":1,"b":2},{"b":2,"a":1}]
{"prefixItems":[{"type":"string"}],"items":{"type":"null"}} ; [] ["a",null] ; [null] ["a","b"]
{"items":[true],"additionalItems":false,"contains":{"const":1}} ; [1] ; [] [1,1]
{"properties":{"a":{"const":1}},"required":["a"]} ; {"a":1,"b":2} ; {} {"a":2}
{"patternProperties":{"^x":{"const":1}},"additionalProperties":false} ; {"xy":1} ; {"x":2} {"y":1}
{"allOf":[{"properties":{"a":true}}],"additionalProperties":false} ; {} ; {"a":1}
{"allOf":[{"properties":{"a":true}}],"unevaluatedProperties":false} ; {"a":1} ; {"b":1}
{"propertyNames":{"maxLength":1},"dependentRequired":{"a":["b"]}} ; {"b":1} {"a":1,"b":1} ; {"a":1} {"cc":1}
{"oneOf":[{"minimum":2},{"maximum":3}],"not":{"const":9}} ; 1 4 ; 2 9
{"if":{"type":"array"},"then":{"minItems":1},"else":{"const":0}} ; [1] 0 ; [] 1
{"type":"array","items":{"$ref":"#"}} ; [[],[[]]] ; [[1]]
{"pattern":"^(?!\\.)[\\w-.]{2,3}(a|bc)*$"} ; "a-" "a.abca" ; ".a" "a" "aaab" "aa\n" "éé"
{"pattern":"\\b[^a-y\\d]+?\\u0021"} ; "a-zz!a" ; "azz!" "1!"
{"format":"date-time"} ; "2028-02-29T23:59:59.5+01:00" ; "2100-02-29T00:00:00Z" "2028-01-01T00:00:00"
{"format":"email"} ; "jörg+a@example.org" ; "a" "a..b@example.org"
{"format":"ipv6"} ; "::" "1:2:3:4:5:6::8" "1:2:3:4:5::1.2.3.4" ; "1::2::3" "1:2:3:4:5:6:7::8" "::1.2.3.256"
{"format":"uint8"} ; 0 255 ; -1 256"##;

fn parsed(text: &str) -> Json {
    Json::parse(text.as_bytes(), usize::MAX).unwrap()
}

fn definition(json: Value) -> Definition {
    serde_json::from_value(json).unwrap()
}

fn check(schema: &Value, value: &str) -> Result<u64, String> {
    let (release, _) = definition(json!({"schema": schema}))
        .prepare("jobs")
        .unwrap();
    let (result, fuel) = release.space.unwrap().check(parsed(value).as_str());
    result.map(|()| fuel)
}

#[test]
fn each_keyword_accepts_and_rejects_the_right_values() {
    for line in CASES.lines().skip(1) {
        let parts: Vec<_> = line.split(" ; ").collect();
        let schema = serde_json::from_str(parts[0]).unwrap();
        for (values, fits) in [(parts[1], true), (parts[2], false)] {
            for value in values.split(' ') {
                assert_eq!(check(&schema, value).is_ok(), fits, "{value} in {schema}");
            }
        }
    }
}

#[test]
fn the_closest_alternative_supplies_the_message() {
    let variant = |tag: &str| json!({"properties": {"kind": {"const": tag}, tag: {"items": {"maximum": 1}}}, "required": [tag]});
    let schema = json!({"oneOf": [{"type": "null"}, variant("a"), variant("b"), variant("c")]});
    let message = |value| check(&schema, value).unwrap_err();
    assert_eq!(message(r#"{"kind":"b"}"#), "`b` is missing");
    assert_eq!(
        message(r#"{"kind":"b","b":[0,7]}"#),
        "`b[1]` is out of range: it must be at most 1"
    );
    // Only a unit would lose the field of another variant.
    let mixed = r#"{"kind":"b","b":[],"c":[]}"#;
    assert!(check(&schema, mixed).is_ok());
    assert_eq!(
        check_value(&schema, &parsed(mixed)).unwrap_err(),
        "`c` is unknown to the unit"
    );
}

#[test]
fn the_largest_values_are_checked_and_endless_checks_are_cut_off() {
    let (text, list) = (
        json!("a".repeat(65_000)).to_string(),
        json!(vec![1; 32_000]).to_string(),
    );
    let numbers =
        json!({"items": {"anyOf": [{"type": "null"}, {"type": "integer", "minimum": 0}]}});
    assert!(check(&numbers, &list).is_ok());
    assert!(check(&json!({"pattern": "^([A-Za-z0-9+/]{4})*$"}), &text).is_ok());
    assert!(
        check(&json!({"pattern": "^(a+)+b"}), &text)
            .unwrap_err()
            .contains("does not match")
    );
    let twice = json!({"items": {"allOf": [{"$ref": "#"}, {"$ref": "#"}]}});
    let nested = "[".repeat(32) + &"]".repeat(32);
    for (schema, value) in [
        (twice, &nested),
        (json!({"items": {"$ref": "#/items"}}), &nested),
        (json!({"not": {"pattern": "(?=a*b)"}}), &text),
    ] {
        assert!(
            check(&schema, value)
                .unwrap_err()
                .contains("takes too long"),
            "{schema}"
        );
    }
}

/// Replicas of different builds must agree on the price.
#[test]
fn the_fuel_of_a_check_is_fixed() {
    let schema = json!({"properties": {"a": {"format": "date"}, "b": {"items": {"enum": [1]}}}, "required": ["a"]});
    assert_eq!(check(&schema, r#"{"a":"2030-01-31","b":[1,1]}"#), Ok(881));
}

#[test]
fn a_definition_that_would_not_be_enforced_is_refused_by_name() {
    let field = |schema: Value| json!({"schema": {"properties": {"a": schema}}});
    for (json, reason) in [
        (
            field(json!({"maxlength": 1})),
            "`#/properties/a`: the keyword `maxlength`",
        ),
        (field(json!("string")), "write an object"),
        (field(json!({"type": "int"})), "cannot be `int`"),
        (
            field(json!({"required": true})),
            "`required` must be a list",
        ),
        (
            field(json!({"format": "phone"})),
            "\"phone\" is not supported",
        ),
        (field(json!({"pattern": "\\p{L}"})), "uses `\\p`"),
        (field(json!({"pattern": "(a"})), "ends within"),
        (field(json!({"multipleOf": 0})), "above 0"),
        (field(json!({"$ref": "other.json"})), "`other.json`"),
        (json!({"schema": {"$ref": "#"}}), "without end"),
        (
            json!({"schema": {"x-personal": true}, "export": true}),
            "personal data",
        ),
        (
            json!({"schema": {"properties": {}}, "indexes": [["b"]]}),
            "field `b`",
        ),
        (json!({"indexes": [["a"], ["a"]]}), "twice"),
        (json!({"indexes": [["$.a"]]}), "invalid field"),
        (json!({"indexes": [[]]}), "1 to 4 fields"),
        (json!({"ttl_ms": 0}), "lifetime"),
        (json!({"roles": {"read": ["jobs:user"]}}), "built in"),
        (
            json!({"roles": {"read": ["other:worker"]}}),
            "not a valid name",
        ),
    ] {
        let error = definition(json).prepare("jobs").unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn a_stored_release_admits_only_the_named_roles() {
    let stored = |json| {
        let (release, _) = definition(json).prepare("jobs").unwrap();
        let decoded: Release = codec::decode(&codec::encode(&release).unwrap()).unwrap();
        assert_eq!(decoded, release);
        decoded.space.unwrap()
    };
    let user = Roles::from_iter([Role::Anyone, Role::User]);
    let open = stored(json!({}));
    assert_eq!(open.admit(Permission::Write, user, &[], false), Ok(()));
    assert!(
        open.admit(Permission::Read, user, &[], true)
            .unwrap_err()
            .contains("closed")
    );
    let space = stored(
        json!({"roles": {"read": ["user"], "take": ["jobs:worker"]}, "schema": {"maximum": 1e40}}),
    );
    let all = [Permission::Read, Permission::Write, Permission::Take];
    let admitted =
        |roles, own: &[String]| all.map(|one| space.admit(one, roles, own, false).is_ok());
    assert_eq!(admitted(user, &[]), [true, false, false]);
    assert_eq!(admitted(user, &["worker".to_owned()]), [true, false, true]);
    assert_eq!(admitted(Roles::from_iter([Role::Admin]), &[]), [true; 3]);
}

#[test]
fn altering_a_space_reports_what_it_puts_at_risk() {
    let old = json!({"indexes": [["a"]], "schema": {"required": ["a"]}, "roles": {"read": ["user"]}, "export": true});
    let manifest = |json| definition(json).prepare("jobs").unwrap().1;
    for (field, value, class) in [
        ("ttl_ms", json!(5), None),
        ("indexes", json!([["b"], ["a"]]), None),
        ("indexes", json!([]), Some(Class::Api)),
        ("schema", json!(null), None),
        ("schema", json!({"required": ["a"], "title": "Job"}), None),
        ("schema", json!({"required": ["b"]}), Some(Class::Data)),
        ("roles", json!({"read": ["anyone"]}), None),
        ("roles", json!({"read": ["worker"]}), Some(Class::Access)),
        ("roles", json!({}), Some(Class::Access)),
        ("export", json!(false), Some(Class::Access)),
    ] {
        let mut new = old.clone();
        new[field] = value;
        let found = deployment_breaks(&manifest(old.clone()), &manifest(new.clone()));
        assert!(
            found.iter().map(|one| one.class).eq(class),
            "{new}: {found:?}"
        );
    }
    let first_roles = manifest(json!({"roles": {"read": ["user"]}}));
    assert_eq!(deployment_breaks(&manifest(json!({})), &first_roles), []);
}

/// As [`CASES`], for the revised formats.
const REVISED_CASES: &str = r#"
{"format":"uuid4"} ; "4dac0c2b-44f6-4e58-b1d5-834a2085f74d" ; "4dac0c2b-44f6-1e58-b1d5-834a2085f74d"
{"format":"date-time"} ; "2027-01-03T00:23:12.229916" "1998-12-31T15:59:60.1-08:00" ; "2027-01-03" "1998-12-31T23:58:60Z"
{"format":"time"} ; "01:02:00" "01:29:60+01:30" ; "23:59:60+01:00"
{"format":"duration"} ; "-P1Y34DT23H59M56.5S" "PT1,5S" ; "P"
{"format":"email"} ; "jörg@example.org" "\"a..b\"@[127.0.0.1]" ; "a@b=c.org"
{"format":"uri"} ; "http://[::1]:80/ü?q={a}|b" "urn:a:b" ; "http://a:b/" "http://a/%zz" "/a"
{"format":"ipvanynetwork"} ; "::/0" "10.0.0.0/8" ; "10.0.0.0/33"
{"format":"starts_with","pattern":"^a.*"} ; "ab" ; "b"
{"format":"emoji","pattern":"^(\\p{Extended_Pictographic}|\\p{Emoji_Component})+$"} ; "👍🏽" "🇩🇪" ; "a👍"
{"pattern":"^[\\p{Regional_Indicator}\\u20E3]+$"} ; "🇩🇪" ; "1"
{"format":"file-path","contentSchema":{},"type":"string"} ; "/" ; 1"#;

fn revised(json: Value) -> Definition {
    Definition {
        has_revised_formats: true,
        ..definition(json)
    }
}

#[test]
fn revised_formats_accept_what_pydantic_and_zod_write() {
    for line in REVISED_CASES.lines().skip(1) {
        let parts: Vec<_> = line.split(" ; ").collect();
        let schema: Value = serde_json::from_str(parts[0]).unwrap();
        let (release, _) = revised(json!({"schema": schema})).prepare("jobs").unwrap();
        let space = release.space.unwrap();
        for (values, fits) in [(parts[1], true), (parts[2], false)] {
            for value in values.split(' ') {
                assert_eq!(space.check(value).0.is_ok(), fits, "{value} in {schema}");
            }
        }
    }
}

#[test]
fn a_time_without_an_offset_is_indexed_as_utc() {
    let schema = json!({"properties": {"at": {"type": "string", "format": "date-time"}}});
    let (release, _) = revised(json!({"schema": schema, "indexes": [["at"]]}))
        .prepare("jobs")
        .unwrap();
    let decoded: Release = codec::decode(&codec::encode(&release).unwrap()).unwrap();
    assert_eq!(decoded, release);
    let space = decoded.space.unwrap();
    let (_, _, index) = space.entity.indexes().next().unwrap();
    let [naive, aware] = ["2030-01-31T18:00:00", "2030-01-31T19:00:00+01:00"].map(|at| {
        let mut key = Vec::new();
        assert_eq!(
            index.encode(&json!({"at": at}).to_string(), &mut key),
            Ok(true)
        );
        key
    });
    assert_eq!(naive, aware);
}

#[test]
fn a_pydantic_decimal_sorts_by_value_unless_its_schema_is_older() {
    let price = json!({"anyOf": [{"type": "number"}, {"type": "string"}, {"type": "null"}]});
    let settings = json!({"schema": {"properties": {"price": price}}, "indexes": [["price"]]});
    let keys = |definition: Definition| {
        let space = definition.prepare("jobs").unwrap().0.space.unwrap();
        let (_, _, index) = space.entity.indexes().next().unwrap();
        [json!("9.5"), json!(10), json!("10.00"), json!("NaN")].map(|price| {
            let (row, mut key) = (json!({"price": price}).to_string(), Vec::new());
            assert_eq!(index.encode(&row, &mut key), Ok(true));
            key
        })
    };
    let [less, number, string, text] = keys(revised(settings.clone()));
    assert!(less < number && number == string && string < text);
    let [less, number, string, _] = keys(definition(settings));
    assert!(number < string && string < less);
}
