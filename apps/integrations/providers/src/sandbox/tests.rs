//! The sandbox, tested through its HTTP interface.

use app_rules::payments::payment::{Task, TaskResult};
use app_rules::{Currency, Money};
use grid_config::PaymentSettings;
use grid_core::Timestamp;
use outbox::JobAttempt;
use serde_json::Value;
use uuid::Uuid;

use super::*;
use crate::payments::providers::{Attempt, Providers};

fn providers(sandbox: &Sandbox) -> Providers {
    let settings = PaymentSettings {
        provider_url: Some(sandbox.url.clone()),
        ..PaymentSettings::default()
    };
    Providers::new(&settings).expect("a client")
}

fn job_attempt(number: u128) -> JobAttempt {
    JobAttempt {
        entity: Uuid::from_u128(1),
        key: Uuid::from_u128(number),
        failures: 0,
        now: Timestamp::from_millis(1_000),
    }
}

fn money(minor: i64) -> Money {
    let currency = Currency::from_code("EUR").expect("known");
    Money { minor, currency }
}

async fn opened(client: &Providers, payment_id: Uuid) -> (String, String) {
    let task = Task::Open {
        payment_id,
        money: money(1_250),
        what: Some("Concert <b>".to_owned()),
        until: None,
        buyer: None,
        items: Vec::new(),
        may_take_days: false,
        is_hold: false,
    };
    let key = payment_id.as_u128();
    let first = client.attempt(job_attempt(key), &task).await;
    let Attempt::Done(TaskResult::Opened { reference, url, .. }) = first else {
        panic!("{first:?}");
    };
    (reference, url)
}

fn watch(reference: &str, until_ms: u64) -> Task {
    Task::Watch {
        payment_id: Uuid::from_u128(8),
        reference: reference.to_owned(),
        until: Some(Timestamp::from_millis(until_ms)),
        is_promised: false,
    }
}

#[tokio::test]
async fn a_payment_is_opened_once_and_stays_as_it_was_chosen() {
    let directory = tempfile::tempdir().expect("temporary");
    let file = directory.path().join("sandbox.jsonl");
    let sandbox = start(&file).await.expect("started");
    let client = providers(&sandbox);
    let (reference, url) = opened(&client, Uuid::from_u128(8)).await;
    let again = opened(&client, Uuid::from_u128(8)).await;
    assert_eq!(again, (reference.clone(), url.clone()));
    let open = watch(&reference, 2_000);
    assert_eq!(client.attempt(job_attempt(9), &open).await, Attempt::NotYet);

    let http = http_client::plain();
    let back = "javascript:alert(1)";
    let page = http.get(&url).query(&[("back", back)]).send();
    let page = page.await.expect("there").text().await.expect("text");
    let is_safe = !page.contains("javascript:") && page.contains("Concert &lt;b&gt;");
    assert!(page.contains("Pay 12.50 EUR") && is_safe, "{page}");
    let choose = |choice: &'static str| {
        let body = format!("choice={choice}&back=");
        let form = http
            .post(&url)
            .header("content-type", "application/x-www-form-urlencoded");
        form.body(body).send()
    };
    choose("pay").await.expect("taken");
    choose("decline").await.expect("too late");
    let paid = Attempt::Done(TaskResult::Paid);
    assert_eq!(client.attempt(job_attempt(9), &open).await, paid);

    let again = start(&file).await.expect("beside the first");
    let client = providers(&again);
    let remembered = client.attempt(job_attempt(9), &open).await;
    assert_eq!(remembered, paid, "it remembers");
    let refund = |refund, minor| Task::Refund {
        payment_id: Uuid::from_u128(8),
        reference: reference.clone(),
        refund_id: Uuid::from_u128(refund),
        money: money(minor),
        not_before: None,
        buyer: None,
        items: Vec::new(),
    };
    for _ in 0..2 {
        assert_eq!(client.attempt(job_attempt(10), &refund(3, 250)).await, paid);
    }
    let book = http_client::plain()
        .get(format!("{}/book", again.url))
        .send()
        .await;
    let book: Value = book.expect("there").json().await.expect("JSON");
    assert_eq!(
        book[0]["refunds"].as_array().map(Vec::len),
        Some(1),
        "{book}"
    );
}

