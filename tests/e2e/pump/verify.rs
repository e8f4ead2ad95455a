//! `grid verify` names the rows that differ between the grid and SQL.

use jiff::{SignedDuration, Timestamp};
use serde_json::json;
use sqlx::{Connection, PgConnection};

use crate::storage::restores::server;
use crate::support::{Grid, person, text, wait_for};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn verify_finds_an_altered_draft_and_altered_missing_and_surplus_records() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(database) = server(&folder.path().join("sql")).await else {
        return;
    };
    let grid = Grid::up_with(
        &folder.path().join("grid"),
        &["--nodes=1", "--database-url", &database.url],
    );
    let now = Timestamp::now();
    let draft = json!({
        "name": "Preview", "currency": "EUR", "max_seats_per_buyer": 4, "draft": true,
        "on_sale_at": now, "starts_at": now + SignedDuration::from_hours(24),
        "sections": [{"name": "A", "price": "20.00", "rows": [{"name": "1", "seats": 5}]}],
    });
    grid.post("/v1/events", person(9), draft).await;
    for client in 1..=3 {
        let question = json!({"subject": "Parking", "text": "Is there a car park?"});
        grid.post("/v1/requests/file", person(client), question)
            .await;
    }
    assert_eq!(grid.run(&["verify"]).done()["events"], 1);

    let mut sql = PgConnection::connect(&database.url)
        .await
        .expect("a connection");
    let alter = sqlx::raw_sql(
        "UPDATE events SET name = 'Other';
         UPDATE records SET part = 'surplus' WHERE kind = 'request' AND data ->> 'number' = '1';
         UPDATE records SET data = '[7]' WHERE kind = 'request' AND data ->> 'number' = '2'",
    );
    alter.execute(&mut sql).await.expect("altered");
    // So short a timeout may end before the database has the newest entry.
    let differences = wait_for("a verdict", async || {
        grid.run(&["verify", "--timeout=1"]).json["differences"]
            .as_array()
            .cloned()
    })
    .await;
    let expected = [
        "Preview in the grid, Other in SQL",
        "surplus: missing in the grid",
        "missing in SQL",
        "[7] in SQL",
    ];
    assert_eq!(differences.len(), expected.len(), "{differences:?}");
    for part in expected {
        assert!(
            differences.iter().any(|line| text(line).contains(part)),
            "{part}: {differences:?}"
        );
    }
    grid.stop().await;
}
