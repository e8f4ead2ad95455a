//! Destructive acts reach SQL with their author, over HTTP, WebSocket, the admin routes and the command line.

use std::path::Path;

use reqwest::Method;
use serde_json::json;
use sqlx::{Connection, PgConnection};
use test_support::modules::{PARKING_1, PARKING_2};

use super::audit::database;
use crate::support::{Grid, person, text, wait_for};
use crate::units::deploy;

const COUNT: &str = "SELECT count(*) FROM report_destructive_acts
    WHERE outcome <> 'unknown' AND concat_ws(' ', coalesce(operator_name, user_id), act, target, outcome) LIKE $1";

async fn await_row(sql: &mut PgConnection, row: &str) {
    wait_for(row, async || {
        let query = sqlx::query_scalar(COUNT).bind(row);
        let found: i64 = query.fetch_one(&mut *sql).await.ok()?;
        (found > 0).then_some(())
    })
    .await;
}

/// Waits for an act that matches a `LIKE` pattern of `author act target outcome`.
pub(crate) async fn await_act(database_url: &str, row: &str) {
    let mut sql = PgConnection::connect(database_url)
        .await
        .expect("a connection");
    await_row(&mut sql, row).await;
}

/// Returns the expected rows, as `LIKE` patterns of `author act target outcome`.
async fn act_as_users(grid: &Grid) -> Vec<String> {
    let (host, buyer, unknown) = (person(1), person(2), person(3));
    let event = json!({
        "name": "Festival", "artist": "Band", "venue": "Field", "currency": "EUR", "max_seats_per_buyer": 1, "hold_seconds": 300,
        "starts_at": "2090-06-01T19:00:00Z", "on_sale_at": "2026-01-01T00:00:00Z",
        "sections": [{"name": "Lawn", "price": "50.00", "capacity": 2}],
    });
    let event = grid.post("/v1/events", host, event).await;
    let event = text(&event["event_id"]);
    let euro = json!({"amount": "1.00", "currency": "EUR"});
    for (path, body) in [
        ("/v1/sales/cancel", json!({"event_id": event})),
        ("/v1/shows/delete", json!([event])),
        ("/v1/saleroom/cancel", json!({"sale_id": unknown})),
        (
            "/v1/orders/give-back",
            json!({"event_id": event, "order_id": unknown, "tickets": [unknown]}),
        ),
        (
            "/v1/orders/refund",
            json!({"event_id": event, "order_id": unknown, "money": euro}),
        ),
        (
            "/v1/shows/remove-origin",
            json!({"event_id": event, "origin_id": unknown}),
        ),
    ] {
        let (status, reply) = grid.call(0, Method::POST, path, buyer, body).await;
        assert!(status >= 400, "{path}: {reply}");
    }
    let mut socket = grid.connect(0, host).await;
    let cancel = json!({"type": "cancel_event", "id": 1, "data": {"event_id": event}});
    socket.send(&cancel).await;
    socket.next_of_type("reply").await;
    grid.post("/v1/person/set", buyer, json!({"name": "Ann"}))
        .await;
    grid.post("/v1/person/forget", buyer, json!({})).await;

    let user = format!("--user={host}");
    let run = |arguments: &[&str]| grid.run(&[&[user.as_str()], arguments].concat());
    let auction = run(&["auction", "create", "Vase", "--starting-price=0"]).done();
    let auction = text(&auction["auction_id"]);
    run(&["auction", "cancel", auction]).done();
    let refund = json!({"event_id": event, "request_id": unknown, "tickets": [unknown]});
    let refund = run(&["call", "refund_request", "--with", &refund.to_string()]);
    assert_ne!(refund.code, 0, "{refund:?}");
    vec![
        format!("{buyer} cancel_event {event} forbidden"),
        format!("{host} cancel_event {event} ok"),
        format!("{buyer} delete_event {event} forbidden"),
        format!("{buyer} cancel_sale {unknown} %"),
        format!("{buyer} return_tickets {event}/{unknown} %"),
        format!("{buyer} refund_order {event}/{unknown} %"),
        format!("{buyer} remove_origin {event}/{unknown} forbidden"),
        format!("{buyer} forget_person {buyer} ok"),
        format!("{host} cancel_auction {auction} ok"),
        format!("{host} refund_request {event}/{unknown} %"),
    ]
}