#[tokio::test]
async fn an_unpaid_payment_is_closed_and_configured_faults_are_injected() {
    let directory = tempfile::tempdir().expect("temporary");
    let sandbox = start(&directory.path().join("book"))
        .await
        .expect("started");
    let client = providers(&sandbox);
    let (reference, _) = opened(&client, Uuid::from_u128(8)).await;
    let lapsed = client
        .attempt(job_attempt(9), &watch(&reference, 1_000))
        .await;
    assert_eq!(lapsed, Attempt::Done(TaskResult::Lapsed));

    let set_behaviour = |behaviour: Value| {
        let request = http_client::plain().post(format!("{}/behaviour", sandbox.url));
        request.json(&behaviour).send()
    };
    set_behaviour(json!({"away_ms": 60_000}))
        .await
        .expect("taken");
    let away = client
        .attempt(job_attempt(9), &watch(&reference, 1_000))
        .await;
    assert!(matches!(away, Attempt::Failed(_)), "{away:?}");
    set_behaviour(json!({"pays_after_ms": 0, "fails_percent": 100}))
        .await
        .expect("taken");
    let task = Task::Open {
        payment_id: Uuid::from_u128(12),
        money: money(500),
        what: None,
        until: None,
        buyer: None,
        items: Vec::new(),
        may_take_days: false,
        is_hold: false,
    };
    let lost = client.attempt(job_attempt(12), &task).await;
    assert!(matches!(lost, Attempt::Failed(_)), "{lost:?}");
    set_behaviour(json!({})).await.expect("taken");
    // It is paid meanwhile, and found by any later try.
    let later = JobAttempt {
        failures: 7,
        ..job_attempt(12)
    };
    let found = client.attempt(later, &task).await;
    let Attempt::Done(TaskResult::Opened { reference, .. }) = found else {
        panic!("{found:?}");
    };
    let paid = Attempt::Done(TaskResult::Paid);
    assert_eq!(
        client
            .attempt(job_attempt(9), &watch(&reference, 1_000))
            .await,
        paid
    );

    set_behaviour(json!({"pays_after_ms": 0, "declines_percent": 100}))
        .await
        .expect("taken");
    let (reference, _) = opened(&client, Uuid::from_u128(11)).await;
    loop {
        match client
            .attempt(job_attempt(9), &watch(&reference, 2_000))
            .await
        {
            Attempt::NotYet => tokio::task::yield_now().await,
            other => break assert_eq!(other, Attempt::Done(TaskResult::Declined)),
        }
    }
}

/// A client of the sandbox's plain protocol, with one payment.
struct TestClient {
    http: reqwest::Client,
    origin: String,
}

impl TestClient {
    async fn post(&self, path: &str, body: Value) -> Value {
        let request = self.http.post(format!("{}{path}", self.origin)).json(&body);
        let answer = request.send().await.expect("there");
        let status = answer.status().as_u16();
        let text = answer.text().await.expect("text");
        serde_json::from_str(&text).unwrap_or(json!(status))
    }

    async fn get(&self, path: &str) -> Value {
        let answer = self.http.get(format!("{}{path}", self.origin)).send();
        answer.await.expect("there").json().await.expect("JSON")
    }

    async fn set_behaviour(&self, how: Value) {
        assert_eq!(self.post("/behaviour", how).await, json!(204));
    }

    /// Opens a payment of 20.00 EUR.
    async fn open(&self, key: &str, may_take_days: bool) {
        let request = json!({
            "key": key, "payment_id": Uuid::from_u128(8), "entity": Uuid::from_u128(1),
            "amount": "20.00", "currency": "EUR", "may_take_days": may_take_days,
        });
        assert_eq!(self.post("/payments", request).await["state"], "open");
    }

    async fn choose(&self, key: &str, choice: &str) -> u16 {
        let page = self.http.post(format!("{}/pay/{key}", self.origin));
        let page = page.header("content-type", "application/x-www-form-urlencoded");
        let chosen = page.body(format!("choice={choice}")).send().await;
        chosen.expect("there").status().as_u16()
    }

    /// Requests a refund, and returns the response.
    async fn refund(&self, refund: u128, key: &str, amount: &str) -> Value {
        let request = json!({"key": key, "refund_id": Uuid::from_u128(refund), "amount": amount});
        self.post("/payments/k/refunds", request).await["state"].clone()
    }

    /// The payment's refunds and disputes.
    async fn gone(&self) -> (Vec<Value>, Vec<Value>) {
        let response = self.get("/payments/k").await;
        let states = |what: &str| {
            let all = response[what].as_array().expect("a list").iter();
            all.map(|one| one["state"].clone()).collect()
        };
        (states("refunds"), states("disputes"))
    }
}

/// A sandbox with a payment of 20.00 EUR that was made.
async fn paid() -> (tempfile::TempDir, TestClient) {
    let directory = tempfile::tempdir().expect("temporary");
    let started = start(&directory.path().join("book")).await;
    let client = TestClient {
        http: http_client::plain(),
        origin: started.expect("started").url,
    };
    client.open("k", false).await;
    assert_eq!(client.choose("k", "pay").await, 200);
    (directory, client)
}

