//! Exporting and erasing a user. The export has their data from every place. After the retention periods, on a clock that the test
//! sets, no node file or table contains the user's names, addresses, texts, login or password, and all proofs of sales still hold.

mod markers;

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Connection, PgConnection, Row};

use crate::accounts::faults::{MailServer, send};
use crate::cluster::clocks::{DAY_S, FaultyClocks};
use crate::storage::restores::{buy, restore, server, verify};
use crate::support::nodes::NODES;
use crate::support::{Grid, person, text, wait_for};
use markers::{ERASED, RETAINED, UserActivity, follow_clock, found_in, plant_texts};

/// The strings that must disappear: the user's name, email address and login, the end of her push endpoint, her device's label, and
/// the prefix of every password hash.
const TRACES: [&str; 6] = [
    "Annabella Quandt",
    "quandt@forgotten.example",
    "quandt.a",
    "/quandts-browser",
    "Quandt's phone",
    "$argon2id$",
];
const PASSWORD: &str = "three tired otters";
/// The day by which a retention period of one year has ended, whatever the date of the test.
const RETENTION_DAYS: i64 = 734;
/// The real duration of one simulated day.
const DAY: Duration = Duration::from_secs(4);
/// The days after which no trace may remain in the nodes' files.
const DAYS_MAX: i64 = 20;
/// The days after which the archive stores a new snapshot: a quarter of its retention period, rounded up.
const SNAPSHOT_DAYS: i64 = 8;
/// The days after which no trace may remain in the archive.
const ARCHIVED_DAYS_MAX: i64 = 40;

/// The node files that contain a trace. Uses `grep`, because unoptimised test code would take minutes.
fn files_with_traces(folder: &Path) -> Vec<String> {
    let mut grep = Command::new("grep");
    grep.env("LC_ALL", "C")
        .args(["--recursive", "--devices=skip", "--text", "--fixed-strings"])
        .arg("--files-with-matches");
    for trace in TRACES.into_iter().chain(ERASED).chain(RETAINED) {
        grep.arg("--regexp").arg(trace);
    }
    let found = grep.arg(folder).output().expect("grep");
    // `grep` reports a failure if a file is deleted during the search, so its exit code is ignored.
    let files = String::from_utf8_lossy(&found.stdout).into_owned();
    files.lines().map(str::to_owned).collect()
}

/// The tables that contain a trace, or a log that reaches back before the erasure.
async fn tables_with_traces(database: &mut PgConnection, erased_at: &[(i32, i64)]) -> Vec<String> {
    let tables = "SELECT format('%I', table_name) FROM information_schema.tables
                  WHERE table_schema = current_schema() AND table_type = 'BASE TABLE'";
    let tables = sqlx::query_scalar::<_, String>(tables)
        .fetch_all(&mut *database)
        .await;
    let mut found = Vec::new();
    for table in tables.expect("tables") {
        let rows = format!(
            "SELECT count(*) FROM {table} AS part WHERE part::text ~* 'quandt|annabella|argon2id'"
        );
        let rows: i64 = sqlx::query_scalar(AssertSqlSafe(rows))
            .fetch_one(&mut *database)
            .await
            .expect("a count");
        if rows > 0 {
            found.push(table);
        }
    }
    // The archived log is compressed and cannot be searched, so check that it starts after the erasure.
    for (partition, index) in erased_at {
        for (table, column) in [
            ("log_entries", "first_index"),
            ("log_snapshots", "log_index"),
            ("log_snapshot_chunks", "log_index"),
        ] {
            let rows = format!(
                "SELECT count(*) FROM {table} WHERE partition = {partition} AND {column} < {index}"
            );
            let rows: i64 = sqlx::query_scalar(AssertSqlSafe(rows))
                .fetch_one(&mut *database)
                .await
                .expect("a count");
            if rows > 0 {
                found.push(format!("{table} of partition {partition}: {rows}"));
            }
        }
    }
    found
}

/// The end of each partition's archived log.
async fn archive_ends(database: &mut PgConnection) -> Vec<(i32, i64)> {
    let rows = "SELECT partition, coalesce(last_index, 0) FROM log_archive ORDER BY partition";
    let rows = sqlx::query(rows)
        .fetch_all(database)
        .await
        .expect("an archive");
    rows.iter().map(|row| (row.get(0), row.get(1))).collect()
}

