//! `grid pump`: a pause that survives a leader change, and changes that the database rejects. Also the data that the pump stores
//! for standalone gateways, which have no pump.

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use reqwest::Method;
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, PgConnection};

use super::audit::database;
use crate::support::{Grid, person, sigkill, text, wait_for};

async fn execute(connection: &mut PgConnection, sql: &str) {
    sqlx::raw_sql(AssertSqlSafe(sql.to_owned()))
        .execute(connection)
        .await
        .expect("done");
}

async fn number(connection: &mut PgConnection, sql: &'static str) -> i64 {
    sqlx::query_scalar(sql)
        .fetch_one(connection)
        .await
        .expect("a number")
}

/// The partitions of `grid pump status` when each is in this state.
fn all_in_state(grid: &Grid, state: &str) -> Option<Vec<Value>> {
    let status = grid.run(&["pump", "status"]).done();
    let partitions = status["partitions"].as_array().expect("a list").clone();
    let all_match = partitions.len() == 4 && partitions.iter().all(|entry| entry["state"] == state);
    all_match.then_some(partitions)
}

/// The codes of the doctor's findings.
fn findings(grid: &Grid) -> Vec<String> {
    let report = grid.run(&["doctor"]).json;
    let findings = report["findings"].as_array().expect("a list").iter();
    findings
        .map(|finding| text(&finding["code"]).to_owned())
        .collect()
}

async fn hold(grid: &Grid, event_id: &str, buyer: u128, seats: u32) {
    let holds = format!("/v1/events/{event_id}/holds");
    let body = json!({"quantity": seats, "best_available": true});
    grid.post(&holds, person(buyer), body).await;
}

/// Waits until the event is in the database, which is new.
async fn await_event(sql: &mut PgConnection) {
    wait_for("the event is written", async || {
        let has_table = number(
            sql,
            "SELECT (to_regclass('events') IS NOT NULL)::integer::bigint",
        );
        if has_table.await == 0 {
            return None;
        }
        (number(sql, "SELECT count(*) FROM events").await == 1).then_some(())
    })
    .await;
}

/// The identifier of a dead-lettered change.
fn change_id(dead_lettered: &Value) -> String {
    let part = |name: &str| dead_lettered[name].to_string();
    [part("partition"), part("log_index"), part("seq")].join(":")
}

