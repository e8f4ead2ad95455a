//! Transfers between many wallets while leaders are killed: each transfer is applied once, and the accounts balance.

use std::io::Read as _;
use std::process::Child;

use serde_json::{Value, json};

use crate::released::list;
use crate::support::{Grid, grid as run_grid, sigkill, text, wait_for};

const ACCOUNTS: i64 = 500;
/// The balance that `grid load transfers` gives each wallet.
const ACCOUNT_CENTS: i64 = 1_000_000;
const PARTITIONS: u32 = 4;

async fn await_more_transfers(grid: &Grid, load: &mut Child) {
    let before = applied_commands(grid);
    wait_for("money is under way", async || {
        let has_ended = load.try_wait().expect("our child").is_some();
        assert!(!has_ended, "the load must outlast the faults");
        (applied_commands(grid) > before + 500).then_some(())
    })
    .await;
}

/// The money of all users but the operator.
async fn cents_in_wallets(grid: &Grid) -> i64 {
    let operator = &grid.run(&["call", "wallets"]).done()["user"];
    let mut cents = 0;
    for partition in 0..PARTITIONS {
        let records = list(grid, &format!("/admin/v1/partitions/{partition}/records")).await;
        let wallets = records
            .iter()
            .filter(|record| record["kind"] == "wallet" && record["entity"] != *operator);
        let available = wallets.map(|wallet| amount(&wallet["data"]["available"]["amount"]));
        cents += available.sum::<i64>();
    }
    cents
}

fn amount(decimal: &Value) -> i64 {
    let digits = text(decimal).replace('.', "");
    digits.parse().expect("an amount")
}

/// The number of commands that the leaders have idempotency records of.
fn applied_commands(grid: &Grid) -> u64 {
    let status = grid.run(&["status"]).done();
    let nodes = status["nodes"].as_array().expect("nodes");
    let replicas = nodes
        .iter()
        .filter_map(|node| node["status"]["replicas"].as_array())
        .flatten();
    replicas
        .filter(|replica| replica["role"] == "leader")
        .filter_map(|replica| replica["remembered_commands"].as_u64())
        .sum()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn killed_leaders_neither_make_nor_lose_money() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let (grid, _sandbox) = Grid::up_with_sandbox(folder.path(), &[]).await;
    let stop_file = folder.path().join("stop");
    let mut load = grid.spawn(&[
        "load",
        "transfers",
        "--user=00000000-0000-4000-8000-000000000001",
        "--accounts=500",
        "--connections=4",
        "--alpha=1.5",
        "--in-flight=1",
        "--duration=5m",
        &format!("--stop-file={}", stop_file.display()),
    ]);
    let backup = folder.path().join("backup");
    let backup = backup.to_str().expect("plain");
    await_more_transfers(&grid, &mut load).await;
    grid.run(&["backup", "create", backup]).done();
    for node in [1, 2] {
        await_more_transfers(&grid, &mut load).await;
        let pid = grid.node_pid(node);
        sigkill(pid);
        wait_for("the node is started again", async || {
            (grid.node_pid(node) != pid).then_some(())
        })
        .await;
    }
    await_more_transfers(&grid, &mut load).await;
    std::fs::write(&stop_file, "").expect("written");
    let mut output = String::new();
    let pipe = load.stdout.take().expect("piped");
    let read = { pipe }.read_to_string(&mut output);
    let status = load.wait().expect("our child");
    read.expect("readable");
    let report: Value = serde_json::from_str(&output).unwrap_or_else(|_| panic!("JSON: {output}"));
    assert!(status.success(), "{report:#}");
    assert_eq!(report["differences"], Value::Array(Vec::new()));
    assert!(
        report["phases"][0]["transfers"].as_u64() > Some(500),
        "{report:#}"
    );

    let verdict = grid.run(&["verify"]).done();
    assert_eq!(verdict["ok"], true, "{verdict:#}");
    let trial = grid.run(&["report", "trial_balance"]).done();
    let rows = trial["rows"].as_array().expect("rows");
    assert!(!rows.is_empty());
    let balances = rows.iter().map(|row| amount(&row["balance"]));
    assert_eq!(balances.sum::<i64>(), 0, "{trial:#}");
    for row in rows {
        let off = row["off_wallets"].as_str().unwrap_or("0.00");
        assert_eq!(off, "0.00", "{trial:#}");
    }
    grid.stop().await;

    let copy = folder.path().join("copy");
    let copy_dir = copy.to_str().expect("plain");
    run_grid(&["--data-dir", copy_dir, "backup", "restore", backup]).done();
    let grid = Grid::up_with(&copy, &["--no-database"]);
    wait_for("the backup has every cent once", async || {
        (cents_in_wallets(&grid).await == ACCOUNTS * ACCOUNT_CENTS).then_some(())
    })
    .await;
    assert_eq!(grid.run(&["partition", "settle"]).done(), json!([]));
    grid.stop().await;
}
