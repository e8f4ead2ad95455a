//! Streams: ordered messages both ways between two nodes, over a connection they share with
//! requests and other streams.
//!
//! All streams of a connection share its [window](super::window), which protects the network but not the reader.
//! The receiver's queue is bounded, and an overflow resets the stream, so that a slow
//! reader of one stream never blocks the connection. **Senders must keep their own window**, well below [`STREAM_QUEUE_MAX`]
//! unacknowledged messages. The protocol on top of the stream defines the acknowledgements.
//!
//! Invariants:
//! * Messages arrive in order and without gaps until the stream ends.
//! * Messages that arrived before the end are still delivered.
//! * Dropping either handle on either side ends the stream for both handles on both sides.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::connection::Connection;
use super::error::TransportError;
use super::frame::{Frame, Kind, PAYLOAD_BYTES_MAX};
#[cfg(test)]
use super::outbound::OverflowPolicy;
use super::outbound::PushError;

/// The maximum number of unread messages on one stream. An overflow resets the stream.
pub(crate) const STREAM_QUEUE_MAX: usize = 1024;
/// The maximum number of unread bytes on one stream; the first message is always accepted. An overflow resets the stream.
pub(crate) const STREAM_QUEUE_BYTES_MAX: usize = 2 * PAYLOAD_BYTES_MAX;
/// More than pings and acknowledgements amount to within a timeout.
const TRANSFER_BYTES_MIN: u64 = 256 << 10;

#[derive(Debug, Default)]
struct Inbox {
    messages: VecDeque<Bytes>,
    bytes: usize,
    end: Option<TransportError>,
    end_was_read: bool,
}

/// The state that the two handles and the connection's reader share.
#[derive(Debug)]
pub(super) struct StreamState {
    id: u64,
    connection: Arc<Connection>,
    inbox: Mutex<Inbox>,
    arrived: Notify,
}

impl StreamState {
    pub(super) fn new(id: u64, connection: Arc<Connection>) -> Arc<Self> {
        Arc::new(Self {
            id,
            connection,
            inbox: Mutex::default(),
            arrived: Notify::new(),
        })
    }

    /// Creates the two handles. Call it only once.
    pub(super) fn handles(self: &Arc<Self>) -> (StreamSender, StreamReceiver) {
        (
            StreamSender {
                state: Arc::clone(self),
            },
            StreamReceiver {
                state: Arc::clone(self),
            },
        )
    }

    /// Queues a received message. Returns `false` if the queue is full.
    pub(super) fn deliver(&self, message: Bytes) -> bool {
        {
            let mut inbox = self.inbox.lock();
            if inbox.end.is_some() {
                return true;
            }
            let full = inbox.messages.len() >= STREAM_QUEUE_MAX
                || (inbox.bytes > 0 && inbox.bytes + message.len() > STREAM_QUEUE_BYTES_MAX);
            if full {
                return false;
            }
            inbox.bytes += message.len();
            inbox.messages.push_back(message);
        }
        self.arrived.notify_one();
        true
    }

    /// Ends the stream. Only the first call records its reason and returns `true`.
    pub(super) fn end(&self, reason: TransportError) -> bool {
        {
            let mut inbox = self.inbox.lock();
            if inbox.end.is_some() {
                return false;
            }
            inbox.end = Some(reason);
        }
        self.arrived.notify_one();
        true
    }

    fn ended(&self) -> Option<TransportError> {
        self.inbox.lock().end.clone()
    }

    fn close_from_here(&self) {
        if self.end(TransportError::StreamClosed) {
            self.connection.forget_stream(self.id);
            self.connection
                .send_or_close(Frame::bare(Kind::Close, self.id));
        }
    }

    fn frame(&self, message: Bytes) -> Result<Frame, TransportError> {
        if message.len() > PAYLOAD_BYTES_MAX {
            return Err(TransportError::TooLarge {
                bytes: message.len(),
            });
        }
        match self.ended() {
            Some(reason) => Err(reason),
            None => Ok(Frame::new(Kind::Data, self.id, message)),
        }
    }

