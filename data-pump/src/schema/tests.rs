//! Tests of migrations, including concurrent first starts on one database.

use processing_unit::NoApps;
use sqlx::migrate::Migrate;
use sqlx::{AssertSqlSafe, Connection, PgConnection};

use crate::pump::tests::fixtures::{TestDatabase, number};
use crate::schema::{SchemaError, migrate, sizes};

/// Number of concurrent first starts.
const STARTS: usize = 4;
/// Number of times that the race is run, each on a new database.
const RACES: usize = 3;

/// How many migrations this build has.
async fn known() -> i64 {
    let files = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/migrations"));
    i64::try_from(files.expect("a folder").count()).expect("few")
}

async fn applied(connection: &mut PgConnection) -> i64 {
    number(
        connection,
        "SELECT count(*) FROM _sqlx_migrations WHERE success",
    )
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn concurrent_first_starts_migrate_exactly_once() {
    let Some(database) = TestDatabase::start_empty().await else {
        return;
    };
    let known = known().await;
    for race in 0..RACES {
        let mut owner = database.connect().await;
        let sql = format!("CREATE DATABASE race_{race}");
        sqlx::raw_sql(AssertSqlSafe(sql))
            .execute(&mut owner)
            .await
            .expect("made");
        let name = format!("/race_{race}?");
        let url = database.database.url.replace("/postgres?", &name);
        let mut starts = tokio::task::JoinSet::new();
        for _ in 0..STARTS {
            let url = url.clone();
            starts.spawn(async move {
                let mut connection = PgConnection::connect(&url).await.expect("answers");
                migrate(&NoApps, &mut connection).await.expect("migrated");
                // A node that waited for the lock must find all migrations applied.
                applied(&mut connection).await
            });
        }
        // A node that dies during the migration must not affect the others.
        let cut_off = {
            let url = url.clone();
            tokio::spawn(async move {
                let mut connection = PgConnection::connect(&url).await.expect("answers");
                // The task is aborted before it can return a result.
                let _ = migrate(&NoApps, &mut connection).await;
            })
        };
        tokio::task::yield_now().await;
        cut_off.abort();
        while let Some(found) = starts.join_next().await {
            // A migration that ran twice would have failed on its own tables.
            assert_eq!(found.expect("no panic"), known);
        }
        let mut connection = PgConnection::connect(&url).await.expect("answers");
        assert_eq!(applied(&mut connection).await, known);
    }
}

#[tokio::test]
async fn growth_is_measured_over_the_last_week() {
    let Some(database) = TestDatabase::start_empty().await else {
        return;
    };
    let mut connection = database.connect().await;
    assert_eq!(sizes::read(&mut connection).await.unwrap(), None);
    sizes::record(&mut connection).await.unwrap();
    let earlier = "UPDATE database_capacity SET gib = 3;
        INSERT INTO database_sizes SELECT current_date - n, now() - n * interval '25 hours', 0 FROM unnest(ARRAY[4, 20]) AS n";
    sqlx::raw_sql(earlier)
        .execute(&mut connection)
        .await
        .unwrap();
    sizes::record(&mut connection).await.unwrap();
    let size = sizes::read(&mut connection).await.unwrap().unwrap();
    assert_eq!(size.bytes / size.daily_bytes, 4);
    assert_eq!(size.capacity_bytes, Some(3 << 30));
}

#[tokio::test]
async fn a_newer_builds_database_is_left_alone() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    sqlx::query(
        "INSERT INTO _sqlx_migrations (version, description, success, checksum, execution_time)
         VALUES (9999, 'of tomorrow', true, '\\x00', 0)",
    )
    .execute(&mut connection)
    .await
    .expect("written");
    let error = migrate(&NoApps, &mut connection)
        .await
        .expect_err("refused");
    assert!(matches!(error, SchemaError::Migration(_)), "{error}");
    assert!(!error.is_retryable(), "{error}");
}

#[tokio::test]
async fn an_abandoned_migration_lock_does_not_block_a_start() {
    let Some(database) = TestDatabase::start_empty().await else {
        return;
    };
    let mut gone = database.connect().await;
    gone.lock().await.expect("the driver's own lock");
    let mut connection = database.connect().await;
    migrate(&NoApps, &mut connection).await.expect("migrated");
    gone.ping().await.expect_err("its session is ended");
}
