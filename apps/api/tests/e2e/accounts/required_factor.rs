//! The setting `second_factor_roles`, and resets by managers.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use credentials::testing::Authenticator;
use gateway::TokenSpec;
use grid_config::ProtectedRole;
use serde_json::{Value, json};

use super::mock_services::{Auth, MockServices, user_id};
use super::second_factor::{ANN, TotpApp, by_password, register, with_factor};
use crate::accounts::identity_provider::{Provider, RSA, bearer, claims, now_s, own_key};
use crate::harness::{Client, Grid, event_body, in_hours, person, text};

const NEEDED: &str = "second_factor_needed";

async fn requiring(provider: &Provider, roles: &[ProtectedRole]) -> Grid {
    let grid = provider.grid(|identity| {
        identity.accounts = Some(true);
        identity.second_factor_roles = roles.to_vec();
    });
    grid.await
}

fn operators_token() -> String {
    let order = TokenSpec {
        user: person(9),
        roles: &["manager".to_owned()],
        issued_at_s: now_s().unsigned_abs(),
        life_s: 600,
    };
    own_key().issue(&order).expect("a token")
}

fn providers_token(user: u128, role: &str, amr: &[&str]) -> String {
    let mut claims = claims(person(user), &[role]);
    claims["amr"] = json!(amr);
    RSA.sign(&claims)
}

/// The `reason` of a rejection, or else its code; empty if the call succeeds.
async fn reason(services: &MockServices<'_>, by: Auth<'_>, name: &str, data: Value) -> String {
    let answer = services.call(by, name, data).await;
    let reason = answer["data"]["reason"].as_str();
    reason.or(answer["code"].as_str()).unwrap_or("").to_owned()
}

async fn connect(grid: &Grid, token: &str) -> Client {
    let token = bearer(token);
    let connected = grid.try_connect("", &[("authorization", &token)]).await;
    connected.expect("a connection")
}

/// Registers Ann as a manager and host, and returns her login without a second factor.
async fn appoint(services: &MockServices<'_>, operator: &str) -> Value {
    let ann = register(services).await;
    let roles = json!({"who": ANN, "roles": ["manager", "host"]});
    services
        .call_ok(Auth::Token(operator), "set_roles", roles)
        .await;
    services
        .await_token_rejected(&text(&ann["access_token"]))
        .await;
    services.renew_session(&ann).await
}

#[tokio::test]
async fn listed_roles_count_only_with_a_second_factor_until_a_manager_resets_it() {
    let provider = Provider::start(&[RSA]).await;
    let grid = requiring(&provider, &[ProtectedRole::Manager, ProtectedRole::Host]).await;
    let (services, operator) = (MockServices::start(&grid, &[]).await, operators_token());
    let ann = appoint(&services, &operator).await;
    let by = Auth::Login(&ann);
    let event = services.call_ok(Auth::Token(&operator), "create_event", event_body(60));
    let event_id = event.await["event_id"].clone();
    for (name, data) in [
        ("staff", json!({})),
        ("create_event", event_body(60)),
        ("event_office", json!({ "event_id": event_id })),
    ] {
        assert_eq!(reason(&services, by, name, data).await, NEEDED, "{name}");
    }
    let account = services.call_ok(by, "account", json!({})).await;
    assert_eq!(account["needs_second_factor"], true);
    let mut socket = connect(&grid, &text(&ann["access_token"])).await;
    let rejected = socket
        .expect_error(json!({"type": "staff"}), "forbidden")
        .await;
    assert_eq!(rejected["detail"]["reason"], NEEDED);
    let hold = json!({"type": "hold_seats", "event_id": event_id, "seats": ["A-1-1"], "key": "h"});
    socket.data(hold).await;

    let app = TotpApp::enrol(&services, &ann).await;
    let verified = services.renew_session(&ann).await;
    let renew = json!({"type": "authenticate", "token": verified["access_token"]});
    socket.data(renew).await;
    let staff = socket.data(json!({"type": "staff"})).await;
    assert_eq!(staff["staff"][0]["has_second_factor"], true);
    let login = with_factor(&by_password(), &app.recovery_codes[0]);
    let second = services.call_ok(Auth::Anonymous, "log_in", login).await;
    let (by, reset) = (Auth::Login(&second), json!({ "who": ANN }));
    services.call_ok(by, "create_event", event_body(60)).await;

    let own = reason(&services, by, "reset_second_factor", reset.clone()).await;
    assert_eq!(own, "forbidden");
    services
        .call_ok(Auth::Token(&operator), "reset_second_factor", reset)
        .await;
    services.await_session_end(&second).await;
    services.mail(ANN, "A manager has reset").await;
    let again = services
        .call_ok(Auth::Anonymous, "log_in", by_password())
        .await;
    let listed = reason(&services, Auth::Login(&again), "staff", json!({})).await;
    assert_eq!(listed, NEEDED);
}

