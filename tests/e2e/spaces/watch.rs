//! Watches and waiting takes, on the wire. The standalone gateway has filtered feeds, and the nodes' gateways local ones.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::support::{Client, Grid, TIMEOUT, person, short_or_full, text, wait_for};

async fn admin(grid: &Grid, path: &str, body: Option<Value>) -> Value {
    let (http, url) = (
        http_client::plain(),
        format!("{}/admin/v1/spaces/{path}", grid.gateway(0)),
    );
    let request = match body {
        Some(body) => http
            .post(url)
            .header("content-type", "application/json")
            .body(body.to_string()),
        None => http.get(url),
    };
    let response = request
        .bearer_auth(grid.admin_token())
        .send()
        .await
        .expect("a response");
    let (status, body) = (response.status(), response.text().await.expect("a body"));
    assert!(status.is_success(), "{path}: {body}");
    serde_json::from_str(&body).expect("JSON")
}

async fn define(grid: &Grid, space: &str, body: Value, action: &str) {
    admin(grid, &format!("{space}/{action}"), Some(body)).await;
    wait_for("the space is ready", async || {
        admin(grid, space, None).await["pending"]
            .is_null()
            .then_some(())
    })
    .await;
}

async fn write(grid: &Grid, space: &str, key: &str, value: Value) {
    grid.post(
        "/v1/space-writes",
        person(1),
        json!({"space": space, "key": key, "value": value}),
    )
    .await;
}

async fn connect(grid: &Grid) -> Client {
    Grid::connect_at(grid.gateway_process(0), person(1)).await
}

/// Returns once the gateway has read all earlier messages, none of which may have an answer yet.
async fn ping(client: &mut Client) {
    client.send(&json!({"type": "ping", "id": "ping"})).await;
    let answer = client.next().await;
    assert_eq!(answer["id"], "ping", "{answer}");
}

/// A client's copy of the entries whose `n` is not negative.
#[derive(Default)]
struct Mirror {
    entries: BTreeMap<String, Value>,
    removed: BTreeMap<String, Value>,
    cursor: Value,
    resets: u32,
}

impl Mirror {
    async fn subscribe(&self, gateway: &str) -> Client {
        let mut client = Grid::connect_at(gateway, person(1)).await;
        client
            .send(
                &json!({"type": "subscribe", "topic": "space", "space": "list",
            "where": {"n": {"gte": 0}}, "from": self.cursor}),
            )
            .await;
        let reply = client.next().await;
        assert!(reply["data"]["topic_id"].is_string(), "{reply}");
        client
    }

    /// Applies one message, and returns whether the copy is in sync.
    async fn receive(&mut self, client: &mut Client) -> bool {
        let message = client.next().await;
        assert_eq!(message["type"], "space_changes", "{message}");
        if message["data"]["reset"] == true {
            self.entries.clear();
            self.resets += 1;
        }
        for change in message["data"]["changes"].as_array().expect("a list") {
            let key = text(&change["key"]).to_owned();
            if change["removed"].is_string() {
                self.entries.remove(&key);
                self.removed.insert(key, change["removed"].clone());
            } else if let Some(old) = self.entries.insert(key, change.clone()) {
                assert!(
                    old["version"].as_u64() <= change["version"].as_u64(),
                    "{old} became {change}"
                );
            }
        }
        self.cursor = message["cursor"].clone();
        message["data"]["synced"] == true
    }

