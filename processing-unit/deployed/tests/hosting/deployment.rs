//! Deployments, migrations, rollbacks and removals.

use deployed_units::{Action, Cause, Change, Outcome};
use serde_json::{Value, json};
use test_support::modules::{COUNTER, PARKING_1, PARKING_2};

use crate::grid::{Expect as _, Grid, release};
use crate::script::Script;

const THING: &str = "test/thing/a";

/// Builds a module whose migrations fail unless the state has the length that they expect, and write a state of another length.
fn version(state_version: u32, migrations: &[(u32, u32, &str, &str)]) -> Vec<u8> {
    let script = Script::new("test").state_version(state_version).item(
        "command",
        "create",
        "(call $put '' '1')",
    );
    let script = script.item("command", "touch", "").item("query", "read", "(local.set $i (call $get '')) (call $read (i32.const 9000)) (call $reply (i32.const 9000) (local.get $i))");
    let add = |script: Script, (from, to, old, new): &(u32, u32, &str, &str)| {
        let check = format!(
            "(if (i32.ne (call $get '') (i32.const {})) (then (call $fail 'wrong shape')))",
            old.len()
        );
        script.migration(
            *from,
            *to,
            &format!("(call $put 'junk' '0') {check} (call $put '' '{new}')"),
        )
    };
    migrations.iter().fold(script, add).build()
}

fn grid_with_entity() -> Grid {
    let mut grid = Grid::with(&version(1, &[]));
    grid.command(THING, "create", json!({})).done();
    grid
}

#[test]
fn parking_is_upgraded_and_rolled_back_with_a_full_garage() {
    let mut grid = Grid::with(PARKING_1);
    let garage = "parking/garage/north";
    grid.command(
        garage,
        "open",
        json!({"name": "North", "spaces": 500, "hold_seconds": 600}),
    )
    .done();
    for _ in 0..500 {
        grid.run_for(1);
        grid.command(garage, "hold", json!({"plate": "B AB 1234"}))
            .done();
    }
    let before = grid.stored(garage, "");
    grid.deploy(PARKING_2);
    assert_eq!(grid.query(garage, "overview", json!({})).done()["free"], 0);
    assert_eq!(
        (grid.status().unmigrated, grid.stored(garage, "")),
        (1, before.clone())
    );
    grid.run_for(1_000);
    assert_eq!(
        (grid.status().unmigrated, &grid.stored(garage, "")["held"]),
        (0, &json!(500))
    );
    grid.change("parking", Action::Rollback).unwrap();
    grid.run_for(1_000);
    assert_eq!(
        (grid.stored(garage, ""), grid.status().modules),
        (before, 1)
    );
    grid.run_for(600_000);
    assert_eq!(
        (
            &grid.stored(garage, "")["taken"],
            grid.errors("parking").len()
        ),
        (&json!(0), 0)
    );
    grid.check();
}

#[test]
fn an_entity_that_is_idle_during_several_deployments_gets_all_their_migrations() {
    let mut grid = grid_with_entity();
    grid.deploy(&version(2, &[(1, 2, "1", "22"), (2, 1, "22", "1")]));
    grid.command(THING, "touch", json!({})).done();
    grid.change("test", Action::Rollback).unwrap();
    // The number 2 now means other data, and the last version has dropped the earlier migration.
    grid.deploy(&version(2, &[(1, 2, "1", "333")]));
    grid.deploy(&version(3, &[(2, 3, "333", "4444")]));
    for _ in 0..4 {
        grid.deploy(&version(3, &[]));
    }
    assert_eq!(
        (grid.stored(THING, ""), grid.status().modules),
        (json!(22), 7)
    );
    assert_eq!(grid.query(THING, "read", json!({})).done(), 4444);
    grid.run_for(100);
    assert_eq!(
        (grid.stored(THING, ""), grid.status().modules),
        (json!(4444), 4)
    );
    grid.check();
}

#[test]
fn a_migration_that_fails_loses_nothing_and_can_be_fixed_or_rolled_back() {
    for is_fixed in [true, false] {
        let mut grid = grid_with_entity();
        grid.deploy(&version(2, &[(1, 2, "wrong", "22"), (2, 1, "22", "1")]));
        grid.run_for(100);
        assert!(grid.errors("test")[0].contains("the migration `m1_2` failed"));
        assert!(
            grid.command(THING, "touch", json!({}))
                .failed(Cause::Migration)
                .contains("wrong shape")
        );
        assert_eq!(
            (grid.stored(THING, ""), grid.stored(THING, "junk")),
            (json!(1), Value::Null)
        );
        match is_fixed {
            true => grid.deploy(&version(2, &[(1, 2, "1", "22")])),
            false => grid.change("test", Action::Rollback).unwrap(),
        }
        grid.command(THING, "touch", json!({})).done();
        assert_eq!(grid.stored(THING, ""), if is_fixed { 22 } else { 1 });
    }
}

