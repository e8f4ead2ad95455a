//! Access control for WebSocket handshakes.

use gateway::{Mode, TokenSpec};
use reqwest::StatusCode;
use serde_json::json;

use super::wire::{CLIENT_IP, RawSocket, body, send_raw, socket_path, upgrade};
use crate::accounts::identity_provider::{now_s, own_key};
use crate::harness::{Grid, person};

#[tokio::test]
async fn a01_pages_of_other_origins_get_no_socket() {
    let grid = Grid::start().await;
    for origin in [
        "http://evil.example",
        "https://localhost.evil.example",
        "null",
        "file://",
    ] {
        let header = format!("origin: {origin}\r\n");
        let raw =
            RawSocket::open(&grid, CLIENT_IP, &upgrade(&socket_path(person(1)), &header)).await;
        assert!(
            raw.head.starts_with("HTTP/1.1 403 "),
            "{origin}: {}",
            raw.head
        );
    }
    let twice = "origin: http://localhost\r\norigin: http://evil.example\r\n";
    let raw = RawSocket::open(&grid, CLIENT_IP, &upgrade(&socket_path(person(1)), twice)).await;
    assert!(raw.head.starts_with("HTTP/1.1 403 "), "{}", raw.head);
    let own = "origin: http://localhost:8080\r\n";
    let raw = RawSocket::open(&grid, CLIENT_IP, &upgrade(&socket_path(person(1)), own)).await;
    assert!(raw.is_open(), "{}", raw.head);
    grid.stop().await;
}

#[tokio::test]
async fn a02_a_handshake_that_violates_rfc_6455_is_rejected() {
    let grid = Grid::start().await;
    let good = upgrade(&socket_path(person(1)), "");
    let bad = [
        (good.replace("version: 13", "version: 8"), 426),
        (good.replace("upgrade: websocket", "upgrade: h2c"), 426),
        (
            good.replace("connection: upgrade", "connection: keep-alive"),
            426,
        ),
        (good.replacen("GET", "POST", 1), 426),
        (good.replace("sec-websocket-key", "x-key"), 400),
        (
            upgrade(&socket_path(person(1)), "sec-websocket-protocol: other\r\n"),
            400,
        ),
    ];
    for (request, status) in bad {
        let raw = RawSocket::open(&grid, CLIENT_IP, &request).await;
        let expected = format!("HTTP/1.1 {status} ");
        assert!(raw.head.starts_with(&expected), "{request}{}", raw.head);
    }
    grid.stop().await;
}

#[tokio::test]
async fn a04_a_token_in_the_url_is_ignored() {
    let mode = Mode::Token {
        own_key: Some(own_key().public()),
    };
    let grid = Grid::in_mode(mode, |settings| settings.identity.guests_may_watch = false).await;
    let order = TokenSpec {
        user: person(7),
        roles: &["bidder".to_owned()],
        issued_at_s: now_s().unsigned_abs(),
        life_s: 300,
    };
    let token = own_key().issue(&order).expect("a token");
    for name in ["token", "access_token", "authorization", "bearer", "ticket"] {
        let refused = grid.try_connect(&format!("{name}={token}"), &[]).await;
        assert_eq!(refused.err(), Some(StatusCode::UNAUTHORIZED), "{name}");
    }
    // A self-declared user ID is rejected too.
    let self_declared = grid
        .try_connect(&format!("user_id={}", person(7)), &[])
        .await;
    assert_eq!(self_declared.err(), Some(StatusCode::UNAUTHORIZED));
    let request = format!(
        "GET /v1/me/bids?access_token={token} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\
         x-user-id: {}\r\n\r\n",
        person(7)
    );
    let answer = send_raw(&grid, CLIENT_IP, &request).await;
    assert_eq!(body(&answer)["code"], "unauthenticated", "{answer}");
    let auth = format!("Bearer {token}");
    let mut client = grid
        .try_connect("", &[("authorization", &auth)])
        .await
        .expect("in the header it counts");
    client.data(json!({"type": "ping"})).await;
    grid.stop().await;
}
