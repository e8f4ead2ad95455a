//! Closes a connection: a `goodbye` with the reason, the close frame, and a short wait so that both arrive.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{SinkExt, StreamExt};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::error::{CapacityError, ProtocolError};
use tokio_tungstenite::tungstenite::protocol::CloseFrame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;
use tokio_tungstenite::tungstenite::{Error, Message, Utf8Bytes};

use super::fast_read::LibrarySocket;
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use crate::protocol::message;
use crate::topics::EndReason;

/// The timeout for sending the goodbye.
const GOODBYE_TIMEOUT_MS: u64 = 4_000;
/// How long further input from the client is read and discarded after the goodbye.
const LINGER_TIMEOUT_MS: u64 = 1_000;
/// The maximum number of bytes that are discarded during [`LINGER_TIMEOUT_MS`].
const LINGER_BYTES_MAX: usize = 4 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CloseCause {
    /// The client closed.
    Closed,
    /// The socket failed, so no goodbye can be sent.
    Broken,
    Draining,
    SlowConsumer,
    Resync,
    /// Like `Resync`, but for many clients at once.
    Stale,
    IdleTimeout,
    MessageTooLarge,
    InvalidUtf8,
    ProtocolError,
    /// The client sent too many control frames.
    Flood,
    /// The token expired.
    SessionExpired,
    /// The token was revoked.
    SessionRevoked,
}

impl CloseCause {
    pub(crate) fn from_reason(reason: EndReason) -> Self {
        match reason {
            EndReason::Draining => Self::Draining,
            EndReason::SlowConsumer => Self::SlowConsumer,
            EndReason::Resync => Self::Resync,
            EndReason::Stale => Self::Stale,
            EndReason::Revoked => Self::SessionRevoked,
        }
    }

    pub(crate) fn from_error(error: &Error) -> Self {
        match error {
            Error::Capacity(CapacityError::MessageTooLong { .. }) => Self::MessageTooLarge,
            Error::Utf8(_) => Self::InvalidUtf8,
            Error::Protocol(ProtocolError::ResetWithoutClosingHandshake) => Self::Broken,
            Error::Protocol(_) | Error::Capacity(_) => Self::ProtocolError,
            Error::ConnectionClosed | Error::AlreadyClosed => Self::Closed,
            _ => Self::Broken,
        }
    }

    pub(crate) fn reason(self) -> &'static str {
        match self {
            Self::Closed => "closed",
            Self::Broken => "broken",
            Self::Draining => "draining",
            Self::SlowConsumer => "slow_consumer",
            Self::Resync | Self::Stale => "resync",
            Self::IdleTimeout => "idle_timeout",
            Self::MessageTooLarge => "message_too_large",
            Self::InvalidUtf8 => "invalid_utf8",
            Self::ProtocolError => "protocol_error",
            Self::Flood => "flood",
            Self::SessionExpired => "session_expired",
            Self::SessionRevoked => "session_revoked",
        }
    }

    fn close_code(self) -> CloseCode {
        match self {
            Self::Closed | Self::Broken => CloseCode::Normal,
            Self::Draining => CloseCode::Away,
            Self::SlowConsumer => CloseCode::Again,
            Self::Resync | Self::Stale => CloseCode::Restart,
            Self::IdleTimeout | Self::Flood | Self::SessionExpired | Self::SessionRevoked => {
                CloseCode::Policy
            }
            Self::MessageTooLarge => CloseCode::Size,
            Self::InvalidUtf8 => CloseCode::Invalid,
            Self::ProtocolError => CloseCode::Protocol,
        }
    }
}

/// Closes the connection within a bounded time. `frames` are sent before the goodbye. The first of them is the remainder of a
/// partially written frame, or empty.
pub(crate) async fn close(
    mut socket: WebSocketStream<LibrarySocket>,
    cause: CloseCause,
    frames: VecDeque<Bytes>,
    goodbye: Bytes,
) {
    let timeout = Duration::from_millis(GOODBYE_TIMEOUT_MS);
    match cause {
        CloseCause::Broken => return,
        CloseCause::Closed => {
            // Polling flushes the reply to the client's close frame.
            let closed = async { while let Some(Ok(_)) = socket.next().await {} };
            let _ = tokio::time::timeout(timeout, closed).await;
            return;
        }
        _ => {}
    }
    let closing = async {
        let mut frames = frames.iter();
        if let Some(begun) = frames.next() {
            socket.get_mut().write_all(begun).await?;
        }
        // If no frame was partially written, a pong may have been.
        socket.flush().await?;
        for frame in frames {
            socket.get_mut().write_all(frame).await?;
        }
        if cause == CloseCause::MessageTooLarge {
            let failure = Failure::new(ErrorCode::MessageTooLarge, "the message is too large");
            socket.feed(text(message::error(None, &failure))?).await?;
        }
        socket.feed(text(goodbye)?).await?;
        let close = CloseFrame {
            code: cause.close_code(),
            reason: Utf8Bytes::from_static(cause.reason()),
        };
        socket.send(Message::Close(Some(close))).await
    };
    if !matches!(tokio::time::timeout(timeout, closing).await, Ok(Ok(()))) {
        return;
    }
    linger(socket.into_inner()).await;
}

fn text(frame: Bytes) -> Result<Message, Error> {
    Ok(Message::Text(
        Utf8Bytes::try_from(frame).map_err(|_| Error::AttackAttempt)?,
    ))
}

/// Closing a socket with unread bytes resets it, which could discard the goodbye in transit. So this shuts down the write side
/// first, then reads and discards input for a while.
async fn linger(mut stream: LibrarySocket) {
    if stream.shutdown().await.is_err() {
        return;
    }
    let drain = async {
        let mut buffer = [0; 4096];
        let mut dropped = 0;
        while dropped < LINGER_BYTES_MAX {
            match stream.read(&mut buffer).await {
                Ok(0) | Err(_) => return,
                Ok(bytes) => dropped += bytes,
            }
        }
    };
    let _ = tokio::time::timeout(Duration::from_millis(LINGER_TIMEOUT_MS), drain).await;
}
