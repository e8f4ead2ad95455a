//! The contract of the report views: their comments, their privileges, and how they are replaced.

use std::collections::{BTreeMap, BTreeSet};

use data_pump::SqlApplication as _;
use data_pump::reports::{self, Chart, REPORT_ROLE, ReportError, RoleState, Selection, run};
use data_pump::schema::migrate;
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection};

use super::results::{expected, filled};
use crate::Apps;
use crate::tests::fixtures::TestDatabase;

#[tokio::test]
async fn every_view_and_column_has_a_comment() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let described: Vec<(String, String, Option<String>, Option<String>)> = sqlx::query_as(
        "SELECT c.relname::text, a.attname::text, obj_description(c.oid, 'pg_class'),
                col_description(c.oid, a.attnum)
         FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0
         WHERE c.relkind = 'v' AND c.relnamespace = current_schema()::regnamespace
               AND c.relname LIKE 'report\\_%'
         ORDER BY c.relname, a.attnum",
    )
    .fetch_all(&mut connection)
    .await
    .expect("read");
    let mut columns: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (view, column, of_view, of_column) in described {
        assert!(of_view.is_some_and(|text| text.ends_with('.')), "{view}");
        assert!(
            of_column.is_some_and(|text| text.len() > 2),
            "{view}.{column}"
        );
        columns.entry(view).or_default().insert(column);
    }
    let views: BTreeSet<String> = Apps.reports().map(reports::Report::view).collect();
    assert_eq!(columns.keys().cloned().collect::<BTreeSet<_>>(), views);
    for report in Apps.reports() {
        let columns = &columns[&report.view()];
        let has = |column: &str| columns.contains(column);
        let filters = Apps
            .report_filters()
            .iter()
            .filter(|filter| has(filter.column));
        assert!(filters.eq(report.filters), "{}", report.name);
        assert!(report.time_column.is_none_or(has), "{}", report.name);
        let drawn = match report.chart {
            Some(Chart::Timeline {
                at,
                value,
                series,
                ids,
            }) => [&[at, value, series], ids].concat(),
            Some(Chart::Bars {
                labels,
                values,
                same,
                ..
            }) => labels.iter().chain(values).copied().chain(same).collect(),
            None => Vec::new(),
        };
        assert!(drawn.into_iter().all(has), "{}", report.name);
    }
}

/// The same database, as another user.
fn as_user(database: &TestDatabase, user: &str) -> String {
    let (_, rest) = database.database.url.split_once('@').expect("a user");
    format!("postgres://{user}@{rest}")
}

/// The SQLSTATE with which a statement is rejected.
async fn error_code(connection: &mut PgConnection, sql: &str) -> String {
    let outcome = sqlx::raw_sql(AssertSqlSafe(sql.to_owned()))
        .execute(connection)
        .await;
    match outcome {
        Err(sqlx::Error::Database(error)) => error.code().unwrap_or_default().into_owned(),
        other => panic!("{sql}: {other:?}"),
    }
}

#[tokio::test]
async fn the_report_role_reads_every_report_and_nothing_else() {
    const FORBIDDEN: &str = "42501";
    const READ_ONLY: &str = "25006";
    let Some(database) = filled().await else {
        return;
    };
    let tables: Vec<String> = sqlx::query_scalar(
        "SELECT relname::text FROM pg_class
         WHERE relnamespace = current_schema()::regnamespace AND relkind IN ('r', 'p', 'S', 'm')
            OR relname = 'pg_authid' ORDER BY relname",
    )
    .fetch_all(&mut database.connect().await)
    .await
    .expect("read");
    assert!(tables.len() >= 11, "{tables:?}");

    let url = as_user(&database, REPORT_ROLE);
    for (name, expected) in expected() {
        let table = run(&Apps, &url, name, &Selection::default())
            .await
            .expect("read");
        assert_eq!(table.rows.len(), expected.len(), "{name}");
    }
    let mut reader = PgConnection::connect(&url).await.expect("may log in");
    for report in Apps.reports() {
        let read = format!("SELECT * FROM {}", report.view());
        sqlx::raw_sql(AssertSqlSafe(read))
            .execute(&mut reader)
            .await
            .expect("may read");
    }
    for table in &tables {
        let read = format!("SELECT * FROM {table}");
        assert_eq!(error_code(&mut reader, &read).await, FORBIDDEN, "{table}");
    }
    let writes = [
        "CREATE TABLE mine (n integer)",
        "CREATE TEMPORARY TABLE mine (n integer)",
        "UPDATE pump_checkpoint SET applied_index = 0",
    ];
    for sql in writes {
        let code = error_code(&mut reader, sql).await;
        assert!(
            [READ_ONLY, FORBIDDEN].contains(&code.as_str()),
            "{sql}: {code}"
        );
    }
    // The role can override the read-only default, but not its privileges.
    reader
        .execute("SET default_transaction_read_only = off")
        .await
        .expect("a default");
    for report in Apps.reports() {
        let delete = format!("DELETE FROM {}", report.view());
        let code = error_code(&mut reader, &delete).await;
        // Views over several tables are not updatable for any user.
        assert!([FORBIDDEN, "55000"].contains(&code.as_str()), "{code}");
    }
    for table in &tables {
        let delete = format!("DELETE FROM {table}");
        assert_eq!(error_code(&mut reader, &delete).await, FORBIDDEN, "{table}");
    }
    let writes = [
        "INSERT INTO dead_letter SELECT * FROM dead_letter",
        "TRUNCATE changes",
        "DROP VIEW report_pump_lag",
        "CREATE TABLE mine (n integer)",
        "CREATE ROLE other",
        "COMMENT ON VIEW report_pump_lag IS NULL",
        "COPY (SELECT 1) TO PROGRAM 'true'",
    ];
    for sql in writes {
        assert_eq!(error_code(&mut reader, sql).await, FORBIDDEN, "{sql}");
    }
}