/// Moves to a day after the retention period. Nothing is deleted by a clock that has jumped, until an operator confirms it.
async fn move_to_day(grid: &Grid, clock: &FaultyClocks, day: i64) {
    let ahead_s = (RETENTION_DAYS + day) * DAY_S;
    clock.set(NODES[0], ahead_s);
    // A confirmation has no effect before the node has noticed the jump.
    wait_for("the grid follows the clock", async || {
        grid.run(&["clock", "confirm"]).done();
        let health = grid.get("/health?time=true", person(1)).await;
        let time: jiff::Timestamp = health["time"].as_str()?.parse().ok()?;
        (time.as_second() > jiff::Timestamp::now().as_second() + ahead_s - DAY_S / 2).then_some(())
    })
    .await;
}

/// Waits on the day when a new snapshot is due until it is archived. The erased data expires one retention period after that snapshot,
/// so a clock that skipped this day would postpone the expiry.
async fn await_archived_snapshots(
    (grid, clock): (&Grid, &FaultyClocks),
    database: &mut PgConnection,
    erased_at: &[(i32, i64)],
) {
    move_to_day(grid, clock, SNAPSHOT_DAYS).await;
    let newer = "SELECT FROM log_snapshots WHERE partition = $1 AND log_index >= $2";
    for &(partition, index) in erased_at {
        wait_for(
            "a snapshot from after the erasure is archived",
            async || {
                let query = sqlx::query(newer).bind(partition).bind(index);
                query
                    .fetch_optional(&mut *database)
                    .await
                    .expect("a result")
            },
        )
        .await;
    }
}

/// Registers a user, so that all of `TRACES` are stored.
async fn register(grid: &Grid, mails: &MailServer, user: uuid::Uuid) {
    let [name, mail, login, browser, label, _] = TRACES;
    let code = mails.code(grid, mail).await;
    let request =
        json!({"who": mail, "code": code, "name": name, "label": label, "new_password": PASSWORD});
    let session = grid.post("/v1/accounts/login", user, request).await;
    // The curve's generator point serves as a valid public key.
    let key =
        "BGsX0fLhLEJH-Lzm5WOkQPJ3A32BLeszoPShOUXYmMKWT-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU";
    let endpoint = format!("{}{browser}", mails.sandbox.url);
    let push = json!({"endpoint": endpoint, "p256dh": key, "auth": "A".repeat(22)});
    send(grid, Some(&session), "/v1/news/push", push).await;
    send(
        grid,
        Some(&session),
        "/v1/account/change",
        json!({ "login": login }),
    )
    .await;
}

/// Stores every trace and marker for a user who has a ticket for the event.
async fn plant(
    grid: &Grid,
    (mails, clock): (&MailServer, &FaultyClocks),
    event_id: &str,
    ann: uuid::Uuid,
) {
    let [_, _, login, ..] = TRACES;
    register(grid, mails, ann).await;
    let tickets = grid.get("/v1/me/tickets", ann).await;
    let mut tickets = tickets["items"].as_array().into_iter().flatten();
    let ticket = tickets.find(|ticket| ticket["event_id"] == event_id);
    let ticket =
        json!({"event_id": event_id, "ticket_id": ticket.expect("her ticket")["ticket_id"]});
    let credentials = json!({"who": login, "password": PASSWORD});
    plant_texts(grid, ann, credentials, ticket).await;
    let business = UserActivity::begin(grid, ann).await;
    clock.set(NODES[0], DAY_S);
    business.finish(grid, ann).await;
}

