//! Request statistics in the database: written once, only for this grid, and deleted after their retention.

use grid_config::ObjectiveSettings;
use sqlx::PgConnection;

use super::fixtures::{
    GRID, NINE_MS, TestDatabase, entry, id, number, open, served, write as write_entries,
};
use super::units::stored;
use crate::pump::error::WriteError;
use crate::pump::months::{DELETE_REQUEST_STATS, delete_old};
use crate::pump::service_stats::hours::RequestStats;
use crate::pump::service_stats::{Gateway, write};

async fn write_stats(
    connection: &mut PgConnection,
    grid: uuid::Uuid,
    rows: &[(u64, RequestStats)],
) -> Result<(), WriteError> {
    let gateway = Gateway {
        node: 1,
        started_ms: NINE_MS,
    };
    write(
        connection,
        grid,
        gateway,
        &ObjectiveSettings::default(),
        rows,
    )
    .await
}

#[tokio::test]
async fn an_hour_written_again_counts_once() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let hour = [served(0, "place_bid", 2, &[(10, 5)])];
    for _ in 0..2 {
        write_stats(&mut connection, GRID, &hour)
            .await
            .expect("written");
    }
    let requests = "SELECT requests FROM report_slo_by_day";
    assert_eq!(number(&mut connection, requests).await, 7);
    // A delayed write with lower counts does not overwrite newer ones.
    let late = [served(0, "place_bid", 1, &[(10, 5)])];
    write_stats(&mut connection, GRID, &late)
        .await
        .expect("written");
    assert_eq!(number(&mut connection, requests).await, 7);

    // Another grid's database is not modified.
    let mut position = open(&mut connection, 1).await.expect("first");
    write_entries(
        &mut position,
        &mut connection,
        &[entry(1, vec![stored("a", Some("1"))])],
    )
    .await
    .expect("written");
    let rejected = write_stats(&mut connection, id(78), &[served(1, "place_bid", 9, &[])]).await;
    assert!(
        matches!(rejected, Err(WriteError::ForeignGrid { found, .. }) if found == GRID),
        "{rejected:?}"
    );
    assert_eq!(number(&mut connection, requests).await, 7);
}

#[tokio::test]
async fn expired_hours_are_deleted() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let now_ms = number(
        &mut connection,
        "SELECT (extract(epoch FROM now()) * 1000)::bigint",
    )
    .await
    .cast_unsigned();
    let ages_days = [0, 9, 11];
    let rows = ages_days.map(|days| (now_ms - days * 86_400_000, served(0, "ping", 1, &[]).1));
    write_stats(&mut connection, GRID, &rows)
        .await
        .expect("written");
    let left = "SELECT count(*) FROM served_requests";
    for (keep_days, expected) in [(0, 3), (10, 2)] {
        delete_old(&mut connection, DELETE_REQUEST_STATS, keep_days)
            .await
            .expect("done");
        assert_eq!(number(&mut connection, left).await, expected);
    }
}
