//! Plain reads and writes of entries take a short path through the gateway, on which each call keeps its own rules.

use gateway::Mode;
use serde_json::{Value, json};

use crate::accounts::identity_provider::{bearer, own_key};
use crate::accounts::tokens::own_token;
use crate::harness::{Client, Grid, person};
use crate::spaces::change;

/// A key of the user of [`own_token`].
fn owned(name: &str) -> String {
    format!("{}/{name}", person(7))
}

fn read(key: &str) -> Value {
    json!({"type": "space_read", "data": {"space": "jobs", "key": key}})
}

fn write(key: &str, value: i64) -> Value {
    let data = json!({"space": "jobs", "key": key, "value": value});
    json!({"type": "space_write", "key": format!("write {key}"), "data": data})
}

async fn batch(socket: &mut Client, calls: &[Value]) -> Vec<Value> {
    let mut reply = socket.data(json!({"type": "batch", "calls": calls})).await;
    serde_json::from_value(reply["answers"].take()).expect("a list")
}

/// The short path knows no `traceparent`.
async fn through_handlers(socket: &mut Client, calls: &[Value]) -> Vec<Value> {
    let mut calls = calls.to_vec();
    calls[0]["traceparent"] = "none".into();
    batch(socket, &calls).await
}

fn codes(answers: &[Value]) -> Vec<&str> {
    let codes = answers.iter().map(|answer| answer["code"].as_str());
    codes.map(|code| code.unwrap_or("ok")).collect()
}

/// A caller with quotas, in a space of owners that the gateway has cached.
async fn owner(quota_commands: u64) -> (Grid, Client) {
    let mode = Mode::Token {
        own_key: Some(own_key().public()),
    };
    let grid = Grid::in_mode(mode, |settings| settings.edge.exempt.clear()).await;
    change(&grid, "create", json!({})).await;
    change(&grid, "limits", json!({"quota_commands": quota_commands})).await;
    let definition = json!({"roles": {"owner": ["read", "write"]}});
    change(&grid, "alter", json!({"definition": definition})).await;
    let login = bearer(&own_token(&own_key(), &[]));
    let headers = [("authorization", login.as_str())];
    let mut socket = grid.try_connect("", &headers).await.expect("a connection");
    assert_eq!(socket.data(read(&owned("a"))).await, json!({"entry": null}));
    (grid, socket)
}

#[tokio::test]
async fn each_call_of_a_batch_has_its_own_result_rights_and_idempotency_key() {
    let (grid, mut socket) = owner(100).await;
    let (a, b) = (owned("a"), owned("b"));
    let mut create_again = write(&a, 2);
    create_again["key"] = "again".into();
    create_again["data"]["if_version"] = 0.into();
    let writes = [write(&a, 1), create_again, write(&b, 3)];
    let first = batch(&mut socket, &writes).await;
    assert_eq!(codes(&first), ["ok", "version_conflict", "ok"]);
    assert_eq!(through_handlers(&mut socket, &writes).await, first);
    assert_eq!(batch(&mut socket, &writes).await, first);
    let reused = batch(&mut socket, &[write(&a, 4)]).await;
    assert_eq!(codes(&reused), ["idempotency_conflict"]);

    let reads = [read(&a), read(&owned("absent")), read(&b)];
    let found = batch(&mut socket, &reads).await;
    let values: Vec<_> = found
        .iter()
        .map(|one| &one["data"]["entry"]["value"])
        .collect();
    assert_eq!(json!(values), json!([1, null, 3]));
    assert_eq!(through_handlers(&mut socket, &reads).await, found);

    let foreign = format!("{}/a", person(2));
    let mixed = [
        write(&owned("c"), 5),
        write(&foreign, 6),
        read(&a),
        read(&foreign),
    ];
    let answers = batch(&mut socket, &mixed).await;
    assert_eq!(codes(&answers), ["ok", "forbidden", "ok", "forbidden"]);
    let message = answers[1]["message"].as_str().expect("a message");
    assert!(message.contains("needs the entry's owner or the role admin"));
    drop(socket);
    grid.stop().await;
}

#[tokio::test]
async fn each_write_of_a_batch_counts_against_the_quota() {
    let (grid, mut socket) = owner(2).await;
    let writes = ["a", "b", "c"].map(|name| write(&owned(name), 1));
    let answers = batch(&mut socket, &writes).await;
    let mut codes = codes(&answers);
    codes.sort_unstable();
    assert_eq!(codes, ["ok", "ok", "quota_exceeded"]);
    drop(socket);
    grid.stop().await;
}
