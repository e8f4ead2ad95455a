//! A client's WebSocket and its queue of outgoing frames.
//!
//! The WebSocket library reads the messages that miss the [fast path](super::fast_read), and answers pings. Outgoing frames
//! bypass it, because it would copy each into a buffer that every connection then keeps. The library writes only between those
//! frames, since nothing is read and no ping is sent while writes are blocked.

use std::collections::VecDeque;
use std::io::ErrorKind;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf, Bytes, BytesMut};
use futures_util::{Sink, StreamExt};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Instant;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message};

use super::fast_read::{LibrarySocket, SHORT_FRAME_BYTES_MAX, whole_text};
use super::goodbye::CloseCause;
use super::transport::ConnectionSocket;
use crate::protocol::frame::Frame;

/// The size of the read buffer that every connection keeps. It grows for longer messages.
const READ_BUFFER_BYTES: usize = 2 << 10;
/// The library's write buffer for pings, pongs and the goodbye is flushed at this size.
const CONTROL_BUFFER_BYTES: usize = 1 << 10;
/// Queued frames are coalesced up to this size, so that many short replies cost one system call. A longer frame is written alone.
const WRITE_BATCH_BYTES_MAX: usize = 16 << 10;

/// A message from the client.
pub(super) enum Incoming<'a> {
    /// Read by the fast path.
    Text(&'a str),
    /// Read by the library.
    Message(Message),
}

pub(super) struct Socket {
    stream: WebSocketStream<LibrarySocket>,
    /// Whether the library may have something to write: a ping or a pong.
    is_library_writing: bool,
    message_bytes_max: usize,
    /// Complete frames to write. Bounded by the in-flight requests and the replay of one new subscription.
    out: VecDeque<Bytes>,
    /// The unwritten remainder of the current batch of frames.
    writing: Bytes,
    /// When writes became blocked, if they are.
    pub(super) blocked_since: Option<Instant>,
}

impl Socket {
    /// `read` holds the bytes that were read together with the upgrade request.
    pub(super) async fn new(
        stream: ConnectionSocket,
        read: Vec<u8>,
        message_bytes_max: usize,
    ) -> Self {
        let limits = WebSocketConfig::default()
            .read_buffer_size(READ_BUFFER_BYTES)
            .write_buffer_size(CONTROL_BUFFER_BYTES)
            .max_message_size(Some(message_bytes_max))
            .max_frame_size(Some(message_bytes_max));
        let stream = LibrarySocket::new(stream, read);
        let stream = WebSocketStream::from_raw_socket(stream, Role::Server, Some(limits));
        Self {
            stream: stream.await,
            is_library_writing: false,
            message_bytes_max,
            out: VecDeque::new(),
            writing: Bytes::new(),
            blocked_since: None,
        }
    }

    /// Whether [`Self::poll_next`] is certain to find nothing. The task is then woken when data arrives.
    pub(super) fn has_no_input(&self, cx: &mut Context<'_>) -> bool {
        let inner = self.stream.get_ref();
        match &inner.socket {
            ConnectionSocket::Shared(outlet) if inner.is_between_messages() => outlet
                .stream()
                .is_ok_and(|stream| stream.poll_read_ready(cx).is_pending()),
            ConnectionSocket::Tls(stream) if inner.is_between_messages() => {
                let (stream, session) = stream.get_ref();
                // The session wants to read only when it holds no decrypted bytes.
                session.wants_read() && stream.poll_read_ready(cx).is_pending()
            }
            _ => false,
        }
    }

