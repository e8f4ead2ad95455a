//! Who has priority under overload, and until when.

use app_rules::UserId;
use reqwest::{Method, StatusCode};
use serde_json::json;
use uuid::Uuid;

use super::orders::{await_order_stage, hold, host};
use crate::harness::{Grid, person, text};

fn shared(grid: &Grid) -> &gateway::Shared {
    grid.gateway.as_ref().expect("it runs").shared()
}

fn has_priority(grid: &Grid, user: Uuid) -> bool {
    shared(grid).has_priority(UserId(user))
}

#[tokio::test]
async fn an_order_gives_priority_only_to_its_buyer_and_while_it_is_open() {
    let grid = Grid::start().await;
    let (event, anna, ben) = (grid.event(60).await, person(1), person(2));
    let order = text(&hold(&grid, &event, anna, &["A-1-1"]).await["hold_id"]);
    let queue = format!("/v1/orders/queue?event_id={event}&order_id={order}");
    let read_queue = async |user: Uuid| {
        let (status, place) = grid.call(Method::GET, &queue, Some(user), &[], None).await;
        assert_eq!(status, StatusCode::OK, "{place}");
        has_priority(&grid, user)
    };
    assert!(!has_priority(&grid, anna), "a hold alone");

    let checkout = json!({"event_id": event, "hold_id": order});
    let (status, placed) = grid.post("/v1/orders/check-out", anna, checkout).await;
    assert_eq!(status, StatusCode::OK, "{placed}");
    assert!(has_priority(&grid, anna));
    assert!(!has_priority(&grid, ben), "at the same address");
    assert!(!read_queue(host()).await, "staff");

    // As at a gateway that has not served the checkout.
    await_order_stage(&grid, anna, "opening").await;
    shared(&grid).end_priority(UserId(anna), order.parse().expect("a UUID"));
    assert!(!has_priority(&grid, anna));
    assert!(read_queue(anna).await);

    let path = format!("/v1/events/{event}/holds/{order}");
    let (status, released) = grid
        .call(Method::DELETE, &path, Some(anna), &[], None)
        .await;
    assert_eq!(status, StatusCode::OK, "{released}");
    assert!(!has_priority(&grid, anna));
    assert!(!read_queue(anna).await, "an ended order");
    grid.stop().await;
}

#[tokio::test]
async fn a_pass_gives_priority_until_it_is_used_up() {
    let grid = Grid::start().await;
    let (event, user) = (grid.event(60).await, person(1));
    let room = format!("/v1/events/{event}/waiting-room");
    let (status, opened) = grid
        .post(&room, host(), json!({"rate_per_minute": 60_000}))
        .await;
    assert_eq!(status, StatusCode::CREATED, "{opened}");
    let mut anna = grid.connect(user).await;
    assert!(!has_priority(&grid, user));
    anna.data(json!({"type": "join_queue", "event_id": event}))
        .await;
    let pass = anna.expect_type("admitted").await["data"]["pass"].take();
    assert!(has_priority(&grid, user));
    shared(&grid).end_priority(UserId(user), event.parse().expect("a UUID"));
    let find = format!("/v1/events/{event}/place/find");
    grid.post(&find, user, json!({})).await;
    assert!(has_priority(&grid, user), "a pass over HTTP");

    let hold = json!({"type": "hold_seats", "event_id": event, "quantity": 1, "pass": pass});
    let held = anna.data(hold.clone()).await;
    let confirm = json!({"type": "confirm_hold", "event_id": event, "hold_id": held["hold_id"],
                         "payment_reference": "pay-1"});
    anna.data(confirm).await;
    while anna.expect_type("queue_position").await["data"]["state"] != "bought" {}
    assert!(!has_priority(&grid, user));
    anna.expect_error(hold, "waiting_room_required").await;
    assert!(!has_priority(&grid, user), "its signature is still valid");
    grid.stop().await;
}
