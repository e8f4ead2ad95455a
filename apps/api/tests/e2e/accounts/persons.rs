//! The gateway treats a person's user IDs as one, and finds similar accounts.

use reqwest::StatusCode;
use serde_json::{Value, json};
use uuid::Uuid;

use super::mock_services::{Auth, MockServices, code_in, user_id};
use crate::harness::{Grid, in_hours, person};

/// An account, and a second ID that has confirmed its address.
async fn account_with(services: &MockServices<'_>, mail: &str, other: Uuid) -> Value {
    let account = services.log_in(mail).await;
    services
        .call_ok(Auth::UserId(other), "set_person", json!({"mail": mail}))
        .await;
    let code = json!({"code": code_in(&services.mail(mail, "is your code").await)});
    services
        .call_ok(Auth::UserId(other), "confirm_mail", code)
        .await;
    account
}

async fn bid(grid: &Grid, auction: &str, bidder: Uuid, amount: &str) -> StatusCode {
    let path = format!("/v1/auctions/{auction}/bids");
    grid.post(&path, bidder, json!({"amount": amount})).await.0
}

#[tokio::test]
async fn a_merged_id_neither_bids_for_its_host_nor_is_erased_with_a_bid() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let hal = account_with(&services, "hal@example.com", person(1)).await;
    let ann = account_with(&services, "ann@example.com", person(2)).await;
    let auction = grid.open_auction(user_id(&hal)).await;
    assert_eq!(
        bid(&grid, &auction, person(1), "130.00").await,
        StatusCode::FORBIDDEN
    );
    assert!(bid(&grid, &auction, person(2), "130.00").await.is_success());

    let erase = async || {
        services
            .call(Auth::Login(&ann), "forget_person", json!({}))
            .await
    };
    let rejection = erase().await;
    assert_eq!(
        json!([rejection["code"], rejection["data"]["sales"]]),
        json!(["obligations_open", ["A guitar"]])
    );
    assert!(bid(&grid, &auction, person(3), "140.00").await.is_success());
    assert_eq!(
        erase().await["code"],
        "obligations_open",
        "the higher bid can be withdrawn"
    );
    let cancel = format!("/v1/auctions/{auction}/cancel");
    assert!(
        grid.post(&cancel, user_id(&hal), json!({}))
            .await
            .0
            .is_success()
    );
    assert!(erase().await["code"].is_null());
}

#[tokio::test]
async fn accounts_with_one_mailbox_or_the_same_billing_details_are_flagged() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let seller = services.log_in("sam+1@example.com").await;
    let host = async |name, data| services.call_ok(Auth::UserId(person(9)), name, data).await;
    let party = |name: &str| json!({"name": name, "address": "1 Quay"});
    let terms = json!({"title": "Sale", "currency": "EUR", "first_end": in_hours(2), "issuer": party("House")});
    let sale_id = host("create_sale", json!({"terms": terms})).await["sale_id"].take();
    let lot = |label, title, description| {
        json!({
            "label": label, "title": title, "description": description, "start": {"amount": "10.00", "currency": "EUR"}, "seller": seller["user"],
        })
    };
    let lots = [
        lot("1", "Brooch", "Worn with a watch"),
        lot("2", "Pocket watch", "Silver"),
    ];
    host("set_lots", json!({"sale_id": sale_id, "lots": lots})).await;
    host("publish_sale", json!({"sale_id": sale_id})).await;
    assert_eq!(
        host("find_lots", json!({"q": "watch"})).await["lots"][0]["title"],
        "Pocket watch"
    );

    for (mail, name) in [
        ("Sam+2@example.com", "Zoë Lee"),
        ("zoe@example.com", "ZOE  LEE"),
        ("ben@example.com", "Ben"),
    ] {
        let bidder = services.log_in(mail).await;
        let sent = json!({"sale_id": sale_id, "billing": party(name)});
        services
            .call_ok(Auth::Login(&bidder), "register_to_bid", sent)
            .await;
    }
    let listed = host("sale_paddles", json!({"sale_id": sale_id})).await;
    let flags = [0, 1, 2].map(|place| {
        let flag = &listed["paddles"][place]["similar"][0];
        json!([flag["shares"], flag["part"]])
    });
    assert_eq!(
        json!(flags),
        json!([["mailbox", "seller"], ["billing", "bidder"], [null, null]])
    );
}
