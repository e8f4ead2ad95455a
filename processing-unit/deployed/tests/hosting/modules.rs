//! Files that cannot be deployed, the bound that metering puts on real work, and the state in which each call starts.

use deployed_units::module::prepare;
use proptest::prelude::*;
use serde_json::json;
use test_support::modules::COUNTER;

use crate::grid::{Expect as _, Grid};
use crate::script::Script;

#[test]
fn an_invalid_module_is_rejected_with_its_cause() {
    let text = |text: &str| wat::parse_str(text).unwrap();
    let with = |extra: &str| Script::new("test").with(extra).build();
    let exports =
        r#"(memory (export "memory") 1) (func (export "spacegrid_call") (param i32 i32))"#;
    let describing = |body: &str| {
        text(&format!(
            r#"(module {exports} (func (export "spacegrid_describe") {body}))"#
        ))
    };
    let item = |kind, name| Script::new("test").item(kind, name, "");
    let files = [
        (Vec::new(), "not a WebAssembly module"),
        (
            b"[package]\nname = \"counter\"".to_vec(),
            "not a WebAssembly module",
        ),
        (COUNTER[..COUNTER.len() / 2].to_vec(), "invalid"),
        (
            [b"\0asm".as_slice(), &vec![0; 100 << 20]].concat(),
            "larger than 8 MiB",
        ),
        (b"\0asm\x0d\0\x01\0".to_vec(), "component"),
        (text("(module)"), "does not export `spacegrid_call`"),
        (
            text(r#"(module (import "wasi_snapshot_preview1" "fd_write" (func)))"#),
            "no WASI",
        ),
        (
            text(r#"(module (import "env" "time" (func)))"#),
            "remove the library",
        ),
        (
            text(r#"(module (import "spacegrid_v3" "get" (func)))"#),
            "versions 1 and 2 of the module interface",
        ),
        (
            text(r#"(module (import "spacegrid_v1" "memory" (memory 1)))"#),
            "only the functions",
        ),
        (text("(module (memory 257))"), "limit is 16384"),
        (text("(module (memory 1 1 shared))"), "unsupported feature"),
        (
            with("(func (drop (v128.const i64x2 0 0)))"),
            "unsupported feature",
        ),
        (
            with("(table 1 funcref) (func (drop (table.grow (ref.null func) (i32.const 9))))"),
            "changes tables",
        ),
        (with("(table 100000000 funcref)"), "table elements"),
        (with("(func $s) (start $s)"), "start function"),
        (
            with(&format!("(func (local {}))", "i64 ".repeat(5_000))),
            "locals",
        ),
        (
            with(&format!("(data \"{}\")", "x".repeat(2 << 20))),
            "limit is 2048 KiB",
        ),
        (describing("(param i32)"), "does not load"),
        (
            describing("(loop $l (drop (memory.grow (i32.const 9))) (br $l))"),
            "cannot describe itself",
        ),
        (describing(""), "manifest is invalid"),
        (Script::new("Test").build(), "not a valid name"),
        (
            item("command", "a").item("query", "a", "").build(),
            "more than one handler `a`",
        ),
        (item("watch", "a").build(), "has no roles"),
        (
            Script::new("test").migration(1, 3, "").build(),
            "consecutive",
        ),
    ];
    for (file, expected) in files {
        let reason = prepare(&file).map(drop).expect_err(expected);
        assert!(reason.contains(expected), "{expected}: {reason}");
    }
}

/// Nested blocks, branches and bounded loops. Each piece of straight code counts its own instructions in `$ran`.
fn code() -> impl Strategy<Value = String> {
    let straight = (1..20_usize).prop_map(|pairs| {
        let count = 4 + 2 * pairs;
        format!(
            "(global.set $ran (i32.add (global.get $ran) (i32.const {count}))) {}",
            "(drop (i32.const 0))".repeat(pairs)
        )
    });
    straight.prop_recursive(5, 60, 4, |inner| {
        let sequence = prop::collection::vec(inner, 1..4).prop_map(|parts| parts.concat());
        (sequence.clone(), sequence, 0..5, 1..64).prop_map(|(first, second, form, mask)| {
            let condition = format!("(i32.and (global.get $ran) (i32.const {mask}))");
            let again =
                "(i32.gt_s (local.tee $i (i32.sub (local.get $i) (i32.const 1))) (i32.const 0))";
            match form {
                0 => format!("(if {condition} (then {first}) (else {second}))"),
                1 => format!("(block {first} (br_if 0 {condition}) {second})"),
                2 => format!("(block (block (br_table 0 1 {condition})) {first}) {second}"),
                3 => format!("(loop {first} (br_if 0 {again}) {second})"),
                _ => format!(
                    "(loop (block (br_if 0 {condition}) {first}) {second} (br_if 0 {again}))"
                ),
            }
        })
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    #[test]
    fn a_call_pays_for_at_least_the_instructions_that_it_runs(code in code()) {
        let run = format!("(local.set $i (i32.const 300)) {code} (call $report)");
        let report = "(global $ran (mut i32) (i32.const 0)) (func $report (local $at i32) (local.set $at (i32.const 60000))
            (loop (i32.store8 (local.tee $at (i32.sub (local.get $at) (i32.const 1))) (i32.add (i32.const 48) (i32.rem_u (global.get $ran) (i32.const 10))))
                (global.set $ran (i32.div_u (global.get $ran) (i32.const 10))) (br_if 0 (global.get $ran)))
            (call $reply (local.get $at) (i32.sub (i32.const 60000) (local.get $at))))";
        let script = Script::new("test").with(report).item("command", "idle", "(call $report)");
        let mut grid = Grid::with(&script.item("command", "run", &run).build());
        let idle = grid.command("test/thing/a", "idle", json!({})).fuel;
        let called = grid.command("test/thing/a", "run", json!({}));
        let (fuel, ran) = (called.fuel, called.done().as_u64().unwrap());
        // The idle call pays in advance for a little of the other's code.
        prop_assert!(fuel + 200 >= idle + ran, "{fuel} fuel for {ran} instructions");
    }

    #[test]
    fn a_damaged_module_is_refused_or_runs_without_harm(changes in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..4)) {
        let mut file = Script::new("test").item("command", "run", &crate::script::repeat(9, "(call $put 'k' '1')")).build();
        for (at, byte) in changes {
            *at.get_mut(&mut file) = byte;
        }
        if prepare(&file).is_ok() {
            let mut grid = Grid::with(&file);
            grid.command("test/thing/a", "run", json!({}));
            grid.check();
        }
    }
}

/// A module of interface 2. `run` executes `code`, and `sum` returns a checksum of the global `$g` and 16 KiB of memory.
fn checksum_module(init: &str, code: &str) -> String {
    let items =
        ["run", "sum"].map(|name| json!({"kind": "command", "name": name, "roles": ["anyone"]}));
    let entity = json!({"name": "thing", "state_version": 1, "items": items});
    let manifest = json!({"name": "test", "interface": 2, "entities": [entity]}).to_string();
    let length = manifest.len();
    format!(
        r#"(module (import "spacegrid_v2" "reply" (func $reply (param i32 i32)))
        (import "spacegrid_v2" "input" (func $input (result i32))) (import "spacegrid_v2" "read" (func $read (param i32)))
        (memory (export "memory") 1) (global $g (mut i64) (i64.const 0)) (data (i32.const 60000) {manifest:?})
        (func (export "spacegrid_init") {init})
        (func (export "spacegrid_describe") (call $reply (i32.const 60000) (i32.const {length})))
        (func (export "spacegrid_call") (param i32 i32) (local $a i32) (local $b i32) (local $i i32)
            (if (i32.eqz (local.get 1)) (then {code} return))
            (loop (global.set $g (i64.add (global.get $g) (i64.load (local.get $i))))
                (br_if 0 (i32.lt_u (local.tee $i (i32.add (local.get $i) (i32.const 8))) (i32.const 16384))))
            (i32.store (i32.const 50000) (i32.const 0x803)) (i64.store (i32.const 50004) (global.get $g))
            (call $reply (i32.const 50000) (i32.const 12))))"#
    )
}

#[test]
fn calls_start_from_the_initialisers_state_and_pay_only_for_their_own_writes() {
    let costs = [0, 200].map(|pages| {
        // Counting takes more fuel than a call has.
        let init = format!(
            "(drop (memory.grow (i32.const {pages}))) (i32.store (i32.const 800) (i32.const 7))
            (loop (global.set $g (i64.add (global.get $g) (i64.const 1))) (br_if 0 (i64.lt_u (global.get $g) (i64.const 600000))))"
        );
        let code = format!("(i32.store (i32.const 800) (i32.const 9)) (i32.store (i32.const {}) (i32.const 9))", pages << 16 | 9_000);
        let mut grid = Grid::with(&wat::parse_str(checksum_module(&init, &code)).unwrap());
        let called = grid.command("test/thing/a", "run", json!({}));
        grid.check();
        assert_eq!(grid.command("test/thing/a", "sum", json!({})).done(), 600_007);
        (called.fuel, called.done())
    });
    assert_eq!(costs[0], costs[1]);
}

#[test]
fn a_value_that_is_fetched_and_never_read_costs_fuel() {
    let put = format!("(call $put 'rows/a' '\"{}\"')", "x".repeat(32 << 10));
    let script = Script::new("test").item("command", "put", &put);
    let script = script.item("command", "get", "(drop (call $get 'rows/a'))");
    let mut grid = Grid::with(&script.build());
    let absent = grid.command("test/thing/a", "get", json!({})).fuel;
    grid.command("test/thing/a", "put", json!({})).done();
    assert!(grid.command("test/thing/a", "get", json!({})).fuel > absent + 3_000);
}

#[test]
fn an_invalid_module_of_interface_2_is_rejected_with_advice() {
    let changed = |from, to| checksum_module("", "").replacen(from, to, 1);
    let large = "(drop (memory.grow (i32.const 40))) (memory.fill (i32.const 65536) (i32.const 1) (i32.const 2200000))";
    for (text, expected) in [
        (checksum_module("unreachable", ""), "initialiser failed"),
        (checksum_module("(param i32)", ""), "does not load"),
        (checksum_module(large, ""), "build less there"),
        (
            checksum_module("", "(i32.store8 1 (i32.const 0) (i32.const 0))"),
            "invalid",
        ),
        (
            changed(r#"interface\":2"#, r#"interface\":1"#),
            "its manifest needs",
        ),
        (changed("spacegrid_v2", "spacegrid_v1"), "the same SDK"),
        (
            changed("spacegrid_v2", "__wbindgen_placeholder__"),
            "chrono with `default-features = false`",
        ),
    ] {
        let reason = prepare(&wat::parse_str(text).unwrap())
            .map(drop)
            .expect_err(expected);
        assert!(reason.contains(expected), "{expected}: {reason}");
    }
}

/// Every kind of write, through pointers that change in branches and loops.
fn writes() -> impl Strategy<Value = String> {
    let number = prop_oneof![0..16, 1_010..1_030, 0..3_000];
    let write = ("[aab]", number, 0..13).prop_map(|(local, number, form)| {
        let (at, constant) = (
            format!("(local.get ${local})"),
            format!("(i32.const {number})"),
        );
        let moved = format!("(i32.rem_u (i32.add {at} (i32.const 3071)) (i32.const 9216))");
        match form {
            0 | 1 => format!("(local.set ${local} {moved})"),
            2 => format!("(i32.store {at} (local.tee ${local} {moved}))"),
            3 => format!("(f64.store offset={number} (i32.add {at} {constant}) (f64.const 0.1))"),
            4 => format!("(f32.store {moved} (f32.const 0.1))"),
            5 => format!("(i32.store16 offset={number} {constant} (i32.const -1))"),
            6 => format!("(memory.fill {at} (i32.const 1) {constant})"),
            7 => format!("(memory.copy {at} (i32.const 60000) {constant})"),
            8 => format!("(drop (call $input)) (call $read {at})"),
            _ => format!("(i64.store offset={number} {at} (i64.const -1))"),
        }
    });
    write.prop_recursive(3, 16, 4, |inner| {
        let sequence = prop::collection::vec(inner, 1..3).prop_map(|parts| parts.concat());
        ([sequence.clone(), sequence.clone(), sequence], 0..5, 0..2).prop_map(|([first, second, third], form, taken)| {
            let condition = format!("(i32.const {taken})");
            let again = "(i32.lt_u (local.tee $i (i32.add (local.get $i) (i32.const 1))) (i32.const 2))";
            match form {
                0 => format!("(if {condition} (then {first}) (else {second})) {third}"),
                1 => format!("{first} (if {condition} (then {second})) {third}"),
                2 => format!("(block {first} (br_if 0 {condition}) {second}) {third}"),
                3 => format!("(block (block (br_table 0 1 {condition}) {first}) {second} (br 0)) {third}"),
                _ => format!("{first} (loop {second} {third} (br_if 0 {again}))"),
            }
        })
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn no_write_outlasts_its_call(code in writes(), end in "|unreachable") {
        let code = format!("(local.set $a (i32.const 4095)) {code} {end}");
        let mut grid = Grid::with(&wat::parse_str(checksum_module("", &code)).unwrap());
        grid.command("test/thing/a", "run", json!({"text": "x".repeat(3_000)}));
        prop_assert_eq!(grid.command("test/thing/a", "sum", json!({})).done(), 0);
    }
}
