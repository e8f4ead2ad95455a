//! `grid restore`: a grid is lost with all its disks, and is rebuilt from the database alone.

mod consistency;
mod with_backup;

use std::path::Path;

use data_pump::database::{
    Database, DatabaseChoice, DatabaseError, DatabaseOptions, find_or_start,
};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};
use sqlx::{Connection, PgConnection};

use crate::support::{Grid, Outcome, grid as run_grid, person, sigkill, sold, text, wait_for};

/// A PostgreSQL server that is independent of the grid, and so outlives its nodes.
pub(crate) async fn server(folder: &Path) -> Option<Database> {
    let mut options = DatabaseOptions::new(folder.join("sql"));
    options.choice = DatabaseChoice::Supervised;
    match find_or_start(options).await {
        Ok(database) => Some(database),
        Err(DatabaseError::NotInstalled) => {
            test_support::skip!("no PostgreSQL is installed on this machine");
            None
        }
        Err(error) => panic!("{error}"),
    }
}

pub(crate) fn restore(database: &Database, data_dir: &Path, arguments: &[&str]) -> Outcome {
    let path = data_dir.to_str().expect("a plain path");
    let mut all = vec![
        "--data-dir",
        path,
        "restore",
        "--database-url",
        &database.url,
    ];
    all.extend(arguments);
    run_grid(&all)
}

pub(crate) async fn buy(grid: &Grid, event_id: &str, buyer: u128, seats: u32) {
    let holds = format!("/v1/events/{event_id}/holds");
    let hold = json!({"quantity": seats, "best_available": true});
    let hold = grid.post(&holds, person(buyer), hold).await;
    let confirm = format!("{holds}/{}/confirm", text(&hold["hold_id"]));
    let payment = json!({"payment_reference": format!("p-{buyer}")});
    grid.post(&confirm, person(buyer), payment).await;
}

/// An event with four seats sold, and an auction with two bids.
async fn sell_and_bid(grid: &Grid) -> (String, String) {
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]).to_owned();
    buy(grid, &event_id, 1, 4).await;
    let auction = ["auction", "create", "Clock", "--starting-price", "10.00"];
    let auction = grid.run(&auction).done();
    let auction_id = text(&auction["auction_id"]).to_owned();
    for (bidder, amount) in [(3, "10.00"), (4, "12.00")] {
        bid(grid, &auction_id, bidder, amount).await;
    }
    (event_id, auction_id)
}

async fn bid(grid: &Grid, auction_id: &str, bidder: u128, amount: &str) {
    let bids = format!("/v1/auctions/{auction_id}/bids");
    grid.post(&bids, person(bidder), json!({"amount": amount}))
        .await;
}

/// Tops up a wallet at the sandbox.
pub(crate) async fn pay_in(grid: &Grid, payer: u128) {
    let payer = person(payer);
    let money = json!({"money": {"amount": "20.00", "currency": "EUR"}});
    grid.post("/v1/wallets/top-up", payer, money).await;
    let page = wait_for("the provider has a page", async || {
        let wallets = grid.get("/v1/wallets", payer).await;
        Some(wallets["payments"][0]["url"].as_str()?.to_owned())
    })
    .await;
    let form = http_client::plain().post(page).body("choice=pay&back=");
    let form = form.header("content-type", "application/x-www-form-urlencoded");
    let paid = form.send().await.expect("an answer");
    assert!(paid.status().is_success(), "{paid:?}");
    wait_for("the wallet is credited", async || {
        let wallets = grid.get("/v1/wallets", payer).await;
        (wallets["payments"] == json!([])).then_some(())
    })
    .await;
}

fn seats_sold(grid: &Grid, event_id: &str) -> u64 {
    sold(&grid.run(&["event", "show", event_id]).done())
}

fn bids(grid: &Grid, auction_id: &str) -> Value {
    grid.run(&["auction", "show", auction_id]).done()["bids"].clone()
}

/// Kills all of a grid's processes before any can notice that the others are gone.
fn kill_all(grid: Grid) {
    let nodes: Vec<i32> = (1..=3).map(|node| grid.node_pid(node)).collect();
    for node in &nodes {
        kill(Pid::from_raw(*node), Signal::SIGSTOP).expect("running");
    }
    drop(grid);
    for node in nodes {
        sigkill(node);
    }
}

