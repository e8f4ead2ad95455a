//! The parking example is upgraded and rolled back under load while leaders are killed, then restored in both ways.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Instant;

use data_pump::database::Database;
use serde_json::{Value, json};
use spacegrid_client::{Client, Gateways};
use test_support::modules::{PARKING_1, PARKING_2};
use uuid::Uuid;

use super::{deploy, module_file};
use crate::storage::restores::{restore, server, verify};
use crate::support::nodes::leader_in;
use crate::support::{
    Grid, TIMEOUT, grid as run_grid, person, short_or_full, sigkill, text, wait_for,
};

const GARAGES: usize = 6;
const DRIVERS: usize = 6;
const SPACES: u64 = 500;

fn garage(number: usize) -> String {
    format!("parking/garage/g{}", number % GARAGES)
}

#[derive(Default)]
struct Load {
    rounds: AtomicU64,
    is_over: AtomicBool,
}

/// Holds, confirms and transfers a reservation, and releases it except in the last round. Any failed request panics: the client
/// retries only with the same key, so a command that applied twice would leave a space taken or get `not_found`.
async fn drive(gateways: Vec<String>, driver: usize, load: Arc<Load>) -> (String, Value) {
    let gateways = Gateways::new(&gateways).expect("addresses");
    let mut client = Client::connect_within(gateways, person(driver as u128), TIMEOUT)
        .await
        .expect("connected");
    let (from, to) = (garage(driver), garage(driver + 1));
    loop {
        let held: Value = client
            .unit_command(&from, "hold", &json!({"plate": "B 1"}))
            .await
            .expect("held");
        let id = json!({"reservation_id": held["reservation_id"]});
        let _: Value = client
            .unit_command(&from, "confirm", &id)
            .await
            .expect("confirmed");
        let transfer = json!({"reservation_id": id["reservation_id"], "to": to.rsplit('/').next()});
        let _: Value = client
            .unit_command(&from, "transfer", &transfer)
            .await
            .expect("offered");
        let deadline = Instant::now() + TIMEOUT;
        while let Err(error) = client.unit_query::<Value>(&to, "find", &id).await {
            assert!(
                error.to_string().contains("no such reservation") && Instant::now() < deadline,
                "{error}"
            );
        }
        load.rounds.fetch_add(1, Ordering::Relaxed);
        if load.is_over.load(Ordering::Relaxed) {
            return (to, id);
        }
        let _: Value = client
            .unit_command(&to, "release", &id)
            .await
            .expect("released");
    }
}

pub(super) async fn admin(grid: &Grid, path: &str) -> Option<Value> {
    let request = http_client::plain().get(format!("{}/admin/v1/{path}", grid.last_gateway()));
    request
        .bearer_auth(grid.admin_token())
        .send()
        .await
        .ok()?
        .error_for_status()
        .ok()?
        .json()
        .await
        .ok()
}

/// Starts a change, kills a partition's leader as soon as the change is seen, and waits for its end.
async fn change_under_a_kill(grid: &Grid, arguments: &[&str], partition: u32) {
    let leader = wait_for("the grid is healthy", async || {
        let status = admin(grid, "status")
            .await
            .filter(|_| grid.run(&["status"]).json["state"] == "healthy")?;
        leader_in(&status, partition)
    });
    let (leader, before) = (
        leader.await,
        grid.run(&["unit", "describe", "parking"]).done(),
    );
    let mut change = grid.spawn(arguments);
    // A tight loop, because a deployment takes only a fraction of a second.
    while admin(grid, "units/parking")
        .await
        .is_none_or(|now| now["epoch"] == before["epoch"] && now["pending"].is_null())
    {
        assert!(
            change
                .try_wait()
                .expect("our child")
                .is_none_or(|status| status.success())
        );
    }
    sigkill(grid.node_pid(leader));
    let status = wait_for("the change ends", async || {
        change.try_wait().expect("our child")
    })
    .await;
    assert!(status.success(), "{arguments:?}");
}

async fn taken(grid: &Grid) -> Vec<u64> {
    let mut taken = Vec::new();
    for number in 0..GARAGES {
        let overview = grid
            .get(&format!("/v1/units/{}/overview", garage(number)), person(0))
            .await;
        taken.push(SPACES - overview["free"].as_u64().expect("a number"));
    }
    taken
}

fn path_str(path: &Path) -> &str {
    path.to_str().expect("a plain path")
}

