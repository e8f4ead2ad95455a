//! A node's connection to the broker, and the two streams: one for events, one for checkpoints.
//!
//! A connection that fails is dropped with all its buffered messages. The next one reads the credentials and checks the streams
//! again.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_nats::ConnectOptions;
use async_nats::jetstream::context::{Context, ContextBuilder};
use async_nats::jetstream::message::StreamMessage;
use async_nats::jetstream::stream::{Config, LastRawMessageErrorKind, RetentionPolicy, Stream};
use async_recursion::async_recursion;
use grid_config::{ExportSettings, PARTITIONS_MAX};
use tokio::sync::Mutex;

use super::error::{ExportError, SetupError};

/// The most unacknowledged messages of one partition.
pub(super) const BURST_MAX: usize = 256;
/// The timeout for connecting, and for each reply.
const BROKER_WAIT: Duration = Duration::from_secs(5);
/// For this long after a failed attempt to connect, other partitions get the same error.
const FAILURE_SHARED_FOR: Duration = Duration::from_millis(100);
/// The retention of a stream that the exporter creates.
const CREATED_STREAM_AGE_MAX: Duration = Duration::from_secs(7 * 24 * 3_600);

fn read_file(setting: &'static str, path: &Path) -> Result<String, SetupError> {
    let text = std::fs::read_to_string(path).map_err(|source| SetupError::File {
        setting,
        path: path.to_owned(),
        source,
    })?;
    Ok(text.trim_end_matches(['\r', '\n']).to_owned())
}

/// The client reads certificates itself, but its errors do not name the file.
fn readable(setting: &'static str, path: &Path) -> Result<PathBuf, SetupError> {
    read_file(setting, path).map(|_| path.to_owned())
}

pub(super) fn connect_options(settings: &ExportSettings) -> Result<ConnectOptions, SetupError> {
    let mut options = ConnectOptions::new()
        .name("spacegrid-export")
        .connection_timeout(BROKER_WAIT)
        // The client counts one attempt per server.
        .max_reconnects(settings.nats_urls.len())
        .ignore_discovered_servers();
    if let Some(path) = &settings.token_file {
        options = options.token(read_file("export.token_file", path)?);
    }
    if let (Some(user), Some(path)) = (&settings.user, &settings.password_file) {
        options = options.user_and_password(user.clone(), read_file("export.password_file", path)?);
    }
    if let Some(path) = &settings.tls_ca_file {
        options = options.add_root_certificates(readable("export.tls_ca_file", path)?);
    }
    if let (Some(certificate), Some(key)) = (&settings.tls_certificate_file, &settings.tls_key_file)
    {
        options = options.add_client_certificate(
            readable("export.tls_certificate_file", certificate)?,
            readable("export.tls_key_file", key)?,
        );
    }
    Ok(options)
}

/// An open connection.
pub(super) struct Connection {
    pub(super) jetstream: Context,
    pub(super) events: Stream,
    pub(super) checkpoints: Stream,
    /// Held while a burst is sent, so that the bursts of one node do not interleave.
    pub(super) sending: Mutex<()>,
}

impl Connection {
    #[async_recursion]
    async fn open(settings: &ExportSettings) -> Result<Self, ExportError> {
        let options = connect_options(settings).map_err(ExportError::unavailable)?;
        let client = options.connect(&settings.nats_urls).await;
        let jetstream = ContextBuilder::new()
            .timeout(BROKER_WAIT)
            .max_ack_inflight(BURST_MAX * PARTITIONS_MAX as usize)
            .build(client.map_err(ExportError::unavailable)?);
        let events = Config {
            name: settings.stream.clone(),
            subjects: vec![format!("{}.>", settings.subject_prefix)],
            max_age: CREATED_STREAM_AGE_MAX,
            ..Config::default()
        };
        let events = open_stream(&jetstream, events).await?;
        let name = format!("{}_CHECKPOINTS", settings.stream);
        let checkpoints = Config {
            subjects: vec![format!("{name}.>")],
            name,
            max_messages_per_subject: 1,
            num_replicas: events.cached_info().config.num_replicas,
            ..Config::default()
        };
        Ok(Self {
            checkpoints: open_stream(&jetstream, checkpoints).await?,
            events,
            jetstream,
            sending: Mutex::new(()),
        })
    }
}

/// Creates the stream if it is missing. An existing stream is checked, and never changed.
async fn open_stream(jetstream: &Context, wanted: Config) -> Result<Stream, ExportError> {
    let unusable = |reason: String| ExportError::Stream {
        name: wanted.name.clone(),
        reason,
    };
    let stream = jetstream.get_or_create_stream(wanted.clone()).await;
    let stream = stream.map_err(|error| unusable(error.to_string()))?;
    let found = &stream.cached_info().config;
    let mut subjects = wanted.subjects.iter();
    if let Some(missing) = subjects.find(|subject| !found.subjects.contains(subject)) {
        return Err(unusable(format!("add `{missing}` to its subjects")));
    }
    if found.retention != RetentionPolicy::Limits || found.no_ack {
        let reason = "create it with the retention policy `limits`, and with acknowledgements";
        return Err(unusable(reason.to_owned()));
    }
    Ok(stream)
}

/// A stream's last message on a subject, which may have wildcards.
#[async_recursion]
pub(super) async fn last_message(
    stream: &Stream,
    subject: &str,
) -> Result<Option<StreamMessage>, ExportError> {
    match stream.get_last_raw_message_by_subject(subject).await {
        Ok(message) => Ok(Some(message)),
        Err(error) if error.kind() == LastRawMessageErrorKind::NoMessageFound => Ok(None),
        Err(error) => Err(ExportError::unavailable(error)),
    }
}

enum Link {
    Closed,
    Open(Arc<Connection>),
    Failed(Instant, ExportError),
}

/// Shares one connection among a node's partitions.
pub(super) struct Broker {
    settings: ExportSettings,
    link: Mutex<Link>,
}

impl Broker {
    pub(super) fn new(settings: ExportSettings) -> Self {
        Self {
            settings,
            link: Mutex::new(Link::Closed),
        }
    }

    /// The open connection, or a new one.
    pub(super) async fn connect(&self) -> Result<Arc<Connection>, ExportError> {
        let mut link = self.link.lock().await;
        match &*link {
            Link::Open(connection) => return Ok(Arc::clone(connection)),
            Link::Failed(at, error) if at.elapsed() < FAILURE_SHARED_FOR => {
                return Err(error.clone());
            }
            Link::Closed | Link::Failed(..) => {}
        }
        let opened = Connection::open(&self.settings).await.map(Arc::new);
        *link = match &opened {
            Ok(connection) => Link::Open(Arc::clone(connection)),
            Err(error) => Link::Failed(Instant::now(), error.clone()),
        };
        opened
    }

    /// Stops sharing a connection that has failed.
    pub(super) async fn discard(&self, failed: &Arc<Connection>) {
        let mut link = self.link.lock().await;
        if matches!(&*link, Link::Open(connection) if Arc::ptr_eq(connection, failed)) {
            *link = Link::Closed;
        }
    }
}
