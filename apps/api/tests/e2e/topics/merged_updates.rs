//! Price and seat updates at the rate that a subscriber requests.

use serde_json::{Value, json};

use crate::harness::{Client, Grid, person, text};

/// Updates per second: so few that this test's changes are merged.
const RARELY: f64 = 0.2;

fn bid(auction: &str, amount: u64) -> Value {
    json!({"type": "place_bid", "auction_id": auction, "amount": amount.to_string()})
}

fn rarely(auction: &str) -> Value {
    json!({"type": "subscribe", "auction_id": auction, "updates_per_s": RARELY})
}

/// The type of a message and the price in it.
fn price(message: &Value) -> (String, Option<String>) {
    let amount = message["data"]["current_price"]["amount"].as_str();
    (text(&message["type"]), amount.map(str::to_owned))
}

async fn prices(client: &mut Client, count: usize) -> Vec<(String, Option<String>)> {
    let mut prices = Vec::new();
    while prices.len() < count {
        prices.push(price(&client.expect().await));
    }
    prices
}

fn update(kind: &str, amount: &str) -> (String, Option<String>) {
    (kind.to_owned(), Some(amount.to_owned()))
}

#[tokio::test]
async fn a_subscriber_to_merged_prices_gets_the_latest_and_then_the_result() {
    let grid = Grid::start().await;
    let (host, last) = (person(9), 140);
    let auction = grid.open_auction(host).await;
    let mut watcher = grid.connect(person(3)).await;
    let snapshot = watcher.request(rarely(&auction)).await;
    assert_eq!(snapshot["updates_per_s"], RARELY, "{snapshot}");
    let mut bidders = [grid.connect(person(1)).await, grid.connect(person(2)).await];
    for amount in 100..=last {
        let bidder = &mut bidders[(amount % 2) as usize];
        bidder.data(bid(&auction, amount)).await;
    }
    let close = format!("/v1/auctions/{auction}/close");
    grid.post(&close, host, json!({})).await;
    let mut latest = None;
    let mut updates = 0;
    loop {
        let message = watcher.expect().await;
        if message["type"] == "auction_ended" {
            break;
        }
        latest = Some(price(&message));
        updates += 1;
    }
    assert_eq!(latest, Some(update("price_changed", "140.00")));
    assert!(updates < 20, "{updates} for 41 bids");
    grid.stop().await;
}

#[tokio::test]
async fn own_bids_arrive_individually_and_a_merged_stream_resumes_exactly() {
    let grid = Grid::start().await;
    let auction = grid.open_auction(person(9)).await;
    let (mut me, mut other) = (grid.connect(person(1)).await, grid.connect(person(2)).await);
    let snapshot = me.request(rarely(&auction)).await;
    let start = text(&snapshot["cursor"]);
    other.data(bid(&auction, 100)).await;
    assert_eq!(
        prices(&mut me, 1).await,
        [update("price_changed", "100.00")],
        "the first at once"
    );
    // Bid on another connection, so that this one receives only events.
    let mut elsewhere = grid.connect(person(1)).await;
    elsewhere.data(bid(&auction, 101)).await;
    other.data(bid(&auction, 102)).await;
    elsewhere.data(bid(&auction, 103)).await;
    let expected = [
        update("bid_placed", "101.00"),
        update("price_changed", "102.00"),
        update("bid_placed", "103.00"),
    ];
    assert_eq!(prices(&mut me, 3).await, expected);

    // Replays from the gateway's memory and from the grid, because the log begins before the gateway's buffer.
    let partition = start.split(':').next().expect("a partition");
    let everything = format!("{partition}:0:4294967295");
    for (from, before) in [(&start, 0), (&everything, 1), (&everything, 1)] {
        let mut again = grid.connect(person(1)).await;
        let mut resume = rarely(&auction);
        resume["from"] = json!(from);
        let resumed = again.request(resume).await;
        assert_eq!(resumed["data"]["mode"], "replayed", "{resumed}");
        assert_eq!(resumed["updates_per_s"], RARELY);
        let past = prices(&mut again, before + 4).await;
        assert_eq!(past[before], update("price_changed", "100.00"));
        assert_eq!(past[before + 1..], expected);
    }
    grid.stop().await;
}

#[tokio::test]
async fn seat_updates_arrive_at_the_requested_pace() {
    let grid = Grid::start().await;
    let event = grid.event(60).await;
    let mut watcher = grid.connect(person(3)).await;
    let subscribe =
        |per_s: f64| json!({"type": "subscribe", "event_id": event, "updates_per_s": per_s});
    watcher.expect_error(subscribe(0.1), "bad_request").await;
    // The rate is capped at the gateway's own update rate.
    assert_eq!(
        watcher.request(subscribe(100.0)).await["updates_per_s"],
        5.0
    );
    assert_eq!(watcher.request(subscribe(2.5)).await["updates_per_s"], 2.0);
    let mut buyer = grid.connect(person(1)).await;
    let seats = ["A-1-1", "A-1-2", "A-1-3", "A-1-4"];
    for seat in seats {
        let hold = json!({"type": "hold_seats", "event_id": event, "seats": [seat]});
        buyer.data(hold).await;
    }
    let mut held = Vec::new();
    while held.len() < seats.len() {
        let update = watcher.expect_type("seats_changed").await;
        let changes = update["data"]["seats"].as_array().expect("seats");
        held.extend(changes.iter().map(|change| text(&change[0])));
    }
    assert_eq!(held, seats, "each once");
    grid.stop().await;
}

#[tokio::test]
async fn a_compact_subscription_changes_its_pace_and_form_from_its_cursor() {
    let grid = Grid::start().await;
    let event = grid.event(60).await;
    let mut client = grid.connect(person(1)).await;
    let mut subscribe = json!({"type": "subscribe", "event_id": event, "compact": "yes"});
    client.expect_error(subscribe.clone(), "bad_request").await;
    subscribe["compact"] = json!(true);
    let snapshot = client.request(subscribe.clone()).await;
    assert_eq!(
        snapshot["data"]["sections"][0],
        json!({"name": "A", "packed": ""})
    );
    let hold = json!({"type": "hold_seats", "event_id": event, "seats": ["A-2-1"]});
    client.data(hold).await;
    let packed = json!({"sections": [[0, "3C"]]});
    assert_eq!(client.expect_type("seats_packed").await["data"], packed);

    subscribe["from"] = snapshot["cursor"].clone();
    subscribe["updates_per_s"] = json!(RARELY);
    assert_eq!(
        client.request(subscribe.clone()).await["updates_per_s"],
        RARELY
    );
    assert_eq!(client.expect().await["data"], packed);
    subscribe["compact"] = json!(false);
    client.request(subscribe).await;
    assert_eq!(
        client.expect().await["data"]["seats"],
        json!([["A-2-1", "held"]])
    );
    grid.stop().await;
}
