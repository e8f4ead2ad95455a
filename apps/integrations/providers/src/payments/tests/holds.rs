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
fn marked((status, mut answer): (u16, Value)) -> (u16, Value) {
    answer["metadata"] = json!({"hold": "card"});
    (status, answer)
}

fn values(came: &ReceivedRequest, name: &str) -> Vec<String> {
    let fields = form_urlencoded::parse(came.body.as_bytes());
    let named = fields.filter(|(field, _)| field == name);
    named.map(|(_, value)| value.into_owned()).collect()
}

fn sent(came: &ReceivedRequest) -> Value {
    serde_json::from_str(&came.body).expect("JSON")
}

#[tokio::test]
async fn stripe_holds_by_cards_alone_and_its_intent_says_so() {
    let scene = Scene::new().await;
    let (_, came) = scene
        .attempt(&deposit("EUR"), &[session("open", "unpaid")])
        .await;
    assert_eq!(values(&came[0], "payment_method_types[]"), ["card"]);
    assert_eq!(
        values(&came[0], "payment_intent_data[capture_method]"),
        ["manual"]
    );
    assert_eq!(values(&came[0], "metadata[hold]"), ["card"]);
    let reference = "stripe:cs_test_a1";
    for said in ["unpaid", "paid"] {
        let answers = [
            marked(session("complete", said)),
            intent("requires_capture"),
        ];
        for task in [watch(reference, 9_000), look(reference)] {
            let (attempt, _) = scene.attempt(&task, &answers).await;
            assert_eq!(attempt, done(TaskResult::Held), "{said} {task:?}");
        }
    }
    let answers = [
        (
            400,
            stripe_error("invalid_request_error", "resource_missing"),
        ),
        marked(session("complete", "unpaid")),
        intent("requires_capture"),
    ];
    let (attempt, _) = scene.attempt(&close(reference), &answers).await;
    assert_eq!(
        attempt,
        done(TaskResult::Held),
        "just before its page was closed"
    );
}

#[tokio::test]
async fn the_status_of_a_hold_at_stripe_overrides_the_response_to_ending_it() {
    let scene = Scene::new().await;
    let [capture, release] = capture_and_release("stripe:cs_test_a1");
    let page = marked(session("complete", "unpaid"));
    let no = (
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
        (&capture, "capture", no.clone(), "succeeded", &paid),
        (&capture, "capture", no.clone(), "canceled", &lapsed),
        (&release, "cancel", intent("canceled"), "canceled", &lapsed),
        (&release, "cancel", no.clone(), "succeeded", &paid),
    ] {
        let answers = [page.clone(), answer, page.clone(), intent(afterwards)];
        let (attempt, came) = scene.attempt(task, &answers).await;
        assert_eq!(&attempt, expected, "{what}, then {afterwards}");
        assert_eq!(
            came[1].line,
            format!("POST /v1/payment_intents/pi_1/{what}")
        );
    }
    let answers = [page.clone(), no, page, intent("requires_capture")];
    let (attempt, _) = scene.attempt(&capture, &answers).await;
    assert!(
        matches!(attempt, Attempt::Refused(_)),
        "for an operator: {attempt:?}"
    );
}

