//! A worker process with many watchers. It connects them, reads their messages, and reports statistics on request.
//!
//! A process may have about 20,000 open files, so `grid load watch` starts several. Each uses several source addresses,
//! because an address has about 28,000 ports, closed connections block theirs for a minute, and the kernel's search for a
//! free port slows down once half are taken. A worker reads one command per line from standard input, and answers each
//! with one line of JSON:
//!
//! ```text
//!   connect ─► {"connected":…}      report ─► statistics since the last report      cut ─► {"resumed": …}
//! ```
//!
//! A watcher parses its own frames, so that it uses little CPU next to the gateway that it measures.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use futures_util::{StreamExt, stream};
use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};
use serde_json::json;
use spacegrid_client::{Request, Topic};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::TcpSocket;
use tokio::sync::watch;
use uuid::Uuid;

use super::frames::{Frames, WatcherMessage};
use crate::harness::endpoint::{Connection, Endpoint};
use crate::harness::frames::{HEAD_BYTES_MAX, frame};
use crate::harness::identity;
use crate::harness::wire::PONG;
use crate::output::Output;

/// Watchers that connect from one local address.
const WATCHERS_PER_ADDRESS_MAX: usize = 3_000;
/// Connections that a process opens at a time.
const CONNECTING_MAX: usize = 64;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);
const CONNECT_ATTEMPTS_MAX: u32 = 8;
/// The pause after the first failed attempt. It grows by as much with each further one, to outlast an election.
const CONNECT_PAUSE: Duration = Duration::from_millis(250);
/// How long a process waits for all its watchers to resume.
const RESUME_WAIT: Duration = Duration::from_secs(60);
const READ_BYTES: usize = 16 << 10;
/// Longer latencies are recorded as this value, in µs.
const LATENCY_US_MAX: u64 = 120_000_000;

/// The handshake that a watcher performs after connecting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Handshake {
    /// A gateway: upgrade, subscription.
    Gateway,
    /// The same for a sale with lots.
    Saleroom,
    /// A bare writer: no handshake.
    Nothing,
    /// A WebSocket server that broadcasts to all clients: upgrade.
    Websocket,
    /// The WebSocket of `nats-server`: upgrade, subscription in its own protocol.
    Nats,
}

/// A worker's parameters.
#[derive(Clone, Debug)]
pub(crate) struct WorkerOptions {
    /// The addresses to connect to, round-robin.
    pub(crate) gateways: Vec<(SocketAddr, Endpoint)>,
    /// The first source address. The next one is used after every [`WATCHERS_PER_ADDRESS_MAX`] watchers.
    pub(crate) local: Ipv4Addr,
    /// The handshake that the server expects.
    pub(crate) handshake: Handshake,
    /// The auction or sale to subscribe to at a gateway.
    pub(crate) auction: Uuid,
    /// The number of watchers in this process.
    pub(crate) watchers: usize,
    /// The run's epoch, from which amounts count, in ms since the Unix epoch.
    pub(crate) epoch_ms: u64,
    /// Disconnected watchers spread their reconnects over this time.
    pub(crate) spread_ms: u64,
}

/// The watchers' statistics since the last report.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct WatcherStats {
    /// The number of events received.
    pub(crate) delivered: u64,
    /// The events' size, including frame headers.
    pub(crate) bytes: u64,
    /// Events that arrived after a gap.
    pub(crate) missed: u64,
    /// Events that came twice.
    pub(crate) doubled: u64,
    /// Connections that closed unexpectedly.
    pub(crate) lost: u64,
    /// Counts of closed connections, by reason where one was given.
    pub(crate) ends: BTreeMap<String, u64>,
    /// Subscriptions resumed by replaying recent events.
    pub(crate) replayed: u64,
    /// Subscriptions resumed with a snapshot.
    pub(crate) snapshots: u64,
    /// When the first and the last event came, in µs since the epoch of the run.
    pub(crate) first_us: Option<u64>,
    pub(crate) last_us: u64,
    /// Pairs of latency in µs and count.
    pub(crate) latencies: Vec<(u64, u64)>,
    /// The arrival times of a sale's steps. A step does not say when it was requested, so the parent process computes its delay.
    pub(crate) arrivals: Vec<Arrivals>,
}

/// Consecutive arrivals of one step within a millisecond.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(crate) struct Arrivals {
    pub(crate) step: u64,
    /// In ms since the epoch of the run, rounded up.
    pub(crate) at_ms: u64,
    pub(crate) count: u64,
}

