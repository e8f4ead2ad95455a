//! After large inputs within the limits, a grid still backs up, restarts and archives, and reports its state accurately.

use std::path::Path;

use jiff::{SignedDuration, Timestamp};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{Grid, grid_command, person, short_or_full, text, wait_for};

const HOST: u128 = 9;

async fn event(grid: &Grid, rows: Value, about: Value) -> String {
    let now = Timestamp::now();
    let body = json!({
        "name": "Concert", "currency": "EUR", "about": about, "max_seats_per_buyer": 10,
        "on_sale_at": now - SignedDuration::from_hours(1), "starts_at": now + SignedDuration::from_hours(1),
        "sections": [{"name": "A", "price": "20.00", "rows": rows}],
    });
    text(&grid.post("/v1/events", person(HOST), body).await["event_id"]).to_owned()
}

fn finding(grid: &Grid, code: &str) -> Option<Value> {
    let report = grid.run(&["doctor"]).json;
    let mut findings = report["findings"].as_array().expect("a list").iter();
    findings.find(|finding| finding["code"] == code).cloned()
}

async fn gauge(grid: &Grid, name: &str) -> f64 {
    let scrape = http_client::plain()
        .get(format!("{}/metrics", grid.gateway(0)))
        .send()
        .await
        .expect("the metrics");
    let scrape = scrape.text().await.expect("text");
    let line = scrape
        .lines()
        .find(|line| line.starts_with(&format!("{name}{{")));
    line.and_then(|line| line.rsplit(' ').next()?.parse().ok())
        .expect(name)
}

async fn a_filling_event_is_listed_then_a_finding_then_full(grid: &Grid, event_id: &str) {
    let listed = grid.run(&["entities"]).done()["entities"][0].clone();
    assert_eq!(
        (text(&listed["entity"]), text(&listed["kind"])),
        (event_id, "event")
    );
    let set_budget = |percent: u64| {
        let bytes = listed["bytes"].as_u64().expect("a size") * 100 / percent;
        let body = json!({"entity": event_id, "bytes": bytes}).to_string();
        grid.run(&["call", "set_budget", "--with", &body]).done();
    };
    set_budget(69);
    assert_eq!(finding(grid, "entity_near_budget"), None);
    set_budget(71);
    let near = finding(grid, "entity_near_budget").expect("a finding");
    assert_eq!(near["subject"], format!("event {event_id}"));
    assert!((0.7..0.72).contains(&gauge(grid, "grid_entity_budget_used_ratio").await));

    let holds = format!("/v1/events/{event_id}/holds");
    let held = grid.post(&holds, person(1), json!({"quantity": 1})).await;
    set_budget(100);
    assert!(finding(grid, "entity_full").is_some());
    let (status, rejection) = grid
        .call(0, Method::POST, &holds, person(2), json!({"quantity": 1}))
        .await;
    assert_eq!((status, text(&rejection["code"])), (409, "entity_full"));
    let confirm = format!("{holds}/{}/confirm", text(&held["hold_id"]));
    grid.post(&confirm, person(1), json!({"payment_reference": "card"}))
        .await;
}

async fn dry_runs_stay_out_of_the_log(grid: &Grid, event_id: &str) {
    let before = gauge(grid, "grid_remembered_commands").await;
    let changes = json!([{"section": "A", "seat_use": "held_back"}]);
    let edit = json!({"event_id": event_id, "changes": changes, "dry_run": true});
    assert_eq!(
        grid.post("/v1/shows/hall", person(HOST), edit).await["held_back"],
        10
    );
    let sale =
        json!({"event_id": event_id, "wish": {"quantity": 2}, "way": "terminal", "dry_run": true});
    assert_eq!(
        grid.post("/v1/shows/counter", person(HOST), sale).await["total"]["amount"],
        "40.00"
    );
    assert_eq!(gauge(grid, "grid_remembered_commands").await, before);
}

