//! Compares drafts and both forms of an entity with a plain map. Libraries of ordered maps have had bugs in reverse ranges, and
//! at the borders of their nodes.

use std::collections::BTreeMap;
use std::ops::{Bound, RangeBounds};

use grid_core::{Timestamp, codec};
use proptest::collection::vec;
use proptest::prelude::*;

use super::{Cell, CellRef, Draft, Entity, Timer, cell};
use crate::json::Json;
use crate::names::Address;

fn key() -> impl Strategy<Value = String> {
    (0..500_u32).prop_map(|number| format!("rows/{number}"))
}

fn bound() -> impl Strategy<Value = Bound<String>> {
    prop_oneof![
        key().prop_map(Bound::Included),
        key().prop_map(Bound::Excluded)
    ]
}

fn check_range(
    draft: &Draft,
    model: &BTreeMap<String, String>,
    range: &(Bound<String>, Bound<String>),
) {
    let rows = model.iter().filter(|(key, _)| range.contains(*key));
    let mut expected: Vec<_> = rows
        .map(|(key, value)| (key.as_str(), value.as_str()))
        .collect();
    let range = (
        range.0.as_ref().map(String::as_bytes),
        range.1.as_ref().map(String::as_bytes),
    );
    for reverse in [false, true] {
        let found = draft
            .cells(range, reverse)
            .flatten()
            .filter_map(CellRef::row);
        assert_eq!(
            found.map(|row| (row.key, row.value)).collect::<Vec<_>>(),
            expected
        );
        expected.reverse();
    }
}

fn check_encodings(entity: &Entity, address: &Address) {
    let (mut plain, mut cells) = (Vec::new(), Vec::new());
    entity.encode_plain(address.key, &mut plain).unwrap();
    entity.encode_cells(address.key, &mut cells).unwrap();
    for decoded in [Entity::decode_plain(&plain), Entity::decode_cells(&cells)] {
        let ((key, copy), rest) = decoded.unwrap();
        assert_eq!(
            (&copy.address(key), copy.totals()),
            (address, entity.totals())
        );
        assert!(rest.is_empty() && copy.cells(cell::ALL).eq(entity.cells(cell::ALL)));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(8))]

    #[test]
    fn an_entity_reads_like_a_plain_map_while_it_grows_and_shrinks(
        writes in vec((key(), proptest::option::weighted(0.8, 0..3_u8), (bound(), bound())), 600),
    ) {
        let address = Address::new("unit", "type", "id").unwrap();
        let mut draft = Draft::new(address.clone(), None, (1, 1), None);
        draft.write("", Some("0"));
        let mut model = BTreeMap::new();
        let deletions = writes.iter().map(|(key, _, range)| (key.clone(), None, range.clone()));
        for (step, (key, value, range)) in writes.iter().cloned().chain(deletions).enumerate() {
            let value = value.map(|number| number.to_string());
            draft.write(&key, value.as_deref());
            match value {
                Some(value) => model.insert(key, value),
                None => model.remove(&key),
            };
            check_range(&draft, &model, &range);
            assert_eq!(draft.count("rows"), model.len() as u64);
            if step % 10 == 9 {
                draft = draft.split().1;
            }
            if step % 300 == 9 {
                draft.check().unwrap();
                check_encodings(draft.base().unwrap(), &address);
            }
        }
        assert!(matches!(draft.base(), Some(Entity::Packed(_))));
    }
}

#[test]
fn cells_sort_by_their_whole_keys() {
    let mut keys = Vec::new();
    for length in [0, 1, 14, 15, 16, 17] {
        for end in ["", "\0", "\0\0", "\0a", "a", "é"] {
            keys.push("k".repeat(length) + end);
        }
    }
    for left in &keys {
        let probe = Cell::probe(left.as_bytes()).unwrap();
        for right in &keys {
            assert_eq!(probe.cmp(&Cell::row(right, (1, 1), "0")), left.cmp(right));
        }
    }
    assert!(Cell::probe("k".repeat(1 << 16).as_bytes()).is_none());
}

#[test]
fn a_counter_is_one_small_allocation() {
    let address = Address::new("counter", "counter", "c-9999999").unwrap();
    let mut draft = Draft::new(address, None, (1, 1), None);
    draft.write("", Some(r#"{"value":12345}"#));
    assert!(matches!(draft.finish().create(), Entity::Packed(bytes) if bytes.len() <= 64));
    assert_eq!(size_of::<Entity>(), 2 * size_of::<usize>());
}

#[test]
fn the_plain_encoding_is_that_of_older_builds() {
    let address = Address::new("unit", "type", "id").unwrap();
    let (id, at) = (
        |name: &str| (name.to_owned(), "k".to_owned()),
        Timestamp::from_millis(900),
    );
    let values = BTreeMap::from([("", "1"), ("c/k", "2")]);
    let timers = BTreeMap::from([
        (id("a"), (None, "3", 5_u32)),
        (id("ab"), (Some(at), "4", 6)),
    ]);
    let size: u64 = 4 * 64 + 1 + 4 + 3 + 4;
    let old = codec::encode(&(
        &address,
        3_u32,
        2_u32,
        values,
        timers,
        vec![(at, id("ab"))],
        size,
    ))
    .unwrap();
    let ((key, entity), _) = Entity::decode_plain(&old).unwrap();
    assert_eq!(
        (entity.totals().due, entity.totals().failed_timers),
        (Some(at), 1)
    );
    let Timer {
        input, allowance, ..
    } = entity.timer(&id("ab")).unwrap();
    assert_eq!((input, allowance), (Json::from_checked("4"), 6));
    let mut new = Vec::new();
    entity.encode_plain(key, &mut new).unwrap();
    assert!(entity.is_plain() && new == old);
}
