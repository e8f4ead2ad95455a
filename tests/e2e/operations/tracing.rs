//! A request's ID appears in the logs of the gateway and of every replica that applied it.

use serde_json::json;

use crate::support::nodes::Nodes;
use crate::support::{person, wait_for};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_id_is_logged_by_the_gateway_and_every_replica() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let nodes = Nodes::start(folder.path(), "--no-database").await;
    let response = http_client::plain()
        .post(format!("{}/v1/items", nodes.url(2)))
        .header("x-user-id", person(1).to_string())
        .header("x-request-id", "order-4711")
        .header("content-type", "application/json")
        .body(json!({"name": "Vase"}).to_string())
        .send()
        .await
        .expect("a response");
    assert_eq!(response.headers()["x-request-id"], "order-4711");
    assert!(response.status().is_success());

    let line = wait_for("the gateway names the request", async || {
        let log = nodes.log(2);
        log.lines()
            .find(|line| line.contains("order-4711"))
            .map(str::to_owned)
    })
    .await;
    let command = line
        .split_whitespace()
        .find(|word| word.starts_with("command="))
        .expect("and the command");
    let proposed = |node| {
        let log = nodes.log(node);
        log.lines()
            .any(|line| line.contains(command) && line.contains("proposed"))
    };
    wait_for("its leader has proposed it", async || {
        (1..=3).any(proposed).then_some(())
    })
    .await;
    for node in 1..=3 {
        wait_for("every replica has applied it", async || {
            let log = nodes.log(node);
            let applied = log
                .lines()
                .find(|line| line.contains(command) && line.contains("applied"))?;
            applied.contains("index=").then_some(())
        })
        .await;
    }
}
