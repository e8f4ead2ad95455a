//! Tickets and money for friends.

use serde_json::json;

use super::mock_services::{Auth, MockServices, link_in, poll_until, user_id};
use crate::harness::{Grid, person, text};
use crate::payments::wallets::{await_wallets, euros, fund_wallet};
use crate::ticketing::orders::buy;

#[tokio::test]
async fn a_ticket_goes_to_a_friend_without_an_account_and_its_sender_is_notified() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let event = grid.event(60).await;
    let (anns, bens) = ("ann@example.com", "ben@example.com");
    let ann = services
        .log_in_with(Auth::Anonymous, anns, json!({"name": "Ann Lee"}))
        .await;
    buy(&grid, &event, user_id(&ann), &["A-1-1"]).await;
    let tickets = async |of| {
        services
            .call_ok(Auth::Login(of), "own_tickets", json!({}))
            .await["items"]
            .clone()
    };
    let ticket = json!({"event_id": event, "ticket_id": tickets(&ann).await[0]["ticket_id"]});
    let offer = json!({"ticket": ticket, "mail": bens, "language": "de"});
    assert_eq!(
        services
            .rejection_code(Auth::UserId(person(5)), "offer_gift", offer.clone())
            .await,
        "not_found"
    );
    let gift = services
        .call_ok(Auth::Login(&ann), "offer_gift", offer.clone())
        .await;
    assert_eq!(
        services
            .rejection_code(Auth::Login(&ann), "offer_gift", offer)
            .await,
        "bad_request"
    );
    assert_eq!(
        tickets(&ann).await[0]["seat"],
        "A-1-1",
        "hers until it is accepted"
    );

    let mail = services.mail(bens, "/gift#").await;
    assert!(
        !mail.to_string().contains("Ann") && text(&mail["text"]).starts_with("Guten Tag"),
        "{mail}"
    );
    let link = link_in(&mail, "http://pages.test/gift#").expect("a link");
    assert_eq!(gift["link"], link);
    let seen = services
        .call_ok(Auth::Anonymous, "gift", json!({ "link": link }))
        .await;
    assert_eq!(
        (&seen["from_name"], seen.get("to_mail")),
        (&json!("Ann L."), None)
    );
    let ben = services.log_in(bens).await;
    let (signed, _) = link.rsplit_once('.').expect("signed");
    let guessed = json!({"link": format!("{signed}.{}", person(1).simple())});
    assert_eq!(
        services
            .rejection_code(Auth::Login(&ben), "take_gift", guessed)
            .await,
        "not_found"
    );
    services
        .call_ok(Auth::Login(&ben), "take_gift", json!({ "link": link }))
        .await;
    services.mail(anns, "was accepted").await;
    assert_eq!(
        (tickets(&ann).await, &tickets(&ben).await[0]["seat"]),
        (json!([]), &json!("A-1-1"))
    );
    let late = services.rejection_code(
        Auth::UserId(person(5)),
        "take_gift",
        json!({ "link": link }),
    );
    assert_eq!(late.await, "gift_ended");
    let gifts = services
        .call_ok(Auth::Login(&ann), "gifts", json!({}))
        .await;
    assert_eq!(
        (
            &gifts["gifts"][0]["taken_by"],
            gifts["gifts"][0].get("to_mail")
        ),
        (&ben["user"], None)
    );

    for (request, whom) in [
        (
            json!({"mail": "ANN@example.com"}),
            json!({"is_known": true, "name": "Ann L."}),
        ),
        (
            json!({"mail": "nobody@example.com"}),
            json!({"is_known": false}),
        ),
        (json!({"user": person(77)}), json!({"is_known": false})),
    ] {
        assert_eq!(
            services.call_ok(Auth::Login(&ben), "whom", request).await,
            whom
        );
    }
}

#[tokio::test]
async fn a_money_gift_by_link_goes_to_exactly_one_taker_unless_transfers_are_disabled() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let ann = person(1);
    fund_wallet(&grid, ann, "20.00").await;
    let offer = |amount| json!({"money": euros(amount)});
    let gift = services
        .call_ok(Auth::UserId(ann), "offer_gift", offer("15.00"))
        .await;
    assert_eq!(
        services
            .rejection_code(Auth::UserId(ann), "offer_gift", offer("15.00"))
            .await,
        "insufficient_funds"
    );
    let request = json!({"link": gift["link"], "page": "https://tickets.example/gift"});
    assert!(text(&services.call_ok(Auth::Anonymous, "gift", request).await["qr"]).contains("<svg"));
    let take = (2..10).map(|one| {
        services.call(
            Auth::UserId(person(one)),
            "take_gift",
            json!({"link": gift["link"]}),
        )
    });
    let mut taken = futures_util::future::join_all(take).await;
    taken.retain(|one| one["code"] != "gift_ended");
    assert_eq!(taken.len(), 1, "{taken:?}");
    let lucky = text(&taken[0]["taken_by"]).parse().expect("a number");
    await_wallets(&grid, lucky, |has| {
        has["wallets"][0]["balance"]["available"] == euros("15.00")
    })
    .await;
    poll_until("five are left", async || {
        let has = services
            .call_ok(Auth::UserId(ann), "wallets", json!({}))
            .await;
        (has["wallets"][0]["balance"]["available"] == euros("5.00")
            && has["wallets"][0]["balance"]["held"] == euros("0.00"))
        .then_some(())
    })
    .await;

    let strict = Grid::with(|settings| settings.wallets.transfers = false).await;
    assert_eq!(
        strict.post("/v1/gifts/offer", ann, offer("1.00")).await.1["code"],
        "forbidden"
    );
}