    fn transport_error(&self, error: &PushError) -> TransportError {
        let peer = self.connection.peer();
        match error {
            PushError::Full(_) => TransportError::Overloaded { peer },
            PushError::Closed => TransportError::Disconnected { peer },
        }
    }
}

/// The sending half of a stream. Dropping it ends the stream.
#[derive(Debug)]
pub(crate) struct StreamSender {
    state: Arc<StreamState>,
}

impl StreamSender {
    /// Queues a message, waiting while the connection's window is full. Success does not mean that the message arrived.
    ///
    /// # Errors
    /// The reason why the stream has ended, or [`TransportError::TooLarge`].
    pub(crate) async fn send(&self, message: Bytes) -> Result<(), TransportError> {
        let frame = self.state.frame(message)?;
        let connection = &self.state.connection;
        connection
            .link()
            .send(connection.outbound(), frame)
            .await
            .map_err(|error| self.state.transport_error(&error))
    }

    /// Queues a message, or fails with [`TransportError::Overloaded`] rather than wait.
    #[cfg(test)]
    pub(crate) fn try_send(&self, message: Bytes) -> Result<(), TransportError> {
        let frame = self.state.frame(message)?;
        self.state
            .connection
            .outbound()
            .push(frame, OverflowPolicy::Reject)
            .map_err(|error| self.state.transport_error(&error))
    }

    pub(crate) fn is_responsive(&self) -> bool {
        self.state.connection.link().is_responsive()
    }

    /// The node at the other end.
    #[cfg(test)]
    pub(crate) fn peer(&self) -> u64 {
        self.state.connection.peer()
    }
}

impl Drop for StreamSender {
    fn drop(&mut self) {
        self.state.close_from_here();
    }
}

/// The receiving half of a stream. Dropping it ends the stream.
#[derive(Debug)]
pub(crate) struct StreamReceiver {
    state: Arc<StreamState>,
}

impl StreamReceiver {
    /// The next message. The time that this side's messages need to reach the peer does not count towards `timeout`.
    pub(crate) async fn reply_within(
        &mut self,
        timeout: Duration,
    ) -> Result<Bytes, TransportError> {
        let connection = Arc::clone(&self.state.connection);
        let stalled = async {
            tokio::time::sleep(timeout / 2).await;
            connection.link().flush(connection.outbound()).await;
            tokio::time::sleep(timeout / 2).await;
        };
        tokio::select! {
            biased;
            message = self.recv() => message.unwrap_or(Err(TransportError::StreamClosed)),
            () = stalled => Err(TransportError::Timeout { peer: connection.peer() }),
        }
    }

    /// Like [`Self::reply_within`], and keeps waiting while the peer's window is busy with other transfers.
    pub(crate) async fn chunk_within(
        &mut self,
        timeout: Duration,
    ) -> Result<Bytes, TransportError> {
        loop {
            let before = self.state.connection.received();
            match self.reply_within(timeout).await {
                Err(TransportError::Timeout { .. })
                    if self.state.connection.received() - before >= TRANSFER_BYTES_MIN => {}
                ended => return ended,
            }
        }
    }

    /// Returns the next message, or `None` once the stream has ended and all messages have been read. If the stream ended other
    /// than by a close, one `Err` follows the last message. Cancel-safe.
    pub(crate) async fn recv(&mut self) -> Option<Result<Bytes, TransportError>> {
        loop {
            {
                let mut inbox = self.state.inbox.lock();
                if let Some(message) = inbox.messages.pop_front() {
                    inbox.bytes -= message.len();
                    return Some(Ok(message));
                }
                if let Some(end) = inbox.end.clone() {
                    let first = !std::mem::replace(&mut inbox.end_was_read, true);
                    return (first && end != TransportError::StreamClosed).then_some(Err(end));
                }
            }
            self.state.arrived.notified().await;
        }
    }
}

impl Drop for StreamReceiver {
    fn drop(&mut self) {
        self.state.close_from_here();
    }
}
