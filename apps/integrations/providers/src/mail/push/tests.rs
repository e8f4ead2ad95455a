//! Web Push against a mock push service.

use std::sync::Arc;

use axum::Router;
use axum::http::Uri;
use credentials::testing::Browser;

use super::*;

#[tokio::test]
async fn an_endpoint_gets_no_push_during_the_pause_that_it_requests() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await;
    let listener = listener.expect("a free port");
    let origin = format!("http://{}", listener.local_addr().expect("bound"));
    let received = Arc::new(Mutex::new(Vec::new()));
    let log = Arc::clone(&received);
    let answer = move |uri: Uri| {
        log.lock().push(uri.path().to_owned());
        let status = match uri.path() {
            "/busy" => StatusCode::TOO_MANY_REQUESTS,
            "/gone" => StatusCode::GONE,
            _ => StatusCode::CREATED,
        };
        std::future::ready((status, [("retry-after", "600")]))
    };
    tokio::spawn(axum::serve(listener, Router::new().fallback(answer)).into_future());
    let pushes = PushSender::new(PushKey::from_seed(&[1; 32]), vec![origin.clone()]);
    let (pushes, browser) = (pushes.expect("a client"), Browser::new());
    let send = async |path: &str| {
        let to = Subscription {
            endpoint: format!("{origin}{path}"),
            p256dh: URL_SAFE_NO_PAD.encode(browser.p256dh()),
            auth: URL_SAFE_NO_PAD.encode(browser.auth()),
        };
        let contact = "mailto:a@tickets.example";
        pushes
            .send((&to, contact), &PushPayload::default(), true)
            .await
    };
    let first = send("/busy").await;
    assert!(matches!(&first, Attempt::RetryAfter(delay, _) if delay.as_secs() == 600));
    assert!(matches!(send("/busy").await, Attempt::RetryAfter(..)));
    assert_eq!(send("/other").await, Attempt::Done(MailOutcome::Sent));
    assert_eq!(send("/gone").await, Attempt::Done(MailOutcome::Unknown));
    assert_eq!(*received.lock(), ["/busy", "/other", "/gone"]);

    let aged = |is_transient, s| drop_if_stale(first.clone(), is_transient, Duration::from_secs(s));
    assert_eq!(aged(true, 300), first);
    assert_eq!(aged(true, 301), Attempt::Done(MailOutcome::Refused));
    assert_eq!(aged(false, 301), first);
}
