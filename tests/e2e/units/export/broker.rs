//! A NATS server of the test's own, and a JetStream consumer that survives its restarts.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use async_nats::ConnectOptions;
use async_nats::jetstream::consumer::{AckPolicy, DeliverPolicy, pull};
use async_nats::jetstream::{self, Context, stream};
use futures_util::StreamExt as _;
use serde_json::Value;

use super::emitter::OrderChecker;
use crate::support::nodes::free_address;
use crate::support::{TIMEOUT, wait_for};

/// The token, or the password.
pub(super) const SECRET: &str = "n4ts-s3cret";
const STREAM: &str = "SPACEGRID";
const CHECKPOINT: &str = "SPACEGRID_CHECKPOINTS.spacegrid.0";
/// A consumer reconnects if no message arrives for this long.
const IDLE_TIMEOUT: Duration = Duration::from_millis(500);

/// How clients reach the broker.
#[derive(Clone)]
struct Access {
    url: String,
    /// With a CA, clients use TLS and a password; otherwise a token.
    ca_file: Option<PathBuf>,
}

impl Access {
    async fn connect(&self) -> Option<Context> {
        let options = match self.ca_file.clone() {
            Some(ca_file) => ConnectOptions::with_user_and_password("grid".into(), SECRET.into())
                .add_root_certificates(ca_file),
            None => ConnectOptions::with_token(SECRET.to_owned()),
        };
        let client = Box::pin(options.max_reconnects(1).connect(&self.url)).await;
        client.ok().map(jetstream::new)
    }
}

/// Dropping the broker kills the server.
pub(crate) struct Broker {
    folder: PathBuf,
    access: Access,
    server: Option<Child>,
}

impl Broker {
    pub(crate) async fn with_token(folder: &Path) -> Option<Self> {
        Self::new(
            folder,
            &format!("authorization {{ token: {SECRET:?} }}"),
            None,
        )
        .await
    }