async fn act_as_operator(grid: &Grid, token_file: &Path) -> Vec<String> {
    let added = grid.run(&["operator", "add", "fred"]).done();
    let token = text(&added["token"]);
    std::fs::write(token_file, token).expect("written");
    let option = format!("--admin-token-file={}", token_file.display());
    deploy(grid, PARKING_2, &["--webhook=full="]);
    deploy(grid, PARKING_1, &["--force", &option]);
    let garage = r#"{"name": "A", "spaces": 3, "hold_seconds": 600}"#;
    grid.run(&["call", "parking/garage/a", "open", "--with", garage])
        .done();
    let unknown = person(3);
    let discard = format!("suspended/{unknown}/discard/{unknown}");
    let repair = json!({"entity": "garage/a", "value": "{}", "force": true});
    for (path, body) in [
        ("outbox/0/999/drop", json!({})),
        ("outbox/0/999/retry", json!({})),
        (discard.as_str(), json!({})),
        ("units/parking/discard", json!({})),
        ("units/parking/failed/discard", json!({"tasks": []})),
        ("units/parking/entities/repair", repair),
        (
            "units/parking/entities/repair",
            json!({"entity": "garage/a", "row": "holds/1", "value": "{}", "force": true}),
        ),
        (
            "units/parking/entities/delete",
            json!({"entity": "garage/a", "row": "holds/1"}),
        ),
        (
            "units/parking/entities/delete",
            json!({"entity": "garage/a"}),
        ),
    ] {
        post_as(grid, token, path, &body).await;
    }
    for line in [
        "unit remove parking --yes",
        "space create notes",
        "space put notes a 1",
        "space delete notes a",
        "space alter notes --read auditor,clerk --force",
        "space alter notes --read auditor --force",
        "space drop notes --yes",
    ] {
        let arguments = std::iter::once(option.as_str()).chain(line.split(' '));
        grid.run(&arguments.collect::<Vec<_>>()).done();
    }
    post_as(grid, token, "messages/0/1/settle", &json!({})).await;
    let record = json!({
        "kind": "charge", "entity": unknown, "payment_id": unknown, "reference": "p-1",
        "money": {"amount": "1.00", "currency": "EUR"}, "at": "2026-01-01T00:00:00Z",
    });
    for resolution in ["wallet", "dismissed"] {
        let body = json!({"action": "book", "record": record, "resolution": resolution});
        post_as(grid, token, "reconciliation", &body).await;
    }
    let rows = [
        "book_lost_payment %/% %",
        "dismiss_lost_payment %/% %",
        "drop_outbox_job 0:999 %",
        "discard_suspended_work %",
        "discard_failed_tasks parking ok",
        "repair_entity parking/garage/a %",
        "repair_row parking/garage/a/holds/1 %",
        "force_unit_change parking ok",
        "force_space_change notes ok",
        "delete_row parking/garage/a/holds/1 %",
        "delete_entity parking/garage/a ok",
        "remove_unit parking ok",
        "delete_entries notes ok",
        "drop_space notes ok",
        "settle_messages 0/1 %",
    ];
    rows.iter().map(|row| format!("fred {row}")).collect()
}

async fn post_as(grid: &Grid, token: &str, path: &str, body: &serde_json::Value) {
    let request = http_client::plain()
        .post(format!("{}/admin/v1/{path}", grid.gateway(0)))
        .bearer_auth(token)
        .header("content-type", "application/json")
        .body(body.to_string());
    request.send().await.expect("a response");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_destructive_act_has_its_author_in_sql() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let data = folder.path().join("data");
    let grid = Grid::up_without_defaults(&data, &["--nodes=1", "--partitions=2"], &[]);
    if !grid.has_database() {
        return;
    }
    let mut expected = act_as_users(&grid).await;
    for call in app_api::CALLS.iter().filter(|call| call.destroys.is_some()) {
        let name = call.standard_name();
        assert!(expected.iter().any(|row| row.contains(name)), "{name}");
    }
    expected.extend(act_as_operator(&grid, &folder.path().join("fred")).await);
    let mut sql = database(&data).await;
    for row in &expected {
        await_row(&mut sql, row).await;
    }
    let drops = sqlx::query_scalar(COUNT).bind("% drop_outbox_job %");
    let drops: i64 = drops.fetch_one(&mut sql).await.expect("a count");
    assert_eq!(drops, 1, "retrying a job destroys nothing");
    drop(sql);
    grid.stop().await;
}