#[tokio::test]
async fn a_pump_that_may_not_create_roles_starts_and_returns_the_statement() {
    let Some(database) = TestDatabase::start_empty().await else {
        return;
    };
    let mut administrator = database.connect().await;
    administrator
        .execute("CREATE ROLE pump LOGIN NOSUPERUSER NOCREATEROLE")
        .await
        .expect("made");
    let make_room = "GRANT CREATE ON SCHEMA public TO pump";
    administrator.execute(make_room).await.expect("granted");
    let mut pump = PgConnection::connect(&as_user(&database, "pump"))
        .await
        .expect("may log in");
    let state = migrate(&Apps, &mut pump)
        .await
        .expect("migrated all the same");
    let RoleState::Missing { statement } = state else {
        panic!("{state:?}");
    };
    let read = run(
        &Apps,
        &as_user(&database, "pump"),
        "pump_lag",
        &Selection::default(),
    )
    .await;
    assert_eq!(read.expect("views are there").rows.len(), 0);

    sqlx::raw_sql(AssertSqlSafe(statement))
        .execute(&mut administrator)
        .await
        .expect("the statement works unchanged");
    let reader = as_user(&database, REPORT_ROLE);
    let early = run(&Apps, &reader, "pump_lag", &Selection::default()).await;
    assert!(matches!(early, Err(ReportError::Forbidden(_))), "{early:?}");
    for _ in 0..2 {
        assert_eq!(
            migrate(&Apps, &mut pump).await.expect("again"),
            RoleState::Ready
        );
    }
    run(&Apps, &reader, "pump_lag", &Selection::default())
        .await
        .expect("may read now");

    // This was the default before PostgreSQL 15.
    administrator
        .execute("GRANT CREATE ON SCHEMA public TO PUBLIC")
        .await
        .expect("granted");
    let state = migrate(&Apps, &mut pump).await.expect("again");
    let RoleState::Overprivileged { statement } = state else {
        panic!("{state:?}");
    };
    sqlx::raw_sql(AssertSqlSafe(statement))
        .execute(&mut administrator)
        .await
        .expect("the statement works unchanged");
    assert_eq!(
        migrate(&Apps, &mut pump).await.expect("again"),
        RoleState::Ready
    );
}

#[tokio::test]
async fn a_view_in_use_stays_and_an_older_one_is_replaced() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let before = "DROP VIEW report_pump_lag;
         CREATE VIEW report_pump_lag AS SELECT 1 AS other_column;
         CREATE VIEW of_somebody AS SELECT * FROM report_pump_lag";
    connection.execute(before).await.expect("made");
    let columns = "SELECT string_agg(attname, ',') FROM pg_attribute
                   WHERE attrelid = 'report_pump_lag'::regclass";
    let columns_now = async |connection: &mut PgConnection| -> String {
        migrate(&Apps, connection)
            .await
            .expect("starts all the same");
        sqlx::query_scalar(columns)
            .fetch_one(connection)
            .await
            .expect("read")
    };
    assert_eq!(columns_now(&mut connection).await, "other_column");
    connection
        .execute("DROP VIEW of_somebody")
        .await
        .expect("gone");

    let mut reader = database.connect().await;
    let reading = "BEGIN; SELECT * FROM report_pump_lag";
    reader.execute(reading).await.expect("reads on and on");
    assert_eq!(columns_now(&mut connection).await, "other_column");
    reader.execute("COMMIT").await.expect("done");
    assert!(columns_now(&mut connection).await.contains("seconds_ago"));
}

#[tokio::test]
async fn a_start_touches_only_outdated_views_and_one_in_use_holds_up_no_other() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let mut connection = database.migrated().await;
    // A node of an older build replaces two views, and their columns stay the same.
    let older = "CREATE OR REPLACE VIEW chosen_time_zone AS SELECT 'Asia/Tokyo'::text AS name;
                 CREATE OR REPLACE VIEW report_wallet_balances AS SELECT person, available, held, currency FROM wallets WHERE false";
    connection.execute(older).await.expect("replaced");
    let mut reader = database.connect().await;
    reader.execute("BEGIN").await.expect("begun");
    for report in Apps
        .reports()
        .filter(|report| report.name != "wallet_balances")
    {
        let read = format!("SELECT FROM {} LIMIT 0", report.view());
        reader.execute(AssertSqlSafe(read)).await.expect("read");
    }
    let waiting = reports::install_views(&Apps, &mut connection)
        .await
        .expect("tried");
    assert!(
        matches!(&waiting[..], [(view, _)] if view == "chosen_time_zone"),
        "{waiting:?}"
    );

    reader
        .execute("COMMIT; BEGIN; TABLE report_wallet_balances")
        .await
        .expect("read");
    assert_eq!(
        reports::install_views(&Apps, &mut connection)
            .await
            .expect("tried"),
        []
    );
    let zone = sqlx::query_scalar::<_, String>("TABLE chosen_time_zone")
        .fetch_one(&mut connection)
        .await;
    assert_eq!(zone.expect("read"), "UTC");
}
