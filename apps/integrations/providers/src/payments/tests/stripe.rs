//! Stripe.

use app_rules::payments::payment::{
    DisputeState, ProviderDispute, ProviderRefund, ProviderRefundState, Reversals,
};

use super::*;
use crate::payments::providers::{PaymentStatus, Provider};

const REFERENCE: &str = "stripe:cs_test_a1";

pub(super) fn session(status: &str, payment_status: &str) -> (u16, Value) {
    let session = json!({
        "id": "cs_test_a1", "object": "checkout.session", "status": status, "payment_status": payment_status,
        "payment_intent": "pi_1", "url": "https://checkout.stripe.com/c/pay/cs_test_a1", "livemode": false,
    });
    (200, session)
}

pub(super) fn stripe_error(kind: &str, code: &str) -> Value {
    json!({"error": {"type": kind, "code": code, "message": "No such thing", "doc_url": "https://stripe.com/docs"}})
}

fn list(data: &Value) -> (u16, Value) {
    let list = json!({"object": "list", "data": data, "has_more": false});
    (200, list)
}

pub(super) fn intent(status: &str) -> (u16, Value) {
    (
        200,
        json!({"id": "pi_1", "object": "payment_intent", "status": status}),
    )
}

/// A refund, with the key of the outbox job that ordered it, if any.
fn refund_object(id: &str, status: &str, job_key: Option<u128>) -> Value {
    let metadata = job_key.map_or(
        json!({}),
        |job_key| json!({"refund_id": Uuid::from_u128(4), "errand": Uuid::from_u128(job_key)}),
    );
    json!({
        "id": id, "object": "refund", "amount": 5_000, "currency": "eur", "payment_intent": "pi_1",
        "status": status, "metadata": metadata,
    })
}

#[tokio::test]
async fn stripe_opens_a_session_for_the_ordered_items() {
    let fixture = Fixture::new().await;
    let (attempt, requests) = fixture
        .attempt(&open("EUR"), &[session("open", "unpaid")])
        .await;
    let opened = TaskResult::Opened {
        receipt_due: false,
        reference: "stripe:cs_test_a1".to_owned(),
        url: "https://checkout.stripe.com/c/pay/cs_test_a1".to_owned(),
    };
    assert_eq!(attempt, Attempt::Done(opened));
    assert_eq!(lines(&requests), ["POST /v1/checkout/sessions"]);
    assert_eq!(requests[0].authorization, "Bearer sk_test_1");
    let sent: Vec<(String, String)> = form_urlencoded::parse(requests[0].body.as_bytes())
        .into_owned()
        .collect();
    let field = |name: &str| {
        let found = sent.iter().find(|(field, _)| field == name);
        found.map(|(_, value)| value.as_str())
    };
    assert_eq!(field("mode"), Some("payment"));
    assert_eq!(
        field("line_items[0][price_data][unit_amount]"),
        Some("12050")
    );
    assert_eq!(field("line_items[0][price_data][currency]"), Some("eur"));
    assert_eq!(
        field("line_items[0][price_data][product_data][name]"),
        Some("Jazz & more")
    );
    assert_eq!(
        field("success_url"),
        Some("https://tickets.example/orders?from=a&to=b")
    );
    assert_eq!(
        field("metadata[payment_id]"),
        Some(Uuid::from_u128(3).to_string().as_str())
    );
    let payment_id = Uuid::from_u128(3).to_string();
    assert_eq!(
        field("payment_intent_data[metadata][payment_id]"),
        Some(payment_id.as_str()),
        "later webhooks are about the payment intent, so it needs the metadata"
    );
    let ways = sent
        .iter()
        .filter(|(name, _)| name == "payment_method_types[]");
    let ways: Vec<_> = ways.map(|(_, way)| way.as_str()).collect();
    assert_eq!(ways, ["card", "ideal"]);
    assert_eq!(field("expires_at"), None, "it may be paid all day");

    // A retry must be identical, or Stripe rejects it.
    let now_ms = jiff::Timestamp::now().as_millisecond().unsigned_abs();
    let until = Timestamp::from_millis(now_ms + 600_000);
    let timely = open_until("EUR", Some(until));
    let (_, requests) = fixture.attempt(&timely, &[(500, json!({}))]).await;
    let at_s = until.as_millis() / 1_000 + 31 * 60;
    assert!(
        requests[0].body.ends_with(&format!("expires_at={at_s}")),
        "{}",
        requests[0].body
    );
}

