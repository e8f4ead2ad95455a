//! Files that cannot be deployed, and the bound that metering puts on real work.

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
            text(r#"(module (import "spacegrid_v2" "get" (func)))"#),
            "version 1 of the module interface",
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
