//! Counts the streams of one connection against the connection limits, and times them out.
//!
//! Invariant: each open stream has a slot of its address and one of the gateway, as if it were an HTTP/1.1 connection. One stream
//! uses the connection's own. hyper drops a body while its data still waits for the client's flow-control window, so each
//! [`Chunk`] keeps its stream open too.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::http::StatusCode;
use bytes::{Buf, Bytes};
use futures_util::task::AtomicWaker;
use parking_lot::Mutex;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, sleep};

use crate::connection::upgrade::ConnectionPermit;
use crate::edge::Peer;
use crate::edge::exchange::Exchanges;
use crate::edge::handshakes::Handshake;
use crate::shared::Shared;

pub(super) struct Streams {
    shared: Arc<Shared>,
    permit: ConnectionPermit,
    pub(super) peer: Peer,
    pub(super) handshake: Handshake,
    pub(super) exchanges: Arc<Exchanges>,
    /// The connection's task.
    pub(super) task: AtomicWaker,
    has_request: AtomicBool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// `None` while a stream is open.
    idle_since: Option<Instant>,
    is_evicted: bool,
    /// The slots of all open streams but one.
    extra_slots: Vec<(OwnedSemaphorePermit, Peer)>,
    /// When each unsent chunk was produced, by sequence number.
    unsent: BTreeMap<u64, Instant>,
    next_chunk: u64,
}

impl Streams {
    pub(super) fn new(
        shared: Arc<Shared>,
        handshake: Handshake,
        (permit, peer): (ConnectionPermit, Peer),
    ) -> Arc<Self> {
        Arc::new(Self {
            exchanges: Exchanges::of(&peer),
            shared,
            permit,
            peer,
            handshake,
            task: AtomicWaker::new(),
            has_request: AtomicBool::new(false),
            state: Mutex::new(State {
                idle_since: Some(Instant::now()),
                ..State::default()
            }),
        })
    }

    /// The slots that this connection could get if it were the only one.
    pub(super) fn slots_max(&self) -> usize {
        match self.shared.edge.is_exempt(self.peer.address) {
            true => self.shared.settings.connections_max,
            false => self.shared.settings.edge.address_connections_max,
        }
    }

    pub(super) fn answer_timeout(&self) -> Duration {
        Duration::from_millis(self.shared.settings.edge.answer_timeout_ms)
    }

    pub(super) fn has_request(&self) -> bool {
        self.has_request.load(Ordering::Relaxed)
    }

    /// # Errors
    /// The status of the rejection, if the address or the gateway has no free slot.
    pub(super) fn open(self: &Arc<Self>) -> Result<Arc<OpenStream>, StatusCode> {
        let mut state = self.state.lock();
        if state.idle_since.is_none() {
            state.extra_slots.push(self.take_slots()?);
        } else if state.is_evicted || !self.exchanges.begin() {
            state.is_evicted = true;
            return Err(StatusCode::TOO_MANY_REQUESTS);
        }
        state.idle_since = None;
        if !self.has_request.swap(true, Ordering::Relaxed) {
            self.handshake.finish();
        }
        Ok(Arc::new(OpenStream(Arc::clone(self))))
    }

    fn take_slots(&self) -> Result<(OwnedSemaphorePermit, Peer), StatusCode> {
        let Ok(permit) = Arc::clone(self.permit.0.semaphore()).try_acquire_owned() else {
            self.shared.metrics.refused_connections.increment(1);
            return Err(StatusCode::SERVICE_UNAVAILABLE);
        };
        let peer = self.shared.edge.stream(&self.peer);
        Ok((permit, peer.map_err(|_| StatusCode::TOO_MANY_REQUESTS)?))
    }

    /// Completes when no stream has been open for `idle_timeout`, or the client has not read a response in time.
    pub(super) async fn timed_out(&self, idle_timeout: Duration) {
        while let Some(time_left) = self.time_left(idle_timeout) {
            sleep(time_left).await;
        }
    }

    /// A timeout that is not running counts as starting now, so that requests never have to reset the timer.
    fn time_left(&self, idle_timeout: Duration) -> Option<Duration> {
        let state = self.state.lock();
        let left = |since: Option<&Instant>, timeout: Duration| {
            timeout.checked_sub(since.map_or(Duration::ZERO, Instant::elapsed))
        };
        let idle = left(state.idle_since.as_ref(), idle_timeout)?;
        let unread = left(state.unsent.values().next(), self.answer_timeout())?;
        Some(idle.min(unread))
    }
}

/// A stream's slots, released on drop.
pub(super) struct OpenStream(Arc<Streams>);

impl Drop for OpenStream {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        if state.extra_slots.pop().is_none() {
            state.idle_since = Some(Instant::now());
            self.0.exchanges.finish();
            drop(state);
            // The connection becomes evictable with its next flush.
            self.0.task.wake();
        }
    }
}

/// Part of a response. hyper drops it once it is sent, or its stream is reset.
pub(super) struct Chunk {
    bytes: Bytes,
    number: u64,
    stream: Arc<OpenStream>,
}

impl Chunk {
    pub(super) fn new(bytes: Bytes, stream: &Arc<OpenStream>) -> Self {
        let mut state = stream.0.state.lock();
        let number = state.next_chunk;
        state.next_chunk += 1;
        state.unsent.insert(number, Instant::now());
        Self {
            bytes,
            number,
            stream: Arc::clone(stream),
        }
    }
}

impl Buf for Chunk {
    fn remaining(&self) -> usize {
        self.bytes.len()
    }

    fn chunk(&self) -> &[u8] {
        &self.bytes
    }

    fn advance(&mut self, count: usize) {
        self.bytes.advance(count);
    }
}

impl Drop for Chunk {
    fn drop(&mut self) {
        self.stream.0.state.lock().unsent.remove(&self.number);
    }
}