#[tokio::test]
async fn any_payment_method_is_allowed_if_the_seats_can_wait() {
    let fixture = Fixture::new().await;
    let mut task = open("EUR");
    if let Task::Open { may_take_days, .. } = &mut task {
        *may_take_days = true;
    }
    let (_, requests) = fixture.attempt(&task, &[session("open", "unpaid")]).await;
    assert!(
        !requests[0].body.contains("payment_method_types"),
        "{}",
        requests[0].body
    );
}

#[tokio::test]
async fn each_status_of_a_stripe_session_is_mapped() {
    let fixture = Fixture::new().await;
    for (status, payment_status, expected) in [
        ("open", "unpaid", Attempt::NotYet),
        ("complete", "paid", done(TaskResult::Paid)),
        ("expired", "unpaid", done(TaskResult::Lapsed)),
    ] {
        let responses = [session(status, payment_status)];
        let (attempt, requests) = fixture.attempt(&watch(REFERENCE, 9_000), &responses).await;
        assert_eq!(attempt, expected, "{status} {payment_status}");
        assert_eq!(lines(&requests), ["GET /v1/checkout/sessions/cs_test_a1"]);
    }
    // The page is overdue, so the grid closes it. The user may pay at that moment.
    let not_open = (
        400,
        stripe_error("invalid_request_error", "resource_missing"),
    );
    let responses = [not_open, session("complete", "paid")];
    let (attempt, requests) = fixture.attempt(&watch(REFERENCE, 500), &responses).await;
    assert_eq!(attempt, done(TaskResult::Paid));
    assert_eq!(
        requests[0].line,
        "POST /v1/checkout/sessions/cs_test_a1/expire"
    );

    let responses = [session("expired", "unpaid")];
    let (attempt, _) = fixture.attempt(&watch(REFERENCE, 500), &responses).await;
    assert_eq!(attempt, done(TaskResult::Lapsed), "one request is enough");
    let (attempt, first) = fixture.attempt(&close(REFERENCE), &responses).await;
    assert_eq!(attempt, done(TaskResult::Lapsed));
    let (_, again) = fixture
        .attempt(&close(REFERENCE), &[(500, json!({}))])
        .await;
    assert_ne!(
        first[0].key, again[0].key,
        "a stored error is repeated for a day"
    );
}

#[tokio::test]
async fn a_delayed_bank_payment_is_reported_once() {
    let fixture = Fixture::new().await;
    let complete = session("complete", "unpaid");
    let promised = |until| {
        let mut task = watch(REFERENCE, until);
        if let Task::Watch { is_promised, .. } = &mut task {
            *is_promised = true;
        }
        task
    };
    for (task, status, expected) in [
        (
            watch(REFERENCE, 9_000),
            "processing",
            done(TaskResult::Promised),
        ),
        (promised(9_000), "processing", Attempt::NotYet),
        (promised(500), "processing", done(TaskResult::Left)),
        (
            promised(9_000),
            "requires_payment_method",
            done(TaskResult::Declined),
        ),
        (promised(9_000), "succeeded", done(TaskResult::Paid)),
        // The `Watch` job reports that.
        (look(REFERENCE), "processing", done(TaskResult::NotYet)),
    ] {
        let responses = [complete.clone(), intent(status)];
        let (attempt, requests) = fixture.attempt(&task, &responses).await;
        assert_eq!(attempt, expected, "{task:?} {status}");
        assert_eq!(requests[1].line, "GET /v1/payment_intents/pi_1");
    }
    let responses = [(400, json!({})), complete, intent("processing")];
    let (overdue, _) = fixture.attempt(&watch(REFERENCE, 500), &responses).await;
    assert_eq!(overdue, done(TaskResult::Promised));
}

