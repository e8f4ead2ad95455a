//! Changes that a real database rejects are dead-lettered by entity, in order and up to a limit, then retried or dropped. Also
//! tests pausing.

use data_pump::internals::WriteOutcome;
use data_pump::pump::{
    ChangePosition, DeadLetterFilter, DeadLetteredChange, DropTarget, OperatorError, PumpOperator,
    WriteError,
};
use sqlx::{AssertSqlSafe, PgConnection};

use super::fixtures::{
    TestDatabase, auction_created, bid_placed, contents, entry, event_created, id, item_created,
    number, open, sale, seats_held, write,
};
use crate::Apps;
use crate::resync::{EntityKind, rebuild_entity};

const ALL: DeadLetterFilter = DeadLetterFilter {
    partition: None,
    entity: None,
};

async fn execute(connection: &mut PgConnection, sql: &str) {
    sqlx::raw_sql(AssertSqlSafe(sql.to_owned()))
        .execute(connection)
        .await
        .expect("done");
}

async fn operator(database: &TestDatabase) -> PumpOperator {
    PumpOperator::connect(&database.database.url)
        .await
        .expect("answers")
}

/// Summarises dead-lettered changes as (log index, seq, reason, SQLSTATE, attempts).
fn outline(queued: &[DeadLetteredChange]) -> Vec<(i64, i32, &str, Option<&str>, i32)> {
    let outline = queued.iter().map(|change| {
        (
            change.log_index,
            change.seq,
            change.reason.as_str(),
            change.sqlstate.as_deref(),
            change.attempts,
        )
    });
    outline.collect()
}

/// The number of changes that a write dead-lettered, and the partition's total.
fn counts(written: &WriteOutcome) -> (u64, u64) {
    (written.dead_lettered, written.dead_lettered_in_all)
}

async fn dead_letter_count(connection: &mut PgConnection) -> i64 {
    number(connection, "SELECT parked FROM pump_checkpoint").await
}

/// Removes the data that was written after the `sale` fixture.
async fn delete_later_rows(connection: &mut PgConnection) {
    execute(
        connection,
        "DELETE FROM changes WHERE log_index > 12; DELETE FROM bids WHERE log_index > 12;
         DELETE FROM holds WHERE version > 12;
         UPDATE auctions SET current_price = 15000, minimum_next = 15100, bids = 2, version = 12;
         UPDATE seats SET state = 'available', buyer = NULL, hold_id = NULL, version = 1
         WHERE seat_index = 5",
    )
    .await;
}

/// The database's contents after the `sale` fixture when no change is rejected.
async fn undisturbed() -> Option<Vec<String>> {
    let database = TestDatabase::start().await?;
    let mut connection = database.migrated().await;
    let mut position = open(&mut connection, 1).await.expect("first");
    write(&mut position, &mut connection, &sale())
        .await
        .expect("written");
    Some(contents(&mut connection).await)
}

