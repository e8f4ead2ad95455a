//! One established connection: its outbound queue, and its open requests and streams.
//!
//! Only the dialling side starts requests and streams, so only one side allocates IDs. The tasks that move the bytes are in
//! [`super::reader`] and [`super::outbound`].
//!
//! Invariants:
//! * A request is removed from the table when its caller receives the reply, times out or is dropped.
//! * When the connection ends for any reason, including a handler's panic, every open request and stream is notified.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Context, Poll};

use bytes::Bytes;
use grid_core::FixedHashMap;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio_util::sync::{CancellationToken, WaitForCancellationFuture};

use super::error::TransportError;
use super::frame::{Frame, Kind, PAYLOAD_BYTES_MAX};
use super::lane::Lane;
use super::link::Link;
use super::outbound::{Outbound, OverflowPolicy, PushError};
use super::stream::{StreamReceiver, StreamSender, StreamState};

/// The maximum number of requests awaiting a reply on one connection. Further requests are rejected.
const PENDING_REQUESTS_MAX: usize = 65_536;
/// The maximum number of open streams on one connection. Either side rejects further streams.
const STREAMS_MAX: usize = 1024;

type ReplyTo = oneshot::Sender<Result<Bytes, TransportError>>;

#[derive(Debug)]
struct Table<T> {
    entries: FixedHashMap<u64, T>,
    closed: bool,
}

impl<T> Default for Table<T> {
    fn default() -> Self {
        Self {
            entries: FixedHashMap::default(),
            closed: false,
        }
    }
}

/// The state that a connection's tasks, requests and streams share.
#[derive(Debug)]
pub(super) struct Connection {
    peer: u64,
    lane: Lane,
    outbound: Outbound,
    requests: Mutex<Table<ReplyTo>>,
    streams: Mutex<Table<Arc<StreamState>>>,
    next_id: AtomicU64,
    link: Link,
    /// The bytes read from the socket.
    received: AtomicU64,
    /// A guest may disconnect at any time, so its disconnect is not logged.
    is_guest: AtomicBool,
    closed: CancellationToken,
}

impl Connection {
    /// `closed` must be a dedicated token: cancelling it ends this connection.
    pub(super) fn new(peer: u64, lane: Lane, closed: CancellationToken) -> Arc<Self> {
        Arc::new(Self {
            peer,
            lane,
            outbound: Outbound::default(),
            requests: Mutex::default(),
            streams: Mutex::default(),
            next_id: AtomicU64::new(1),
            link: Link::default(),
            received: AtomicU64::new(0),
            is_guest: AtomicBool::new(false),
            closed,
        })
    }

    pub(super) fn peer(&self) -> u64 {
        self.peer
    }

