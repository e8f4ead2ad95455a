//! Large bodies are read only for callers with a right to their entity, and within a memory budget.

use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::public::{CAFE_IP, EXEMPT_IP, Visitor, code, create_event, public_grid};
use crate::accounts::identity_provider::bearer;
use crate::accounts::mock_services::poll_until;
use crate::harness::{in_hours, person, text, with_timeout};

const HALL: &str = "/v1/shows/hall";

/// Announces a body of `length` bytes and sends `start`.
async fn send_start(by: &Visitor<'_>, path: &str, length: usize, start: &str) -> TcpStream {
    let mut stream = TcpStream::connect(by.grid.address()).await.expect("open");
    let request = format!(
        "POST {path} HTTP/1.1\r\nhost: localhost\r\nauthorization: {}\r\ncontent-length: {length}\r\n\r\n{start}",
        bearer(&by.token)
    );
    let sent = with_timeout("sending", stream.write_all(request.as_bytes())).await;
    sent.expect("the gateway takes all that is sent");
    stream
}

async fn status(mut stream: TcpStream) -> String {
    let mut line = [0; 12];
    let read = with_timeout("a response", stream.read_exact(&mut line)).await;
    read.expect("a response");
    String::from_utf8_lossy(&line[9..]).into_owned()
}

/// A new section whose JSON has about 25 bytes a row.
fn section(name: &str, rows: u32) -> Value {
    let rows: Vec<_> = (0..rows)
        .map(|row| json!({"name": row.to_string(), "seats": 1}))
        .collect();
    json!([{"name": name, "price": "1.00", "rows": rows}])
}

#[tokio::test]
async fn a_large_body_is_rejected_by_its_start_unless_the_caller_may_edit_that_entity() {
    let grid = public_grid(|_| ()).await;
    let [host, rival] = [1, 2].map(|n| Visitor::with_role(&grid, (person(n), "host"), CAFE_IP));
    let (event, guest) = tokio::join!(create_event(&host), Visitor::guest(&grid, CAFE_IP));
    let issuer = json!({"name": "Hall & Sons", "address": "Quay 1"});
    let terms =
        json!({"title": "Sale", "currency": "EUR", "first_end": in_hours(2), "issuer": issuer});
    let sale = text(&host.call_ok("create_sale", json!({ "terms": terms })).await["sale_id"]);
    let padding = " ".repeat(20 << 10);
    let of_event = format!(r#"{{"event_id":"{event}",{padding}"#);
    let of_sale = format!(r#"{{"sale_id":"{sale}",{padding}"#);
    let unnamed = format!(r#"{{"add":[{padding}"#);
    // The rest of each body is never sent, so a gateway that waited for it would answer 400.
    for (by, path, length, start) in [
        (&guest, HALL, 16_000_000, &of_event),
        (&rival, HALL, 16_000_000, &of_event),
        (&guest, HALL, 16_000_000, &unnamed),
        (&guest, "/v1/halls/read", 16_000_000, &unnamed),
        (&guest, "/v1/events", 16_000_000, &unnamed),
        (&rival, "/v1/shows/edit", 200_000, &of_event),
    ] {
        assert_eq!(
            status(send_start(by, path, length, start).await).await,
            "403",
            "{path}"
        );
    }
    // A draft is hidden from other users.
    for path in ["/v1/saleroom/set", "/v1/saleroom/set-lots"] {
        assert_eq!(
            status(send_start(&rival, path, 200_000, &of_sale).await).await,
            "404"
        );
    }
    // A client that sends everything before it reads still gets the response.
    let whole = of_event.clone() + &" ".repeat(15_000_000);
    assert_eq!(
        status(send_start(&guest, HALL, whole.len(), &whole).await).await,
        "403"
    );

    // These bodies are invalid, which only parsing would show.
    let invalid = json!({"add": [padding], "event_id": event});
    assert_eq!(
        rival.error_code("edit_hall", invalid.clone()).await,
        "forbidden"
    );
    let headers = [("authorization", &*bearer(&guest.token))];
    let mut socket = grid.try_connect("", &headers).await.expect("a socket");
    socket
        .expect_error(json!({"type": "edit_hall", "data": invalid}), "forbidden")
        .await;

    // Staff without a role may name the event last, as clients that sort their keys do.
    let staff = json!([{"user": person(3), "may": ["edit"]}]);
    host.call_ok("edit_event", json!({"event_id": event, "staff": staff}))
        .await;
    let editor = Visitor::with_role(&grid, (person(3), "bidder"), CAFE_IP);
    let body = format!(r#"{{"add":{},"event_id":"{event}"}}"#, section("C", 2_000));
    let edited = editor.post_text(HALL, body).await;
    assert_eq!(code(&edited), "", "{edited}");
    let headers = [("authorization", &*bearer(&editor.token))];
    socket = grid.try_connect("", &headers).await.expect("a socket");
    let data = json!({"add": section("D", 2_000), "event_id": event});
    socket
        .data(json!({"type": "edit_hall", "data": data}))
        .await;
    let lots =
        r#""lots":[{"label":"1","title":"Clock","start":{"amount":"1.00","currency":"EUR"}}]}"#;
    let set = host
        .post_text("/v1/saleroom/set-lots", of_sale + lots)
        .await;
    assert_eq!(code(&set), "", "{set}");
    drop(socket);
    grid.stop().await;
}

#[tokio::test]
async fn strangers_who_stall_large_bodies_block_neither_staff_nor_small_requests() {
    let grid = public_grid(|settings| {
        settings.body_memory_bytes_max = 32 << 20;
        settings.work_bytes_max = 200_000;
    })
    .await;
    let host = Visitor::with_role(&grid, (person(1), "host"), EXEMPT_IP);
    let (event, guest) = tokio::join!(create_event(&host), Visitor::guest(&grid, EXEMPT_IP));
    let holds = format!("/v1/events/{event}/holds");
    let padded = json!({"quantity": 0, "comment": "x".repeat(20 << 10)});
    assert_eq!(code(&guest.post(&holds, &padded).await), "bad_request");

    // The public share is 256 KiB.
    let stalled = poll_until("the public share is taken", async || {
        let stalled = send_start(&guest, &holds, 256 << 10, &" ".repeat(20 << 10)).await;
        (code(&guest.post(&holds, &padded).await) == "overloaded").then_some(stalled)
    })
    .await;
    guest.buy(&event).await;
    host.call_ok(
        "edit_hall",
        json!({"event_id": event, "add": section("C", 2_000)}),
    )
    .await;
    let too_many_objects = json!({"event_id": event, "add": section("D", 40_000)});
    assert_eq!(
        host.error_code("edit_hall", too_many_objects).await,
        "message_too_large"
    );
    drop(stalled);
    poll_until("the public share is free", async || {
        (code(&guest.post(&holds, &padded).await) == "bad_request").then_some(())
    })
    .await;
    grid.stop().await;
}

#[tokio::test]
async fn a_connection_stays_open_if_an_unread_body_arrives_after_the_response() {
    let grid = public_grid(|_| ()).await;
    let guest = Visitor::guest(&grid, CAFE_IP).await;
    let mut stream = send_start(&guest, "/v1/guests", 2, "").await;
    let peeked = with_timeout("a response", stream.peek(&mut [0])).await;
    peeked.expect("a response");
    let rest = b"{}GET /health HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n";
    stream.write_all(rest).await.expect("sent");
    let mut responses = String::new();
    let read = with_timeout("the responses", stream.read_to_string(&mut responses)).await;
    read.expect("the responses");
    assert_eq!(responses.matches("HTTP/1.1 20").count(), 2, "{responses}");
}
