//! Notifications on the page, by email, and by a local push service.

use axum::body::Bytes;
use axum::http::{HeaderMap, StatusCode, Uri};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use credentials::testing::Browser;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::sync::mpsc;

use super::mock_services::{Auth, MockServices, link_in, user_id};
use crate::harness::{Grid, person, text, with_timeout};

/// A mock push service. It rejects the first push as overloaded, and accepts the others.
async fn push_service() -> (String, mpsc::Receiver<(Uri, HeaderMap, Bytes)>) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0")
        .await
        .expect("a port");
    let origin = format!("http://{}", listener.local_addr().expect("bound"));
    let (sender, pushes) = mpsc::channel(16);
    let first = std::sync::Arc::new(std::sync::Once::new());
    let accept_push = move |uri: Uri, headers: HeaderMap, body: Bytes| async move {
        let mut status = StatusCode::CREATED;
        first.call_once(|| status = StatusCode::TOO_MANY_REQUESTS);
        if status.is_success() {
            sender
                .send((uri, headers, body))
                .await
                .expect("somebody reads");
        }
        status
    };
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(accept_push)).into_future());
    (origin, pushes)
}

#[tokio::test]
async fn an_outbid_user_is_notified_on_the_page_by_email_and_by_push_and_can_stop_each() {
    let (origin, mut pushes) = push_service().await;
    let push_origins = vec![origin.clone()];
    let grid =
        Grid::with(|settings| settings.identity.push_services.clone_from(&push_origins)).await;
    let services = MockServices::start(&grid, &push_origins).await;
    let mail = "ann@example.com";
    let ann = services
        .log_in_with(Auth::Anonymous, mail, json!({"language": "ru"}))
        .await;
    let browser = Browser::new();
    let subscription = |endpoint: String| {
        let [p256dh, auth] =
            [browser.p256dh(), browser.auth()].map(|key| URL_SAFE_NO_PAD.encode(key));
        json!({"endpoint": endpoint, "p256dh": p256dh, "auth": auth})
    };
    let elsewhere = services.rejection_code(
        Auth::Login(&ann),
        "set_push",
        subscription(grid.url("/ann")),
    );
    assert_eq!(elsewhere.await, "bad_request");
    services
        .call_ok(
            Auth::Login(&ann),
            "set_push",
            subscription(format!("{origin}/ann")),
        )
        .await;
    let mut page = grid.connect(user_id(&ann)).await;
    page.request(json!({"type": "subscribe", "topic": "own"}))
        .await;

    let auction = grid.open_auction(person(9)).await;
    services
        .call_ok(
            Auth::Login(&ann),
            "follow",
            json!({ "auction_id": auction }),
        )
        .await;
    for (bidder, amount) in [(user_id(&ann), "100.00"), (person(2), "1200.00")] {
        let bids = format!("/v1/auctions/{auction}/bids");
        assert!(
            grid.post(&bids, bidder, json!({ "amount": amount }))
                .await
                .0
                .is_success()
        );
    }
    let notification = page.expect_type("news_came").await["data"]["news"].clone();
    assert_eq!(
        (&notification["kind"], &notification["about"]),
        (&json!("outbid"), &json!(auction))
    );
    assert_eq!(
        services.call_ok(Auth::Login(&ann), "news", json!({})).await,
        json!({"news": [notification]})
    );
    let mailed = services
        .mail(mail, &format!("http://pages.test/auction/{auction}"))
        .await;
    let (uri, headers, encrypted) = with_timeout("a push", pushes.recv()).await.expect("one");
    let (_, login) = grid.get("/v1/login").await;
    let signed = headers["authorization"].to_str().expect("text");
    assert!(
        signed.starts_with("vapid t=") && signed.ends_with(&text(&login["push_key"])),
        "{signed}"
    );
    assert_eq!(
        (uri.path(), &headers["content-encoding"], &headers["ttl"]),
        ("/ann", &"aes128gcm".parse().expect("plain"), &900.into())
    );
    let pushed: Value =
        serde_json::from_slice(&browser.open(&encrypted).expect("hers")).expect("JSON");
    assert_eq!(
        (&pushed["title"], text(&pushed["url"])),
        (&mailed["subject"], format!("/auction/{auction}"))
    );
    assert!(
        text(&pushed["body"]).contains("1\u{a0}200,00 EUR"),
        "{pushed}"
    );

    let unsubscribe = async |stop: String| {
        grid.call(Method::POST, &stop, None, &[], None).await;
        let person = services
            .call_ok(Auth::Login(&ann), "person", json!({}))
            .await;
        (person["muted_push"].clone(), person["muted"].clone())
    };
    assert_eq!(
        unsubscribe(text(&pushed["stop"])).await,
        (json!(["outbid"]), Value::Null)
    );
    let stop = link_in(&mailed, "http://pages.test/stop-mail").expect("a way to stop it");
    assert_eq!(
        unsubscribe(format!("/stop-mail{stop}")).await,
        (json!(["outbid"]), json!(["outbid"]))
    );
}
