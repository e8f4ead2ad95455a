//! A call that traps or reaches a limit is rejected, changes nothing, and leaves a message for the unit's author.

use deployed_units::limits::{
    BURST_MS, CALL_FUEL_MAX, CALLS_FUEL_PER_MS, ENTITY_BYTES_MAX, LONG_COMMAND_FUEL,
};
use deployed_units::{Cause, Outcome, Role, Roles};
use serde_json::{Value, json};
use test_support::modules::{COUNTER, PARKING_1};

use crate::grid::{Expect as _, Grid};
use crate::script::{Script, repeat};

const THING: &str = "test/thing/a";
const FUNCTIONS: &str = "(func $recurse (call $recurse))
    (func $twice (param i32) (if (local.get 0) (then
        (call $twice (i32.sub (local.get 0) (i32.const 1))) (call $twice (i32.sub (local.get 0) (i32.const 1))))))
    (table 1 funcref) (elem (i32.const 0) $indirect) (func $indirect (call_indirect (i32.const 0)))";

fn grid_with(kind: &str, code: &str) -> Grid {
    let script = Script::new("test")
        .item(kind, "run", code)
        .item("event", "happened", "");
    Grid::with(&script.with(FUNCTIONS).build())
}

#[test]
fn each_fault_rejects_the_command_and_discards_its_effects() {
    let faults = [
        ("(loop $l (br $l))", Cause::Fuel, "endless loop"),
        ("(call $twice (i32.const 60))", Cause::Fuel, "fuel"),
        (
            "(loop $l (memory.fill (i32.const 9000) (i32.const 1) (i32.const 50000)) (br $l))",
            Cause::Fuel,
            "fuel",
        ),
        (
            "(loop $l (drop (call $get '')) (br $l))",
            Cause::Fuel,
            "fuel",
        ),
        ("(call $recurse)", Cause::Stack, "endless recursion"),
        ("(call $indirect)", Cause::Stack, "endless recursion"),
        (
            "(drop (memory.grow (i32.const -1)))",
            Cause::Memory,
            "16 MiB",
        ),
        (
            "(loop $l (drop (memory.grow (i32.const 1))) (br $l))",
            Cause::Memory,
            "16 MiB",
        ),
        (
            &repeat(1_000_000, "(call $emit 'happened' '1')"),
            Cause::Limit,
            "at most 256 events",
        ),
        ("(unreachable)", Cause::Trap, "unreachable"),
        (
            "(drop (i32.div_u (i32.const 1) (i32.const 0)))",
            Cause::Trap,
            "zero",
        ),
        (
            "(drop (i32.load (i32.const -4)))",
            Cause::Trap,
            "out of bounds",
        ),
        (
            "(call $fail 'index out of range')",
            Cause::Panic,
            "index out of range",
        ),
        (
            "(call $reply (i32.const -1) (i32.const 9))",
            Cause::Interface,
            "outside its memory",
        ),
        (
            "(drop (call $random)) (call $read (i32.const 65530))",
            Cause::Interface,
            "outside its memory",
        ),
        (
            "(call $emit 'undeclared' '1')",
            Cause::Interface,
            "declares no event",
        ),
        (
            "(call $send 'wallet' 'a' 'pay' '1')",
            Cause::Interface,
            "no entity type",
        ),
        ("(call $put 'k' '{')", Cause::Limit, "not valid JSON"),
        ("(call $put 'a\nb' '1')", Cause::Limit, "control characters"),
    ];
    for (code, cause, expected) in faults {
        let mut grid = grid_with(
            "command",
            &format!("(call $put '' '1') (call $emit 'happened' '1') {code}"),
        );
        grid.changes.clear();
        let called = grid.command(THING, "run", json!({}));
        assert!(called.fuel < CALL_FUEL_MAX + 100_000, "{code}");
        let message = called.failed(cause);
        assert!(message.contains(expected), "{code}: {message}");
        assert_eq!(grid.errors("test"), [message]);
        assert_eq!(
            (grid.changes.len(), grid.status().entities),
            (0, 0),
            "{code}"
        );
        grid.check();
    }
}