#[test]
fn a_rollback_needs_an_earlier_version_and_the_reverse_migration() {
    let mut grid = grid_with_entity();
    assert!(
        grid.change("test", Action::Rollback)
            .unwrap_err()
            .contains("no earlier version")
    );
    grid.deploy(&version(2, &[(1, 2, "1", "22")]));
    assert!(
        grid.change("test", Action::Rollback)
            .unwrap_err()
            .contains("from state version 2 back to 1")
    );
    assert!(
        grid.change("other", Action::Rollback)
            .unwrap_err()
            .contains("no unit")
    );
}

#[test]
fn the_second_of_two_concurrent_deployments_is_rejected() {
    let mut grid = Grid::new();
    grid.begin_at("parking", 0, release(PARKING_1)).unwrap();
    assert!(
        grid.begin_at("parking", 0, release(PARKING_2))
            .unwrap_err()
            .contains("under way")
    );
    grid.begin_at("counter", 0, release(COUNTER)).unwrap();
    grid.run_for(1);
    assert!(
        grid.begin_at("parking", 0, release(PARKING_2))
            .unwrap_err()
            .contains("at the same time")
    );
    assert_eq!(grid.describe("parking").unwrap().history.len(), 1);
    grid.command("counter/counter/a", "add", json!({"amount": 1}))
        .done();
}

#[test]
fn no_partition_activates_before_all_have_the_module_and_every_step_survives_a_restore() {
    let mut grid = Grid::new();
    grid.cut_off = Some(2);
    grid.begin("test", release(&version(1, &[]))).unwrap();
    grid.run_for(1_000);
    assert_eq!(
        grid.describe("test").unwrap().pending.unwrap().waits_for,
        [2]
    );
    assert!(matches!(
        grid.command(&grid.entity_in("test/thing/", 0), "create", json!({}))
            .outcome,
        Outcome::Unknown(_)
    ));
    grid.cut_off = None;
    grid.lose_messages();
    // An operator's retry also resends the deployment's current step.
    grid.retry_failed("test");
    while grid.deliver_one() {
        grid.check();
    }
    assert_eq!(grid.describe("test").unwrap().pending, None);
    for partition in 0..3 {
        grid.command(
            &grid.entity_in("test/thing/", partition),
            "create",
            json!({}),
        )
        .done();
    }
}

#[test]
fn repeating_the_steps_of_a_change_applies_it_once() {
    let mut grid = grid_with_entity();
    grid.begin("test", release(&version(1, &[]))).unwrap();
    for _ in 0..12 {
        grid.deliver_one();
        grid.retry_failed("test");
    }
    grid.changes.clear();
    grid.run_for(10);
    let description = grid.describe("test").unwrap();
    assert_eq!(
        (
            description.active.unwrap().version,
            description.history.len(),
            grid.status().modules
        ),
        (2, 2, 2)
    );
}

#[test]
fn a_removal_deletes_every_value_and_frees_the_name() {
    let mut grid = Grid::with(&version(1, &[]));
    for number in 0..30 {
        grid.command(&format!("test/thing/{number}"), "create", json!({}))
            .done();
    }
    grid.change("test", Action::Remove).unwrap();
    assert!(
        grid.begin("test", release(&version(1, &[])))
            .unwrap_err()
            .contains("under way")
    );
    grid.run_for(100);
    grid.check();
    let deleted = grid
        .changes
        .iter()
        .filter(|change| matches!(change, Change::Stored(row) if row.is_deleted));
    assert_eq!(
        (
            deleted.count(),
            grid.describe("test"),
            grid.status().entities
        ),
        (30, None, 0)
    );
    assert!(matches!(grid.changes.last(), Some(Change::Deployed(last)) if last.version.is_none()));
    grid.deploy(&version(1, &[]));
    assert_eq!(
        (
            grid.describe("test").unwrap().active.unwrap().version,
            grid.stored("test/thing/0", "")
        ),
        (1, Value::Null)
    );
}