#[tokio::test]
async fn errors_of_stripe_are_final_or_tried_again() {
    let fixture = Fixture::new().await;
    for (status, kind, code, is_final) in [
        (
            400,
            "invalid_request_error",
            "parameter_invalid_integer",
            true,
        ),
        // An earlier attempt had different parameters.
        (400, "idempotency_error", "", false),
        (401, "invalid_request_error", "", false),
        (402, "card_error", "card_declined", true),
        (403, "invalid_request_error", "", false),
        (404, "invalid_request_error", "resource_missing", true),
        (409, "idempotency_error", "idempotency_key_in_use", false),
        (424, "api_error", "", false),
        (500, "api_error", "", false),
        (503, "api_error", "", false),
    ] {
        let responses = [(status, stripe_error(kind, code))];
        let (attempt, _) = fixture.attempt(&open("EUR"), &responses).await;
        match attempt {
            Attempt::Done(TaskResult::Declined) => assert!(is_final, "{status}"),
            Attempt::Failed(why) => assert!(!is_final && why.contains("No such thing"), "{why}"),
            other => panic!("{status}: {other:?}"),
        }
    }
    let (_, first) = fixture
        .attempt_again(&open("EUR"), 2, &[(500, json!({}))])
        .await;
    let (_, later) = fixture
        .attempt_again(&open("EUR"), 3, &[(500, json!({}))])
        .await;
    assert_ne!(
        first[0].key, later[0].key,
        "Stripe repeats an error for as long as it knows the key"
    );
}

#[tokio::test]
async fn a_request_that_stripe_rate_limits_is_retried_and_is_no_failure() {
    let fixture = Fixture::new().await;
    let busy = (429, stripe_error("invalid_request_error", "rate_limit"));
    let responses = [busy.clone(), busy.clone(), session("complete", "paid")];
    let (attempt, requests) = fixture.attempt(&look(REFERENCE), &responses).await;
    assert_eq!((attempt, requests.len()), (done(TaskResult::Paid), 3));
    let responses = vec![busy; 5];
    let (attempt, _) = fixture.attempt(&open("EUR"), &responses).await;
    assert_eq!(attempt, Attempt::Busy);
}

#[tokio::test]
async fn stripe_refunds_once() {
    let fixture = Fixture::new().await;
    let task = refund(REFERENCE, "EUR");
    let paid = session("complete", "paid");
    let others = list(&json!([refund_object("re_0", "succeeded", None)]));
    let made = (200, refund_object("re_1", "pending", Some(2)));
    let (attempt, requests) = fixture.attempt(&task, &[paid.clone(), others, made]).await;
    assert_eq!(attempt, done(TaskResult::WithBank));
    assert_eq!(
        requests[1].line,
        "GET /v1/refunds?limit=100&payment_intent=pi_1"
    );
    assert!(
        requests[2].body.contains("payment_intent=pi_1&amount=5000"),
        "{}",
        requests[2].body
    );
    for (status, job_key, expected) in [
        // An earlier attempt succeeded, and its response was lost.
        ("succeeded", 2, TaskResult::Paid),
        ("failed", 2, TaskResult::Declined),
        ("succeeded", 9, TaskResult::Paid),
        ("pending", 9, TaskResult::WithBank),
    ] {
        let known = list(&json!([refund_object("re_1", status, Some(job_key))]));
        let (attempt, _) = fixture.attempt(&task, &[paid.clone(), known]).await;
        assert_eq!(attempt, done(expected), "{status} of {job_key}");
    }
    for (reason, expected) in [
        ("declined", TaskResult::TryLater),
        ("expired_or_canceled_card", TaskResult::Declined),
    ] {
        let mut failed = refund_object("re_1", "failed", Some(2));
        failed["failure_reason"] = reason.into();
        let (attempt, _) = fixture
            .attempt(&task, &[paid.clone(), list(&json!([failed]))])
            .await;
        assert_eq!(attempt, done(expected), "{reason}");
    }
    // Staff send it again after it has failed.
    let known = list(&json!([refund_object("re_1", "failed", Some(9))]));
    let made = (200, refund_object("re_2", "succeeded", Some(2)));
    let (attempt, requests) = fixture.attempt(&task, &[paid.clone(), known, made]).await;
    assert_eq!((attempt, requests.len()), (done(TaskResult::Paid), 3));
    for (code, expected) in [
        ("charge_already_refunded", TaskResult::Declined),
        ("insufficient_funds", TaskResult::NoFunds),
    ] {
        let refused = (400, stripe_error("invalid_request_error", code));
        let responses = [paid.clone(), list(&json!([])), refused];
        let (attempt, _) = fixture.attempt(&task, &responses).await;
        assert_eq!(attempt, done(expected), "{code}");
    }
}