/// Waits until one change is dead-lettered, and returns its listing.
async fn one_dead_lettered(grid: &Grid) -> Value {
    wait_for("the hold is dead-lettered", async || {
        let list = grid.run(&["pump", "dlq", "list"]).done();
        (list["parked"] == 1).then_some(list)
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_paused_pump_stays_paused_when_its_leader_dies() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up(folder.path());
    if !grid.has_database() {
        return;
    }
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]).to_owned();
    wait_for("every pump runs", async || all_in_state(&grid, "running")).await;
    let mut sql = database(folder.path()).await;
    await_event(&mut sql).await;

    let unknown = grid.run(&["pump", "pause", "--partition", "77"]);
    assert_eq!(unknown.code, 2, "{unknown:?}");
    let paused = grid.run(&["pump", "pause", "--reason", "a dump"]).done();
    assert_eq!(paused["paused"], json!([0, 1, 2, 3]));
    hold(&grid, &event_id, 1, 2).await;
    wait_for("the doctor reports the pause", async || {
        findings(&grid)
            .contains(&"pump_paused".to_owned())
            .then_some(())
    })
    .await;
    let partitions = wait_for("paused", async || all_in_state(&grid, "paused")).await;
    assert_eq!(partitions[0]["pause_reason"], "a dump");
    let report = grid.run(&["report", "sales_by_event"]);
    let warning = "not every partition is being written";
    assert!(report.errors.contains(warning), "{report:?}");
    assert_eq!(report.done()["pump"]["all_run"], false);

    // The next leader finds the pump paused.
    let leader = partitions[0]["node_id"].as_u64().expect("a leader");
    let before = grid.node_pid(leader);
    sigkill(before);
    wait_for("paused under another leader", async || {
        let partitions = all_in_state(&grid, "paused")?;
        let moved =
            partitions[0]["node_id"].as_u64() != Some(leader) || grid.node_pid(leader) != before;
        moved.then_some(())
    })
    .await;
    // The test's gateway may belong to the killed node.
    wait_for("the gateway answers", async || {
        let answer = http_client::plain()
            .get(format!("{}/ready", grid.gateway(0)))
            .send()
            .await;
        answer.ok()?.status().is_success().then_some(())
    })
    .await;
    hold(&grid, &event_id, 2, 2).await;
    assert_eq!(number(&mut sql, "SELECT count(*) FROM holds").await, 0);

    let resumed = grid.run(&["pump", "resume"]).done();
    assert_eq!(resumed["changed"], json!([0, 1, 2, 3]));
    wait_for("both holds are written", async || {
        (number(&mut sql, "SELECT count(*) FROM holds").await == 2).then_some(())
    })
    .await;
    wait_for("every pump runs", async || all_in_state(&grid, "running")).await;
    let report = grid.run(&["report", "sales_by_event"]).done();
    assert_eq!(report["pump"]["all_run"], true, "{report}");
    let verdict = grid.run(&["verify"]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");

    // Differences that a comparison of totals would miss.
    let create = |title| ["auction", "create", title, "--starting-price", "0"];
    grid.run(&create("Vase")).done();
    let auction = grid.run(&create("Clock")).done();
    let bids = format!("/v1/auctions/{}/bids", text(&auction["auction_id"]));
    for (bidder, amount) in [(4, "1.00"), (5, "5.00")] {
        let body = json!({"amount": amount});
        grid.post(&bids, person(bidder), body).await;
    }
    let equal = grid.run(&["pump", "resync"]).done();
    assert_eq!(equal["differences"], json!([]));
    execute(
        &mut sql,
        "UPDATE seats SET state = 'sold' WHERE seat_index < 3;
         UPDATE seats SET price = price + 1 WHERE seat_index = 3;
         UPDATE seats SET buyer = gen_random_uuid()
         WHERE seat_index = (SELECT max(seat_index) FROM seats WHERE buyer IS NOT NULL);
         DELETE FROM holds WHERE hold_id = (SELECT min(hold_id::text)::uuid FROM holds);
         UPDATE bids SET amount = amount + 1 WHERE amount = 100;
         UPDATE bids SET bidder = gen_random_uuid() WHERE amount = 500;
         UPDATE items SET name = 'Fake' WHERE name = 'Clock'",
    )
    .await;
    let found = grid.run(&["pump", "resync"]);
    assert_eq!(found.code, 1, "{found:?}");
    let counts = |report: &Value, field: &str| {
        let differences = report["differences"].as_array().expect("a list").iter();
        let counts: Vec<_> = differences.map(|found| found[field].as_u64()).collect();
        counts
    };
    assert_eq!(counts(&found.json, "facts"), [Some(6), Some(2), Some(1)]);
    let repaired = grid.run(&["pump", "resync", "--repair"]).done();
    assert_eq!(counts(&repaired, "left"), [Some(0); 3]);
    let again = grid.run(&["pump", "resync"]).done();
    assert_eq!(again["differences"], json!([]));
    drop(sql);
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_that_the_database_rejects_are_listed_retried_and_dropped() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up(folder.path());
    if !grid.has_database() {
        return;
    }
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]).to_owned();
    let mut sql = database(folder.path()).await;
    await_event(&mut sql).await;
    execute(
        &mut sql,
        "ALTER TABLE holds ADD CONSTRAINT few CHECK (seats < 4)",
    )
    .await;
    hold(&grid, &event_id, 1, 4).await;
    let list = one_dead_lettered(&grid).await;
    let dead_lettered = &list["changes"][0];
    assert_eq!(
        (&dead_lettered["sqlstate"], &dead_lettered["reason"]),
        (&json!("23514"), &json!("rejected"))
    );
    assert_eq!(dead_lettered["entity"], event["event_id"]);
    // A later, valid change of the same event waits behind the dead-lettered one.
    hold(&grid, &event_id, 2, 1).await;
    wait_for("the next change is dead-lettered", async || {
        (grid.run(&["pump", "dlq", "list"]).done()["parked"] == 2).then_some(())
    })
    .await;
    assert!(findings(&grid).contains(&"parked_changes".to_owned()));

    let place = change_id(dead_lettered);
    let shown = grid.run(&["pump", "dlq", "show", &place]).done();
    let held = &shown["payload"]["BoxOffice"]["SeatsHeld"];
    assert_eq!(held["event_id"], event["event_id"], "{shown}");
    let nowhere = grid.run(&["pump", "dlq", "show", "0:999999:0"]);
    assert_eq!(nowhere.code, 1, "{nowhere:?}");

    let retried = grid.run(&["pump", "dlq", "retry", "--all"]);
    assert_eq!(retried.code, 1, "{retried:?}");
    assert_eq!(retried.json["entities"][0]["left"], 2, "{retried:?}");
    execute(&mut sql, "ALTER TABLE holds DROP CONSTRAINT few").await;
    let retried = grid
        .run(&["pump", "dlq", "retry", "--entity", &event_id])
        .done();
    assert_eq!(retried["entities"][0]["written"], 2, "{retried}");
    assert_eq!(number(&mut sql, "SELECT count(*) FROM holds").await, 2);
    let verdict = grid.run(&["verify"]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");

    execute(
        &mut sql,
        "ALTER TABLE holds ADD CONSTRAINT few CHECK (seats < 4) NOT VALID",
    )
    .await;
    hold(&grid, &event_id, 3, 4).await;
    let list = one_dead_lettered(&grid).await;
    let dead_lettered = &list["changes"][0];
    let place = change_id(dead_lettered);
    let rejected = grid.run(&["pump", "dlq", "drop", &place, "--reason", "tried"]);
    assert_eq!(rejected.code, 2, "{rejected:?}");
    let dropped = grid.run(&[
        "pump",
        "dlq",
        "drop",
        &place,
        "--reason",
        "tried",
        "--accept-data-loss",
    ]);
    assert_eq!(dropped.done()["dropped"], 1);
    assert_eq!(grid.run(&["pump", "dlq", "list"]).done()["parked"], 0);
    let recorded = number(
        &mut sql,
        "SELECT count(*) FROM dead_letter_dropped WHERE drop_reason = 'tried'",
    );
    assert_eq!(recorded.await, 1);
    let authors = "SELECT count(*) FROM report_destructive_acts WHERE act = 'drop_dead_letters' AND operator_name = session_user";
    assert_eq!(number(&mut sql, authors).await, 1);
    // The dropped change is missing from SQL: the hold, and the state and holder of its four seats.
    let compared = grid.run(&["pump", "resync"]);
    assert_eq!(compared.code, 1, "{compared:?}");
    let difference = &compared.json["differences"][0];
    assert_eq!(
        (&difference["facts"], &difference["parked"]),
        (&json!(9), &json!(false))
    );
    drop(sql);
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_stores_the_request_statistics_of_a_standalone_gateway() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(folder.path(), &["--nodes", "1", "--gateways", "1"]);
    if !grid.has_database() {
        return;
    }
    wait_for("every pump runs", async || all_in_state(&grid, "running")).await;
    let gateway = grid.gateway_process(0);
    for _ in 0..3 {
        let (status, events) = grid
            .call_at(gateway, Method::GET, "/v1/events", person(1), json!({}))
            .await;
        assert_eq!(status, 200, "{events}");
    }
    // The gateway flushes its remaining records before it exits.
    kill(Pid::from_raw(grid.gateway_process_pid(0)), Signal::SIGTERM).expect("the gateway runs");
    let mut sql = database(folder.path()).await;
    wait_for("its requests are in the database", async || {
        let served = "SELECT coalesce(sum(requests), 0)::bigint FROM served_requests
                      WHERE node < 0 AND kind = 'http_read' AND failed = 0";
        (number(&mut sql, served).await == 3).then_some(())
    })
    .await;
    let report = grid.run(&["report", "slo_by_day"]).done();
    let rows = report["rows"].as_array().expect("rows").iter();
    let kinds: Vec<&str> = rows.map(|row| text(&row["kind"])).collect();
    assert!(kinds.contains(&"http_read"), "{report}");
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn purchase_attempts_at_any_gateway_are_logged_with_the_client_address() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(&folder.path().join("data"), &["--gateways", "1"]);
    if !grid.has_database() {
        return;
    }
    let event = grid.import_venue();
    let event = text(&event["event_id"]).to_owned();
    let holds = format!("/v1/events/{event}/holds");
    let hold = grid.post(&holds, person(1), json!({"quantity": 1})).await;
    let hold = text(&hold["hold_id"]).to_owned();
    let paid = json!({"payment_reference": "p-1"});
    let confirm = format!("{holds}/{hold}/confirm");
    let another = http_client::plain()
        .post(format!("{}{confirm}", grid.gateway_process(0)))
        .header("x-user-id", person(2).to_string())
        .json(&paid);
    let rejected = another.send().await.expect("an answer");
    assert_eq!(rejected.status(), reqwest::StatusCode::NOT_FOUND);
    grid.post(&confirm, person(1), paid).await;
    let attempts = wait_for("all three are in the log of purchases", async || {
        let report = ["report", "purchase_attempts", "--event", &event];
        // The view is created on the first connection to the database.
        let rows = grid.run(&report).json["rows"].as_array().cloned();
        rows.filter(|rows| rows.len() == 3)
    })
    .await;
    let row = |outcome: &str| {
        let found = attempts.iter().find(|row| row["outcome"] == outcome);
        found.unwrap_or_else(|| panic!("{attempts:?}"))
    };
    assert_eq!(row("ok")["person"], person(1).to_string());
    let rejected = row("hold_not_found");
    assert_eq!(rejected["person"], person(2).to_string());
    assert_eq!(rejected["address"], "127.0.0.1");
    assert_eq!(rejected["subject"], json!(hold));
    grid.stop().await;
}
