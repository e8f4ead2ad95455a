//! Card holds at each provider, and the return URL of a sale.

use super::plain::payment_response;
use super::stripe::{intent, session, stripe_error};
use super::yookassa::payment;
use super::*;

fn of_sale(code: &str, is_invoice: bool) -> Task {
    let mut task = open(code);
    if let Task::Open {
        may_take_days,
        is_hold,
        ..
    } = &mut task
    {
        (*may_take_days, *is_hold) = (is_invoice, !is_invoice);
    }
    task
}

fn deposit(code: &str) -> Task {
    of_sale(code, false)
}

fn capture_and_release(reference: &str) -> [Task; 2] {
    let payment_id = Uuid::from_u128(3);
    [
        Task::Capture {
            payment_id,
            reference: reference.to_owned(),
        },
        Task::Release {
            payment_id,
            reference: reference.to_owned(),
        },
    ]
}

/// The provider's response for a payment that was opened as a hold.
fn marked_as_hold((status, mut answer): (u16, Value)) -> (u16, Value) {
    answer["metadata"] = json!({"hold": "card"});
    (status, answer)
}

fn values(requests: &ReceivedRequest, name: &str) -> Vec<String> {
    let fields = form_urlencoded::parse(requests.body.as_bytes());
    let named = fields.filter(|(field, _)| field == name);
    named.map(|(_, value)| value.into_owned()).collect()
}

fn sent(requests: &ReceivedRequest) -> Value {
    serde_json::from_str(&requests.body).expect("JSON")
}

#[tokio::test]
async fn stripe_holds_use_only_cards_and_the_intents_status() {
    let fixture = Fixture::new().await;
    let (_, requests) = fixture
        .attempt(&deposit("EUR"), &[session("open", "unpaid")])
        .await;
    assert_eq!(values(&requests[0], "payment_method_types[]"), ["card"]);
    assert_eq!(
        values(&requests[0], "payment_intent_data[capture_method]"),
        ["manual"]
    );
    assert_eq!(values(&requests[0], "metadata[hold]"), ["card"]);
    let reference = "stripe:cs_test_a1";
    for payment_status in ["unpaid", "paid"] {
        let responses = [
            marked_as_hold(session("complete", payment_status)),
            intent("requires_capture"),
        ];
        for task in [watch(reference, 9_000), look(reference)] {
            let (attempt, _) = fixture.attempt(&task, &responses).await;
            assert_eq!(attempt, done(TaskResult::Held), "{payment_status} {task:?}");
        }
    }
    let responses = [
        (
            400,
            stripe_error("invalid_request_error", "resource_missing"),
        ),
        marked_as_hold(session("complete", "unpaid")),
        intent("requires_capture"),
    ];
    let (attempt, _) = fixture.attempt(&close(reference), &responses).await;
    assert_eq!(
        attempt,
        done(TaskResult::Held),
        "just before its page was closed"
    );
}

#[tokio::test]
async fn the_status_of_a_hold_at_stripe_overrides_the_response_to_ending_it() {
    let fixture = Fixture::new().await;
    let [capture, release] = capture_and_release("stripe:cs_test_a1");
    let page = marked_as_hold(session("complete", "unpaid"));
    let rejection = (
        400,
        stripe_error("invalid_request_error", "payment_intent_unexpected_state"),
    );
    let (paid, lapsed) = (done(TaskResult::Paid), done(TaskResult::Lapsed));
    for (task, what, answer, afterwards, expected) in [
        (&capture, "capture", intent("succeeded"), "succeeded", &paid),
        (
            &capture,
            "capture",
            intent("processing"),
            "processing",
            &Attempt::NotYet,
        ),
        (&capture, "capture", rejection.clone(), "succeeded", &paid),
        (&capture, "capture", rejection.clone(), "canceled", &lapsed),
        (&release, "cancel", intent("canceled"), "canceled", &lapsed),
        (&release, "cancel", rejection.clone(), "succeeded", &paid),
    ] {
        let responses = [page.clone(), answer, page.clone(), intent(afterwards)];
        let (attempt, requests) = fixture.attempt(task, &responses).await;
        assert_eq!(&attempt, expected, "{what}, then {afterwards}");
        assert_eq!(
            requests[1].line,
            format!("POST /v1/payment_intents/pi_1/{what}")
        );
    }
    let responses = [page.clone(), rejection, page, intent("requires_capture")];
    let (attempt, _) = fixture.attempt(&capture, &responses).await;
    assert!(
        matches!(attempt, Attempt::Rejected(_)),
        "for an operator: {attempt:?}"
    );
}

