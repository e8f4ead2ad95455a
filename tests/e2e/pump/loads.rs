//! The data pump scenarios of `grid load` at a small scale: they run, and no change fails, is lost or is duplicated.

use serde_json::Value;

use crate::operations::loads::{assert_had_load, measure_small};
use crate::support::{Grid, short_or_full};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn database_lag_outages_and_kills_lose_and_repeat_no_change() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up(folder.path());
    if !grid.has_database() {
        return;
    }
    measure_lag(&grid);
    run_outage(&grid);
    run_kills(&grid);
    let verdict = grid.run(&["verify"]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");
    grid.stop().await;
}

fn assert_checked(report: &Value) {
    let check = &report["check"];
    assert!(check["acknowledged"].as_u64() > Some(0), "{check}");
    assert_eq!(check["sql"], "checked", "{check}");
    assert_eq!(check["differences"], serde_json::json!([]), "{check}");
    assert_eq!(report["figures"]["failed"], 0, "{report:#}");
}

/// Kills pumps and their database repeatedly.
fn run_kills(grid: &Grid) {
    // Both seeds kill the database before a node in one round, and after a node in another.
    let (kills, seed) = short_or_full((2, "--seed=2"), (4, "--seed=7"));
    let report = measure_small(grid, &["pump-faults", &format!("--kills={kills}"), seed]);
    assert_checked(&report);
    let scenario = &report["story"];
    assert_had_load(&scenario["phase"]);
    assert!(
        report["figures"]["disconnects"].as_u64() > Some(0),
        "{report:#}"
    );
    assert_eq!(
        scenario["kills"].as_array().map(Vec::len),
        Some(kills),
        "{scenario:#}"
    );
    assert!(
        scenario["database_kills"].as_u64() > Some(0),
        "{scenario:#}"
    );
}

/// A database outage causes no rejections, and the pump catches up afterwards.
fn run_outage(grid: &Grid) {
    let away = [
        "database-away",
        "--warm-up=1s",
        "--away=4s",
        "--rounds=1",
        "--bare=1s",
    ];
    let report = measure_small(grid, &away);
    let round = &report["rounds"][0];
    assert_checked(round);
    let scenario = &round["story"];
    assert_had_load(&scenario["window"]);
    assert_eq!(scenario["refused"], 0, "{scenario:#}");
    assert!(scenario["changes"].as_u64() > Some(100), "{scenario:#}");
    assert_eq!(
        scenario["bare"].as_array().map(Vec::len),
        Some(2),
        "{scenario:#}"
    );
    println!(
        "MEASURED caught up at {} changes/s, bare {}",
        scenario["changes_per_s"], scenario["bare"]
    );
}

/// Measures the pump's lag, and the latency with and without the pump.
fn measure_lag(grid: &Grid) {
    let lag = ["pump-lag", "--duration=2s", "--rounds=2"];
    let report = measure_small(grid, &lag);
    assert_checked(&report);
    let scenario = &report["story"];
    assert_eq!(scenario["rounds"].as_array().map(Vec::len), Some(2));
    assert!(
        scenario["lag"]["samples"].as_u64() > Some(10),
        "{scenario:#}"
    );
    assert!(
        scenario["p99_without_ms"].as_f64() > Some(0.0),
        "{scenario:#}"
    );
    // The pump runs again in the end.
    let status = grid.run(&["pump", "status"]).done();
    let pumps = status["partitions"].as_array().expect("a list");
    assert!(pumps.iter().all(|pump| pump["paused"] == false), "{status}");
    println!("MEASURED lag: {}", scenario["lag"]);
}
