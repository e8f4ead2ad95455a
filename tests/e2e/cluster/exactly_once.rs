//! Exactly-once execution. Leaders are killed between commit and reply, and a retry with the same idempotency key returns the
//! outcome of each command from the next leader.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::time::Instant;

use futures_util::{StreamExt, stream};
use grid_core::SlotLayout;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::support::{
    EIGHT_WORKERS, Grid, TIMEOUT, person, short_or_full, sigkill, text, wait_for,
};

/// The number of buyers for each kill.
const BUYERS: u128 = 72;
/// The number of buyers with a request in flight.
const CONCURRENT_BUYERS: usize = 24;

fn leader_of(grid: &Grid, partition: u32) -> Option<u64> {
    let status = grid.run(&["status"]).done();
    let nodes = status["nodes"].as_array().expect("nodes").iter();
    let leads = |node: &&Value| {
        let replicas = node["status"]["replicas"].as_array();
        replicas.is_some_and(|all| {
            all.iter()
                .any(|replica| replica["partition"] == partition && replica["role"] == "leader")
        })
    };
    nodes
        .filter(leads)
        .find_map(|node| node["node_id"].as_u64())
}

/// Retries a hold with one idempotency key until it succeeds, and returns the hold's ID.
async fn hold(http: &reqwest::Client, url: &str, buyer: Uuid, key: &str) -> String {
    let deadline = Instant::now() + TIMEOUT;
    while Instant::now() < deadline {
        let sent = http
            .post(url)
            .header("x-user-id", buyer.to_string())
            .header("idempotency-key", key)
            .header("content-type", "application/json")
            .body(json!({"quantity": 1, "best_available": true}).to_string())
            .send()
            .await;
        let response = sent.expect("the gateway's node is not killed");
        let status = response.status();
        let body = response.text().await.expect("a body");
        let body: Value = serde_json::from_str(&body).expect("JSON");
        if status == StatusCode::CREATED {
            return text(&body["hold_id"]).to_owned();
        }
        // There is no leader, or the outcome is unknown. A retry resolves both.
        assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE, "{body}");
    }
    panic!("the hold was never made");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_retry_after_a_killed_leader_has_one_effect() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with_env(folder.path(), &[], &[EIGHT_WORKERS]);
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]).to_owned();
    let id: Uuid = event_id.parse().expect("an id");
    let partition = SlotLayout::new(4).expect("in range").partition_of(id);
    let http = http_client::plain();
    let mut holds = BTreeSet::new();
    // For each kill, the number of holds that are done before it.
    let kill_points = short_or_full(&[1_u32, 30][..], &[1, 8, 16, 30, 40]);
    for (kill, &done) in (0_u128..).zip(kill_points) {
        let victim = wait_for("the partition is led", async || {
            leader_of(&grid, partition.0)
        })
        .await;
        let process = grid.node_pid(victim);
        // The gateway of a surviving node. Nodes are numbered from 1.
        let gateway = usize::try_from(victim % 3).expect("small");
        let url = format!("{}/v1/events/{event_id}/holds", grid.gateway(gateway));
        let key = format!("hold-{kill}");
        let (acknowledged, begun_after_kill) = (Cell::new(0_u32), Cell::new(0_u32));
        let buy = async |number: u128| {
            let buyer = person(1_000 + kill * BUYERS + number);
            if acknowledged.get() >= done {
                begun_after_kill.set(begun_after_kill.get() + 1);
            }
            let first = hold(&http, &url, buyer, &key).await;
            acknowledged.set(acknowledged.get() + 1);
            // A buyer kills the leader, so the others cannot finish first.
            if acknowledged.get() == done {
                sigkill(process);
            }
            // Retry once more, as if the reply had been lost.
            (first, hold(&http, &url, buyer, &key).await)
        };
        let buyers = stream::iter(0..BUYERS).map(|number| Box::pin(buy(number)));
        let replies: Vec<_> = buyers.buffer_unordered(CONCURRENT_BUYERS).collect().await;
        assert!(begun_after_kill.get() > 0, "the load outlasts the kill");
        for (first, again) in replies {
            assert_eq!(first, again, "the remembered reply");
            assert!(holds.insert(first), "every buyer has a hold of their own");
        }
        wait_for("the node is started again", async || {
            (grid.node_pid(victim) != process).then_some(())
        })
        .await;
        // A node answers its peers before its gateway listens, and the next buyers may use that gateway.
        let restarted = usize::try_from(victim - 1).expect("small");
        wait_for("its gateway listens", async || {
            let response = http_client::plain()
                .get(format!("{}/ready", grid.gateway(restarted)))
                .send()
                .await;
            response
                .is_ok_and(|response| response.status() == 200)
                .then_some(())
        })
        .await;
    }
    // A command that was applied twice would have taken a second seat.
    let (status, event) = grid
        .call(
            0,
            Method::GET,
            &format!("/v1/events/{event_id}/seats"),
            person(1),
            json!({}),
        )
        .await;
    assert_eq!(status, 200, "{event}");
    let sections = event["sections"].as_array().expect("sections").iter();
    let held: u64 = sections
        .filter_map(|section| section["held"].as_u64())
        .sum();
    assert_eq!(u128::from(held), kill_points.len() as u128 * BUYERS);
    let verdict = grid.run(&["verify"]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");
    grid.stop().await;
}
