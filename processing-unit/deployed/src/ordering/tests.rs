//! Compares the encoding, the ranges and the merged pages with simple models.

use std::collections::BTreeSet;

use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
use crate::limits::{INDEX_FIELD_BYTES_MAX, PAGE_BYTES_MAX};
use crate::{Found, FoundRow, Json};

/// The derived order is the documented one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Scalar {
    Null,
    Boolean(bool),
    Thousandths(i128),
    Text(String),
}

impl Scalar {
    fn json(&self) -> Json {
        let text = match self {
            Self::Null => "null".to_owned(),
            Self::Boolean(value) => value.to_string(),
            Self::Thousandths(number) => format!("{number}e-3"),
            Self::Text(text) => json!(text).to_string(),
        };
        Json::parse(text.as_bytes(), 999).unwrap()
    }
}

fn scalars() -> impl Strategy<Value = Scalar> {
    prop_oneof![
        Just(Scalar::Null),
        any::<bool>().prop_map(Scalar::Boolean),
        any::<i128>().prop_map(Scalar::Thousandths),
        (-120..120_i128, 0..5_u32)
            .prop_map(|(digits, zeros)| Scalar::Thousandths(digits * 10_i128.pow(zeros))),
        r#"[a\x01"\\},é\x{10FFFF}]{0,2}"#.prop_map(Scalar::Text),
    ]
}

fn index(paths: &[&str], order: Order) -> Index {
    let fields = paths.iter().map(|path| Field {
        path: (*path).to_owned(),
        order,
    });
    Index {
        fields: fields.collect(),
        own: false,
    }
}

fn key(value: &Value, order: Order) -> Result<Vec<u8>, String> {
    let mut out = Vec::new();
    assert!(index(&["a"], order).encode(&json!({"a": value}).to_string(), &mut out)?);
    Ok(out)
}

proptest! {
    #[test]
    fn the_merged_pages_of_a_range_have_each_matching_row_once_and_in_order(
        values in vec(scalars(), 6),
        rows in vec((0..6_usize, 0..6_usize), 0..40),
        equal in option::of(0..6_usize),
        edges in [option::of((0..6_usize, any::<bool>())), option::of((0..6_usize, any::<bool>()))],
        reverse: bool,
        limit in 1..6_u32,
    ) {
        let rows: Vec<_> = rows.iter().map(|(a, b)| [&values[*a], &values[*b]]).collect();
        let edges = edges.map(|edge| edge.map(|(at, inclusive)| (&values[at], inclusive)));
        check_pages(&rows, equal.map(|at| &values[at]), edges, (reverse, limit));
    }

    #[test]
    fn no_text_makes_a_parser_panic(text in r"[-+0-9]{0,20}[-.eé][0-9]{0,2}-?[0-9]{0,2}T?[0-9:.é]{0,22}[-+Z]?[0-9:]{0,5}") {
        for order in [Order::Decimal, Order::Time] {
            if let Ok(key) = key(&json!(text), order) {
                prop_assert_eq!(scalar::length(&[&key[..], b"x"].concat()), key.len());
            }
        }
    }
}

