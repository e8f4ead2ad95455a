//! Requests that the clients of a release send about its stored data.

use std::collections::BTreeMap;

use reqwest::Method;
use serde_json::{Value, json};
use uuid::Uuid;

use super::{Release, Row, has_all};
use crate::support::{Client, Grid, person, text, wait_for};

/// Uses stored data that no response shows: a password, a bidder's secret maximum and a price code. One set of inputs is
/// stored in snapshots, the other in the log.
pub(super) async fn secrets_still_work(grid: &Grid, release: &Release) {
    let euros = |amount: &str| json!({"amount": amount, "currency": "EUR"});
    for inputs in release.document::<Vec<Value>>("secrets.json") {
        let login = json!({"who": inputs["login"], "password": inputs["password"]});
        let account = grid.post("/v1/accounts/login", person(5), login).await;
        assert_eq!(account["user"], inputs["user"], "{account}");

        if !release.skips(text(&inputs["sale_id"])) {
            let rival = text(&inputs["rival"]).parse().expect("an id");
            let bid = json!({"sale_id": inputs["sale_id"], "lot": 1, "amount": euros("500.00")});
            let lot = grid.post("/v1/saleroom/bid", rival, bid).await["now"].take();
            let defended = (&json!(1), &euros("510.00"));
            assert_eq!((&lot["leader"], &lot["price"]), defended, "{lot}");
        }

        let holds = format!("/v1/events/{}/holds", text(&inputs["event_id"]));
        let request = json!({"seats": ["Stalls-C-19"], "code": "FRIEND"});
        let hold = grid.post(&holds, person(6), request).await;
        assert_eq!(hold["total"], euros("18.00"), "{hold}");
    }
}

/// Uses more state that no response shows, such as a unit's timer, an order's earlier terms and a recovery code.
pub(super) async fn stored_calls_get_their_responses(grid: &Grid, release: &Release) {
    for call in release.document::<Vec<Value>>("calls.json") {
        if release.skips(&call.to_string()) {
            continue;
        }
        let user = text(&call["user"]).parse().expect("an id");
        let (path, body) = (text(&call["path"]), call["body"].clone());
        let (_, response) = grid.call(0, Method::POST, path, user, body).await;
        assert!(has_all(&response, &call["response"]), "{call}: {response}");
    }
}

/// A place from before the upgrade leads to a pass, and that to seats.
pub(super) async fn waiting_buyers_get_their_turn(grid: &Grid, release: &Release) {
    let rooms: BTreeMap<String, Uuid> = release.document("rooms.json");
    for (event, user) in rooms {
        grid.run(&["waitingroom", "resume", &event]).done();
        let pass = wait_for("the waiting buyer is admitted", async || {
            let place = grid.get(&format!("/v1/events/{event}/queue"), user).await;
            place.get("pass").cloned()
        })
        .await;
        let request = json!({"quantity": 2, "pass": pass});
        let held = grid
            .post(&format!("/v1/events/{event}/holds"), user, request)
            .await;
        assert_eq!(held["seats"].as_array().map(Vec::len), Some(2), "{held}");
    }
}

/// The grid stores only a digest of each token, so only a request shows that an operator still has the same rights.
pub(super) async fn operators_keep_their_rights(grid: &Grid, release: &Release) {
    let operators: BTreeMap<String, Value> = release.document("operators.json");
    for (token, stored) in operators {
        let request = http_client::plain()
            .get(format!("{}/admin/v1/operator", grid.gateway(0)))
            .bearer_auth(token)
            .send();
        let response = request.await.expect("a response");
        let response = response.text().await.expect("a body");
        let response: Value = serde_json::from_str(&response).expect("JSON");
        assert!(has_all(&response, &stored), "{stored} became {response}");
    }
}

fn has_fields(value: &Value, fields: &[&str]) {
    for field in fields {
        assert!(value.get(field).is_some(), "no {field}: {value}");
    }
}