/// A session takes the pump's name once the restore has found no pump. A lock holds the restore at its check of the
/// archive keys, which comes between its two checks for pumps.
async fn a_reconnecting_pump_stops_the_restore(url: &str, data_dir: &Path, keys: &Path) {
    const IS_WAITING: &str = "SELECT EXISTS (SELECT FROM pg_locks
        WHERE relation = 'log_snapshot_chunks'::regclass AND mode = 'AccessShareLock' AND NOT granted)";
    let mut pump = PgConnection::connect(url).await.expect("a connection");
    let mut blocker = PgConnection::connect(url).await.expect("a connection");
    let lock = sqlx::raw_sql("BEGIN; LOCK TABLE log_snapshot_chunks");
    lock.execute(&mut blocker).await.expect("locked");
    let arguments = [
        format!("--data-dir={}", data_dir.display()),
        "restore".to_owned(),
        format!("--database-url={url}"),
        format!("--keys={}", keys.display()),
        "--accept-data-loss".to_owned(),
    ];
    let restoring =
        tokio::task::spawn_blocking(move || run_grid(&arguments.each_ref().map(String::as_str)));
    wait_for("the restore waits", async || {
        let is_waiting: bool = sqlx::query_scalar(IS_WAITING)
            .fetch_one(&mut pump)
            .await
            .ok()?;
        is_waiting.then_some(())
    })
    .await;
    let rename = sqlx::query("SET application_name = 'spacegrid-pump'");
    rename.execute(&mut pump).await.expect("renamed");
    blocker.close().await.expect("unlocked");
    let refused = restoring.await.expect("no panic");
    assert_eq!(refused.json["error"]["code"], "grid_running", "{refused:?}");
    assert!(!data_dir.join("node-1").exists());
    pump.close().await.expect("closed");
}

/// Follows docs/operating/secrets.md, and starts the grid.
fn replace_leaked_identity_key(data_dir: &Path, arguments: &[&str]) -> Grid {
    let read = |name: &str| std::fs::read_to_string(data_dir.join(name)).expect("a key");
    let (leaked, ticket_key) = (read("identity.pub"), read("ticket.key"));
    std::fs::write(data_dir.join("identity.key"), "07".repeat(32)).expect("written");
    let refused = run_grid(&[
        "--data-dir",
        data_dir.to_str().expect("plain"),
        "up",
        "--port=0",
    ]);
    assert!(refused.json.to_string().contains("leaked"), "{refused:?}");
    let grid = Grid::up_with(data_dir, &[arguments, &["--new-keys"]].concat());
    assert!(!read("identity.pub").contains(leaked.trim()));
    assert_eq!(read("ticket.key"), ticket_key);
    grid
}

