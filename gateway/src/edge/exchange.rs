//! The requests and answers of one HTTP connection: while it is between two of them another connection of its address
//! may have its place, and an answer waits for its reader so long and no longer.
//!
//! ```text
//!   request ─► Exchanges::begin ─► busy ─► the answer is whole (Answer) ─► and written (TimedSocket) ─► idle
//!                                                                      └► not taken in time: the connection ends
//! ```
//!
//! hyper neither says when an answer has been written nor gives up on whoever does not read it, so the body and the
//! socket are wrapped.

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
use super::table::OpenConnection;

/// What a connection is at.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// A request is being read or answered, or the first has not come.
    Busy,
    /// The answer is whole, and not all of it is written.
    Answered,
    /// It waits for its next request, and has left its place under this number.
    Idle(u64),
}

#[derive(Debug)]
pub(crate) struct Exchanges {
    place: Option<Arc<OpenConnection>>,
    stage: Mutex<Stage>,
    wanted: Arc<Notify>,
}

impl Exchanges {
    /// Those of a new connection.
    pub(crate) fn of(peer: &Peer) -> Arc<Self> {
        Arc::new(Self {
            place: peer.place.clone(),
            stage: Mutex::new(Stage::Busy),
            wanted: Arc::default(),
        })
    }

    /// A request has come. False if the connection's place is another's by now, and it is about to end.
    pub(crate) fn begin(&self) -> bool {
        let stage = std::mem::replace(&mut *self.stage.lock(), Stage::Busy);
        match (stage, &self.place) {
            (Stage::Idle(number), Some(place)) => place.take_back(number),
            _ => true,
        }
    }

    /// The answer to the request, whose end will be noted. That of an upgrade has none: the connection is no longer
    /// HTTP's.
    pub(crate) fn answer(self: Arc<Self>, response: Response<Body>) -> Response<Answer> {
        let is_upgrade = response.status() == StatusCode::SWITCHING_PROTOCOLS;
        let exchanges = (!is_upgrade).then_some(self);
        response.map(|body| Answer { body, exchanges })
    }

    /// Returns when the place that the connection has left is another's: it must end.
    pub(crate) async fn is_wanted(&self) {
        self.wanted.notified().await;
    }

    /// Everything that there was to write is written.
    fn written(&self) {
        let mut stage = self.stage.lock();
        if *stage == Stage::Answered
            && let Some(place) = &self.place
        {
            *stage = Stage::Idle(place.leave(&self.wanted));
        }
    }
}

impl Drop for Exchanges {
    fn drop(&mut self) {
        self.begin();
    }
}

/// The body of an answer.
#[derive(Debug)]
pub(crate) struct Answer {
    body: Body,
    exchanges: Option<Arc<Exchanges>>,
}

impl HttpBody for Answer {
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

impl Drop for Answer {
    fn drop(&mut self) {
        if let Some(exchanges) = &self.exchanges {
            *exchanges.stage.lock() = Stage::Answered;
        }
    }
}

/// A socket that fails when what is written to it is not taken in time, however slowly it is read.
#[derive(Debug)]
pub(crate) struct TimedSocket<I> {
    inner: I,
    exchanges: Arc<Exchanges>,
    timeout: Duration,
    /// Runs from the first write that had to wait until all is written.
    late: Option<Pin<Box<Sleep>>>,
}

impl<I> TimedSocket<I> {
    pub(crate) fn new(inner: I, exchanges: Arc<Exchanges>, timeout: Duration) -> Self {
        Self {
            inner,
            exchanges,
            timeout,
            late: None,
        }
    }

    /// The socket without a limit.
    pub(crate) fn into_inner(self) -> I {
        self.inner
    }

    /// Lets what has to wait do so for a limited time.
    fn in_time<T>(
        &mut self,
        cx: &mut Context<'_>,
        outcome: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if outcome.is_ready() {
            return outcome;
        }
        let timeout = self.timeout;
        let late = self
            .late
            .get_or_insert_with(|| Box::pin(tokio::time::sleep(timeout)));
        late.as_mut()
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
        self.in_time(cx, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.inner).poll_write_vectored(cx, slices);
        self.in_time(cx, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.inner.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.inner).poll_flush(cx);
        if matches!(flushed, Poll::Ready(Ok(()))) {
            self.late = None;
            self.exchanges.written();
        }
        self.in_time(cx, flushed)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let shut = Pin::new(&mut self.inner).poll_shutdown(cx);
        self.in_time(cx, shut)
    }
}

#[cfg(test)]
mod tests {
    use std::net::{IpAddr, Ipv4Addr};

    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn who_reads_a_byte_now_and_then_does_not_get_the_whole_answer() {
        let peer = Peer {
            address: IpAddr::V4(Ipv4Addr::LOCALHOST),
            place: None,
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
        let error = written.expect_err("it took too long");
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
    }
}
