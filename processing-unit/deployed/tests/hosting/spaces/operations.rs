//! The rules of single operations, and their bad input.

use deployed_units::{Outcome, Role, Units};
use test_support::modules::COUNTER;

use super::*;
use crate::grid::encoded;

#[test]
fn patches_and_increments_keep_the_other_digits() {
    let mut grid = Grid::with_space("{}");
    for (before, edit, after) in [
        (
            r#"{"z":1.10,"a":{"b":1,"c":null}}"#,
            patch(r#"{"a":{"b":null,"d":[null]}}"#),
            r#"{"z":1.10,"a":{"c":null,"d":[null]}}"#,
        ),
        (
            r#"{"a":1,"x":"},\""}"#,
            patch(r#"{"\u0061":{"b":null},"y":null}"#),
            r#"{"a":{},"x":"},\""}"#,
        ),
        ("[1]", patch(r#"{"":{}}"#), r#"{"":{}}"#),
        ("{}", patch("null"), "null"),
        ("9007199254740993", increment(None, "2"), "9007199254740995"),
        ("0.10", increment(None, "-1"), "-0.90"),
        (r#"{"n":0.1}"#, increment(Some("n"), "0.2"), r#"{"n":0.3}"#),
        (
            r#"{"n":1}"#,
            increment(Some("a.\""), "5"),
            r#"{"n":1,"a":{"\"":5}}"#,
        ),
    ] {
        grid.put("k", before);
        grid.edit("k", edit).unwrap();
        assert_eq!(grid.get("k").unwrap().value.as_str(), after);
    }
    assert_eq!(
        grid.edit("new", increment(None, "7")).unwrap().number,
        Some(json("7"))
    );
}

#[test]
fn bad_input_changes_nothing() {
    let mut grid = Grid::with_space(
        r#"{"indexes":[["tag"]],"schema":{"properties":{"n":{"maximum":1},"tag":true}}}"#,
    );
    let half = "x".repeat(VALUE_BYTES_MAX / 2);
    let version = grid.put("k", &format!(r#"{{"n":1,"big":1e400,"text":"{half}"}}"#));
    for (edit, expected) in [
        (patch(&format!(r#"{{"more":"{half}"}}"#)), Code::TooLarge),
        (patch(r#"{"tag":[1]}"#), Code::InvalidValue),
        (write(r#"{"n":2}"#, None), Code::InvalidValue),
        (increment(Some("n"), "1"), Code::InvalidValue),
        (increment(Some("big"), "1e-400"), Code::InvalidValue),
        (increment(Some("text"), "1"), Code::InvalidValue),
        (increment(Some("text.n"), "1"), Code::InvalidValue),
        (increment(None, "1"), Code::InvalidValue),
        (increment(Some(&["a"; 33].join(".")), "1"), Code::BadRequest),
        (increment(Some("a"), r#""1""#), Code::BadRequest),
        (write("1", Some(u64::MAX)), Code::BadRequest),
        (
            Edit::Renew {
                version,
                lease_ms: u64::MAX,
            },
            Code::BadRequest,
        ),
        (Edit::Ack { version }, Code::LeaseLost),
        (Edit::Check, Code::BadRequest),
    ] {
        assert_eq!(
            code(grid.edit("k", edit.clone())),
            Some(expected),
            "{edit:?}"
        );
    }
    let touch = operation("k", patch("{}"));
    let source = Source::Filter {
        home: key("k").id,
        filter: Filter::default(),
    };
    for (action, expected) in [
        (Action::Batch(Vec::new()), Code::BadRequest),
        (
            Action::Batch(vec![touch.clone(), operation("k:2", Edit::Delete)]),
            Code::BadRequest,
        ),
        (Action::Batch(vec![touch; 40]), Code::TooLarge),
        (
            Action::Take(Take {
                source,
                lease_ms: None,
                will_retry: false,
                waiter: None,
                is_tentative: false,
            }),
            Code::BadRequest,
        ),
    ] {
        assert_eq!(code(grid.command_as(anyone(), action)), Some(expected));
    }
    assert_eq!(grid.get("k").unwrap().version, version);
}

#[test]
fn odd_keys_are_stored_and_listed() {
    let mut grid = Grid::with_space("{}");
    let longest = "é".repeat(64);
    let keys = [
        " ",
        "\"\\",
        "%2F",
        ".",
        "..",
        "a/b",
        "a:b",
        "{",
        "{g}",
        "{}x",
        &longest,
        "\u{10FFFF}",
    ];
    for key in keys {
        grid.put(key, "null");
    }
    grid.check();
    assert_eq!(grid.keys_where("{}").unwrap(), keys);
    assert_eq!(
        keys.iter()
            .filter_map(|key| spaces::group_of(key))
            .collect::<Vec<_>>(),
        ["g"]
    );
    for key in ["", "a\n", "\0", &format!("{longest}x")] {
        assert!(Key::new(SPACE, key).is_err());
    }
}

#[test]
fn a_filter_matches_one_type_and_needs_an_index() {
    let mut grid = Grid::with_space(r#"{"indexes":[["a","b"]]}"#);
    for value in ["null", "true", "-1", "1.0", "10", r#""5""#] {
        grid.put(value, &format!(r#"{{"a":{value}}}"#));
    }
    assert_eq!(
        grid.keys_where(r#"{"a":{"gte":1}}"#).unwrap(),
        ["1.0", "10"]
    );
    assert_eq!(grid.keys_where(r#"{"a":{"lt":1}}"#).unwrap(), ["-1"]);
    assert_eq!(grid.keys_where(r#"{"a":null}"#).unwrap(), ["null"]);
    assert!(
        grid.keys_where(r#"{"a":{"gt":5,"lt":0}}"#)
            .unwrap()
            .is_empty()
    );
    assert!(
        grid.keys_where(r#"{"a":{"gt":1},"b":1}"#)
            .unwrap_err()
            .message
            .contains("--index b,a")
    );
    for conditions in [
        r#"{"a":[1]}"#,
        r#"{"a":{"gt":1,"lt":"x"}}"#,
        r#"{"a":{"gt":1},"b":{"gt":1}}"#,
    ] {
        assert_eq!(code(grid.keys_where(conditions)), Some(Code::BadRequest));
    }
    for conditions in [
        "[]",
        r#"{"a":{}}"#,
        r#"{"a":{"ne":1}}"#,
        r#"{"a":{"gt":1,"gte":1}}"#,
        r#"{"a":1,"a":2}"#,
    ] {
        assert!(Filter::parse(None, None, Some(conditions)).is_err());
    }
}

#[test]
fn a_dead_takers_entry_returns_and_its_lease_is_fenced_off() {
    let mut grid = Grid::with_space("{}");
    grid.put("{g}z", "1");
    grid.put("{g}a", "2");
    let first = grid.take(in_group("{}"), Some(100)).unwrap();
    grid.run_for(100);
    assert!(
        matches!(grid.changes.last(), Some(units::Change::Space(change)) if change.is_available())
    );
    let second = grid.take(in_group("{}"), Some(100)).unwrap();
    assert_eq!(
        (second.key.as_str(), second.deliveries, grid.status().leased),
        ("{g}z", 2, 1)
    );
    let acks = [&first, &second, &second].map(|entry| {
        code(grid.edit(
            &entry.key,
            Edit::Ack {
                version: entry.version,
            },
        ))
    });
    assert_eq!(acks, [Some(Code::LeaseLost), None, Some(Code::LeaseLost)]);
}

#[test]
fn versions_rise_across_a_drop_and_a_restore() {
    let mut grid = Grid::with_space("{}");
    grid.now = grid_core::Timestamp::from_millis(7_000_000_000_000);
    let backup = encoded(&grid.views()[layout().partition_of(key("k").id).0 as usize]);
    let first = grid.put("k", "1");
    grid.change(SPACE, units::Action::Remove).unwrap();
    grid.run_for(0);
    grid.check();
    grid.define("{}");
    assert_eq!(grid.get("k"), None);
    let lost = grid.put("k", "2");
    grid.apply(key("k").id, |units, _| {
        *units = Units::default();
        for slot in &backup {
            units.restore_slot(slot).unwrap();
        }
    });
    grid.run_for(1);
    assert!([first, lost, grid.put("k", "3"), 1 << 53].is_sorted_by(|a, b| a < b));
}

#[test]
fn each_permission_admits_only_its_operations() {
    let mut grid = Grid::with_space("{}");
    let admitted = |grid: &mut Grid, role: &str| {
        let caller = || Caller {
            roles: [Role::Anyone, Role::User].into_iter().collect(),
            own_roles: vec![role.to_owned()],
            is_open: false,
        };
        let take = Take {
            source: in_group("{}"),
            lease_ms: None,
            will_retry: false,
            waiter: None,
            is_tentative: false,
        };
        [
            code(grid.read_as(caller(), false, Read::Entry(key("k").id))),
            code(grid.command_as(caller(), Action::One(operation("k", Edit::Delete)))),
            code(grid.command_as(caller(), Action::Take(take))),
            code(grid.command_as(
                caller(),
                Action::One(operation("k", Edit::Ack { version: 1 })),
            )),
        ]
        .map(|code| code != Some(Code::Forbidden))
    };
    assert_eq!(admitted(&mut grid, "reader"), [false; 4]);
    grid.define(r#"{"roles":{"read":["reader"],"write":["writer"],"take":["worker"]}}"#);
    assert_eq!(admitted(&mut grid, "reader"), [true, false, false, false]);
    assert_eq!(admitted(&mut grid, "writer"), [false, true, false, false]);
    assert_eq!(admitted(&mut grid, "worker"), [false, false, true, true]);
}

#[test]
fn spaces_and_units_share_only_names_and_record_pages() {
    let mut grid = Grid::with_space("{}");
    grid.deploy(COUNTER);
    assert!(
        grid.change("counter", deployment("counter", "{}"))
            .unwrap_err()
            .contains("is taken")
    );
    assert!(matches!(
        grid.command("jobs/entry/k", "write", 1.into()).outcome,
        Outcome::Unknown(_)
    ));

    let slot = grid_core::Slot::of(key("{g}").id);
    let mut names = (0..).map(|number| format!("counter/counter/{number}"));
    let neighbour = names
        .find(|name| grid_core::Slot::of(grid.address(name).key) == slot)
        .unwrap();
    grid.command(&neighbour, "add", serde_json::json!({"amount": 1}));
    for number in 0..8 {
        grid.put(&format!("{{g}}{number}"), "1");
    }
    grid.check();
    let records = grid.records();
    assert!(records.len() > 8 && records.is_sorted_by_key(|row| row.of.key));
    for (at, row) in records.iter().enumerate() {
        let rest = grid.run_query(&Query::Rows {
            after: (row.of.key, row.key.clone()),
        });
        assert_eq!(rest, Answer::Rows(records[at + 1..].to_vec()));
    }
}

#[test]
fn several_entries_are_read_in_the_order_of_the_request() {
    let mut grid = Grid::with_space("{}");
    grid.put("{g}a", "1");
    grid.put("{g}b", "2");
    let keys = ["{g}b", "{g}absent", "{g}a", "{g}b"];
    let read = Read::Entries(keys.map(|text| key(text).id).into());
    let expected = Found::Entries(keys.map(|text| grid.get(text)).into());
    assert_eq!(grid.read_as(anyone(), false, read), Ok(expected));
}
