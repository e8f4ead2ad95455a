//! YooKassa.

use app_rules::UserId;
use app_rules::payments::payment::Item;

use super::*;

const REFERENCE: &str = "yookassa:p1";

fn list(items: &Value) -> (u16, Value) {
    (200, json!({"type": "list", "items": items}))
}

/// A refund, with the key of the outbox job that ordered it, if any.
fn refund_object(status: &str, job_key: Option<u128>, reason: Option<&str>) -> Value {
    let mut refund = json!({
        "id": "r1", "status": status, "payment_id": "p1", "amount": {"value": "50.00", "currency": "RUB"},
    });
    if let Some(job_key) = job_key {
        let [refund_id, job_key] = [4, job_key].map(Uuid::from_u128);
        refund["description"] = format!("{refund_id} {job_key}").into();
    }
    if let Some(reason) = reason {
        refund["cancellation_details"] = json!({"party": "yoo_money", "reason": reason});
    }
    refund
}

pub(super) fn payment(status: &str, reason: Option<&str>) -> (u16, Value) {
    let mut payment = json!({
        "id": "23d93cac-000f-5000-8000-126628f15141", "status": status, "paid": status == "succeeded",
        "amount": {"value": "120.50", "currency": "RUB"}, "test": true,
        "confirmation": {"type": "redirect", "confirmation_url": "https://yoomoney.ru/checkout/1"},
    });
    if let Some(reason) = reason {
        payment["cancellation_details"] = json!({"party": "yoo_money", "reason": reason});
    }
    (200, payment)
}

#[tokio::test]
async fn yookassa_takes_a_payment() {
    let fixture = Fixture::new().await;
    let (attempt, requests) = fixture
        .attempt(&open("RUB"), &[payment("pending", None)])
        .await;
    let opened = TaskResult::Opened {
        receipt_due: false,
        reference: "yookassa:23d93cac-000f-5000-8000-126628f15141".to_owned(),
        url: "https://yoomoney.ru/checkout/1".to_owned(),
    };
    assert_eq!(attempt, Attempt::Done(opened));
    assert_eq!(lines(&requests), ["POST /v3/payments"]);
    // 4711:sk_test_1
    assert_eq!(requests[0].authorization, "Basic NDcxMTpza190ZXN0XzE=");
    assert!(requests[0].key.len() <= 64, "{}", requests[0].key);
    let sent: Value = serde_json::from_str(&requests[0].body).expect("JSON");
    assert_eq!(
        sent["amount"],
        json!({"value": "120.50", "currency": "RUB"})
    );
    assert_eq!(sent["capture"], true);
    assert_eq!(sent["confirmation"]["type"], "redirect");
    assert_eq!(sent["payment_method_data"], json!({"type": "bank_card"}));
    assert!(sent["receipt"].is_null());

    for (status, reason, expected) in [
        ("pending", None, Attempt::NotYet),
        ("succeeded", None, Attempt::Done(TaskResult::Paid)),
        (
            "canceled",
            Some("expired_on_confirmation"),
            Attempt::Done(TaskResult::Lapsed),
        ),
        (
            "canceled",
            Some("insufficient_funds"),
            Attempt::Done(TaskResult::Declined),
        ),
    ] {
        let reference = "yookassa:23d93cac-000f-5000-8000-126628f15141";
        let responses = [payment(status, reason)];
        let (attempt, _) = fixture.attempt(&watch(reference, 9_000), &responses).await;
        assert_eq!(attempt, expected, "{status}");
    }
}

#[tokio::test]
async fn errors_of_yookassa_are_final_or_tried_again() {
    let fixture = Fixture::new().await;
    let error = |code: &str| json!({"type": "error", "id": "ab5a11cd", "code": code, "description": "Wrong", "parameter": "amount"});
    for (status, code, is_final) in [
        // The request is still being processed.
        (202, "processing", false),
        (400, "invalid_request", true),
        (401, "invalid_credentials", false),
        (403, "forbidden", false),
        (404, "not_found", true),
        (500, "internal_server_error", false),
    ] {
        let (attempt, _) = fixture
            .attempt(&open("RUB"), &[(status, error(code))])
            .await;
        let was_final = attempt == Attempt::Done(TaskResult::Declined);
        assert_eq!(was_final, is_final, "{status}: {attempt:?}");
    }
}

