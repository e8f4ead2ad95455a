//! Authenticator apps and recovery codes: enrolment, every way to log in, replay, guessing and removal.

use credentials::testing::totp_code;
use futures_util::future::join_all;
use serde_json::{Value, json};

use super::mock_services::{Auth, MockServices, PASSWORD, code_in, link_in};
use crate::accounts::identity_provider::{Provider, RSA, claims, now_s};
use crate::harness::{Grid, person, text};

pub(super) const ANN: &str = "ann@example.com";

/// An authenticator app, with the account's recovery codes.
pub(super) struct TotpApp {
    key: String,
    pub(super) recovery_codes: Vec<String>,
}

/// The request that confirms the reply of `start_totp`.
pub(crate) fn confirmation(started: &Value) -> Value {
    let code = totp_code(&text(&started["key"]), now_s(), 0);
    json!({"enrolment": started["enrolment"], "code": code})
}

impl TotpApp {
    pub(super) async fn enrol(services: &MockServices<'_>, login: &Value) -> Self {
        let started = services
            .call_ok(Auth::Login(login), "start_totp", json!({}))
            .await;
        let confirmed =
            services.call_ok(Auth::Login(login), "confirm_totp", confirmation(&started));
        let codes = confirmed.await["recovery_codes"].clone();
        Self {
            key: text(&started["key"]),
            recovery_codes: serde_json::from_value(codes).expect("texts"),
        }
    }

    /// The enrolment has used up the present code. The next one is valid already, as clock drift.
    fn next_code(&self) -> String {
        totp_code(&self.key, now_s(), 1)
    }
}

pub(super) fn with_factor(login: &Value, code: &str) -> Value {
    let mut login = login.clone();
    login["second_factor"] = code.into();
    login
}

pub(super) fn by_password() -> Value {
    json!({"who": ANN, "password": PASSWORD})
}

pub(super) async fn register(services: &MockServices<'_>) -> Value {
    let password = json!({ "new_password": PASSWORD });
    services.log_in_with(Auth::Anonymous, ANN, password).await
}

#[tokio::test]
async fn an_app_counts_once_confirmed_and_its_secret_is_never_shown_again() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let (ann, ben) = (
        register(&services).await,
        services.log_in("ben@example.com").await,
    );
    let by = Auth::Login(&ann);
    let started = services.call_ok(by, "start_totp", json!({})).await;
    let key = text(&started["key"]);
    assert!(text(&started["uri"]).contains(&format!("?secret={key}&")));
    assert!(text(&started["qr"]).contains("<svg"));
    let wrong = json!({"enrolment": started["enrolment"], "code": "12345"});
    let rejected = services.rejection_code(by, "confirm_totp", wrong).await;
    assert_eq!(rejected, "wrong_second_factor");
    let foreign =
        services.rejection_code(Auth::Login(&ben), "confirm_totp", confirmation(&started));
    assert_eq!(foreign.await, "bad_request");
    let other_device = services
        .call_ok(Auth::Anonymous, "log_in", by_password())
        .await;

    let confirm = confirmation(&started);
    let confirmed = services.call_ok(by, "confirm_totp", confirm.clone()).await;
    services.await_session_end(&other_device).await;
    services.mail(ANN, "An authenticator app was set up").await;
    let replay = with_factor(&by_password(), &text(&confirm["code"]));
    let rejected = services
        .rejection_code(Auth::Anonymous, "log_in", replay)
        .await;
    assert_eq!(rejected, "wrong_second_factor");
    let code = totp_code(&key, now_s(), 1);
    let spaced = with_factor(&by_password(), &format!(" {} {}", &code[..3], &code[3..]));
    services.call_ok(Auth::Anonymous, "log_in", spaced).await;

    let recovery_code = text(&confirmed["recovery_codes"][0]);
    for name in ["account", "person", "news"] {
        let shown = services.call_ok(by, name, json!({})).await.to_string();
        for secret in [&key, &text(&started["enrolment"]), &recovery_code] {
            assert!(!shown.contains(secret), "{name}: {shown}");
        }
    }

    let renewed = services
        .call_ok(by, "renew_recovery_codes", json!({}))
        .await;
    let old = with_factor(&by_password(), &recovery_code);
    let new = text(&renewed["recovery_codes"][0]).to_lowercase();
    let new = with_factor(&by_password(), &new.replace('-', " "));
    let wrong = "wrong_second_factor";
    for (login, rejection) in [(old, wrong), (new.clone(), ""), (new, wrong)] {
        assert_eq!(
            services
                .rejection_code(Auth::Anonymous, "log_in", login)
                .await,
            rejection
        );
    }
    services.mail(ANN, "A recovery code was used").await;
    let account = services.call_ok(by, "account", json!({})).await;
    assert_eq!(account["recovery_codes_left"], 9);

    services.call_ok(by, "disable_totp", json!({})).await;
    services
        .mail(ANN, "The authenticator app was removed")
        .await;
    services
        .call_ok(Auth::Anonymous, "log_in", by_password())
        .await;
}