impl WatcherStats {
    /// Counts an event. `last` is the highest number that its watcher has received.
    pub(super) fn count(&mut self, last: &mut Option<u64>, number: u64) {
        self.delivered += 1;
        match last.map(|last| number.cmp(&(last + 1))) {
            Some(std::cmp::Ordering::Less) => self.doubled += 1,
            Some(std::cmp::Ordering::Greater) => self.missed += 1,
            _ => {}
        }
        *last = Some(number.max(last.unwrap_or(0)));
    }

    pub(super) fn note_arrival(&mut self, step: u64, at_us: u64) {
        let at_ms = at_us.div_ceil(1_000);
        match self.arrivals.last_mut() {
            Some(run) if (run.step, run.at_ms) == (step, at_ms) => run.count += 1,
            _ => self.arrivals.push(Arrivals {
                step,
                at_ms,
                count: 1,
            }),
        }
    }

    /// Merges the statistics of another process, or of a later report.
    pub(super) fn add(&mut self, other: Self) {
        self.delivered += other.delivered;
        self.bytes += other.bytes;
        self.missed += other.missed;
        self.doubled += other.doubled;
        self.lost += other.lost;
        for (reason, count) in other.ends {
            *self.ends.entry(reason).or_default() += count;
        }
        self.replayed += other.replayed;
        self.snapshots += other.snapshots;
        self.first_us = match (self.first_us, other.first_us) {
            (Some(a), Some(b)) => Some(a.min(b)),
            (a, b) => a.or(b),
        };
        self.last_us = self.last_us.max(other.last_us);
        self.latencies.extend(other.latencies);
        self.arrivals.extend(other.arrivals);
    }
}

struct Counts {
    stats: WatcherStats,
    latencies: Histogram<u64>,
    reconnected: usize,
}

struct Shared {
    options: WorkerOptions,
    counts: Mutex<Counts>,
    /// Incremented to disconnect all watchers.
    disconnect: watch::Sender<u64>,
}

impl Shared {
    fn counts(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn now_us(&self) -> u64 {
        let since = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        let epoch = Duration::from_millis(self.options.epoch_ms);
        u64::try_from(since.saturating_sub(epoch).as_micros()).unwrap_or(u64::MAX)
    }
}

/// The result of connecting the watchers.
#[derive(Debug, Default, Deserialize, Serialize)]
pub(crate) struct Connected {
    /// How many are open and subscribed.
    pub(crate) connected: usize,
    /// Counts of failed connections, by reason.
    pub(crate) failures: BTreeMap<String, u64>,
}

/// The source address for the watcher with this number.
fn source_address(first: Ipv4Addr, number: usize) -> Ipv4Addr {
    let further = u32::try_from(number / WATCHERS_PER_ADDRESS_MAX).unwrap_or(0);
    Ipv4Addr::from_bits(first.to_bits().wrapping_add(further))
}

/// The number of source addresses that these watchers need.
pub(crate) fn source_address_count(watchers: usize) -> usize {
    watchers.div_ceil(WATCHERS_PER_ADDRESS_MAX)
}

/// The result of reconnecting after a forced disconnect.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct Resumed {
    /// The number of watchers that resumed.
    pub(crate) resumed: usize,
    /// The time from the disconnect until the last watcher resumed.
    pub(crate) took_ms: u64,
}

/// Runs commands from standard input until it ends.
pub(crate) async fn run(options: WorkerOptions) -> anyhow::Result<()> {
    // The parent process parses the output, so it is always JSON.
    let output = Output { json: true };
    let shared = Arc::new(Shared {
        counts: Mutex::new(Counts {
            stats: WatcherStats::default(),
            latencies: Histogram::new_with_max(LATENCY_US_MAX, 3)?,
            reconnected: 0,
        }),
        disconnect: watch::Sender::new(0),
        options,
    });
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        match line.as_str() {
            "connect" => {
                let connected = connect_all(&shared).await;
                output.result(&connected, String::new)?;
            }
            "report" => {
                let stats = {
                    let mut counts = shared.counts();
                    let mut stats = std::mem::take(&mut counts.stats);
                    let recorded = counts.latencies.iter_recorded();
                    stats.latencies = recorded
                        .map(|value| (value.value_iterated_to(), value.count_at_value()))
                        .collect();
                    counts.latencies.reset();
                    stats
                };
                output.result(&stats, String::new)?;
            }
            "cut" => {
                let resumed = disconnect(&shared).await;
                output.result(&resumed, String::new)?;
            }
            _ => anyhow::bail!("unknown worker command: {line}"),
        }
    }
    Ok(())
}