/// Restores the grid from SQL alone and from its backup. Both must have the reservations, and take the next version.
async fn check_restores(
    folder: &Path,
    database: &Database,
    reservations: &BTreeMap<Uuid, (String, Value)>,
    next_version: u32,
) {
    let place = |name: &str| folder.join(name);
    let with_database = ["--database-url", database.url.as_str()];
    // The restore replays the archived log, and compares the state hash with the old grid's after its last entry.
    let restored = restore(
        database,
        &place("from-sql"),
        &["--keys", path_str(&place("first"))],
    )
    .done();
    for partition in restored["partitions"].as_array().expect("a list") {
        assert_eq!(partition["proven_index"], partition["index"], "{partition}");
    }
    run_grid(&[
        "--data-dir",
        path_str(&place("from-backup")),
        "backup",
        "restore",
        path_str(&place("backup")),
        "--nodes=1",
    ])
    .done();
    for (name, arguments) in [
        ("from-sql", &with_database[..]),
        ("from-backup", &["--no-database"]),
    ] {
        let grid = Grid::up_without_defaults(&place(name), arguments, &[]);
        assert_eq!(taken(&grid).await, [1; GARAGES], "{name}");
        for (driver, (garage, id)) in reservations {
            let find = format!(
                "/v1/units/{garage}/find?reservation_id={}",
                text(&id["reservation_id"])
            );
            assert_eq!(grid.get(&find, *driver).await["status"], "confirmed");
        }
        assert_eq!(deploy(&grid, PARKING_2, &[])["version"], next_version);
        if name == "from-sql" {
            verify(&grid);
        }
        grid.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn parking_is_upgraded_and_rolled_back_under_load_and_kills_and_is_restored() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(database) = server(folder.path()).await else {
        return;
    };
    let place = |name: &str| folder.path().join(name);
    let with_database = ["--database-url", database.url.as_str()];
    let grid = Grid::up_with(&place("first"), &with_database);
    deploy(&grid, PARKING_1, &["--webhook=full="]);
    let open = json!({"name": "", "spaces": SPACES, "hold_seconds": 3_600}).to_string();
    for number in 0..GARAGES {
        grid.run(&["call", &garage(number), "open", "--with", &open])
            .done();
    }

    let load = Arc::new(Load::default());
    let gateways: Vec<_> = (0..3).map(|place| grid.gateway(place).to_owned()).collect();
    let drivers: Vec<_> = (0..DRIVERS)
        .map(|driver| tokio::spawn(drive(gateways.clone(), driver, Arc::clone(&load))))
        .collect();
    let more_rounds = async || {
        let wanted = load.rounds.load(Ordering::Relaxed) + 2 * DRIVERS as u64;
        wait_for("the drivers go on", async || {
            assert!(
                !drivers.iter().any(|driver| driver.is_finished()),
                "a request has failed"
            );
            (load.rounds.load(Ordering::Relaxed) >= wanted).then_some(())
        })
        .await;
    };
    let (second, cycles) = (module_file(PARKING_2), short_or_full(1, 5));
    for cycle in 0..cycles {
        more_rounds().await;
        change_under_a_kill(&grid, &["unit", "deploy", path_str(second.path())], 0).await;
        more_rounds().await;
        change_under_a_kill(&grid, &["unit", "rollback", "parking"], cycle % 4).await;
    }
    more_rounds().await;
    load.is_over.store(true, Ordering::Relaxed);
    let mut reservations = BTreeMap::new();
    for (number, driver) in (0..).zip(drivers) {
        reservations.insert(person(number), driver.await.expect("no request has failed"));
    }
    wait_for("the transfers end", async || {
        (taken(&grid).await == [1; GARAGES]).then_some(())
    })
    .await;
    let described = grid.run(&["unit", "describe", "parking"]).done();
    assert_eq!(described["active"]["version"], 1);
    assert_eq!(
        described["history"].as_array().map(Vec::len),
        Some(1 + 2 * cycles as usize)
    );
    assert_eq!(grid.run(&["unit", "logs", "parking"]).done(), json!([]));
    println!(
        "{} rounds of five requests",
        load.rounds.load(Ordering::Relaxed)
    );
    wait_for("the killed node is back", async || {
        (grid.run(&["status"]).json["state"] == "healthy").then_some(())
    })
    .await;
    verify(&grid);
    assert_eq!(grid.run(&["audit", "verify"]).done()["ok"], true);
    grid.run(&["backup", "create", path_str(&place("backup"))])
        .done();
    grid.stop().await;

    check_restores(folder.path(), &database, &reservations, cycles + 2).await;
    database.stop().await.expect("stops");
}