#[tokio::test]
async fn a_refused_change_dead_letters_its_entity_and_the_rest_goes_on() {
    let Some(expected) = undisturbed().await else {
        return;
    };
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let mut connection = database.migrated().await;
    execute(
        &mut connection,
        "ALTER TABLE bids ADD CONSTRAINT not_15000 CHECK (amount <> 15000)",
    )
    .await;
    let mut position = open(&mut connection, 1).await.expect("first");
    let entries = sale();
    // The first batch includes the rejected bid and later changes. The next batch finds the entity already blocked.
    let written = write(&mut position, &mut connection, &entries[..8])
        .await
        .expect("goes on");
    assert_eq!(counts(&written), (2, 2));
    let mut later = entries[8..].to_vec();
    later.push(entry(13, vec![seats_held(5, 24, &[5])]));
    let written = write(&mut position, &mut connection, &later)
        .await
        .expect("goes on");
    assert_eq!(counts(&written), (2, 4));
    assert_eq!(position.applied_index, 13);

    let mut operator = operator(&database).await;
    let queued = operator.dead_lettered(ALL, 10).await.expect("read");
    assert_eq!(
        outline(&queued),
        [
            (8, 0, "rejected", Some("23514"), 1),
            (9, 0, "behind", None, 0),
            (10, 0, "behind", None, 0),
            (12, 0, "behind", None, 0),
        ]
    );
    assert!(queued[0].error.contains("not_15000"), "{}", queued[0].error);
    assert_eq!(queued[0].entity, id(3));
    assert!(queued[0].payload.contains("15000"), "{}", queued[0].payload);
    // The event's changes were still written after the auction was dead-lettered.
    assert_eq!(
        number(&mut connection, "SELECT count(*) FROM holds").await,
        5
    );
    assert_eq!(
        number(&mut connection, "SELECT count(*) FROM bids").await,
        1
    );

    // A retry that hits the same error writes nothing and increments the attempt count.
    let entities = operator.dead_lettered_entities(ALL).await.expect("read");
    assert_eq!((entities.len(), entities[0].changes), (1, 4));
    let retried = operator.retry(&Apps, &entities[0]).await.expect("tried");
    assert_eq!((retried.written, retried.left), (0, 4));
    let refused = retried.refused.expect("as before");
    assert_eq!(
        (refused.place.as_str(), refused.sqlstate.as_deref()),
        ("0:8:0", Some("23514"))
    );
    let queued = operator.dead_lettered(ALL, 1).await.expect("read");
    assert_eq!(outline(&queued), [(8, 0, "rejected", Some("23514"), 2)]);

    // A different constraint accepts the first change and rejects the next.
    execute(
        &mut connection,
        "ALTER TABLE bids DROP CONSTRAINT not_15000, ADD CONSTRAINT not_16000 CHECK (amount <> 16000)",
    )
    .await;
    let retried = operator.retry(&Apps, &entities[0]).await.expect("tried");
    assert_eq!((retried.written, retried.left), (1, 3));
    assert_eq!(dead_letter_count(&mut connection).await, 3);

    execute(
        &mut connection,
        "ALTER TABLE bids DROP CONSTRAINT not_16000",
    )
    .await;
    let retried = operator.retry(&Apps, &entities[0]).await.expect("tried");
    assert_eq!(
        (retried.written, retried.left, retried.refused),
        (3, 0, None)
    );
    assert_eq!(dead_letter_count(&mut connection).await, 0);

    // The entity is unblocked, and the tables look as if no change had been rejected.
    let mut expected = expected;
    let written = write(
        &mut position,
        &mut connection,
        &[entry(14, vec![bid_placed(3, 14, 17_000, 3)])],
    )
    .await
    .expect("goes on");
    assert_eq!((written.dead_lettered, written.missing), (0, 0));
    delete_later_rows(&mut connection).await;
    expected.sort();
    let mut found = contents(&mut connection).await;
    found.sort();
    assert_eq!(found, expected);
}

async fn change_amount_type(connection: &mut PgConnection, sql_type: &str) {
    // A column's type cannot be changed while views depend on it.
    let sql = format!(
        r"DO $$ DECLARE shown text; BEGIN
            FOR shown IN SELECT viewname FROM pg_views WHERE viewname LIKE 'report\_%' LOOP
                EXECUTE format('DROP VIEW IF EXISTS %I CASCADE', shown);
            END LOOP;
          END $$;
          ALTER TABLE bids ALTER COLUMN amount TYPE {sql_type}"
    );
    execute(connection, &sql).await;
}

#[tokio::test]
async fn a_large_batch_keeps_its_amounts_in_a_column_changed_to_numeric() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    change_amount_type(&mut connection, "numeric").await;
    let mut position = open(&mut connection, 1).await.expect("first");
    let bids = (1..=100).map(|bid| bid_placed(3, 1_000 + u128::from(bid), 5_000, bid));
    let entries = [
        entry(1, vec![item_created(2, "Chair"), auction_created(3, 2)]),
        entry(2, bids.collect()),
    ];
    let written = write(&mut position, &mut connection, &entries).await;
    assert_eq!(counts(&written.expect("written")), (0, 0));
    let total = number(&mut connection, "SELECT sum(amount)::bigint FROM bids").await;
    assert_eq!(total, 500_000);
}

