//! The tasks of a connection, which read, write and ping, and their timeouts.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::task::TaskTracker;

use super::connection::{CloseOnDrop, Connection};
use super::handler::Handler;
use super::outbound::{WriteEnd, write_frames};
use super::reader::{ReadEnd, read_frames};
use super::wire::{self, PeerSocket};
use crate::platform;

/// A peer that accepts no bytes for this long is disconnected.
const WRITE_STALL: Duration = Duration::from_secs(10);
/// The dialling side routes requests by the answers to its pings.
const DIALLER_PING_PERIOD: Duration = Duration::from_millis(500);
/// The accepting side pings only to free the connections of vanished peers.
const ACCEPTOR_PING_PERIOD: Duration = Duration::from_millis(2_500);
/// A peer that is silent for this long in spite of pings is disconnected.
const SILENCE_MAX: Duration = Duration::from_secs(5);

/// When one of the tasks ends, the others do too.
pub(super) fn spawn_tasks(
    connection: &Arc<Connection>,
    wire: PeerSocket,
    handler: Option<Arc<dyn Handler>>,
    tasks: &TaskTracker,
) {
    let period = if handler.is_some() {
        ACCEPTOR_PING_PERIOD
    } else {
        DIALLER_PING_PERIOD
    };
    let pinging = CloseOnDrop(Arc::clone(connection));
    tasks.spawn(async move {
        tokio::select! {
            biased;
            () = pinging.0.closed() => {}
            () = ping_until_silent(&pinging.0, period) => log_end(&pinging.0, &"the peer fell silent", false),
        }
});
    let (read, write) = wire::split(wire);
    let reading = CloseOnDrop(Arc::clone(connection));
    tasks.spawn(async move {
        let end = read_frames(&reading.0, read, handler.as_deref()).await;
        log_end(&reading.0, &end, matches!(end, ReadEnd::Closed));
    });
    let writing = CloseOnDrop(Arc::clone(connection));
    tasks.spawn(async move {
        let end = write_frames(&writing.0, write, WRITE_STALL).await;
        log_end(&writing.0, &end, matches!(end, WriteEnd::Closed));
    });
}

pub(super) async fn ping_until_silent(connection: &Connection, period: Duration) {
    while period * connection.link().check() < SILENCE_MAX {
        connection.link().ping(connection.outbound());
        platform::pause(period).await;
    }
}

fn log_end(connection: &Connection, end: &dyn std::fmt::Display, expected: bool) {
    if expected || connection.is_closed() || connection.is_guest() {
        return;
    }
    metrics::counter!("grid_transport_disconnects_total").increment(1);
    tracing::warn!(
        peer = connection.peer(),
        lane = connection.lane().name(),
        %end,
        "a connection to another node ended"
    );
}