    /// Polls for the next message, which may borrow from `room`. Returns `None` at the end of the stream.
    pub(super) fn poll_next<'a>(
        &mut self,
        cx: &mut Context<'_>,
        room: &'a mut [u8; SHORT_FRAME_BYTES_MAX],
    ) -> Poll<Result<Option<Incoming<'a>>, Error>> {
        let inner = self.stream.get_mut();
        if inner.is_between_messages() {
            let mut buffer = ReadBuf::new(room);
            ready!(Pin::new(&mut inner.socket).poll_read(cx, &mut buffer))?;
            let bytes = buffer.filled().len();
            match whole_text(&mut room[..bytes], self.message_bytes_max) {
                Ok(text) => return Poll::Ready(Ok(Some(Incoming::Text(text)))),
                Err(read) => inner.hand_over(read),
            }
        }
        self.is_library_writing = true;
        let message = ready!(self.stream.poll_next_unpin(cx)).transpose()?;
        if let Some(message) = &message {
            self.stream.get_mut().note_received(message.len());
        }
        Poll::Ready(Ok(message.map(Incoming::Message)))
    }

    pub(super) fn ping(&mut self) -> Result<(), Error> {
        self.is_library_writing = true;
        Pin::new(&mut self.stream).start_send(Message::Ping(Bytes::new()))
    }

    /// Frames a text message and queues it.
    pub(super) fn push_text(&mut self, text: &[u8]) {
        self.push(Frame::text(text).into_wire());
    }

    /// Queues a message that is already framed.
    pub(super) fn push(&mut self, frame: Bytes) {
        self.out.push_back(frame);
    }

    /// The number of queued messages.
    pub(super) fn waiting(&self) -> usize {
        self.out.len()
    }

    /// Writes all queued frames and flushes. `Pending` means that the client is not reading. The queue's memory is freed if its
    /// capacity exceeds `capacity_max` messages.
    pub(super) fn poll_write(
        &mut self,
        cx: &mut Context<'_>,
        capacity_max: usize,
    ) -> Poll<Result<(), Error>> {
        // A write completes the stream's pending bytes by itself, but not those of the library.
        let must_flush =
            self.is_library_writing || self.blocked_since.is_some() || self.out.is_empty();
        if self.writing.is_empty() && must_flush {
            ready!(self.poll_flush(cx))?;
            if self.out.is_empty() {
                return Poll::Ready(Ok(()));
            }
        }
        loop {
            while !self.writing.is_empty() {
                let socket = Pin::new(self.stream.get_mut());
                match ready!(socket.poll_write(cx, &self.writing)).map_err(Error::Io)? {
                    0 => return Poll::Ready(Err(Error::Io(ErrorKind::WriteZero.into()))),
                    bytes => self.writing.advance(bytes),
                }
            }
            // This also frees the last frame, while it is still in the processor's cache.
            self.writing = next_batch(&mut self.out).unwrap_or_default();
            if self.writing.is_empty() {
                break;
            }
        }
        if self.out.capacity() > capacity_max {
            self.out = VecDeque::new();
        }
        self.poll_flush(cx)
    }

    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Error>> {
        if !self.is_library_writing {
            let socket = Pin::new(self.stream.get_mut());
            return socket.poll_flush(cx).map_err(Error::Io);
        }
        ready!(Pin::new(&mut self.stream).poll_flush(cx))?;
        self.is_library_writing = false;
        Poll::Ready(Ok(()))
    }

    /// Returns the stream and the frames to send before the goodbye: the partially written batch, then the queue unless the
    /// client is a slow consumer.
    pub(super) fn end(
        self,
        cause: CloseCause,
    ) -> (WebSocketStream<LibrarySocket>, VecDeque<Bytes>) {
        let mut unsent = match cause {
            CloseCause::Closed | CloseCause::Broken => return (self.stream, VecDeque::new()),
            CloseCause::SlowConsumer => VecDeque::new(),
            _ => self.out,
        };
        unsent.push_front(self.writing);
        (self.stream, unsent)
    }
}

/// Coalesces the next frames into a batch of at most [`WRITE_BATCH_BYTES_MAX`], or returns one longer frame.
fn next_batch(out: &mut VecDeque<Bytes>) -> Option<Bytes> {
    let first = out.pop_front()?;
    let mut bytes = first.len();
    let followers = out.iter().take_while(|frame| {
        let fits = bytes + frame.len() <= WRITE_BATCH_BYTES_MAX;
        bytes += if fits { frame.len() } else { 0 };
        fits
    });
    let followers = followers.count();
    if followers == 0 {
        return Some(first);
    }
    let mut batch = BytesMut::with_capacity(bytes);
    batch.extend_from_slice(&first);
    for frame in out.drain(..followers) {
        batch.extend_from_slice(&frame);
    }
    Some(batch.freeze())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queued_frames_are_written_in_order_in_bounded_batches() {
        let lengths = [
            10,
            20,
            WRITE_BATCH_BYTES_MAX - 30,
            1,
            2 * WRITE_BATCH_BYTES_MAX,
            5,
        ];
        let frames = (0..).zip(lengths);
        let mut out: VecDeque<Bytes> = frames
            .map(|(number, length)| Bytes::from(vec![number; length]))
            .collect();
        let expected: Vec<u8> = out.iter().flatten().copied().collect();
        let batches: Vec<Bytes> = std::iter::from_fn(|| next_batch(&mut out)).collect();
        let sizes: Vec<usize> = batches.iter().map(Bytes::len).collect();
        assert_eq!(
            sizes,
            [WRITE_BATCH_BYTES_MAX, 1, 2 * WRITE_BATCH_BYTES_MAX, 5]
        );
        assert_eq!(batches.concat(), expected);
    }
}
