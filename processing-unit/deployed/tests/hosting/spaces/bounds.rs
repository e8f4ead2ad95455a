//! Work on many entries goes in slices, and a full space can be drained.

use deployed_units::Limits;

use super::*;

const MANY: u64 = 3_000;
/// The change events of one background step.
const SLICE_CHANGES_MAX: usize = 100;

fn filled(definition: &str) -> Grid {
    let mut grid = Grid::with_space(definition);
    for number in 0..MANY {
        grid.put(&number.to_string(), &format!(r#"{{"a":{}}}"#, number % 100));
    }
    grid
}

#[test]
fn entries_that_expire_together_vanish_at_once_and_are_removed_in_slices() {
    let mut grid = filled(r#"{"ttl_ms":1000}"#);
    grid.edit("survivor", write("1", Some(0))).unwrap();
    grid.run_for(999);
    assert!(grid.get("999").is_some());
    grid.run_for(1);
    assert!(grid.status().entities > MANY / 3);
    grid.check();
    assert_eq!(grid.get("999"), None);
    assert_eq!(grid.keys_where("{}").unwrap(), ["survivor"]);
    let source = Source::Filter {
        home: key("survivor").id,
        filter: Filter::default(),
    };
    assert_eq!(
        grid.take(source.clone(), Some(5_000)).unwrap().key,
        "survivor"
    );
    assert_eq!(grid.take(source, Some(5_000)), None);
    assert!(!grid.edit("999", write("1", None)).unwrap().existed);
    grid.run_for(400);
    assert_eq!(grid.status().entities, 2);
    assert!(grid.step_changes_max <= SLICE_CHANGES_MAX);
}

#[test]
fn a_backlog_is_paced_and_new_entries_replace_expired_ones() {
    let mut grid = filled(r#"{"ttl_ms":1000}"#);
    grid.run_for(1_050);
    let left = grid.status().entities;
    assert!((MANY / 2..MANY).contains(&left), "{left}");
    for number in 0..100 {
        grid.put(&format!("new{number}"), "1");
    }
    assert_eq!(grid.status().entities, left);
    grid.check();
    grid.run_for(400);
    assert_eq!(grid.status().entities, 100);
}

#[test]
fn an_index_is_filled_and_removed_beside_writes_and_then_the_space_is_dropped() {
    const INDEXED: &str = r#"{"indexes":[["a"]]}"#;
    let mut grid = filled("{}");
    grid.put("list", r#"{"a":[]}"#);
    let bytes = grid.status().bytes;
    grid.is_memory_full = true;
    grid.define(INDEXED);
    grid.run_for(999);
    assert_eq!(grid.status().bytes, bytes);
    grid.is_memory_full = false;
    grid.run_for(1);
    assert_eq!(code(grid.keys_where(r#"{"a":-1}"#)), Some(Code::Busy));
    for key in ["10", "999"] {
        grid.put(key, r#"{"a":-1}"#);
    }
    grid.check();
    grid.run_for(400);

    // An operator removes the index by mistake, and adds it again while it is half empty.
    grid.define("{}");
    grid.run_for(0);
    assert_eq!(code(grid.keys_where(r#"{"a":-1}"#)), Some(Code::NoIndex));
    grid.define(INDEXED);
    grid.run_for(400);
    assert_eq!(grid.keys_where(r#"{"a":-1}"#).unwrap(), ["10", "999"]);
    let index = grid.status().indexes["entry/a"];
    assert_eq!((index.entries, index.unfilled, index.skipped), (MANY, 0, 1));
    grid.define("{}");
    grid.run_for(400);
    assert_eq!(grid.status().bytes, bytes);

    grid.change(SPACE, units::Action::Remove).unwrap();
    assert_eq!(code(grid.edit("k", Edit::Delete)), Some(Code::UnknownSpace));
    assert_eq!(grid.status().deleting, MANY + 1);
    grid.changes.clear();
    grid.run_for(400);
    grid.check();
    assert!(grid.describe(SPACE).is_none() && grid.records().is_empty());
    let removals = grid
        .changes
        .iter()
        .filter(|change| matches!(change, units::Change::Space(_)));
    assert_eq!(removals.count() as u64, MANY + 1);
    assert!(grid.step_changes_max <= SLICE_CHANGES_MAX);
}

#[test]
fn a_full_space_refuses_growth_and_can_be_drained() {
    for expected in [Code::MemoryFull, Code::SpaceFull] {
        let mut grid = Grid::with_space("{}");
        for number in 0..10 {
            grid.put(&format!("{{g}}{number}"), "10");
        }
        let limits = Limits {
            unit_bytes: (expected == Code::SpaceFull).then_some(1_024),
            ..Limits::default()
        };
        grid.change(SPACE, units::Action::Limit(limits)).unwrap();
        grid.is_memory_full = expected == Code::MemoryFull;
        for key in ["{g}0", "{g}new"] {
            assert_eq!(code(grid.edit(key, write("100", None))), Some(expected));
        }
        grid.put("{g}0", "11");
        while let Some(Entry { key, version, .. }) = grid.take(in_group("{}"), Some(10)) {
            grid.edit(&key, Edit::Ack { version }).unwrap();
        }
        assert_eq!(grid.status().bytes, 0);
    }
}

#[test]
fn only_long_commands_use_the_default_share() {
    let mut grid = Grid::with_space("{}");
    let large = write(&format!("{:?}", "x".repeat(VALUE_BYTES_MAX - 2)), None);
    for _ in 0..1_500 {
        grid.edit("k", large.clone()).unwrap();
        grid.changes.clear();
    }
    let same = Edit::Patch {
        patch: grid.get("k").unwrap().value,
        ttl_ms: None,
    };
    let long = Action::Batch(vec![operation("k", same); 10]);
    assert_eq!(
        (0..20).find_map(|_| code(grid.command_as(anyone(), long.clone()))),
        Some(Code::Busy)
    );
    grid.run_for(400);
    grid.command_as(anyone(), long).unwrap();
}