#[tokio::test]
async fn a_page_that_cannot_be_closed_is_left() {
    let fixture = Fixture::new().await;
    let open = payment("pending", None);
    let responses = [open.clone(), open.clone()];
    let (attempt, _) = fixture.attempt(&watch(REFERENCE, 500), &responses).await;
    assert_eq!(attempt, done(TaskResult::Left));
    let (attempt, requests) = fixture.attempt(&close(REFERENCE), &[open]).await;
    assert_eq!(attempt, done(TaskResult::Left));
    assert_eq!(lines(&requests), ["GET /v3/payments/p1"]);
}

#[tokio::test]
async fn yookassa_refunds_once() {
    let fixture = Fixture::new().await;
    let task = refund(REFERENCE, "RUB");
    let made = refund_object("succeeded", Some(2), None);
    let responses = [list(&json!([])), (200, made.clone())];
    let (attempt, requests) = fixture.attempt(&task, &responses).await;
    assert_eq!(attempt, done(TaskResult::Paid));
    assert_eq!(
        lines(&requests),
        [
            "GET /v3/refunds?payment_id=p1&limit=100",
            "POST /v3/refunds"
        ]
    );
    let sent: Value = serde_json::from_str(&requests[1].body).expect("JSON");
    assert_eq!(sent["amount"]["value"], "50.00");
    assert_eq!(sent["description"], made["description"]);
    let (attempt, requests) = fixture
        .attempt(&task, &[list(&json!([made.clone()]))])
        .await;
    assert_eq!((attempt, requests.len()), (done(TaskResult::Paid), 1));

    // The refund exceeds the shop's takings of that day. The same job gets that result, and another job makes a new attempt.
    let none = |job_key| refund_object("canceled", Some(job_key), Some("insufficient_funds"));
    let responses = [list(&json!([])), (200, none(2))];
    let (attempt, _) = fixture.attempt(&task, &responses).await;
    assert_eq!(attempt, done(TaskResult::NoFunds));
    let (attempt, _) = fixture.attempt(&task, &[list(&json!([none(2)]))]).await;
    assert_eq!(attempt, done(TaskResult::NoFunds));
    for (reason, expected) in [
        ("rejected_by_timeout", TaskResult::TryLater),
        ("rejected_by_payee", TaskResult::Declined),
    ] {
        let known = list(&json!([refund_object("canceled", Some(2), Some(reason))]));
        assert_eq!(fixture.attempt(&task, &[known]).await.0, done(expected));
    }
    let responses = [list(&json!([none(9)])), (200, made)];
    let (attempt, _) = fixture.attempt(&task, &responses).await;
    assert_eq!(attempt, done(TaskResult::Paid));
}

#[tokio::test]
async fn refunds_from_the_dashboard_are_found() {
    let fixture = Fixture::new().await;
    let foreign = refund_object("succeeded", None, None);
    let (attempt, _) = fixture
        .attempt(&review(REFERENCE), &[list(&json!([foreign]))])
        .await;
    let Attempt::Done(TaskResult::Reviewed(gone)) = attempt else {
        panic!("{attempt:?}");
    };
    assert_eq!(
        (gone.refunds[0].refund_id, gone.refunds[0].money),
        (None, money("RUB", 5_000))
    );

    let (_, mut known) = payment("succeeded", None);
    known["metadata"] = metadata();
    let webhook = json!({"type": "notification", "event": "refund.succeeded", "object": foreign});
    let call = fixture.providers.affected_payments("yookassa", &webhook);
    let (affected, requests) = fixture.exchange(&[(200, known)], call).await;
    assert_eq!(affected, Some(vec![ours()]));
    assert_eq!(lines(&requests), ["GET /v3/payments/p1"]);
}

