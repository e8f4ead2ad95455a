//! Sessions, account changes, roles, and account deletion.

use reqwest::Method;
use serde_json::{Value, json};

use super::mock_services::{Auth, MockServices, PASSWORD, code_in, link_in, poll_until};
use crate::accounts::identity_provider::{Provider, RSA, bearer, claims};
use crate::harness::{Grid, person, text};

const ANN: &str = "ann@example.com";

#[tokio::test]
async fn a_stolen_phone_is_logged_out_and_the_other_devices_stay() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let phone = services
        .log_in_with(Auth::Anonymous, ANN, json!({"label": "Phone"}))
        .await;
    let tablet = services.log_in(ANN).await;
    let laptop = services.log_in(ANN).await;
    let auth = bearer(&text(&phone["access_token"]));
    let auth = [("authorization", auth.as_str())];
    let (_, ticket) = grid
        .call(Method::POST, "/v1/ws-tickets", None, &auth, None)
        .await;
    let query = format!("ticket={}", text(&ticket["ticket"]));
    let mut socket = grid.try_connect(&query, &[]).await.expect("a connection");

    let account = services
        .call_ok(Auth::Login(&laptop), "account", json!({}))
        .await;
    let sessions = account["sessions"].as_array().expect("a list");
    assert_eq!(
        sessions
            .iter()
            .filter(|one| one["is_this"] == false)
            .count(),
        2
    );
    let stolen = sessions
        .iter()
        .find(|one| one["label"] == "Phone")
        .expect("listed");
    let end = json!({"session_id": stolen["session_id"]});
    let eve = services.log_in("eve@example.com").await;
    services
        .call_ok(Auth::Login(&eve), "end_session", end.clone())
        .await;
    assert_eq!(
        services.renew_session(&phone).await["user"],
        phone["user"],
        "a user cannot end another user's session"
    );
    services
        .call_ok(Auth::Login(&laptop), "end_session", end)
        .await;
    assert_eq!(
        socket.expect_type("goodbye").await["data"]["reason"],
        "session_revoked"
    );
    services.await_session_end(&phone).await;
    assert_eq!(services.renew_session(&tablet).await["user"], phone["user"]);

    let again = services
        .log_in_with(Auth::Login(&laptop), ANN, json!({}))
        .await;
    assert_eq!(
        services.renew_session(&laptop).await["code"],
        "unauthenticated",
        "each login has tokens of its own"
    );
    let auth = bearer(&text(&again["access_token"]));
    grid.call(
        Method::POST,
        "/v1/logout",
        None,
        &[("authorization", &auth)],
        None,
    )
    .await;
    for login in [&tablet, &again] {
        services.await_session_end(login).await;
    }
    let back = services.log_in(ANN).await;
    services
        .call_ok(Auth::Login(&back), "account", json!({}))
        .await;
}

#[tokio::test]
async fn a_new_password_needs_the_old_one_or_a_code_and_ends_the_other_sessions() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let first = services
        .log_in_with(Auth::Anonymous, ANN, json!({"new_password": PASSWORD}))
        .await;
    let by = |password: &str| json!({"who": ANN, "password": password});
    let second = services
        .call_ok(Auth::Anonymous, "log_in", by(PASSWORD))
        .await;
    let long = "ночью все кошки серы, ".repeat(4);
    let change = |old: &str| json!({"password": long, "old_password": old});
    assert_eq!(
        services
            .rejection_code(Auth::Login(&second), "change_account", change(""))
            .await,
        "wrong_login"
    );
    services
        .call_ok(Auth::Login(&second), "change_account", change(PASSWORD))
        .await;
    services.await_session_end(&first).await;
    services
        .mail(ANN, "The password of your account was changed")
        .await;
    assert_eq!(
        services
            .rejection_code(Auth::Anonymous, "log_in", by(PASSWORD))
            .await,
        "wrong_login"
    );
    assert_eq!(
        services
            .rejection_code(Auth::Anonymous, "log_in", by(long.trim()))
            .await,
        "wrong_login"
    );
    services.call_ok(Auth::Anonymous, "log_in", by(&long)).await;

    services
        .log_in_with(
            Auth::Anonymous,
            ANN,
            json!({"new_password": "it was forgotten again"}),
        )
        .await;
    services.await_session_end(&second).await;
    services
        .mail(ANN, "The password of your account was changed")
        .await;
    services
        .call_ok(Auth::Anonymous, "log_in", by("it was forgotten again"))
        .await;
}