#[tokio::test]
async fn a_refund_in_dinars_is_rounded_up() {
    let fixture = Fixture::new().await;
    let mut task = refund(REFERENCE, "KWD");
    if let Task::Refund { money, .. } = &mut task {
        money.minor = 2_625;
    }
    let (_, mut paid) = session("complete", "paid");
    paid["amount_total"] = 5_250.into();
    let made = (200, refund_object("re_1", "succeeded", Some(2)));
    let responses = [(200, paid), list(&json!([])), made];
    let (attempt, requests) = fixture.attempt(&task, &responses).await;
    assert_eq!(attempt, done(TaskResult::Paid));
    assert!(
        requests[2].body.contains("&amount=2630&"),
        "{}",
        requests[2].body
    );
    let too_fine = fixture.providers.can_charge(money("KWD", 5_255));
    assert!(too_fine.is_err_and(|why| why.contains("5.250 KWD")));
    // No configured provider takes this currency.
    assert_eq!(fixture.providers.can_charge(money("JPY", 1)), Ok(()));
}

#[tokio::test]
async fn a_review_reports_refunds_from_any_source() {
    let fixture = Fixture::new().await;
    let (_, mut paid) = session("complete", "paid");
    paid["currency"] = "eur".into();
    let refunds = list(&json!([
        refund_object("re_3", "succeeded", None),
        refund_object("re_2", "pending", Some(9)),
        refund_object("re_1", "failed", Some(8)),
    ]));
    let dispute = json!({"id": "dp_1", "amount": 12_050, "status": "warning_needs_response", "payment_intent": "pi_1"});
    let responses = [
        (200, paid.clone()),
        refunds.clone(),
        list(&json!([dispute])),
    ];
    let (attempt, requests) = fixture.attempt(&review(REFERENCE), &responses).await;
    let refund = |reference: &str, refund_id, state| ProviderRefund {
        reference: reference.to_owned(),
        refund_id,
        money: money("EUR", 5_000),
        state,
    };
    let own = Some(Uuid::from_u128(4));
    let gone = Reversals {
        refunds: vec![
            refund("re_3", None, ProviderRefundState::Sent),
            refund("re_2", own, ProviderRefundState::WithBank),
        ],
        disputes: vec![ProviderDispute {
            reference: "dp_1".to_owned(),
            money: money("EUR", 12_050),
            state: DisputeState::Open,
        }],
    };
    assert_eq!(attempt, done(TaskResult::Reviewed(gone)));
    assert_eq!(
        requests[2].line,
        "GET /v1/disputes?limit=100&payment_intent=pi_1"
    );
    let responses = [(200, paid.clone()), refunds];
    let (attempt, _) = fixture.attempt(&follow(REFERENCE), &responses).await;
    assert_eq!(attempt, Attempt::NotYet);
    let failed = list(&json!([refund_object("re_2", "failed", Some(9))]));
    let (attempt, _) = fixture
        .attempt(&follow(REFERENCE), &[(200, paid), failed])
        .await;
    assert_eq!(attempt, done(TaskResult::Declined));
}