const HOUR_MS: u64 = 3_600_000;

#[tokio::test]
async fn a_refund_that_came_back_is_sent_anew_under_another_key_and_made_once() {
    let (_directory, client) = paid().await;
    client
        .set_behaviour(json!({"refunds": {"come_back_percent": 100}}))
        .await;
    assert_eq!(client.refund(3, "a", "5.00").await, "paid");
    assert_eq!(client.gone().await.0, ["failed"], "after it was made");
    assert_eq!(
        client.refund(3, "a", "5.00").await,
        "declined",
        "the same try"
    );
    client
        .set_behaviour(json!({"refunds": {"with_bank_percent": 100, "with_bank_ms": HOUR_MS}}))
        .await;
    for key in ["b", "b", "c"] {
        assert_eq!(client.refund(3, key, "5.00").await, "with_bank");
    }
    assert_eq!(client.gone().await.0, ["failed", "with_bank"]);

    client
        .set_behaviour(json!({"refunds": {"no_funds_percent": 100, "no_funds_ms": HOUR_MS}}))
        .await;
    assert_eq!(client.refund(4, "d", "5.00").await, "no_funds");
    client.set_behaviour(json!({})).await;
    assert_eq!(client.refund(4, "d", "5.00").await, "paid");
    assert_eq!(
        client.refund(5, "e", "10.01").await,
        "declined",
        "10.00 are left"
    );
}

#[tokio::test]
async fn dashboard_refunds_and_disputes_never_exceed_the_payment() {
    let (_directory, client) = paid().await;
    assert_eq!(client.get("/changes?since=0").await["payments"], json!([]));
    let elsewhere = "/payments/k/refunds-elsewhere";
    client.post(elsewhere, json!({"amount": "5.00"})).await;
    let response = client.get("/payments/k").await;
    assert_eq!(response["refunds"][0]["amount"], "5.00", "{response}");
    assert_eq!(
        response["refunds"][0]["refund_id"],
        Value::Null,
        "{response}"
    );
    assert_eq!(client.refund(3, "a", "20.00").await, "declined");
    let changed = json!([{"entity": Uuid::from_u128(1), "payment_id": Uuid::from_u128(8)}]);
    assert_eq!(client.get("/changes?since=0").await["payments"], changed);
    let tomorrow = jiff::Timestamp::now().as_second() + 86_400;
    let later = client.get(&format!("/changes?since={tomorrow}")).await;
    assert_eq!(later["payments"], json!([]));

    let disputes = "/payments/k/disputes";
    client.post(disputes, json!({})).await;
    assert_eq!(
        client.refund(4, "b", "1.00").await,
        "declined",
        "the bank has it"
    );
    assert_eq!(client.post(disputes, json!({})).await, json!(409));
    client.post(disputes, json!({"state": "won"})).await;
    assert_eq!(client.refund(4, "b", "1.00").await, "paid");
    client.post(disputes, json!({"state": "lost"})).await;
    assert_eq!(client.gone().await.1, ["won", "lost"]);
    assert_eq!(client.post(elsewhere, json!({})).await, json!(409));
}

#[tokio::test]
async fn slow_payment_methods_are_offered_if_the_operator_accepts_them() {
    let (_directory, client) = paid().await;
    client.open("quick", false).await;
    assert_eq!(client.choose("quick", "transfer").await, 400);
    for (key, choice, end) in [
        ("slow", "transfer", "paid"),
        ("refused", "transfer-refused", "declined"),
    ] {
        client
            .set_behaviour(json!({"banks": {"slow_ms": HOUR_MS}}))
            .await;
        client.open(key, true).await;
        assert_eq!(client.choose(key, choice).await, 200);
        let path = format!("/payments/{key}");
        client.post(&format!("{path}/close"), json!({})).await;
        assert_eq!(client.get(&path).await["state"], "processing");

        client.set_behaviour(json!({"banks": {"slow_ms": 0}})).await;
        let quick = format!("{key}-now");
        client.open(&quick, true).await;
        client.choose(&quick, choice).await;
        let state = client.get(&format!("/payments/{quick}")).await;
        assert_eq!(state["state"], end);
    }
    let page = client.http.get(format!("{}/book", client.origin));
    let page = page.header("accept", "text/html").send().await;
    let page = page.expect("there").text().await.expect("text");
    assert!(page.contains("20.00 EUR: processing"), "{page}");
}

