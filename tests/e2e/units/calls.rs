//! Calls and subscriptions over HTTP and WebSocket, bad deployments, and faulty units.

use std::time::Duration;

use axum::http::HeaderMap;
use reqwest::Method;
use serde_json::{Value, json};
use test_support::modules::{COUNTER, PARKING_1, PARKING_2};
use tokio::net::TcpListener;
use tokio::sync::mpsc;

use super::{deploy, module_file, try_deploy};
use crate::support::{Grid, Outcome, person, text, wait_for};

const VISITS: &str = "/v1/units/counter/counter/visits";

/// A unit whose command `spin` never ends, and whose command `crash` panics.
fn faulty_unit() -> Vec<u8> {
    let command = |name| json!({"kind": "command", "name": name, "roles": ["anyone"]});
    let entity =
        json!({"name": "thing", "state_version": 1, "items": [command("spin"), command("crash")]});
    let manifest = json!({"name": "faulty", "entities": [entity]}).to_string();
    let module = format!(
        r#"(module (import "spacegrid_v1" "reply" (func $reply (param i32 i32)))
            (import "spacegrid_v1" "fail" (func $fail (param i32 i32)))
            (memory (export "memory") 1) (data (i32.const 0) "secret") (data (i32.const 8) {manifest:?})
            (func (export "spacegrid_describe") (call $reply (i32.const 8) (i32.const {})))
            (func (export "spacegrid_call") (param i32 i32)
                (if (local.get 1) (then (call $fail (i32.const 0) (i32.const 6)))) (loop (br 0) {})))"#,
        manifest.len(),
        // Dead code costs fuel but no time, so the share runs out on the slowest machine too.
        "(drop (i32.const 0))".repeat(500)
    );
    wat::parse_str(module).expect("valid")
}

/// An anonymous request, as `curl` sends it.
async fn curl(
    grid: &Grid,
    method: Method,
    path: &str,
    key: Option<&str>,
    body: &str,
) -> (u16, Value) {
    let request = http_client::plain().request(method, format!("{}{path}", grid.last_gateway()));
    let request = key.into_iter().fold(request, |request, key| {
        request.header("idempotency-key", key)
    });
    let response = request
        .body(body.to_owned())
        .send()
        .await
        .expect("a response");
    (
        response.status().as_u16(),
        response.json().await.expect("JSON"),
    )
}

#[track_caller]
pub(super) fn assert_rejected(outcome: &Outcome, words: &str) {
    let message = outcome.json["error"]["message"]
        .as_str()
        .unwrap_or_default();
    assert!(
        outcome.code != 0 && message.contains(words),
        "{words}: {outcome:?}"
    );
}

