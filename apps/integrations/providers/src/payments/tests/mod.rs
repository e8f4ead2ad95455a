//! Tests against mock payment providers that follow the providers' documentation. They check each request, and the job's outcome
//! for each response.

mod holds;
mod plain;
mod records;
mod stripe;
mod yookassa;

use std::collections::VecDeque;
use std::fmt::Debug;
use std::sync::Arc;

use app_rules::payments::payment::{Task, TaskResult};
use app_rules::{Currency, Money};
use axum::Router;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use grid_config::{PaymentSettings, ReceiptSettings, StripeSettings, YooKassaSettings};
use grid_core::Timestamp;
use outbox::JobAttempt;
use parking_lot::Mutex;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::net::service::IsWanted;
use crate::payments::providers::{Attempt, PaymentDomain, PaymentOwner, Providers};
use crate::payments::tasks::AddressUse;

/// A request to the mock. `line` is its method and URI.
#[derive(Clone, Debug)]
struct ReceivedRequest {
    line: String,
    body: String,
    authorization: String,
    key: String,
}

#[derive(Default)]
struct Service {
    responses: Mutex<VecDeque<(u16, Value)>>,
    requests: Mutex<Vec<ReceivedRequest>>,
}

async fn serve(
    State(service): State<Arc<Service>>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
) -> (StatusCode, [(&'static str, &'static str); 1], String) {
    let header = |name: &str| {
        let value = headers.get(name).and_then(|value| value.to_str().ok());
        value.unwrap_or_default().to_owned()
    };
    service.requests.lock().push(ReceivedRequest {
        line: format!("{method} {uri}"),
        body: String::from_utf8_lossy(&body).into_owned(),
        authorization: header("authorization"),
        key: header("idempotency-key") + &header("idempotence-key"),
    });
    let answer = service.responses.lock().pop_front();
    let (status, body) = answer.unwrap_or((599, json!({"error": "an unexpected request"})));
    let status = StatusCode::from_u16(status).expect("a status");
    // A string is sent as it is, to imitate an HTML page.
    let body = body.as_str().map_or(body.to_string(), str::to_owned);
    (status, [("retry-after", "0")], body)
}

/// A local mock service, and providers that are configured to use it.
struct Fixture {
    service: Arc<Service>,
    providers: Providers,
    _folder: tempfile::TempDir,
}

impl Fixture {
    async fn new() -> Self {
        Self::with(None, |_| ()).await
    }

    /// A fixture whose shop issues receipts, with further settings.
    async fn with(
        receipts: Option<ReceiptSettings>,
        set: impl FnOnce(&mut PaymentSettings),
    ) -> Self {
        let folder = tempfile::tempdir().expect("temporary");
        let key = folder.path().join("key");
        std::fs::write(&key, "sk_test_1\n").expect("written");
        let service = Arc::new(Service::default());
        let router = Router::new().fallback(serve);
        let router = router.with_state(Arc::clone(&service));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await;
        let listener = listener.expect("a port");
        let url = format!("http://{}", listener.local_addr().expect("bound"));
        tokio::spawn(async move { axum::serve(listener, router).await });
        let mut settings = PaymentSettings {
            return_url: Some("https://tickets.example/orders?from=a&to=b".to_owned()),
            stripe: Some(StripeSettings {
                secret_key_file: key.clone(),
                webhook_secret_file: None,
                currencies: ["eur", "kwd", "isk"].map(str::to_owned).to_vec(),
                ways: ["card", "ideal"].map(str::to_owned).to_vec(),
                api_url: url.clone(),
            }),
            yookassa: Some(YooKassaSettings {
                shop_id: "4711".to_owned(),
                secret_key_file: key,
                currencies: vec!["RUB".to_owned()],
                way: Some("bank_card".to_owned()),
                receipts,
                api_url: url.clone(),
            }),
            provider_url: None,
        };
        set(&mut settings);
        if settings.provider_url.is_some() {
            settings.provider_url = Some(url);
        }
        Self {
            service,
            providers: Providers::new(&settings).expect("usable"),
            _folder: folder,
        }
    }

    /// Attempts a task against these responses, and returns the requests that were sent.
    async fn attempt(
        &self,
        task: &Task,
        responses: &[(u16, Value)],
    ) -> (Attempt, Vec<ReceivedRequest>) {
        self.attempt_again(task, 0, responses).await
    }