/// Runs `grid verify`, which waits until the tables match the grid.
pub(crate) fn verify(grid: &Grid) {
    let verdict = grid.run(&["verify"]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopped_grid_is_restored_from_the_database_alone() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(database) = server(folder.path()).await else {
        return;
    };
    let with_database = ["--database-url", database.url.as_str()];
    let first = folder.path().join("first");
    let grid = Grid::up_with(&first, &with_database);
    let (event_id, auction_id) = sell_and_bid(&grid).await;
    let tickets = grid.get("/v1/me/tickets", person(1)).await;
    let key = grid.get("/v1/ticket-key", person(1)).await;
    let grid_id = grid.ready["grid_id"].clone();
    verify(&grid);
    let running = restore(&database, &folder.path().join("second"), &[]);
    assert_eq!(running.json["error"]["code"], "data_loss", "{running:?}");
    let running = restore(
        &database,
        &folder.path().join("second"),
        &["--accept-data-loss"],
    );
    assert_eq!(running.json["error"]["code"], "grid_running", "{running:?}");
    let status = grid.run(&["pump", "status"]).done();
    let partitions = status["partitions"].as_array().expect("partitions");
    // A partition without a stamped entry has no earliest time to go back to.
    let is_archived = |status: &Value| status["archive"]["earliest"].is_string();
    assert!(partitions.iter().any(is_archived), "{status}");
    grid.stop().await;
    // An empty directory where the disk was not mounted.
    let empty = folder.path().join("empty");
    let up = ["up", "--port", "0", "--database-url", &database.url];
    let unmounted = [
        ["--data-dir", empty.to_str().expect("plain")].as_slice(),
        &up,
    ]
    .concat();
    let unmounted = run_grid(&unmounted);
    assert_eq!(unmounted.code, 6, "{unmounted:?}");
    assert!(
        unmounted.json.to_string().contains("mounted"),
        "{unmounted:?}"
    );
    let saved_keys = folder.path().join("kept");
    std::fs::create_dir(&saved_keys).expect("made");
    for key in ["ticket.key", "identity.key", "audit.key"] {
        std::fs::copy(first.join(key), saved_keys.join(key)).expect("copied");
    }
    std::fs::remove_dir_all(&first).expect("removed");

    let second = folder.path().join("second");
    let saved_keys = ["--keys", saved_keys.to_str().expect("plain")];
    let restored = restore(&database, &second, &saved_keys).done();
    assert_eq!(restored["from_grid"], grid_id, "{restored}");
    assert_eq!(restored["continued"], true);
    assert_eq!(restored["accepted_data_loss"], false);
    let partitions = restored["partitions"].as_array().expect("a list");
    assert_eq!(partitions.len(), 4, "{restored}");
    for partition in partitions {
        let (proven, index) = (&partition["proven_index"], &partition["index"]);
        assert_eq!(proven, index, "{partition}");
    }
    let again = restore(&database, &second, &saved_keys);
    assert_eq!(again.code, 6, "a directory in use is refused: {again:?}");

    let (grid, _sandbox) = Grid::up_with_sandbox(&second, &with_database).await;
    assert_eq!(grid.ready["grid_id"], restored["grid_id"]);
    grid.run(&["outbox", "release"]).done();
    pay_in(&grid, 2).await;
    let mine = grid.get("/v1/me/tickets", person(1)).await;
    assert_eq!(mine, tickets);
    assert_eq!(grid.get("/v1/ticket-key", person(1)).await, key);
    assert_eq!(bids(&grid, &auction_id), 2);
    buy(&grid, &event_id, 2, 3).await;
    bid(&grid, &auction_id, 3, "13.00").await;
    assert_eq!(seats_sold(&grid, &event_id), 7);
    verify(&grid);
    let trail = grid.run(&["audit", "verify"]).done();
    assert_eq!(trail["ok"], true, "{trail}");
    let partitions = trail["partitions"].as_array().expect("a list");
    for partition in partitions.iter().filter(|found| found["facts"] != 0) {
        assert_eq!(partition["seams"][0]["from_grid"], grid_id, "{partition}");
    }
    grid.stop().await;
    database.stop().await.expect("stops");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_needs_consent_to_possible_loss_and_retires_the_old_grid() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(database) = server(folder.path()).await else {
        return;
    };
    let with_database = ["--database-url", database.url.as_str()];
    let place = |name: &str| folder.path().join(name);
    let grid = Grid::up_with(&place("first"), &with_database);
    let (event_id, auction_id) = sell_and_bid(&grid).await;
    let between = jiff::Timestamp::now();
    wait_for("the next moment", async || {
        (jiff::Timestamp::now().as_millisecond() > between.as_millisecond()).then_some(())
    })
    .await;
    buy(&grid, &event_id, 2, 3).await;
    bid(&grid, &auction_id, 3, "13.00").await;
    verify(&grid);
    kill_all(grid);

    let first = place("first");
    let keys = ["--keys", first.to_str().expect("plain")];
    let refused = restore(&database, &place("second"), &keys);
    assert_eq!(refused.code, 1, "{refused:?}");
    assert_eq!(refused.json["error"]["code"], "data_loss", "{refused:?}");
    a_reconnecting_pump_stops_the_restore(&database.url, &place("second"), &first).await;
    let accepted = [&keys[..], &["--accept-data-loss"]].concat();
    let accepted = restore(&database, &place("second"), &accepted).done();
    assert_eq!(accepted["accepted_data_loss"], true);
    let grid = Grid::up_with(&place("second"), &with_database);
    assert_eq!(seats_sold(&grid, &event_id), 7);
    assert_eq!(bids(&grid, &auction_id), 3);
    verify(&grid);
    grid.stop().await;

    // The grid that was presumed lost starts again.
    let old = Grid::up_with(&place("first"), &with_database);
    let findings = old.run(&["doctor"]).json["findings"].to_string();
    assert!(findings.contains("grid_retired"), "{findings}");
    old.stop().await;
    // The retirement needs no database.
    let old = Grid::up_with(&place("first"), &["--no-database"]);
    let refused = old.run(&["event", "show", &event_id]);
    assert!(refused.json.to_string().contains("retired"), "{refused:?}");
    drop(old);

    let mistyped = [&keys[..], &["--until=2016-01-01T00:00:00Z"]].concat();
    let warning = restore(&database, &place("mistyped"), &mistyped).errors;
    assert!(warning.contains("the restored grid is empty"), "{warning}");

    let until = between.to_string();
    let past = [&keys[..], &["--until", &until]].concat();
    let past = restore(&database, &place("past"), &past).done();
    assert_eq!(past["continued"], false, "{past}");
    let grid = Grid::up_with(&place("past"), &["--no-database"]);
    assert_eq!(seats_sold(&grid, &event_id), 4);
    assert_eq!(bids(&grid, &auction_id), 2);
    buy(&grid, &event_id, 6, 2).await;
    grid.stop().await;
    // The database still belongs to the restored grid.
    let grid = replace_leaked_identity_key(&place("second"), &with_database);
    assert_eq!(seats_sold(&grid, &event_id), 7);
    buy(&grid, &event_id, 7, 1).await;
    verify(&grid);
    grid.stop().await;
    database.stop().await.expect("stops");
}
