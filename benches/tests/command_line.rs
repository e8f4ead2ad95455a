//! Tests of the `grid-load` binary itself. They also make `cargo test --workspace` build it, which the tests of `grid load` need.

use std::process::{Command, Output};

fn grid_load(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_grid-load"));
    command.args(arguments).output().expect("grid-load starts")
}

#[test]
fn workloads_are_accepted_with_and_without_the_load_prefix() {
    let help = grid_load(&["--help"]);
    let text = String::from_utf8(help.stdout).expect("text");
    assert!(
        help.status.success() && text.contains("\n  onsale "),
        "{text}"
    );
    assert!(!text.contains("\n  load "), "`load` is hidden: {text}");
    let own = grid_load(&["onsale", "--help"]);
    let behind_grid = grid_load(&["load", "onsale", "--help"]);
    assert!(own.status.success() && behind_grid.status.success());
    assert_eq!(grid_load(&["onsale", "--rate=0"]).status.code(), Some(2));
}

#[test]
fn a_missing_grid_is_reported_as_unreachable() {
    let nowhere = grid_load(&["--json", "--data-dir", "/nowhere", "onsale"]);
    assert_eq!(nowhere.status.code(), Some(3), "{nowhere:?}");
    let text = String::from_utf8(nowhere.stdout).expect("text");
    assert!(
        text.starts_with(r#"{"error":{"code":"unreachable""#),
        "{text}"
    );
}
