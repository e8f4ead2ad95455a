//! Raw HTTP and WebSocket clients, for input that no well-behaved client would send.

use std::net::Ipv4Addr;

use grid_config::GatewaySettings;
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};

use crate::harness::{Grid, with_timeout};

/// A client address that is subject to the limits, unlike the harness's own.
pub(super) const CLIENT_IP: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 9);
pub(super) const OTHER_IP: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 10);

const TEXT: u8 = 0x81;
const CLOSE: u8 = 0x88;

/// Applies the limits to every address but the harness's.
pub(super) fn only_the_harness_is_exempt(settings: &mut GatewaySettings) {
    settings.edge.exempt = vec!["127.0.0.1".to_owned()];
}

pub(super) async fn connect(grid: &Grid, from: Ipv4Addr) -> TcpStream {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind((from, 0).into()).expect("an address");
    let to = grid.address().parse().expect("an address");
    with_timeout("a connection", socket.connect(to))
        .await
        .expect("connected")
}

/// A GET request with `Connection: close`.
pub(super) fn get(path: &str, headers: &str) -> String {
    format!("GET {path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n{headers}\r\n")
}

/// Requests a page on a keep-alive connection, as browsers do. Returns the response's head, which is empty if the connection was
/// closed.
pub(super) async fn request_and_keep_open(stream: &mut TcpStream, path: &str) -> String {
    let request = format!("GET {path} HTTP/1.1\r\nhost: localhost\r\n\r\n");
    let _ = stream.write_all(request.as_bytes()).await;
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        match with_timeout("an answer", stream.read_u8()).await {
            Ok(byte) => head.push(byte),
            Err(_) => return String::new(),
        }
    }
    let head = String::from_utf8_lossy(&head).to_lowercase();
    let length = head
        .split("content-length: ")
        .nth(1)
        .and_then(|rest| rest.split("\r\n").next());
    let length = length.and_then(|length| length.parse().ok()).unwrap_or(0);
    let _ = with_timeout("the body", stream.read_exact(&mut vec![0; length])).await;
    head
}

/// Sends the bytes, and reads until the connection closes or breaks.
pub(super) async fn exchange(mut stream: TcpStream, bytes: &[u8]) -> String {
    let _ = stream.write_all(bytes).await;
    read_until_closed(&mut stream).await
}

pub(super) async fn read_until_closed(stream: &mut TcpStream) -> String {
    let mut received = Vec::new();
    let _ = with_timeout("the end", stream.read_to_end(&mut received)).await;
    String::from_utf8_lossy(&received).into_owned()
}

/// Sends one request from an IP address on a new connection, and returns the response. A rejection that is sent before the request
/// was read may be lost in a reset; the request is then retried.
pub(super) async fn send_raw(grid: &Grid, from: Ipv4Addr, request: &str) -> String {
    with_timeout("an answer", async {
        loop {
            let answer = exchange(connect(grid, from).await, request.as_bytes()).await;
            if !answer.is_empty() {
                return answer;
            }
        }
    })
    .await
}

pub(super) fn body(answer: &str) -> Value {
    let body = answer.split_once("\r\n\r\n").map(|(_, body)| body);
    body.and_then(|body| serde_json::from_str(body).ok())
        .unwrap_or(Value::Null)
}

/// Asserts that the response is a rejection with a retry delay.
pub(super) fn assert_limited(answer: &str) {
    assert!(answer.starts_with("HTTP/1.1 429 "), "{answer}");
    assert!(answer.contains("retry-after: "), "{answer}");
    let problem = body(answer);
    assert_eq!(problem["code"], "rate_limited", "{answer}");
    assert!(
        problem["data"]["retry_after_ms"].as_u64() > Some(0),
        "{answer}"
    );
}

/// The head of a handshake.
pub(super) fn upgrade(path: &str, headers: &str) -> String {
    format!(
        "GET {path} HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
         sec-websocket-version: 13\r\nsec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n{headers}\r\n"
    )
}

/// The WebSocket path for a user.
pub(super) fn socket_path(user: uuid::Uuid) -> String {
    format!("/v1/ws?user_id={user}")
}

/// A WebSocket client that sends raw bytes.
pub(super) struct RawSocket {
    stream: TcpStream,
    /// The answer to the handshake.
    pub(super) head: String,
}

