//! The metrics and the doctor's findings of a deployed unit, from its deployment through a faulty upgrade to its removal.

use serde_json::{Value, json};
use test_support::modules::{PARKING_1, PARKING_2};

use super::metrics::{Scrape, check, documented_metrics};
use crate::support::{Grid, person, text, wait_for};
use crate::units::deploy;

/// The values of a metric's series on all nodes.
async fn values(grid: &Grid, name: &str) -> Vec<f64> {
    let mut all = Vec::new();
    for node in 0..3 {
        let scrape = Scrape::of(grid.gateway(node)).await;
        all.extend(scrape.values(&format!("{name}{{")));
    }
    all
}

/// Waits, because no node exports a partition's gauges while its leader changes.
async fn wait_for_sum(grid: &Grid, name: &str, expected: f64) {
    wait_for(&format!("{name} sums up to {expected}"), async || {
        let values = values(grid, name).await;
        (!values.is_empty() && values.iter().sum::<f64>() == expected).then_some(())
    })
    .await;
}

fn unit_findings(grid: &Grid) -> Vec<String> {
    let report = grid.run(&["doctor"]).json;
    let findings = report["findings"].as_array().expect("a list").iter();
    let of_unit = findings.filter(|finding| finding["subject"] == "unit parking");
    let codes = of_unit.map(|finding| text(&finding["code"]).to_owned());
    codes.collect()
}

fn open(grid: &Grid, garage: &str) {
    let input = json!({"name": garage, "spaces": 5, "hold_seconds": 600}).to_string();
    let entity = format!("parking/garage/{garage}");
    grid.run(&["call", &entity, "open", "--with", &input])
        .done();
}

async fn command(grid: &Grid, path: &str, input: Value) -> Value {
    let path = format!("/v1/units/parking/garage/{path}");
    grid.post(&path, person(1), input).await
}

/// The first version, but it stores the field `taken` under a wrong name. The second version cannot migrate that state.
fn with_misspelt_state() -> Vec<u8> {
    let mut module = PARKING_1.to_vec();
    while let Some(at) = module.windows(5).position(|word| word == b"taken") {
        module[at + 4] = b'x';
    }
    module
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_and_the_doctor_follow_a_unit_through_a_faulty_upgrade() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_without_defaults(folder.path(), &["--no-database", "--partitions=2"], &[]);
    deploy(&grid, &with_misspelt_state(), &["--webhook", "full="]);
    open(&grid, "old");
    wait_for_sum(&grid, "grid_unit_entities", 1.0).await;
    wait_for_sum(&grid, "grid_unit_calls_total", 1.0).await;
    for name in documented_metrics().keys() {
        if name.starts_with("grid_unit_") {
            wait_for(name, async || values(&grid, name).await.pop()).await;
        }
    }
    check(&Scrape::of(grid.gateway(0)).await);
    assert_eq!(unit_findings(&grid), [""; 0]);

    // The old garage cannot be migrated, so a message to it fails.
    deploy(&grid, PARKING_2, &["--force"]);
    open(&grid, "new");
    let held = command(&grid, "new/hold", json!({"plate": "B-SG 2"})).await;
    wait_for_sum(&grid, "grid_unit_timers", 1.0).await;
    let id = &held["reservation_id"];
    command(&grid, "new/confirm", json!({"reservation_id": id})).await;
    let transfer = json!({"reservation_id": id, "to": "old"});
    command(&grid, "new/transfer", transfer).await;
    wait_for_sum(&grid, "grid_unit_failed_tasks", 1.0).await;
    wait_for_sum(&grid, "grid_unit_unmigrated_entities", 1.0).await;
    wait_for_sum(&grid, "grid_unit_version", 2.0 * 2.0).await;
    let expected = ["unit_tasks_failed", "unit_migration_stuck"];
    assert_eq!(unit_findings(&grid), expected);

    grid.run(&["unit", "discard", "parking", "--yes"]).done();
    wait_for_sum(&grid, "grid_unit_failed_tasks", 0.0).await;
    grid.run(&["unit", "remove", "parking", "--yes"]).done();
    wait_for("the unit's gauges disappear", async || {
        let left = values(&grid, "grid_unit_entities").await;
        left.is_empty().then_some(())
    })
    .await;
    grid.stop().await;
}