#[tokio::test]
async fn rate_limits_html_errors_and_unknown_statuses_are_injected() {
    let (_directory, client) = paid().await;
    client
        .set_behaviour(json!({"answers": {"per_second": 1}}))
        .await;
    let refused = loop {
        let url = format!("{}/payments/k", client.origin);
        let answer = client.http.get(url).send().await.expect("there");
        if answer.status() == 429 {
            break answer;
        }
    };
    assert_eq!(refused.headers()["retry-after"], "1");
    client
        .set_behaviour(json!({"answers": {"pages_percent": 100}}))
        .await;
    let page = client.post("/payments/k/close", json!({})).await;
    assert_eq!(page, json!(200), "no JSON");
    client
        .set_behaviour(json!({"answers": {"unknown_percent": 100}}))
        .await;
    assert_eq!(client.get("/payments/k").await["state"], "under_review");
}

#[tokio::test]
async fn webhooks_of_refunds_and_disputes_name_only_the_payment() {
    let (sender, mut news) = tokio::sync::mpsc::unbounded_channel();
    let listener = TcpListener::bind(("127.0.0.1", 0)).await.expect("a port");
    let url = format!("http://{}/news", listener.local_addr().expect("bound"));
    let receive = move |headers: HeaderMap, Json(event): Json<Value>| async move {
        assert!(headers.contains_key("stripe-signature"));
        sender.send(event).expect("the test is receiving");
    };
    let receiver = Router::new().route("/news", post(receive));
    tokio::spawn(async move { axum::serve(listener, receiver).await });

    let (_directory, client) = paid().await;
    client
        .set_behaviour(json!({"news": {"url": url}, "repeats_percent": 100}))
        .await;
    client.refund(3, "a", "5.00").await;
    client.post("/payments/k/disputes", json!({})).await;
    client.open("other", false).await;
    client.choose("other", "pay").await;
    let mut kinds = Vec::new();
    for _ in 0..6 {
        let event = news.recv().await.expect("news");
        let object = &event["data"]["object"];
        let kind = event["type"].as_str().expect("a kind").to_owned();
        let (intent, entity) = match kind.as_str() {
            "checkout.session.completed" => (Value::Null, json!(Uuid::from_u128(1))),
            _ => (json!("k"), Value::Null),
        };
        assert_eq!(object["payment_intent"], intent, "{event}");
        assert_eq!(object["metadata"]["entity"], entity, "{event}");
        kinds.push(kind);
    }
    kinds.sort_unstable();
    let once = [
        "charge.dispute.created",
        "checkout.session.completed",
        "refund.created",
    ];
    assert_eq!(kinds, once.map(|kind| [kind, kind]).concat());
}

#[tokio::test]
async fn a_card_hold_is_captured_or_released_or_lapses() {
    let directory = tempfile::tempdir().expect("temporary");
    let sandbox = start(&directory.path().join("book"))
        .await
        .expect("started");
    let (client, http) = (providers(&sandbox), http_client::plain());
    let choose = async |url: &str, choice: &str| {
        let form = http
            .post(url)
            .header("content-type", "application/x-www-form-urlencoded");
        let page = form.body(format!("choice={choice}")).send().await;
        page.expect("there").text().await.expect("text")
    };
    for (number, first, result) in [
        (1, "capture", TaskResult::Paid),
        (2, "release", TaskResult::Lapsed),
        (3, "lapse", TaskResult::Lapsed),
    ] {
        let payment_id = Uuid::from_u128(number);
        let task = Task::Open {
            payment_id,
            money: money(5_000),
            what: None,
            until: None,
            buyer: None,
            items: Vec::new(),
            may_take_days: false,
            is_hold: true,
        };
        let opened = client.attempt(job_attempt(number), &task).await;
        let Attempt::Done(TaskResult::Opened { reference, url, .. }) = opened else {
            panic!("{opened:?}");
        };
        let page = choose(&url, "pay").await;
        assert!(page.contains("Your card holds 50.00 EUR"), "{page}");
        let held = client
            .attempt(job_attempt(9), &watch(&reference, 500))
            .await;
        assert_eq!(held, Attempt::Done(TaskResult::Held));
        let mut ends = [
            Task::Capture {
                payment_id,
                reference: reference.clone(),
            },
            Task::Release {
                payment_id,
                reference: reference.clone(),
            },
        ];
        match first {
            "release" => ends.reverse(),
            "lapse" => drop(choose(&format!("{}/book/{reference}", sandbox.url), first).await),
            _ => {}
        }
        for task in ends.iter().chain(&ends) {
            let ended = client.attempt(job_attempt(9), task).await;
            assert_eq!(
                ended,
                Attempt::Done(result.clone()),
                "{first}, then {task:?}"
            );
        }
    }
}