impl RawSocket {
    /// Sends the handshake, which may be rejected.
    pub(super) async fn open(grid: &Grid, from: Ipv4Addr, request: &str) -> Self {
        let mut stream = connect(grid, from).await;
        let _ = stream.write_all(request.as_bytes()).await;
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            match with_timeout("the handshake", stream.read_u8()).await {
                Ok(byte) => head.push(byte),
                Err(_) => break,
            }
        }
        let head = String::from_utf8_lossy(&head).into_owned();
        Self { stream, head }
    }

    pub(super) async fn connect_as(grid: &Grid, from: Ipv4Addr, user: uuid::Uuid) -> Self {
        let raw = Self::open(grid, from, &upgrade(&socket_path(user), "")).await;
        assert!(raw.is_open(), "{}", raw.head);
        raw
    }

    pub(super) fn is_open(&self) -> bool {
        self.head.starts_with("HTTP/1.1 101 ")
    }

    /// Returns whether the server still accepts bytes.
    pub(super) async fn send(&mut self, bytes: &[u8]) -> bool {
        with_timeout("sending", self.stream.write_all(bytes))
            .await
            .is_ok()
    }

    /// The next text message, or the code and reason of the close; `None` at the end.
    async fn next(&mut self) -> Option<Result<Value, (u16, String)>> {
        with_timeout("a frame", next_frame(&mut self.stream)).await
    }

    /// Sends a text message and returns the answer.
    pub(super) async fn request(&mut self, text: &str) -> Value {
        assert!(
            self.send(&frame(TEXT, text.as_bytes())).await,
            "the connection was closed"
        );
        match self.next().await {
            Some(Ok(answer)) => answer,
            other => panic!("an answer to {text:.200}, not {other:?}"),
        }
    }

    /// Asserts that a `goodbye` comes next, followed by the matching close frame.
    pub(super) async fn assert_goodbye(&mut self, reason: &str, code: u16, what: &str) {
        with_timeout(what, expect_goodbye(&mut self.stream, reason, code, what)).await;
    }

    /// Sends the same bytes repeatedly until the server sends this `goodbye`.
    pub(super) async fn assert_flood_ends(&mut self, bytes: &[u8], reason: &str, code: u16) {
        let (mut read, mut write) = self.stream.split();
        let flood = async {
            while write.write_all(bytes).await.is_ok() {}
            std::future::pending::<()>().await;
        };
        let goodbye = expect_goodbye(&mut read, reason, code, "a flood");
        with_timeout("the goodbye", async {
            tokio::select! { () = flood => {}, () = goodbye => {} }
        })
        .await;
    }
}

async fn next_frame(stream: &mut (impl AsyncRead + Unpin)) -> Option<Result<Value, (u16, String)>> {
    loop {
        let first = stream.read_u8().await.ok()?;
        let length = match stream.read_u8().await.ok()? {
            126 => usize::from(stream.read_u16().await.ok()?),
            127 => usize::try_from(stream.read_u64().await.ok()?).ok()?,
            short => usize::from(short),
        };
        let mut payload = vec![0; length];
        stream.read_exact(&mut payload).await.ok()?;
        match first {
            TEXT => return Some(Ok(serde_json::from_slice(&payload).expect("JSON"))),
            CLOSE => {
                let (code, reason) = payload.split_at_checked(2)?;
                let code = u16::from_be_bytes([code[0], code[1]]);
                return Some(Err((code, String::from_utf8_lossy(reason).into_owned())));
            }
            _ => {}
        }
    }
}

async fn expect_goodbye(
    stream: &mut (impl AsyncRead + Unpin),
    reason: &str,
    code: u16,
    what: &str,
) {
    loop {
        match next_frame(stream).await {
            Some(Ok(message)) if message["type"] == "goodbye" => {
                assert_eq!(message["data"]["reason"], reason, "{what}");
            }
            Some(Ok(_)) => {}
            Some(Err(closed)) => {
                assert_eq!(closed, (code, reason.to_owned()), "{what}");
                return;
            }
            None => panic!("{what}: no close"),
        }
    }
}

/// A masked frame with an arbitrary first byte.
pub(super) fn frame(first: u8, payload: &[u8]) -> Vec<u8> {
    const MASK: [u8; 4] = [1, 2, 3, 4];
    let mut bytes = vec![first];
    match u16::try_from(payload.len()) {
        Ok(length) if length < 126 => bytes.push(0x80 | length as u8),
        Ok(length) => {
            bytes.push(0x80 | 126);
            bytes.extend(length.to_be_bytes());
        }
        Err(_) => {
            bytes.push(0x80 | 127);
            bytes.extend((payload.len() as u64).to_be_bytes());
        }
    }
    bytes.extend(MASK);
    let masked = payload.iter().zip(MASK.iter().cycle());
    bytes.extend(masked.map(|(byte, mask)| byte ^ mask));
    bytes
}