    /// Marks one end of the connection as a guest.
    pub(super) fn mark_guest(&self) {
        self.is_guest.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_guest(&self) -> bool {
        self.is_guest.load(Ordering::Relaxed)
    }

    pub(super) fn lane(&self) -> Lane {
        self.lane
    }

    pub(super) fn outbound(&self) -> &Outbound {
        &self.outbound
    }

    pub(super) fn link(&self) -> &Link {
        &self.link
    }

    pub(super) fn received(&self) -> u64 {
        self.received.load(Ordering::Relaxed)
    }

    pub(super) fn note_received(&self, bytes: usize) {
        self.received.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(super) fn closed(&self) -> WaitForCancellationFuture<'_> {
        self.closed.cancelled()
    }

    pub(super) fn is_closed(&self) -> bool {
        self.closed.is_cancelled()
    }

    /// Closes the connection and notifies every open request and stream. Idempotent.
    pub(super) fn close(&self) {
        self.closed.cancel();
        self.outbound.close();
        self.link.close();
        let requests = {
            let mut table = self.requests.lock();
            table.closed = true;
            std::mem::take(&mut table.entries)
        };
        // Dropping a reply's sender notifies the waiting caller.
        drop(requests);
        let streams = {
            let mut table = self.streams.lock();
            table.closed = true;
            std::mem::take(&mut table.entries)
        };
        for stream in streams.into_values() {
            stream.end(TransportError::Disconnected { peer: self.peer });
        }
    }

    /// Queues a frame that must not be dropped. Closes the connection if even the queue's reserve is full.
    pub(super) fn send_or_close(&self, frame: Frame) {
        if let Err(PushError::Full(_)) = self.outbound.push(frame, OverflowPolicy::UseReserve) {
            tracing::warn!(
                peer = self.peer,
                lane = self.lane.name(),
                "the peer does not read its replies; disconnecting"
            );
            self.close();
        }
    }

    /// Queues a request without waiting, and returns the future of its reply.
    pub(super) fn request(
        self: Arc<Self>,
        service: u8,
        payload: Bytes,
    ) -> Result<PendingReply, TransportError> {
        let peer = self.peer;
        if payload.len() > PAYLOAD_BYTES_MAX {
            return Err(TransportError::TooLarge {
                bytes: payload.len(),
            });
        }
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        let (reply_to, reply) = oneshot::channel();
        {
            let mut table = self.requests.lock();
            if table.closed {
                return Err(TransportError::Unreachable { peer });
            }
            if table.entries.len() >= PENDING_REQUESTS_MAX {
                return Err(TransportError::Overloaded { peer });
            }
            table.entries.insert(id, reply_to);
        }
        let pending = PendingReply {
            connection: self,
            id,
            reply,
        };
        pending
            .connection
            .outbound
            .push(
                Frame::new(Kind::Request { service }, id, payload),
                OverflowPolicy::Reject,
            )
            .map_err(|error| match error {
                PushError::Full(_) => TransportError::Overloaded { peer },
                PushError::Closed => TransportError::Unreachable { peer },
            })?;
        Ok(pending)
    }

    pub(super) fn open_stream(
        self: &Arc<Self>,
        service: u8,
        header: Bytes,
    ) -> Result<(StreamSender, StreamReceiver), TransportError> {
        let peer = self.peer;
        if header.len() > PAYLOAD_BYTES_MAX {
            return Err(TransportError::TooLarge {
                bytes: header.len(),
            });
        }
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        let state = StreamState::new(id, Arc::clone(self));
        self.register_stream(id, &state)?;
        let opened = self.outbound.push(
            Frame::new(Kind::Open { service }, id, header),
            OverflowPolicy::Reject,
        );
        if let Err(error) = opened {
            self.forget_stream(id);
            return Err(match error {
                PushError::Full(_) => TransportError::Overloaded { peer },
                PushError::Closed => TransportError::Unreachable { peer },
            });
        }
        Ok(state.handles())
    }

    pub(super) fn register_stream(
        &self,
        id: u64,
        state: &Arc<StreamState>,
    ) -> Result<(), TransportError> {
        let peer = self.peer;
        let mut table = self.streams.lock();
        if table.closed {
            return Err(TransportError::Unreachable { peer });
        }
        if table.entries.len() >= STREAMS_MAX {
            return Err(TransportError::Overloaded { peer });
        }
        table.entries.insert(id, Arc::clone(state));
        Ok(())
    }

    pub(super) fn forget_stream(&self, id: u64) {
        self.streams.lock().entries.remove(&id);
    }

    pub(super) fn stream(&self, id: u64) -> Option<Arc<StreamState>> {
        self.streams.lock().entries.get(&id).cloned()
    }

    pub(super) fn complete_request(&self, id: u64, outcome: Result<Bytes, TransportError>) {
        let reply_to = self.requests.lock().entries.remove(&id);
        if let Some(reply_to) = reply_to {
            // The caller may have just stopped waiting.
            let _ = reply_to.send(outcome);
        }
    }

    pub(super) fn stream_message(&self, id: u64, message: Bytes) {
        // An unknown stream was closed by this side while the message was in flight.
        let Some(stream) = self.stream(id) else {
            return;
        };
        if stream.deliver(message) {
            return;
        }
        metrics::counter!("grid_transport_stream_resets_total").increment(1);
        tracing::warn!(
            peer = self.peer,
            lane = self.lane.name(),
            "a stream's receiver fell behind; the stream is reset"
        );
        stream.end(TransportError::StreamReset);
        self.forget_stream(id);
        self.send_or_close(Frame::bare(Kind::Reset, id));
    }

    pub(super) fn stream_ended(&self, id: u64, reason: TransportError) {
        let stream = self.streams.lock().entries.remove(&id);
        if let Some(stream) = stream {
            stream.end(reason);
        }
    }

    #[cfg(test)]
    pub(super) fn open_counts(&self) -> (usize, usize) {
        (
            self.requests.lock().entries.len(),
            self.streams.lock().entries.len(),
        )
    }
}

/// The future of a request's reply. Dropping it removes the request from the connection's table.
#[derive(Debug)]
pub(crate) struct PendingReply {
    connection: Arc<Connection>,
    id: u64,
    reply: oneshot::Receiver<Result<Bytes, TransportError>>,
}

impl Future for PendingReply {
    type Output = Result<Bytes, TransportError>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.reply).poll(cx).map(|replied| {
            let peer = self.connection.peer;
            replied.unwrap_or(Err(TransportError::Disconnected { peer }))
        })
    }
}

impl Drop for PendingReply {
    fn drop(&mut self) {
        // If the reply arrived or the connection closed, the entry has already been removed.
        if !self.reply.is_terminated() {
            self.connection.requests.lock().entries.remove(&self.id);
        }
    }
}

/// Closes the connection when one of its tasks ends, including by a panic.
pub(super) struct CloseOnDrop(pub(super) Arc<Connection>);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.0.close();
    }
}

/// A handle to reply to one request, once, from any thread. Dropping it without a reply notifies the caller.
#[derive(Debug)]
pub(crate) struct Replier {
    connection: Arc<Connection>,
    id: u64,
    answered: bool,
}

impl Replier {
    pub(super) fn new(connection: Arc<Connection>, id: u64) -> Self {
        Self {
            connection,
            id,
            answered: false,
        }
    }

    /// Queues the reply without waiting. The caller gets [`TransportError::Rejected`] if the reply is too large for a frame,
    /// which is a bug in the service, or if no reply is sent. If the caller does not read its replies, its connection is
    /// closed.
    pub(crate) fn send(mut self, payload: Bytes) {
        if payload.len() > PAYLOAD_BYTES_MAX {
            tracing::error!(
                peer = self.connection.peer,
                bytes = payload.len(),
                "a reply does not fit a frame"
            );
            return;
        }
        self.answered = true;
        self.connection
            .send_or_close(Frame::new(Kind::Reply, self.id, payload));
    }

    /// Whether the caller's connection is gone, so that no reply can reach it.
    #[cfg(test)]
    pub(crate) fn is_closed(&self) -> bool {
        self.connection.is_closed()
    }
}

impl Drop for Replier {
    fn drop(&mut self) {
        if !self.answered {
            self.connection
                .send_or_close(Frame::bare(Kind::Reject, self.id));
        }
    }
}
