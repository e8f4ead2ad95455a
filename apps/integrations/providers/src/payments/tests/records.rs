//! The listings of a lost period.

use app_rules::Moment;
use app_rules::payments::reconciliation::{ProviderRecord, RecordKind};

use super::*;
use crate::payments::providers::dispatch;

/// Lists all pages, expects one charge and its refund, and returns the requests.
async fn check_listing(name: &str, currency: &str, bodies: &[Value]) -> Vec<ReceivedRequest> {
    let fixture = Fixture::new().await;
    let entry = fixture
        .providers
        .all
        .iter()
        .find(|entry| entry.name == name);
    let provider = &entry.expect("configured").provider;
    let listing = Box::pin(async {
        let (mut records, mut cursor) = (Vec::<ProviderRecord>::new(), None::<String>);
        loop {
            let page = dispatch!(provider, api => Box::pin(api.records((60, 180), cursor.as_deref())).await);
            let page = page.expect("a page");
            records.extend(page.records.expect("it can list"));
            cursor = page.next;
            if cursor.is_none() {
                return records;
            }
        }
    });
    let responses: Vec<_> = bodies.iter().map(|body| (200, body.clone())).collect();
    let (records, requests) = fixture.exchange(&responses, listing).await;
    let charge = ProviderRecord {
        kind: RecordKind::Charge,
        entity: ours().entity,
        payment_id: ours().payment_id,
        reference: format!("{name}:p1"),
        refund_id: None,
        money: Some(money(currency, 12_050)),
        at: Moment::from_millis(60_000),
    };
    let refund = ProviderRecord {
        kind: RecordKind::Refund,
        refund_id: Some(Uuid::from_u128(4)),
        money: Some(money(currency, 5_000)),
        at: Moment::from_millis(120_000),
        ..charge.clone()
    };
    assert_eq!(records, [charge, refund]);
    requests
}

fn with(object: &Value, field: &str, value: Value) -> Value {
    let mut object = object.clone();
    object[field] = value;
    object
}

#[tokio::test]
async fn stripe_lists_only_the_money_that_the_grid_has_moved() {
    let paid = json!({"id": "p1", "status": "complete", "payment_status": "paid", "payment_intent": "pi_1",
        "amount_total": 12_050, "currency": "eur", "created": 60, "metadata": metadata()});
    let sent = json!({"id": "r1", "status": "succeeded", "payment_intent": "pi_1", "amount": 5_000, "created": 120,
        "metadata": {"refund_id": Uuid::from_u128(4)}});
    let bodies = [
        json!({"has_more": true, "data": [with(&paid, "metadata", json!({})), with(&paid, "payment_status", json!("unpaid"))]}),
        json!({"has_more": false, "data": [paid]}),
        json!({"has_more": true, "data": [with(&sent, "metadata", json!({})), with(&sent, "status", json!("failed"))]}),
        json!({"has_more": false, "data": [sent]}),
        json!({"has_more": false, "data": [paid]}),
    ];
    let requests = check_listing("stripe", "EUR", &bodies).await;
    let period = "created%5Bgte%5D=60&created%5Blte%5D=180";
    assert_eq!(
        lines(&requests),
        [
            format!("GET /v1/checkout/sessions?limit=100&status=complete&{period}"),
            format!(
                "GET /v1/checkout/sessions?limit=100&status=complete&{period}&starting_after=p1"
            ),
            format!("GET /v1/refunds?limit=100&{period}"),
            format!("GET /v1/refunds?limit=100&{period}&starting_after=r1"),
            "GET /v1/checkout/sessions?payment_intent=pi_1&limit=1".to_owned(),
        ]
    );
}

#[tokio::test]
async fn yookassa_lists_only_the_money_that_the_grid_has_moved() {
    let paid = json!({"id": "p1", "status": "succeeded", "amount": {"value": "120.50", "currency": "RUB"},
        "created_at": "1970-01-01T00:01:00.000Z", "metadata": metadata()});
    let sent = json!({"id": "r1", "status": "succeeded", "payment_id": "p1", "amount": {"value": "50.00", "currency": "RUB"},
        "created_at": "1970-01-01T00:02:00.000Z", "description": Uuid::from_u128(4)});
    let bodies = [
        json!({"next_cursor": "a", "items": [with(&paid, "metadata", json!({})), with(&paid, "status", json!("pending"))]}),
        json!({"items": [paid]}),
        json!({"next_cursor": "b", "items": [with(&sent, "description", json!("")), with(&sent, "status", json!("canceled"))]}),
        json!({"items": [sent]}),
        paid,
    ];
    let requests = check_listing("yookassa", "RUB", &bodies).await;
    let filter =
        "created_at.gte=1970-01-01T00:01:00Z&created_at.lte=1970-01-01T00:03:00Z&limit=100";
    assert_eq!(
        lines(&requests),
        [
            format!("GET /v3/payments?{filter}"),
            format!("GET /v3/payments?{filter}&cursor=a"),
            format!("GET /v3/refunds?{filter}"),
            format!("GET /v3/refunds?{filter}&cursor=b"),
            "GET /v3/payments/p1".to_owned(),
        ]
    );
}
