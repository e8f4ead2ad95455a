//! Tickets from the payment page to the door, and back.

use std::time::Duration;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::harness::{Grid, event_body, person, text, with_timeout};
use crate::payments::wallets::{choose, provider};

/// The host of the event that [`Grid::event`] creates.
pub(crate) fn host() -> Uuid {
    person(99)
}

pub(crate) async fn hold(grid: &Grid, event: &str, buyer: Uuid, seats: &[&str]) -> Value {
    let holds = format!("/v1/events/{event}/holds");
    let (status, held) = grid.post(&holds, buyer, json!({ "seats": seats })).await;
    assert_eq!(status, StatusCode::CREATED, "{held}");
    held
}

/// Waits until a user's newest order reaches a stage, and returns it.
pub(crate) async fn await_order_stage(grid: &Grid, buyer: Uuid, stage: &str) -> Value {
    with_timeout(stage, async {
        loop {
            let request = grid.call(Method::GET, "/v1/orders", Some(buyer), &[], None);
            let (_, received) = request.await;
            if received["orders"][0]["stage"] == stage {
                return received["orders"][0].clone();
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    })
    .await
}

pub(crate) async fn buy(grid: &Grid, event: &str, buyer: Uuid, seats: &[&str]) -> Value {
    let held = hold(grid, event, buyer, seats).await;
    let checkout = json!({"event_id": event, "hold_id": held["hold_id"]});
    let (status, order) = grid.post("/v1/orders/check-out", buyer, checkout).await;
    assert_eq!(
        (status, &order["stage"]),
        (StatusCode::OK, &json!("opening")),
        "{order}"
    );
    let order = await_order_stage(grid, buyer, "open").await;
    choose(grid, &order, "pay").await;
    await_order_stage(grid, buyer, "paid").await
}

#[tokio::test]
async fn a_ticket_is_paid_for_checked_in_transferred_and_returned() {
    let grid = Grid::start().await;
    let _provider = provider(&grid).await;
    let event = grid.event(60).await;
    let (anna, ben) = (person(1), person(2));
    let order = buy(&grid, &event, anna, &["A-1-1", "A-1-2", "A-1-3"]).await;
    assert_eq!(
        order["total"],
        json!({"amount": "150.00", "currency": "EUR"})
    );

    let codes = async |of: Uuid| {
        let request = grid.call(Method::GET, "/v1/me/tickets", Some(of), &[], None);
        let (_, tickets) = request.await;
        let mut tickets = tickets["items"].as_array().expect("a list").clone();
        tickets.sort_by_key(|ticket| text(&ticket["seat"]));
        tickets
            .iter()
            .map(|ticket| text(&ticket["code"]))
            .collect::<Vec<_>>()
    };
    let scan = async |code: &str, by: Uuid| {
        let scanned = json!({"event_id": event, "code": code, "door": "North"});
        grid.post("/v1/tickets/let-in", by, scanned).await
    };
    let hers = codes(anna).await;
    assert_eq!(hers.len(), 3);
    let (status, let_in) = scan(&hers[0], host()).await;
    assert_eq!(
        (status, &let_in["seat"]),
        (StatusCode::OK, &json!("A-1-1")),
        "{let_in}"
    );
    let (status, again) = scan(&hers[0], host()).await;
    assert_eq!(
        (status, &again["code"]),
        (StatusCode::CONFLICT, &json!("already_let_in"))
    );
    assert_eq!(again["data"]["first"]["door"], "North", "{again}");
    let undo = json!({"event_id": event, "ticket_id": let_in["ticket_id"]});
    let by_ben = grid.post("/v1/tickets/undo-let-in", ben, undo.clone());
    assert_eq!(by_ben.await.0, StatusCode::FORBIDDEN);
    let (_, undone) = grid.post("/v1/tickets/undo-let-in", host(), undo).await;
    assert_eq!(undone["undone"], true, "{undone}");
    assert_eq!(scan(&hers[0], host()).await.0, StatusCode::OK);
    assert_eq!(
        scan("4006381333931", host()).await.1["code"],
        "unreadable_code"
    );
    // The code as a handheld scanner types it on a computer with an Italian keyboard layout.
    let typed = hers[0].replace('_', "?").replace('-', "'");
    assert_eq!(scan(&typed, host()).await.1["code"], "already_let_in");
    assert_eq!(scan(&hers[1], ben).await.0, StatusCode::FORBIDDEN);

    let second = &order["tickets"][1];
    let pass = json!({"event_id": event, "ticket_id": second["ticket_id"], "seat": second["seat"], "to": ben});
    let (status, passed) = grid.post("/v1/tickets/pass-on", anna, pass).await;
    assert_eq!(status, StatusCode::OK, "{passed}");
    assert_eq!(scan(&hers[1], host()).await.1["code"], "ticket_ended");
    let his = codes(ben).await;
    assert_eq!(scan(&his[0], host()).await.0, StatusCode::OK);

    let returns = json!({"event_id": event, "steps": [{"hours_before": 0, "percent": 80}]});
    let (status, rules) = grid.post("/v1/sales/returns", host(), returns).await;
    assert_eq!(status, StatusCode::OK, "{rules}");
    let back = json!({"event_id": event, "order_id": order["order_id"]});
    let (status, given) = grid.post("/v1/orders/give-back", anna, back).await;
    assert_eq!(
        (status, &given["seats"]),
        (StatusCode::OK, &json!(["A-1-3"])),
        "{given}"
    );
    with_timeout("the money is back", async {
        loop {
            let order = await_order_stage(&grid, anna, "paid").await;
            if order["refunds"][0]["stage"] == "sent" {
                return assert_eq!(order["refunds"][0]["money"]["amount"], "40.00");
            }
        }
    })
    .await;
    hold(&grid, &event, ben, &["A-1-3"]).await;
    grid.stop().await;
}

#[tokio::test]
async fn after_a_declined_payment_another_card_may_be_tried_and_a_cancelled_event_pays_back() {
    let grid = Grid::start().await;
    let provider = provider(&grid).await;
    let event = grid.event(60).await;
    let (anna, ben) = (person(1), person(2));
    let held = hold(&grid, &event, anna, &["A-1-1"]).await;
    let checkout = json!({"event_id": event, "hold_id": held["hold_id"]});
    for _ in 0..2 {
        grid.post("/v1/orders/check-out", anna, checkout.clone())
            .await;
        let order = await_order_stage(&grid, anna, "open").await;
        choose(&grid, &order, "decline").await;
        await_order_stage(&grid, anna, "declined").await;
    }
    let mut leave = checkout;
    leave["seats"] = json!(["A-1-1"]);
    grid.post("/v1/orders/leave-seats", anna, leave).await;

    buy(&grid, &event, ben, &["A-1-1"]).await;
    let cancel = json!({"event_id": event, "reason": "The singer is ill."});
    assert_eq!(
        grid.post("/v1/sales/cancel", anna, cancel.clone()).await.0,
        StatusCode::FORBIDDEN
    );
    grid.post("/v1/sales/cancel", host(), cancel).await;
    with_timeout("his money is back", async {
        while await_order_stage(&grid, ben, "paid").await["refunds"][0]["stage"] != "sent" {}
    })
    .await;
    let book = grid.http.get(format!("{}/book", provider.url)).send().await;
    let book: Value = book.expect("it is there").json().await.expect("JSON");
    let book = book.as_array().expect("a list").iter();
    let refunds = book.flat_map(|payment| payment["refunds"].as_array().expect("a list"));
    let refunds: Vec<_> = refunds.map(|refund| &refund["amount"]).collect();
    assert_eq!(refunds, ["50.00"]);
    let (_, rules) = grid.get(&format!("/v1/sales/rules?event_id={event}")).await;
    assert_eq!(rules["cancelled"]["reason"], "The singer is ill.");
    let holds = format!("/v1/events/{event}/holds");
    let (_, refused) = grid.post(&holds, anna, json!({"seats": ["A-1-2"]})).await;
    assert_eq!(refused["code"], "event_cancelled", "{refused}");
    let all = format!("/v1/sales/orders?event_id={event}");
    let (status, orders) = grid.call(Method::GET, &all, Some(host()), &[], None).await;
    assert_eq!(
        (status, &orders["total"]),
        (StatusCode::OK, &json!(2)),
        "{orders}"
    );
    let (status, _) = grid.call(Method::GET, &all, Some(ben), &[], None).await;
    assert_eq!(status, StatusCode::FORBIDDEN);
    grid.stop().await;
}

#[tokio::test]
async fn an_event_has_the_time_zone_of_its_venue() {
    let grid = Grid::start().await;
    let new = async |venue: &str, zone: Value| {
        let mut body = event_body(60);
        body["venue"] = json!(venue);
        if !zone.is_null() {
            body["time_zone"] = zone;
        }
        grid.post("/v1/events", host(), body).await
    };
    for (venue, given, known) in [
        ("Beacon Theatre, New York", Value::Null, "America/New_York"),
        (
            "Beacon Theatre",
            json!("America/New_York"),
            "America/New_York",
        ),
        (
            "Suntory Hall, Tokyo",
            json!("Europe/Berlin"),
            "Europe/Berlin",
        ),
    ] {
        let (status, made) = new(venue, given).await;
        assert_eq!(status, StatusCode::CREATED, "{made}");
        let path = format!("/v1/events/{}", text(&made["event_id"]));
        let (_, event) = grid.get(&path).await;
        assert_eq!(event["time_zone"], known, "{event}");
        let zone = json!({"event_id": made["event_id"], "time_zone": "Asia/Kolkata"});
        let (_, rules) = grid.post("/v1/sales/time-zone", host(), zone).await;
        assert_eq!(rules["time_zone"], "Asia/Kolkata", "{rules}");
        assert_eq!(grid.get(&path).await.1["time_zone"], "Asia/Kolkata");
    }
    let (status, refused) = new("Hall", json!("Middle/Earth")).await;
    assert_eq!(status, StatusCode::BAD_REQUEST, "{refused}");
    grid.stop().await;
}

#[tokio::test]
async fn a_waiting_room_gets_the_providers_pace_which_only_staff_see() {
    let grid = Grid::start().await;
    let _provider = provider(&grid).await;
    let event = grid.event(60).await;
    let room = format!("/v1/events/{event}/waiting-room");
    grid.post(&room, host(), json!({"rate_per_minute": 240_000}))
        .await;
    let path = format!("/v1/orders/queue?event_id={event}");
    let read = async |by| grid.call(Method::GET, &path, Some(by), &[], None).await;
    with_timeout("a pace", async {
        while read(host()).await.1["pace"]["pages_per_minute"] != 120_000 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    })
    .await;
    assert_eq!(read(person(1)).await.0, StatusCode::NOT_FOUND);
}
