//! The applications' migrations, and how they combine with the platform's.

use std::collections::BTreeSet;

use data_pump::SqlApplication;
use data_pump::schema::{SchemaError, has_apps, migrate, migrator};
use processing_unit::NoApps;
use ring::digest::{SHA256, digest};
use sqlx::{Connection, Executor, PgConnection};

use super::fixtures::{TestDatabase, migrate_to, number};
use crate::Apps;

/// The migration before the one that changes the table `auctions`.
const BEFORE_ESTIMATES: i64 = 11;
/// The migration before the one that widens `events.max_seats_per_buyer`.
const BEFORE_SEAT_LIMITS: i64 = 33;

#[tokio::test]
async fn a_migration_may_take_longer_than_other_statements() {
    let Some(database) = TestDatabase::start_empty().await else {
        return;
    };
    let mut reader = database.connect().await;
    migrate_to(&mut reader, BEFORE_ESTIMATES)
        .await
        .expect("an older build's");
    let mut reading = reader.begin().await.expect("begun");
    sqlx::raw_sql("LOCK TABLE auctions IN ACCESS SHARE MODE")
        .execute(&mut *reading)
        .await
        .expect("locked");
    let mut connection = database.connect().await;
    sqlx::raw_sql("SET statement_timeout = '500ms'")
        .execute(&mut connection)
        .await
        .expect("set");
    let migrating = tokio::spawn(async move {
        migrate(&Apps, &mut connection).await.expect("migrated");
        sqlx::query_scalar("SHOW statement_timeout")
            .fetch_one(&mut connection)
            .await
            .expect("a setting")
    });
    let waits = "SELECT count(*) FROM pg_stat_activity
         WHERE wait_event_type = 'Lock' AND clock_timestamp() - query_start > interval '700 ms'";
    let mut observer = database.connect().await;
    while number(&mut observer, waits).await == 0 {
        assert!(!migrating.is_finished(), "it waits for the table");
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
    reading.rollback().await.expect("done");
    let timeout: String = migrating.await.expect("no panic");
    assert_eq!(timeout, "500ms", "as before for everything else");
}

#[tokio::test]
async fn a_failed_migration_is_not_reported_as_another_builds_schema() {
    let Some(database) = TestDatabase::start_empty().await else {
        return;
    };
    let mut connection = database.connect().await;
    migrate_to(&mut connection, BEFORE_ESTIMATES)
        .await
        .expect("an older build's");
    sqlx::raw_sql("ALTER TABLE auctions ADD COLUMN estimate_low integer")
        .execute(&mut connection)
        .await
        .expect("somebody's own");
    let error = migrate(&Apps, &mut connection).await.expect_err("refused");
    assert!(
        matches!(error, SchemaError::MigrationFailed(_, 12)),
        "{error}"
    );
    assert!(!error.to_string().contains("this build"), "{error}");
}

#[tokio::test]
async fn an_operators_view_of_the_seat_limit_does_not_stop_the_migration() {
    let Some(database) = TestDatabase::start_empty().await else {
        return;
    };
    let mut connection = database.connect().await;
    migrate_to(&mut connection, BEFORE_SEAT_LIMITS)
        .await
        .expect("an older build's");
    sqlx::raw_sql("CREATE VIEW my_events AS SELECT * FROM events")
        .execute(&mut connection)
        .await
        .expect("created");
    migrate(&Apps, &mut connection).await.expect("migrated");
    assert_eq!(
        number(&mut connection, "SELECT count(*) FROM my_events").await,
        0
    );
}

#[test]
fn released_migrations_keep_their_names_and_checksums() {
    let mut listing = String::new();
    for one in migrator(&Apps).iter().filter(|one| one.version <= 38) {
        assert!(!one.no_tx);
        let checksum = hex::encode(&one.checksum);
        listing += &format!("{} {} {checksum}\n", one.version, one.description);
    }
    assert_eq!(
        hex::encode(digest(&SHA256, listing.as_bytes())),
        "ac50234027b739c02b81cdd4f02dc694bd4d5cbe38d106ac436725f2b6f97e86",
        "{listing}"
    );
}

#[test]
fn every_file_is_built_in_and_no_number_is_used_twice() {
    let mut files = BTreeSet::new();
    for folder in ["migrations", "../../data-pump/migrations"] {
        let folder = format!("{}/{folder}", env!("CARGO_MANIFEST_DIR"));
        for file in std::fs::read_dir(folder).unwrap() {
            files.insert(file.unwrap().file_name().into_string().unwrap());
        }
    }
    assert!(files.remove("0000_no_apps.sql"));
    let numbers = files.iter().map(|name| name[..4].parse().unwrap());
    let versions: Vec<i64> = migrator(&Apps).iter().map(|one| one.version).collect();
    assert_eq!(versions, numbers.collect::<Vec<i64>>());
    assert!(versions.is_sorted_by(|one, next| one < next));
}

/// The definitions in the schema, each after the name of its table, view or function.
const CATALOGUE: &str = "
    WITH own AS (SELECT * FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'p', 'v')
                                              AND NOT relispartition AND relname <> 'grid_without_apps')
    SELECT relname::text, concat_ws(' ', relkind, reloptions, relacl, pg_get_viewdef(oid)) FROM own
    UNION ALL SELECT relname, concat_ws(' ', attnum, attname, format_type(atttypid, atttypmod), attnotnull, attstorage,
                                        pg_get_expr(adbin, adrelid))
    FROM own JOIN pg_attribute ON attrelid = own.oid LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
    UNION ALL SELECT relname, pg_get_constraintdef(c.oid) FROM own JOIN pg_constraint c ON conrelid = own.oid
    UNION ALL SELECT relname, pg_get_indexdef(indexrelid) FROM own JOIN pg_index ON indrelid = own.oid
    UNION ALL SELECT proname, pg_get_functiondef(oid) FROM pg_proc WHERE pronamespace = 'public'::regnamespace";

