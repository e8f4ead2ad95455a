//! A grid of one or three nodes with gateways, and clients for it. Every wait ends on a condition, or fails the test after
//! [`TIMEOUT`].

use std::collections::{BTreeMap, VecDeque};
use std::net::TcpListener;
use std::time::Duration;

use app_rules::Unit;
use futures_util::{SinkExt, StreamExt};
use gateway::{AdminToken, Gateway, GatewayOptions, Mode, SUBPROTOCOL, TlsOptions, Topology};
use grid::{GridNode, NodeOptions};
use grid_config::{ClusterSettings, GatewaySettings, NodeSettings};
use grid_core::Space;
use processing_unit::Platform;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::{Error, Message};
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, connect_async};
use uuid::Uuid;

pub(crate) const PARTITIONS: u32 = 4;
/// How long anything may take before the test fails.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) const ADMIN_TOKEN: &str =
    "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff";

/// Waits for a future, or fails the test.
pub(crate) async fn with_timeout<T>(what: &str, future: impl Future<Output = T>) -> T {
    tokio::time::timeout(TIMEOUT, future)
        .await
        .unwrap_or_else(|_| panic!("{what} took too long"))
}

/// One node, its gateway, and its data directory.
pub(crate) struct Grid {
    pub(crate) gateway: Option<Gateway>,
    pub(crate) node: Option<GridNode<Unit>>,
    pub(crate) http: reqwest::Client,
    address: String,
    peers: String,
    directory: tempfile::TempDir,
}

pub(crate) struct NodeSetup {
    pub(crate) id: u64,
    /// The peer address of each node.
    pub(crate) members: BTreeMap<u64, String>,
    pub(crate) replicas: u32,
    pub(crate) listener: TcpListener,
    pub(crate) directory: tempfile::TempDir,
    pub(crate) settings: NodeSettings,
}

/// Read from disk, so that editing a page does not recompile these tests.
pub(crate) fn web_files() -> &'static gateway::WebFiles {
    static FILES: std::sync::OnceLock<gateway::WebFiles> = std::sync::OnceLock::new();
    FILES.get_or_init(|| files_in("../../web").with(files_in("../web")))
}

pub(crate) fn files_in(folder: &str) -> gateway::WebFiles {
    let folder = format!("{}/{folder}", env!("CARGO_MANIFEST_DIR"));
    gateway::WebFiles::read(folder.as_ref()).expect("the pages")
}

/// The ID of a test user.
pub(crate) fn person(number: u128) -> Uuid {
    Uuid::from_u128(0xa11ce << 64 | number)
}

impl Grid {
    pub(crate) async fn start() -> Self {
        Self::with(|_| ()).await
    }

    /// Starts with changed gateway settings and waits until it is ready.
    pub(crate) async fn with(change: impl FnOnce(&mut GatewaySettings)) -> Self {
        Self::start_with("", Mode::Trusted, None, change).await
    }

    /// Like `with`, but the node's change feed keeps only the last change in memory. Earlier changes must be read from the log.
    pub(crate) async fn with_short_feed(change: impl FnOnce(&mut GatewaySettings)) -> Self {
        let settings = NodeSettings {
            feed_bytes_max: 1,
            ..NodeSettings::default()
        };
        let grid = Self::start_node(single_node(settings), "", Mode::Trusted, None, change).await;
        grid.await_ready().await;
        grid
    }

    /// Like `with`, in the given mode.
    pub(crate) async fn in_mode(mode: Mode, change: impl FnOnce(&mut GatewaySettings)) -> Self {
        Self::start_with("", mode, None, change).await
    }

    /// Starts with the address that the gateway advertises to clients.
    pub(crate) async fn with_address(gateway_address: &str, mode: Mode) -> Self {
        Self::start_with(gateway_address, mode, None, |_| ()).await
    }

    /// Starts with an additional TLS listener.
    pub(crate) async fn with_tls(
        mode: Mode,
        tls: TlsOptions,
        change: impl FnOnce(&mut GatewaySettings),
    ) -> Self {
        Self::start_with("", mode, Some(tls), change).await
    }

    /// Sends all later requests to this address.
    pub(crate) fn use_address(&mut self, address: std::net::SocketAddr) {
        self.address = address.to_string();
    }

    async fn start_with(
        gateway_address: &str,
        mode: Mode,
        tls: Option<TlsOptions>,
        change: impl FnOnce(&mut GatewaySettings),
    ) -> Self {
        let setup = single_node(NodeSettings::default());
        let grid = Self::start_node(setup, gateway_address, mode, tls, change).await;
        grid.await_ready().await;
        grid
    }