#[tokio::test]
async fn yookassa_authorises_captures_and_cancels() {
    let fixture = Fixture::with(None, |settings| {
        settings.yookassa.as_mut().expect("set").way = None;
    });
    let fixture = fixture.await;
    let (_, requests) = fixture
        .attempt(&deposit("RUB"), &[payment("pending", None)])
        .await;
    let opened = sent(&requests[0]);
    assert_eq!(opened["capture"], false);
    assert_eq!(opened["payment_method_data"]["type"], "bank_card");
    assert_eq!(opened["metadata"]["hold"], "bank_card");

    let (watching, waiting) = (
        watch("yookassa:p1", 9_000),
        payment("waiting_for_capture", None),
    );
    let (attempt, _) = fixture
        .attempt(&watching, &[marked_as_hold(waiting.clone())])
        .await;
    assert_eq!(attempt, done(TaskResult::Held));
    let (attempt, _) = fixture.attempt(&watching, &[waiting]).await;
    assert_eq!(
        attempt,
        Attempt::NotYet,
        "a payment without a hold reports none"
    );

    let [capture, release] = capture_and_release("yookassa:p1");
    let rejection = (
        400,
        json!({"type": "error", "code": "invalid_request", "description": "Wrong"}),
    );
    let (taken, cancelled) = (
        payment("succeeded", None),
        payment("canceled", Some("canceled_by_merchant")),
    );
    let lapsed = payment("canceled", Some("expired_on_capture"));
    for (task, what, responses, expected) in [
        (
            &capture,
            "capture",
            [taken.clone(), taken.clone()],
            TaskResult::Paid,
        ),
        (
            &capture,
            "capture",
            [rejection.clone(), lapsed],
            TaskResult::Lapsed,
        ),
        (
            &release,
            "cancel",
            [cancelled.clone(), cancelled],
            TaskResult::Lapsed,
        ),
        (&release, "cancel", [rejection, taken], TaskResult::Paid),
    ] {
        let (attempt, requests) = fixture.attempt(task, &responses).await;
        assert_eq!(attempt, done(expected), "{responses:?}");
        assert_eq!(requests[0].line, format!("POST /v3/payments/p1/{what}"));
        assert_eq!(
            (requests[0].body.as_str(), requests[0].key.is_empty()),
            ("{}", false)
        );
    }
}

#[tokio::test]
async fn an_account_that_accepts_no_cards_charges_at_once() {
    let fixture = Fixture::with(None, |settings| {
        settings.stripe.as_mut().expect("set").ways = vec!["ideal".to_owned()];
        settings.yookassa.as_mut().expect("set").way = Some("sbp".to_owned());
    });
    let fixture = fixture.await;
    let (_, requests) = fixture
        .attempt(&deposit("EUR"), &[session("open", "unpaid")])
        .await;
    assert_eq!(values(&requests[0], "payment_method_types[]"), ["ideal"]);
    assert!(!requests[0].body.contains("manual"), "{}", requests[0].body);
    let (_, requests) = fixture
        .attempt(&deposit("RUB"), &[payment("pending", None)])
        .await;
    assert_eq!(sent(&requests[0])["capture"], true);
    assert_eq!(sent(&requests[0])["payment_method_data"]["type"], "sbp");
}

#[tokio::test]
async fn the_plain_provider_gets_the_hold_field_only_for_holds() {
    let fixture = plain::fixture().await;
    let (_, requests) = fixture
        .attempt(&open("EUR"), &[payment_response("open")])
        .await;
    assert_eq!(sent(&requests[0]).get("hold"), None);
    let (_, requests) = fixture
        .attempt(&deposit("EUR"), &[payment_response("open")])
        .await;
    assert_eq!(sent(&requests[0])["hold"], true);
    let ends = capture_and_release("p1");
    for (task, (what, state)) in ends
        .iter()
        .zip([("capture", "paid"), ("release", "lapsed")])
    {
        let (_, requests) = fixture
            .attempt(task, &[payment_response(state), payment_response(state)])
            .await;
        assert_eq!(requests[0].line, format!("POST /payments/p1/{what}"));
    }
}

#[tokio::test]
async fn the_payer_of_a_sale_returns_to_the_sales_page() {
    let fixture = Fixture::new().await;
    for (is_invoice, page) in [(false, "catalogue"), (true, "invoice")] {
        let task = of_sale("EUR", is_invoice);
        let call =
            fixture
                .providers
                .attempt_for(job_attempt(2), (PaymentDomain::Sale, &task), None);
        let (_, requests) = fixture.exchange(&[session("open", "unpaid")], call).await;
        let back = format!("https://tickets.example/{page}/{}", Uuid::from_u128(1));
        assert_eq!(values(&requests[0], "success_url"), [back]);
    }
}
