//! Texts that users wrote are encrypted in the database, and the old grid's keys decrypt them in a restore.

use std::path::Path;

use data_pump::database::Database;
use reqwest::Method;
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Connection, PgConnection};

use crate::storage::restores::{restore, server, verify};
use crate::support::{Grid, grid as run_grid, person, text, wait_for};

const SECRETS: [&str; 3] = ["Annabella Quandt", "quandt@sealed.example", NOTE];
/// An internal note by the staff.
const NOTE: &str = "She paid with a marzipan card";
/// The magic number of a zstd frame.
const ZSTD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

/// Whether the bytes contain a secret, also inside compressed frames.
fn is_readable(bytes: &[u8]) -> bool {
    let has = |bytes: &[u8]| {
        let mut secrets = SECRETS.iter().map(|secret| secret.as_bytes());
        secrets.any(|secret| bytes.windows(secret.len()).any(|part| part == secret))
    };
    let mut begins = bytes.windows(ZSTD_MAGIC.len()).enumerate();
    has(bytes)
        || begins.any(|(at, begin)| {
            begin == ZSTD_MAGIC && zstd::decode_all(&bytes[at..]).is_ok_and(|bytes| has(&bytes))
        })
}

/// Files a support request, to which the staff add an internal note and then a reply. Returns the messages that the client, a
/// stranger and the desk's live page received, and the responses to strangers' queries.
async fn open_desk_request(grid: &Grid) -> Vec<String> {
    let (client, staff, stranger) = (person(1), person(2), person(3));
    let settings = json!({"staff": [{"user": staff, "role": "agent"}]});
    grid.run(&["call", "set_desk", "--with", &settings.to_string()])
        .done();
    grid.post("/v1/desk/present", staff, json!({"name": "Eve"}))
        .await;
    let mut listeners = Vec::new();
    for (user, topic) in [(client, "own"), (stranger, "own"), (staff, "desk")] {
        let mut listener = grid.connect(1, user).await;
        let subscribe = json!({"type": "subscribe", "id": 1, "topic": topic});
        listener.send(&subscribe).await;
        listener.next_of_type("snapshot").await;
        listeners.push(listener);
    }
    let question = json!({"subject": "My seat", "text": "Is it still mine?"});
    let filed = grid.post("/v1/requests/file", client, question).await;
    let id = &filed["request_id"];
    let post_as_staff = async |path, text| {
        let input = json!({"request_id": id, "text": text});
        grid.post(path, staff, input).await;
    };
    post_as_staff("/v1/requests/note", NOTE).await;
    post_as_staff("/v1/requests/write", "Yes, it is").await;
    let ping = json!({"type": "ping", "id": 2});
    let mut received = Vec::new();
    for (listener, last) in listeners
        .iter_mut()
        .zip(["own_request_changed", "", "request_changed"])
    {
        // The staff's reply is the last change, and the request's second message.
        let is_last = |message: &Value| {
            let request = &message["data"]["request"];
            message["type"] == last && request["messages"] == 2 || message["type"] == "reply"
        };
        if last.is_empty() {
            listener.send(&ping).await;
        }
        loop {
            let message = listener.next().await;
            received.push(message.to_string());
            if is_last(&message) {
                break;
            }
        }
    }
    let path = format!("/v1/request?request_id={}", text(id));
    let (status, rejected) = grid
        .call(0, Method::GET, &path, stranger, Value::Null)
        .await;
    assert_eq!(status, 404, "{rejected}");
    let own = grid.get(&path, client).await;
    assert_eq!(own["messages"][1]["name"], "Eve", "{own}");
    let for_staff = grid.get(&path, staff).await;
    assert_eq!(for_staff["messages"][1]["text"], NOTE, "{for_staff}");
    received.extend([rejected.to_string(), own.to_string()]);
    received
}

/// The processes' log files.
fn program_logs(data_dir: &Path) -> Vec<Vec<u8>> {
    let nodes = std::fs::read_dir(data_dir)
        .expect("the path exists")
        .flatten();
    let logs = nodes.flat_map(|node| ["node.log", "audit.log"].map(|name| node.path().join(name)));
    logs.filter_map(|log| std::fs::read(log).ok()).collect()
}

/// Every row of every table.
async fn tables(sql: &mut PgConnection) -> Vec<Vec<u8>> {
    let names = "SELECT relname::text FROM pg_stat_user_tables";
    let names: Vec<String> = sqlx::query_scalar(names)
        .fetch_all(&mut *sql)
        .await
        .expect("read");
    let mut values = Vec::new();
    for name in names {
        let rows = format!("SELECT convert_to(whole_row::text, 'UTF8') FROM {name} AS whole_row");
        let rows = sqlx::query_scalar(AssertSqlSafe(rows)).fetch_all(&mut *sql);
        values.extend(rows.await.expect("read"));
    }
    values
}

/// Every value of the archive's tables.
async fn archive(sql: &mut PgConnection) -> Vec<Vec<u8>> {
    let values = "SELECT entries FROM log_entries UNION ALL SELECT bytes FROM log_snapshot_chunks";
    let values = sqlx::query_scalar(values).fetch_all(&mut *sql).await;
    values.expect("read")
}

/// Asserts that neither the database nor the logs contain a secret.
async fn assert_no_plaintext(sql: &mut PgConnection, data_dir: &Path) {
    let earlier = zstd::encode_all(SECRETS[1].as_bytes(), 1).expect("compressed");
    assert!(is_readable(&[b"as it was".as_slice(), &earlier].concat()));
    let archived = archive(sql).await;
    assert!(archived.len() > 8, "blocks and states: {}", archived.len());
    let (rows, logs) = (tables(sql).await, program_logs(data_dir));
    let requests = rows.iter().filter(|row| row.starts_with(b"(request,"));
    assert_eq!((requests.count(), logs.len()), (1, 6), "without its texts");
    for value in archived.iter().chain(&rows).chain(&logs) {
        let shown = String::from_utf8_lossy(value);
        assert!(!is_readable(value), "{shown:.300}");
    }
}

