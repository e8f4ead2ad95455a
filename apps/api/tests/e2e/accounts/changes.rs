//! Sessions, account changes, roles, and account deletion.

use reqwest::Method;
use serde_json::{Value, json};

use super::mock_services::{By, MockServices, PASSWORD, code_in, link_in, once};
use crate::accounts::identity_provider::{Provider, RSA, bearer, claims};
use crate::harness::{Grid, person, text};

const ANN: &str = "ann@example.com";

#[tokio::test]
async fn a_stolen_phone_is_logged_out_and_the_other_devices_stay() {
    let grid = Grid::start().await;
    let post = MockServices::start(&grid, &[]).await;
    let phone = post
        .enter_with(By::Anonymous, ANN, json!({"label": "Phone"}))
        .await;
    let tablet = post.enter(ANN).await;
    let laptop = post.enter(ANN).await;
    let shown = bearer(&text(&phone["access_token"]));
    let shown = [("authorization", shown.as_str())];
    let (_, ticket) = grid
        .call(Method::POST, "/v1/ws-tickets", None, &shown, None)
        .await;
    let query = format!("ticket={}", text(&ticket["ticket"]));
    let mut socket = grid.try_connect(&query, &[]).await.expect("a connection");

    let account = post.done(By::Login(&laptop), "account", json!({})).await;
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
    let eve = post.enter("eve@example.com").await;
    post.done(By::Login(&eve), "end_session", end.clone()).await;
    assert_eq!(
        post.renewed(&phone).await["user"],
        phone["user"],
        "a user cannot end another user's session"
    );
    post.done(By::Login(&laptop), "end_session", end).await;
    assert_eq!(
        socket.expect_type("goodbye").await["data"]["reason"],
        "session_revoked"
    );
    post.has_ended(&phone).await;
    assert_eq!(post.renewed(&tablet).await["user"], phone["user"]);

    let again = post.enter_with(By::Login(&laptop), ANN, json!({})).await;
    assert_eq!(
        post.renewed(&laptop).await["code"],
        "unauthenticated",
        "each login has tokens of its own"
    );
    let shown = bearer(&text(&again["access_token"]));
    grid.call(
        Method::POST,
        "/v1/logout",
        None,
        &[("authorization", &shown)],
        None,
    )
    .await;
    for login in [&tablet, &again] {
        post.has_ended(login).await;
    }
    let back = post.enter(ANN).await;
    post.done(By::Login(&back), "account", json!({})).await;
}

#[tokio::test]
async fn a_new_password_needs_the_old_one_or_a_code_and_ends_the_other_sessions() {
    let grid = Grid::start().await;
    let post = MockServices::start(&grid, &[]).await;
    let first = post
        .enter_with(By::Anonymous, ANN, json!({"new_password": PASSWORD}))
        .await;
    let by = |password: &str| json!({"who": ANN, "password": password});
    let second = post.done(By::Anonymous, "log_in", by(PASSWORD)).await;
    let long = "ночью все кошки серы, ".repeat(4);
    let change = |old: &str| json!({"password": long, "old_password": old});
    assert_eq!(
        post.rejection_code(By::Login(&second), "change_account", change(""))
            .await,
        "wrong_login"
    );
    post.done(By::Login(&second), "change_account", change(PASSWORD))
        .await;
    post.has_ended(&first).await;
    post.mail(ANN, "The password of your account was changed")
        .await;
    assert_eq!(
        post.rejection_code(By::Anonymous, "log_in", by(PASSWORD))
            .await,
        "wrong_login"
    );
    assert_eq!(
        post.rejection_code(By::Anonymous, "log_in", by(long.trim()))
            .await,
        "wrong_login"
    );
    post.done(By::Anonymous, "log_in", by(&long)).await;

    post.enter_with(
        By::Anonymous,
        ANN,
        json!({"new_password": "it was forgotten again"}),
    )
    .await;
    post.has_ended(&second).await;
    post.mail(ANN, "The password of your account was changed")
        .await;
    post.done(By::Anonymous, "log_in", by("it was forgotten again"))
        .await;
}