    /// Three nodes of one grid, each with its gateway and a replica of everything.
    pub(crate) async fn three_nodes() -> [Self; 3] {
        Self::three_nodes_with(3, || Mode::Trusted, |_| ()).await
    }

    pub(crate) async fn three_nodes_with(
        replicas: u32,
        mode: fn() -> Mode,
        change: fn(&mut GatewaySettings),
    ) -> [Self; 3] {
        let listeners = [free_port(), free_port(), free_port()];
        let address = |listener: &TcpListener| listener.local_addr().expect("bound").to_string();
        let members: BTreeMap<u64, String> = (1..).zip(listeners.iter().map(address)).collect();
        let mut ids = 1..;
        let starting = listeners.map(|listener| {
            let setup = NodeSetup {
                id: ids.next().expect("endless"),
                members: members.clone(),
                replicas,
                listener,
                directory: tempfile::tempdir().expect("temporary directory"),
                settings: NodeSettings::default(),
            };
            Self::start_node(setup, "", mode(), None, change)
        });
        let [one, two, three] = starting;
        let (one, two, three) = tokio::join!(one, two, three);
        let nodes = [one, two, three];
        for node in &nodes {
            node.await_ready().await;
        }
        nodes
    }

    /// Starts a node and its gateway, which need not be ready yet.
    pub(crate) async fn start_node(
        setup: NodeSetup,
        gateway_address: &str,
        mode: Mode,
        tls: Option<TlsOptions>,
        change: impl FnOnce(&mut GatewaySettings),
    ) -> Self {
        Self::launch(true, setup, gateway_address, mode, tls, change).await
    }

    /// The platform alone. Its node does not run the applications' space, so use only its gateway.
    pub(crate) async fn without_apps(mode: Mode) -> Self {
        let setup = single_node(NodeSettings::default());
        let grid = Self::launch(false, setup, "", mode, None, |_| ()).await;
        grid.await_ready().await;
        grid
    }

    async fn launch(
        apps: bool,
        setup: NodeSetup,
        gateway_address: &str,
        mode: Mode,
        tls: Option<TlsOptions>,
        change: impl FnOnce(&mut GatewaySettings),
    ) -> Self {
        let (space, application, web_files) = match apps {
            true => (
                Unit::kind(),
                app_api::application as gateway::ApplicationFactory,
                web_files().clone(),
            ),
            false => (
                Platform::kind(),
                gateway::no_apps as _,
                files_in("../../web"),
            ),
        };
        let peers = setup.members[&setup.id].clone();
        let replicas = setup.replicas;
        let node = GridNode::<Unit>::start_as(
            space,
            NodeOptions {
                grid_id: 1,
                node_id: setup.id,
                members: setup.members,
                seeds: Vec::new(),
                peer_address: None,
                gateway_address: gateway_address.to_owned(),
                listener: setup.listener,
                cluster: ClusterSettings {
                    partitions: PARTITIONS,
                    apps,
                    replicas,
                    ..ClusterSettings::default()
                },
                settings: NodeSettings {
                    data_dir: setup.directory.path().to_owned(),
                    ..setup.settings
                },
                keep_for_pump: false,
            },
        )
        .await
        .expect("a node");
        let mut settings = GatewaySettings::default();
        change(&mut settings);
        let gateway = Gateway::start(GatewayOptions {
            sections: gateway::Sections {
                unit_claims: serde_json::from_str(r#"{"club": ["team"]}"#).expect("valid"),
            },
            application,
            web_files,
            listener: free_port(),
            tls,
            topology: Topology::Node {
                client: node.client().for_space(),
                admin_token: AdminToken::parse(ADMIN_TOKEN).expect("a token"),
            },
            settings,
            master_key: [7; 32].into(),
            mode,
        })
        .expect("a gateway");
        Self {
            address: gateway.address().to_string(),
            gateway: Some(gateway),
            node: Some(node),
            http: http_client::plain(),
            peers,
            directory: setup.directory,
        }
    }

    /// Waits until the gateway reports that it is ready.
    pub(crate) async fn await_ready(&self) {
        self.await_readiness(StatusCode::OK).await;
    }

    /// Waits until `/ready` returns this status.
    pub(crate) async fn await_readiness(&self, status: StatusCode) {
        with_timeout("readiness", async {
            while self.get("/ready").await.0 != status {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        })
        .await;
    }

    /// Stops the node, and returns its data directory.
    pub(crate) async fn halt(mut self) -> tempfile::TempDir {
        if let Some(gateway) = self.gateway.take() {
            gateway.shutdown().await;
        }
        if let Some(node) = self.node.take() {
            node.shutdown().await;
        }
        self.directory
    }

    pub(crate) async fn stop(self) {
        self.halt().await;
    }

    /// The node's peer address.
    pub(crate) fn peers(&self) -> &str {
        &self.peers
    }

    pub(crate) fn address(&self) -> &str {
        &self.address
    }

    pub(crate) fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.address)
    }

