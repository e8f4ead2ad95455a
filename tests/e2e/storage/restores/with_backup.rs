//! `grid restore --backup` with a database that is newer than the backup in some partitions. The recovery drill covers dumps.

use grid_core::SlotLayout;
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::{buy, restore, seats_sold, server, verify};
use crate::support::{Grid, person, text, wait_for};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_partition_is_restored_from_the_newer_of_backup_and_database() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(database) = server(folder.path()).await else {
        return;
    };
    let path = |name: &str| folder.path().join(name);
    let arguments = ["--nodes=1", "--database-url", &database.url];
    let back_up = |grid: &Grid, name: &str| {
        let directory = path(name).display().to_string();
        grid.run(&["backup", "create", &directory]).done();
        format!("--backup={directory}")
    };
    let recover = |name: &str, backup: &str| {
        restore(
            &database,
            &path(name),
            &[backup, "--nodes=1", "--accept-data-loss"],
        )
    };
    let layout = SlotLayout::new(4).expect("a layout");
    let partition = |id: &str| layout.partition_of(id.parse().expect("an ID")).0;

    let grid = Grid::up_with(&path("first"), &arguments);
    let behind = small_event(&grid).await;
    let ahead = wait_for("an event in another partition", async || {
        Some(small_event(&grid).await).filter(|id| partition(id) != partition(&behind))
    })
    .await;
    let set_bank_days = |days: u32| {
        let body = json!({"event_id": behind, "bank_days": days}).to_string();
        grid.run(&["call", "set_payments", "--with", &body]).done();
    };
    set_bank_days(3);
    verify(&grid);
    grid.run(&[
        "pump",
        "pause",
        "--partition",
        &partition(&behind).to_string(),
    ])
    .done();
    // The default rules have no record in the grid, and the refill must clear their row.
    set_bank_days(0);
    buy(&grid, &behind, 1, 2).await;
    let backup = back_up(&grid, "backup-1");
    // A buyer of the event's own partition, so that the purchase depends on no lost message.
    let buyer = (1..).find(|user| layout.partition_of(person(*user)).0 == partition(&ahead));
    buy(&grid, &ahead, buyer.expect("a user"), 3).await;
    grid.stop().await;

    let rejected = restore(&database, &path("second"), &[&backup]);
    assert_eq!(rejected.json["error"]["code"], "data_loss", "{rejected:?}");
    let restored = recover("second", &backup).done();
    assert_eq!(
        restored["backup"]["gaps"][0]["partition"],
        partition(&behind),
        "{restored}"
    );
    let repeated = recover("third", &backup);
    assert_eq!(
        repeated.json["error"]["code"], "different_grids",
        "{repeated:?}"
    );
    let no_archive = [("SPACEGRID_PUMP__ARCHIVE", "false")];
    let grid = Grid::up_with_env(&path("second"), &arguments, &no_archive);
    grid.run(&["pump", "resume"]).done();
    assert_eq!(
        (seats_sold(&grid, &behind), seats_sold(&grid, &ahead)),
        (2, 3)
    );
    verify(&grid);

    // Without the log archive, the tables go back to the backup.
    let backup = back_up(&grid, "backup-2");
    buy(&grid, &ahead, 1_000, 1).await;
    grid.stop().await;
    let restored = recover("third", &backup).done();
    let rolled_back = restored["backup"]["rolled_back"]
        .as_array()
        .expect("a list");
    assert!(
        rolled_back.contains(&json!(partition(&ahead))),
        "{restored}"
    );
    let grid = Grid::up_with(&path("third"), &arguments);
    assert_eq!(seats_sold(&grid, &ahead), 3);
    buy(&grid, &ahead, 1_001, 2).await;
    verify(&grid);
    grid.stop().await;
    database.stop().await.expect("stops");
}

async fn small_event(grid: &Grid) -> String {
    let now = Timestamp::now();
    let body = json!({
        "name": "Gala", "currency": "EUR", "max_seats_per_buyer": 4,
        "on_sale_at": now - SignedDuration::from_hours(1), "starts_at": now + SignedDuration::from_hours(24),
        "sections": [{"name": "A", "price": "20.00", "rows": [{"name": "1", "seats": 30}]}],
    });
    text(&grid.post("/v1/events", person(9), body).await["event_id"]).to_owned()
}
