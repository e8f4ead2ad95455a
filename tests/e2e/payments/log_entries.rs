//! The log entries that purchases and joins cost. The limits grow with the elapsed time, so a slow machine cannot break them.

use std::time::Instant;

use futures_util::future::join_all;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::operations::metrics::Scrape;
use crate::support::{Grid, person, text, wait_for};

const BUYERS: u128 = 20;
/// The code's rate limit, the details, the hold, following it, the checkout and the webhook.
const COMMANDS: f64 = 6.0;
/// The page and the payment each have a job's result and a message to the buyer.
const AWAITED_DELIVERIES: f64 = 4.0;
/// A beat, and a message that has waited in vain.
const BACKGROUND_ENTRIES_PER_S: f64 = 2.0;
const JOINS: u128 = 200;
const GATHERED_ENTRIES_PER_S: f64 = 20.0;

async fn metric(grid: &Grid, series: &str) -> f64 {
    Scrape::of(grid.gateway(0)).await.value(series)
}

async fn entries(grid: &Grid) -> f64 {
    metric(grid, "grid_entry_commands_count").await
}

async fn await_stage(grid: &Grid, buyer: Uuid, stage: &str) -> Value {
    wait_for(stage, async || {
        let order = grid.get("/v1/orders", buyer).await["orders"][0].clone();
        (order["stage"] == stage).then_some(order)
    })
    .await
}

async fn buy(grid: &Grid, event_id: &str, buyer: Uuid) {
    let details = json!({"mail": format!("{buyer}@example.com")});
    grid.post("/v1/person/set", buyer, details).await;
    let holds = format!("/v1/events/{event_id}/holds");
    let seats = json!({"quantity": 1, "best_available": true});
    let hold_id = grid.post(&holds, buyer, seats).await["hold_id"].take();
    let hold = json!({"event_id": event_id, "hold_id": hold_id});
    tokio::join!(
        grid.post("/v1/notifications/follow", buyer, hold.clone()),
        grid.post("/v1/orders/check-out", buyer, hold),
    );
    let order = await_stage(grid, buyer, "open").await;
    let page = http_client::plain().post(text(&order["url"]));
    let page = page.header("content-type", "application/x-www-form-urlencoded");
    page.body("choice=pay").send().await.expect("a response");
    let metadata = json!({"entity": event_id, "payment_id": hold_id});
    let webhook = json!({"event": "payment.succeeded", "object": {"metadata": metadata}});
    grid.post("/v1/payment-webhooks/provider", buyer, webhook)
        .await;
    await_stage(grid, buyer, "paid").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_awaited_steps_of_a_purchase_cost_entries_and_joins_share_theirs() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let book = folder.path().join("book");
    let sandbox = app_providers::sandbox::start(&book).await;
    let sandbox = sandbox.expect("the sandbox listens");
    let environment = [
        ("SPACEGRID_PAYMENTS__PROVIDER_URL", sandbox.url.as_str()),
        ("SPACEGRID_MAIL__SERVER_URL", sandbox.mail_url.as_str()),
    ];
    // With one partition, each buyer's entries carry the background work of the buyer before.
    let arguments = ["--nodes=1", "--partitions=1"];
    let grid = Grid::up_without_defaults(&folder.path().join("data"), &arguments, &environment);
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]);

    let commands_before = metric(&grid, "grid_entry_commands_sum").await;
    let (began, before) = (Instant::now(), entries(&grid).await);
    for number in 1..=BUYERS {
        buy(&grid, event_id, person(number)).await;
    }
    wait_for("each buyer's code and tickets are sent", async || {
        let sent = metric(&grid, "grid_mails_total{outcome=\"sent\"}").await;
        (sent == 2.0 * BUYERS as f64).then_some(())
    })
    .await;
    let count = entries(&grid).await - before;
    let commands = metric(&grid, "grid_entry_commands_sum").await - commands_before;
    assert_eq!((commands / BUYERS as f64).round(), COMMANDS);
    // A lone buyer's commands cannot wait for those of others.
    let limit = (COMMANDS + AWAITED_DELIVERIES) * BUYERS as f64
        + BACKGROUND_ENTRIES_PER_S * began.elapsed().as_secs_f64().ceil();
    assert!(count <= limit, "{count} entries for {BUYERS} purchases");

    let room = json!({"event_id": event_id, "rate_per_minute": 1}).to_string();
    grid.run(&["call", "create_waiting_room", "--with", &room])
        .done();
    let queue = format!("/v1/events/{event_id}/queue");
    let (began, before) = (Instant::now(), entries(&grid).await);
    let lanes = (0..10).map(async |lane| {
        for number in (lane..JOINS).step_by(10) {
            grid.post(&queue, person(100 + number), json!({})).await;
        }
    });
    join_all(lanes).await;
    let count = entries(&grid).await - before;
    let rate = GATHERED_ENTRIES_PER_S + BACKGROUND_ENTRIES_PER_S;
    // One more tick admits the first in the queue.
    let limit = rate * began.elapsed().as_secs_f64() + 3.0;
    assert!(count <= limit, "{count} entries for {JOINS} joins");
    grid.stop().await;
}
