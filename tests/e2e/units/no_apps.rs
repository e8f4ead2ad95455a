//! The platform without the applications. `TEST_GRID` runs the first test on the platform-only build.

use std::path::Path;

use reqwest::Method;
use serde_json::{Value, json};
use spacegrid_client::{Client, Gateways, Identity, UnitUpdate};
use test_support::modules::PARKING_1;
use tokio::time::timeout;

use super::deploy;
use super::sql::{await_rows, database, stdout_of};
use crate::cluster::members::JoinProcess;
use crate::pages::console::visit_platform_console;
use crate::storage::restores::{restore, server, verify};
use crate::support::nodes::free_address;
use crate::support::{Grid, TIMEOUT, grid as run_grid, person, sigkill, text, wait_for};

const GARAGE: &str = "parking/garage/north";
const HOLD: &str = "/v1/units/parking/garage/north/hold";

fn up_with_tokens(data_dir: &Path, arguments: &[&str]) -> Grid {
    // A joining node inherits the grid's configuration file, but not its environment.
    let config = data_dir.with_extension("toml");
    std::fs::write(&config, "[gateway.identity]\nmode = \"token\"\n").expect("written");
    let config = format!("--config={}", config.display());
    let mut grid = Grid::up_with(data_dir, &[arguments, &[config.as_str()]].concat());
    let issued = grid
        .run(&["token", "issue", "--user", &person(1).to_string()])
        .done();
    grid.tokens
        .insert(person(1), text(&issued["token"]).to_owned());
    grid
}

async fn hold(grid: &Grid, plate: &str) {
    grid.post(HOLD, person(1), json!({"plate": plate})).await;
}

async fn connect_to_standalone_gateway(grid: &Grid) -> Client {
    let gateways = Gateways::new([grid.gateway_process(0)]).expect("an address");
    let identity = Identity::token(&grid.tokens[&person(1)]);
    Client::connect_as_within(gateways, identity, TIMEOUT)
        .await
        .expect("connected")
}

async fn the_first_hold_reaches_a_subscriber(grid: &Grid) {
    let mut subscriber = connect_to_standalone_gateway(grid).await;
    subscriber.subscribe_unit(GARAGE).await.expect("subscribed");
    let mut next = async || {
        let update = timeout(TIMEOUT, subscriber.next_unit_update()).await;
        update.expect("in time").expect("an update")
    };
    assert!(matches!(next().await, UnitUpdate::Snapshot { .. }));
    hold(grid, "A 1").await;
    // The snapshot may come from a follower that has not applied the garage's opening yet.
    loop {
        match next().await {
            UnitUpdate::Event { data, .. } if data["free"] == 9 => {}
            UnitUpdate::Event { name, data, .. } => {
                assert_eq!(name, "occupancy_changed");
                assert_eq!(data["free"], 8);
                break;
            }
            other => panic!("{other:?}"),
        }
    }
}

/// Other findings are allowed, because a busy machine's disk may be slow and its database may lag.
fn assert_no_findings_about_apps(grid: &Grid) {
    let report = grid.run(&["doctor"]).json;
    let about_apps = [
        "buyers_confirm_payments",
        "mail_server_away",
        "notifications_dropped",
        "notifications_wait",
        "provider_away",
        "setting_ignored",
        "settings_differ",
    ];
    for finding in report["findings"].as_array().expect("a list") {
        let misses_a_table = finding.to_string().contains("does not exist");
        assert!(
            !about_apps.contains(&text(&finding["code"])) && !misses_a_table,
            "{finding}"
        );
    }
}