#[tokio::test]
async fn phone_and_login_are_unique_and_a_new_phone_or_email_notifies_the_owner() {
    let grid =
        Grid::with(|settings| settings.identity.phone_mail = Some("{phone}@sms.test".to_owned()))
            .await;
    let services = MockServices::start(&grid, &[]).await;
    let (ann, ben) = (
        services.log_in(ANN).await,
        services.log_in("ben@example.com").await,
    );
    let change = async |of: &Value, what| {
        services
            .rejection_code(Auth::Login(of), "change_account", what)
            .await
    };

    assert_eq!(change(&ann, json!({"login": "Annie"})).await, "");
    assert_eq!(change(&ben, json!({"login": "ANNIE"})).await, "taken");
    let code = code_in(&services.code_mail(Auth::Anonymous, "annie", ANN).await);
    let by_login = services
        .call_ok(
            Auth::Anonymous,
            "log_in",
            json!({"who": "annie", "code": code}),
        )
        .await;
    assert_eq!(by_login["user"], ann["user"]);

    let (phone, sms) = ("+49 (0)170 123-4567", "491701234567@sms.test");
    assert_eq!(
        change(&ann, json!({"phone": phone, "code": "123456"})).await,
        "code_expired"
    );
    for (who, outcome) in [(&ann, ""), (&ben, "taken")] {
        let code = code_in(&services.code_mail(Auth::Login(who), phone, sms).await);
        assert_eq!(
            change(who, json!({"phone": "00491701234567", "code": code})).await,
            outcome
        );
    }
    services
        .mail(ANN, "The phone number of your account was changed")
        .await;

    let new = "ann@new.example";
    let bypass = services.rejection_code(Auth::Login(&ann), "set_person", json!({ "mail": new }));
    assert_eq!(bypass.await, "bad_request");
    let mail = services.code_mail(Auth::Login(&ann), new, new).await;
    assert_eq!(link_in(&mail, "#link="), None);
    assert_eq!(
        change(&ann, json!({"mail": new, "code": code_in(&mail)})).await,
        ""
    );
    for address in [ANN, new] {
        services
            .mail(address, "The email address of your account was changed")
            .await;
    }
    assert_eq!(services.log_in(new).await["user"], ann["user"]);
    assert_ne!(
        services.log_in(ANN).await["user"],
        ann["user"],
        "the old address no longer logs in to the account"
    );
}

#[tokio::test]
async fn managers_grant_roles_and_revocation_is_immediate() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider
        .grid(|identity| identity.accounts = Some(true))
        .await;
    let services = MockServices::start(&grid, &[]).await;
    let manager = RSA.sign(&claims(person(9), &["manager"]));
    let ann = services.log_in(ANN).await;
    let roles = |roles: &[&str]| json!({"who": "ANN@example.com", "roles": roles});
    assert_eq!(
        services
            .rejection_code(Auth::Login(&ann), "set_roles", roles(&["manager"]))
            .await,
        "forbidden"
    );
    services
        .call_ok(Auth::Token(&manager), "set_roles", roles(&["manager"]))
        .await;
    services
        .await_token_rejected(&text(&ann["access_token"]))
        .await;
    let promoted = services.renew_session(&ann).await;
    let listed = json!({"staff": [{"user": ann["user"], "mail": ANN, "roles": ["manager"]}]});
    assert_eq!(
        services
            .call_ok(Auth::Login(&promoted), "staff", json!({}))
            .await,
        listed
    );

    services
        .call_ok(Auth::Token(&manager), "set_roles", roles(&[]))
        .await;
    services
        .await_token_rejected(&text(&promoted["access_token"]))
        .await;
    let demoted = services.renew_session(&ann).await;
    assert_eq!(
        services
            .rejection_code(Auth::Login(&demoted), "staff", json!({}))
            .await,
        "forbidden"
    );
    assert_eq!(
        services
            .call_ok(Auth::Token(&manager), "staff", json!({}))
            .await,
        json!({"staff": []})
    );
}

#[tokio::test]
async fn an_erased_user_is_logged_out_and_their_handles_are_released() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let (ann, ben) = (
        services.log_in(ANN).await,
        services.log_in("ben@example.com").await,
    );
    let login = json!({"login": "annie"});
    services
        .call_ok(Auth::Login(&ann), "change_account", login.clone())
        .await;
    services
        .call_ok(Auth::Login(&ann), "forget_person", json!({}))
        .await;
    services.await_session_end(&ann).await;
    poll_until("her login is free", async || {
        let rejection = services
            .rejection_code(Auth::Login(&ben), "change_account", login.clone())
            .await;
        rejection.is_empty().then_some(())
    })
    .await;
    let whom = services
        .call_ok(Auth::Login(&ben), "whom", json!({ "mail": ANN }))
        .await;
    assert_eq!(whom, json!({"is_known": false}));
}