#[test]
fn a_query_cannot_write_and_its_failure_is_logged() {
    for code in [
        "(call $put '' '1')",
        "(call $emit 'happened' '1')",
        "(drop (call $random))",
    ] {
        let grid = grid_with("query", code);
        let message = grid.query(THING, "run", json!({})).failed(Cause::Interface);
        assert_eq!(grid.errors("test"), [message]);
    }
}

#[test]
fn nothing_survives_in_memory_or_globals_between_calls() {
    let code = "(if (i32.or (i32.or (global.get $g) (i32.load (i32.const 60000))) (i32.ne (memory.size) (i32.const 1))) (then unreachable))
        (global.set $g (i32.const 1)) (i32.store (i32.const 60000) (i32.const 1))";
    let script = Script::new("test")
        .with("(global $g (mut i32) (i32.const 0))")
        .item("command", "dirty", code);
    let script = script.item(
        "command",
        "grow",
        &format!("{code} (drop (memory.grow (i32.const 1)))"),
    );
    let mut grid = Grid::with(
        &script
            .item("command", "trap", &format!("{code} unreachable"))
            .build(),
    );
    let fresh = grid.command(THING, "dirty", json!({})).fuel;
    for name in ["dirty", "grow", "trap"] {
        grid.command(THING, name, json!({}));
        let called = grid.command(THING, "dirty", json!({}));
        assert_eq!(
            (called.fuel, called.done()),
            (fresh, Value::Null),
            "after {name}"
        );
    }
}

#[test]
fn nans_are_canonical() {
    let code = "(f32.store (i32.const 9000) (f32.const 0)) (f32.store (i32.const 9004) (f32.const -nan:0x1234))
        (if (i32.ne (i32.reinterpret_f32 (f32.div (f32.load (i32.const 9000)) (f32.load (i32.const 9000)))) (i32.const 0x7fc00000)) (then unreachable))
        (if (i32.ne (i32.reinterpret_f32 (f32.add (f32.load (i32.const 9004)) (f32.const 1))) (i32.const 0x7fc00000)) (then unreachable))";
    grid_with("command", code)
        .command(THING, "run", json!({}))
        .done();
}

