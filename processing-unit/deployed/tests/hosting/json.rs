//! JSON from modules is stored in a form that PostgreSQL returns unchanged. The binary form changes no value on its way.

use std::collections::BTreeMap;
use std::fmt::Debug;

use deployed_units::Json;
use proptest::prelude::*;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use spacegrid_sdk::codec;

fn parse(text: &str) -> Result<String, String> {
    Json::parse(text.as_bytes(), 1_000).map(|json| json.as_str().to_owned())
}

#[test]
fn blanks_and_exponents_are_written_out() {
    for (text, expected) in [
        (
            " { \"a\" : [ 1 , true, null, \"\\u00e9\\\"\" ] } ",
            r#"{"a":[1,true,null,"\u00e9\""]}"#,
        ),
        (
            "[1e3,1.50E+1,1.5e-3,12.5e-1,0.05e1,0e5,1.0e0]",
            "[1000,15.0,0.0015,1.25,0.5,0,1.0]",
        ),
        (
            "[-0,-0.0,-0.1,-1e-2,18446744073709551616]",
            "[0,0.0,-0.1,-0.01,18446744073709551616]",
        ),
    ] {
        assert_eq!(parse(text).as_deref(), Ok(expected));
    }
}

#[test]
fn values_that_sql_would_change_or_refuse_are_errors() {
    for (text, reason) in [
        (r#"{"a":1,"\u0061":2}"#, "twice"),
        (r#""\u0000""#, "NUL"),
        (r#""\ud800""#, "not valid"),
        ("1e999", "range"),
        ("1e99999999999", "range"),
        ("[1e400,1e400,1e400]", "longer than"),
        (&"[".repeat(33), "nested"),
    ] {
        assert!(parse(text).unwrap_err().contains(reason), "{text}");
    }
}

#[test]
fn the_error_of_an_entry_names_the_cause_of_its_size() {
    for (text, cause) in [
        ("[1e400,1e400,1e400]", "without exponents"),
        (&"1".repeat(801), "more than 800 digits"),
    ] {
        let error = Json::parse_value(text.as_bytes(), 1_000).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }
}

proptest! {
    #[test]
    fn the_scanner_agrees_with_serde_json(text in r#"([\[\]{},:" \\.e0-9-]|"[a-cé]"|true|null){0,9}"#) {
        let expected = serde_json::from_str::<Value>(&text);
        prop_assert_eq!(read::<Value>(&text).ok(), expected.as_ref().ok().cloned());
        match parse(&text) {
            Ok(_) => prop_assert!(expected.is_ok() || expected.is_err_and(|error| error.to_string().contains("range"))),
            Err(reason) => prop_assert!(expected.is_err() || !reason.contains("not valid")),
        }
    }

    #[test]
    fn a_number_keeps_its_value(number in prop::num::f64::NORMAL | prop::num::f64::SUBNORMAL) {
        let plain = parse(&format!("{number:e}")).unwrap();
        prop_assert!(!plain.contains('e'));
        prop_assert_eq!(plain.parse::<f64>().unwrap(), number);
    }
}

/// Encodes a value as the SDK does, and decodes it as the grid does.
fn write<T: Serialize>(value: &T) -> Result<Json, String> {
    Json::from_binary(
        &codec::to_binary(value).map_err(|error| error.to_string())?,
        60_000,
    )
}

/// Encodes JSON as the grid does, and decodes it as the SDK does.
fn read<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    codec::from_binary(&Json::to_binary(text)?).map_err(|error| error.to_string())
}

#[track_caller]
fn assert_reads_like_serde_json<T: DeserializeOwned + PartialEq + Debug>(text: &str) {
    assert_eq!(
        read::<T>(text).ok(),
        serde_json::from_str(text).ok(),
        "{text}"
    );
}

#[track_caller]
fn assert_round_trips_like_serde_json<T: Serialize + DeserializeOwned + PartialEq + Debug>(
    value: &T,
) {
    let text = serde_json::to_string_pretty(value).unwrap();
    let stored = write(value);
    assert_eq!(stored, Json::parse(text.as_bytes(), 60_000));
    assert_reads_like_serde_json::<T>(&text);
    if let Ok(stored) = stored {
        assert_reads_like_serde_json::<T>(stored.as_str());
        let echoed = Json::from_binary(&Json::to_binary(stored.as_str()).unwrap(), 60_000);
        assert_eq!(echoed, Ok(stored));
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Side {
    Left,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Id(i128);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Marker;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Seat {
    row: u8,
    #[serde(default, alias = "b", skip_serializing_if = "Option::is_none")]
    price: Option<f32>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type")]
enum Internal {
    Seat(Seat),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", content = "content")]
enum Adjacent {
    Pair(i8, char),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
enum Untagged {
    Whole(i64),
    Float(f64),
    Seat(Seat),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Shape {
    Unit,
    Scalars((u64, i64, u128, f64, f32, bool, Option<String>, ())),
    Bytes(serde_bytes::ByteBuf, Marker),
    Keys(BTreeMap<Id, BTreeMap<bool, BySide>>),
    Tagged(Internal, Adjacent, [Untagged; 3]),
    List {
        items: Vec<Shape>,
    },
    Flat {
        id: u32,
        #[serde(flatten)]
        rest: BTreeMap<String, Shape>,
    },
}

type BySide = BTreeMap<Side, BTreeMap<u16, ()>>;

fn shape() -> impl Strategy<Value = Shape> {
    let leaf = prop_oneof![
        Just(Shape::Unit),
        any::<(u64, i64, u128, f64, f32, bool, Option<String>, ())>().prop_map(Shape::Scalars),
        any::<[u8; 3]>().prop_map(|bytes| Shape::Bytes(bytes.to_vec().into(), Marker)),
        any::<(i128, bool, u16)>().prop_map(|(id, flag, number)| {
            let inner = [(Side::Left, [(number, ())].into())].into();
            Shape::Keys([(Id(id), [(flag, inner)].into())].into())
        }),
        any::<(u8, Option<f32>, i8, char, f64)>().prop_map(|(row, price, small, letter, float)| {
            let seat = Seat { row, price };
            let untagged = [
                Untagged::Whole(small.into()),
                Untagged::Float(float),
                Untagged::Seat(seat.clone()),
            ];
            Shape::Tagged(
                Internal::Seat(seat),
                Adjacent::Pair(small, letter),
                untagged,
            )
        }),
    ];
    leaf.prop_recursive(3, 12, 3, |inner| {
        let list =
            prop::collection::vec(inner.clone(), 0..3).prop_map(|items| Shape::List { items });
        let map = prop::collection::btree_map(r#"id|[\x01-\x1f"\\aé]{0,3}"#, inner, 0..3);
        prop_oneof![list, map.prop_map(|rest| Shape::Flat { id: 1, rest })]
    })
}

proptest! {
    #[test]
    fn every_serde_shape_crosses_as_with_serde_json(shape in shape()) {
        assert_round_trips_like_serde_json(&shape);
    }

    /// These include whole numbers, and those half way between two shortest texts.
    #[test]
    fn floats_get_the_digits_of_serde_json(digits: i64, shift in 0..24) {
        let double = digits as f64 / f64::from(1 << shift);
        assert_round_trips_like_serde_json(&(double, double as f32, (double / 4_294_967_296.0) as f32));
    }

    #[test]
    fn a_damaged_binary_value_is_refused_or_gives_normal_json(shape in shape(), at: prop::sample::Index, byte in 0..16_u8) {
        let mut bytes = codec::to_binary(&shape).unwrap();
        *at.get_mut(&mut bytes) = byte;
        if let Ok(json) = Json::from_binary(&bytes, 60_000) {
            prop_assert_eq!(Json::parse(json.as_str().as_bytes(), 60_000), Ok(json));
        }
    }
}

#[test]
fn each_type_accepts_the_input_that_serde_json_accepts() {
    let texts = r#"null true 0 -0 -1 256 1.0 1. 1e2 1e39 1e999 7.038531e-26 18446744073709551616 -9223372036854775809 "1" "Unit"
        "List" "\ud83d\ude00" [] [1] [1,] [1,2] [1,2,3] {} {"Unit":null} {"Unit":1} {"Unit":null,"a":1} {"List":[[]]} {"row":1,"b":2}
        {"row":1,"row":2} {"row":1,"x":[{}]} {"1":1} {"01":1} {"+1":1} {"-1":1} {"300":1} {"true":1}"#;
    macro_rules! check {
        ($($Type:ty),*) => { $(texts.split_whitespace().for_each(assert_reads_like_serde_json::<$Type>);)* };
    }
    check! { (), bool, u8, i64, u128, i128, f32, f64, char, Option<String>, (u8, u8), serde_bytes::ByteBuf }
    check! { Marker, Seat, Shape, Untagged, Value, BTreeMap<i8, u8>, BTreeMap<bool, u8> }

    let exact = r#"{"a":[1.10,123456789012345678901234567890,"\n",null]}"#;
    assert_eq!(
        write(&read::<Box<RawValue>>(exact).unwrap())
            .unwrap()
            .as_str(),
        exact
    );
}

#[test]
fn an_error_names_the_field_or_the_limit() {
    let wrong = read::<BTreeMap<String, Vec<Seat>>>(r#"{"seats":[{"row":1},{"row":"A"}]}"#);
    assert_eq!(
        wrong.unwrap_err(),
        "invalid type: string \"A\", expected u8 at `seats[1].row`"
    );
    let price = Some(f32::NAN);
    let deep = (0..33).fold(Value::Null, |inner, _| vec![inner].into());
    for (written, reason) in [
        (
            write(&[Seat { row: 1, price }]),
            "division by zero at `[0].price`",
        ),
        (
            write(&BTreeMap::from([((1, 2), 3)])),
            "key must be a string",
        ),
        (write(&"\0"), "NUL"),
        (write(&deep), "nested"),
        (write(&vec![1e300; 200]), "longer than 60000 bytes"),
    ] {
        assert!(written.unwrap_err().contains(reason), "{reason}");
    }
}
