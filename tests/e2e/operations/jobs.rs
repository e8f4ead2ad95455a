//! Breaks the dependencies of background jobs in turn. The doctor names each job and a remedy, and is quiet after the repair.
//!
//! `tests/architecture/jobs.rs` checks that every job with a dependency is broken here or in another test.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Connection, PgConnection};

use super::metrics::Scrape;
use crate::storage::restores::server;
use crate::support::nodes::{NODES, Nodes};
use crate::support::{Grid, has_media_server, jobs, person, text, wait_for};

/// The public key of RFC 8037, appendix A.
const JWKS: &str = r#"{"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "one", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}"#;

/// Waits for a finding that names the job, and whose evidence has the error.
async fn await_failing(grid: &Grid, name: &str, error: &str) -> Value {
    wait_for(&format!("{name} reports {error}"), async || {
        let finding = jobs::await_failing(|arguments| grid.run(arguments), name).await;
        let has_error = finding["evidence"].to_string().contains(error);
        has_error.then_some(finding)
    })
    .await
}

async fn await_repaired(grid: &Grid, names: &[&str]) {
    for name in names {
        jobs::await_repaired(|arguments| grid.run(arguments), name).await;
    }
}

/// Other tests share the machine, so its disk may be slow.
async fn await_quiet_doctor(grid: &Grid) {
    wait_for("the doctor is quiet", async || {
        let report = grid.run(&["doctor", "--no-grace"]).json;
        let mut findings = report["findings"].as_array()?.iter();
        findings
            .all(|finding| finding["severity"] == "notice" || finding["code"] == "slow_disk")
            .then_some(())
    })
    .await;
}

async fn execute(url: &str, statement: String) {
    let mut sql = PgConnection::connect(url).await.expect("a connection");
    let executed = sqlx::raw_sql(AssertSqlSafe(statement))
        .execute(&mut sql)
        .await;
    executed.expect("executed");
}

async fn rename_table(url: &str, from: &str, to: &str) {
    execute(url, format!("ALTER TABLE {from} RENAME TO {to}")).await;
}

async fn make_a_change(grid: &Grid) {
    grid.post("/v1/items", person(1), json!({"name": "Jug"}))
        .await;
}

/// The writer keeps working, so only the jobs' own reports reveal these faults.
async fn break_the_tables_of_maintenance(grid: &Grid, url: &str) {
    for (name, table) in [
        ("log_archive", "log_snapshots"),
        ("audit_roots", "audit_root"),
        ("sql_safeguards", "grid_safeguards"),
    ] {
        rename_table(url, table, "hidden").await;
        make_a_change(grid).await;
        let finding = await_failing(grid, name, table).await;
        assert_eq!(finding["code"], "job_failing", "{finding}");
        rename_table(url, "hidden", table).await;
        await_repaired(grid, &[name]).await;
    }

    rename_table(url, "unit_views", "hidden").await;
    // A writer that notices a pause starts a new session, which checks the views at once.
    grid.run(&["pump", "pause"]).done();
    make_a_change(grid).await;
    await_failing(grid, "sql_views", "unit_views").await;
    grid.run(&["pump", "resume"]).done();
    rename_table(url, "hidden", "unit_views").await;
    await_repaired(grid, &["sql_views"]).await;
}

