//! HTTP requests that are slow, oversized or ambiguous.

use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::wire::{CLIENT_IP, body, connect, exchange, get, read_until_closed, send_raw};
use crate::harness::{Grid, person, with_timeout};

#[tokio::test]
async fn a11_trickling_headers_time_out() {
    let grid = Grid::with(|settings| settings.edge.header_timeout_ms = 300).await;
    let mut stream = connect(&grid, CLIENT_IP).await;
    stream
        .write_all(b"GET /health HTTP/1.1\r\nhost: localhost\r\n")
        .await
        .expect("sent");
    // Trickling bytes does not keep the connection alive.
    with_timeout("the end", async {
        while stream.write_all(b"x").await.is_ok() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    })
    .await;
    grid.stop().await;
}

/// Load balancers keep idle connections open for reuse.
#[tokio::test]
async fn a_used_connection_is_kept_alive_for_the_next_request() {
    let grid = Grid::with(|settings| settings.edge.header_timeout_ms = 100).await;
    let mut stream = connect(&grid, CLIENT_IP).await;
    for _ in 0..3 {
        let request = b"GET /health HTTP/1.1\r\nhost: localhost\r\n\r\n";
        stream.write_all(request).await.expect("still open");
        let mut answer = Vec::new();
        while !answer.ends_with(b"}") {
            let read = with_timeout("an answer", stream.read_buf(&mut answer)).await;
            assert_ne!(read.expect("still open"), 0, "it was closed");
        }
        assert!(answer.starts_with(b"HTTP/1.1 200 "));
        tokio::time::sleep(Duration::from_millis(400)).await;
    }
    grid.stop().await;
}

#[tokio::test]
async fn a13_a_stalled_body_times_out() {
    let grid = Grid::with(|settings| settings.edge.body_timeout_ms = 300).await;
    let request = format!(
        "POST /v1/items HTTP/1.1\r\nhost: localhost\r\nx-user-id: {}\r\ncontent-length: 99\r\n\r\n{{",
        person(1)
    );
    let mut stream = connect(&grid, CLIENT_IP).await;
    stream.write_all(request.as_bytes()).await.expect("sent");
    let answer = read_until_closed(&mut stream).await;
    assert!(answer.starts_with("HTTP/1.1 400 "), "{answer}");
    assert!(answer.contains("did not arrive in time"), "{answer}");
    grid.stop().await;
}

#[tokio::test]
async fn a14_header_and_body_sizes_are_bounded() {
    let grid = Grid::start().await;
    let long = format!("x-long: {}\r\n", "x".repeat(64 << 10));
    let many: String = (0..100).map(|n| format!("x-{n}: x\r\n")).collect();
    let path = format!("/{}", "x".repeat(80 << 10));
    for request in [get("/health", &long), get("/health", &many), get(&path, "")] {
        let answer = exchange(connect(&grid, CLIENT_IP).await, request.as_bytes()).await;
        let is_refused = ["431", "414"]
            .iter()
            .any(|status| answer.starts_with(&format!("HTTP/1.1 {status} ")));
        assert!(is_refused || answer.is_empty(), "{answer:.200}");
    }
    // Only a venue's body may be large. The limit applies to `Content-Length`, or without it to the bytes received.
    let name = "x".repeat(300 << 10);
    let item = format!(r#"{{"name":"{name}"}}"#);
    let announced = format!(
        "POST /v1/items HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\nx-user-id: {}\r\n\
         content-length: {}\r\n\r\n{item}",
        person(1),
        item.len()
    );
    let chunked = format!(
        "POST /v1/items HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\nx-user-id: {}\r\n\
         transfer-encoding: chunked\r\n\r\n{:x}\r\n{item}\r\n0\r\n\r\n",
        person(1),
        item.len()
    );
    for request in [announced, chunked] {
        let answer = exchange(connect(&grid, CLIENT_IP).await, request.as_bytes()).await;
        // A connection that is closed with bytes unread may break before the answer is read.
        let is_too_large = body(&answer)["code"] == "message_too_large";
        assert!(is_too_large || answer.is_empty(), "{answer:.300}");
    }
    let small = "POST /v1/items HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-length: 999999999999\r\n\r\n";
    let answer = send_raw(&grid, CLIENT_IP, small).await;
    assert_eq!(body(&answer)["code"], "unauthenticated", "{answer}");
    grid.stop().await;
}

#[tokio::test]
async fn a15_a_request_is_read_in_one_way_only() {
    let grid = Grid::start().await;
    let smuggled = "GET /v1/smuggled HTTP/1.1\r\nhost: localhost\r\n\r\n";
    let both = format!(
        "POST /v1/items HTTP/1.1\r\nhost: localhost\r\ncontent-length: {}\r\ntransfer-encoding: chunked\r\n\r\n\
         0\r\n\r\n{smuggled}",
        5 + smuggled.len()
    );
    let swapped = format!(
        "POST /v1/items HTTP/1.1\r\nhost: localhost\r\ntransfer-encoding: chunked\r\ncontent-length: 5\r\n\r\n\
         0\r\n\r\n{smuggled}"
    );
    for request in [both, swapped] {
        let answer = send_raw(&grid, CLIENT_IP, &request).await;
        assert_eq!(answer.matches("HTTP/1.1 ").count(), 1, "{answer}");
    }
    for headers in [
        "content-length: 5\r\ncontent-length: 6\r\n",
        "content-length: +5\r\n",
        "content-length: 5, 5\r\n",
        "transfer-encoding: chunked, identity\r\n",
        "transfer-encoding: gzip\r\n",
        "transfer-encoding : chunked\r\n",
        "x: y\r\n transfer-encoding: chunked\r\n",
    ] {
        let request = format!(
            "POST /v1/items HTTP/1.1\r\nhost: localhost\r\n{headers}\r\n0\r\n\r\n{smuggled}"
        );
        let answer = send_raw(&grid, CLIENT_IP, &request).await;
        assert!(answer.starts_with("HTTP/1.1 400 "), "{headers}{answer}");
        assert_eq!(answer.matches("HTTP/1.1 ").count(), 1, "{headers}{answer}");
    }
    grid.stop().await;
}

#[tokio::test]
async fn a24_an_unread_response_times_out() {
    let grid = Grid::with(|settings| settings.edge.answer_timeout_ms = 300).await;
    let mut stream = connect(&grid, CLIENT_IP).await;
    // More responses than the socket buffers hold for a client that does not read.
    let request = b"GET /web/spacegrid.js HTTP/1.1\r\nhost: localhost\r\n\r\n";
    with_timeout("the end", async {
        while stream.write_all(request).await.is_ok() {}
    })
    .await;
    grid.stop().await;
}