    async fn attempt_again(
        &self,
        task: &Task,
        failures: u32,
        responses: &[(u16, Value)],
    ) -> (Attempt, Vec<ReceivedRequest>) {
        let job = JobAttempt {
            failures,
            ..job_attempt(2)
        };
        let call = self.providers.attempt(job, task);
        self.exchange(responses, call).await
    }

    /// Runs a call against these responses, and returns the requests that were sent.
    async fn exchange<T: Debug>(
        &self,
        responses: &[(u16, Value)],
        call: impl Future<Output = T>,
    ) -> (T, Vec<ReceivedRequest>) {
        self.service
            .responses
            .lock()
            .extend(responses.iter().cloned());
        let done = call.await;
        let left = std::mem::take(&mut *self.service.responses.lock());
        assert!(
            left.is_empty(),
            "{done:?}, and these requests never came: {left:?}"
        );
        (done, std::mem::take(&mut *self.service.requests.lock()))
    }
}

fn job_attempt(job_key: u128) -> JobAttempt {
    JobAttempt {
        entity: Uuid::from_u128(1),
        key: Uuid::from_u128(job_key),
        failures: 0,
        now: Timestamp::from_millis(1_000),
    }
}

/// The owner of the payment with the IDs of [`job_attempt`] and [`open`].
fn ours() -> PaymentOwner {
    PaymentOwner {
        entity: Uuid::from_u128(1),
        payment_id: Uuid::from_u128(3),
    }
}

fn metadata() -> Value {
    json!({"entity": Uuid::from_u128(1), "payment_id": Uuid::from_u128(3)})
}

fn done(result: TaskResult) -> Attempt {
    Attempt::Done(result)
}

fn money(code: &str, minor: i64) -> Money {
    let currency = Currency::from_code(code).expect("known");
    Money { minor, currency }
}

fn open(code: &str) -> Task {
    open_until(code, None)
}

fn open_until(code: &str, until: Option<Timestamp>) -> Task {
    Task::Open {
        payment_id: Uuid::from_u128(3),
        money: money(code, 12_050),
        what: Some("Jazz & more".to_owned()),
        until,
        buyer: None,
        items: Vec::new(),
        may_take_days: false,
        is_hold: false,
    }
}

fn watch(reference: &str, until_ms: u64) -> Task {
    Task::Watch {
        payment_id: Uuid::from_u128(3),
        reference: reference.to_owned(),
        until: Some(Timestamp::from_millis(until_ms)),
        is_promised: false,
    }
}

fn refund(reference: &str, code: &str) -> Task {
    Task::Refund {
        payment_id: Uuid::from_u128(3),
        reference: reference.to_owned(),
        refund_id: Uuid::from_u128(4),
        money: money(code, 5_000),
        not_before: None,
        buyer: None,
        items: Vec::new(),
    }
}

fn review(reference: &str) -> Task {
    Task::Review {
        payment_id: Uuid::from_u128(3),
        reference: reference.to_owned(),
    }
}

fn follow(reference: &str) -> Task {
    Task::Follow {
        payment_id: Uuid::from_u128(3),
        reference: reference.to_owned(),
        refund_id: Uuid::from_u128(4),
    }
}

fn close(reference: &str) -> Task {
    Task::Close {
        payment_id: Uuid::from_u128(3),
        reference: reference.to_owned(),
    }
}

fn look(reference: &str) -> Task {
    Task::Look {
        payment_id: Uuid::from_u128(3),
        reference: reference.to_owned(),
    }
}

fn lines(requests: &[ReceivedRequest]) -> Vec<&str> {
    requests
        .iter()
        .map(|requests| requests.line.as_str())
        .collect()
}