#[tokio::test]
async fn a_passkey_is_two_factors_and_a_password_alone_cannot_add_another() {
    let provider = Provider::start(&[RSA]).await;
    let grid = requiring(&provider, &[ProtectedRole::Manager]).await;
    let services = MockServices::start(&grid, &[]).await;
    let ann = appoint(&services, &operators_token()).await;
    let challenge = async || {
        let reply = services
            .call_ok(Auth::Anonymous, "passkey_challenge", json!({}))
            .await;
        let bytes = URL_SAFE_NO_PAD.decode(text(&reply["challenge"]));
        bytes.expect("base64url")
    };
    let (key, origin) = (Authenticator::new(), "http://localhost:7700");
    let add = async |key: &Authenticator| json!({"add_passkey": key.create(&challenge().await, origin).to_json()});
    let by = Auth::Login(&ann);
    let account = services
        .call_ok(by, "change_account", add(&key).await)
        .await;
    let id = &account["passkeys"][0]["id"];
    for (name, data) in [
        ("start_totp", json!({})),
        ("change_account", add(&Authenticator::new()).await),
        ("change_account", json!({ "remove_passkey": id })),
    ] {
        assert_eq!(reason(&services, by, name, data).await, NEEDED, "{name}");
    }
    let renewed = services.renew_session(&ann).await;
    let listed = reason(&services, Auth::Login(&renewed), "staff", json!({})).await;
    assert_eq!(listed, NEEDED);

    let by_passkey = async || {
        let mut passkey = key.get(&challenge().await, origin).to_json();
        passkey["id"] = id.clone();
        passkey["user_handle"] = URL_SAFE_NO_PAD.encode(user_id(&ann)).into();
        let login = json!({ "passkey": passkey });
        services.call_ok(Auth::Anonymous, "log_in", login).await
    };
    TotpApp::enrol(&services, &by_passkey().await).await;
    let without_code = by_passkey().await;
    services
        .call_ok(Auth::Login(&without_code), "staff", json!({}))
        .await;
}

#[tokio::test]
async fn a_providers_roles_and_named_staff_need_the_claim_amr() {
    let provider = Provider::start(&[RSA]).await;
    let grid = requiring(&provider, &[ProtectedRole::Manager, ProtectedRole::Staff]).await;
    let services = MockServices::start(&grid, &[]).await;
    for (role, amr, expected) in [
        ("manager", &["pwd"][..], NEEDED),
        ("admin", &[][..], NEEDED),
        ("bidder", &[][..], "role_missing"),
        ("manager", &["pwd", "mfa"][..], ""),
    ] {
        let token = providers_token(1, role, amr);
        let listed = reason(&services, Auth::Token(&token), "staff", json!({})).await;
        assert_eq!(listed, expected, "{role} {amr:?}");
    }

    // The role `host` is not listed, so the host needs no second factor.
    let (host, operator) = (providers_token(2, "host", &[]), operators_token());
    let host = Auth::Token(&host);
    let event_id = services.call_ok(host, "create_event", event_body(60)).await["event_id"].clone();
    let edit = json!({"event_id": event_id, "staff": [{"user": person(3), "may": ["orders"]}]});
    services.call_ok(host, "edit_event", edit).await;
    let issuer = json!({"name": "Hall & Sons", "address": "York"});
    let terms = json!({"title": "Sale", "currency": "EUR", "first_end": in_hours(2), "issuer": issuer, "staff": [person(3)]});
    let sale = services.call_ok(host, "create_sale", json!({ "terms": terms }));
    let of_sale = json!({"sale_id": sale.await["sale_id"]});
    services
        .call_ok(host, "sale_paddles", of_sale.clone())
        .await;
    let agents = json!({"staff": [{"user": person(3), "role": "agent"}]});
    services
        .call_ok(Auth::Token(&operator), "set_desk", agents)
        .await;
    for (amr, is_staff) in [("pwd", false), ("mfa", true)] {
        let token = providers_token(3, "bidder", &[amr]);
        for (name, data) in [
            ("event_orders", json!({ "event_id": event_id })),
            ("sale_paddles", of_sale.clone()),
            ("desk", json!({})),
            ("be_present", json!({})),
        ] {
            let rejection = reason(&services, Auth::Token(&token), name, data).await;
            assert_eq!(rejection.is_empty(), is_staff, "{name}: {rejection}");
        }
        let mut socket = connect(&grid, &token).await;
        let watched = socket.request(json!({"type": "subscribe", "topic": "desk"}));
        assert_eq!(watched.await["type"] == "snapshot", is_staff);
    }
}