    /// Three servers of one cluster.
    pub(super) async fn cluster(folder: &Path) -> Option<Vec<Self>> {
        let addresses = [free_address(), free_address(), free_address()];
        let routes = addresses.map(|address| format!("nats://{address}"));
        let mut servers = Vec::new();
        for (number, address) in addresses.iter().enumerate() {
            let folder = folder.join(format!("nats-{number}"));
            std::fs::create_dir(&folder).expect("created");
            let config = format!(
                "server_name: n{number}
                 authorization {{ token: {SECRET:?} }}
                 cluster {{ name: export, listen: \"{address}\", routes: {routes:?} }}"
            );
            servers.push(Self::new(&folder, &config, None).await?);
        }
        Some(servers)
    }

    pub(super) async fn with_tls_and_password(folder: &Path) -> Option<Self> {
        let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("made");
        let (certificate, key) = (folder.join("nats.crt"), folder.join("nats.key"));
        std::fs::write(&certificate, made.cert.pem()).expect("written");
        std::fs::write(&key, made.signing_key.serialize_pem()).expect("written");
        let config = format!(
            "authorization {{ user: grid, password: {SECRET:?} }}
             tls {{ cert_file: {certificate:?}, key_file: {key:?}, timeout: 30 }}"
        );
        Self::new(folder, &config, Some(certificate)).await
    }

    async fn new(folder: &Path, config: &str, ca_file: Option<PathBuf>) -> Option<Self> {
        let version = Command::new("nats-server").arg("--version").output();
        if version.is_err_and(|error| error.kind() == ErrorKind::NotFound) {
            test_support::skip!("the exporter, because nats-server is not installed");
            return None;
        }
        let address = free_address();
        let config = format!("listen: {address}\njetstream {{ store_dir: {folder:?} }}\n{config}");
        std::fs::write(folder.join("nats.conf"), config).expect("written");
        std::fs::write(folder.join("nats.secret"), format!("{SECRET}\n")).expect("written");
        let scheme = if ca_file.is_some() { "tls" } else { "nats" };
        let url = format!("{scheme}://{address}");
        let mut broker = Self {
            folder: folder.to_owned(),
            access: Access { url, ca_file },
            server: None,
        };
        broker.start().await;
        Some(broker)
    }

    /// The section `[export]` for this broker.
    pub(crate) fn settings(&self, events: &[&str]) -> String {
        let (url, secret) = (&self.access.url, self.folder.join("nats.secret"));
        let credentials = match &self.access.ca_file {
            Some(ca) => format!("user = 'grid'\npassword_file = {secret:?}\ntls_ca_file = {ca:?}"),
            None => format!("token_file = {secret:?}"),
        };
        format!("[export]\nnats_urls = [{url:?}]\nevents = {events:?}\n{credentials}\n")
    }

    pub(crate) async fn start(&mut self) {
        let server = Command::new("nats-server")
            .arg("--config")
            .arg(self.folder.join("nats.conf"))
            .stderr(Stdio::null())
            .spawn();
        self.server = Some(server.expect("started"));
        self.connect().await;
    }

    pub(crate) fn kill(&mut self) {
        if let Some(mut server) = self.server.take() {
            let _ = server.kill();
            let _ = server.wait();
        }
    }

    pub(super) async fn restart(&mut self) {
        self.kill();
        self.start().await;
    }

    async fn connect(&self) -> Context {
        wait_for("the broker listens", async || self.access.connect().await).await
    }

    async fn stream(&self, name: &str) -> stream::Stream {
        let stream = self.connect().await.get_stream(name).await;
        stream.expect("the stream exists")
    }

    /// Creates or changes the stream; -1 means no limit.
    pub(super) async fn set_message_bytes_max(&self, bytes: i32) {
        let config = stream::Config {
            name: STREAM.to_owned(),
            subjects: vec!["spacegrid.>".to_owned()],
            duplicate_window: Duration::from_millis(100),
            max_message_size: bytes,
            ..stream::Config::default()
        };
        let context = self.connect().await;
        let stream = context.get_or_create_stream(config.clone()).await;
        stream.expect("created");
        context.update_stream(config).await.expect("changed");
    }

    pub(super) async fn message_count(&self) -> usize {
        let count = self.stream(STREAM).await.cached_info().state.messages;
        count.try_into().expect("fits")
    }

    pub(super) async fn replicas(&self) -> usize {
        self.stream(STREAM).await.cached_info().config.num_replicas
    }

    pub(super) async fn has_atomic_batches(&self) -> bool {
        self.connect().await.client().is_server_compatible(2, 12, 1)
    }

    pub(super) async fn delete_stream(&self) {
        self.connect()
            .await
            .delete_stream(STREAM)
            .await
            .expect("deleted");
    }

    pub(super) async fn purge(&self) {
        self.stream(STREAM).await.purge().await.expect("purged");
    }

    /// The stored checkpoint of partition 0.
    pub(super) async fn checkpoint(&self) -> Value {
        let stream = self.stream("SPACEGRID_CHECKPOINTS").await;
        let message = stream.get_last_raw_message_by_subject(CHECKPOINT).await;
        serde_json::from_slice(&message.expect("stored").payload).expect("JSON")
    }

    /// Changes the grid ID in that checkpoint, and returns its log index.
    pub(super) async fn give_checkpoint_to(&self, grid_id: &str) -> u64 {
        let mut checkpoint = self.checkpoint().await;
        checkpoint["grid_id"] = grid_id.into();
        let context = self.connect().await;
        let sent = context.publish(CHECKPOINT, checkpoint.to_string().into());
        sent.await.expect("sent").await.expect("stored");
        checkpoint["position"]["index"].as_u64().expect("an index")
    }

    pub(crate) fn consumer(&self) -> Consumer {
        Consumer {
            access: self.access.clone(),
            next_sequence: 1,
            messages: None,
        }
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        self.kill();
    }
}

pub(crate) struct Received {
    pub(crate) subject: String,
    pub(super) message_id: String,
    pub(crate) event: Value,
}

/// Reads the stream from its start. After a reconnection it continues at the next stream sequence.
pub(crate) struct Consumer {
    access: Access,
    next_sequence: u64,
    messages: Option<pull::Stream>,
}

impl Consumer {
    async fn subscribe(&self) -> Option<pull::Stream> {
        let config = pull::Config {
            deliver_policy: DeliverPolicy::ByStartSequence {
                start_sequence: self.next_sequence,
            },
            ack_policy: AckPolicy::None,
            memory_storage: true,
            ..pull::Config::default()
        };
        let context = self.access.connect().await?;
        let consumer = context.create_consumer_on_stream(config, STREAM).await;
        let consumer = consumer.ok()?;
        let messages = consumer.stream().max_messages_per_batch(2_000).messages();
        messages.await.ok()
    }

    pub(crate) async fn next(&mut self) -> Received {
        let start = Instant::now();
        loop {
            assert!(
                start.elapsed() < TIMEOUT,
                "no message {}",
                self.next_sequence
            );
            let Some(messages) = &mut self.messages else {
                self.messages = Box::pin(self.subscribe()).await;
                if self.messages.is_none() {
                    tokio::time::sleep(IDLE_TIMEOUT / 10).await;
                }
                continue;
            };
            let Ok(Some(Ok(message))) = tokio::time::timeout(IDLE_TIMEOUT, messages.next()).await
            else {
                self.messages = None;
                continue;
            };
            self.next_sequence = message.info().expect("metadata").stream_sequence + 1;
            let headers = message.headers.as_ref().expect("headers");
            return Received {
                subject: message.subject.to_string(),
                message_id: headers.get("Nats-Msg-Id").expect("an ID").to_string(),
                event: serde_json::from_slice(&message.payload).expect("JSON"),
            };
        }
    }

    pub(super) async fn check(&mut self, order: &mut OrderChecker, count: usize) {
        for _ in 0..count {
            order.check(&self.next().await.event);
        }
    }
}
