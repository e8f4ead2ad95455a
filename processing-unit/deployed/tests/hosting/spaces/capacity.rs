//! Eviction, the owners' shares, and the limit of a scan.

use deployed_units::{Limits, OWNER};

use super::*;

/// About ten entries of [`large`].
const BUDGET_BYTES: u64 = 12_000;

fn large() -> Edit {
    write(&format!(r#""{}""#, "x".repeat(1_000)), None)
}

fn limited(definition: &str, bytes: u64) -> Grid {
    let mut grid = Grid::with_space(definition);
    let limits = Limits {
        unit_bytes: Some(bytes),
        ..Limits::default()
    };
    grid.change(SPACE, units::Action::Limit(limits)).unwrap();
    grid
}

#[test]
fn a_cache_evicts_its_oldest_entries_but_no_leased_delayed_or_dead_one() {
    let mut grid = limited(r#"{"evict":true}"#, BUDGET_BYTES);
    let keys = [
        "{g}dead",
        "{g}delayed",
        "{g}leased",
        "{g}touched",
        "{g}written",
    ];
    for text in keys {
        let mut write = operation(text, large());
        write.delay_ms = (text == "{g}delayed").then_some(60_000);
        write.kind = if text == "{g}dead" {
            EntryKind::Dead
        } else {
            EntryKind::Plain
        };
        grid.command_as(anyone(), Action::One(write)).unwrap();
    }
    grid.take(Source::Key(key("{g}leased")), Some(60_000))
        .unwrap();
    for number in 100..200 {
        grid.edit(&format!("{{g}}{number}"), large()).unwrap();
        assert!(
            grid.edit("{g}touched", Edit::Touch { ttl_ms: None })
                .unwrap()
                .existed
        );
        assert!(grid.edit("{g}written", large()).unwrap().existed);
        assert!(grid.status().bytes <= BUDGET_BYTES);
    }
    grid.check();
    let newest = (195..200).map(|number| format!("{{g}}{number}"));
    assert_eq!(
        grid.keys_where("{}").unwrap(),
        Vec::from_iter(newest.chain(keys.map(str::to_owned)))
    );

    grid.is_memory_full = true;
    let bytes = grid.status().bytes;
    grid.edit("{g}new", large()).unwrap();
    assert_eq!((grid.status().bytes, grid.get("{g}195")), (bytes, None));
    grid.is_memory_full = false;
    while grid.take(in_group("{}"), Some(60_000)).is_some() {}
    assert_eq!(code(grid.edit("{g}more", large())), Some(Code::SpaceFull));
}

#[test]
fn an_owner_is_stopped_at_their_share_and_nobody_else() {
    let mut grid = Grid::with_space(r#"{"owner_bytes":5000,"roles":{"owner":["write"]}}"#);
    let mut store = |user: u128, name: u32, edit| {
        let caller = Caller {
            own_roles: vec![OWNER.to_owned()],
            ..Caller::default()
        };
        let text = format!("{{{}}}{name}", Uuid::from_u128(user));
        code(grid.command_as(caller, Action::One(operation(&text, edit))))
    };
    // Four owners, so that two share a partition.
    for user in 1..=4 {
        let codes = [0, 1, 2, 3, 4].map(|name| store(user, name, large()));
        assert_eq!(codes, [None, None, None, None, Some(Code::SpaceFull)]);
    }
    assert_eq!(store(1, 0, large()), None);
    assert_eq!(store(1, 0, Edit::Delete), None);
    assert_eq!(store(1, 4, large()), None);
}

#[test]
fn a_prefix_and_a_range_need_one_of_them_to_be_narrow() {
    let mut grid = Grid::with_space(r#"{"indexes":[["n"]]}"#);
    for hundred in 0..101 {
        let entry = |n: u32| {
            operation(
                &format!("{{g}}{n}"),
                write(&format!(r#"{{"n":{n}}}"#), None),
            )
        };
        let batch = (0..100).map(|at| entry(100 * hundred + at)).collect();
        grid.command_as(anyone(), Action::Batch(batch)).unwrap();
    }
    let count = |prefix, range| grid.count(&filter(prefix, range)).sum();
    assert_eq!(count("{g}999", r#"{"n":{"gte":0}}"#), 11);
    assert_eq!(count("{g}", r#"{"n":{"lt":7}}"#), 7);
    let both_wide = grid.select(&filter("{g}", r#"{"n":{"gte":0}}"#), false, 9);
    assert_eq!(code(both_wide), Some(Code::BadRequest));
}
