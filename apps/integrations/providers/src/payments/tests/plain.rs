//! A provider with the plain protocol.

use app_rules::payments::payment::{DisputeState, ProviderRefundState};

use super::*;

pub(super) async fn fixture() -> Fixture {
    Fixture::with(None, |settings| {
        settings.stripe = None;
        settings.yookassa = None;
        settings.provider_url = Some(String::new());
    })
    .await
}

pub(super) fn payment_response(state: &str) -> (u16, Value) {
    let payment_response =
        json!({"reference": "p1", "state": state, "url": "https://pay.example/p1"});
    (200, payment_response)
}

#[tokio::test]
async fn each_state_of_a_refund_is_understood() {
    let fixture = fixture().await;
    for (state, expected) in [
        ("paid", done(TaskResult::Paid)),
        ("with_bank", done(TaskResult::WithBank)),
        ("no_funds", done(TaskResult::NoFunds)),
        ("declined", done(TaskResult::Declined)),
        ("open", Attempt::NotYet),
    ] {
        let (attempt, _) = fixture
            .attempt(&refund("p1", "EUR"), &[payment_response(state)])
            .await;
        assert_eq!(attempt, expected, "{state}");
    }
    let (attempt, _) = fixture
        .attempt(&watch("p1", 9_000), &[payment_response("processing")])
        .await;
    assert_eq!(attempt, done(TaskResult::Promised));
}

#[tokio::test]
async fn refunds_and_disputes_come_with_the_payment() {
    let fixture = fixture().await;
    let (_, mut paid) = payment_response("paid");
    paid["currency"] = "EUR".into();
    paid["refunds"] = json!([{"reference": "b1", "amount": "50.00", "state": "failed"}]);
    paid["disputes"] = json!([{"reference": "d1", "amount": "120.50", "state": "lost"}]);
    let (attempt, _) = fixture.attempt(&review("p1"), &[(200, paid)]).await;
    let Attempt::Done(TaskResult::Reviewed(gone)) = attempt else {
        panic!("{attempt:?}");
    };
    let (refund, dispute) = (&gone.refunds[0], &gone.disputes[0]);
    assert_eq!(
        (refund.money, refund.state),
        (money("EUR", 5_000), ProviderRefundState::Failed)
    );
    assert_eq!(
        (dispute.money, dispute.state),
        (money("EUR", 12_050), DisputeState::Lost)
    );
}

#[tokio::test]
async fn many_concurrent_webhooks_cause_two_reads_of_the_list() {
    let fixture = fixture().await;
    let object = json!({"object": "refund", "payment_intent": "p1"});
    let webhook = json!({"type": "refund.failed", "data": {"object": object}});
    let changes = json!({"payments": [metadata()]});
    let call = async {
        let first = fixture.providers.affected_payments("stripe", &webhook);
        let others = (0..50).map(|_| fixture.providers.affected_payments("stripe", &webhook));
        let others = futures_util::future::join_all(others);
        tokio::join!(first, others)
    };
    // The second request covers changes made while the first was read.
    let responses = [(200, changes), (200, json!({"payments": []}))];
    let (affected, requests) = fixture.exchange(&responses, call).await;
    assert_eq!(affected.0, Some(vec![ours()]));
    assert!(affected.1.iter().all(|other| *other == Some(Vec::new())));
    assert!(
        requests[0].line.starts_with("GET /changes?since="),
        "{}",
        requests[0].line
    );

    // Providers of the released protocol lack this list, and may respond with an HTML page.
    for missing in [json!({}), json!("<h1>Not Found</h1>")] {
        let call = fixture.providers.affected_payments("stripe", &webhook);
        let (affected, _) = fixture.exchange(&[(404, missing)], call).await;
        assert_eq!(affected, Some(Vec::new()));
    }
}