/// A bidder's session in a scheduled auction, as the first release documented it.
async fn bid_in_stored_auction(grid: &Grid, row: &Row) {
    let id = &row["auction_id"];
    let host: Uuid = row["host"].parse().expect("an id");
    let started = grid
        .post(&format!("/v1/auctions/{id}/start"), host, json!({}))
        .await;
    assert_eq!(started["status"], "open", "{started}");
    let mut client: Client = grid.connect(1, person(1)).await;
    client
        .send(&json!({"type": "subscribe", "id": 1, "auction_id": id}))
        .await;
    let snapshot = client.next_of_type("snapshot").await;
    has_fields(
        &snapshot,
        &["id", "auction_id", "cursor", "timestamp", "epoch"],
    );
    has_fields(
        &snapshot["data"],
        &[
            "auction_id",
            "item_id",
            "host_id",
            "title",
            "category",
            "currency",
            "status",
            "starting_price",
            "current_price",
            "minimum_next",
            "increments",
            "bids",
            "leader",
            "reserve_met",
            "start_time",
            "end_time",
            "extensions",
            "soft_close",
            "withdrawal",
            "outcome",
        ],
    );
    let bid = |id: u32, amount: &str| json!({"type": "place_bid", "id": id, "auction_id": row["auction_id"], "amount": amount, "key": format!("k{id}")});
    client.send(&bid(3, "150.00")).await;
    let reply = client.next_of_type("reply").await;
    assert_eq!(
        (&reply["id"], &reply["data"]["rank"]),
        (&json!(3), &json!(1))
    );
    has_fields(
        &reply["data"],
        &["bid_id", "amount", "minimum_next", "end_time"],
    );
    drop(client);

    let mut client = grid.connect(2, person(2)).await;
    client.send(&bid(4, "150.00")).await;
    let refused = client.next_of_type("error").await;
    assert_eq!(refused["code"], "bid_too_low", "{refused}");
    has_fields(&refused["detail"], &["minimum"]);
    let resume = json!({
        "type": "subscribe", "id": 5, "auction_id": id, "from": snapshot["cursor"], "epoch": snapshot["epoch"],
    });
    client.send(&resume).await;
    let resumed = client.next_of_type("resumed").await;
    assert_eq!(resumed["data"]["mode"], "replayed", "{resumed}");
    let placed = client.next_of_type("bid_placed").await;
    has_fields(&placed, &["auction_id", "cursor", "timestamp"]);
    has_fields(
        &placed["data"],
        &[
            "bid_id",
            "user_id",
            "amount",
            "current_price",
            "minimum_next",
            "bids",
            "reserve_met",
        ],
    );
    assert_eq!(
        placed["data"]["amount"],
        json!({"amount": "150.00", "currency": "EUR"})
    );
}

/// A buyer's session at an event that is on sale. `sold` is a sold seat of that event.
async fn buy_at_stored_event(grid: &Grid, sold: &Row) {
    let event = &sold["event_id"];
    let holds = format!("/v1/events/{event}/holds");
    let (status, taken) = grid
        .call(
            0,
            Method::POST,
            &holds,
            person(3),
            json!({"seats": [sold["label"]]}),
        )
        .await;
    assert_eq!(
        (status, &taken["code"]),
        (409, &json!("seat_taken")),
        "{taken}"
    );
    assert_eq!(taken["data"]["seats"], json!([sold["label"]]), "{taken}");
    let seat_request = json!({"section": sold["section"], "quantity": 2, "best_available": true});
    let held = grid.post(&holds, person(3), seat_request).await;
    has_fields(&held, &["hold_id", "seats", "total", "expires_at"]);
    let confirm = format!("{holds}/{}/confirm", text(&held["hold_id"]));
    let bought = grid
        .post(&confirm, person(3), json!({"payment_reference": "later"}))
        .await;
    let tickets = bought["tickets"].as_array().expect("tickets");
    assert_eq!(tickets.len(), 2);
    has_fields(&tickets[0], &["ticket_id", "seat", "price", "code"]);
    let mine = grid.get("/v1/me/tickets", person(3)).await;
    assert_eq!(mine["items"].as_array().map(Vec::len), Some(2), "{mine}");
    let held = grid.post(&holds, person(4), json!({"quantity": 3})).await;
    let path = format!("{holds}/{}", text(&held["hold_id"]));
    let released = grid
        .call(0, Method::DELETE, &path, person(4), json!({}))
        .await;
    assert_eq!(released, (200, json!({"released": 3})));
}

/// Bids and buys as the clients of the release do. Returns the ids of the auction and the event that this changes.
pub(super) async fn clients_keep_working(grid: &Grid, release: &Release) -> [String; 2] {
    let auctions = release.compared_rows("auctions", "auction_id");
    let scheduled = auctions.iter().find(|row| row["status"] == "scheduled");
    let scheduled = scheduled.expect("a scheduled auction");
    bid_in_stored_auction(grid, scheduled).await;

    let mut sold = release.compared_rows("seats", "event_id");
    sold.retain(|row| row["state"] == "sold");
    let sold_of = |event: &str| sold.iter().filter(|row| row["event_id"] == event).count();
    let seat = sold.iter().max_by_key(|row| sold_of(&row["event_id"]));
    let seat = seat.expect("a sold seat");
    buy_at_stored_event(grid, seat).await;
    [scheduled["auction_id"].clone(), seat["event_id"].clone()]
}
