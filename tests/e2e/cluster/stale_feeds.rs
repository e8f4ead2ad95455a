//! Subscribers learn that a partition's feed is stale, keep their other subscriptions, and resume without a gap.
//!
//! With one replica per partition, isolating a node is a lost partition for the others, and cuts off its own gateway.

use std::time::Duration;

use grid_core::SlotLayout;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use spacegrid_client::{Event, Gateways, Topic};
use tokio::time::timeout;
use uuid::Uuid;

use crate::support::browser::{Browser, chromium};
use crate::support::nodes::Nodes;
use crate::support::{Client, Grid, TIMEOUT, person, text, wait_for};

const ISOLATED: u64 = 3;
const HAS_BANNER: &str = "!document.getElementById('connection').hidden";

async fn post(nodes: &Nodes, path: &str, user: u128, body: &Value) -> Value {
    let request = http_client::plain().post(format!("{}{path}", nodes.url(1)));
    let request = request.header("x-user-id", person(user).to_string());
    let response = request
        .body(body.to_string())
        .send()
        .await
        .expect("a response");
    let (status, reply) = (response.status(), response.text().await.expect("a body"));
    assert!(status.is_success(), "{path}: {reply}");
    serde_json::from_str(&reply).expect("JSON")
}

async fn auction_on(nodes: &Nodes, node: u64) -> Uuid {
    let (now, day) = (Timestamp::now(), SignedDuration::from_hours(24));
    let body = json!({"item": {"name": "Jug"}, "currency": "EUR", "starting_price": "1.00", "start_time": now, "end_time": now + day});
    wait_for("an auction on the node", async || {
        let created = post(nodes, "/v1/auctions", 9, &body).await;
        let id = text(&created["auction_id"]).parse().expect("an ID");
        let partition = SlotLayout::new(4).expect("a layout").partition_of(id);
        (nodes.leader(1, partition.0).await == Some(node)).then_some(id)
    })
    .await
}

async fn subscriber(url: &str, auctions: &[Uuid]) -> Client {
    let mut socket = Grid::connect_at(url, person(1)).await;
    for id in auctions {
        socket
            .send(&json!({"type": "subscribe", "id": id, "auction_id": id}))
            .await;
        socket.next_of_type("snapshot").await;
    }
    socket
}

async fn space_watcher(url: &str) -> Client {
    let mut socket = Grid::connect_at(url, person(1)).await;
    socket
        .send(&json!({"type": "subscribe", "topic": "space", "space": "jobs"}))
        .await;
    while socket.next().await["data"]["synced"] != true {}
    socket
}

async fn until_synced_is(watcher: &mut Client, synced: bool) {
    loop {
        let message = watcher.next().await;
        assert_eq!(message["data"]["reset"], false, "{message}");
        if message["data"]["synced"] == synced {
            return;
        }
    }
}

async fn is_cut_off(url: &str) -> bool {
    let mut socket = subscriber(url, &[]).await;
    socket.send(&json!({"type": "ping"})).await;
    socket.next().await["data"]["cut_off"] == true
}

/// Bids, and checks that this bid is the next message of both subscribers.
async fn both_get_a_bid(
    nodes: &Nodes,
    auction: Uuid,
    socket: &mut Client,
    client: &mut spacegrid_client::Client,
) {
    post(
        nodes,
        &format!("/v1/auctions/{auction}/bids"),
        2,
        &json!({"amount": "777.00"}),
    )
    .await;
    assert_eq!(socket.next().await["type"], "bid_placed");
    let update = timeout(TIMEOUT, client.next_update())
        .await
        .expect("in time")
        .expect("an update");
    assert_eq!(update.topic, Topic::Auction(auction));
    assert!(
        matches!(update.event, Event::BidPlaced { .. }),
        "{update:?}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn subscribers_of_a_stale_feed_are_notified_and_others_are_not_disturbed() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let one_replica = [("SPACEGRID_CLUSTER__REPLICAS", "1")];
    let nodes = Nodes::start_with(folder.path(), "--no-database", &one_replica).await;
    nodes.run(&[1], &["space", "create", "jobs"]).done();
    let (lost, healthy) = (
        auction_on(&nodes, ISOLATED).await,
        auction_on(&nodes, 1).await,
    );
    let url = nodes.url(1);
    let browser = chromium().map(|program| Browser::start(&program));
    let mut page = None;
    if let Some(browser) = &browser {
        let page = page.insert(
            browser
                .page(&format!("{url}/auction/{lost}"), (360, 800))
                .await,
        );
        page.until("document.getElementById('price')?.textContent.includes('1.00')")
            .await;
    }
    let mut only_lost = subscriber(url, &[lost]).await;
    let mut mixed = subscriber(url, &[lost, healthy]).await;
    let mut watcher = space_watcher(url).await;
    let mut stranded = space_watcher(nodes.url(ISOLATED)).await;
    let gateways = Gateways::new([url]).expect("an address");
    let mut client = spacegrid_client::Client::connect(gateways, person(1))
        .await
        .expect("connected");
    for id in [lost, healthy] {
        client
            .subscribe(Topic::Auction(id), None)
            .await
            .expect("open");
        client.next_update().await.expect("a snapshot");
    }

    nodes.set_reachable(ISOLATED, false);
    assert_eq!(only_lost.next().await["data"]["reason"], "resync");
    let error = mixed.next().await;
    assert_eq!(
        json!([error["code"], error["id"], error["auction_id"]]),
        json!(["unavailable", lost, lost])
    );
    until_synced_is(&mut watcher, false).await;
    let mut late = subscriber(url, &[]).await;
    late.send(&json!({"type": "subscribe", "auction_id": lost}))
        .await;
    assert_eq!(
        late.next().await["code"],
        "unavailable",
        "no cached snapshot"
    );
    wait_for("the Rust client knows", async || {
        let next = timeout(Duration::from_millis(50), client.next_update()).await;
        assert!(next.is_err(), "{next:?}");
        (!client.is_live()).then_some(())
    })
    .await;
    both_get_a_bid(&nodes, healthy, &mut mixed, &mut client).await;
    stranded.next_of_type("goodbye").await;
    assert!(is_cut_off(nodes.url(ISOLATED)).await && !is_cut_off(url).await);
    if let Some(page) = &mut page {
        page.until(&format!(
            "{HAS_BANNER} && document.body.innerText.includes('updates are interrupted')"
        ))
        .await;
        page.screenshot("stale-feed-auction.png").await;
    }

    nodes.set_reachable(ISOLATED, true);
    until_synced_is(&mut watcher, true).await;
    both_get_a_bid(&nodes, lost, &mut mixed, &mut client).await;
    assert!(client.is_live());
    if let Some(page) = &mut page {
        page.until(&format!(
            "!{HAS_BANNER} && document.getElementById('price').textContent.includes('777')"
        ))
        .await;
    }
}
