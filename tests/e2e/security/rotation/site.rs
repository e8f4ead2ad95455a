//! A grid in mode `token` that uses the mock services, and its client.

use std::cell::Cell;
use std::path::{Path, PathBuf};

use cli_shared::private_file;
use gateway::{IdentityKey, TokenSpec};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::sync::RwLock;

use super::services::Services;
use crate::support::nodes::{NODES, Nodes};
use crate::support::{Outcome, grid, person, text};

/// The byte that the old keys consist of. `Nodes` writes such a ticket key.
pub(super) const OLD: u8 = 7;
pub(super) const NEW: u8 = 8;

pub(super) fn key(byte: u8) -> String {
    format!("{byte:02x}").repeat(32)
}

/// A token of the identity key that consists of `byte`.
pub(super) fn token(byte: u8, user: u128) -> String {
    let roles = ["bidder", "host", "steward"].map(str::to_owned);
    let spec = TokenSpec {
        user: person(user),
        roles: &roles,
        issued_at_s: jsonwebtoken::get_current_timestamp(),
        life_s: 3_600,
    };
    IdentityKey::from_seed(&[byte; 32])
        .issue(&spec)
        .expect("a token")
}

pub(super) struct Site {
    folder: PathBuf,
    pub(super) services: Services,
    pub(super) urls: Vec<String>,
    /// The URL that gets no requests. Each request holds the read lock.
    drained: RwLock<Option<String>>,
    sent: Cell<usize>,
    counter: Cell<usize>,
}

impl Site {
    pub(super) async fn new(folder: &Path) -> Self {
        let services = Services::start().await;
        Self {
            folder: folder.to_owned(),
            services,
            urls: Vec::new(),
            drained: RwLock::new(None),
            sent: Cell::new(0),
            counter: Cell::new(100),
        }
    }

    pub(super) fn write(&self, name: &str, content: &str) {
        private_file::replace(&self.folder.join(name), content.as_bytes()).expect("written");
    }

    pub(super) fn path(&self, name: &str) -> String {
        self.folder.join(name).display().to_string()
    }

