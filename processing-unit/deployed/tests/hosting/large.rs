//! Large entities: a call pays for the rows that it touches, and bad input is bounded, gets a clear error and loses nothing.

use std::sync::{Arc, LazyLock};

use deployed_units::limits::{CALL_FUEL_MAX, ENTITY_BYTES_MAX, INDEX_FIELD_BYTES_MAX, Limits};
use deployed_units::{
    Action, Address, Called, Cause, Change, Command, Edit, Find, Json, Outcome, Reply,
};
use serde_json::{Value, json};
use test_support::modules::{FEATURES_1, FEATURES_2};

use crate::grid::{Expect as _, Grid, USER, release};
use crate::model::{assert_changes_match_records, find_all};

pub(crate) const UNIT: &str = "features";
const BOARD: &str = "features/board/a";
const SHEET: &str = "features/sheet/g:a";
const BATCH_ROWS: u64 = 250;
/// More changes than this in one background step would delay the partition's other work.
const STEP_CHANGES_MAX: usize = 512;

/// A grid with the first version of the test unit.
pub(crate) fn features_grid() -> Grid {
    static FIRST: LazyLock<Action> = LazyLock::new(|| release(FEATURES_1));
    let mut grid = Grid::new();
    grid.begin(UNIT, FIRST.clone()).unwrap();
    grid.run_for(1_000);
    grid
}

pub(crate) fn upgrade() -> Action {
    static SECOND: LazyLock<Action> = LazyLock::new(|| release(FEATURES_2));
    SECOND.clone()
}

/// Runs all background work, which must end and leave nothing undone.
pub(crate) fn finish_background_work(grid: &mut Grid) {
    grid.run_for(600_000);
    let status = grid.status();
    assert_eq!(
        [status.unmigrated, status.unmigrated_rows, status.deleting],
        [0; 3],
        "{status:?}"
    );
    assert!(!grid.step_until(grid.now + 600_000) && grid.step_changes_max <= STEP_CHANGES_MAX);
    grid.check();
    assert_changes_match_records(grid);
}

/// Sends a command after the unit's fuel budget has refilled. No background work runs.
fn command(grid: &mut Grid, entity: &str, name: &str, input: Value) -> Called {
    grid.now = grid.now + 1_000;
    grid.command(entity, name, input)
}

fn query(grid: &mut Grid, entity: &str, name: &str, input: Value) -> Called {
    grid.now = grid.now + 1_000;
    grid.query(entity, name, input)
}

fn run(grid: &mut Grid, ops: Value) -> Called {
    command(grid, SHEET, "run", Value::from_iter([("ops", ops)]))
}

fn fill(grid: &mut Grid, board: &str, handler: &str, rows: u64) {
    for from in (0..rows).step_by(BATCH_ROWS as usize) {
        command(
            grid,
            board,
            handler,
            json!({"from": from, "count": BATCH_ROWS}),
        )
        .done();
    }
}

fn assert_lines(grid: &mut Grid, rows: u64) {
    for from in (0..rows).step_by(BATCH_ROWS as usize) {
        let sum: u64 = (from..from + BATCH_ROWS).sum();
        let found = query(
            grid,
            BOARD,
            "sum_lines",
            json!({"from": from, "count": BATCH_ROWS}),
        );
        assert_eq!(found.done(), json!([BATCH_ROWS, sum]));
    }
}

fn written_rows(changes: &[Change]) -> Vec<&str> {
    let rows = changes.iter().filter_map(|change| match change {
        Change::Stored(row) if !row.key.is_empty() => Some(row.key.as_str()),
        _ => None,
    });
    rows.collect()
}

#[test]
fn fuel_does_not_grow_with_the_entity_and_a_scan_of_everything_is_bounded() {
    let (mut grid, small) = (features_grid(), "features/board/b");
    fill(&mut grid, small, "fill", 250);
    fill(&mut grid, BOARD, "fill", 12_500);
    assert!(grid.status().bytes > 3 * ENTITY_BYTES_MAX);
    let [at_small, at_large] = [small, BOARD].map(|board| {
        let grid = &mut grid;
        let calls = [
            command(
                grid,
                board,
                "set",
                json!({"player": "p0000007", "points": 5}),
            ),
            query(grid, board, "top", json!({"limit": 100})),
            query(grid, board, "range", json!({"reverse": true, "limit": 10})),
            query(grid, board, "size", json!({})),
        ];
        calls.map(|called| (called.fuel, called.done()))
    });
    for ((small, _), (large, output)) in at_small.iter().zip(&at_large) {
        assert!(
            small.abs_diff(*large) <= small / 20,
            "{small} and {large} fuel for {output}"
        );
    }
    let best = (0..12_500).map(|n| n * 7_919 % 1_000_003).max();
    assert_eq!(at_large[1].1[0]["points"].as_i64(), best);

    query(&mut grid, small, "sum", json!({})).done();
    let everything = query(&mut grid, BOARD, "sum", json!({}));
    assert!(everything.fuel < CALL_FUEL_MAX + 100_000);
    let message = everything.failed(Cause::Fuel);
    assert!(message.contains("Give each scan a limit"), "{message}");
}