fn receipts(payment_mode: &str) -> Option<ReceiptSettings> {
    Some(ReceiptSettings {
        vat_code: 4,
        tax_system_code: Some(2),
        payment_subject: "service".to_owned(),
        payment_mode: payment_mode.to_owned(),
    })
}

#[tokio::test]
async fn receipts_have_the_buyers_address_and_add_up() {
    let fixture = Fixture::with(receipts("full_prepayment"), |_| ()).await;
    let seat = |what: &str, minor| Item {
        what: what.to_owned(),
        money: money("RUB", minor),
    };
    let seats = vec![seat("A-1-1", 10_000), seat("A-1-2", 14_100)];
    let buyer_id = UserId(Uuid::from_u128(7));
    let mut task = open("RUB");
    if let Task::Open { buyer, items, .. } = &mut task {
        *buyer = Some(buyer_id);
        items.clone_from(&seats);
    }
    assert_eq!(
        fixture.providers.addressee(&task, None),
        Some((buyer_id, AddressUse::Receipt))
    );
    let (attempt, _) = fixture.attempt(&task, &[]).await;
    assert_eq!(attempt, done(TaskResult::Declined), "without an address");

    let address = Some("ann@example.com");
    let call =
        fixture
            .providers
            .attempt_for(job_attempt(2), (PaymentDomain::Order, &task), address);
    let (attempt, requests) = fixture.exchange(&[payment("pending", None)], call).await;
    let owes = |attempt| matches!(attempt, Attempt::Done(TaskResult::Opened { receipt_due, .. }) if receipt_due);
    assert!(owes(attempt), "a second one when it takes place");
    let sent: Value = serde_json::from_str(&requests[0].body).expect("JSON");
    let line = |what: &str, value: &str, mode: &str| {
        json!({
            "description": what, "quantity": 1, "amount": {"value": value, "currency": "RUB"},
            "vat_code": 4, "payment_subject": "service", "payment_mode": mode,
        })
    };
    // Half of it is paid by the wallet.
    let lines_of = [
        line("A-1-1", "50.00", "full_prepayment"),
        line("A-1-2", "70.50", "full_prepayment"),
    ];
    let receipt =
        json!({"customer": {"email": "ann@example.com"}, "items": lines_of, "tax_system_code": 2});
    assert_eq!(sent["receipt"], receipt);
    assert!(requests[0].key.len() <= 64, "{}", requests[0].key);

    let second = Task::Receipt {
        payment_id: Uuid::from_u128(3),
        reference: REFERENCE.to_owned(),
        buyer: buyer_id,
        money: money("RUB", 12_050),
        items: seats,
    };
    let call =
        fixture
            .providers
            .attempt_for(job_attempt(5), (PaymentDomain::Order, &second), address);
    let taken = (200, json!({"id": "rt-1", "status": "pending"}));
    let (attempt, requests) = fixture.exchange(&[taken], call).await;
    assert_eq!(
        (attempt, lines(&requests)),
        (done(TaskResult::Paid), vec!["POST /v3/receipts"])
    );
    let sent: Value = serde_json::from_str(&requests[0].body).expect("JSON");
    assert_eq!(sent["items"][1], line("A-1-2", "70.50", "full_payment"));
    let settled = json!([{"type": "prepayment", "amount": {"value": "120.50", "currency": "RUB"}}]);
    assert_eq!(sent["settlements"], settled);

    for settings in [None, receipts("full_payment")] {
        let fixture = Fixture::with(settings, |_| ()).await;
        let (attempt, requests) = fixture.attempt(&second, &[]).await;
        assert_eq!(
            (attempt, requests.len()),
            (done(TaskResult::Paid), 0),
            "none is due"
        );
    }
}