    async fn converge(&mut self, grid: &Grid, client: &mut Client) {
        let (mut expected, mut after) = (BTreeMap::new(), String::new());
        loop {
            let path = format!(r#"list/entries?limit=1000&where={{"n":{{"gte":0}}}}{after}"#);
            let page = admin(grid, &path, None).await;
            for entry in page["items"].as_array().expect("a list") {
                expected.insert(text(&entry["key"]).to_owned(), entry.clone());
            }
            let Some(next) = page["next"].as_str() else {
                break;
            };
            after = format!("&after={next}");
        }
        let equal = async { while !self.receive(client).await || self.entries != expected {} };
        tokio::time::timeout(TIMEOUT, equal)
            .await
            .expect("the copy equals the query's result");
    }
}

async fn a_copy_follows_the_query(grid: &Grid) {
    define(
        grid,
        "list",
        // A watch and its resumption need no history.
        json!({"definition": {"indexes": [["n"]], "history_days": 0}}),
        "create",
    )
    .await;
    // The group fills more than one page of its partition.
    let key = |n: i32| {
        if n < 100 {
            format!("k{n}")
        } else {
            format!("{{g}}{n}")
        }
    };
    for first in [0, 600] {
        let operations: Vec<Value> = (first..first + 600)
            .map(|n| json!({"op": "write", "key": key(n), "value": {"n": n}}))
            .collect();
        admin(
            grid,
            "list/entries",
            Some(json!({"operations": operations})),
        )
        .await;
    }
    let mut mirror = Mirror::default();
    let mut client = mirror.subscribe(grid.gateway_process(0)).await;
    // These move between the first and the last page while the snapshot is read.
    for n in 0..10 {
        write(grid, "list", &key(1199 - n), json!({"n": 0})).await;
        write(grid, "list", &key(100 + n), json!({"n": 5000})).await;
    }
    mirror.converge(grid, &mut client).await;
    assert_eq!((mirror.entries.len(), mirror.resets), (1200, 1));

    write(grid, "list", "k1", json!({"n": -1})).await;
    let brief = json!({"space": "list", "key": "k2", "value": {"n": 2}, "ttl_ms": 1});
    grid.post("/v1/space-writes", person(1), brief).await;
    while mirror.removed.len() < 2 {
        mirror.receive(&mut client).await;
    }
    drop(client);
    write(grid, "list", "k1", json!({"n": 1})).await;
    grid.post(
        "/v1/space-deletes",
        person(1),
        json!({"space": "list", "key": "k3"}),
    )
    .await;
    let mut client = mirror.subscribe(grid.gateway(1)).await;
    mirror.converge(grid, &mut client).await;
    assert_eq!(
        json!(mirror.removed),
        json!({"k1": "unmatched", "k2": "expired", "k3": "deleted"})
    );
    assert_eq!(mirror.resets, 1, "another gateway replays");

    // A cursor of another epoch, as after a restore.
    mirror.cursor = text(&mirror.cursor).replacen('.', ".0", 1).into();
    let mut client = mirror.subscribe(grid.gateway(2)).await;
    mirror.converge(grid, &mut client).await;
    assert_eq!(mirror.resets, 2);

    let closed = json!({"indexes": [["n"]], "roles": {"read": ["auditor"]}});
    define(
        grid,
        "list",
        json!({"definition": closed, "force": true}),
        "alter",
    )
    .await;
    assert_eq!(
        client.next_of_type("space_ended").await["data"]["code"],
        "forbidden"
    );
}

fn waiting_take(space: &str) -> Value {
    json!({"type": "space_take", "data": {"space": space, "wait_ms": 60_000, "lease_ms": 600_000}})
}

async fn takes_find_every_match_and_survive_retries_and_dead_takers(grid: &Grid) {
    for n in [3, 1, 4, 2] {
        write(grid, "jobs", &format!("p{n}"), json!({"n": n})).await;
    }
    let mut keys = Vec::new();
    let take = json!({"space": "jobs", "where": {"n": {"gt": 0}}, "lease_ms": 600_000});
    while let Some(key) =
        grid.post("/v1/space-takes", person(1), take.clone()).await["entry"]["key"].as_str()
    {
        keys.push(key.to_owned());
    }
    keys.sort();
    assert_eq!(keys, ["p1", "p2", "p3", "p4"]);

    let mut client = connect(grid).await;
    let by_key = json!({"type": "space_take", "key": "once",
        "data": {"space": "jobs", "key": "reply", "wait_ms": 60_000}});
    client.send(&by_key).await;
    ping(&mut client).await;
    write(grid, "jobs", "reply", json!(7)).await;
    let taken = client.next().await;
    assert_eq!(taken["data"]["entry"]["value"], 7, "{taken}");
    let mut retry = grid.connect(1, person(1)).await;
    retry.send(&by_key).await;
    assert_eq!(retry.next().await, taken);

    // A recorded reply is repeated only while its lease lasts.
    write(grid, "jobs", "lock", json!(0)).await;
    let mut lock = waiting_take("jobs");
    (lock["key"], lock["data"]["key"]) = (json!("lease-once"), json!("lock"));
    retry.send(&lock).await;
    let leased = retry.next().await;
    retry.send(&lock).await;
    assert_eq!(retry.next().await, leased);
    let renewal = json!({"op": "renew", "key": "lock", "version": leased["data"]["entry"]["version"], "lease_ms": 600_000});
    let batch = json!({"type": "space_batch", "key": "renew-once", "data": {"space": "jobs", "operations": [renewal]}});
    retry.send(&batch).await;
    assert!(retry.next().await["data"]["results"][0]["leased_until"].is_string());
    let ack =
        json!({"space": "jobs", "key": "lock", "version": leased["data"]["entry"]["version"]});
    grid.post("/v1/space-acks", person(1), ack).await;
    retry.send(&lock).await;
    assert_eq!(retry.next().await["data"].get("entry"), Some(&Value::Null));
    retry.send(&batch).await;
    assert_eq!(retry.next().await["data"]["results"][0]["lease_ms"], 0);

    write(grid, "jobs", "abandoned", json!(8)).await;
    grid.post(
        "/v1/space-takes",
        person(1),
        json!({"space": "jobs", "lease_ms": 300}),
    )
    .await;
    client.send(&waiting_take("jobs")).await;
    assert_eq!(client.next().await["data"]["entry"]["deliveries"], 2);

    let brief = json!({"space": "jobs", "wait_ms": 20});
    assert_eq!(
        grid.post("/v1/space-takes", person(1), brief).await,
        json!({"entry": null})
    );
    client
        .send(&json!({"type": "batch", "calls": [waiting_take("jobs")]}))
        .await;
    assert_eq!(
        client.next().await["data"]["answers"][0]["code"],
        "bad_request"
    );
}

async fn a_crowd_waits_until_the_space_is_dropped(grid: &Grid) {
    let (takers, mut client) = (short_or_full(200, 3_000), connect(grid).await);
    for _ in 0..takers {
        client.send(&waiting_take("jobs")).await;
    }
    ping(&mut client).await;
    for key in ["a", "b", "c"] {
        write(grid, "jobs", key, json!(1)).await;
        assert_eq!(client.next().await["data"]["entry"]["key"], key);
    }
    let mut watcher = connect(grid).await;
    for (field, value, code) in [
        ("prefx", json!("a"), "bad_request"),
        ("where", json!({"other": 1}), "index_needed"),
    ] {
        watcher
            .send(&json!({"type": "subscribe", "topic": "space", "space": "jobs", field: value}))
            .await;
        assert_eq!(watcher.next().await["code"], code);
    }
    for (kind, id) in [("subscribe", 1), ("subscribe", 2), ("unsubscribe", 1)] {
        watcher
            .send(&json!({"type": kind, "topic": "space", "space": "jobs", "topic_id": person(id)}))
            .await;
        watcher.next_of_type("reply").await;
    }
    admin(grid, "jobs/drop", Some(json!({}))).await;
    let ended = watcher.next_of_type("space_ended").await;
    assert_eq!(ended["topic_id"], json!(person(2)));
    assert_eq!(ended["data"]["code"], "not_found");
    for _ in 3..takers {
        assert_eq!(client.next().await["code"], "not_found");
    }
    ping(&mut watcher).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watchers_and_waiting_takers_miss_no_change() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(
        &folder.path().join("data"),
        &["--no-database", "--gateways=1"],
    );
    Box::pin(a_copy_follows_the_query(&grid)).await;
    define(
        &grid,
        "jobs",
        json!({"definition": {"indexes": [["n"]]}}),
        "create",
    )
    .await;
    Box::pin(takes_find_every_match_and_survive_retries_and_dead_takers(
        &grid,
    ))
    .await;
    Box::pin(a_crowd_waits_until_the_space_is_dropped(&grid)).await;

    define(&grid, "idle", json!({}), "create").await;
    let mut client = connect(&grid).await;
    let brief = json!({"type": "space_take", "data": {"space": "idle", "wait_ms": 50}});
    client.send(&waiting_take("idle")).await;
    client.send(&brief).await;
    assert_eq!(client.next().await["data"], json!({"entry": null}));
    let (answer, ()) = tokio::join!(async move { client.next().await }, grid.stop());
    assert_eq!(answer["code"], "unavailable", "{answer}");
}