#[test]
fn a_huge_or_nested_index_field_fails_the_write_and_a_missing_one_is_not_indexed() {
    let mut grid = features_grid();
    let longest = "x".repeat(INDEX_FIELD_BYTES_MAX);
    let put = |rank: Value| json!({"put": {"key": "a", "n": 1, "rank": rank}});
    run(
        &mut grid,
        json!([put(json!(longest)), {"put": {"key": "b", "n": 2}}]),
    )
    .done();
    let before = grid.records();
    for rank in [
        json!(longest + "x"),
        json!("x".repeat(15_000)),
        json!([1]),
        json!({}),
    ] {
        let message = run(&mut grid, json!([{"remove": "b"}, put(rank)])).failed(Cause::Limit);
        assert!(
            message.contains("by_rank") && message.len() < 400,
            "{message}"
        );
        assert_eq!(grid.records(), before);
    }
    let found = run(
        &mut grid,
        json!([{"index": {"reverse": false, "limit": 9}}, "count"]),
    );
    assert_eq!(found.done(), json!([[["a", 1]], 2]));
    finish_background_work(&mut grid);
}

#[test]
fn the_status_names_the_entity_that_is_nearest_to_its_limit() {
    let mut grid = features_grid();
    fill(&mut grid, "features/board/b", "fill", 250);
    fill(&mut grid, BOARD, "fill", 500);
    assert_eq!(grid.status().largest_entity, None);
    let limits = Limits {
        entity_bytes: Some(64 << 10),
        ..Limits::default()
    };
    grid.change(UNIT, Action::Limit(limits)).unwrap();
    assert_eq!(grid.status().largest_entity.as_deref(), Some("board/a"));
    grid.check();
}

#[test]
fn a_group_command_that_fails_half_way_changes_no_member() {
    let mut grid = features_grid();
    let limits = Limits {
        entity_bytes: Some(1_024),
        ..Limits::default()
    };
    grid.change(UNIT, Action::Limit(limits)).unwrap();
    let member = |id: &str, ops: Value| json!({"member": {"id": id, "ops": ops}});
    let put = |n: u32| json!({"put": {"key": n.to_string(), "n": n, "rank": n}});
    run(&mut grid, json!([member("g:c", json!([put(1)]))])).done();
    let before = (grid.records(), grid.changes.len(), grid.status().bytes);
    for (last, expected) in [
        (json!("reject"), "asked"),
        (json!("panic"), "panic"),
        (member("g:d", json!([{"add": -1}])), "overdrawn"),
        (member("other:a", json!([])), "group"),
        (
            member("g:z", (0..20).map(put).collect()),
            "grid unit limits",
        ),
    ] {
        let ops = json!([
            put(2),
            member("g:b", json!([{"add": 5}])),
            member("g:c", json!(["delete"])),
            last
        ]);
        let outcome = format!("{:?}", run(&mut grid, ops).outcome);
        assert!(outcome.contains(expected), "{outcome}");
        assert_eq!(
            (grid.records(), grid.changes.len(), grid.status().bytes),
            before
        );
    }

    // A gateway that has not seen the deployment must not create a second entity with the same ID.
    let mut call = grid.call(SHEET, "run", &json!({"ops": [{"add": 1}]}));
    call.to = Address::parse(SHEET).unwrap();
    assert!(grid.send(&Command::Call(call)).is_transient());
    finish_background_work(&mut grid);
}

#[test]
fn a_migration_that_is_rolled_back_half_way_rewrites_only_the_converted_rows() {
    let (mut grid, rows) = (features_grid(), 2_000);
    fill(&mut grid, BOARD, "fill_lines", rows);
    let lines = |grid: &Grid| {
        grid.records()
            .into_iter()
            .filter(|row| !row.key.is_empty())
            .collect::<Vec<_>>()
    };
    let (before, start) = (lines(&grid), grid.changes.len());
    grid.change(UNIT, upgrade()).unwrap();
    assert_eq!(grid.status().unmigrated, 1);
    while !(1..=rows / 2).contains(&grid.status().unmigrated_rows) {
        assert!(grid.step_until(grid.now + 60_000));
    }
    assert_lines(&mut grid, rows);

    let (middle, converted) = (grid.changes.len(), rows - grid.status().unmigrated_rows);
    grid.change(UNIT, Action::Rollback).unwrap();
    assert_eq!(written_rows(&grid.changes[start..]).len() as u64, converted);
    assert_lines(&mut grid, rows);
    finish_background_work(&mut grid);
    assert!(lines(&grid) == before);
    assert!(written_rows(&grid.changes[start..middle]) == written_rows(&grid.changes[middle..]));
    assert_eq!(grid.status().modules, 1);
}