#[tokio::test]
async fn a_number_out_of_range_dead_letters_and_a_nul_does_not() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    change_amount_type(&mut connection, "integer").await;
    let mut position = open(&mut connection, 1).await.expect("first");
    let entries = [
        entry(
            1,
            vec![
                item_created(2, "Ch\0air"),
                auction_created(3, 2),
                auction_created(4, 2),
            ],
        ),
        entry(
            2,
            vec![
                bid_placed(3, 11, 3_000_000_000, 1),
                bid_placed(4, 12, 20_000, 1),
            ],
        ),
    ];
    let written = write(&mut position, &mut connection, &entries)
        .await
        .expect("goes on");
    assert_eq!(written.dead_lettered, 1);
    let (code, text): (String, String) =
        sqlx::query_as("SELECT sqlstate, error FROM dead_letter WHERE entity = $1")
            .bind(id(3))
            .fetch_one(&mut connection)
            .await
            .expect("parked");
    assert_eq!(code, "22003", "{text}");
    let name: String = sqlx::query_scalar("SELECT name FROM items")
        .fetch_one(&mut connection)
        .await
        .expect("written");
    assert_eq!(name, "Ch\u{fffd}air");
    assert_eq!(
        number(&mut connection, "SELECT count(*) FROM bids").await,
        1
    );
}

#[tokio::test]
async fn a_renamed_column_stops_the_writer_and_dead_letters_nothing() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let entries = sale();
    let mut position = open(&mut connection, 1).await.expect("first");
    write(&mut position, &mut connection, &entries[..6])
        .await
        .expect("written");
    execute(
        &mut connection,
        "ALTER TABLE bids RENAME COLUMN amount TO sum",
    )
    .await;
    let refused = write(&mut position, &mut connection, &entries[6..]).await;
    let Err(error @ WriteError::Schema { .. }) = refused else {
        panic!("not {refused:?}");
    };
    assert!(!error.is_retryable());
    let text = error.to_string();
    assert!(text.contains("42703") && text.contains("bids"), "{text}");
    assert_eq!(
        (
            position.applied_index,
            dead_letter_count(&mut connection).await
        ),
        (7, 0)
    );
    execute(
        &mut connection,
        "ALTER TABLE bids RENAME COLUMN sum TO amount",
    )
    .await;
    let written = write(&mut position, &mut connection, &entries[6..])
        .await
        .expect("goes on by itself");
    assert_eq!(written.dead_lettered, 0);
    assert_eq!(
        number(&mut connection, "SELECT count(*) FROM bids").await,
        3
    );
}

#[tokio::test]
async fn dead_lettering_stops_at_its_limit() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    execute(
        &mut connection,
        "ALTER TABLE bids ADD CONSTRAINT none CHECK (amount < 0)",
    )
    .await;
    let mut position = open(&mut connection, 1).await.expect("first");
    position.dead_letters_max = 2;
    let entries = sale();
    let written = write(&mut position, &mut connection, &entries[..7])
        .await
        .expect("two may be parked");
    assert_eq!(written.dead_lettered_in_all, 2);
    let refused = write(&mut position, &mut connection, &entries[7..]).await;
    assert!(
        matches!(refused, Err(WriteError::TooManyDeadLetters { max: 2, .. })),
        "{refused:?}"
    );
    assert_eq!(
        (
            position.applied_index,
            dead_letter_count(&mut connection).await
        ),
        (8, 2)
    );
    let queued = number(&mut connection, "SELECT count(*) FROM dead_letter").await;
    assert_eq!(queued, 2);
}