#[tokio::test]
async fn only_a_providers_own_live_key_counts_as_live() {
    for (is_stripe, key, is_live) in [
        (true, "\u{feff}rk_live_4e\r\n", true),
        (true, "sk_test_4e", false),
        (true, "pk_live_4e", false),
        (true, "\"sk_live_4e\"", false),
        (false, "live_4e", true),
        (false, "test_4e", false),
    ] {
        let mut file = std::path::PathBuf::new();
        let fixture = Fixture::with(None, |settings| {
            file.clone_from(&settings.stripe.as_ref().expect("set").secret_key_file);
            match is_stripe {
                true => settings.yookassa = None,
                false => settings.stripe = None,
            }
        })
        .await;
        assert!(fixture.providers.lacks_live_key());
        std::fs::write(&file, key).expect("written");
        assert_eq!(fixture.providers.lacks_live_key(), !is_live, "{key}");
    }
}

#[tokio::test]
async fn a_reloaded_live_key_gets_the_limits_of_a_live_account() {
    let mut file = std::path::PathBuf::new();
    let fixture = Fixture::with(None, |settings| {
        file.clone_from(&settings.stripe.as_ref().expect("set").secret_key_file);
        settings.yookassa = None;
    })
    .await;
    let providers = fixture
        .providers
        .clone()
        .with_limits(&crate::Sections::default());
    let budget = providers.all[0].provider.budget().expect("it has limits");
    assert_eq!(budget.limits().pages_per_minute() as u64, 750);
    std::fs::write(&file, "sk_live_4e").expect("written");
    assert_eq!(budget.limits().pages_per_minute() as u64, 1_500);
}

#[tokio::test]
async fn a_currency_that_no_provider_accepts_is_declined() {
    let fixture = Fixture::new().await;
    let (attempt, requests) = fixture.attempt(&open("JPY"), &[]).await;
    assert_eq!(
        (attempt, requests.len()),
        (Attempt::Done(TaskResult::Declined), 0)
    );
}

#[tokio::test]
async fn an_invalid_response_never_completes_a_job() {
    let fixture = Fixture::new().await;
    let page = json!("<html><title>404 Not Found</title></html>");
    for (reference, state) in [
        (
            "stripe:cs_1",
            json!({"id": "cs_1", "status": "complete", "payment_status": "half_paid"}),
        ),
        ("yookassa:p1", json!({"id": "p1", "status": "frozen"})),
    ] {
        for responses in [[(200, page.clone())], [(404, page.clone())], [(200, state)]] {
            let (attempt, _) = fixture.attempt(&look(reference), &responses).await;
            assert!(
                matches!(attempt, Attempt::Failed(_)),
                "{responses:?}: {attempt:?}"
            );
        }
    }
}

#[tokio::test]
async fn a_payment_of_a_removed_provider_is_left_to_an_operator() {
    let fixture = Fixture::new().await;
    let (attempt, requests) = fixture.attempt(&look("another:1"), &[]).await;
    assert!(matches!(attempt, Attempt::Rejected(_)), "{attempt:?}");
    assert!(requests.is_empty());
}

#[tokio::test]
async fn a_request_that_is_no_longer_wanted_is_not_sent() {
    let mut fixture = Fixture::new().await;
    let is_wanted: IsWanted = Arc::new(|| false);
    fixture.providers = fixture.providers.only_while(&is_wanted);
    let (attempt, requests) = fixture.attempt(&open("EUR"), &[]).await;
    assert_eq!((attempt, requests.len()), (Attempt::Busy, 0));
}

#[tokio::test]
async fn only_the_plain_protocol_gets_requests_for_the_pages_of_ended_orders() {
    let fixture = Fixture::with(None, |settings| settings.provider_url = Some(String::new())).await;
    let tasks = [open("USD"), open("EUR"), open("RUB"), look("p-1")];
    assert_eq!(
        tasks.map(|task| fixture.providers.must_send(&task)),
        [true, false, false, false]
    );
}

#[tokio::test]
async fn pages_have_a_queue_per_provider_and_an_outage_slows_only_that_queue() {
    use outbox::JobRunner as _;

    let fixture = Fixture::new().await;
    let runner = crate::AppJobRunner {
        providers: fixture.providers.clone(),
        ..Default::default()
    };
    for _ in 0..3 {
        fixture.attempt(&open("EUR"), &[(500, json!({}))]).await;
    }
    let down = [open("EUR"), open("RUB"), look("stripe:cs_1")].map(|task| {
        let body = processing_unit::jobs::encode_body(&app_rules::domains::Task::Order(task));
        runner.is_down(runner.queue_of(&body).0)
    });
    assert_eq!(down, [true, false, false]);
}