#[test]
fn a_row_that_cannot_be_converted_is_named_blocks_no_other_and_can_be_repaired() {
    let mut grid = features_grid();
    let puts =
        [("a", 1), ("bad", -13), ("c", 3)].map(|(key, n)| json!({"put": {"key": key, "n": n}}));
    run(&mut grid, json!(puts)).done();
    let other = "features/sheet/g:b";
    command(&mut grid, other, "run", json!({"ops": [puts[0]]})).done();
    grid.change(UNIT, upgrade()).unwrap();
    grid.run_for(60_000);
    assert_eq!(grid.status().unmigrated_rows, 1);
    let [blocked, served] = [SHEET, other]
        .map(|entity| query(&mut grid, entity, "read", json!({"ops": ["by_m"]})).outcome);
    assert!(
        matches!(&blocked, Outcome::Busy(reason) if reason.contains("`grid unit repair`")),
        "{blocked:?}"
    );
    assert!(matches!(served, Outcome::Done(_)), "{served:?}");
    assert!(
        grid.errors(UNIT)
            .iter()
            .any(|text| text.contains("cells/bad"))
    );
    let message = run(&mut grid, json!([{"get": "bad"}])).failed(Cause::Migration);
    assert!(
        message.contains("cells/bad") && message.contains("-13"),
        "{message}"
    );
    assert_eq!(run(&mut grid, json!([{"get": "c"}])).done(), json!([3]));
    assert_eq!(grid.stored(SHEET, "cells/bad"), json!({"n": -13}));
    grid.check();

    // A repair has the form of the entity's version.
    let edit = Edit::Write {
        key: "cells/bad".to_owned(),
        value: Json::parse(br#"{"m":1002}"#, 99).ok(),
        expected: None,
    };
    let to = grid.address(SHEET);
    assert_eq!(
        grid.send(&Command::Edit { to, edit, by: USER }),
        Reply::Found(1)
    );
    grid.retry_failed(UNIT);
    finish_background_work(&mut grid);
    assert_eq!(
        run(&mut grid, json!(["by_m"])).done()[0],
        json!([["a", 1], ["bad", 2], ["c", 3]])
    );
}

#[test]
fn a_new_index_is_refused_until_it_is_filled_and_full_memory_only_delays_that() {
    let mut grid = features_grid();
    run(&mut grid, json!([{"put": {"key": "a", "n": 1}}])).done();
    grid.change(UNIT, upgrade()).unwrap();
    grid.is_memory_full = true;
    grid.run_for(5_000);
    let early = query(&mut grid, SHEET, "read", json!({"ops": ["by_m"]})).outcome;
    assert!(
        matches!(&early, Outcome::Busy(reason) if reason.contains("by_m")),
        "{early:?}"
    );
    grid.is_memory_full = false;
    finish_background_work(&mut grid);
    assert_eq!(run(&mut grid, json!(["by_m"])).done(), json!([[["a", 1]]]));
}

/// A grid whose indexes are on a field that no row has, so [`upgrade`] fills them all without a migration.
fn without_index_entries() -> Grid {
    let Action::Deploy(mut release) = upgrade() else {
        unreachable!()
    };
    let types = Arc::make_mut(&mut release).interface.entities.iter_mut();
    let items = types.flat_map(|entity| &mut entity.items);
    for index in items.filter_map(|item| item.index.as_mut()) {
        index.fields[0].path.push_str("_absent");
    }
    let mut grid = Grid::new();
    grid.begin(UNIT, Action::Deploy(release)).unwrap();
    grid.run_for(1_000);
    grid
}

#[test]
fn a_new_index_keeps_and_reports_the_rows_that_it_cannot_hold_until_they_are_repaired() {
    let mut grid = without_index_entries();
    let put = |key: &str, rank: Value| json!({"put": {"key": key, "n": 1, "rank": rank}});
    let huge = put("huge", json!("x".repeat(INDEX_FIELD_BYTES_MAX + 1)));
    let puts = json!([put("a", json!(1)), huge, put("list", json!([1]))]);
    run(&mut grid, puts).done();
    let before = grid.records();
    let counts = |grid: &Grid| {
        let status = grid.status();
        let index = &status.indexes["sheet/by_rank"];
        [index.entries, index.skipped, index.unfilled]
    };
    grid.change(UNIT, upgrade()).unwrap();
    finish_background_work(&mut grid);
    assert_eq!(counts(&grid), [1, 2, 0]);
    assert_eq!(grid.records(), before);
    let errors = grid.errors(UNIT).concat();
    assert!(errors.contains("`by_rank` cannot hold the row `cells/huge`"));
    let scan = json!({"index": {"reverse": false, "limit": 9}});
    let found = run(&mut grid, json!([scan, {"get": "huge"}]));
    assert_eq!(found.done(), json!([[["a", 1]], 1]));
    run(&mut grid, json!([huge])).failed(Cause::Limit);

    let repairs = json!([put("huge", json!(0)), {"remove": "list"}, scan]);
    let found = run(&mut grid, repairs);
    assert_eq!(found.done()[2], json!([["huge", 1], ["a", 1]]));
    assert_eq!(counts(&grid), [2, 0, 0]);
    finish_background_work(&mut grid);
}

#[test]
fn filling_and_freeing_an_index_leave_most_of_the_time_to_requests() {
    let mut grid = without_index_entries();
    fill(&mut grid, BOARD, "fill", 750);
    let entries = |grid: &Grid| grid.status().indexes["board/by_points"].entries;
    grid.change(UNIT, upgrade()).unwrap();
    grid.run_for(20);
    assert!((1..250).contains(&entries(&grid)));
    grid.run_for(1_000);
    assert_eq!(entries(&grid), 750);

    command(&mut grid, BOARD, "clear", json!({})).done();
    grid.run_for(10);
    assert!(entries(&grid) > 0);
    finish_background_work(&mut grid);
}

#[test]
fn a_deleted_entity_is_gone_at_once_and_its_late_deletions_spare_its_successor() {
    let mut grid = features_grid();
    fill(&mut grid, BOARD, "fill", 750);
    for points in [1, 2] {
        command(&mut grid, BOARD, "clear", json!({})).done();
        assert!(grid.status().deleting > 0);
        assert_eq!(find_all(&mut grid, ("board", "all"), false, 9), []);
        command(
            &mut grid,
            BOARD,
            "set",
            json!({"player": "p0000700", "points": points}),
        )
        .done();
        assert_eq!(
            find_all(&mut grid, ("board", "by_points"), false, 9).len(),
            1
        );
        grid.step_until(grid.now + 1_000);
        grid.check();
        assert_changes_match_records(&grid);
    }
    finish_background_work(&mut grid);
    let top = query(&mut grid, BOARD, "top", json!({"limit": 9})).done();
    assert_eq!(top, json!([{"player": "p0000700", "points": 2}]));

    fill(&mut grid, BOARD, "fill", 750);
    grid.change(UNIT, Action::Remove).unwrap();
    finish_background_work(&mut grid);
    assert_eq!((grid.describe(UNIT), grid.records().len()), (None, 0));
}

#[test]
fn a_cursor_from_before_a_migration_is_rejected_unless_its_place_is_known() {
    let mut grid = features_grid();
    fill(&mut grid, BOARD, "fill", BATCH_ROWS);
    let page = |grid: &mut Grid, after: &Value| {
        let input = json!({"from": 0, "to": 2_000_000, "limit": 1, "after": after});
        query(grid, BOARD, "between", input)
    };
    let first = page(&mut grid, &Value::Null).done();
    let second = page(&mut grid, &first["next"]).done();
    let mut find = Find {
        unit: UNIT.to_owned(),
        entity: "board".to_owned(),
        name: "by_points".to_owned(),
        roles: grid.roles,
        ..Find::default()
    };
    find.range.limit = 1;
    find.range.after = grid.find(&find).unwrap().next();
    let moved = json!({"player": second["items"][0][0], "points": -1});
    command(&mut grid, BOARD, "set", moved).done();
    let third = page(&mut grid, &second["next"]).done();
    assert!(grid.find(&find).is_ok());

    grid.change(UNIT, upgrade()).unwrap();
    finish_background_work(&mut grid);
    let resumed = page(&mut grid, &first["next"]).done();
    assert_eq!(resumed["items"][0][0], third["items"][0][0]);
    for outcome in [
        page(&mut grid, &second["next"]).outcome,
        grid.find(&find).unwrap_err(),
    ] {
        assert!(
            matches!(outcome, Outcome::Rejected { message, .. } if message.contains("a deployment"))
        );
    }
}
