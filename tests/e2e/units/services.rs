//! A unit's request goes through the outbox, while an operator repairs its service's secret or answers in its place.

use std::sync::atomic::{AtomicBool, Ordering};

use axum::http::{HeaderMap, StatusCode};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::Mutex;

use super::deploy;
use crate::support::{Grid, jobs, wait_for};

const FEATURES: &[u8] = include_bytes!("../../../testing/modules/features-1.wasm");

static HAS_ARRIVED: AtomicBool = AtomicBool::new(false);
/// The service answers only while this is unlocked.
static GATE: Mutex<()> = Mutex::const_new(());

async fn charge(headers: HeaderMap) -> (StatusCode, &'static str) {
    HAS_ARRIVED.store(true, Ordering::Relaxed);
    drop(GATE.lock().await);
    match headers.get("x-key").is_some_and(|key| key == "right") {
        true => (StatusCode::OK, r#"{"charge_id":"c1"}"#),
        false => (StatusCode::UNAUTHORIZED, ""),
    }
}

/// Returns an order whose request has reached the service. On a slow machine, one with a short timeout expires unsent.
async fn send_payment(grid: &Grid) -> String {
    for timeout_ms in [1, 3_000, 30_000] {
        let order = format!("features/order/{timeout_ms}");
        let input = json!({"amount": 5, "timeout_ms": timeout_ms}).to_string();
        grid.run(&["call", &order, "pay", "--with", &input]).done();
        let has_arrived = wait_for("the request arrives or expires", async || {
            let has_expired = grid.run(&["call", &order, "get"]).json["status"] == "not_done";
            let has_arrived = HAS_ARRIVED.load(Ordering::Relaxed);
            (has_arrived || has_expired).then_some(has_arrived)
        });
        if has_arrived.await {
            return order;
        }
    }
    panic!("every request expired unsent");
}

async fn await_status(grid: &Grid, order: &str, status: &str) -> Value {
    wait_for(&format!("the order is {status}"), async || {
        let order = grid.run(&["call", order, "get"]).json;
        (order["status"] == status).then_some(order)
    })
    .await
}

/// An operator declines a payment and drops its job, while the service is charging it.
async fn contradict_the_operator(grid: &Grid) {
    let gate = GATE.lock().await;
    HAS_ARRIVED.store(false, Ordering::Relaxed);
    let order = "features/order/raced";
    let id = open_request(grid, order);
    wait_for("the request arrives", async || {
        HAS_ARRIVED.load(Ordering::Relaxed).then_some(())
    })
    .await;
    grid.run(&["unit", "answer", order, &id, "--not-done", "--yes"])
        .done();
    let open = grid.run(&["outbox", "list"]).json;
    let job = format!("{}:{}", open[0]["partition"], open[0]["number"]);
    grid.run(&["outbox", "drop", &job, "--yes"]).done();
    drop(gate);
    wait_for("the contradiction is reported", async || {
        let failed = grid.run(&["unit", "failed", "features"]).json;
        failed.to_string().contains("contradicts").then_some(())
    })
    .await;
}

/// Returns the request's ID.
fn open_request(grid: &Grid, order: &str) -> String {
    let input = r#"{"amount":5,"timeout_ms":3600000}"#;
    grid.run(&["call", order, "pay", "--with", input]).done();
    let open = grid.run(&["unit", "requests", "features"]).json;
    let mut items = open["items"].as_array().into_iter().flatten();
    let request = items.find(|one| one["entity"].as_str() == order.strip_prefix("features/"));
    let id = request.and_then(|one| one["id"].as_str());
    id.expect("an open request").to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_gets_its_late_answer_once_the_secret_is_corrected() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let origin = format!("http://{}", listener.local_addr().expect("bound"));
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(charge)).into_future());
    let folder = tempfile::tempdir().expect("temporary directory");
    let [settings, headers, data_dir] =
        ["settings.toml", "headers", "data"].map(|name| folder.path().join(name));
    let section = format!(
        "[services.pay]\norigin = '{origin}'\nheaders_file = '{}'\n",
        headers.display()
    );
    std::fs::write(&settings, section).expect("written");
    std::fs::write(&headers, "X-Key: wrong").expect("written");
    let config = format!("--config={}", settings.display());
    let grid = Grid::up_with(&data_dir, &["--no-database", "--nodes=1", &config]);
    deploy(
        &grid,
        FEATURES,
        &[&format!("--service=payments={origin}/charges")],
    );

    let order = send_payment(&grid).await;
    jobs::await_failing(|arguments| grid.run(arguments), "unit_requests").await;
    await_status(&grid, &order, "unknown").await;
    std::fs::write(&headers, "X-Key: right").expect("written");
    assert_eq!(await_status(&grid, &order, "ok").await["late"], true);
    jobs::await_repaired(|arguments| grid.run(arguments), "unit_requests").await;
    contradict_the_operator(&grid).await;

    std::fs::write(&headers, "X-Key: wrong").expect("written");
    let order = "features/order/stuck";
    let id = open_request(&grid, order);
    grid.run(&["unit", "answer", order, &id, "--rejected=declined", "--yes"])
        .done();
    let paid = "features/order/paid";
    let id = open_request(&grid, paid);
    let receipt = r#"{"charge_id":"by-hand"}"#;
    grid.run(&["unit", "answer", paid, &id, "--ok", receipt, "--yes"])
        .done();
    await_status(&grid, order, "rejected").await;
    assert_eq!(await_status(&grid, paid, "ok").await["detail"], "by-hand");
    grid.stop().await;
}
