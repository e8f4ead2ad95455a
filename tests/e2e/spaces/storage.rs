//! Spaces outside the grid's memory: SQL, the export, the audit trail, replays, and every kind of restore.

use std::path::Path;

use serde_json::{Value, json};

use crate::storage::restores::{restore, server, verify};
use crate::support::{Grid, grid as run_grid, person, text};
use crate::units::export::broker::Broker;
use crate::units::export::until_checkpointed;
use crate::units::sql::{await_rows, database, execute, stdout_of};

const ODD_KEY: &str = "{a b}/100%'é.*>";
/// These entries share a slot, and fill several pages of its records.
const LARGE_ENTRIES: usize = 36;
const LARGE_VALUE_BYTES: usize = 60_000;

/// Returns the new version.
async fn write(grid: &Grid, space: &str, key: &str, value: Value) -> u64 {
    let request = json!({"space": space, "key": key, "value": value});
    let reply = grid.post("/v1/space-writes", person(1), request).await;
    reply["version"].as_u64().expect("a version")
}

async fn create_spaces(grid: &Grid, folder: &Path) {
    let fields =
        json!({"due": {"type": "string", "format": "date"}, "version": {"type": "number"}});
    let file = folder.join("schema.json");
    std::fs::write(&file, json!({"properties": fields}).to_string()).expect("written");
    let schema = format!("--schema={}", file.display());
    grid.run(&["space", "create", "jobs", &schema, "--ttl=1h", "--export"])
        .done();
    grid.run(&["space", "create", "large", "--history=none"])
        .done();
    grid.run(&["space", "create", "sessions", "--no-sql"])
        .done();
    write(grid, "sessions", "ada", json!("secret")).await;
    for number in 0..LARGE_ENTRIES {
        let value = json!("x".repeat(LARGE_VALUE_BYTES));
        write(grid, "large", &format!("{{one}}{number}"), value).await;
    }
}