async fn a_failed_snapshot_is_a_finding_and_stops_nothing(grid: &Grid, data_dir: &Path) {
    let (directory, moved) = (data_dir.join("node-1/snapshots/p0"), data_dir.join("moved"));
    let node = grid.node_pid(1);
    std::fs::rename(&directory, &moved).expect("moved away");
    grid.post("/v1/items", person(HOST), json!({"name": "Jug"}))
        .await;
    assert_ne!(grid.run(&["snapshot", "take"]).code, 0);
    assert!(finding(grid, "snapshot_failed").is_some());
    assert_eq!(gauge(grid, "grid_snapshot_failing").await, 1.0);
    grid.post("/v1/items", person(HOST), json!({"name": "Jug"}))
        .await;

    std::fs::rename(&moved, &directory).expect("moved back");
    grid.run(&["snapshot", "take"]).done();
    assert_eq!(
        (finding(grid, "snapshot_failed"), grid.node_pid(1)),
        (None, node)
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_event_with_large_replies_is_saved_often_and_the_grid_backs_up_and_restarts() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let (data_dir, arguments) = (
        folder.path().join("data"),
        ["--nodes=1", "--partitions=1", "--no-database"],
    );
    let grid = Grid::up_without_defaults(&data_dir, &arguments, &[]);
    let outline: Vec<_> = (0..100).map(|corner| [1_000, 1_000 + corner]).collect();
    let landmarks = vec![json!({"label": "Bar", "outline": outline}); 200];
    let event_id = event(
        &grid,
        json!([{"name": "1", "seats": 10}]),
        json!({"landmarks": landmarks}),
    )
    .await;
    let save = json!({"event_id": event_id, "name": "Concert"});
    for _ in 0..short_or_full(5, 500) {
        grid.post("/v1/shows/edit", person(HOST), save.clone())
            .await;
    }
    assert!((500_000.0..40_000_000.0).contains(&gauge(&grid, "grid_remembered_bytes").await));
    let save_once = |grid: &Grid| {
        grid.run(&[
            "call",
            "edit_event",
            "--with",
            &save.to_string(),
            "--key",
            "once",
        ])
        .done()
    };
    let first_reply = save_once(&grid);

    dry_runs_stay_out_of_the_log(&grid, &event_id).await;
    a_filling_event_is_listed_then_a_finding_then_full(&grid, &event_id).await;
    a_failed_snapshot_is_a_finding_and_stops_nothing(&grid, &data_dir).await;
    let backup = folder.path().join("backup");
    grid.run(&["backup", "create", &backup.display().to_string()])
        .done();
    let verified = grid_command()
        .args(["backup", "verify"])
        .arg(&backup)
        .output()
        .expect("the command runs");
    assert!(verified.status.success(), "{verified:?}");
    grid.stop().await;

    let grid = Grid::up_without_defaults(&data_dir, &arguments, &[]);
    grid.post(
        "/v1/shows/edit",
        person(HOST),
        json!({"event_id": event_id, "name": "Gala"}),
    )
    .await;
    assert_eq!(save_once(&grid), first_reply);
    assert!(finding(&grid, "entity_full").is_some());
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_large_event_is_archived_and_brought_back() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_without_defaults(folder.path(), &["--partitions=1"], &[]);
    if !grid.has_database() {
        return;
    }
    let outline = vec![[100_000, 100_000]; 200];
    let row = |number: u32| json!({"name": number.to_string(), "seats": 1, "outline": outline});
    let rows = (0..short_or_full(500, 4_000)).map(row).collect();
    let event_id = event(&grid, Value::Array(rows), json!({})).await;
    grid.post(
        "/v1/sales/cancel",
        person(HOST),
        json!({"event_id": event_id}),
    )
    .await;
    let zones = ["Asia/Tokyo", "Europe/Paris", "America/Lima"];
    for (gateway, zone) in zones.into_iter().enumerate().take(short_or_full(1, 3)) {
        let is_archived =
            async || (grid.run(&["event", "archive", &event_id]).code == 0).then_some(());
        wait_for("the event is archived", is_archived).await;
        assert_eq!(grid.run(&["entities"]).done()["entities"], json!([]));
        let body = json!({"event_id": event_id, "time_zone": zone});
        let is_back = async || {
            let (status, _) = grid
                .call(
                    gateway,
                    Method::POST,
                    "/v1/sales/time-zone",
                    person(HOST),
                    body.clone(),
                )
                .await;
            (status == 200).then_some(())
        };
        wait_for("the event is back", is_back).await;
    }
    grid.run(&["verify"]).done();
    grid.stop().await;
}
