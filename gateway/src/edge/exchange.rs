//! Tracks the requests and responses of one HTTP connection. An idle connection can be evicted for a new one from the
//! same IP address, and a response that the client does not read times out.
//!
//! ```text
//!   request ─► Exchanges::begin ─► busy ─► response complete (body)   ──► and written (TimedSocket) ─► idle
//!                                                                      └► not read in time: the connection closes
//! ```
//!
//! hyper neither reports when a response has been written nor has a write timeout, so this module wraps the body and
//! the socket.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::{Response, StatusCode};
use hyper::body::{Body as HttpBody, Frame, SizeHint};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::Notify;
use tokio::time::Sleep;

use super::Peer;
use super::table::ConnectionSlot;

/// The state of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// A request is being read or handled, or the first one has not arrived.
    Busy,
    /// The response is complete, but not fully written.
    Flushing,
    /// Waiting for the next request. The number is its key among the evictable connections.
    Idle(u64),
}

#[derive(Debug)]
pub(crate) struct Exchanges {
    /// The connection's place in its address's connection limit; `None` for a proxy or an exempt address.
    slot: Option<Arc<ConnectionSlot>>,
    stage: Mutex<Stage>,
    eviction: Arc<Notify>,
}

impl Exchanges {
    /// The state of a new connection.
    pub(crate) fn of(peer: &Peer) -> Arc<Self> {
        Arc::new(Self {
            slot: peer.slot.clone(),
            stage: Mutex::new(Stage::Busy),
            eviction: Arc::default(),
        })
    }

    /// Marks the start of a request. Returns false if the connection was evicted and is about to close.
    pub(crate) fn begin(&self) -> bool {
        let stage = std::mem::replace(&mut *self.stage.lock(), Stage::Busy);
        match (stage, &self.slot) {
            (Stage::Idle(number), Some(slot)) => slot.mark_busy(number),
            _ => true,
        }
    }

    /// Wraps a response to detect its end. An upgrade is not tracked, because the connection stops being HTTP.
    pub(crate) fn track_response(
        self: Arc<Self>,
        response: Response<Body>,
    ) -> Response<TrackedBody> {
        let is_upgrade = response.status() == StatusCode::SWITCHING_PROTOCOLS;
        let exchanges = (!is_upgrade).then_some(self);
        response.map(|body| TrackedBody { body, exchanges })
    }

    /// Completes when the idle connection is evicted and must close.
    pub(crate) async fn evicted(&self) {
        self.eviction.notified().await;
    }

    /// Marks the connection idle once its response is flushed.
    fn on_flushed(&self) {
        let mut stage = self.stage.lock();
        if *stage == Stage::Flushing
            && let Some(slot) = &self.slot
        {
            *stage = Stage::Idle(slot.mark_idle(&self.eviction));
        }
    }
}

impl Drop for Exchanges {
    fn drop(&mut self) {
        // Removes the connection from the evictable ones.
        self.begin();
    }
}

/// A response body that records when it is dropped.
#[derive(Debug)]
pub(crate) struct TrackedBody {
    body: Body,
    exchanges: Option<Arc<Exchanges>>,
}

impl HttpBody for TrackedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut self.body).poll_frame(cx)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for TrackedBody {
    fn drop(&mut self) {
        if let Some(exchanges) = &self.exchanges {
            *exchanges.stage.lock() = Stage::Flushing;
        }
    }
}

/// A socket with a deadline for writing a whole response, so that slow reading cannot keep it open.
#[derive(Debug)]
pub(crate) struct TimedSocket<I> {
    inner: I,
    exchanges: Arc<Exchanges>,
    timeout: Duration,
    /// Runs from the first blocked write until the next successful flush.
    write_timer: Option<Pin<Box<Sleep>>>,
}

impl<I> TimedSocket<I> {
    pub(crate) fn new(inner: I, exchanges: Arc<Exchanges>, timeout: Duration) -> Self {
        Self {
            inner,
            exchanges,
            timeout,
            write_timer: None,
        }
    }

    /// The socket without the timeout.
    pub(crate) fn into_inner(self) -> I {
        self.inner
    }

    /// Turns a pending operation into an error once the deadline has passed.
    fn with_timeout<T>(
        &mut self,
        cx: &mut Context<'_>,
        outcome: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if outcome.is_ready() {
            return outcome;
        }
        let timeout = self.timeout;
        let write_timer = self
            .write_timer
            .get_or_insert_with(|| Box::pin(tokio::time::sleep(timeout)));
        write_timer
            .as_mut()
            .poll(cx)
            .map(|()| Err(io::ErrorKind::TimedOut.into()))
    }
}

impl<I: AsyncRead + Unpin> AsyncRead for TimedSocket<I> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_read(cx, buffer)
    }
}

impl<I: AsyncWrite + Unpin> AsyncWrite for TimedSocket<I> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.inner).poll_write(cx, bytes);
        self.with_timeout(cx, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.inner).poll_write_vectored(cx, slices);
        self.with_timeout(cx, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.inner.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.inner).poll_flush(cx);
        if matches!(flushed, Poll::Ready(Ok(()))) {
            self.write_timer = None;
            self.exchanges.on_flushed();
        }
        self.with_timeout(cx, flushed)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let shut = Pin::new(&mut self.inner).poll_shutdown(cx);
        self.with_timeout(cx, shut)
    }
}

#[cfg(test)]
mod tests {
    use std::net::{IpAddr, Ipv4Addr};

    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_response_to_a_trickling_reader_times_out() {
        let peer = Peer {
            address: IpAddr::V4(Ipv4Addr::LOCALHOST),
            slot: None,
        };
        let (near, mut far) = tokio::io::duplex(16);
        let mut socket = TimedSocket::new(near, Exchanges::of(&peer), Duration::from_secs(5));
        let reading = async {
            while far.read_u8().await.is_ok() {
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        };
        let written = tokio::select! {
            written = socket.write_all(&[0; 1_000]) => written,
            () = reading => Ok(()),
        };
        let error = written.expect_err("the exchange timed out");
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
    }
}