    /// Sends a request as a user, and returns the status and the JSON body.
    pub(crate) async fn call(
        &self,
        method: Method,
        path: &str,
        user: Option<Uuid>,
        headers: &[(&str, &str)],
        body: Option<Value>,
    ) -> (StatusCode, Value) {
        let mut request = self.http.request(method, self.url(path));
        if let Some(user) = user {
            request = request.header("x-user-id", user.to_string());
        }
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        if let Some(body) = body {
            request = request.json(&body);
        }
        let response = with_timeout("a response", request.send())
            .await
            .expect("a response");
        let status = response.status();
        let text = response.text().await.expect("a body");
        (status, serde_json::from_str(&text).unwrap_or(Value::Null))
    }

    pub(crate) async fn get(&self, path: &str) -> (StatusCode, Value) {
        self.call(Method::GET, path, None, &[], None).await
    }

    /// Sends a GET with the admin token.
    pub(crate) async fn admin(&self, path: &str) -> (StatusCode, Value) {
        let token = format!("Bearer {ADMIN_TOKEN}");
        let headers = [("authorization", token.as_str())];
        self.call(Method::GET, path, None, &headers, None).await
    }

    /// Sends a POST with the admin token.
    pub(crate) async fn admin_post(&self, path: &str, body: Value) -> (StatusCode, Value) {
        let token = format!("Bearer {ADMIN_TOKEN}");
        let headers = [("authorization", token.as_str())];
        self.call(Method::POST, path, None, &headers, Some(body))
            .await
    }

    pub(crate) async fn post(&self, path: &str, user: Uuid, body: Value) -> (StatusCode, Value) {
        self.call(Method::POST, path, Some(user), &[], Some(body))
            .await
    }

    /// An open auction of `host` in EUR from 100.00, closing in an hour.
    pub(crate) async fn open_auction(&self, host: Uuid) -> String {
        let (status, made) = self.post("/v1/auctions", host, auction_body()).await;
        assert_eq!(status, StatusCode::CREATED, "{made}");
        let id = text(&made["auction_id"]);
        let path = format!("/v1/auctions/{id}/start");
        let (status, started) = self.post(&path, host, json!({})).await;
        assert_eq!(status, StatusCode::OK, "{started}");
        id
    }

    /// An event on sale: section A with 2 rows of 10 at 50.00, section B with 1 row of 5 at 20.00.
    pub(crate) async fn event(&self, hold_seconds: u64) -> String {
        let (status, made) = self
            .post("/v1/events", person(99), event_body(hold_seconds))
            .await;
        assert_eq!(status, StatusCode::CREATED, "{made}");
        assert_eq!(made["seats"], 25);
        text(&made["event_id"])
    }

    pub(crate) async fn connect(&self, user: Uuid) -> Client {
        let connected = self.try_connect(&format!("user_id={user}"), &[]).await;
        connected.expect("a connection")
    }

