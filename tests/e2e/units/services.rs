//! A unit's request goes through the outbox, while an operator repairs its service's secret.

use axum::http::{HeaderMap, StatusCode};
use serde_json::Value;
use tokio::net::TcpListener;

use super::deploy;
use crate::support::{Grid, jobs, wait_for};

const FEATURES: &[u8] = include_bytes!("../../../testing/modules/features-1.wasm");

async fn charge(headers: HeaderMap) -> (StatusCode, &'static str) {
    match headers.get("x-key").is_some_and(|key| key == "right") {
        true => (StatusCode::OK, r#"{"charge_id":"c1"}"#),
        false => (StatusCode::UNAUTHORIZED, ""),
    }
}

async fn await_status(grid: &Grid, status: &str) -> Value {
    wait_for(&format!("the order is {status}"), async || {
        let order = grid.run(&["call", "features/order/1", "get"]).json;
        (order["status"] == status).then_some(order)
    })
    .await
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

    let input = r#"{"amount":5,"timeout_ms":3000}"#;
    grid.run(&["call", "features/order/1", "pay", "--with", input])
        .done();
    jobs::await_failing(|arguments| grid.run(arguments), "unit_requests").await;
    await_status(&grid, "unknown").await;
    std::fs::write(&headers, "X-Key: right").expect("written");
    assert_eq!(await_status(&grid, "ok").await["late"], true);
    jobs::await_repaired(|arguments| grid.run(arguments), "unit_requests").await;
    grid.stop().await;
}
