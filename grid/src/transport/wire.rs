//! The byte streams under the frames: mutual TLS over TCP, or plain TCP.
//!
//! Only [`dial`] and [`accepted`] know which kind of stream a connection uses. The layers above need only `AsyncRead`,
//! `AsyncWrite` and the peer's [`PeerIdentity`].
//!
//! Invariants:
//! * A node with certificates never sends or accepts a frame in plaintext.
//! * A node without certificates sends no frames beyond this machine unless its settings allow that.
//! * A peer that uses plaintext where TLS is expected, or the reverse, gets a rejection that it can read.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf, ReadHalf, WriteHalf};
use tokio::time::timeout;
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

use super::handshake::{
    HandshakeError, HandshakeRejection, RejectionReason, refuse, reject_plaintext,
};
use super::security::{PeerIdentity, Security, any_node};
use super::tls_error::explain;
use crate::platform::net::{self, OwnedReadHalf, OwnedWriteHalf, TcpStream};

/// The first byte of every TLS connection: the content type of a handshake record.
const TLS_HANDSHAKE_RECORD: u8 = 0x16;
/// The maximum number of bytes drained from a rejected peer. Closing a socket with unread bytes sends a TCP reset, which could
/// overtake the rejection.
const LINGER_BYTES_MAX: u64 = 16 << 10;
/// The time limit for draining a rejected peer.
const LINGER_TIME: Duration = Duration::from_millis(500);