/// Opens every connection.
async fn connect_all(shared: &Arc<Shared>) -> Connected {
    let opening = (0..shared.options.watchers).map(|number| {
        let shared = Arc::clone(shared);
        async move {
            let mut watcher = Watcher {
                number,
                frames: Frames::default(),
                cursor: String::new(),
                last: None,
            };
            let disconnect = shared.disconnect.subscribe();
            let stream = watcher.open(&shared).await?;
            tokio::spawn(watcher.watch(shared, stream, disconnect));
            Ok(())
        }
    });
    let opened = stream::iter(opening).buffer_unordered(CONNECTING_MAX);
    let count = async |mut all: Connected, opened: io::Result<()>| {
        match opened {
            Ok(()) => all.connected += 1,
            Err(error) => *all.failures.entry(error.to_string()).or_default() += 1,
        }
        all
    };
    opened.fold(Connected::default(), count).await
}

/// Closes every connection at once, and waits until all have resumed.
async fn disconnect(shared: &Arc<Shared>) -> Resumed {
    shared.counts().reconnected = 0;
    let began = Instant::now();
    shared.disconnect.send_modify(|disconnect| *disconnect += 1);
    let reconnected = || shared.counts().reconnected;
    while reconnected() < shared.options.watchers && began.elapsed() < RESUME_WAIT {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    Resumed {
        resumed: reconnected(),
        took_ms: u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX),
    }
}

struct Watcher {
    number: usize,
    frames: Frames,
    cursor: String,
    /// The number of the last bid that was seen.
    last: Option<u64>,
}

impl Watcher {
    /// Connects and subscribes, with the cursor where there is one.
    async fn open(&mut self, shared: &Shared) -> io::Result<Connection> {
        let mut attempt = 0;
        loop {
            attempt += 1;
            let opened =
                tokio::time::timeout(CONNECT_TIMEOUT, self.try_open(shared, attempt)).await;
            match opened {
                Ok(Ok(stream)) => return Ok(stream),
                _ if attempt < CONNECT_ATTEMPTS_MAX => {
                    tokio::time::sleep(CONNECT_PAUSE * attempt).await
                }
                Ok(Err(error)) => return Err(error),
                Err(_) => return Err(io::ErrorKind::TimedOut.into()),
            }
        }
    }

    async fn try_open(&mut self, shared: &Shared, attempt: u32) -> io::Result<Connection> {
        let options = &shared.options;
        let turn = self.number + attempt as usize - 1;
        let (address, endpoint) = &options.gateways[turn % options.gateways.len()];
        let gateway = &endpoint.authority;
        let socket = TcpSocket::new_v4()?;
        socket.bind((source_address(options.local, self.number), 0).into())?;
        let mut stream = endpoint.establish(socket.connect(*address).await?).await?;
        let (path, first) = match options.handshake {
            Handshake::Nothing => return Ok(stream),
            Handshake::Gateway | Handshake::Saleroom => self.subscription_request(options),
            Handshake::Websocket => ("/v1/ws".to_owned(), String::new()),
            Handshake::Nats => {
                let text = "CONNECT {\"verbose\":false}\r\nSUB updates 1\r\nPING\r\n";
                ("/".to_owned(), text.to_owned())
            }
        };
        let authorization = identity::user_token(self.user(options))
            .filter(|_| matches!(options.handshake, Handshake::Gateway | Handshake::Saleroom))
            .map(|token| format!("authorization: Bearer {token}\r\n"))
            .unwrap_or_default();
        let request = format!(
            "GET {path} HTTP/1.1\r\nhost: {gateway}\r\nconnection: upgrade\r\n\
             upgrade: websocket\r\nsec-websocket-version: 13\r\n\
             sec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n{authorization}\r\n"
        );
        stream.write_all(request.as_bytes()).await?;
        self.frames = Frames::after_upgrade();
        let mut first = (!first.is_empty()).then_some(first);
        // The subscription is open only after a snapshot, or the confirmation that a replay follows.
        loop {
            stream.readable().await?;
            match self.read(shared, &mut stream) {
                Ok(true) => return Ok(stream),
                Ok(false) => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
            }
            // The client must not send before the upgrade response.
            if !self.frames.is_upgrading()
                && let Some(first) = first.take()
            {
                let mut buffer = [&[0; HEAD_BYTES_MAX], first.as_bytes()].concat();
                stream.write_all(frame(&mut buffer)).await?;
            }
        }
    }

    fn user(&self, options: &WorkerOptions) -> Uuid {
        Uuid::from_u128(
            (0xf4_u128 << 96) | u128::from(options.local.to_bits()) << 64 | self.number as u128,
        )
    }

