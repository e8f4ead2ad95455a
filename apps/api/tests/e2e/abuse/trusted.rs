//! Mode `trusted`: remote callers that arrive from a loopback address, by DNS rebinding or through a proxy.

use reqwest::{Method, StatusCode};

use super::wire::{CLIENT_IP, RawSocket, get, send_raw, socket_path, upgrade};
use crate::harness::{Grid, person};

#[tokio::test]
async fn a28_dns_rebinding_is_rejected() {
    let grid = Grid::start().await;
    let rebound = |request: String| request.replace("host: localhost", "host: evil.example:7700");
    for path in ["/", "/v1/auctions", "/metrics", "/admin/v1/status"] {
        let answer = send_raw(&grid, CLIENT_IP, &rebound(get(path, ""))).await;
        assert!(answer.starts_with("HTTP/1.1 403 "), "{path}: {answer}");
    }
    let raw = RawSocket::open(
        &grid,
        CLIENT_IP,
        &rebound(upgrade(&socket_path(person(1)), "")),
    )
    .await;
    assert!(raw.head.starts_with("HTTP/1.1 403 "), "{}", raw.head);
    let answer = send_raw(&grid, CLIENT_IP, &rebound(get("/ready", ""))).await;
    assert!(answer.starts_with("HTTP/1.1 200 "), "{answer}");
    grid.stop().await;
}

#[tokio::test]
async fn a29_a_proxied_request_cannot_claim_the_manager_role() {
    let grid = Grid::start().await;
    let event = grid.event(60).await;
    let tickets = format!("/v1/events/{event}/tickets");
    let show = async |more: &[(&str, &str)]| {
        let mut headers = vec![("x-roles", "manager")];
        headers.extend(more);
        let shown = grid.call(Method::GET, &tickets, Some(person(1)), &headers, None);
        shown.await.0
    };
    assert_eq!(show(&[]).await, StatusCode::OK);
    for name in ["x-forwarded-for", "forwarded", "via", "x-real-ip"] {
        let status = show(&[(name, "203.0.113.7")]).await;
        assert_eq!(status, StatusCode::FORBIDDEN, "{name}");
    }
    grid.stop().await;
}
