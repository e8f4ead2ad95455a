//! The reader task and the writer task of a connection, and their timeouts.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::task::TaskTracker;

use super::connection::{CloseOnDrop, Connection};
use super::handler::Handler;
use super::outbound::{WriteEnd, WriteTimeouts, write_frames};
use super::reader::{ReadEnd, read_frames};
use super::wire::{self, PeerSocket};

/// A peer that accepts no bytes for this long is disconnected.
const WRITE_STALL_MS: u64 = 10_000;
/// A peer that is silent for this long after something was sent to it is pinged.
const PING_AFTER_MS: u64 = 1_000;
/// A peer with which a stream is open is pinged this often, though nothing is sent to it.
const PROBE_STREAMS_MS: u64 = 5_000;
/// A peer that is silent for this long in spite of pings is disconnected.
const SILENCE_MAX_MS: u64 = 5_000;

/// Starts the two tasks of a connection. When one ends the other does too.
pub(super) fn spawn_tasks(
    connection: &Arc<Connection>,
    wire: PeerSocket,
    handler: Option<Arc<dyn Handler>>,
    tasks: &TaskTracker,
) {
    let (read, write) = wire::split(wire);
    let reading = CloseOnDrop(Arc::clone(connection));
    tasks.spawn(async move {
        let end = read_frames(&reading.0, read, handler.as_deref()).await;
        log_end(&reading.0, &end, matches!(end, ReadEnd::Closed));
    });
    let writing = CloseOnDrop(Arc::clone(connection));
    tasks.spawn(async move {
        let timeouts = WriteTimeouts {
            write_stall: Duration::from_millis(WRITE_STALL_MS),
            ping_after: Duration::from_millis(PING_AFTER_MS),
            silence: Duration::from_millis(SILENCE_MAX_MS),
            probe_streams: Duration::from_millis(PROBE_STREAMS_MS),
        };
        let end = write_frames(&writing.0, write, timeouts).await;
        log_end(&writing.0, &end, matches!(end, WriteEnd::Closed));
    });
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