    /// Opens a WebSocket, or returns the status of the rejection.
    pub(crate) async fn try_connect(
        &self,
        query: &str,
        headers: &[(&'static str, &str)],
    ) -> Result<Client, StatusCode> {
        let mut request = format!("ws://{}/v1/ws?{query}", self.address)
            .into_client_request()
            .expect("a request");
        let protocol = SUBPROTOCOL.parse().expect("a header");
        request
            .headers_mut()
            .insert("sec-websocket-protocol", protocol);
        for (name, value) in headers {
            let value = value.parse().expect("a header");
            request.headers_mut().insert(*name, value);
        }
        match with_timeout("a connection", connect_async(request)).await {
            Ok((socket, _)) => Ok(Client {
                socket,
                next_id: 0,
                buffered: VecDeque::new(),
            }),
            Err(Error::Http(refused)) => Err(refused.status()),
            Err(error) => panic!("the connection broke: {error}"),
        }
    }
}

fn single_node(settings: NodeSettings) -> NodeSetup {
    let listener = free_port();
    let peers = listener.local_addr().expect("bound").to_string();
    NodeSetup {
        id: 1,
        members: BTreeMap::from([(1, peers)]),
        replicas: 1,
        listener,
        directory: tempfile::tempdir().expect("temporary directory"),
        settings,
    }
}

pub(crate) fn free_port() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").expect("a free port")
}

pub(crate) fn auction_body() -> Value {
    json!({
        "item": {"name": "Guitar", "description": "Played once", "category": "music"},
        "title": "A guitar", "category": "music", "currency": "EUR",
        "starting_price": "100.00", "reserve_price": "120.00", "increment": "1.00",
        "estimate": {"low": "150.00", "high": 200},
        "start_time": in_hours(1), "end_time": in_hours(2),
        "withdrawal": "while_open"
    })
}

pub(crate) fn event_body(hold_seconds: u64) -> Value {
    json!({
        "name": "Concert", "artist": "Band", "venue": "Hall",
        "starts_at": in_hours(48), "on_sale_at": "2020-01-01T00:00:00Z",
        "currency": "EUR", "max_seats_per_buyer": 8, "hold_seconds": hold_seconds,
        "sections": [
            {"name": "A", "price": "50.00", "rows": [
                {"name": "1", "seats": 10}, {"name": "2", "seats": 10}]},
            {"name": "B", "price": 20, "rows": [
                {"name": "1", "seats": ["a", "b", "c", "d", "e"]}]}
        ]
    })
}

pub(crate) fn in_hours(hours: i64) -> String {
    let at = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(hours);
    at.to_string()
}

/// A JSON string's text.
pub(crate) fn text(value: &Value) -> String {
    value
        .as_str()
        .unwrap_or_else(|| panic!("a string, not {value}"))
        .to_owned()
}

/// A WebSocket client.
pub(crate) struct Client {
    pub(crate) socket: WebSocketStream<MaybeTlsStream<TcpStream>>,
    next_id: u64,
    /// Events that arrived while the client waited for a reply.
    buffered: VecDeque<Value>,
}

impl Client {
    /// Shrinks the socket's receive buffer.
    pub(crate) fn shrink_receive_buffer(&self) {
        let MaybeTlsStream::Plain(stream) = self.socket.get_ref() else {
            panic!("in plain text");
        };
        let socket = socket2::SockRef::from(stream);
        socket.set_recv_buffer_size(65_536).expect("set");
    }

    pub(crate) async fn send_text(&mut self, text: &str) {
        with_timeout("sending", self.socket.send(Message::text(text)))
            .await
            .expect("sent");
    }

    /// The next JSON message; `None` when the server has closed.
    pub(crate) async fn next(&mut self) -> Option<Value> {
        match self.buffered.pop_front() {
            Some(buffered) => Some(buffered),
            None => with_timeout("a message", self.receive()).await,
        }
    }

    /// Has no time limit of its own, because each ping would restart it.
    async fn receive(&mut self) -> Option<Value> {
        loop {
            match self.socket.next().await? {
                Ok(Message::Text(text)) => {
                    return Some(serde_json::from_str(&text).expect("JSON"));
                }
                Ok(Message::Close(_)) => return None,
                Ok(_) => {}
                Err(Error::ConnectionClosed | Error::AlreadyClosed) => return None,
                Err(error) => panic!("the connection broke: {error}"),
            }
        }
    }

    pub(crate) async fn expect(&mut self) -> Value {
        self.next().await.expect("a message")
    }

    /// The next message of a type; others before it are dropped.
    pub(crate) async fn expect_type(&mut self, kind: &str) -> Value {
        with_timeout(kind, async {
            loop {
                let message = self.expect().await;
                if message["type"] == kind {
                    return message;
                }
            }
        })
        .await
    }

    /// Sends a request with a fresh id and returns the message that answers it.
    pub(crate) async fn request(&mut self, mut request: Value) -> Value {
        self.next_id += 1;
        request["id"] = json!(self.next_id);
        self.send_text(&request.to_string()).await;
        with_timeout("a reply", async {
            loop {
                let Some(message) = self.receive().await else {
                    panic!("closed without an answer, after {:?}", self.buffered.back());
                };
                if message["id"] == request["id"] {
                    return message;
                }
                self.buffered.push_back(message);
            }
        })
        .await
    }

    /// As [`Self::request`], for a request that must succeed.
    pub(crate) async fn data(&mut self, request: Value) -> Value {
        let reply = self.request(request).await;
        assert_eq!(reply["type"], "reply", "{reply}");
        reply["data"].clone()
    }

    /// As [`Self::request`], for a request that must fail with a code.
    pub(crate) async fn expect_error(&mut self, request: Value, code: &str) -> Value {
        let reply = self.request(request).await;
        assert_eq!(reply["type"], "error", "{reply}");
        assert_eq!(reply["code"], code, "{reply}");
        reply
    }

    pub(crate) async fn assert_alive(&mut self) {
        self.data(json!({"type": "ping"})).await;
    }
}
