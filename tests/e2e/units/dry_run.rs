//! `grid unit deploy --dry-run` finds one bad row: among 500,000 with `TEST_FULL=1`.

use std::time::Instant;

use serde_json::{Value, json};
use spacegrid_client::{Client, Gateways};
use test_support::modules::{FEATURES_1, FEATURES_2};

use super::{deploy, try_deploy};
use crate::support::{Grid, TIMEOUT, person, short_or_full};

const BOARD: &str = "features/board/a";
const BATCH_ROWS: usize = 250;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dry_run_names_the_one_bad_row_and_changes_nothing() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let arguments = ["--nodes=1", "--partitions=2", "--no-database"];
    let grid = Grid::up_without_defaults(&folder.path().join("data"), &arguments, &[]);
    let run = |line: &str| grid.run(&line.split(' ').collect::<Vec<_>>()).done();
    let first = deploy(&grid, FEATURES_1, &["--service=payments=", "--dry-run"]);
    assert_eq!(first["values"], 0);
    assert_eq!(
        deploy(&grid, FEATURES_1, &["--service=payments="])["changed"],
        true
    );
    run("unit limits features --unit-bytes 1GiB --entity-bytes 128MiB --call-share 10000000");

    // The short form still needs a second page.
    let rows: usize = short_or_full(15_000, 500_000);
    let gateways = Gateways::new([grid.gateway(0)]).expect("an address");
    let mut client = Client::connect_within(gateways, person(1), TIMEOUT)
        .await
        .expect("connected");
    for from in (0..rows).step_by(BATCH_ROWS) {
        let span = json!({"from": from, "count": BATCH_ROWS});
        let _: Value = client
            .unit_command(BOARD, "fill", &span)
            .await
            .expect("filled");
    }
    let player = format!("p{:07}", rows - 7);
    let unlucky = json!({"player": player, "points": -13});
    run(&format!("call {BOARD} set --with {unlucky}"));

    let state = || {
        (
            run("unit describe features")["epoch"].clone(),
            run("unit entities features"),
        )
    };
    let (before, started) = (state(), Instant::now());
    let outcome = try_deploy(&grid, FEATURES_2, &["--dry-run"]);
    let report = &outcome.json;
    println!("{:?}: {report}", started.elapsed());
    assert_eq!(outcome.code, 1, "{outcome:?}");
    assert_eq!(report["values"], rows + 1);
    let failed = &report["findings"]["fails"]["board/scores"];
    assert_eq!(failed["count"], 1);
    assert_eq!(failed["examples"][0]["entity"], BOARD);
    assert_eq!(failed["examples"][0]["key"], format!("scores/{player}"));
    assert_eq!(
        report["findings"],
        json!({"fails": {"board/scores": failed}})
    );
    assert_eq!(state(), before);
    grid.stop().await;
}