/// Migrates an empty database, and checks that the `other` kind of grid then leaves it alone.
async fn catalogue(
    url: &str,
    own: &dyn SqlApplication,
    other: &dyn SqlApplication,
) -> BTreeSet<(String, String)> {
    assert_eq!(has_apps(url).await.unwrap(), None);
    let mut connection = PgConnection::connect(url).await.unwrap();
    migrate(own, &mut connection).await.unwrap();
    let error = migrate(other, &mut connection).await.unwrap_err();
    assert!(matches!(error, SchemaError::AppsMismatch { .. }), "{error}");
    assert!(!error.is_retryable());
    assert_eq!(has_apps(url).await.unwrap(), Some(own.has_apps()));
    let rows = sqlx::query_as(CATALOGUE).fetch_all(&mut connection).await;
    rows.unwrap().into_iter().collect()
}

#[tokio::test]
async fn a_grid_without_applications_has_only_the_platforms_part_of_the_schema() {
    let Some(database) = TestDatabase::start_empty().await else {
        return;
    };
    let mut owner = database.connect().await;
    owner.execute("CREATE DATABASE platform").await.unwrap();
    let url = &database.database.url;
    let full = catalogue(url, &Apps, &NoApps).await;
    let platform = catalogue(&url.replace("/postgres?", "/platform?"), &NoApps, &Apps).await;

    let names: BTreeSet<&str> = platform.iter().map(|(name, _)| name.as_str()).collect();
    let expected = "_sqlx_migrations audit_block audit_cut audit_key audit_root changes changes_months chosen_time_zone
        dead_letter dead_letter_dropped deployed_units grid_restores grid_safeguards log_archive log_entries log_snapshot_chunks
        log_snapshots make_changes_month pump_checkpoint records report_destructive_acts
        report_pump_lag report_slo_by_day served_requests space_export_gaps space_history unit_events unit_views";
    assert_eq!(names, BTreeSet::from_iter(expected.split_whitespace()));
    assert_eq!(platform.difference(&full).next(), None);
    // The applications may add only indexes to the platform's tables.
    for (name, definition) in full.difference(&platform) {
        let is_allowed = !names.contains(name.as_str()) || definition.starts_with("CREATE INDEX");
        assert!(is_allowed, "{name}: {definition}");
    }
}