async fn views_are_typed_and_repaired(grid: &Grid, data_dir: &Path, version: u64) {
    let sql = &mut database(data_dir).await;
    let count = "SELECT count(*) FROM spaces.large";
    let all = format!("({LARGE_ENTRIES})");
    await_rows(sql, count, &[&all]).await;
    execute(sql, "SET ROLE grid_report").await;
    let jobs = "SELECT key, version, expires_at > now(), deliveries, due + 1, version_field, value ->> 'due' FROM spaces.jobs";
    let job = format!(r#"("{ODD_KEY}",{version},t,0,2030-02-01,1.5,2030-01-31)"#);
    await_rows(sql, jobs, &[&job]).await;
    execute(sql, "RESET ROLE").await;
    verify(grid);

    // The deleted row is on the last page of its slot.
    let edits = "UPDATE records SET data = jsonb_set(data, '{value,expires_at}', '1') WHERE unit_source = 'jobs/entry/';
         DELETE FROM records WHERE entity = (
             SELECT entity FROM records WHERE unit_source = 'large/entry/' ORDER BY entity DESC LIMIT 1)";
    execute(sql, edits).await;
    await_rows(sql, jobs, &[]).await;
    let repaired = grid.run(&["pump", "resync", "--repair"]).done();
    let repaired = &repaired["unit_differences"][0];
    assert!(repaired["rows"] == 2 && repaired["left"] == 0, "{repaired}");
    await_rows(sql, jobs, &[&job]).await;
    await_rows(sql, count, &[&all]).await;
}

async fn only_jobs_have_left_rows(data_dir: &Path) {
    let spaces =
        "SELECT payload #>> '{Domain,Units,Space,space}' FROM changes WHERE kind = 'unit_stored'
         UNION SELECT payload #>> '{Domain,Units,Space,space}' FROM space_history
         UNION SELECT data #>> '{of,unit}' FROM records WHERE kind = 'unit_row'";
    await_rows(&mut database(data_dir).await, spaces, &["(jobs)"]).await;
}

fn both_sources_replay_the_entry(data_dir: &Path) {
    let entry = format!("jobs/entry/{ODD_KEY}");
    let replay = |from| stdout_of(data_dir, &["replay", &entry, "--private", "--from", from]);
    let history = replay("database");
    assert!(
        history.contains(r#"{"due":"2030-01-31","version":1.5}"#),
        "{history}"
    );
    assert_eq!(history, replay("grid"));
    let public = stdout_of(data_dir, &["replay", &entry]);
    assert!(
        public.contains("written") && !public.contains("due"),
        "{public}"
    );
}

/// Checks a restored grid's entries, and that its first version exceeds those of all earlier grids.
async fn check_restored(grid: &Grid, highest: &mut u64) {
    let version = write(grid, "jobs", "lock", json!({})).await;
    assert!(
        *highest < version && version < 1 << 53,
        "{version} after {highest}"
    );
    *highest = version;
    let sessions = grid
        .get("/v1/space-queries?space=sessions", person(1))
        .await;
    assert_eq!(sessions["items"][0]["value"], "secret");
    let (mut count, mut after) = (0, String::new());
    loop {
        let page = grid
            .get(&format!("/v1/space-queries?space=large{after}"), person(1))
            .await;
        for entry in page["items"].as_array().expect("a list") {
            assert_eq!(text(&entry["value"]).len(), LARGE_VALUE_BYTES);
            count += 1;
        }
        match page["next"].as_str() {
            Some(next) => after = format!("&after={next}"),
            None => break,
        }
    }
    assert_eq!(count, LARGE_ENTRIES);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn entries_reach_sql_and_the_stream_and_no_restore_repeats_a_version() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(mut broker) = Broker::with_token(folder.path()).await else {
        return;
    };
    let Some(postgres) = server(folder.path()).await else {
        return;
    };
    let path = |name: &str| folder.path().join(name);
    let argument = |name: &str| path(name).display().to_string();
    let config = argument("export.toml");
    std::fs::write(&config, broker.settings(&["space.*"])).expect("written");
    let arguments = [
        "--nodes=1",
        "--partitions=1",
        "--config",
        &config,
        "--database-url",
        &postgres.url,
    ];
    let grid = Grid::up_without_defaults(&path("first"), &arguments, &[]);
    assert!(grid.has_database());
    create_spaces(&grid, folder.path()).await;
    let value = json!({"due": "2030-01-31", "version": 1.5});
    let version = write(&grid, "jobs", ODD_KEY, value.clone()).await;

    // The earlier writes went to a space that is not exported.
    let mut consumer = broker.consumer();
    let first = consumer.next().await;
    assert_eq!(first.subject, "spacegrid.0.space.jobs.written");
    assert_eq!(first.event["subject"], format!("jobs/{ODD_KEY}"));
    let data = &first.event["data"];
    assert!(
        data["value"] == value && data["version"] == version,
        "{data}"
    );
    views_are_typed_and_repaired(&grid, &path("first"), version).await;
    both_sources_replay_the_entry(&path("first"));
    grid.run(&["backup", "create", &argument("backup")]).done();
    until_checkpointed(&grid, &broker).await;
    broker.kill();
    let deletion = json!({"space": "jobs", "key": ODD_KEY});
    grid.run(&["space", "alter", "jobs", "--history=7d"]).done();
    grid.post("/v1/space-deletes", person(1), deletion).await;
    let mut highest = write(&grid, "jobs", "lock", json!({})).await;
    grid.stop().await;

    // The restored log lacks the deletion, so the exporter reads it from SQL.
    restore(
        &postgres,
        &path("from-sql"),
        &["--nodes=1", "--keys", &argument("first")],
    )
    .done();
    broker.start().await;
    let grid = Grid::up_without_defaults(&path("from-sql"), &arguments, &[]);
    check_restored(&grid, &mut highest).await;
    grid.run(&["outbox", "release"]).done();
    let deleted = consumer.next().await.event;
    assert_eq!(deleted["type"], "spacegrid.space.jobs.deleted");
    assert!(deleted["data"]["key"] == ODD_KEY && deleted["data"].get("value").is_none());
    grid.run(&["space", "drop", "large", "--yes"]).done();
    assert!(grid.has_database());
    let views = "SELECT viewname FROM pg_views WHERE schemaname = 'spaces'";
    await_rows(&mut database(&path("from-sql")).await, views, &["(jobs)"]).await;
    only_jobs_have_left_rows(&path("from-sql")).await;
    verify(&grid);
    grid.run(&["audit", "verify"]).done();
    grid.stop().await;
    postgres.stop().await.expect("stops");

    let backup = |data_dir: &str, rest: &[&str]| {
        let data_dir = argument(data_dir);
        run_grid(&[&["--data-dir", data_dir.as_str(), "backup"], rest].concat()).done();
    };
    backup(
        "first",
        &[
            "salvage",
            &argument("salvaged"),
            "--node-dir",
            &argument("first/node-1"),
            "--accept-data-loss",
        ],
    );
    // None of these sources has the versions of the grid before.
    for (name, source) in [
        ("once", "backup"),
        ("twice", "backup"),
        ("minority", "salvaged"),
    ] {
        backup(name, &["restore", &argument(source), "--nodes=1"]);
        let grid = Grid::up_without_defaults(&path(name), &["--no-database"], &[]);
        check_restored(&grid, &mut highest).await;
        grid.stop().await;
    }
}