#[tokio::test]
async fn the_owner_of_a_webhook_without_metadata_is_looked_up_once() {
    let fixture = Fixture::new().await;
    let (_, mut known) = session("complete", "paid");
    known["metadata"] = metadata();
    let webhook = |kind: &str, payment: &str| {
        let object = json!({"object": "charge", "payment_intent": payment, "metadata": {}});
        json!({"id": "evt_1", "type": kind, "data": {"object": object}})
    };
    let affected = async |webhook: Value, responses: &[(u16, Value)]| {
        let call = fixture.providers.affected_payments("stripe", &webhook);
        let (affected, requests) = fixture.exchange(responses, call).await;
        (affected, requests.len())
    };
    // In the wrong order: it is lost before it is opened.
    let closed = webhook("charge.dispute.closed", "pi_1");
    let found = affected(closed, &[list(&json!([known]))]).await;
    assert_eq!(found, (Some(vec![ours()]), 1));
    let created = webhook("charge.dispute.created", "pi_1");
    assert_eq!(affected(created, &[]).await, (Some(vec![ours()]), 0));
    // A refund that the grid ordered itself is not reported.
    let own = list(&json!([refund_object("re_1", "succeeded", Some(2))]));
    let refunded = webhook("charge.refunded", "pi_1");
    assert_eq!(
        affected(refunded.clone(), &[own]).await,
        (Some(Vec::new()), 1)
    );
    let foreign = list(&json!([refund_object("re_1", "succeeded", None)]));
    let found = affected(refunded, &[foreign]).await;
    assert_eq!(found, (Some(vec![ours()]), 1));
    // Another operator's payment in the same account.
    let other = webhook("charge.dispute.created", "pi_2");
    let found = affected(other.clone(), &[list(&json!([]))]).await;
    assert_eq!(found, (Some(Vec::new()), 1));
    assert_eq!(affected(other, &[]).await, (Some(Vec::new()), 0));
    // After a failed lookup, Stripe must resend the webhook.
    let away = webhook("charge.dispute.created", "pi_3");
    assert_eq!(affected(away, &[(500, json!({}))]).await, (None, 1));
}

#[tokio::test]
async fn lists_are_read_page_by_page() {
    let fixture = Fixture::new().await;
    let Some((known, _)) = fixture.providers.by_reference(REFERENCE) else {
        panic!("it is configured");
    };
    let Provider::Stripe(stripe) = &known.provider else {
        panic!("another provider");
    };
    let (_, mut first) = list(&json!([
        refund_object("re_4", "succeeded", Some(2)),
        refund_object("re_3", "failed", Some(2)),
    ]));
    first["has_more"] = true.into();
    let second = list(&json!([refund_object("re_2", "succeeded", None)]));
    let dispute =
        json!({"id": "dp_1", "amount": 5_000, "status": "lost", "payment_intent": "pi_2"});
    let responses = [(200, first), second, list(&json!([dispute]))];
    let (changes, requests) = fixture.exchange(&responses, stripe.changes(77)).await;
    let changes = changes.expect("read");
    let changes: Vec<_> = changes.iter().map(|change| change.id.as_str()).collect();
    assert_eq!(changes, ["re_3 failed", "re_2 succeeded", "dp_1 lost"]);
    assert_eq!(
        lines(&requests),
        [
            "GET /v1/refunds?limit=100&created%5Bgte%5D=77",
            "GET /v1/refunds?limit=100&created%5Bgte%5D=77&starting_after=re_3",
            "GET /v1/disputes?limit=100&created%5Bgte%5D=77",
        ]
    );
    let sessions = list(&json!([
        session("complete", "paid").1,
        session("complete", "odd").1
    ]));
    let (statuses, requests) = fixture
        .exchange(&[sessions], stripe.list_statuses((77, None)))
        .await;
    assert_eq!(
        statuses.map(|page| page.statuses),
        Ok(vec![("cs_test_a1".to_owned(), PaymentStatus::Paid)])
    );
    assert_eq!(
        lines(&requests),
        ["GET /v1/checkout/sessions?limit=100&status=complete&created%5Bgte%5D=77"]
    );
}

#[tokio::test]
async fn stripe_gets_the_buyers_address_unless_it_rejects_it() {
    let fixture = Fixture::new().await;
    let (task, buyer) = (open("EUR"), app_rules::UserId(Uuid::nil()));
    assert_eq!(
        fixture.providers.addressee(&task, Some(buyer)),
        Some((buyer, AddressUse::Prefill))
    );
    let call = fixture.providers.attempt_for(
        job_attempt(2),
        (PaymentDomain::Order, &task),
        Some("ann@example.com"),
    );
    let invalid = stripe_error("invalid_request_error", "email_invalid");
    let responses = [(400, invalid), session("open", "unpaid")];
    let (attempt, requests) = fixture.exchange(&responses, call).await;
    assert!(matches!(attempt, Attempt::Done(TaskResult::Opened { .. })));
    assert_eq!(
        requests[0].body,
        format!("{}&customer_email=ann%40example.com", requests[1].body)
    );
    assert_ne!(requests[0].key, requests[1].key);
}
