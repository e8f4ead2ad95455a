//! Consent to the processing of personal data.

use serde_json::{Value, json};

use super::mock_services::{Auth, MockServices, code_in, link_in};
use crate::harness::{Grid, person};

const ANN: &str = "ann@example.com";
const VERSION: &str = "2026-01";
const URL: &str = "https://house.example/privacy";

async fn with_terms(is_required: bool) -> Grid {
    let grid = Grid::with(|settings| {
        settings.identity.consent_version = Some(VERSION.to_owned());
        settings.identity.consent_url = Some(URL.to_owned());
        settings.identity.consent_required = is_required;
    });
    grid.await
}

async fn consent_of(services: &MockServices<'_>, login: &Value) -> Value {
    services
        .call_ok(Auth::Login(login), "person", json!({}))
        .await["consents"][0]
        .clone()
}

#[tokio::test]
async fn an_old_client_registers_without_consent_and_the_user_accepts_later() {
    let grid = with_terms(false).await;
    let services = MockServices::start(&grid, &[]).await;
    let terms = json!({"version": VERSION, "url": URL});
    assert_eq!(grid.get("/v1/login").await.1["accounts"]["consent"], terms);
    let ann = services.log_in(ANN).await;
    assert_eq!(consent_of(&services, &ann).await, Value::Null);

    let by = Auth::Login(&ann);
    let outdated = services.call(by, "accept_terms", json!({"consent": "2025"}));
    assert_eq!(outdated.await["data"], terms);
    let accept = json!({ "consent": VERSION });
    services.call_ok(by, "accept_terms", accept).await;
    let consent = consent_of(&services, &ann).await;
    assert_eq!(consent["version"], VERSION);
    assert!(consent["purpose"] == "personal_data" && consent["at"].is_string());

    let path = format!("/v1/person?user={}", super::mock_services::user_id(&ann));
    let (get, manager) = (reqwest::Method::GET, [("x-roles", "manager")]);
    let (_, shown) = grid.call(get, &path, Some(person(9)), &manager, None).await;
    assert_eq!(shown["consents"][0], consent);
}

#[tokio::test]
async fn required_consent_rejects_only_registrations_and_leaves_their_code_valid() {
    let grid = with_terms(true).await;
    let services = MockServices::start(&grid, &[]).await;
    let anns = services.code_mail(Auth::Anonymous, ANN, ANN).await;
    let guess = json!({"who": ANN, "code": "none"});
    let guessed = services
        .rejection_code(Auth::Anonymous, "log_in", guess)
        .await;
    assert_eq!(guessed, "wrong_code", "it reveals nothing about accounts");
    let ben = "ben@example.com";
    let bens = services.code_mail(Auth::Anonymous, ben, ben).await;
    for (by, mut login) in [
        (
            Auth::UserId(person(1)),
            json!({"who": ANN, "code": code_in(&anns)}),
        ),
        (Auth::Anonymous, json!({"link": link_in(&bens, "#link=")})),
    ] {
        for version in [Value::Null, "2025".into()] {
            login["consent"] = version;
            let rejected = services.rejection_code(by, "log_in", login.clone()).await;
            assert_eq!(rejected, "consent_needed");
        }
        login["consent"] = VERSION.into();
        let registered = services.call_ok(by, "log_in", login).await;
        assert_eq!(registered["is_new"], true);
        assert_eq!(consent_of(&services, &registered).await["version"], VERSION);
    }
    assert_eq!(services.log_in(ANN).await["is_new"], false);
}
