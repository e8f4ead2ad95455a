//! The task that reads one connection and acts on its frames.
//!
//! A frame that is invalid for its sender's side, or whose length exceeds the limit, is a protocol violation and ends the
//! connection. The reader waits only for the socket: replies wake their callers, stream messages go to bounded queues, and
//! requests go to the [`Handler`].

use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use tokio::io::{AsyncRead, AsyncReadExt};

use super::connection::{Connection, Replier};
use super::error::TransportError;
use super::frame::{Decoded, Frame, FrameError, Kind, decode};
use super::handler::Handler;
use super::link::{PONG_ANSWER, PONG_PROGRESS};
use super::stream::StreamState;
use crate::platform::{monotonic_now, since};

/// The number of bytes that the reader requests from the socket at a time.
const READ_BYTES: usize = 64 * 1024;
/// The reader reserves a new buffer when the current one has less free space than this.
const READ_BYTES_MIN: usize = 16 * 1024;
/// While one frame takes longer than this to arrive, the peer's pings wait behind it, so the reader reports its progress.
const PROGRESS_PERIOD: Duration = Duration::from_millis(250);

/// Why a reader ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum ReadEnd {
    #[error("the connection was closed on this side")]
    Closed,
    #[error("the peer closed the connection")]
    EndOfStream,
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error("the peer sent a frame that does not belong on this side: {0:?}")]
    Misplaced(Kind),
    #[error("reading failed: {0}")]
    Io(#[from] std::io::Error),
}

/// Reads and dispatches frames until the connection ends, and returns the reason. Only the accepting side has a handler.
pub(super) async fn read_frames<R: AsyncRead + Unpin>(
    connection: &Arc<Connection>,
    mut socket: R,
    handler: Option<&dyn Handler>,
) -> ReadEnd {
    let closed = connection.closed();
    tokio::pin!(closed);
    let mut buffer = BytesMut::with_capacity(READ_BYTES);
    let mut incomplete_since = None;
    loop {
        let missing_bytes = loop {
            match decode(&mut buffer) {
                Ok(Decoded::Frame(frame)) => {
                    incomplete_since = None;
                    if frame.kind != Kind::Ping {
                        connection.link().record_answer();
                    }
                    let handled = match handler {
                        Some(handler) => serve(connection, handler, frame),
                        None => receive(connection, frame),
                    };
                    if let Err(end) = handled {
                        return end;
                    }
                }
                Ok(Decoded::Incomplete { missing_bytes }) => break missing_bytes,
                Err(error) => return error.into(),
            }
        };
        if !buffer.is_empty()
            && since(*incomplete_since.get_or_insert_with(monotonic_now)) >= PROGRESS_PERIOD
        {
            incomplete_since = Some(monotonic_now());
            connection.link().record_answer();
            connection.send_or_close(Frame::bare(Kind::Pong, PONG_PROGRESS));
        }
        if buffer.capacity() - buffer.len() < missing_bytes.max(READ_BYTES_MIN) {
            buffer.reserve(missing_bytes.max(READ_BYTES));
        }
        let read = tokio::select! {
            biased;
            () = &mut closed => return ReadEnd::Closed,
            read = socket.read_buf(&mut buffer) => read,
        };
        match read {
            Ok(0) => return ReadEnd::EndOfStream,
            Ok(bytes) => connection.note_received(bytes),
            Err(error) => return error.into(),
        };
    }
}

/// Handles the frames that either side may send.
fn handle_common(connection: &Arc<Connection>, frame: Frame) -> Result<(), ReadEnd> {
    match frame.kind {
        Kind::Data => connection.stream_message(frame.id, frame.payload),
        Kind::Close => connection.stream_ended(frame.id, TransportError::StreamClosed),
        Kind::Reset => connection.stream_ended(frame.id, TransportError::StreamReset),
        Kind::Ping => connection.send_or_close(Frame::bare(Kind::Pong, PONG_ANSWER)),
        Kind::Pong => connection.link().record_pong(frame.id),
        Kind::Request { .. } | Kind::Reply | Kind::Reject | Kind::Open { .. } => {
            return Err(ReadEnd::Misplaced(frame.kind));
        }
    }
    Ok(())
}

/// Handles a frame on the dialling side.
fn receive(connection: &Arc<Connection>, frame: Frame) -> Result<(), ReadEnd> {
    match frame.kind {
        Kind::Reply => connection.complete_request(frame.id, Ok(frame.payload)),
        Kind::Reject => {
            let peer = connection.peer();
            connection.complete_request(frame.id, Err(TransportError::Rejected { peer }));
        }
        _ => return handle_common(connection, frame),
    }
    Ok(())
}

/// Handles a frame on the accepting side.
fn serve(connection: &Arc<Connection>, handler: &dyn Handler, frame: Frame) -> Result<(), ReadEnd> {
    match frame.kind {
        Kind::Request { service } => {
            let reply = Replier::new(Arc::clone(connection), frame.id);
            handler.on_request(connection.peer(), service, frame.payload, reply);
        }
        Kind::Open { service } => {
            if connection.stream(frame.id).is_some() {
                return Err(ReadEnd::Misplaced(frame.kind));
            }
            let state = StreamState::new(frame.id, Arc::clone(connection));
            if connection.register_stream(frame.id, &state).is_err() {
                connection.send_or_close(Frame::bare(Kind::Reset, frame.id));
                return Ok(());
            }
            let (sender, receiver) = state.handles();
            handler.on_stream(connection.peer(), service, frame.payload, sender, receiver);
        }
        _ => return handle_common(connection, frame),
    }
    Ok(())
}