fn check_pages(
    rows: &[[&Scalar; 2]],
    equal: Option<&Scalar>,
    edges: [Option<(&Scalar, bool)>; 2],
    (reverse, limit): (bool, u32),
) {
    let index = index(&["a", "in.b"], Order::Plain);
    let mut partitions: [BTreeSet<Vec<u8>>; 3] = Default::default();
    let mut expected = BTreeSet::new();
    for (id, row) in rows.iter().enumerate() {
        let [a, b] = row.map(|value| value.json().as_str().to_owned());
        let json = format!(r#"{{"x":[{{"a":{b}}}],"in":{{"a":{a},"b":{b}}},"\u0061":{a}}}"#);
        let mut entry = Vec::new();
        assert_eq!(index.encode(&json, &mut entry), Ok(true));
        push_owner(&mut entry, &id.to_string(), "key");
        partitions[id % 3].insert(entry);
        let next = row[usize::from(equal.is_some())];
        if equal.is_none_or(|value| value == row[0])
            && edges[0].is_none_or(|(low, inclusive)| low < next || (inclusive && low == next))
            && edges[1].is_none_or(|(high, inclusive)| next < high || (inclusive && next == high))
        {
            expected.insert((row, id.to_string()));
        }
    }
    let [lower, upper] = edges.map(|edge| {
        edge.map(|(value, inclusive)| Edge {
            value: value.json(),
            inclusive,
        })
    });
    let equal = equal.map(Scalar::json).into_iter().collect();
    let mut range = Range {
        equal,
        lower,
        upper,
        after: None,
        reverse,
        limit,
    };
    // Large rows end one partition's pages before the limit.
    let values = [
        Json::null(),
        Json::null(),
        Json::from_checked(&"1".repeat(PAGE_BYTES_MAX / 2)),
    ];
    let mut found = Vec::new();
    loop {
        let pages = partitions.iter().zip(&values).map(|(entries, value)| {
            let rows = entries
                .range(range.bounds(&index).unwrap())
                .map(|entry| FoundRow {
                    position: entry.clone(),
                    id: split_owner(index.split(entry).1).0.to_owned(),
                    key: None,
                    value: value.clone(),
                });
            match reverse {
                true => Found::collect(rows.rev(), limit),
                false => Found::collect(rows, limit),
            }
        });
        let page = Found::merge(pages, &range);
        assert!(page.rows.len() <= limit as usize);
        range.after = page.next();
        found.extend(page.rows.into_iter().map(|row| row.id));
        if range.after.is_none() {
            break;
        }
    }
    if reverse {
        found.reverse();
    }
    assert_eq!(
        found,
        Vec::from_iter(expected.into_iter().map(|(_, id)| id))
    );
}

#[test]
fn decimals_and_times_sort_by_value() {
    let decimals =
        "-10 -1.001 -1=-1.00 -0.0=0 0.05=5e-2 9.5=09.50 10=1E+1 9007199254740992 9007199254740993";
    let times = "-0001-12-31T00:00:00Z 1969-12-31T23:59:59.9Z 2000-02-29T23:30:00Z=2000-03-01T00:30:00+01:00[Europe/Paris] \
        2000-02-29T23:30:00.000000001Z 2100-02-28T23:00:00-01:00=2100-03-01T00:00:00.0Z +262142-12-31T23:59:59Z";
    for (ascending, order) in [(decimals, Order::Decimal), (times, Order::Time)] {
        let mut last = key(&Value::Null, order).unwrap();
        for texts in ascending.split(' ') {
            let mut keys = texts
                .split('=')
                .map(|text| key(&json!(text), order).unwrap());
            let first = keys.next().unwrap();
            assert!(last < first && keys.all(|other| other == first), "{texts}");
            last = first;
        }
    }
    assert_eq!(
        time::unix_nanos("2001-09-09T01:46:40Z"),
        Some(10_i128.pow(18))
    );
    assert_eq!(time::unix_nanos("2100-02-29T00:00:00Z"), None);
}

#[test]
fn the_encoding_never_changes() {
    let values = [
        json!(null),
        json!(true),
        json!(-123),
        json!(0),
        json!(123),
        json!("a"),
    ];
    let keys = values.map(|value| cursor(&key(&value, Order::Plain).unwrap()));
    assert_eq!(keys.join(" "), "01 03 047ffcf2e0ff 05 0680030d1f00 086100");
}

#[test]
fn a_missing_field_skips_the_row_and_an_unfit_one_is_named() {
    let (index, mut out) = (index(&["a", "b.c"], Order::Plain), Vec::new());
    for row in ["7", "{}", r#"{"a":1,"b":null}"#, r#"{"a":[],"b":{},"c":1}"#] {
        assert_eq!(index.encode(row, &mut out), Ok(false), "{row}");
    }
    for value in [json!([1]), json!("x".repeat(INDEX_FIELD_BYTES_MAX + 1))] {
        let row = json!({"a": 1, "b": {"c": value}}).to_string();
        assert!(index.encode(&row, &mut out).unwrap_err().contains("`b.c`"));
    }
    assert!(out.is_empty());
}
