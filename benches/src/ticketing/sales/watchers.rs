//! Users who only watch the seat maps.
//!
//! A hot on-sale can send each of them hundreds of kilobytes a second. After its snapshot, a watcher therefore discards the bytes of
//! its TCP connection without decrypting them. `--seat-map-age` checks the content.

use std::cell::RefCell;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use futures_util::{SinkExt, StreamExt, stream};
use serde::Serialize;
use spacegrid_client::Incoming;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::http::HeaderValue;
use uuid::Uuid;

use crate::api::random_uuid;
use crate::harness::endpoint::{Connection, Endpoint};
use crate::harness::identity;
use crate::harness::plan::CONNECTING_MAX;
use crate::harness::session::GatewayAddresses;
use crate::harness::wire::PONG;

const SUBSCRIBE_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// A watcher cannot see pings, so it sends pongs unasked, well within the gateway's idle timeout.
const PONG_PERIOD: Duration = Duration::from_secs(20);
/// The watchers of an event move to its successor one after another, within this time.
const MOVING_TIME: Duration = Duration::from_secs(1);
const READ_BYTES: usize = 128 << 10;

thread_local! {
    static DISCARDED: RefCell<Vec<u8>> = RefCell::new(vec![0; READ_BYTES]);
}

#[derive(Debug, Serialize)]
pub(super) struct WatcherStats {
    pub(super) count: usize,
    /// Received after the snapshots, with the framing of TLS and WebSocket.
    pub(super) bytes: u64,
    /// Lost connections, and failed attempts to subscribe again.
    pub(super) disconnects: u64,
}

struct Shared {
    target: GatewayAddresses,
    is_compact: bool,
    bytes: AtomicU64,
    disconnects: AtomicU64,
}

pub(super) struct Watchers {
    shared: Arc<Shared>,
    /// The current event of each on-sale.
    events: Vec<watch::Sender<Uuid>>,
    tasks: JoinSet<()>,
}

impl Watchers {
    /// Spreads `count` watchers over the events, and waits for their snapshots.
    pub(super) async fn open(
        target: GatewayAddresses,
        event_ids: &[Uuid],
        count: usize,
        is_compact: bool,
    ) -> anyhow::Result<Self> {
        let shared = Arc::new(Shared {
            target,
            is_compact,
            bytes: AtomicU64::new(0),
            disconnects: AtomicU64::new(0),
        });
        let events: Vec<_> = event_ids.iter().copied().map(watch::Sender::new).collect();
        let watchers: Vec<Watcher> = (0..count)
            .map(|number| Watcher {
                shared: Arc::clone(&shared),
                gateway: number,
                event: events[number % events.len()].subscribe(),
                moves_after: MOVING_TIME.mul_f64(number as f64 / count as f64),
            })
            .collect();
        let mut opening = stream::iter(watchers)
            .map(|mut watcher| async move { (watcher.connect().await, watcher) })
            .buffer_unordered(CONNECTING_MAX);
        let mut tasks = JoinSet::new();
        while let Some((connection, watcher)) = opening.next().await {
            tasks.spawn(watcher.run(connection.context("a watcher could not subscribe")?));
        }
        Ok(Self {
            shared,
            events,
            tasks,
        })
    }

    /// Moves the watchers of each on-sale whose current event has changed.
    pub(super) fn follow(&self, event_ids: impl Iterator<Item = Uuid>) {
        for (event, current) in self.events.iter().zip(event_ids) {
            event.send_if_modified(|known| std::mem::replace(known, current) != current);
        }
    }

    /// Disconnects the watchers. `None` if there were none.
    pub(super) fn close(self) -> Option<WatcherStats> {
        (!self.tasks.is_empty()).then(|| WatcherStats {
            count: self.tasks.len(),
            bytes: self.shared.bytes.load(Ordering::Relaxed),
            disconnects: self.shared.disconnects.load(Ordering::Relaxed),
        })
    }
}

struct Watcher {
    shared: Arc<Shared>,
    gateway: usize,
    event: watch::Receiver<Uuid>,
    moves_after: Duration,
}

impl Watcher {
    async fn run(mut self, connection: Connection) {
        let mut connected = anyhow::Ok(connection);
        loop {
            let watched = match connected {
                Ok(connection) => self.discard_updates(connection).await,
                Err(error) => Err(error),
            };
            if let Err(error) = watched {
                tracing::debug!(%error, "a watcher lost its connection");
                self.shared.disconnects.fetch_add(1, Ordering::Relaxed);
                self.gateway += 1;
                tokio::time::sleep(RETRY_PAUSE).await;
            }
            connected = self.connect().await;
        }
    }

    /// Subscribes to the current event on a new connection, as a newly loaded page does.
    async fn connect(&mut self) -> anyhow::Result<Connection> {
        let request = subscription(*self.event.borrow_and_update(), self.shared.is_compact);
        let endpoint = self.shared.target.endpoint(self.gateway);
        let user = random_uuid()?;
        let opening = Box::pin(async move {
            let mut connection = endpoint.connect_as(user).await?;
            match &mut connection {
                Connection::Plain(stream) => subscribe(stream, endpoint, user, request).await?,
                Connection::Tls(stream) => subscribe(stream, endpoint, user, request).await?,
            }
            anyhow::Ok(connection)
        });
        tokio::time::timeout(SUBSCRIBE_TIMEOUT, opening).await?
    }

    /// Returns when it is time to move to the next event.
    async fn discard_updates(&mut self, mut connection: Connection) -> anyhow::Result<()> {
        let (event, moves_after) = (&mut self.event, self.moves_after);
        let mut moving = std::pin::pin!(async move {
            event.changed().await?;
            tokio::time::sleep(moves_after).await;
            anyhow::Ok(())
        });
        let mut pongs = tokio::time::interval(PONG_PERIOD);
        loop {
            tokio::select! {
                moved = &mut moving => return moved,
                _ = pongs.tick() => connection.write_all(&PONG).await?,
                ready = connection.tcp().readable() => ready?,
            }
            match DISCARDED.with_borrow_mut(|buffer| connection.tcp().try_read(buffer)) {
                Ok(bytes) => {
                    ensure!(bytes > 0, "closed by the gateway");
                    self.shared.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Err(error.into()),
            }
        }
    }
}

pub(super) fn subscription(event_id: Uuid, is_compact: bool) -> String {
    let form = if is_compact { r#","compact":true"# } else { "" };
    format!(r#"{{"type":"subscribe","id":1,"event_id":"{event_id}"{form}}}"#)
}

async fn subscribe(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    endpoint: &Endpoint,
    user: Uuid,
    request: String,
) -> anyhow::Result<()> {
    let mut upgrade = format!("ws://{}/v1/ws", endpoint.authority).into_client_request()?;
    let (name, value) = identity::header(user);
    upgrade
        .headers_mut()
        .insert(name, HeaderValue::from_str(&value)?);
    let (mut socket, _) = tokio_tungstenite::client_async(upgrade, stream).await?;
    socket.send(Message::text(request)).await?;
    loop {
        if let Message::Text(first) = socket.next().await.context("closed by the gateway")?? {
            ensure!(
                matches!(spacegrid_client::read(&first), Incoming::Told { .. }),
                "the subscription to the seat map was rejected: {first}"
            );
            return Ok(());
        }
    }
}
