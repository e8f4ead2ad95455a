//! Deployed units in PostgreSQL: typed views, `grid verify`, `grid pump resync`, the audit trail and `grid replay`.

use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Connection, PgConnection};
use test_support::modules::{COUNTER, PARKING_1, PARKING_2};

use super::deploy;
use crate::support::{Grid, grid_command, person, text, wait_for};

pub(crate) async fn database(folder: &Path) -> PgConnection {
    let file = std::fs::read_to_string(folder.join("grid.json")).expect("written");
    let file: Value = serde_json::from_str(&file).expect("JSON");
    let connected = PgConnection::connect(text(&file["database_url"])).await;
    connected.expect("a connection")
}

pub(crate) async fn execute(sql: &mut PgConnection, statements: &'static str) {
    let done = sqlx::raw_sql(statements).execute(sql).await;
    done.expect(statements);
}

/// Waits until a query returns these rows, each in PostgreSQL's notation for a row.
pub(crate) async fn await_rows(sql: &mut PgConnection, query: &str, expected: &[&str]) {
    wait_for(&format!("{query} returns {expected:?}"), async || {
        let query = format!("SELECT found::text FROM ({query}) found");
        let rows = sqlx::query_scalar::<_, String>(AssertSqlSafe(query)).persistent(false);
        (rows.fetch_all(&mut *sql).await.ok()? == expected).then_some(())
    })
    .await;
}

/// The standard output of a command that must succeed, as text.
pub(crate) fn stdout_of(folder: &Path, arguments: &[&str]) -> String {
    let mut command = grid_command();
    let output = command.arg("--data-dir").arg(folder).args(arguments);
    let output = output.output().expect("the binary is built");
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    String::from_utf8(output.stdout).expect("text")
}