async fn execute(sql: &mut PgConnection, statement: &'static str) {
    let changed = sqlx::query(statement).execute(sql).await;
    assert!(changed.expect("changed").rows_affected() > 0, "{statement}");
}

/// Archives a snapshot of each partition.
async fn archive_snapshots(sql: &mut PgConnection) {
    execute(
        sql,
        "UPDATE log_archive SET entry_bytes = entry_bytes + 1000000000",
    )
    .await;
    wait_for("each partition has a state", async || {
        let states = "SELECT count(DISTINCT partition) FROM log_snapshots";
        let states = sqlx::query_scalar(states).fetch_one(&mut *sql).await;
        let states: i64 = states.expect("a count");
        (states == 4).then_some(())
    })
    .await;
}

fn audit(database: &Database, data_dir: &Path) -> Value {
    let data_dir = data_dir.to_str().expect("plain");
    let all = [
        "--data-dir",
        data_dir,
        "audit",
        "verify",
        "--database-url",
        &database.url,
    ];
    run_grid(&all).json
}

fn archive_findings(report: &Value) -> Vec<String> {
    let partitions = report["partitions"].as_array().expect("a list").iter();
    let findings = partitions.flat_map(|found| found["findings"].as_array().expect("a list"));
    findings
        .map(|found| format!("{} {}", text(&found["fault"]), text(&found["detail"])))
        .collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn users_texts_are_encrypted_in_the_database_and_decrypted_by_a_restore() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(database) = server(folder.path()).await else {
        return;
    };
    let place = |name: &str| folder.path().join(name);
    let with_database = ["--database-url", database.url.as_str()];
    let grid = Grid::up_with(&place("first"), &with_database);
    let [name, mail, _] = SECRETS;
    let input = json!({"name": name, "mail": mail});
    grid.post("/v1/person/set", person(1), input.clone()).await;
    for received in open_desk_request(&grid).await {
        assert!(!is_readable(received.as_bytes()), "{received}");
    }
    verify(&grid);
    let mut sql = PgConnection::connect(&database.url)
        .await
        .expect("connected");
    archive_snapshots(&mut sql).await;
    // Also cover the log entries after the snapshots.
    grid.post("/v1/person/set", person(1), json!({"name": "Ann"}))
        .await;
    grid.post("/v1/person/set", person(1), input).await;
    verify(&grid);
    let profile = grid.get("/v1/person", person(1)).await;
    grid.stop().await;

    assert_no_plaintext(&mut sql, &place("first")).await;

    let other = place("other.key");
    std::fs::write(&other, "5c".repeat(32)).expect("written");
    let other = other.to_str().expect("plain");
    for keys in [&[][..], &["--ticket-key", other]] {
        let rejected = restore(&database, &place("second"), keys);
        let error = &rejected.json["error"];
        assert_eq!((rejected.code, &error["code"]), (1, &json!("missing_key")));
        let message = error["message"].as_str().expect("a text");
        assert!(
            message.contains("ticket.key") && message.contains("--keys"),
            "{message}"
        );
        assert!(!place("second").exists(), "nothing is written");
    }

    let intact = audit(&database, &place("first"));
    assert_eq!(
        (&intact["ok"], archive_findings(&intact)),
        (&json!(true), Vec::new())
    );
    let edit = "UPDATE log_entries SET entries = set_byte(entries, 70, get_byte(entries, 70) # 1)
                WHERE (partition, last_index) IN (SELECT partition, max(last_index) FROM log_entries GROUP BY 1)";
    execute(&mut sql, edit).await;
    let edited = audit(&database, &place("first"));
    let findings = archive_findings(&edited);
    assert_eq!(
        (&edited["ok"], findings.len()),
        (&json!(false), 4),
        "{findings:?}"
    );
    assert!(
        findings[0].starts_with("archive_damaged the block of entries"),
        "{findings:?}"
    );
    let key = place("first").join("ticket.key");
    let key = ["--ticket-key", key.to_str().expect("plain")];
    let rejected = restore(&database, &place("second"), &key);
    assert_eq!(rejected.code, 5, "{rejected:?}");
    let message = rejected.json.to_string();
    assert!(
        message.contains("the block of entries") && message.contains("altered"),
        "{message}"
    );
    execute(&mut sql, edit).await;

    restore(&database, &place("second"), &key).done();
    let grid = Grid::up_with(&place("second"), &with_database);
    assert_eq!(grid.get("/v1/person", person(1)).await, profile);
    grid.stop().await;

    // The key is lost. Soon the new key decrypts all the data that a restore needs.
    let lost = place("second").join("ticket.key");
    std::fs::remove_file(&lost).expect("the path exists");
    let grid = Grid::up_with(
        &place("second"),
        &[&with_database[..], &["--new-keys"]].concat(),
    );
    let lost = lost.to_str().expect("plain");
    wait_for("the archive opens with the new key", async || {
        let now = jiff::Timestamp::now().to_string();
        let key = ["--ticket-key", lost, "--until", &now];
        let restored = restore(&database, &place("third"), &key);
        let error = &restored.json["error"]["code"];
        assert!(restored.code == 0 || error == "missing_key", "{restored:?}");
        (restored.code == 0).then_some(())
    })
    .await;
    grid.stop().await;
    let grid = Grid::up_with(&place("third"), &["--no-database"]);
    assert_eq!(grid.get("/v1/person", person(1)).await, profile);
    grid.stop().await;
    sql.close().await.expect("closed");
    database.stop().await.expect("stops");
}