#[tokio::test]
async fn yookassa_holds_takes_and_cancels() {
    let scene = Scene::with(None, |settings| {
        settings.yookassa.as_mut().expect("set").way = None;
    });
    let scene = scene.await;
    let (_, came) = scene
        .attempt(&deposit("RUB"), &[payment("pending", None)])
        .await;
    let opened = sent(&came[0]);
    assert_eq!(opened["capture"], false);
    assert_eq!(opened["payment_method_data"]["type"], "bank_card");
    assert_eq!(opened["metadata"]["hold"], "bank_card");

    let (watched, waiting) = (
        watch("yookassa:p1", 9_000),
        payment("waiting_for_capture", None),
    );
    let (attempt, _) = scene.attempt(&watched, &[marked(waiting.clone())]).await;
    assert_eq!(attempt, done(TaskResult::Held));
    let (attempt, _) = scene.attempt(&watched, &[waiting]).await;
    assert_eq!(
        attempt,
        Attempt::NotYet,
        "a payment without a hold reports none"
    );

    let [capture, release] = capture_and_release("yookassa:p1");
    let no = (
        400,
        json!({"type": "error", "code": "invalid_request", "description": "Wrong"}),
    );
    let (taken, cancelled) = (
        payment("succeeded", None),
        payment("canceled", Some("canceled_by_merchant")),
    );
    let lapsed = payment("canceled", Some("expired_on_capture"));
    for (task, what, answers, expected) in [
        (
            &capture,
            "capture",
            [taken.clone(), taken.clone()],
            TaskResult::Paid,
        ),
        (
            &capture,
            "capture",
            [no.clone(), lapsed],
            TaskResult::Lapsed,
        ),
        (
            &release,
            "cancel",
            [cancelled.clone(), cancelled],
            TaskResult::Lapsed,
        ),
        (&release, "cancel", [no, taken], TaskResult::Paid),
    ] {
        let (attempt, came) = scene.attempt(task, &answers).await;
        assert_eq!(attempt, done(expected), "{answers:?}");
        assert_eq!(came[0].line, format!("POST /v3/payments/p1/{what}"));
        assert_eq!(
            (came[0].body.as_str(), came[0].key.is_empty()),
            ("{}", false)
        );
    }
}

#[tokio::test]
async fn an_account_that_accepts_no_cards_charges_at_once() {
    let scene = Scene::with(None, |settings| {
        settings.stripe.as_mut().expect("set").ways = vec!["ideal".to_owned()];
        settings.yookassa.as_mut().expect("set").way = Some("sbp".to_owned());
    });
    let scene = scene.await;
    let (_, came) = scene
        .attempt(&deposit("EUR"), &[session("open", "unpaid")])
        .await;
    assert_eq!(values(&came[0], "payment_method_types[]"), ["ideal"]);
    assert!(!came[0].body.contains("manual"), "{}", came[0].body);
    let (_, came) = scene
        .attempt(&deposit("RUB"), &[payment("pending", None)])
        .await;
    assert_eq!(sent(&came[0])["capture"], true);
    assert_eq!(sent(&came[0])["payment_method_data"]["type"], "sbp");
}

#[tokio::test]
async fn the_plain_provider_gets_the_hold_field_only_for_holds() {
    let scene = plain::scene().await;
    let (_, came) = scene
        .attempt(&open("EUR"), &[payment_response("open")])
        .await;
    assert_eq!(sent(&came[0]).get("hold"), None);
    let (_, came) = scene
        .attempt(&deposit("EUR"), &[payment_response("open")])
        .await;
    assert_eq!(sent(&came[0])["hold"], true);
    let ends = capture_and_release("p1");
    for (task, (what, state)) in ends
        .iter()
        .zip([("capture", "paid"), ("release", "lapsed")])
    {
        let (_, came) = scene
            .attempt(task, &[payment_response(state), payment_response(state)])
            .await;
        assert_eq!(came[0].line, format!("POST /payments/p1/{what}"));
    }
}

#[tokio::test]
async fn the_payer_of_a_sale_returns_to_the_sales_page() {
    let scene = Scene::new().await;
    for (is_invoice, page) in [(false, "catalogue"), (true, "invoice")] {
        let task = of_sale("EUR", is_invoice);
        let asking = scene
            .providers
            .attempt_for(a_try(2), (PaymentDomain::Sale, &task), None);
        let (_, came) = scene.exchange(&[session("open", "unpaid")], asking).await;
        let back = format!("https://tickets.example/{page}/{}", Uuid::from_u128(1));
        assert_eq!(values(&came[0], "success_url"), [back]);
    }
}