fn call(grid: &Grid, entity: &str, name: &str, input: &Value) -> Value {
    let input = input.to_string();
    grid.run(&["call", entity, name, "--with", &input]).done()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn views_follow_a_unit_through_upgrade_rollback_and_removal() {
    let folder = tempfile::tempdir().expect("a folder");
    let folder = folder.path();
    let grid = Grid::up(folder);
    if !grid.has_database() {
        return;
    }
    deploy(&grid, COUNTER, &[]);
    deploy(&grid, PARKING_1, &["--webhook", "full="]);
    let mut watcher = grid.connect(1, person(1)).await;
    let entity = "counter/counter/visits";
    let subscribe = json!({"type": "subscribe", "id": 1, "topic": "unit", "entity": entity});
    watcher.send(&subscribe).await;
    watcher.next_of_type("snapshot").await;
    call(&grid, entity, "add", &json!({"amount": 3}));
    let opening = json!({"name": "North", "spaces": 5, "hold_seconds": 600});
    call(&grid, "parking/garage/north", "open", &opening);
    let north = "/v1/units/parking/garage/north";
    let (hold, release) = (format!("{north}/hold"), format!("{north}/release"));
    let reserved = grid.post(&hold, person(1), json!({"plate": "A 1"})).await;
    let freed = grid.post(&hold, person(1), json!({"plate": "B 2"})).await;

    let sql = &mut database(folder).await;
    await_rows(sql, "SELECT count(*) FROM deployed_units", &["(2)"]).await;
    execute(sql, "SET ROLE grid_report").await;
    let counters = "SELECT id, value, pg_typeof(value), state_version FROM unit_counter.counter";
    await_rows(sql, counters, &["(visits,3,bigint,1)"]).await;
    let events = "SELECT id, name, data -> 'value' FROM unit_events WHERE unit = 'counter'";
    await_rows(sql, events, &["(visits,changed,3)"]).await;
    let count = "SELECT count(*) FROM unit_parking.garage_reservations";
    await_rows(sql, count, &["(2)"]).await;
    let by_id = json!({"reservation_id": freed["reservation_id"]});
    grid.post(&release, person(1), by_id).await;
    let reservations =
        "SELECT id, key, status, created_at > '2020-01-01' FROM unit_parking.garage_reservations";
    let reservation = format!("(north,{},held,t)", text(&reserved["reservation_id"]));
    await_rows(sql, reservations, &[&reservation]).await;
    let first_version = "SELECT name, taken, state_version FROM unit_parking.garage";
    await_rows(sql, first_version, &["(North,1,1)"]).await;

    deploy(&grid, PARKING_2, &["--webhook", "full="]);
    let second_version = "SELECT held, confirmed, state_version FROM unit_parking.garage";
    await_rows(sql, second_version, &["(1,0,2)"]).await;
    grid.run(&["unit", "rollback", "parking"]).done();
    await_rows(sql, first_version, &["(North,1,1)"]).await;
    let units = "SELECT unit, version, action FROM deployed_units ORDER BY unit";
    await_rows(sql, units, &["(counter,1,deploy)", "(parking,1,rollback)"]).await;
    grid.run(&["verify"]).done();

    grid.run(&["unit", "remove", "parking", "--yes"]).done();
    execute(sql, "RESET ROLE").await;
    let schemas = r"SELECT nspname FROM pg_namespace WHERE nspname LIKE 'unit\_%'";
    await_rows(sql, schemas, &["(unit_counter)"]).await;
    grid.run(&["verify"]).done();
    grid.run(&["audit", "verify"]).done();

    let replayed = stdout_of(folder, &["replay", entity, "--format", "json"]);
    let replayed: Value = serde_json::from_str(&replayed).expect("one message");
    assert_eq!(replayed, watcher.next_of_type("unit_event").await);
    // The history outlives the unit.
    let public = stdout_of(folder, &["replay", "parking/garage/north"]);
    assert!(public.contains("deleted row of reservations"), "{public}");
    assert!(!public.contains("A 1"), "{public}");
    let private = stdout_of(folder, &["replay", "parking/garage/north", "--private"]);
    assert!(private.contains(r#""plate":"A 1""#), "{private}");
    let typo = grid.run(&["replay", "counter/counter/vsits"]);
    assert_eq!(typo.code, 1, "{typo:?}");
    grid.stop().await;
}

/// Values in canonical form that a careless JSON parser or terminal would change.
fn awkward_values() -> Vec<String> {
    let plain = [
        "1.0",
        "1.50",
        "0.0000001",
        "18446744073709551615",
        "null",
        r#"{"Only":{"Inner":1}}"#,
        r#"["\\u0000",2.50]"#,
        r#"{"$serde_json::private::RawValue":1}"#,
        "{\"z\":\"\\u001b[2J\u{9b}\u{202e}\",\"\u{ffff}\":1,\"😀\":2}",
    ];
    let mut values = plain.map(str::to_owned).to_vec();
    values.extend([300, 400].map(|zeros| format!("1{}", "0".repeat(zeros))));
    values.push(format!("{}{}", "[".repeat(32), "]".repeat(32)));
    values
}

/// A unit whose command `odd/shelf/ID fill` stores each value in a row, and emits it in a private event.
fn module_that_stores(values: &[String]) -> Vec<u8> {
    let items = json!([
        {"kind": "command", "name": "fill", "roles": ["anyone"]},
        {"kind": "collection", "name": "rows"},
        {"kind": "event", "name": "filled", "audience": "private"},
    ]);
    let shelf = json!({"name": "shelf", "state_version": 1, "items": items});
    let mut memory = Vec::new();
    let mut constant = |text: &str| {
        let start = memory.len();
        memory.extend(text.bytes());
        format!("(i32.const {start}) (i32.const {})", text.len())
    };
    let manifest = constant(&json!({"name": "odd", "entities": [shelf]}).to_string());
    let mut body = format!("(call $reply {})", constant("{}"));
    for (number, value) in values.iter().enumerate() {
        let (key, value) = (constant(&format!("rows/{number}")), constant(value));
        let event = constant("filled");
        write!(
            body,
            "(call $put {key} {value}) (call $emit {event} {value})"
        )
        .expect("written");
    }
    let data = memory.iter().map(|byte| format!("\\{byte:02x}"));
    let data = data.collect::<Vec<_>>().concat();
    let module = format!(
        r#"(module
            (import "spacegrid_v1" "put" (func $put (param i32 i32 i32 i32)))
            (import "spacegrid_v1" "emit" (func $emit (param i32 i32 i32 i32)))
            (import "spacegrid_v1" "reply" (func $reply (param i32 i32)))
            (memory (export "memory") 1)
            (func (export "spacegrid_describe") (call $reply {manifest}))
            (func (export "spacegrid_call") (param i32 i32) {body})
            (data (i32.const 0) "{data}"))"#
    );
    wat::parse_str(module).expect("a module")
}

/// Proves the change that stored a row, and checks the proof with both verifiers. Returns the output of `grid audit check`.
async fn prove(grid: &Grid, folder: &Path, sql: &mut PgConnection, key: &str) -> String {
    let query = "SELECT concat_ws(':', partition, log_index, seq) FROM changes
         WHERE payload #>> '{Domain,Units,Stored,key}' = $1";
    let found = sqlx::query_scalar(query).bind(key).fetch_one(sql).await;
    let change: String = found.expect("a change");
    let proof = folder.join("proof.json").display().to_string();
    wait_for("the change is under a signed root", async || {
        let made = grid.run(&["audit", "proof", "--change", &change, "--out", &proof]);
        (made.code == 0).then_some(())
    })
    .await;
    let public_key = grid.run(&["audit", "key"]).done();
    let public_key = text(&public_key["public_key"]);
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/audit/verify_proof.py");
    let arguments = ["-B", script, &proof, public_key];
    match Command::new("python3").args(arguments).output() {
        Ok(output) => assert!(output.status.success(), "{output:?}"),
        Err(error) => {
            test_support::skip!("the verifier in Python, because python3 does not run: {error}");
        }
    }
    stdout_of(folder, &["audit", "check", &proof, "--key", public_key])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn awkward_values_survive_sql_and_edited_rows_are_found_and_repaired() {
    let folder = tempfile::tempdir().expect("a folder");
    let folder = folder.path();
    let config = folder.join("audit.toml");
    std::fs::write(&config, "[pump]\naudit_root_interval_s = 1\n").expect("written");
    let grid = Grid::up_with(folder, &["--config", &config.display().to_string()]);
    if !grid.has_database() {
        return;
    }
    let values = awkward_values();
    deploy(&grid, &module_that_stores(&values), &[]);
    let fill = "/v1/units/odd/shelf/one/fill";
    grid.post(fill, person(1), json!({})).await;
    grid.run(&["verify", "--timeout", "20"]).done();
    grid.run(&["audit", "verify"]).done();

    let history = |from| {
        stdout_of(
            folder,
            &["replay", "odd/shelf/one", "--private", "--from", from],
        )
    };
    let from_sql = history("database");
    assert_eq!(from_sql, history("grid"));
    for value in &values {
        let shown = value.replace('\u{9b}', r"\u{9b}");
        let ending = format!("  {}\n", shown.replace('\u{202e}', r"\u{202e}"));
        assert_eq!(from_sql.matches(&ending).count(), 2, "{value}: {from_sql}");
    }
    let public = stdout_of(folder, &["replay", "odd/shelf/one"]);
    assert!(
        public.contains("filled (private)\n") && !public.contains("Only"),
        "{public}"
    );
    assert_eq!(
        stdout_of(folder, &["--json", "replay", "odd/shelf/one"]),
        ""
    );

    let sql = &mut database(folder).await;
    for (key, shown) in [
        ("rows/6", "2.50"),
        ("rows/8", "😀"),
        ("rows/10", &values[10]),
    ] {
        let checked = prove(&grid, folder, sql, key).await;
        assert!(checked.contains(shown), "{checked}");
    }

    let edits = "DELETE FROM records WHERE part = 'rows/0';
         UPDATE records SET data = jsonb_set(data, '{value}', '18446744073709551616'), version = 1e9
         WHERE part = 'rows/3';
         INSERT INTO records SELECT kind, entity, 'rows/extra', partition, data, 1e9 FROM records
         WHERE part = 'rows/1'";
    execute(sql, edits).await;
    let verified = grid.run(&["verify", "--timeout", "1"]);
    assert_eq!(verified.code, 1, "{verified:?}");
    let differences = verified.json["differences"].as_array().expect("a list");
    let expected = [
        "missing in SQL",
        "18446744073709551616} in SQL",
        "rows/extra: missing in the grid",
    ];
    assert_eq!(differences.len(), expected.len(), "{differences:?}");
    for (difference, expected) in differences.iter().zip(expected) {
        assert!(text(difference).contains(expected), "{difference}");
    }
    let repaired = grid.run(&["pump", "resync", "--repair"]).done();
    let repaired = &repaired["unit_differences"][0];
    assert_eq!(
        (&repaired["rows"], &repaired["left"]),
        (&json!(3), &json!(0))
    );
    let rows = "SELECT count(*), max(data::text) FILTER (WHERE key = '1') FROM unit_odd.shelf_rows";
    await_rows(sql, rows, &["(12,1.50)"]).await;
    grid.stop().await;
}