#[tokio::test]
async fn every_way_to_log_in_needs_the_second_factor_and_can_be_repeated_with_it() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider.grid(|identity| {
        identity.accounts = Some(true);
        identity.guests_may_buy = true;
        identity.phone_mail = Some("{phone}@sms.test".to_owned());
    });
    let grid = grid.await;
    let services = MockServices::start(&grid, &[]).await;
    let mut linked = claims(person(2), &["bidder"]);
    (linked["email"], linked["email_verified"]) = (ANN.into(), true.into());
    let linked = RSA.sign(&linked);
    let ann = register(&services).await;
    services
        .log_in_with(Auth::Token(&linked), ANN, json!({}))
        .await;
    let (phone, sms) = ("+491701234567", "491701234567@sms.test");
    let code = code_in(&services.code_mail(Auth::Login(&ann), phone, sms).await);
    let change = json!({"phone": phone, "code": code});
    services
        .call_ok(Auth::Login(&ann), "change_account", change)
        .await;
    let mut codes = TotpApp::enrol(&services, &ann).await.recovery_codes;

    let mut assert_needs_factor = async |by: Auth<'_>, login: Value| {
        let before = services.call(by, "log_in", login.clone()).await;
        assert_eq!(before["code"], "second_factor_needed", "{login}: {before}");
        let wrong = services
            .rejection_code(by, "log_in", with_factor(&login, "1"))
            .await;
        assert_eq!(wrong, "wrong_second_factor", "{login}");
        let right = with_factor(&login, &codes.pop().expect("enough codes"));
        assert_eq!(
            services.call_ok(by, "log_in", right).await["user"],
            ann["user"]
        );
    };
    let mail = async || services.code_mail(Auth::Anonymous, ANN, ANN).await;
    assert_needs_factor(Auth::Anonymous, by_password()).await;
    assert_needs_factor(Auth::Token(&linked), json!({"provider": true})).await;
    let link = json!({"link": link_in(&mail().await, "#link=")});
    assert_needs_factor(Auth::Anonymous, link.clone()).await;
    let used = services
        .rejection_code(Auth::Anonymous, "log_in", link)
        .await;
    assert_eq!(used, "code_expired");
    let code = code_in(&services.code_mail(Auth::Anonymous, phone, sms).await);
    assert_needs_factor(Auth::Anonymous, json!({"who": phone, "code": code})).await;
    let guest = grid.call(reqwest::Method::POST, "/v1/guests", None, &[], None);
    let (guest, code) = (guest.await.1, code_in(&mail().await));
    assert_needs_factor(Auth::Login(&guest), json!({"who": ANN, "code": code})).await;

    let (code, new_password) = (code_in(&mail().await), "a lantern under snow");
    let guess = json!({"who": ANN, "code": "none"});
    let guessed = services
        .rejection_code(Auth::Anonymous, "log_in", guess)
        .await;
    assert_eq!(guessed, "wrong_code", "the first factor is checked first");
    let reset = json!({"who": ANN, "code": code, "new_password": new_password});
    let rejected = services
        .rejection_code(Auth::Anonymous, "log_in", reset.clone())
        .await;
    assert_eq!(rejected, "second_factor_needed");
    let still_open = services.renew_session(&ann).await;
    assert_eq!(still_open["user"], ann["user"], "the reset changed nothing");
    assert_needs_factor(Auth::Anonymous, reset).await;
    assert_needs_factor(
        Auth::Anonymous,
        json!({"who": ANN, "password": new_password}),
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn more_gateways_and_logins_give_no_second_use_of_a_code_and_no_more_guesses() {
    let nodes = Grid::three_nodes().await;
    let node_services = join_all(nodes.iter().map(|node| MockServices::start(node, &[]))).await;
    // Any node may send the email, each to its own mail server.
    let request = json!({ "who": ANN });
    node_services[0]
        .call_ok(Auth::Anonymous, "ask_code", request)
        .await;
    let mails = node_services
        .iter()
        .map(|services| Box::pin(services.mail(ANN, "")));
    let code = code_in(&futures_util::future::select_all(mails).await.0);
    let first = json!({"who": ANN, "code": code, "new_password": PASSWORD});
    let ann = node_services[0]
        .call_ok(Auth::Anonymous, "log_in", first)
        .await;
    let app = TotpApp::enrol(&node_services[0], &ann).await;
    let everywhere = async |code: &str| {
        let login = with_factor(&by_password(), code);
        let logins = (node_services.iter())
            .map(|services| services.rejection_code(Auth::Anonymous, "log_in", login.clone()));
        let mut rejections = join_all(logins).await;
        rejections.sort();
        rejections
    };
    let (wrong, paused) = ("wrong_second_factor", "slow_down");
    assert_eq!(everywhere(&app.next_code()).await, ["", wrong, wrong]);
    let recovery_code = &app.recovery_codes[0];
    assert_eq!(everywhere(recovery_code).await, ["", wrong, wrong]);

    assert_eq!(everywhere("1").await, [wrong, wrong, wrong]);
    assert_eq!(everywhere("2").await, [paused, wrong, wrong]);
    assert_eq!(everywhere(&app.next_code()).await, [paused; 3]);
    let recovery = with_factor(&by_password(), &app.recovery_codes[1]);
    node_services[1]
        .call_ok(Auth::Anonymous, "log_in", recovery)
        .await;
}
