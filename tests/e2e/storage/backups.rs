//! A backup of a running grid, the metrics during the backup, and a grid that is restored from it.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::storage::restores::pay_in;
use crate::support::{Grid, grid as run_grid, person, text};

async fn has_metrics(grid: &Grid) {
    let metrics = http_client::plain()
        .get(format!("{}/metrics", grid.gateway(0)))
        .send()
        .await;
    let metrics = metrics.expect("a response").text().await.expect("text");
    for name in [
        "grid_commit_seconds_bucket",
        "grid_queue_seconds_count",
        "grid_apply_seconds_sum",
        "grid_wal_fsync_seconds_bucket",
        "grid_replication_lag_entries{",
        "gateway_requests_total{",
        "grid_disk_free_bytes",
        "grid_replicate_seconds_count",
        "grid_start_seconds{",
        "grid_cluster_map_epoch",
        "grid_proposal_queue_bytes{",
        "gateway_waiting_events",
    ] {
        assert!(metrics.contains(name), "{name} is missing:\n{metrics}");
    }
}

/// Sets each part of the placement policy that a backup keeps.
fn set_policy(grid: &Grid) {
    grid.run(&["scale", "set", "--nodes-max", "12"]).done();
    grid.run(&["placement", "set", "--never-lead", "3"]).done();
    let event = json!({
        "name": "Final", "currency": "EUR", "dedicated": true, "max_seats_per_buyer": 4,
        "on_sale_at": "2090-01-01T00:00:00Z", "starts_at": "2090-02-01T00:00:00Z",
        "sections": [{"name": "A", "price": "20.00", "rows": [{"name": "1", "seats": 5}]}],
    });
    grid.run(&["call", "create_event", "--with", &event.to_string()])
        .done();
}

fn policy(grid: &Grid) -> [Value; 3] {
    let placement = grid.run(&["placement"]).done();
    ["/leaders", "/scaling", "/reservations/0"]
        .map(|part| placement["policy"].pointer(part).expect(part).clone())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_becomes_a_grid_with_the_same_sales() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let path = |name: &str| folder.path().join(name).to_str().expect("plain").to_owned();
    let grid = Grid::up(&folder.path().join("first"));
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]).to_owned();
    let holds = format!("/v1/events/{event_id}/holds");
    let hold = json!({"quantity": 4, "best_available": true});
    let hold = grid.post(&holds, person(1), hold).await;
    let confirm = format!("{holds}/{}/confirm", text(&hold["hold_id"]));
    let bought = grid
        .post(&confirm, person(1), json!({"payment_reference": "p"}))
        .await;
    let key = grid.get("/v1/ticket-key", person(1)).await;

    set_policy(&grid);
    grid.run(&["operator", "add", "ann"]).done();
    let old_policy = policy(&grid);
    let created = grid.run(&["backup", "create", &path("backup")]).done();
    assert_eq!(
        created["files"].as_array().map(Vec::len),
        Some(4),
        "{created}"
    );
    // Every leader has committed an entry by now.
    has_metrics(&grid).await;
    let again = grid.run(&["backup", "create", &path("backup")]);
    assert_eq!(again.code, 2, "nothing is overwritten: {again:?}");
    grid.stop().await;
    let verified = run_grid(&["backup", "verify", &path("backup")]).done();
    assert_eq!(verified, created);
    let (to, node) = (path("salvaged"), path("first/node-1"));
    let salvage = [
        "backup",
        "salvage",
        &to,
        "--node-dir",
        &node,
        "--keys",
        &path("first"),
        "--accept-data-loss",
    ];
    assert_eq!(
        run_grid(&salvage).done()["policy"]["scaling"],
        old_policy[1]
    );

    let restore = |to: &str| {
        let (to, from) = (path(to), path("backup"));
        run_grid(&[
            "--data-dir",
            &to,
            "backup",
            "restore",
            &from,
            "--nodes",
            "3",
        ])
    };
    let restored = restore("second").done();
    assert_ne!(
        restored["grid_id"], created["grid_id"],
        "a restored grid has a new ID"
    );
    assert_eq!(restore("second").code, 6, "a directory in use is refused");
    let (grid, _sandbox) = Grid::up_with_sandbox(&folder.path().join("second"), &[]).await;
    assert_eq!(policy(&grid), old_policy);
    let listed = grid.run(&["operator", "list"]).done();
    assert_eq!(listed["operators"], json!([]), "no token returns");
    let mine = grid.get("/v1/me/tickets", person(1)).await;
    let ids = |tickets: &Value| -> BTreeSet<String> {
        let tickets = tickets.as_array().expect("a list").iter();
        tickets
            .map(|ticket| text(&ticket["ticket_id"]).to_owned())
            .collect()
    };
    assert_eq!(ids(&mine["items"]), ids(&bought["tickets"]), "{mine}");
    // Sold tickets are still valid at check-in, and sales continue.
    assert_eq!(grid.get("/v1/ticket-key", person(1)).await, key);
    let next = json!({"quantity": 1, "best_available": true});
    grid.post(&holds, person(2), next).await;
    grid.run(&["outbox", "release"]).done();
    pay_in(&grid, 2).await;
    if grid.has_database() {
        grid.run(&["pump", "resync", "--repair"]).done();
        let trail = grid.run(&["audit", "verify"]).done();
        assert_eq!(trail["ok"], true, "{trail}");
    }
    grid.stop().await;

    let file = folder.path().join("backup/p1.snap");
    let mut bytes = std::fs::read(&file).expect("a file");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(&file, bytes).expect("written");
    let damaged = run_grid(&["backup", "verify", &path("backup")]);
    assert_eq!(damaged.code, 4, "{damaged:?}");
    assert_eq!(restore("third").code, 4);
}