async fn calls_over_http(grid: &Grid) {
    let add = async |key, body| curl(grid, Method::POST, &format!("{VISITS}/add"), key, body).await;
    assert_eq!(add(Some("early"), r#"{"amount": 1}"#).await.0, 404);
    assert_eq!(deploy(grid, COUNTER, &[])["version"], 1);
    assert_eq!(deploy(grid, COUNTER, &[])["changed"], false);
    for _ in 0..2 {
        assert_eq!(
            add(Some("early"), r#"{"amount": 1}"#).await,
            (200, json!({"value": 1}))
        );
    }
    assert_eq!(
        add(Some("early"), r#"{"amount": 2}"#).await.1["code"],
        "idempotency_conflict"
    );
    assert_eq!(
        add(None, "\u{feff}{\"amount\": 0, \"amont\": 5}").await.1["ignored"],
        json!(["amont"])
    );
    let overflow = add(None, r#"{"amount": 9223372036854775807}"#).await;
    assert_eq!(
        (
            overflow.0,
            &overflow.1["code"],
            &overflow.1["data"]["reason"]
        ),
        (409, &json!("unit_rejected"), &json!("overflow"))
    );
    let long = format!(r#"{{"amount": 1, "a": "{}"}}"#, "x".repeat(20_000));
    for (body, status) in [
        ("", 400),
        ("{", 400),
        (r#"1,"name":"get""#, 400),
        (r#"{"amount":1,"a":"\u0000"}"#, 400),
        (&long, 413),
    ] {
        assert_eq!(
            curl(grid, Method::POST, &format!("{VISITS}/add"), None, body)
                .await
                .0,
            status,
            "{body}"
        );
    }
    for (method, path, status) in [
        (Method::GET, format!("{VISITS}/get"), 200),
        (
            Method::GET,
            "/v1/units/counter/counter/caf%C3%A9%2F1/get".to_owned(),
            200,
        ),
        (
            Method::GET,
            "/v1/units/counter/counter/a%0Ab/get".to_owned(),
            400,
        ),
        (Method::GET, format!("{VISITS}/add"), 404),
        (Method::POST, format!("{VISITS}/get"), 404),
        (Method::DELETE, format!("{VISITS}/get"), 405),
        (
            Method::GET,
            "/v1/units/counter/wallet/a/get".to_owned(),
            404,
        ),
        (
            Method::GET,
            "/v1/units/counter/openapi.json".to_owned(),
            200,
        ),
        (
            Method::GET,
            "/v1/units/counter/asyncapi.json".to_owned(),
            200,
        ),
        (Method::POST, "/admin/v1/units".to_owned(), 401),
    ] {
        assert_eq!(
            curl(grid, method, &path, None, "").await.0,
            status,
            "{path}"
        );
    }
    assert_eq!(
        grid.get("/v1/units", person(1)).await,
        json!({"units": [{"unit": "counter", "version": 1}]})
    );
}

async fn a_subscription_resumes_on_another_gateway(grid: &Grid) {
    let entity = "counter/counter/visits";
    let add = json!({"type": "unit_command", "id": 2, "data": {"entity": entity, "name": "add", "input": {"amount": 1}}});
    let mut watcher = grid.connect(0, person(1)).await;
    watcher
        .send(&json!({"type": "subscribe", "id": 1, "topic": "unit", "entity": entity}))
        .await;
    let snapshot = watcher.next_of_type("snapshot").await;
    assert_eq!(snapshot["data"], json!({"value": 1}));
    watcher.send(&add).await;
    let event = watcher.next_of_type("unit_event").await;
    assert_eq!(
        event["data"],
        json!({"entity": entity, "name": "changed", "data": {"value": 2}})
    );
    drop(watcher);

    let mut reconnected = grid.connect(1, person(1)).await;
    reconnected.send(&add).await;
    assert_eq!(
        reconnected.next_of_type("reply").await["data"],
        json!({"value": 3})
    );
    let resume = json!({"type": "subscribe", "topic": "unit", "entity": entity, "from": event["cursor"], "epoch": snapshot["epoch"]});
    reconnected.send(&resume).await;
    assert_eq!(reconnected.next().await["type"], "resumed");
    assert_eq!(
        reconnected.next_of_type("unit_event").await["data"]["data"]["value"],
        3
    );
    for (entity, code) in [
        ("counter/counter", "bad_request"),
        ("nothing/counter/a", "not_found"),
    ] {
        reconnected
            .send(&json!({"type": "subscribe", "topic": "unit", "entity": entity}))
            .await;
        assert_eq!(reconnected.next_of_type("error").await["code"], code);
    }
}

fn bad_deployments_change_nothing(grid: &Grid) {
    let wasi = wat::parse_str(r#"(module (import "wasi_snapshot_preview1" "fd_write" (func)))"#)
        .expect("valid");
    assert_rejected(
        &try_deploy(grid, b"[package]", &[]),
        "not a WebAssembly module",
    );
    assert_rejected(&try_deploy(grid, &wasi, &[]), "no WASI");
    let huge = module_file(b"\0asm");
    huge.as_file().set_len(100 << 20).expect("sparse");
    assert_rejected(
        &grid.run(&["unit", "deploy", huge.path().to_str().expect("plain")]),
        "larger than 8 MiB",
    );
    assert_rejected(&try_deploy(grid, PARKING_1, &[]), "--webhook full=URL");
    assert_rejected(
        &try_deploy(grid, PARKING_1, &["--webhook=full=ftp://a"]),
        "needs a URL",
    );
    assert_rejected(
        &try_deploy(grid, COUNTER, &["--webhook=full="]),
        "declares no webhook",
    );
    assert_rejected(
        &grid.run(&["unit", "rollback", "counter"]),
        "no earlier version",
    );
    assert_rejected(&grid.run(&["unit", "remove", "counter"]), "--yes");
    assert_rejected(&grid.run(&["unit", "logs", "parking"]), "no unit");
    assert_eq!(
        grid.run(&["unit", "list"]).done()["units"]
            .as_array()
            .map(Vec::len),
        Some(1)
    );
}

async fn roles_timers_and_webhooks(grid: &Grid) {
    let (sender, mut received) = mpsc::unbounded_channel();
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let hook = format!(
        "--webhook=full=http://{}/",
        listener.local_addr().expect("bound")
    );
    let receive = async move |headers: HeaderMap, body: String| drop(sender.send((headers, body)));
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(receive)).into_future());
    deploy(grid, PARKING_2, &[&hook]);

    let path = |name: &str| format!("/v1/units/parking/garage/007/{name}");
    let open = json!({"name": "", "spaces": 1, "hold_seconds": 1});
    assert_eq!(
        curl(grid, Method::POST, &path("hold"), None, "{}").await.0,
        401
    );
    assert_eq!(
        grid.call(0, Method::POST, &path("open"), person(1), open.clone())
            .await
            .0,
        403
    );
    grid.run(&[
        "call",
        "parking/garage/007",
        "open",
        "--with",
        &open.to_string(),
    ])
    .done();
    grid.post(&path("hold"), person(1), json!({"plate": "B 1"}))
        .await;
    // A text field stays text although it looks like a number.
    let unknown = grid
        .call(
            0,
            Method::GET,
            &path("find?reservation_id=1"),
            person(1),
            json!({}),
        )
        .await;
    assert_eq!(unknown.0, 404, "{unknown:?}");
    let (headers, body) = wait_for("the webhook arrives", async || received.try_recv().ok()).await;
    let body: Value = serde_json::from_str(&body).expect("JSON");
    assert_eq!(
        (text(&body["type"]), text(&body["entity_id"])),
        ("parking.garage.full", "007")
    );
    assert!(headers.contains_key("webhook-signature"));
    wait_for("the hold expires", async || {
        (grid.get(&path("overview"), person(1)).await["free"] == 1).then_some(())
    })
    .await;

    let mut watcher = grid.connect(0, person(2)).await;
    watcher
        .send(&json!({"type": "subscribe", "topic": "unit", "entity": "parking/garage/new"}))
        .await;
    watcher.next_of_type("snapshot").await;
    assert_rejected(&try_deploy(grid, PARKING_1, &[]), "a migration is missing");
    assert_eq!(
        deploy(grid, PARKING_1, &["--force"])["forced"]
            .as_array()
            .map(Vec::len),
        Some(1)
    );
    // The subscription outlives the deployment.
    grid.run(&[
        "call",
        "parking/garage/new",
        "open",
        "--with",
        &open.to_string(),
    ])
    .done();
    assert_eq!(watcher.next().await["data"]["name"], "occupancy_changed");
    assert_eq!(
        grid.run(&["unit", "remove", "parking", "--yes"]).done()["version"],
        Value::Null
    );
    assert_eq!(
        curl(grid, Method::GET, &path("overview"), None, "").await.0,
        404
    );
}

async fn a_faulty_unit_is_contained(grid: &Grid) {
    deploy(grid, &faulty_unit(), &[]);
    let call = async |name: &str, key: &str| {
        curl(
            grid,
            Method::POST,
            &format!("/v1/units/faulty/thing/a/{name}"),
            Some(key),
            "",
        )
        .await
    };
    let (status, crashed) = call("crash", "crash").await;
    assert_eq!(
        (
            status,
            text(&crashed["code"]),
            text(&crashed["data"]["reason"])
        ),
        (409, "unit_failed", "panic")
    );
    assert!(!crashed.to_string().contains("secret"), "{crashed}");
    assert_eq!(
        grid.run(&["unit", "logs", "faulty"]).done()[0]["text"],
        "secret"
    );

    let keys: Vec<_> = (0..40).map(|number| format!("spin-{number}")).collect();
    let responses = futures_util::future::join_all(keys.iter().map(|key| call("spin", key))).await;
    let rejected_index = responses
        .iter()
        .position(|(status, _)| *status == 503)
        .expect("the share is used up");
    let wait_ms = responses[rejected_index].1["data"]["retry_after_ms"]
        .as_u64()
        .unwrap_or_else(|| panic!("{responses:?}"));
    assert!(Duration::from_millis(wait_ms) < Duration::from_secs(5));
    assert_eq!(
        curl(
            grid,
            Method::POST,
            &format!("{VISITS}/add"),
            None,
            r#"{"amount": 1}"#
        )
        .await
        .0,
        200
    );
    let retried = wait_for("a rejection is not remembered", async || {
        Some(call("spin", &keys[rejected_index]).await).filter(|(status, _)| *status != 503)
    });
    assert_eq!(retried.await.1["data"]["reason"], "fuel");
    let metrics = http_client::plain()
        .get(format!("{}/metrics", grid.last_gateway()))
        .send()
        .await;
    let metrics = metrics.expect("a response").text().await.expect("text");
    assert!(
        metrics.contains(r#"grid_unit_fuel_total{unit="faulty"}"#),
        "{metrics}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn units_are_deployed_called_and_watched_and_their_faults_harm_nothing_else() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let settings = folder.path().join("settings.toml");
    std::fs::write(
        &settings,
        "[webhooks]\nallowed = [\"127.0.0.1\"]\nallow_http = true\n",
    )
    .expect("written");
    let config = format!("--config={}", settings.display());
    let grid = Grid::up_with(&folder.path().join("data"), &["--no-database", &config]);
    calls_over_http(&grid).await;
    a_subscription_resumes_on_another_gateway(&grid).await;
    bad_deployments_change_nothing(&grid);
    roles_timers_and_webhooks(&grid).await;
    a_faulty_unit_is_contained(&grid).await;
    assert_eq!(grid.run(&["verify", "--no-database"]).done()["ok"], true);
    grid.stop().await;
}