#[tokio::test]
async fn dropped_dead_letters_are_recorded() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let mut connection = database.migrated().await;
    execute(
        &mut connection,
        "ALTER TABLE bids ADD CONSTRAINT none CHECK (amount <> 15000)",
    )
    .await;
    let mut position = open(&mut connection, 1).await.expect("first");
    write(&mut position, &mut connection, &sale())
        .await
        .expect("goes on");
    let mut operator = operator(&database).await;
    let first = ChangePosition {
        partition: 0,
        log_index: 8,
        seq: 0,
    };
    let dropped = operator
        .drop_dead_letters(DropTarget::Change(first), "somebody", "a typing error")
        .await
        .expect("dropped");
    assert_eq!((dropped, dead_letter_count(&mut connection).await), (1, 3));
    let reason: String = sqlx::query_scalar(
        "SELECT dropped_by || ': ' || drop_reason FROM dead_letter_dropped
         WHERE log_index = 8 AND payload LIKE '%15000%'",
    )
    .fetch_one(&mut connection)
    .await
    .expect("recorded");
    assert_eq!(reason, "somebody: a typing error");
    let again = operator
        .drop_dead_letters(DropTarget::Change(first), "somebody", "again")
        .await;
    assert!(matches!(again, Err(OperatorError::NotDeadLettered)));
    // The changes that it blocked can now be written.
    let entities = operator.dead_lettered_entities(ALL).await.expect("read");
    let retried = operator.retry(&Apps, &entities[0]).await.expect("tried");
    assert_eq!((retried.written, retried.left), (3, 0));
    assert_eq!(
        number(&mut connection, "SELECT count(*) FROM bids").await,
        2
    );
    let gone = operator
        .drop_dead_letters(DropTarget::Entity(id(3)), "somebody", "nothing is left")
        .await;
    assert!(matches!(gone, Err(OperatorError::NotDeadLettered)));
}

#[tokio::test]
async fn a_paused_partition_stays_paused_under_a_new_leader() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let mut position = open(&mut connection, 1).await.expect("first");
    let entries = [
        entry(1, vec![event_created(5, 2)]),
        entry(2, vec![seats_held(5, 20, &[1])]),
    ];
    write(&mut position, &mut connection, &entries[..1])
        .await
        .expect("written");
    let mut operator = operator(&database).await;
    let paused = operator
        .pause(None, "somebody", "a dump")
        .await
        .expect("done");
    assert_eq!(paused, [0]);
    let again = operator
        .pause(Some(0), "another", "twice")
        .await
        .expect("done");
    assert_eq!(again, [0; 0], "the first pause stays");
    let refused = write(&mut position, &mut connection, &entries[1..]).await;
    assert!(
        matches!(refused, Err(WriteError::Paused { .. })),
        "{refused:?}"
    );
    let mut next = open(&mut connection, 2).await.expect("the next leader");
    assert!(next.is_paused);
    let refused = write(&mut next, &mut connection, &entries[1..]).await;
    assert!(
        matches!(refused, Err(WriteError::Paused { .. })),
        "{refused:?}"
    );
    let row = operator.partitions().await.expect("read").remove(0);
    assert_eq!(row.pause_reason.as_deref(), Some("a dump"));
    assert_eq!(row.paused_by.as_deref(), Some("somebody"));

    assert_eq!(operator.resume(None).await.expect("done"), [0]);
    let mut next = open(&mut connection, 2).await.expect("opened anew");
    assert!(!next.is_paused);
    write(&mut next, &mut connection, &entries[1..])
        .await
        .expect("goes on");
    assert_eq!(
        number(&mut connection, "SELECT count(*) FROM holds").await,
        1
    );
}

#[tokio::test]
async fn edited_rows_are_rebuilt_from_the_changes() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let mut position = open(&mut connection, 1).await.expect("first");
    for batch in &sale() {
        write(&mut position, &mut connection, std::slice::from_ref(batch))
            .await
            .expect("written");
    }
    let before = contents(&mut connection).await;
    execute(
        &mut connection,
        "UPDATE seats SET state = 'sold', version = 99; DELETE FROM tickets; DELETE FROM holds;
         UPDATE auctions SET current_price = 1; DELETE FROM bids WHERE amount = 15000",
    )
    .await;
    let mut operator = operator(&database).await;
    let event = rebuild_entity(&mut operator, EntityKind::Event, id(5))
        .await
        .expect("made anew");
    assert_eq!((event.changes, event.rows > 7), (7, true), "{event:?}");
    rebuild_entity(&mut operator, EntityKind::Auction, id(3))
        .await
        .expect("made anew");
    assert_eq!(contents(&mut connection).await, before);
    // The pump continues from its previous position.
    let next = entry(13, vec![seats_held(5, 24, &[5])]);
    let written = write(&mut position, &mut connection, &[next])
        .await
        .expect("goes on");
    assert_eq!((written.dead_lettered, written.missing), (0, 0));
}
