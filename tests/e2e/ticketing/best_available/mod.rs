//! A Python model, written from the documented rules, sells seats in random halls and expects the same seats as the grid.

use std::process::Command;

use serde_json::Value;

use crate::support::Grid;

const MODEL: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../tests/e2e/ticketing/best_available/model/sell.py"
);
const SALES: u64 = 300;
/// The cases that the random sales must cover.
const CASES: [&str; 12] = [
    "apart",
    "halls sold out",
    "in a row with an aisle",
    "of a price",
    "of a section",
    "picked by label",
    "poor view",
    "refusals",
    "releases",
    "standing",
    "tables",
    "wheelchairs",
];

/// For a test that has a grid and Python anyway.
pub(crate) fn assert_seats_match_model(grid: &Grid) {
    let mut python = Command::new("python3");
    python.args(["-B", MODEL, grid.gateway(0), &format!("--sales={SALES}")]);
    let output = tokio::task::block_in_place(|| python.output()).expect("Python is installed");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
    let seen: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    assert_eq!(seen["sales"], SALES, "{seen}");
    for case in CASES {
        assert!(seen[case].as_u64() > Some(0), "no {case}: {seen}");
    }
}
