//! Payment providers' webhooks and price queries.

use std::pin::Pin;
use std::sync::Arc;

use app_api::{AffectedPayments, GatewayExt, PaymentSetup, ProviderQueries};
use app_rules::Money;
use reqwest::StatusCode;
use serde_json::{Value, json};

use crate::harness::{Grid, event_body, person};
use crate::ticketing::orders::hold;

/// A provider that is unreachable, and charges whole euros only.
#[derive(Debug)]
struct Strict;

impl ProviderQueries for Strict {
    fn concerned<'a>(
        &'a self,
        provider: &'a str,
        webhook: &'a Value,
    ) -> Pin<Box<dyn Future<Output = Option<AffectedPayments>> + Send + 'a>> {
        let is_known = provider == "plain" && webhook["object"] == "a payment of another grid";
        let found = is_known.then(|| vec![(person(1), person(2))]);
        Box::pin(std::future::ready(found))
    }

    fn can_charge(&self, money: Money) -> Result<(), String> {
        match money.minor % 100 {
            0 => Ok(()),
            _ => Err("choose whole euros".to_owned()),
        }
    }
}

#[tokio::test]
async fn a_webhook_that_cannot_be_processed_must_be_redelivered() {
    let grid = Grid::start().await;
    let gateway = grid.gateway.as_ref().expect("it runs");
    gateway.set_payments(PaymentSetup {
        providers: Some(Arc::new(Strict)),
        needs_mail: true,
        ..PaymentSetup::default()
    });
    let (_, login) = grid.get("/v1/login").await;
    assert_eq!(
        (&login["pays_here"], &login["needs_mail"]),
        (&json!(true), &json!(true))
    );
    let deliver = |webhook: Value| grid.post("/v1/payment-news/plain", person(1), webhook);
    let (status, refused) = deliver(json!({"object": "a refund"})).await;
    assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE, "{refused}");
    let (status, _) = deliver(json!({"object": "a payment of another grid"})).await;
    assert_eq!(status, StatusCode::OK, "and nothing comes of it");

    let mut event = event_body(60);
    event["sections"][1]["price"] = "20.50".into();
    let (status, refused) = grid.post("/v1/events", person(99), event).await;
    assert_eq!(status, StatusCode::BAD_REQUEST);
    assert_eq!(refused["detail"], "price: choose whole euros");

    // The wallet's part leaves 69.50 of two holds for the provider.
    let event = grid.event(60).await;
    let first = hold(&grid, &event, person(1), &["A-1-1"]).await;
    let second = hold(&grid, &event, person(1), &["B-1-a"]).await;
    let mut checkout = json!({"event_id": event, "hold_id": first["hold_id"], "with": [second["hold_id"]],
        "from_wallet": {"amount": "0.50", "currency": "EUR"}});
    let check_out = |body: &Value| grid.post("/v1/orders/check-out", person(1), body.clone());
    let (_, refused) = check_out(&checkout).await;
    assert_eq!(refused["code"], "amount_too_small", "{refused}");
    assert!(refused.to_string().contains("69.50"), "{refused}");
    checkout["from_wallet"] = Value::Null;
    let (status, order) = check_out(&checkout).await;
    assert_eq!(status, StatusCode::OK, "the seats stayed on hold: {order}");
    grid.stop().await;
}
