//! Operators repair entities, failed messages and a webhook's URL; numbers stay exact; a subscriber loses its right.

use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::mpsc;

use super::calls::assert_rejected;
use super::deploy;
use crate::support::{Grid, closed_port, grid_command, jobs, person, text, wait_for};

/// Neither number survives a conversion to `f64`.
pub(crate) const EXACT: &str = r#"{"n":18446744073709551617,"x":0.10000000000000000001}"#;

/// The unit `mirror`, whose handlers store, return or pass on their input. `receive` and `enter` need a stored state.
pub(crate) fn mirror_unit() -> Vec<u8> {
    let input = "(i32.const 8192) (local.get $length)";
    let (state, reply) = (
        "(i32.const 0) (i32.const 0)",
        format!("(call $reply {input})"),
    );
    let [thing, shop, receive, forbidden] = [(0, 5), (5, 4), (9, 7), (16, 9)]
        .map(|(at, length)| format!("(i32.const {at}) (i32.const {length})"));
    let check = format!(
        "(if (i32.lt_s (call $get {state}) (i32.const 0)) (then (call $reject {forbidden} {thing})))"
    );
    let handlers = [
        (
            "command",
            "set",
            format!("(call $put {state} {input}) {reply}"),
        ),
        ("query", "echo", reply),
        (
            "command",
            "pay",
            format!("(call $send {thing} {shop} {receive} {input})"),
        ),
        (
            "message",
            "receive",
            format!("{check} (call $put {state} {input})"),
        ),
        ("watch", "enter", check),
        (
            "command",
            "notify",
            format!("(call $webhook {shop} {input})"),
        ),
        ("webhook", "shop", String::new()),
    ];
    let schema = json!({"type": "object", "properties": {"n": {"type": "integer"}, "x": {"type": "number"}}});
    let (mut items, mut code) = (Vec::new(), String::new());
    for (index, (kind, name, body)) in handlers.into_iter().enumerate() {
        let roles = Vec::from_iter((!matches!(kind, "message" | "webhook")).then_some("anyone"));
        items.push(
            json!({"kind": kind, "name": name, "roles": roles, "input": schema, "data": schema}),
        );
        code += &format!("(if (i32.eq (local.get 1) (i32.const {index})) (then {body}))");
    }
    let entity = json!({"name": "thing", "state_version": 1, "state": schema, "items": items});
    let manifest = json!({"name": "mirror", "entities": [entity]}).to_string();
    let imports = [
        ("input", 0),
        ("get", 2),
        ("read", 1),
        ("reply", 2),
        ("put", 4),
        ("reject", 4),
        ("webhook", 4),
        ("send", 8),
    ]
    .map(|(name, count)| {
        let result = if matches!(name, "input" | "get") {
            "(result i32)"
        } else {
            ""
        };
        format!(
            r#"(import "spacegrid_v1" "{name}" (func ${name} {} {result}))"#,
            "(param i32)".repeat(count)
        )
    });
    let module = format!(
        r#"(module {} (memory (export "memory") 1) (data (i32.const 0) "thingshopreceiveforbidden") (data (i32.const 32) {manifest:?})
            (func (export "spacegrid_describe") (call $reply (i32.const 32) (i32.const {})))
            (func (export "spacegrid_call") (param i32 i32) (local $length i32)
                (local.set $length (call $input)) (call $read (i32.const 8192)) {code}))"#,
        imports.concat(),
        manifest.len()
    );
    wat::parse_str(module).expect("valid")
}