/// A byte stream to a peer, before and during the handshake.
pub(super) enum PeerSocket {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

impl PeerSocket {
    /// The peer's authenticated identity.
    pub(super) fn identity(&self) -> PeerIdentity {
        match self {
            Self::Plain(_) => PeerIdentity::Unproven,
            Self::Tls(stream) => PeerIdentity::of(stream.get_ref().1.peer_certificates()),
        }
    }
}

/// Connects to a node.
pub(super) async fn dial(address: &str, security: &Security) -> Result<PeerSocket, HandshakeError> {
    let stream = net::dial(address).await?;
    let Some(client) = security.client() else {
        let peer_address = stream.peer_addr()?;
        if !security.allows_plaintext(peer_address.ip()) {
            let detail = format!(
                "{address} is not on this machine and there are no certificates: make some with \
                 `grid certs`, or set node.tls_allow_plaintext"
            );
            return Err(HandshakeError::RefusedHere {
                rejection: HandshakeRejection::new(RejectionReason::Plaintext, detail),
                peer: None,
            });
        }
        return Ok(PeerSocket::Plain(stream));
    };
    let connected = TlsConnector::from(client).connect(any_node(), stream).await;
    let stream = connected.map_err(|error| explain(error, &format!("the node at {address}")))?;
    Ok(PeerSocket::Tls(Box::new(stream.into())))
}

/// Prepares a stream that the listener accepted.
pub(super) async fn accepted(
    mut stream: TcpStream,
    security: &Security,
) -> Result<PeerSocket, HandshakeError> {
    stream.set_nodelay(true)?;
    let mut first = [0];
    if stream.peek(&mut first).await? == 0 {
        return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
    }
    let speaks_tls = first == [TLS_HANDSHAKE_RECORD];
    match security.server() {
        Some(server) if speaks_tls => {
            let accepted = TlsAcceptor::from(server).accept(stream).into_fallible();
            match accepted.await {
                Ok(stream) => Ok(PeerSocket::Tls(Box::new(stream.into()))),
                Err((error, stream)) => {
                    linger(stream).await;
                    Err(match explain(error, "a node that dialled") {
                        // The first byte looked like TLS, but the rest was not TLS.
                        HandshakeError::RefusedHere { rejection, .. }
                            if rejection.reason == RejectionReason::Plaintext =>
                        {
                            HandshakeError::Garbage
                        }
                        error => error,
                    })
                }
            }
        }
        Some(_) => Err(reject_plaintext(&mut stream).await),
        None if speaks_tls => {
            let rejection = HandshakeRejection::new(
                RejectionReason::Plaintext,
                "a node that dialled speaks TLS and this one has no certificates: make some with \
                 `grid certs`",
            );
            refuse(&mut stream, &rejection).await;
            linger(stream).await;
            Err(HandshakeError::RefusedHere {
                rejection,
                peer: None,
            })
        }
        None => Ok(PeerSocket::Plain(stream)),
    }
}

/// Drains the socket, so that the peer can read the rejection before the connection closes.
async fn linger(mut stream: TcpStream) {
    let drain = async {
        let _ = stream.shutdown().await;
        let mut rest = stream.take(LINGER_BYTES_MAX);
        tokio::io::copy(&mut rest, &mut tokio::io::sink()).await
    };
    // The connection is closed regardless of the result.
    let _ = timeout(LINGER_TIME, drain).await;
}

/// Splits the stream into its read and write halves, after the handshake.
pub(super) fn split(wire: PeerSocket) -> (SocketReader, SocketWriter) {
    match wire {
        PeerSocket::Plain(stream) => {
            let (read, write) = stream.into_split();
            (SocketReader::Plain(read), SocketWriter::Plain(write))
        }
        PeerSocket::Tls(stream) => {
            let (read, write) = tokio::io::split(*stream);
            (SocketReader::Tls(read), SocketWriter::Tls(write))
        }
    }
}

pub(super) enum SocketReader {
    Plain(OwnedReadHalf),
    Tls(ReadHalf<TlsStream<TcpStream>>),
}

pub(super) enum SocketWriter {
    Plain(OwnedWriteHalf),
    Tls(WriteHalf<TlsStream<TcpStream>>),
}

/// Calls a method on the plain or TLS stream inside the enum.
macro_rules! either {
    ($kind:ident, $self:expr, $stream:ident => $call:expr) => {
        match $self.get_mut() {
            $kind::Plain($stream) => {
                let $stream = Pin::new($stream);
                $call
            }
            $kind::Tls($stream) => {
                let $stream = Pin::new($stream);
                $call
            }
        }
    };
}

macro_rules! readable {
    ($kind:ident) => {
        impl AsyncRead for $kind {
            fn poll_read(
                self: Pin<&mut Self>,
                context: &mut Context<'_>,
                buffer: &mut ReadBuf<'_>,
            ) -> Poll<io::Result<()>> {
                either!($kind, self, stream => stream.poll_read(context, buffer))
            }
        }
    };
}

macro_rules! writable {
    ($kind:ident) => {
        impl AsyncWrite for $kind {
            fn poll_write(
                self: Pin<&mut Self>,
                context: &mut Context<'_>,
                bytes: &[u8],
            ) -> Poll<io::Result<usize>> {
                either!($kind, self, stream => stream.poll_write(context, bytes))
            }

            fn poll_write_vectored(
                self: Pin<&mut Self>,
                context: &mut Context<'_>,
                slices: &[IoSlice<'_>],
            ) -> Poll<io::Result<usize>> {
                either!($kind, self, stream => stream.poll_write_vectored(context, slices))
            }

            fn is_write_vectored(&self) -> bool {
                match self {
                    Self::Plain(stream) => stream.is_write_vectored(),
                    Self::Tls(stream) => stream.is_write_vectored(),
                }
            }

            fn poll_flush(
                self: Pin<&mut Self>,
                context: &mut Context<'_>,
            ) -> Poll<io::Result<()>> {
                either!($kind, self, stream => stream.poll_flush(context))
            }

            fn poll_shutdown(
                self: Pin<&mut Self>,
                context: &mut Context<'_>,
            ) -> Poll<io::Result<()>> {
                either!($kind, self, stream => stream.poll_shutdown(context))
            }
        }
    };
}

readable!(PeerSocket);
writable!(PeerSocket);
readable!(SocketReader);
writable!(SocketWriter);