    pub(super) fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).expect(name)
    }

    /// The options that point a command to this grid.
    pub(super) fn options(&self) -> Vec<String> {
        vec![
            format!("--url={}", self.urls.join(",")),
            format!("--data-dir={}", self.path("commands")),
            format!("--admin-token-file={}", self.path("admin.token")),
        ]
    }

    /// Runs a command without pausing the load.
    pub(super) async fn run(&self, arguments: &[&str]) -> Outcome {
        let mut all = self.options();
        all.extend(arguments.iter().copied().map(str::to_owned));
        let run = move || grid(&all.iter().map(String::as_str).collect::<Vec<_>>());
        tokio::task::spawn_blocking(run).await.expect("no panic")
    }

    /// What a component adds to a node's status; null if the node does not answer.
    pub(super) async fn attached(&self, node: u64, name: &str) -> Value {
        let admin = self.read("admin.token");
        let cluster = self.done("GET /admin/v1/status", &admin, Value::Null).await;
        let mut reports = cluster["nodes"].as_array().expect("a list").iter();
        let own = reports.find(|report| report["node_id"] == node);
        own.map_or(Value::Null, |report| {
            report["status"]["attached"][name].clone()
        })
    }

    pub(super) async fn start_nodes(&mut self, backup_section: &str) -> Nodes {
        let Services {
            http, smtp, nats, ..
        } = &self.services;
        let folder = self.folder.display();
        let settings = format!(
            "pump = {{ audit_key_file = '{folder}/audit.key', audit_root_interval_s = 1 }}
             mail = {{ server_url = 'smtp://{smtp}', user = 'grid', password_file = '{folder}/mail' }}
             export = {{ nats_urls = ['nats://{nats}'], events = ['ticketing.*'], token_file = '{folder}/nats' }}
             tracing = {{ otlp_url = 'http://{http}', otlp_headers_file = '{folder}/otlp.headers', sample_one_in = 4 }}
             services.pay = {{ origin = 'http://{http}', headers_file = '{folder}/pay.headers' }}
             {backup_section}
             [payments]
             return_url = 'http://{http}/orders'
             yookassa = {{ api_url = 'http://{http}', currencies = ['RUB'], shop_id = '1', secret_key_file = '{folder}/yookassa' }}
             [payments.stripe]
             api_url = 'http://{http}'
             currencies = ['EUR']
             secret_key_file = '{folder}/stripe'
             webhook_secret_file = '{folder}/webhook'
             [gateway]
             metrics_token_file = '{folder}/metrics'
             [gateway.tls]
             listen = '127.0.0.1:0'
             reload_interval_ms = 200
             certificate_file = '{folder}/gateway.crt'
             key_file = '{folder}/gateway.key'
             [gateway.passes]
             google = {{ issuer = '1', organisation = 'Hall', account_file = '{folder}/google', api_url = 'http://{http}' }}
             [gateway.passes.apple]
             pass_type = 'pass.example.tickets'
             team = 'A1B2C3D4E5'
             organisation = 'Hall'
             certificate_file = '{folder}/apple.crt'
             key_file = '{folder}/apple.key'
             intermediate_file = '{folder}/apple.crt'
             push_url = 'http://{http}'
             [gateway.identity]
             mode = 'token'
             accounts = true
             buyers_may_confirm = true
             guests_may_buy = true
             issuer = 'http://{http}'
             jwks_url = 'http://{http}/keys'
             login_client = 'pages'
             login_secret_file = '{folder}/login'"
        );
        self.write("spacegrid.toml", &settings);
        let arguments = [
            format!("--config={folder}/spacegrid.toml"),
            format!("--identity-key={folder}/identity.key"),
            format!("--database-url-file={folder}/database"),
        ];
        let files = ["nodes-ca.crt", "node-{id}.crt", "node-{id}.key"].map(|name| self.path(name));
        let environment = [
            ("SPACEGRID_NODE__TLS_CA_FILE", files[0].as_str()),
            ("SPACEGRID_NODE__TLS_CERTIFICATE_FILE", files[1].as_str()),
            ("SPACEGRID_NODE__TLS_KEY_FILE", files[2].as_str()),
            // No request is retried, so each must outlast an election or a pause of the machine.
            ("SPACEGRID_GATEWAY__REQUEST_TIMEOUT_MS", "60000"),
            ("SPACEGRID_NODE__QUEUE_DELAY_TARGET_MS", "60000"),
        ];
        let nodes =
            Nodes::start_with_arguments(&NODES, &self.folder, &arguments, &environment).await;
        self.urls = nodes.urls().values().cloned().collect();
        nodes
    }

    pub(super) fn next_number(&self) -> usize {
        self.counter.replace(self.counter.get() + 1)
    }

    /// Like a load balancer, waits for the open requests, and then uses every node except the one at `url`.
    pub(super) async fn drain(&self, url: Option<String>) {
        *self.drained.write().await = url;
    }

    /// Sends a request such as `GET /ready` once, on a new connection to the next node. An empty token is not sent.
    pub(super) async fn send_with_key(
        &self,
        line: &str,
        token: &str,
        body: &Value,
        key: usize,
    ) -> (u16, Value) {
        let (method, path) = line.split_once(' ').expect("a method and a path");
        let method: Method = method.parse().expect("a method");
        let drained = self.drained.read().await;
        let urls = self
            .urls
            .iter()
            .filter(|url| Some(*url) != drained.as_ref());
        let urls: Vec<&String> = urls.collect();
        let turn = self.sent.replace(self.sent.get() + 1);
        let url = format!("{}{path}", urls[turn % urls.len()]);
        let mut request = http_client::plain().request(method.clone(), url);
        if method != Method::GET {
            request = request.header("idempotency-key", key.to_string());
        }
        if !token.is_empty() {
            request = request.bearer_auth(token);
        }
        if !body.is_null() {
            request = request.json(body);
        }
        let response = request.send().await.expect(line);
        let status = response.status().as_u16();
        let answer = response.text().await.expect(line);
        (status, serde_json::from_str(&answer).unwrap_or_default())
    }

    pub(super) async fn status(&self, line: &str, token: &str) -> u16 {
        self.send_with_key(line, token, &Value::Null, 0).await.0
    }

    pub(super) async fn done(&self, line: &str, token: &str, body: Value) -> Value {
        let (status, answer) = self
            .send_with_key(line, token, &body, self.next_number())
            .await;
        assert!(status < 300, "{line}: {status} {answer}");
        answer
    }

    /// A token that derives from the ticket key.
    pub(super) async fn guest_token(&self) -> String {
        let login = self.done("POST /v1/guests", "", Value::Null).await;
        text(&login["access_token"]).to_owned()
    }

    /// Runs `work` while buyers with tokens of the key `signer` hold and release seats, and guests log in at one node to
    /// read at another.
    pub(super) async fn under_load(&self, holds: &str, signer: u8, work: impl Future<Output = ()>) {
        let is_done = Cell::new(false);
        let load = Box::pin(async {
            while !is_done.get() {
                let buyer = token(signer, self.next_number() as u128);
                let held = self
                    .done(&format!("POST {holds}"), &buyer, json!({"quantity": 1}))
                    .await;
                let release = format!("DELETE {holds}/{}", text(&held["hold_id"]));
                self.done(&release, &buyer, Value::Null).await;
                let guest = self.guest_token().await;
                self.done("GET /v1/me/holds", &guest, Value::Null).await;
            }
        });
        tokio::join!(load, async {
            work.await;
            is_done.set(true);
        });
    }
}
