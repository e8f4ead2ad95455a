//! Monthly partitions of `changes` in a real database: conversion, creation and dropping, with the audit trail intact.

use data_pump::audit::{AuditKey, Fault, PartitionReport, VerifyOptions, verify};
use data_pump::internals::{Signing, WritePosition, maintain_months};
use data_pump::pump::{OperatorError, PumpOperator};
use sqlx::{AssertSqlSafe, PgConnection};

use super::fixtures::{
    Entry, START_MS, TestDatabase, bid_placed, contents, entry, id, migrate_to, number, open, sale,
    write,
};
use crate::Apps;
use crate::resync::{EntityKind, rebuild_entity};

fn key() -> AuditKey {
    AuditKey::from_seed(&[7; 32]).expect("a seed")
}

async fn execute(connection: &mut PgConnection, sql: &str) {
    sqlx::raw_sql(AssertSqlSafe(sql.to_owned()))
        .execute(connection)
        .await
        .expect("done");
}

async fn sign(connection: &mut PgConnection, position: &WritePosition) {
    let signing = Signing {
        grid_id: position.grid_id,
        partition: 0,
        genesis: position.trail.genesis,
        key: &key(),
        leaves_max: 1_000,
    };
    signing
        .sign(connection, &position.trail.head)
        .await
        .expect("signed");
}

async fn report(database: &TestDatabase) -> PartitionReport {
    let options = VerifyOptions {
        keys: vec![key().public()],
        ..VerifyOptions::default()
    };
    let report = verify(&Apps, &database.database.url, options, |_| {}).await;
    report.expect("can be read").partitions.remove(0)
}

/// An entry stamped `days` after the `sale` fixture.
fn later(index: u64, days: u64) -> Entry {
    let mut batch = entry(index, vec![bid_placed(3, u128::from(index), 20_000, 3)]);
    let at = START_MS + days * 86_400_000;
    std::sync::Arc::get_mut(&mut batch).expect("ours").at = grid_core::Timestamp::from_millis(at);
    batch
}

/// The number of days since the `sale` fixture. Rounded up, so that an entry of that age never falls into the previous month.
async fn age_days(connection: &mut PgConnection) -> u64 {
    let now_ms = number(
        connection,
        "SELECT (extract(epoch FROM now()) * 1000)::bigint",
    )
    .await;
    (now_ms.unsigned_abs() - START_MS).div_ceil(86_400_000)
}

#[tokio::test]
async fn the_table_of_an_older_build_becomes_a_partition_without_loss() {
    let Some(database) = TestDatabase::start_empty().await else {
        return;
    };
    let mut connection = database.connect().await;
    migrate_to(&mut connection, 6)
        .await
        .expect("an older build");
    // The current pump writes to this old schema, and needs columns that were added later.
    execute(
        &mut connection,
        "ALTER TABLE pump_checkpoint ADD refill_asked_at timestamptz, ADD audit_grid uuid;
         ALTER TABLE seats ADD kept text;
         ALTER TABLE auctions ADD estimate_low bigint, ADD estimate_high bigint, ADD details jsonb",
    )
    .await;
    let mut position = open(&mut connection, 1).await.expect("first");
    write(&mut position, &mut connection, &sale())
        .await
        .expect("written");
    sign(&mut connection, &position).await;
    execute(&mut connection, "UPDATE auctions SET details = NULL").await;
    let before = contents(&mut connection).await;
    execute(
        &mut connection,
        "ALTER TABLE pump_checkpoint DROP refill_asked_at, DROP audit_grid;
         ALTER TABLE seats DROP kept;
         ALTER TABLE auctions DROP estimate_low, DROP estimate_high, DROP details",
    )
    .await;

    let mut connection = database.migrated().await;
    assert_eq!(contents(&mut connection).await, before);
    let count = number(&mut connection, "SELECT count(*) FROM changes_before").await;
    assert_eq!(count, 15);
    // The pump continues, and existing rows are still deduplicated.
    let mut position = open(&mut connection, 1).await.expect("a newer build");
    assert_eq!(position.applied_index, 12);
    write(&mut position, &mut connection, &[later(13, 0)])
        .await
        .expect("goes on");
    let twice = "INSERT INTO changes SELECT * FROM changes ON CONFLICT DO NOTHING";
    execute(&mut connection, twice).await;
    assert_eq!(
        number(&mut connection, "SELECT count(*) FROM changes").await,
        16
    );
    assert_eq!(report(&database).await.findings, []);
}

