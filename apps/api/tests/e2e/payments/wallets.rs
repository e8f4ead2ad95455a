//! Wallets as clients use them, with a payment provider that takes their money.

use std::time::Duration;

use grid_config::PaymentSettings;
use reqwest::Method;
use serde_json::{Value, json};
use tokio_util::sync::{CancellationToken, DropGuard};
use uuid::Uuid;

use crate::harness::{Grid, person, text, with_timeout};

/// A payment provider that serves the grid until it is dropped.
pub(crate) struct Provider {
    pub(crate) url: String,
    _book: tempfile::TempDir,
    _stop: DropGuard,
}

pub(crate) async fn provider(grid: &Grid) -> Provider {
    let book = tempfile::tempdir().expect("temporary directory");
    let started = app_providers::sandbox::start(&book.path().join("book")).await;
    let url = started.expect("it listens").url;
    let settings = PaymentSettings {
        provider_url: Some(url.clone()),
        ..PaymentSettings::default()
    };
    let providers = app_providers::Providers::new(&settings).expect("a client");
    let client = grid.node.as_ref().expect("it runs").client();
    let stop = CancellationToken::new();
    let runner = app_providers::AppJobRunner {
        providers,
        mailer: None,
        passes: None,
    };
    let outbox = outbox::Outbox::new(&app_rules::WithApps, std::sync::Arc::new(runner), None);
    outbox.spawn(client.for_space(), stop.clone());
    Provider {
        url,
        _book: book,
        _stop: stop.drop_guard(),
    }
}

pub(crate) fn euros(amount: &str) -> Value {
    json!({"amount": amount, "currency": "EUR"})
}

/// Waits until a user's wallets satisfy the predicate, and returns them.
pub(crate) async fn await_wallets(
    grid: &Grid,
    user: Uuid,
    condition: impl Fn(&Value) -> bool,
) -> Value {
    with_timeout("a change of the wallets", async {
        loop {
            let request = grid.call(Method::GET, "/v1/wallets", Some(user), &[], None);
            let (_, wallets) = request.await;
            if condition(&wallets) {
                return wallets;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    })
    .await
}

/// Presses a button on the provider's page of a payment or order.
pub(crate) async fn choose(grid: &Grid, payment: &Value, choice: &str) {
    let page = grid.http.post(text(&payment["url"]));
    let form = page.header("content-type", "application/x-www-form-urlencoded");
    let pressed = form.body(format!("choice={choice}&back=")).send().await;
    let pressed = pressed.expect("an answer");
    assert!(pressed.status().is_success(), "{pressed:?}");
}

/// Completes a user's pending top-up on the provider's page.
pub(crate) async fn pay(grid: &Grid, user: Uuid) {
    let has_page = |wallets: &Value| wallets["payments"][0]["url"].is_string();
    let wallets = await_wallets(grid, user, has_page).await;
    choose(grid, &wallets["payments"][0], "pay").await;
    let is_completed = |wallets: &Value| wallets["payments"] == json!([]);
    await_wallets(grid, user, is_completed).await;
}

/// Tops up a user's wallet in euros.
pub(crate) async fn fund_wallet(grid: &Grid, user: Uuid, amount: &str) {
    let top_up = json!({"money": euros(amount)});
    grid.post("/v1/wallets/top-up", user, top_up).await;
    pay(grid, user).await;
}

#[tokio::test]
async fn each_call_of_a_batch_has_its_own_answer() {
    let grid = Grid::start().await;
    let _provider = provider(&grid).await;
    let (anna, ben) = (person(1), person(2));
    let mut client = grid.connect(anna).await;
    let top_up = json!({"type": "top_up", "key": "t", "data": {"money": euros("50.00")}});
    let begun = client.request(top_up).await;
    assert_eq!(begun["data"]["stage"], "opening", "{begun}");
    pay(&grid, anna).await;
    let transfer = |id: u32, key: &str, amount: &str| json!({"type": "transfer", "id": id, "key": key, "data": {"to": ben, "money": euros(amount)}});
    let calls = json!([
        transfer(1, "a", "20.00"),
        transfer(2, "a", "20.00"),
        transfer(3, "b", "51.00"),
        transfer(4, "c", "1.001"),
        {"type": "ping", "id": 5},
        {"type": "wallets", "id": 6},
    ]);
    let answered = client
        .request(json!({"type": "batch", "calls": calls}))
        .await;
    let answers = answered["data"]["answers"].as_array().expect("answers");
    let response: Vec<&str> = answers
        .iter()
        .map(|answer| {
            let code = answer["code"].as_str();
            code.or(answer["type"].as_str()).unwrap_or_default()
        })
        .collect();
    assert_eq!(
        response,
        [
            "reply",
            "reply",
            "insufficient_funds",
            "bad_request",
            "bad_request",
            "reply"
        ],
        "{answered:#}"
    );
    assert_eq!(
        answers[0]["data"], answers[1]["data"],
        "one key, one transfer"
    );
    for (id, answer) in (1..).zip(answers) {
        assert_eq!(answer["id"], id);
    }
    let has_arrived =
        |wallets: &Value| wallets["wallets"][0]["balance"]["available"] == euros("20.00");
    await_wallets(&grid, ben, has_arrived).await;
    grid.stop().await;
}

#[tokio::test]
async fn disabled_features_are_reported_and_rejected_on_every_transport() {
    let grid = Grid::with(|settings| {
        settings.wallets.transfers = false;
        settings.wallets.withdrawals = false;
    })
    .await;
    let (_, login) = grid.get("/v1/login").await;
    assert_eq!(login["not_offered"], json!(["transfers", "withdrawals"]));
    let anna = person(1);
    let transfer = json!({"to": person(2), "money": euros("1.00")});
    let response = grid.post("/v1/wallets/transfer", anna, transfer.clone());
    let (status, refused) = response.await;
    assert_eq!(
        (status.as_u16(), &refused["code"]),
        (403, &json!("forbidden"))
    );
    let text = refused["detail"].as_str().expect("a text");
    assert!(text.contains("does not offer"), "{text}");

    let mut client = grid.connect(anna).await;
    let call = json!({"type": "transfer", "key": "a", "data": transfer});
    client.expect_error(call.clone(), "forbidden").await;
    let withdraw = json!({"type": "withdraw", "key": "b", "data": {"money": euros("1.00")}});
    let calls =
        json!([call, withdraw, {"type": "top_up", "key": "c", "data": {"money": euros("1.00")}}]);
    let answered = client
        .request(json!({"type": "batch", "calls": calls}))
        .await;
    let answers = answered["data"]["answers"].as_array().expect("answers");
    let codes: Vec<_> = answers
        .iter()
        .map(|answer| answer["code"].as_str())
        .collect();
    assert_eq!(
        codes,
        [Some("forbidden"), Some("forbidden"), None],
        "{answered:#}"
    );
    grid.stop().await;
}
