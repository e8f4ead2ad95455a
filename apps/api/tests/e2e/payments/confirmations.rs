//! The permission to confirm a hold's payment, in mode `token`.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::accounts::identity_provider::{Provider, RSA, bearer, claims};
use crate::harness::{Grid, event_body, person, text};

/// Sends a request as a user with these roles.
async fn send_as(
    grid: &Grid,
    (number, role): (u128, &str),
    path: &str,
    body: Value,
) -> (StatusCode, Value) {
    let token = bearer(&RSA.sign(&claims(person(number), &[role])));
    let headers = [("authorization", token.as_str())];
    grid.call(Method::POST, path, None, &headers, Some(body))
        .await
}

/// Holds seats for user 1, and returns the path that confirms them.
async fn hold(grid: &Grid, hold_seconds: u64) -> String {
    let event = event_body(hold_seconds);
    let (status, made) = send_as(grid, (9, "host"), "/v1/events", event).await;
    assert_eq!(status, StatusCode::CREATED, "{made}");
    let holds = format!("/v1/events/{}/holds", text(&made["event_id"]));
    let seats = json!({"seats": ["A-1-1", "A-1-2"]});
    let (status, held) = send_as(grid, (1, "bidder"), &holds, seats).await;
    assert_eq!(status, StatusCode::CREATED, "{held}");
    format!("{holds}/{}/confirm", text(&held["hold_id"]))
}

fn paid(reference: &str) -> Value {
    json!({"payment_reference": reference})
}

#[tokio::test]
async fn a_buyer_cannot_confirm_their_own_payment() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider.grid(|_| ()).await;
    let confirm = hold(&grid, 60).await;
    let (status, refused) = send_as(&grid, (1, "bidder"), &confirm, paid("anything")).await;
    assert_eq!(status, StatusCode::FORBIDDEN, "{refused}");
    assert_eq!(refused["data"]["reason"], "payment_not_confirmed");
    let (status, _) = send_as(&grid, (9, "manager"), &confirm, paid("anything")).await;
    assert_eq!(status, StatusCode::FORBIDDEN);

    // The shop's server confirms another user's hold. The buyer then gets the same tickets.
    let (status, sold) = send_as(&grid, (5, "cashier"), &confirm, paid("card-1")).await;
    assert_eq!(status, StatusCode::OK, "{sold}");
    assert_eq!(sold["tickets"].as_array().map(Vec::len), Some(2));
    for requester in [(1, "bidder"), (5, "cashier"), (6, "cashier")] {
        let (status, again) = send_as(&grid, requester, &confirm, paid("card-2")).await;
        assert_eq!(status, StatusCode::OK, "{again}");
        assert_eq!(again, sold, "and the first payment");
    }
    let (status, _) = send_as(&grid, (2, "bidder"), &confirm, paid("card-1")).await;
    assert_eq!(status, StatusCode::FORBIDDEN, "another buyer's tickets");
    grid.stop().await;
}

#[tokio::test]
async fn a_buyer_confirms_their_own_payment_if_the_setting_allows_it() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider
        .grid(|identity| identity.buyers_may_confirm = true)
        .await;
    let confirm = hold(&grid, 60).await;
    let (status, sold) = send_as(&grid, (1, "bidder"), &confirm, paid("card-1")).await;
    assert_eq!(status, StatusCode::OK, "{sold}");
    let other = json!({"payment_reference": "card-1", "seats": ["A-2-1"]});
    let (status, refused) = send_as(&grid, (1, "bidder"), &confirm, other).await;
    assert_eq!(status, StatusCode::FORBIDDEN, "{refused}");
    grid.stop().await;
}

#[tokio::test]
async fn a_payment_that_comes_late_buys_the_seats_if_they_are_free() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider.grid(|_| ()).await;
    let confirm = hold(&grid, 1).await;
    let shop = (5, "cashier");
    let with_seats = json!({"payment_reference": "card-1", "seats": ["A-1-1", "A-1-2"]});
    // The hold runs out while the payment is on its way.
    let seats = confirm.split("/holds/").next().expect("an event");
    crate::harness::with_timeout("the hold's end", async {
        loop {
            let (_, shown) = grid.get(&format!("{seats}/seats")).await;
            if shown["sections"][0]["held"] == 0 {
                return;
            }
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
    })
    .await;
    let (status, refused) = send_as(&grid, shop, &confirm, paid("card-1")).await;
    assert_eq!(status, StatusCode::GONE, "{refused}");
    let (status, sold) = send_as(&grid, shop, &confirm, with_seats.clone()).await;
    assert_eq!(status, StatusCode::OK, "{sold}");
    let again = send_as(&grid, shop, &confirm, with_seats).await;
    assert_eq!(again, (StatusCode::OK, sold), "once");
    grid.stop().await;
}
