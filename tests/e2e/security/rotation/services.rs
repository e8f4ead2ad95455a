//! Mock outside services that record the credentials which they are shown.

use std::collections::BTreeSet;
use std::io::{BufRead as _, Write as _};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::body::Bytes;
use axum::http::{HeaderMap, StatusCode, Uri};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::support::wait_for;

type Received = Arc<Mutex<BTreeSet<String>>>;

pub(super) struct Services {
    /// Stripe, YooKassa, the identity provider, the trace collector and a unit's service. Each request needs a new connection.
    pub(super) http: SocketAddr,
    pub(super) smtp: SocketAddr,
    /// Hangs up after each login.
    pub(super) nats: SocketAddr,
    received: Received,
    /// The credentials that `http` rejects.
    revoked: Arc<Mutex<Vec<String>>>,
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
        Some("charges") => json!({"charge_id": "c1"}),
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
                while let Some(line) = lines.next_line().await?.filter(|line| line != ".") {
                    received.lock().expect("no panic").insert(line);
                }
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
        let revoked: Arc<Mutex<Vec<String>>> = Arc::default();
        let rejected = Arc::clone(&revoked);
        let answer = move |uri: Uri, headers: HeaderMap, body: Bytes| {
            let shown = match headers.get("authorization") {
                Some(header) if uri.path() == "/v1/traces" => format!("{header:?}"),
                header => format!("{header:?} {}", String::from_utf8_lossy(&body)),
            };
            let rejected = rejected.lock().expect("no panic");
            let status = match rejected.iter().any(|old| shown.contains(old.as_str())) {
                true => StatusCode::UNAUTHORIZED,
                false => StatusCode::OK,
            };
            log.lock().expect("no panic").insert(shown);
            let body = response(http, uri.path()).to_string();
            std::future::ready((status, [("connection", "close")], body))
        };
        let router: Router = Router::new().fallback(answer);
        tokio::spawn(async move { axum::serve(listener, router).await });
        let smtp = line_server("220 mock\r\n", Arc::clone(&received)).await;
        let nats = line_server("INFO {}\r\n", Arc::clone(&received)).await;
        Self {
            http,
            smtp,
            nats,
            received,
            revoked,
        }
    }

    /// Starts a Kubernetes API server that answers one request per connection.
    pub(super) fn start_kubernetes(&self, tls: ServerConfig) -> SocketAddr {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = listener.local_addr().expect("bound");
        let (tls, received) = (Arc::new(tls), Arc::clone(&self.received));
        let set = json!({"spec": {"ordinals": {"start": 1}, "replicas": 3}}).to_string();
        let reply = format!(
            "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{set}",
            set.len()
        );
        std::thread::spawn(move || {
            while let Ok((socket, _)) = listener.accept() {
                let session = ServerConnection::new(Arc::clone(&tls)).expect("a session");
                let mut stream = StreamOwned::new(session, socket);
                let lines = std::io::BufReader::new(&mut stream)
                    .lines()
                    .map_while(Result::ok);
                for line in lines.take_while(|line| !line.is_empty()) {
                    received.lock().expect("no panic").insert(line);
                }
                // The test may have killed the driver.
                let _ = stream.write_all(reply.as_bytes());
            }
        });
        address
    }

    pub(super) fn revoke(&self, credential: &str) {
        self.revoked
            .lock()
            .expect("no panic")
            .push(credential.to_owned());
    }

    pub(super) async fn login_code(&self) -> String {
        wait_for("an email has a login code", async || {
            let received = self.received.lock().expect("no panic");
            received.iter().find_map(|line| {
                let (code, _) = line.strip_prefix("Subject: ")?.split_once(" is your ")?;
                Some(code.to_owned())
            })
        })
        .await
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