#[test]
fn a_full_entity_rejects_growth_and_can_still_shrink() {
    let value = format!("\"{}\"", "x".repeat(20_000));
    let add = format!("(i32.store8 (i32.const 60000) (i32.add (i32.const 97) (i32.wrap_i64 (i64.rem_u (call $now) (i64.const 26)))))
        (call $put (i32.const 60000) (i32.const 1) '{value}')");
    let script = Script::new("test").item("command", "add", &add).item(
        "command",
        "shrink",
        "(call $put 'p' '1')",
    );
    let mut grid = Grid::new();
    grid.has_large_units = false;
    grid.deploy(&script.build());
    for _ in 0..ENTITY_BYTES_MAX / 20_070 {
        grid.run_for(1);
        grid.command(THING, "add", json!({})).done();
    }
    grid.run_for(1);
    assert!(
        grid.command(THING, "add", json!({}))
            .failed(Cause::Limit)
            .contains("256 KiB")
    );
    grid.command(THING, "shrink", json!({})).done();
    grid.command(THING, "add", json!({})).done();
    grid.check();

    grid.has_large_units = true;
    grid.run_for(1);
    grid.command(THING, "add", json!({})).done();
    assert!(grid.status().bytes > ENTITY_BYTES_MAX);
    grid.check();
}

#[test]
fn a_unit_with_short_commands_gets_its_share_and_no_more() {
    // Counts to 20,000 in the first word of the memory.
    let count = "(i32.store (i32.const 0) (i32.const 0)) (loop $l \
        (i32.store (i32.const 0) (i32.add (i32.load (i32.const 0)) (i32.const 1))) \
        (br_if $l (i32.lt_u (i32.load (i32.const 0)) (i32.const 20000))))";
    let mut grid = grid_with("command", count);
    grid.deploy(COUNTER);
    let (thing, counter) = (
        grid.entity_in("test/thing/", 0),
        grid.entity_in("counter/counter/", 0),
    );
    for _ in 0..500 {
        grid.run_for(1);
        let called = grid.command(&thing, "run", json!({}));
        assert!(
            called.fuel > 0 || (matches!(called.outcome, Outcome::Busy(_)) && called.wait_ms > 0)
        );
    }
    let share = (500 + BURST_MS) * CALLS_FUEL_PER_MS;
    assert!(
        grid.status().fuel.abs_diff(share) <= LONG_COMMAND_FUEL,
        "{:?}",
        grid.status()
    );
    grid.command(&counter, "add", json!({"amount": 1})).done();
}

/// Such a call takes up to 60 ms. Each one then gets a later time, which must not pay for the call before it.
#[test]
fn commands_that_exhaust_their_fuel_run_about_twice_a_second() {
    let mut grid = grid_with("command", "(loop $l (br $l))");
    let ran = (0..100).filter(|_| {
        grid.run_for(60);
        let called = grid.command(THING, "run", json!({}));
        let is_rejected = matches!(called.outcome, Outcome::Busy(_));
        assert!(
            called.wait_ms > 0 && is_rejected == (called.fuel == 0),
            "{called:?}"
        );
        !is_rejected
    });
    assert_eq!(ran.count(), 14);
}

#[test]
fn units_see_only_their_own_entities() {
    let script = |name| {
        let script =
            Script::new(name).item("command", "write", "(call $put '' '1') (call $put 'k' '1')");
        script.item("command", "peek", "(if (i32.ge_s (i32.and (call $get '') (call $next_key '')) (i32.const 0)) (then unreachable))")
    };
    let mut grid = Grid::with(&script("test").build());
    grid.deploy(&script("other").build());
    grid.command(THING, "write", json!({})).done();
    grid.command(THING, "peek", json!({})).failed(Cause::Trap);
    grid.command("other/thing/a", "peek", json!({})).done();
    grid.command("test/thing/b", "peek", json!({})).done();
}

#[test]
fn the_partition_checks_roles_and_names_before_the_module_runs() {
    let mut grid = Grid::with(PARKING_1);
    grid.roles = Roles::from_iter([Role::Anyone, Role::User]);
    let denied = grid.command("parking/garage/a", "open", json!({}));
    assert!(
        denied.fuel == 0
            && matches!(denied.outcome, Outcome::Rejected { code, .. } if code == "forbidden")
    );
    for (entity, name) in [
        ("parking/garage/a", "expire"),
        ("parking/garage/a", "receive_offer"),
        ("parking/car/a", "hold"),
        ("none/a/a", "a"),
    ] {
        assert!(
            matches!(
                grid.command(entity, name, json!({})).outcome,
                Outcome::Unknown(_)
            ),
            "{entity} {name}"
        );
    }
}

#[test]
fn the_sdk_rejects_bad_input_and_reports_panics() {
    let mut grid = Grid::with(COUNTER);
    let counter = "counter/counter/a";
    for amount in [2, 3] {
        let called = grid.command(counter, "add", json!({"amount": amount}));
        println!("a counter command uses {} fuel", called.fuel);
    }
    let large = json!({"amount": 1, "padding": ["é".repeat(7_000)]});
    assert_eq!(
        grid.command(counter, "add", large).done(),
        json!({"value": 6})
    );
    let Outcome::Rejected { code, message } =
        grid.command(counter, "add", json!({"amount": "1"})).outcome
    else {
        panic!()
    };
    assert!(
        code == "bad_request" && message.contains("expected i64"),
        "{message}"
    );

    // A forced deployment has left state that the counter cannot read.
    let mut grid = Grid::with(
        &Script::new("counter")
            .item("command", "spoil", "(call $put '' '[]')")
            .named("counter")
            .build(),
    );
    grid.command(counter, "spoil", json!({})).done();
    grid.deploy(COUNTER);
    let message = grid
        .command(counter, "add", json!({"amount": 1}))
        .failed(Cause::Panic);
    assert!(message.contains("add a migration"), "{message}");
}
