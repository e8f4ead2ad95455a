//! Maintains one connection to one peer on one lane: dials, performs the handshake, and redials when the connection ends.

use std::collections::VecDeque;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::RwLock;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::connection::Connection;
use super::handshake::{HANDSHAKE_TIMEOUT, HandshakeError, HandshakeRejection, Hello, introduce};
use super::lane::Lane;
use super::peers::Peers;
use super::rejection_log::RejectionLog;
use super::security::Security;
use super::tasks::spawn_tasks;
use super::tls_error::explain;
use super::wire;
use crate::platform::random;

const CONNECT_TIMEOUT: Duration = Duration::from_millis(2_000);
/// The first backoff delay. The very first redial after a lost connection is immediate.
const BACKOFF_MIN: Duration = Duration::from_millis(20);
const BACKOFF_MAX: Duration = Duration::from_millis(1_000);
/// A connection that lasted this long counts as stable: losing it resets the backoff.
const STABLE_AFTER: Duration = Duration::from_millis(1_000);
/// Connections that ended in silence are reported for this long. Each takes over a second, which bounds their number.
const TIMEOUTS_REPORTED_FOR: Duration = Duration::from_secs(300);

/// A connection and the peer's incarnation (disk ID).
#[derive(Clone, Debug)]
struct DialledConnection {
    connection: Arc<Connection>,
    incarnation: u64,
}

/// Holds a lane's current connection and its last handshake rejection.
#[derive(Debug, Default)]
pub(super) struct LaneSlot {
    current: RwLock<Option<DialledConnection>>,
    rejection: RwLock<Option<HandshakeRejection>>,
    timeouts: RwLock<VecDeque<Instant>>,
}

impl LaneSlot {
    /// The current connection, unless it is known to be closed.
    pub(super) fn connection(&self) -> Option<Arc<Connection>> {
        self.current
            .read()
            .as_ref()
            .map(|connected| &connected.connection)
            .filter(|connection| !connection.is_closed())
            .cloned()
    }

    /// Closes the connection if `authorise` does not accept the peer's incarnation.
    pub(super) fn close_unauthorised(&self, authorise: impl Fn(u64) -> bool) {
        if let Some(connected) = &*self.current.read()
            && !authorise(connected.incarnation)
        {
            connected.connection.close();
        }
    }

    /// The number of recent connections that ended in silence.
    pub(super) fn recent_timeouts(&self) -> usize {
        let timeouts = self.timeouts.read();
        timeouts
            .iter()
            .filter(|at| at.elapsed() < TIMEOUTS_REPORTED_FOR)
            .count()
    }

    fn record_timeout(&self) {
        let mut timeouts = self.timeouts.write();
        timeouts.retain(|at| at.elapsed() < TIMEOUTS_REPORTED_FOR);
        timeouts.push_back(Instant::now());
    }

    /// Why the last handshake was rejected, if it was.
    pub(super) fn rejection(&self) -> Option<HandshakeRejection> {
        self.rejection.read().clone()
    }
}

/// The state of the task that dials one peer on one lane.
#[derive(Debug)]
pub(super) struct Dialler {
    pub(super) addresses: Vec<String>,
    pub(super) hello: Hello,
    pub(super) peers: Arc<Peers>,
    pub(super) security: Arc<Security>,
    pub(super) slot: Arc<LaneSlot>,
    /// Counts the connections that were lost.
    pub(super) losses: Arc<watch::Sender<u64>>,
    pub(super) rejections: Arc<RejectionLog>,
    pub(super) tasks: TaskTracker,
    pub(super) stop: CancellationToken,
}

/// Exponential backoff between dials: no delay at first, then doubling from [`BACKOFF_MIN`] to [`BACKOFF_MAX`]. Jitter shortens
/// each delay by up to half, so that nodes that were disconnected together do not redial together.
#[derive(Debug, Default)]
struct Backoff {
    failures: u32,
}

impl Backoff {
    fn reset(&mut self) {
        self.failures = 0;
    }

    fn next(&mut self, random: u64) -> Duration {
        let failures = self.failures;
        self.failures = failures.saturating_add(1);
        if failures == 0 {
            return Duration::ZERO;
        }
        let longest = BACKOFF_MIN
            .saturating_mul(1 << (failures - 1).min(16))
            .min(BACKOFF_MAX);
        let longest_ns = u64::try_from(longest.as_nanos()).unwrap_or(u64::MAX);
        Duration::from_nanos(longest_ns - random % (longest_ns / 2))
    }
}

