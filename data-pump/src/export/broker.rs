//! A node's connection to the NATS JetStream broker, and the two streams: one for events, one for checkpoints.
//!
//! A connection that fails is dropped with all its buffered messages. The next one reads the credentials and checks the streams
//! again.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use async_nats::jetstream::context::{Context, ContextBuilder};
use async_nats::jetstream::stream::Config;
use async_recursion::async_recursion;
use grid_config::{ExportSettings, PARTITIONS_MAX};
use tokio::sync::Mutex;

use super::connect::{BROKER_TIMEOUT, connect};
use super::error::ExportError;
use super::stream::{self, Stream};

/// The most unacknowledged messages of one partition.
pub(super) const BURST_MAX: usize = 256;
/// For this long after a failed attempt to connect, other partitions get the same error.
const FAILURE_SHARED_FOR: Duration = Duration::from_millis(100);
/// The retention of a stream that the exporter creates.
const CREATED_STREAM_AGE_MAX: Duration = Duration::from_secs(7 * 24 * 3_600);

/// How several events share a round trip: see [`super::publisher`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pipelining {
    /// Each event names its predecessor's ID, and is stored only directly after it.
    Chain,
    /// The broker stores all events of a burst, or none.
    AtomicBatch,
    Off,
}

/// An open connection.
pub(super) struct Connection {
    pub(super) jetstream: Context,
    pub(super) events: Stream,
    pub(super) checkpoints: Stream,
    pub(super) pipelining: Pipelining,
    /// A problem that the job reports while the export continues.
    pub(super) too_few_replicas: Option<String>,
    /// Held while a chain is sent, so that the chains of one node do not interleave.
    pub(super) sending: Mutex<()>,
}

impl Connection {
    #[async_recursion]
    async fn open(settings: &ExportSettings, last_replicas: usize) -> Result<Self, ExportError> {
        let client = connect(settings).await?;
        // The atomic batches of NATS 2.12.0 allow no message IDs.
        let has_batches = client.is_server_compatible(2, 12, 1);
        let jetstream = ContextBuilder::new()
            .timeout(BROKER_TIMEOUT)
            .max_ack_inflight(BURST_MAX * PARTITIONS_MAX as usize)
            .build(client);
        let name = format!("{}_CHECKPOINTS", settings.stream);
        // If the stream of events was deleted, the checkpoint stream still shows how many replicas it had.
        let checkpoint_stream = stream::find(&jetstream, &name).await?;
        let inherited =
            last_replicas.max(checkpoint_stream.map_or(1, |info| info.config.num_replicas));
        let events = Config {
            name: settings.stream.clone(),
            subjects: vec![format!("{}.>", settings.subject_prefix)],
            max_age: CREATED_STREAM_AGE_MAX,
            num_replicas: settings.replicas.unwrap_or(inherited),
            ..Config::default()
        };
        let events = Stream::open(&jetstream, &events, has_batches).await?;
        let replicas = events.config.num_replicas;
        let checkpoints = Config {
            subjects: vec![format!("{name}.>")],
            name,
            max_messages_per_subject: 1,
            num_replicas: replicas,
            ..Config::default()
        };
        let checkpoints = Stream::open(&jetstream, &checkpoints, false).await?;
        let too_few_replicas = [&events.config, &checkpoints.config].into_iter().find_map(|config| {
            let (name, found) = (&config.name, config.num_replicas);
            let wanted = settings.replicas.filter(|wanted| found < *wanted)?;
            Some(format!(
                "the export runs, but the stream {name} has {found} of {wanted} replicas; run `nats stream edit {name} --replicas {wanted}`"
            ))
        });
        Ok(Self {
            pipelining: match replicas {
                0 | 1 => Pipelining::Chain,
                _ if has_batches && events.config.allow_atomic => Pipelining::AtomicBatch,
                _ => Pipelining::Off,
            },
            too_few_replicas,
            checkpoints,
            events,
            jetstream,
            sending: Mutex::new(()),
        })
    }
}

enum ConnectionState {
    Closed,
    Open(Arc<Connection>),
    Failed(Instant, ExportError),
}

/// Shares one connection among a node's partitions.
pub(super) struct Broker {
    settings: ExportSettings,
    state: Mutex<ConnectionState>,
    /// The replicas of the stream of events when it was last opened.
    last_replicas: AtomicUsize,
}

impl Broker {
    pub(super) fn new(settings: ExportSettings) -> Self {
        Self {
            settings,
            state: Mutex::new(ConnectionState::Closed),
            last_replicas: AtomicUsize::new(1),
        }
    }

    /// The open connection, or a new one.
    pub(super) async fn connect(&self) -> Result<Arc<Connection>, ExportError> {
        let mut state = self.state.lock().await;
        match &*state {
            ConnectionState::Open(connection) => return Ok(Arc::clone(connection)),
            ConnectionState::Failed(at, error) if at.elapsed() < FAILURE_SHARED_FOR => {
                return Err(error.clone());
            }
            ConnectionState::Closed | ConnectionState::Failed(..) => {}
        }
        let last_replicas = self.last_replicas.load(Ordering::Relaxed);
        let opened = Connection::open(&self.settings, last_replicas)
            .await
            .map(Arc::new);
        *state = match &opened {
            Ok(connection) => {
                let replicas = connection.events.config.num_replicas;
                self.last_replicas.store(replicas, Ordering::Relaxed);
                ConnectionState::Open(Arc::clone(connection))
            }
            Err(error) => ConnectionState::Failed(Instant::now(), error.clone()),
        };
        opened
    }

    /// Stops sharing a connection that has failed.
    pub(super) async fn discard(&self, failed: &Arc<Connection>) {
        let mut state = self.state.lock().await;
        if matches!(&*state, ConnectionState::Open(connection) if Arc::ptr_eq(connection, failed)) {
            *state = ConnectionState::Closed;
        }
    }
}