async fn numbers_keep_their_digits(grid: &Grid, data_dir: &std::path::Path) {
    let (http, url) = (
        http_client::plain(),
        format!("{}/v1/units/mirror/thing/ann", grid.gateway(0)),
    );
    let body = async |request: reqwest::RequestBuilder| {
        request
            .send()
            .await
            .expect("a response")
            .text()
            .await
            .expect("text")
    };
    let query = http.get(format!(
        "{url}/echo?n=18446744073709551617&x=0.10000000000000000001"
    ));
    assert_eq!(body(query).await, EXACT);
    let set = |input: &'static str| {
        http.post(format!("{url}/set"))
            .header("idempotency-key", "k")
            .body(input)
    };
    assert_eq!(
        body(set(r#"{"z":18446744073709551617}"#)).await,
        r#"{"ignored":["z"],"z":18446744073709551617}"#
    );
    assert!(
        body(set(r#"{"z":18446744073709551618}"#))
            .await
            .contains("idempotency_conflict")
    );

    let wrapped = format!(r#"{{"entity":"mirror/thing/ann","name":"set","input":{EXACT}}}"#);
    for arguments in [
        &["mirror/thing/ann", "set", "--with", EXACT][..],
        &["unit_command", "--with", &wrapped],
    ] {
        let output = grid_command()
            .arg("--data-dir")
            .arg(data_dir)
            .arg("call")
            .args(arguments)
            .output()
            .expect("built");
        assert_eq!(
            String::from_utf8_lossy(&output.stdout).replace([' ', '\n'], ""),
            EXACT
        );
    }
}

async fn failed_messages_are_paged_corrected_and_discarded(grid: &Grid) {
    let unit = |line: &str| grid.run(&format!("unit {line}").split(' ').collect::<Vec<_>>());
    let payments =
        (0..102).map(|n| grid.post("/v1/units/mirror/thing/ann/pay", person(1), json!({"n": n})));
    futures_util::future::join_all(payments).await;
    wait_for("all fail", async || {
        (unit("list").done()["units"][0]["status"]["failed"] == 102).then_some(())
    })
    .await;
    let first = unit("failed mirror").done();
    let second = unit(&format!("failed mirror --after {}", text(&first["next"]))).done();
    assert_eq!(
        (text(&second["items"][0]["task"]), &second["next"]),
        ("101", &Value::Null)
    );

    for (line, words) in [
        ("repair mirror/thing/shop --with {}", "does not exist"),
        (
            r#"repair mirror/thing/ann --with {"m":1}"#,
            "`m` is unknown",
        ),
        (
            "repair mirror/thing/ann --with {} --expect {}",
            "read it again",
        ),
        (
            r#"retry mirror/thing/shop --task 1 --with {"n":0.5}"#,
            "`n` cannot be",
        ),
        ("discard mirror/thing/ann --task 1 --yes", "no failed task"),
        ("discard mirror --task 1 --yes", "needs its entity"),
        ("discard mirror", "drops 102 failed tasks"),
        ("delete mirror/thing/ann", "--yes"),
    ] {
        assert_rejected(&unit(line), words);
    }
    unit("repair mirror/thing/shop --with {} --force").done();
    let repair_row = "repair mirror/thing/shop --row lines/1 --with {} --force";
    assert_eq!(unit(repair_row).done()["added"], "lines/1");
    assert_eq!(unit(repair_row).done()["added"], Value::Null);
    unit("delete mirror/thing/shop --row lines/1 --yes").done();
    assert_eq!(
        unit(&format!(
            "retry mirror/thing/shop --task 102 --with {EXACT}"
        ))
        .done()["found"],
        1
    );
    wait_for("the corrected message arrives", async || {
        (unit("show mirror/thing/shop").done()["values"][""] == EXACT).then_some(())
    })
    .await;
    let discarded = unit("discard mirror --yes").done();
    assert_eq!(
        (
            &discarded["found"],
            text(&discarded["tasks"][100]["sender"])
        ),
        (&json!(101), "thing/ann")
    );
    assert_eq!(
        unit("entities mirror").done()["items"]
            .as_array()
            .map(Vec::len),
        Some(2)
    );
}

async fn a_subscriber_whom_the_handler_no_longer_admits_is_removed(grid: &Grid) {
    let subscribe = json!({"type": "subscribe", "topic": "unit", "entity": "mirror/thing/shop"});
    let mut watcher = grid.connect(0, person(1)).await;
    watcher.send(&subscribe).await;
    watcher.next_of_type("snapshot").await;
    grid.run(&["unit", "delete", "mirror/thing/shop", "--yes"])
        .done();
    assert_eq!(
        watcher.next_of_type("goodbye").await["data"]["reason"],
        "resync"
    );
    let mut reconnected = grid.connect(0, person(1)).await;
    reconnected.send(&subscribe).await;
    assert_eq!(reconnected.next_of_type("error").await["code"], "forbidden");
}

async fn a_waiting_webhook_follows_its_corrected_url(grid: &Grid) {
    let (sender, mut received) = mpsc::unbounded_channel();
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let hook = format!(
        "--webhook=shop=http://{}/",
        listener.local_addr().expect("bound")
    );
    let receive = async move |body: String| drop(sender.send(body));
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(receive)).into_future());
    jobs::await_failing(|arguments| grid.run(arguments), "webhooks").await;
    deploy(grid, &mirror_unit(), &[&hook]);
    let body = wait_for("the webhook arrives", async || received.try_recv().ok()).await;
    assert!(body.contains(EXACT), "{body}");
    jobs::await_repaired(|arguments| grid.run(arguments), "webhooks").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operators_repair_a_unit_and_nothing_is_lost_or_rounded() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let (settings, data_dir) = (
        folder.path().join("settings.toml"),
        folder.path().join("data"),
    );
    std::fs::write(
        &settings,
        "[webhooks]\nallowed = [\"127.0.0.1\"]\nallow_http = true\n",
    )
    .expect("written");
    let config = format!("--config={}", settings.display());
    let grid = Grid::up_with(&data_dir, &["--no-database", "--nodes=1", &config]);
    let (_reserved, mistyped) = closed_port();
    deploy(
        &grid,
        &mirror_unit(),
        &[&format!("--webhook=shop=http://{mistyped}/")],
    );
    grid.run(&["call", "mirror/thing/ann", "notify", "--with", EXACT])
        .done();
    numbers_keep_their_digits(&grid, &data_dir).await;
    failed_messages_are_paged_corrected_and_discarded(&grid).await;
    a_subscriber_whom_the_handler_no_longer_admits_is_removed(&grid).await;
    a_waiting_webhook_follows_its_corrected_url(&grid).await;
    grid.stop().await;
}