impl Dialler {
    fn peer(&self) -> u64 {
        self.hello.to
    }

    fn lane(&self) -> Lane {
        self.hello.lane
    }

    /// Runs until the transport stops or the peer is removed.
    pub(super) async fn run(self) {
        let _ = self.stop.run_until_cancelled(self.keep_connected()).await;
        *self.slot.current.write() = None;
    }

    async fn keep_connected(&self) {
        let mut backoff = Backoff::default();
        for address in self.addresses.iter().cycle() {
            match timeout(CONNECT_TIMEOUT + HANDSHAKE_TIMEOUT, self.connect(address)).await {
                Ok(Ok(connected)) => {
                    let connection = Arc::clone(&connected.connection);
                    let since = Instant::now();
                    tracing::info!(
                        peer = self.peer(),
                        lane = self.lane().name(),
                        "connected to a node"
                    );
                    *self.slot.rejection.write() = None;
                    *self.slot.current.write() = Some(connected);
                    connection.closed().await;
                    if !connection.link().is_responsive() {
                        self.slot.record_timeout();
                    }
                    *self.slot.current.write() = None;
                    self.losses
                        .send_modify(|losses| *losses = losses.wrapping_add(1));
                    if since.elapsed() >= STABLE_AFTER {
                        backoff.reset();
                    }
                }
                Ok(Err(error)) => self.record_failure(error),
                Err(_) => tracing::debug!(peer = self.peer(), "dialling took too long"),
            }
            // If the system has no random bytes, the node ID provides enough jitter.
            let random = random::u64().unwrap_or(self.hello.from);
            tokio::time::sleep(backoff.next(random)).await;
        }
    }

    async fn connect(&self, address: &str) -> Result<DialledConnection, HandshakeError> {
        let mut wire = timeout(CONNECT_TIMEOUT, wire::dial(address, &self.security))
            .await
            .map_err(|_elapsed| std::io::Error::from(ErrorKind::TimedOut))??;
        let peer = self.peer();
        // The acceptor verifies this node's certificate after the TLS handshake has completed on this side, so its rejection
        // arrives in place of the response.
        let introduced = introduce(&mut wire, &self.hello).await;
        let answer = introduced.map_err(|error| match error {
            HandshakeError::Io(error) => explain(error, &format!("node {peer}")),
            other => other,
        })?;
        wire.identity()
            .check(peer)
            .and_then(|()| {
                self.peers
                    .authorise_member(self.hello.from, peer, answer.incarnation)
            })
            .map_err(|rejection| HandshakeError::RefusedHere {
                rejection,
                peer: Some(peer),
            })?;
        let connection = Connection::new(self.peer(), self.lane(), self.stop.child_token());
        spawn_tasks(&connection, wire, None, &self.tasks);
        Ok(DialledConnection {
            connection,
            incarnation: answer.incarnation,
        })
    }

    fn record_failure(&self, error: HandshakeError) {
        let peer = self.peer();
        match error {
            HandshakeError::RefusedHere { rejection, .. } => {
                self.rejections.rejected_locally(Some(peer), &rejection);
                *self.slot.rejection.write() = Some(rejection);
            }
            HandshakeError::RefusedThere(rejection) => {
                self.rejections.rejected_by_peer(Some(peer), &rejection);
                *self.slot.rejection.write() = Some(rejection);
            }
            HandshakeError::Garbage => self.rejections.dropped("garbage"),
            HandshakeError::Io(error) if error.kind() == ErrorKind::NotFound => {
                self.rejections.unresolved(peer, &error);
            }
            HandshakeError::Io(error) => {
                tracing::debug!(peer, lane = self.lane().name(), %error, "a node cannot be reached");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_grows_from_zero_to_its_maximum_and_resets() {
        let mut backoff = Backoff::default();
        assert_eq!(backoff.next(u64::MAX), Duration::ZERO);
        assert_eq!(backoff.next(0), BACKOFF_MIN);
        assert_eq!(backoff.next(0), BACKOFF_MIN * 2);
        for _ in 0..100 {
            let pause = backoff.next(u64::MAX / 3);
            assert!(pause > BACKOFF_MIN && pause <= BACKOFF_MAX);
        }
        assert_eq!(backoff.next(0), BACKOFF_MAX);
        backoff.reset();
        assert_eq!(backoff.next(0), Duration::ZERO);
    }
}