    /// The path of a gateway's WebSocket, and the subscription request.
    fn subscription_request(&self, options: &WorkerOptions) -> (String, String) {
        let path = match identity::uses_tokens() {
            true => "/v1/ws".to_owned(),
            false => format!("/v1/ws?user_id={}", self.user(options)),
        };
        let from = Some(self.cursor.as_str()).filter(|cursor| !cursor.is_empty());
        if options.handshake == Handshake::Saleroom {
            let subscribe = json!({"type": "subscribe", "id": 1, "topic": "saleroom", "topic_id": options.auction, "from": from});
            return (path, subscribe.to_string());
        }
        let subscribe = Request::Subscribe {
            topic: Topic::Auction(options.auction),
            from,
            epoch: None,
            updates_per_s: None,
        };
        (path, subscribe.write(1))
    }

    async fn watch(
        mut self,
        shared: Arc<Shared>,
        mut stream: Connection,
        mut disconnect: watch::Receiver<u64>,
    ) {
        disconnect.borrow_and_update();
        loop {
            let ended = tokio::select! {
                biased;
                changed = disconnect.changed() => match changed {
                    Ok(()) => true,
                    Err(_) => return,
                },
                ready = stream.readable() => match ready.and_then(|()| self.read(&shared, &mut stream)) {
                    Ok(_) => false,
                    Err(error) if error.kind() == io::ErrorKind::WouldBlock => false,
                    Err(_) => {
                        shared.counts().stats.lost += 1;
                        true
                    }
                },
            };
            if !ended {
                continue;
            }
            drop(stream);
            let place = self.number as u64 * 7_919 % shared.options.watchers.max(1) as u64;
            let pause_ms = shared.options.spread_ms * place / shared.options.watchers.max(1) as u64;
            tokio::time::sleep(Duration::from_millis(pause_ms)).await;
            match self.open(&shared).await {
                Ok(opened) => stream = opened,
                Err(_) => return,
            }
            shared.counts().reconnected += 1;
        }
    }

    /// Reads the available bytes. Returns whether they opened a subscription.
    fn read(&mut self, shared: &Shared, stream: &mut Connection) -> io::Result<bool> {
        let mut buffer = [0; READ_BYTES];
        let bytes = stream.try_read(&mut buffer)?;
        if bytes == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let now_us = shared.now_us();
        let mut counts = shared.counts();
        let mut opened = false;
        let mut refused = None;
        let (cursor, last) = (&mut self.cursor, &mut self.last);
        let on_message = |message: WatcherMessage<'_>| {
            let stats = &mut counts.stats;
            match message {
                WatcherMessage::Ping => {
                    // If the socket cannot take six bytes, the connection is failing anyway.
                    let _ = stream.try_write(&PONG);
                }
                WatcherMessage::Opened {
                    cursor: at,
                    replayed,
                } => {
                    opened = true;
                    match replayed {
                        Some(true) => stats.replayed += 1,
                        Some(false) => {
                            stats.snapshots += 1;
                            *last = None;
                        }
                        None => {}
                    }
                    if let Some(at) = at {
                        at.clone_into(cursor);
                    }
                }
                WatcherMessage::Bid {
                    number,
                    offset_ms,
                    cursor: at,
                    bytes,
                } => {
                    stats.count(last, number);
                    stats.bytes += bytes as u64;
                    stats.first_us.get_or_insert(now_us);
                    stats.last_us = now_us;
                    if shared.options.handshake == Handshake::Saleroom {
                        stats.note_arrival(number, now_us);
                    }
                    at.clone_into(cursor);
                    let latency_us = now_us.saturating_sub(offset_ms * 1_000);
                    counts.latencies.saturating_record(latency_us);
                }
                WatcherMessage::Upgraded => {
                    opened |= shared.options.handshake == Handshake::Websocket
                }
                WatcherMessage::Refused(status) => refused = Some(status.to_owned()),
                WatcherMessage::Goodbye(reason) => {
                    *stats.ends.entry(reason.to_owned()).or_default() += 1
                }
                WatcherMessage::Other => {}
            }
        };
        self.frames.take(&buffer[..bytes], on_message);
        match refused {
            Some(status) => Err(io::Error::other(status)),
            None => Ok(opened),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn watchers_are_spread_over_local_addresses() {
        let first = Ipv4Addr::new(127, 0, 0, 254);
        assert_eq!(source_address(first, 0), first);
        assert_eq!(source_address(first, WATCHERS_PER_ADDRESS_MAX - 1), first);
        let last = source_address(first, 2 * WATCHERS_PER_ADDRESS_MAX);
        assert_eq!(last, Ipv4Addr::new(127, 0, 1, 0));
        assert_eq!(source_address_count(2 * WATCHERS_PER_ADDRESS_MAX), 2);
        assert_eq!(source_address_count(2 * WATCHERS_PER_ADDRESS_MAX + 1), 3);
    }
}