/// Checks the export before the erasure, after it, and after the retention periods.
async fn export_and_erase(grid: &Grid, clock: &FaultyClocks, ann: uuid::Uuid) {
    let [name, _, login, ..] = TRACES;
    let id = ann.to_string();
    let export = || grid.run(&["person", "export", &id]).done();
    // This waits until the database has every row.
    verify(grid);
    let exported = export();
    assert_eq!(exported["person"]["name"], name, "{exported}");
    assert_eq!(exported["account"]["login"], login, "{exported}");
    assert_eq!(found_in(&exported), [&ERASED[..], &RETAINED].concat());
    assert_eq!(exported["missing"], json!([]));
    let tickets = exported["database"]["tickets"].as_array().map(Vec::len);
    assert_eq!(tickets, Some(4));

    grid.run(&["person", "erase", &id]).done();
    assert_eq!(grid.get("/v1/person", ann).await, json!({}));
    wait_for("only the retained data is left", async || {
        (found_in(&export()) == RETAINED).then_some(())
    })
    .await;
    clock.set(NODES[0], RETENTION_DAYS * DAY_S);
    wait_for("the retention periods have ended", async || {
        follow_clock(grid).await;
        found_in(&export()).is_empty().then_some(())
    })
    .await;
    verify(grid);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_erased_user_is_in_no_file_or_table_after_the_retention_periods() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let (Some(clock), Some(database)) = (
        FaultyClocks::build(folder.path()),
        server(folder.path()).await,
    ) else {
        return;
    };
    let data = folder.path().join("data");
    let mails = MailServer::start(folder.path()).await;
    let with_database = ["--database-url", &database.url, "--config", &mails.config];
    let environment = clock.environment();
    let environment = environment
        .each_ref()
        .map(|(name, value)| (*name, value.as_str()));
    let grid = Grid::up_with_env(&data, &with_database, &environment);
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]).to_owned();
    let ann = person(1);
    buy(&grid, &event_id, 1, 2).await;
    plant(&grid, (&mails, &clock), &event_id, ann).await;
    assert_ne!(
        files_with_traces(&data),
        [""; 0],
        "the traces are stored before the erasure"
    );

    export_and_erase(&grid, &clock, ann).await;
    let mut sql = PgConnection::connect(&database.url)
        .await
        .expect("connected");
    let erased_at = archive_ends(&mut sql).await;
    assert_eq!(erased_at.len(), 4);
    follow_clock(&grid).await;

    let mut days = 0;
    let mut left = vec!["not searched yet".to_owned()];
    while !left.is_empty() {
        assert!(days < DAYS_MAX, "{days} days later: {left:?}");
        days += 1;
        move_to_day(&grid, &clock, days).await;
        if days == SNAPSHOT_DAYS {
            await_archived_snapshots((&grid, &clock), &mut sql, &erased_at).await;
        }
        tokio::time::sleep(DAY).await;
        left = files_with_traces(&data);
    }
    println!("{days} days later nothing is left in the nodes' files");
    if days < SNAPSHOT_DAYS {
        await_archived_snapshots((&grid, &clock), &mut sql, &erased_at).await;
    }
    move_to_day(&grid, &clock, ARCHIVED_DAYS_MAX).await;
    follow_clock(&grid).await;
    // The archive is pruned once a minute.
    wait_for("nothing is left in the tables", async || {
        left = tables_with_traces(&mut sql, &erased_at).await;
        println!("traces remain in {left:?}");
        left.is_empty().then_some(())
    })
    .await;

    verify(&grid);
    let trail = grid.run(&["audit", "verify"]).done();
    assert_eq!(trail["ok"], true, "{trail}");
    let tickets: Value = grid.get("/v1/me/tickets", ann).await;
    assert_eq!(tickets["items"].as_array().map(Vec::len), Some(4));
    grid.stop().await;
    // The database's clock does not jump. Releases below feature level 26 wrote packs without `deletable_from`.
    let aged = "UPDATE packs SET unused_since = '2000-01-01', deletable_from = NULL";
    let aged = sqlx::query(aged).execute(&mut sql).await;
    assert_eq!(aged.expect("updated").rows_affected(), 1);
    let second = folder.path().join("second");
    let key = data.join("ticket.key");
    let key = ["--ticket-key", key.to_str().expect("plain")];
    restore(&database, &second, &key).done();
    let grid = Grid::up_with_env(&second, &with_database, &environment);
    assert_eq!(grid.get("/v1/me/tickets", ann).await, tickets);
    assert_eq!(grid.get("/v1/person", ann).await, json!({}));
    wait_for(
        "the replaced pack with her invoice is deleted",
        async || {
            let packs = sqlx::query_scalar("SELECT count(*) FROM packs").fetch_one(&mut sql);
            (packs.await.ok() == Some(0_i64)).then_some(())
        },
    )
    .await;
    grid.stop().await;
    sql.close().await.expect("closed");
    database.stop().await.expect("stops");
}