async fn assert_no_metrics_of_payment_providers(grid: &Grid) {
    let response = http_client::plain()
        .get(format!("{}/metrics", grid.gateway(0)))
        .bearer_auth(grid.admin_token())
        .send()
        .await;
    let metrics = response.expect("served").text().await.expect("text");
    // Webhook receivers share their metric with the providers, so an error page or a renamed label fails here.
    assert!(metrics.contains(r#"service="signal""#), "{metrics}");
    for provider in ["stripe", "yookassa", r#"service="provider""#] {
        assert!(!metrics.contains(provider), "{provider}: {metrics}");
    }
}

/// Checks the number of taken spaces in memory and in SQL, and that the database has none of the applications' tables.
async fn assert_taken(grid: &Grid, data_dir: &Path, taken: u64) {
    assert_eq!(
        grid.run(&["call", GARAGE, "overview"]).done()["free"],
        9 - taken
    );
    assert!(grid.has_database());
    let sql = &mut database(data_dir).await;
    await_rows(
        sql,
        "SELECT count(*) FROM unit_parking.garage_reservations",
        &[&format!("({taken})")],
    )
    .await;
    let of_apps = "SELECT table_name FROM information_schema.tables
        WHERE table_schema = current_schema() AND table_name ~ 'ticket|seat|auction|bid|wallet|purchase|picture'";
    await_rows(sql, of_apps, &[]).await;
    verify(grid);
}

async fn assert_serves_only_the_platform(grid: &Grid) {
    for path in [
        "/v1/events",
        "/v1/auctions",
        "/v1/wallets",
        "/v1/ticket-key",
        "/login",
    ] {
        for gateway in [grid.gateway(0), grid.gateway_process(0)] {
            let (status, _) = grid
                .call_at(gateway, Method::GET, path, person(1), Value::Null)
                .await;
            assert_eq!(status, 404, "{gateway}{path}");
        }
    }
    let paths = &grid.get("/openapi.json", person(1)).await["paths"];
    assert!(paths["/v1/events"].is_null() && paths["/v1/units"].is_object());
    let (status, _) = grid
        .call(
            0,
            Method::POST,
            HOLD,
            person(2),
            json!({"plate": "no token"}),
        )
        .await;
    assert_eq!(status, 401);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_platform_alone_runs_a_unit_through_a_failover_and_both_restores() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(postgres) = server(folder.path()).await else {
        return;
    };
    let path = |name: &str| folder.path().join(name);
    let argument = |name: &str| path(name).display().to_string();
    let with_database = format!("--database-url={}", postgres.url);
    let grid = up_with_tokens(
        &path("first"),
        &["--no-apps", "--gateways=1", &with_database],
    );
    deploy(&grid, PARKING_1, &["--webhook=full="]);
    let opening = json!({"name": "North", "spaces": 9, "hold_seconds": 3600}).to_string();
    grid.run(&["call", GARAGE, "open", "--with", &opening])
        .done();
    the_first_hold_reaches_a_subscriber(&grid).await;
    assert_taken(&grid, &path("first"), 1).await;
    assert_serves_only_the_platform(&grid).await;
    assert_no_findings_about_apps(&grid);
    assert_no_metrics_of_payment_providers(&grid).await;
    visit_platform_console(&grid).await;
    grid.run(&["backup", "create", &argument("backup")]).done();

    // One of the three leads the garage's partition. The client retries a hold with the same idempotency key.
    let mut client = connect_to_standalone_gateway(&grid).await;
    for node in 1..=3 {
        let killed = grid.node_pid(node);
        sigkill(killed);
        let input = json!({"plate": format!("B {node}")});
        let _: Value = client
            .unit_command(GARAGE, "hold", &input)
            .await
            .expect("held");
        wait_for("the killed node is back", async || {
            (grid.node_pid(node) != killed && grid.run(&["status"]).json["state"] == "healthy")
                .then_some(())
        })
        .await;
    }
    drop(client);
    assert_taken(&grid, &path("first"), 4).await;
    grid.run(&["audit", "verify"]).done();
    assert!(stdout_of(&path("first"), &["replay", GARAGE, "--private"]).contains("B 3"));
    grid.stop().await;

    // From here on the choice comes from the stored data, without the flag.
    restore(
        &postgres,
        &path("from-sql"),
        &["--nodes=1", "--keys", &argument("first")],
    )
    .done();
    let grid = up_with_tokens(&path("from-sql"), &[&with_database]);
    hold(&grid, "C 1").await;
    assert_taken(&grid, &path("from-sql"), 5).await;
    grid.stop().await;

    run_grid(&[
        "--data-dir",
        &argument("from-backup"),
        "backup",
        "restore",
        &argument("backup"),
        "--nodes=1",
    ])
    .done();
    let grid = up_with_tokens(&path("from-backup"), &[]);
    // The new database is empty, and the log begins at the backup.
    assert!(grid.has_database());
    grid.run(&["pump", "resync", "--repair"]).done();
    hold(&grid, "D 1").await;
    assert_taken(&grid, &path("from-backup"), 2).await;
    let joined = JoinProcess::start(&grid, &[]);
    assert_eq!(joined.ready["ready"], true, "{}", joined.ready);
    grid.stop().await;
    postgres.stop().await.expect("stops");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_the_applications_cannot_join_or_open_a_grid_that_has_them() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let data_dir = folder.path().display();
    let grid = Grid::up_with(folder.path(), &["--no-database", "--nodes=1"]);
    let members = || grid.run(&["node", "list"]).done()["nodes"].take();
    // Inside the data directory, `grid.json` would stop the node before its handshake.
    let node_dir = tempfile::tempdir().expect("temporary directory");
    let joining = JoinProcess::start_command(
        &grid,
        &[
            "node",
            "--no-apps",
            "--no-database",
            "--node-id=2",
            "--partitions=4",
            &format!("--grid-id={}", text(&grid.ready["grid_id"])),
            &format!("--members=1={}", text(&members()[0]["peer_address"])),
            &format!("--raft-listen={}", free_address()),
            &format!("--gateway-listen={}", free_address()),
            &format!("--node-dir={}", node_dir.path().display()),
            &format!("--ticket-key={data_dir}/ticket.key"),
        ],
    );
    let error = &joining.ready["error"];
    assert_eq!(error["code"], "node_stopped", "{error}");
    assert!(text(&error["message"]).contains("apps=false"), "{error}");
    assert_eq!(members().as_array().map(Vec::len), Some(1));
    grid.stop().await;

    let opened = run_grid(&[
        &format!("--data-dir={data_dir}"),
        "up",
        "--port=0",
        "--no-apps",
    ]);
    assert!(
        opened.code == 2 && opened.json.to_string().contains("--no-apps"),
        "{opened:?}"
    );
}
