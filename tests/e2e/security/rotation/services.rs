//! Mock outside services that record the credentials which they are shown.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::http::{HeaderMap, Uri};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::support::wait_for;

type Received = Arc<Mutex<BTreeSet<String>>>;

pub(super) struct Services {
    /// Stripe, YooKassa and the identity provider. Each request needs a new connection.
    pub(super) http: SocketAddr,
    pub(super) smtp: SocketAddr,
    /// Hangs up after each login.
    pub(super) nats: SocketAddr,
    received: Received,
}

async fn listen() -> (SocketAddr, TcpListener) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    (listener.local_addr().expect("bound"), listener)
}

fn response(own: SocketAddr, path: &str) -> Value {
    let url = format!("http://{own}/token");
    match path.split('/').nth(1) {
        Some("v1") => {
            json!({"id": "cs_1", "status": "open", "payment_status": "unpaid", "url": url, "data": [], "has_more": false})
        }
        Some("v3") => json!({
            "id": "p1", "status": "pending", "paid": false, "items": [], "amount": {"value": "500.00", "currency": "RUB"},
            "confirmation": {"type": "redirect", "confirmation_url": url},
        }),
        _ => json!({"token_endpoint": url, "access_token": "issued", "keys": []}),
    }
}

/// Serves an SMTP session, or a NATS session up to its login.
async fn serve_lines(
    socket: TcpStream,
    greeting: &'static str,
    received: Received,
) -> std::io::Result<()> {
    let (reader, mut writer) = socket.into_split();
    writer.write_all(greeting.as_bytes()).await?;
    let mut lines = BufReader::new(reader).lines();
    while let Some(line) = lines.next_line().await? {
        received.lock().expect("no panic").insert(line.clone());
        let reply = match line.split(' ').next().unwrap_or_default() {
            "CONNECT" | "QUIT" => break,
            "EHLO" => "250-mock\r\n250 AUTH PLAIN\r\n",
            "AUTH" => "235 ok\r\n",
            "DATA" => {
                writer.write_all(b"354 go on\r\n").await?;
                while lines.next_line().await?.is_some_and(|line| line != ".") {}
                "250 sent\r\n"
            }
            _ => "250 ok\r\n",
        };
        writer.write_all(reply.as_bytes()).await?;
    }
    Ok(())
}

async fn line_server(greeting: &'static str, received: Received) -> SocketAddr {
    let (address, listener) = listen().await;
    tokio::spawn(async move {
        while let Ok((socket, _)) = listener.accept().await {
            tokio::spawn(serve_lines(socket, greeting, Arc::clone(&received)));
        }
    });
    address
}

impl Services {
    pub(super) async fn start() -> Self {
        let received = Received::default();
        let (http, listener) = listen().await;
        let log = Arc::clone(&received);
        let router: Router =
            Router::new().fallback(move |uri: Uri, headers: HeaderMap, body: String| {
                let shown = format!("{:?} {body}", headers.get("authorization"));
                log.lock().expect("no panic").insert(shown);
                std::future::ready((
                    [("connection", "close")],
                    response(http, uri.path()).to_string(),
                ))
            });
        tokio::spawn(async move { axum::serve(listener, router).await });
        let smtp = line_server("220 mock\r\n", Arc::clone(&received)).await;
        let nats = line_server("INFO {}\r\n", Arc::clone(&received)).await;
        Self {
            http,
            smtp,
            nats,
            received,
        }
    }

    pub(super) async fn await_credential(&self, credential: &str) {
        wait_for(&format!("a service receives {credential}"), async || {
            let received = self.received.lock().expect("no panic");
            received
                .iter()
                .any(|text| text.contains(credential))
                .then_some(())
        })
        .await;
    }
}
