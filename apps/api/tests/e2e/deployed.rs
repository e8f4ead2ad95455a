//! A gateway in mode `token` with a `public_url`, as our deployment files set it up.

use gateway::Mode;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::accounts::identity_provider::{bearer, own_key};
use crate::accounts::tokens::own_token;
use crate::harness::{Grid, event_body, text};
use crate::ticketing::phones::{PASS_TYPE, apple_settings, pass_json};

fn token_mode() -> Mode {
    let own_key = Some(own_key().public());
    Mode::Token { own_key }
}

#[tokio::test]
async fn pages_at_the_public_url_are_allowed_and_no_others() {
    let grid = Grid::in_mode(token_mode(), |settings| {
        settings.public_url = Some("https://Tickets.example:443/".to_owned());
        settings.identity.allowed_origins = vec!["https://shop.example".to_owned()];
    })
    .await;
    let login = bearer(&own_token(&own_key(), &["bidder"]));
    for (origin, is_allowed) in [
        ("https://tickets.example", true),
        ("https://shop.example", true),
        ("http://tickets.example", false),
        ("https://tickets.example:8443", false),
        ("https://www.tickets.example", false),
    ] {
        let headers = [("authorization", login.as_str()), ("origin", origin)];
        let request = grid.call(
            Method::POST,
            "/v1/ws-tickets",
            None,
            &headers,
            Some(json!({})),
        );
        let (status, answer) = request.await;
        assert_eq!(status.is_success(), is_allowed, "{origin}: {answer}");
    }
    // iOS offers push only to a site that it can install.
    let (_, manifest) = grid.get("/web/site.webmanifest").await;
    assert_eq!(manifest["display"], "standalone");
    let icon = text(&manifest["icons"][0]["src"]);
    assert_eq!(grid.get(&icon).await.0, StatusCode::OK);
    grid.stop().await;
}

#[tokio::test]
async fn apple_wallet_registers_and_updates_a_pass_with_its_own_token() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::in_mode(token_mode(), |settings| {
        settings.public_url = Some("https://tickets.example".to_owned());
        settings.passes.apple = Some(apple_settings(folder.path()));
        settings.identity.buyers_may_confirm = true;
    })
    .await;
    let buyer = bearer(&own_token(&own_key(), &["bidder", "host"]));
    let post = async |login: &str, path: &str, body: Value| {
        let headers = [("authorization", login)];
        grid.call(Method::POST, path, None, &headers, Some(body))
            .await
    };
    let get = async |login: &str, path: String| {
        let request = grid.http.get(grid.url(&path));
        let sent = request.header("authorization", login).send();
        sent.await.expect("a response")
    };
    let (_, event) = post(&buyer, "/v1/events", event_body(60)).await;
    let holds = format!("/v1/events/{}/holds", text(&event["event_id"]));
    let (_, held) = post(&buyer, &holds, json!({"quantity": 1})).await;
    let confirm = format!("{holds}/{}/confirm", text(&held["hold_id"]));
    let (_, sold) = post(&buyer, &confirm, json!({"payment_reference": "p"})).await;
    let ticket = text(&sold["tickets"][0]["ticket_id"]);
    let pass = pass_json(get(&buyer, format!("/v1/me/tickets/{ticket}/pkpass")).await).await;

    let serial = text(&pass["serialNumber"]);
    let wallet = format!("ApplePass {}", text(&pass["authenticationToken"]));
    let registration = format!("/passes/v1/devices/phone/registrations/{PASS_TYPE}/{serial}");
    for (login, expected) in [
        ("ApplePass another", StatusCode::UNAUTHORIZED),
        (&buyer, StatusCode::UNAUTHORIZED),
        (&wallet, StatusCode::CREATED),
    ] {
        let (status, _) = post(login, &registration, json!({"pushToken": "0123abcd"})).await;
        assert_eq!(status, expected, "{login}");
    }
    let latest = get(&wallet, format!("/passes/v1/passes/{PASS_TYPE}/{serial}")).await;
    assert_eq!(pass_json(latest).await["barcodes"], pass["barcodes"]);
    let elsewhere = get(&wallet, "/v1/orders".to_owned()).await;
    assert_eq!(elsewhere.status(), StatusCode::UNAUTHORIZED);
    grid.stop().await;
}
