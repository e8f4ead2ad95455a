//! Limits slow the caller or entity that reaches them, and background work resumes by itself.

use deployed_units::{
    Action, Answer, Call, Cause, Command, Kind, Limits, Outcome, Query, Reply, Throttled,
};
use serde_json::json;
use uuid::Uuid;

use crate::grid::{Expect as _, Grid};
use crate::script::Script;

const SPIN: &str = "(loop $l (br $l))";
const NOTE: &str = "(call $put 'note' '1')";

fn timer(name: &str, key: u32, delay_ms: u64) -> String {
    format!("(call $set_timer '{name}' '{key}' '1' (i64.add (call $now) (i64.const {delay_ms})))")
}

/// A grid with a full entity, and a neighbour in the same partition.
fn grid_with_full_entity() -> (Grid, String, String) {
    let mut grid = Grid::new();
    let [full, neighbour] =
        ["test/thing/full", "test/thing/other"].map(|prefix| grid.entity_in(prefix, 0));
    let put = |key: &str| format!("(call $put '{key}' '\"{}\"')", "x".repeat(600));
    let send = format!(
        "(call $send 'thing' '{}' 'deliver' '1')",
        full.rsplit('/').next().unwrap()
    );
    let spins: String = (0..10).map(|key| timer("slow", key, 1)).collect();
    let script = Script::new("test")
        .item("command", "fill", &put("old"))
        .item("command", "grow", &put("new"))
        .item("command", "shrink", "(call $put 'old' '1')")
        .item("command", "grow_later", &(timer("append", 0, 1) + &send))
        .item("timer", "append", &put("new"))
        .item("message", "deliver", &put("new"))
        .item("command", "spin", SPIN)
        .item("command", "spin_later", &spins)
        .item("timer", "slow", SPIN)
        .item("query", "search", SPIN)
        .item("command", "note", NOTE)
        .item("command", "note_later", &timer("quick", 0, 2))
        .item("timer", "quick", NOTE)
        .item("query", "peek", "");
    grid.deploy(&script.build());
    let defaults = grid.status().limits;
    assert!(defaults.unit_bytes() > 2 * defaults.entity_bytes());
    let limits = Limits {
        entity_bytes: Some(1_024),
        ..Limits::default()
    };
    grid.change("test", Action::Limit(limits)).unwrap();
    grid.command(&full, "fill", json!({})).done();
    grid.command(&full, "grow", json!({})).failed(Cause::Limit);
    (grid, full, neighbour)
}

fn call_by(grid: &Grid, user: u128, entity: &str, name: &str) -> Call {
    Call {
        caller: Some(Uuid::from_u128(100 + user)),
        ..grid.call(entity, name, &json!({}))
    }
}

#[test]
fn others_succeed_while_one_caller_exhausts_its_fuel_and_one_entity_is_full() {
    let (mut grid, _, room) = grid_with_full_entity();
    let rooms = [room, grid.entity_in("test/thing/third", 0)];
    let mut spins = 0;
    for round in 0..300 {
        grid.run_for(5);
        match grid.command(&rooms[0], "spin", json!({})).outcome {
            Outcome::Failed(_) => spins += 1,
            refused => assert_eq!(refused, Throttled::Caller.outcome()),
        }
        for room in &rooms {
            let command = Command::Call(call_by(&grid, round % 50, room, "note"));
            let Reply::Called(called) = grid.send(&command) else {
                panic!()
            };
            called.done();
        }
        if round == 20 {
            grid.check();
        }
    }
    assert!((3..=4).contains(&spins), "{spins}");
    grid.check();
}

#[test]
fn a_services_heavy_entity_slows_only_that_entity() {
    let (mut grid, _, heavy) = grid_with_full_entity();
    let light = grid.entity_in("test/thing/third", 0);
    let mut refused = 0;
    for _ in 0..300 {
        grid.run_for(5);
        let [spin, note] = [(&heavy, "spin"), (&light, "note")].map(|(entity, name)| {
            let call = Call {
                is_service: true,
                ..call_by(&grid, 0, entity, name)
            };
            let Reply::Called(called) = grid.send(&Command::Call(call)) else {
                panic!()
            };
            called
        });
        refused += u32::from(spin.outcome.throttled().is_some());
        note.done();
    }
    assert!(refused > 290, "{refused}");
}

#[test]
fn expensive_queries_throttle_only_their_caller() {
    let (grid, _, room) = grid_with_full_entity();
    let refused = Throttled::Caller.outcome();
    assert!((0..7).any(|_| grid.query(&room, "search", json!({})).outcome == refused));
    let query = Query::Call {
        call: call_by(&grid, 1, &room, "peek"),
        kind: Kind::Query,
        now: grid.now,
    };
    let Answer::Call(called) = grid.run_query(&query) else {
        panic!()
    };
    called.done();
}

#[test]
fn a_timer_overtakes_those_of_an_expensive_entity() {
    let (mut grid, other, expensive) = grid_with_full_entity();
    grid.change("test", Action::Limit(Limits::default()))
        .unwrap();
    grid.command(&expensive, "spin_later", json!({})).done();
    grid.command(&other, "note_later", json!({})).done();
    grid.run_for(350);
    assert_eq!(grid.stored(&other, "note"), 1);
    assert!(grid.status().timers > 0);
    grid.check();
}

#[test]
fn timers_and_messages_wait_for_room_and_resume() {
    let (mut grid, full, _) = grid_with_full_entity();
    let tasks = |grid: &Grid| {
        let status = grid.status();
        (status.timers, status.messages, status.failed)
    };
    grid.command(&full, "grow_later", json!({})).done();
    grid.run_for(5_000);
    assert_eq!(tasks(&grid), (1, 1, 0));
    let errors = grid.errors("test");
    assert!(
        errors.len() == 2 && errors[1].starts_with("waiting"),
        "{errors:?}"
    );
    grid.check();

    grid.command(&full, "shrink", json!({})).done();
    grid.run_for(2_000);
    assert_eq!(tasks(&grid), (0, 0, 0));
    assert!(grid.stored(&full, "new").is_string());
}
