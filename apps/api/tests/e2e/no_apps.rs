//! A gateway without applications, in front of a grid without them.

use gateway::{IdentityKey, Mode, TokenSpec};
use reqwest::StatusCode;
use serde_json::{Value, json};
use test_support::modules::COUNTER;

use crate::described::units::deploy;
use crate::harness::{Grid, person};

#[tokio::test]
async fn units_and_the_console_are_served_and_the_applications_are_not() {
    let grid = Grid::without_apps(Mode::Trusted).await;
    deploy(&grid, COUNTER, "").await;
    let (entity, mut watcher) = ("counter/counter/a", grid.connect(person(1)).await);
    let subscribe = json!({"type": "subscribe", "topic": "unit", "entity": entity});
    assert_eq!(watcher.request(subscribe).await["type"], "snapshot");
    let add = format!("/v1/units/{entity}/add");
    let (status, body) = grid.post(&add, person(2), json!({"amount": 1})).await;
    assert_eq!(status, StatusCode::OK, "{body}");
    watcher.expect_type("unit_event").await;
    let get = json!({"type": "unit_query", "data": {"entity": entity, "name": "get"}});
    assert_eq!(watcher.data(get).await["value"], 1);
    let (_, records) = grid.admin("/admin/v1/partitions/0/records").await;
    assert!(records["items"][0]["data"].is_object(), "{records}");

    watcher
        .expect_error(json!({"type": "wallets"}), "bad_request")
        .await;
    watcher
        .expect_error(
            json!({"type": "subscribe", "event_id": person(1)}),
            "not_found",
        )
        .await;
    let fetch = async |path| {
        grid.http
            .get(grid.url(path))
            .send()
            .await
            .expect("a response")
    };
    for path in [
        "/console",
        "/web/icon.svg",
        "/web/spacegrid.js",
        "/openapi.json",
        "/asyncapi.json",
        "/v1/login",
    ] {
        assert_eq!(fetch(path).await.status(), StatusCode::OK, "{path}");
    }
    for path in ["/events", "/v1/events", "/v1/ticket-key", "/web/style.css"] {
        assert_eq!(fetch(path).await.status(), StatusCode::NOT_FOUND, "{path}");
    }
    let home = fetch("/").await;
    assert!(home.url().path() == "/console" || home.headers()["location"] == "/console");
    grid.stop().await;
}

#[tokio::test]
async fn a_token_admits_a_units_command_until_its_user_logs_out() {
    let key = IdentityKey::from_seed(&[3; 32]);
    let grid = Grid::without_apps(Mode::Token {
        own_key: Some(key.public()),
    })
    .await;
    deploy(&grid, COUNTER, "").await;
    let token = key
        .issue(&TokenSpec {
            user: person(1),
            roles: &[],
            issued_at_s: jiff::Timestamp::now().as_second() as u64,
            life_s: 600,
        })
        .expect("a token");
    let post = async |path, body: Value| {
        let request = grid.http.post(grid.url(path)).bearer_auth(&token);
        request
            .json(&body)
            .send()
            .await
            .expect("a response")
            .status()
    };
    let add = || post("/v1/units/counter/counter/a/add", json!({"amount": 1}));
    assert_eq!(add().await, StatusCode::OK);
    assert_eq!(post("/v1/logout", json!({})).await, StatusCode::OK);
    crate::harness::with_timeout("the revocation", async {
        while add().await != StatusCode::UNAUTHORIZED {}
    })
    .await;
    grid.stop().await;
}