async fn break_the_archived_entities(grid: &Grid, url: &str) {
    let question = json!({"subject": "Parking", "text": "Is there a car park?"});
    let filed = grid.post("/v1/requests/file", person(3), question).await;
    let request = json!({"request_id": filed["request_id"]});
    grid.post("/v1/requests/cancel", person(3), request.clone())
        .await;
    wait_for("the request is archived", async || {
        (grid.run(&["desk", "archive", "--all"]).json["archived"] == 1).then_some(())
    })
    .await;

    rename_table(url, "packs", "hidden").await;
    // The command retries while the archive is unavailable.
    let mut reading = grid.spawn(&["call", "request", "--with", &request.to_string()]);
    for name in ["archive_reads", "archive_copies"] {
        await_failing(grid, name, "packs").await;
    }
    rename_table(url, "hidden", "packs").await;
    await_repaired(grid, &["archive_reads", "archive_copies"]).await;
    reading.wait().expect("our child");

    rename_table(url, "packs", "hidden").await;
    grid.post("/v1/person/forget", person(3), json!({})).await;
    await_failing(grid, "archive_reload", "packs").await;
    let metrics = Scrape::of(grid.gateway(0)).await;
    assert!(metrics.value("grid_job_backlog{name=\"archive_reload\"}") >= 1.0);
    assert!(metrics.value("grid_job_last_success_timestamp_seconds{name=\"sql_writer\"}") > 1e9);
    rename_table(url, "hidden", "packs").await;
    await_repaired(grid, &["archive_reload"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_doctor_names_each_job_whose_database_or_table_is_missing() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(database) = server(folder.path()).await else {
        return;
    };
    let url = database.url.replace("/postgres?", "/live?");
    let arguments = ["--nodes=1", "--partitions=1", "--database-url", &url];
    let environment = [
        ("SPACEGRID_PUMP__AUDIT_ROOT_INTERVAL_S", "1"),
        ("SPACEGRID_PUMP__ARCHIVE_ENDED_AFTER_DAYS", "1"),
    ];
    let grid = Grid::up_without_defaults(&folder.path().join("grid"), &arguments, &environment);

    // Most of these run only at the start, and then hourly.
    let names = [
        "sql_writer",
        "sql_clock",
        "sql_retention",
        "archive_by_age",
        "archive_purge",
    ];
    for name in names {
        let finding = await_failing(&grid, name, "does not exist").await;
        assert_eq!(
            finding["code"], "database_missing",
            "one finding names the cause: {finding}"
        );
    }
    execute(&database.url, "CREATE DATABASE live".to_owned()).await;
    await_repaired(&grid, &names).await;

    break_the_tables_of_maintenance(&grid, &url).await;
    break_the_archived_entities(&grid, &url).await;
    await_quiet_doctor(&grid).await;
    grid.stop().await;
}

/// Returns the argument for gateways with an identity provider and a TLS listener.
fn write_settings(folder: &Path) -> String {
    let issued = rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("issued");
    let path = folder.display();
    let settings = format!(
        "[gateway.identity]\nmode = 'token'\nissuer = 'https://login.example'\n\
         jwks_file = '{path}/jwks.json'\njwks_refresh_s = 1\njwks_refresh_min_ms = 100\n\
         [gateway.tls]\nlisten = '127.0.0.1:0'\nreload_interval_ms = 100\n\
         certificate_file = '{path}/site.crt'\nkey_file = '{path}/site.key'\n\
         [video]\nfree_bytes_min = 1\n"
    );
    for (name, content) in [
        ("grid.toml", settings),
        ("jwks.json", JWKS.to_owned()),
        ("site.crt", issued.cert.pem()),
        ("site.key", issued.signing_key.serialize_pem()),
    ] {
        fs::write(folder.join(name), content).expect("written");
    }
    format!("--config={path}/grid.toml")
}

/// Puts directories where the clock mark is written and a full audit log is rotated. Permissions would not stop root.
fn obstruct_files(node_dir: &Path) {
    for obstacle in ["clock.part", "audit.log.8"] {
        fs::create_dir_all(node_dir.join(obstacle)).expect("created");
    }
    for number in 1..8 {
        fs::write(node_dir.join(format!("audit.log.{number}")), "").expect("created");
    }
    let file = fs::File::create(node_dir.join("audit.log")).expect("created");
    file.set_len(16 << 20).expect("a sparse file");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_doctor_names_each_job_whose_files_are_unusable() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let path = |name: &str| folder.path().join(name);
    let rename = |from: &str, to: &str| fs::rename(path(from), path(to)).expect("renamed");
    obstruct_files(&path("data/node-1"));
    let (settings, has_video) = (write_settings(folder.path()), has_media_server());
    let mut arguments = vec![
        "--nodes=1",
        "--partitions=1",
        "--gateways=1",
        "--no-database",
        "--tls",
        settings.as_str(),
    ];
    arguments.extend(has_video.then_some("--video"));
    let grid = Grid::up_without_defaults(&path("data"), &arguments, &[]);

    rename("data/node-1/snapshots/p0", "hidden");
    grid.run(&["auction", "create", "Clock", "--starting-price=10"])
        .done();
    assert_ne!(grid.run(&["snapshot", "take"]).code, 0);
    let finding = await_failing(&grid, "snapshots", "No such file").await;
    assert_eq!(finding["code"], "snapshot_failed", "{finding}");
    rename("hidden", "data/node-1/snapshots/p0");
    grid.run(&["snapshot", "take"]).done();
    await_repaired(&grid, &["snapshots"]).await;

    // The commands above were to be audited.
    for (name, obstacle) in [("audit_log", "audit.log.8"), ("clock_mark", "clock.part")] {
        let finding = await_failing(&grid, name, "Is a directory").await;
        assert_eq!(text(&finding["subject"]), format!("job {name}"));
        fs::remove_dir(path("data/node-1").join(obstacle)).expect("removed");
        await_repaired(&grid, &[name]).await;
    }
    let audit_log = fs::read_to_string(path("data/node-1/audit.log")).expect("rotated");
    assert!(audit_log.contains(r#""event":"lost""#), "{audit_log}");

    let mut files = vec![
        ("identity_keys", "jwks.json", "on node 1: "),
        ("gateway_certificate", "site.key", "site.key"),
        (
            "peer_certificates",
            "data/certs/gateway-1.key",
            "on gateway http",
        ),
    ];
    files.extend(has_video.then_some(("video", "data/video/recordings", "recording is paused")));
    for (name, file, evidence) in files {
        rename(file, "hidden");
        await_failing(&grid, name, evidence).await;
        rename("hidden", file);
        await_repaired(&grid, &[name]).await;
    }
    await_quiet_doctor(&grid).await;
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_doctor_names_an_unusable_secret_and_its_service() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let (secret, config) = (
        folder.path().join("captcha.secret"),
        folder.path().join("grid.toml"),
    );
    fs::write(&secret, "old").expect("written");
    // Nothing listens at port 1.
    let settings = format!(
        "[gateway.identity]\nmode = 'token'\nguests_may_buy = true\n[gateway.edge]\nexempt = []\n[captcha]\nprovider = 'turnstile'\nsite_key = 'key'\n\
         secret_file = '{}'\nverify_url = 'http://127.0.0.1:1/'\n",
        secret.display()
    );
    fs::write(&config, settings).expect("written");
    let config = format!("--config={}", config.display());
    let grid = Grid::up_without_defaults(
        &folder.path().join("data"),
        &["--nodes=1", "--partitions=1", "--no-database", &config],
        &[],
    );

    fs::write(&secret, "").expect("written");
    await_failing(&grid, "secrets", "captcha.secret: a file is empty").await;
    fs::write(&secret, "new").expect("written");
    await_quiet_doctor(&grid).await;

    let guest = http_client::plain().post(format!("{}/v1/guests", grid.gateway(0)));
    let admitted = guest
        .json(&json!({"captcha": "solved"}))
        .send()
        .await
        .expect("an answer");
    assert!(admitted.status().is_success(), "{admitted:?}");
    await_failing(&grid, "captcha", "on node 1").await;
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_doctor_names_a_transfer_that_fails_again_and_again() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let nodes = Nodes::start(folder.path(), "--no-database").await;
    nodes.set_reachable(3, false);
    let obstacles = [0, 1, 2, 3].map(|number| {
        nodes
            .node_directory(3)
            .join(format!("snapshots/p{number}/incoming.part"))
    });
    for obstacle in &obstacles {
        fs::create_dir(obstacle).expect("created");
    }
    wait_for(
        "node 3 has missed entries that the others have purged",
        async || {
            nodes.run(
                &[1, 2],
                &["auction", "create", "Clock", "--starting-price=10"],
            );
            nodes.run(&[1, 2], &["snapshot", "take"]);
            let (own, others) = (nodes.status(3).await?, nodes.status(1).await?);
            let index = |status: &Value, node: usize, partition: usize, name: &str| {
                status["nodes"][node - 1]["status"]["replicas"][partition][name].as_u64()
            };
            let is_purged = |partition| {
                [1, 2].iter().all(|node| {
                    index(&others, *node, partition, "purged_index")
                        > index(&own, 3, partition, "last_log_index")
                })
            };
            (0..4).any(is_purged).then_some(())
        },
    )
    .await;
    nodes.set_reachable(3, true);
    let run = |arguments: &[&str]| nodes.run(&NODES, arguments);
    let finding = jobs::await_failing(run, "snapshot_transfers").await;
    assert!(
        finding["evidence"]
            .to_string()
            .contains("on node 3: partition"),
        "{finding}"
    );
    for obstacle in &obstacles {
        fs::remove_dir(obstacle).expect("removed");
    }
    jobs::await_repaired(run, "snapshot_transfers").await;
}