#[tokio::test]
async fn months_are_created_ahead_and_take_over_rows_of_the_default_table() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let mut position = open(&mut connection, 1).await.expect("first");
    let days = age_days(&mut connection).await;
    write(&mut position, &mut connection, &[later(1, days)])
        .await
        .expect("written");
    let waiting = "SELECT count(*) FROM changes_default";
    assert_eq!(number(&mut connection, waiting).await, 1);
    let months = maintain_months(&mut connection, 0, None)
        .await
        .expect("maintained");
    assert_eq!((months.made, months.dropped.len()), (3, 0));
    assert_eq!(number(&mut connection, waiting).await, 0);
    assert_eq!(
        number(&mut connection, "SELECT count(*) FROM changes").await,
        1
    );
    let again = maintain_months(&mut connection, 0, None)
        .await
        .expect("maintained");
    assert_eq!(again.made, 0);
}

#[tokio::test]
async fn expired_months_are_dropped_and_the_remaining_trail_verifies() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let mut connection = database.migrated().await;
    // Simulate a database that was set up at the time of the fixture.
    execute(
        &mut connection,
        "ALTER TABLE changes DETACH PARTITION changes_before;
         ALTER TABLE changes ATTACH PARTITION changes_before
         FOR VALUES FROM (MINVALUE) TO ('2025-11-01 00:00+00')",
    )
    .await;
    let mut position = open(&mut connection, 1).await.expect("first");
    write(&mut position, &mut connection, &sale())
        .await
        .expect("written");
    sign(&mut connection, &position).await;
    // One transaction, and so one block, with changes from both the old month and today.
    let days = age_days(&mut connection).await;
    maintain_months(&mut connection, 0, None)
        .await
        .expect("maintained");
    write(
        &mut position,
        &mut connection,
        &[later(13, 0), later(14, days)],
    )
    .await
    .expect("written");
    sign(&mut connection, &position).await;
    write(&mut position, &mut connection, &[later(15, days)])
        .await
        .expect("written");
    let before = report(&database).await;
    assert_eq!(
        (before.verified_changes, before.dropped_index),
        (18, 0),
        "{before:#?}"
    );

    let unsigned = maintain_months(&mut connection, 1, None).await;
    assert!(unsigned.is_err(), "a node without the key: {unsigned:?}");
    assert_eq!(
        number(&mut connection, "SELECT count(*) FROM changes").await,
        18
    );
    let months = maintain_months(&mut connection, 1, Some(&key()))
        .await
        .expect("maintained");
    assert_eq!(months.dropped, ["changes_before"]);
    assert_eq!(
        number(&mut connection, "SELECT count(*) FROM changes").await,
        2
    );
    let after = report(&database).await;
    assert_eq!(after.findings, []);
    assert_eq!(
        (
            after.from_index,
            after.verified_changes,
            after.expired_changes
        ),
        (13, 2, 1),
        "{after:#?}"
    );

    // An entity whose first changes were dropped cannot be rebuilt.
    let mut operator = PumpOperator::connect(&database.database.url)
        .await
        .expect("connects");
    let bids = number(&mut connection, "SELECT count(*) FROM bids").await;
    let rejected = rebuild_entity(&mut operator, EntityKind::Auction, id(3)).await;
    assert!(
        matches!(rejected, Err(OperatorError::Incomplete)),
        "{rejected:?}"
    );
    assert_eq!(
        number(&mut connection, "SELECT count(*) FROM bids").await,
        bids
    );

    // A cut does not cover changes missing after it, and moving the cut is detected.
    let first = |report: PartitionReport| report.findings.first().map(|finding| finding.fault);
    execute(&mut connection, "DELETE FROM changes WHERE log_index = 14").await;
    assert_eq!(first(report(&database).await), Some(Fault::Missing));
    execute(&mut connection, "UPDATE audit_cut SET last_index = 14").await;
    assert_eq!(first(report(&database).await), Some(Fault::CutAltered));
}