#[tokio::test]
async fn phone_and_login_are_unique_and_a_new_phone_or_email_notifies_the_owner() {
    let grid =
        Grid::with(|settings| settings.identity.phone_mail = Some("{phone}@sms.test".to_owned()))
            .await;
    let post = MockServices::start(&grid, &[]).await;
    let (ann, ben) = (post.enter(ANN).await, post.enter("ben@example.com").await);
    let change = async |of: &Value, what| {
        post.rejection_code(By::Login(of), "change_account", what)
            .await
    };

    assert_eq!(change(&ann, json!({"login": "Annie"})).await, "");
    assert_eq!(change(&ben, json!({"login": "ANNIE"})).await, "taken");
    let code = code_in(&post.code_mail(By::Anonymous, "annie", ANN).await);
    let by_login = post
        .done(
            By::Anonymous,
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
        let code = code_in(&post.code_mail(By::Login(who), phone, sms).await);
        assert_eq!(
            change(who, json!({"phone": "00491701234567", "code": code})).await,
            outcome
        );
    }
    post.mail(ANN, "The phone number of your account was changed")
        .await;

    let new = "ann@new.example";
    let around = post.rejection_code(By::Login(&ann), "set_person", json!({ "mail": new }));
    assert_eq!(around.await, "bad_request");
    let mail = post.code_mail(By::Login(&ann), new, new).await;
    assert_eq!(link_in(&mail, "#link="), None);
    assert_eq!(
        change(&ann, json!({"mail": new, "code": code_in(&mail)})).await,
        ""
    );
    for address in [ANN, new] {
        post.mail(address, "The email address of your account was changed")
            .await;
    }
    assert_eq!(post.enter(new).await["user"], ann["user"]);
    assert_ne!(
        post.enter(ANN).await["user"],
        ann["user"],
        "the old one opens it no more"
    );
}

#[tokio::test]
async fn managers_grant_roles_and_revocation_is_immediate() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider
        .grid(|identity| identity.accounts = Some(true))
        .await;
    let post = MockServices::start(&grid, &[]).await;
    let manager = RSA.sign(&claims(person(9), &["manager"]));
    let ann = post.enter(ANN).await;
    let roles = |roles: &[&str]| json!({"who": "ANN@example.com", "roles": roles});
    assert_eq!(
        post.rejection_code(By::Login(&ann), "set_roles", roles(&["manager"]))
            .await,
        "forbidden"
    );
    post.done(By::Token(&manager), "set_roles", roles(&["manager"]))
        .await;
    post.token_ends(&text(&ann["access_token"])).await;
    let risen = post.renewed(&ann).await;
    let listed = json!({"staff": [{"user": ann["user"], "mail": ANN, "roles": ["manager"]}]});
    assert_eq!(
        post.done(By::Login(&risen), "staff", json!({})).await,
        listed
    );

    post.done(By::Token(&manager), "set_roles", roles(&[]))
        .await;
    post.token_ends(&text(&risen["access_token"])).await;
    let fallen = post.renewed(&ann).await;
    assert_eq!(
        post.rejection_code(By::Login(&fallen), "staff", json!({}))
            .await,
        "forbidden"
    );
    assert_eq!(
        post.done(By::Token(&manager), "staff", json!({})).await,
        json!({"staff": []})
    );
}

#[tokio::test]
async fn an_erased_user_is_logged_out_and_their_handles_are_released() {
    let grid = Grid::start().await;
    let post = MockServices::start(&grid, &[]).await;
    let (ann, ben) = (post.enter(ANN).await, post.enter("ben@example.com").await);
    let login = json!({"login": "annie"});
    post.done(By::Login(&ann), "change_account", login.clone())
        .await;
    post.done(By::Login(&ann), "forget_person", json!({})).await;
    post.has_ended(&ann).await;
    once("her login is free", async || {
        let rejection = post
            .rejection_code(By::Login(&ben), "change_account", login.clone())
            .await;
        rejection.is_empty().then_some(())
    })
    .await;
    let whom = post
        .done(By::Login(&ben), "whom", json!({ "mail": ANN }))
        .await;
    assert_eq!(whom, json!({"is_known": false}));
}
