//! Serves an HTTP/2 connection, which a client chooses in the TLS handshake.
//!
//! Invariant: the streams run in the connection's task, so they share its turns in the run queue, and end with it.
//!
//! Extended CONNECT is not offered, so clients open an HTTP/1.1 connection for a WebSocket.

mod service;
mod streams;

use std::future::{pending, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::Router;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use hyper::rt::Executor;
use hyper::server::conn::http2::{Builder, Connection};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::net::TcpStream;
use tokio::time::sleep;
use tokio_rustls::server::TlsStream;

use super::http::HEADER_BYTES_MAX;
use super::upgrade::ConnectionPermit;
use crate::edge::Peer;
use crate::edge::exchange::TimedSocket;
use crate::edge::handshakes::Handshake;
use crate::shared::Shared;
use service::StreamService;
use streams::Streams;

/// How far the announced stream limit exceeds the slots that the client could get. At the announced limit, many clients queue
/// their requests, perhaps behind long polls. They should get a rejection first.
const SPARE_STREAMS: usize = 100;
/// The streams that a client may reset before the gateway has started them, as a browser does when it leaves a page. More close
/// the connection. A request that is reset later has been charged to its address.
const EARLY_RESETS_MAX: usize = 128;
/// The streams that the gateway resets for protocol errors before it closes the connection.
const STREAM_ERRORS_MAX: usize = 1_024;
/// The unread part of a request's body; about the receive buffer of an HTTP/1.1 socket.
const STREAM_WINDOW_BYTES: u32 = 128 << 10;
/// Large, so that uploads whose handlers are not reading yet do not stall the others. The streams' slots bound the memory.
const CONNECTION_WINDOW_BYTES: u32 = 64 * STREAM_WINDOW_BYTES;
/// A streamed response pauses while this much of it is unsent.
const SEND_BUFFER_BYTES_MAX: usize = 32 << 10;
/// How long an idle client may take to confirm a GOAWAY. Some do not read between their requests.
const GOAWAY_WAIT: Duration = Duration::from_secs(1);

type Socket = TokioIo<TimedSocket<TlsStream<TcpStream>>>;

/// Serves a connection's requests until it closes.
pub(super) async fn serve(
    shared: &Arc<Shared>,
    router: Router,
    socket: TlsStream<TcpStream>,
    handshake: Handshake,
    permits: (ConnectionPermit, Peer),
    keep_alive: Duration,
) {
    let streams = Streams::new(Arc::clone(shared), handshake, permits);
    let mut driver = Driver::new(router, socket, Arc::clone(&streams));
    let header_timeout = Duration::from_millis(shared.settings.edge.header_timeout_ms);
    let first_request_timeout = async {
        sleep(header_timeout).await;
        if streams.has_request() {
            pending::<()>().await;
        }
    };
    let is_evicted = tokio::select! {
        () = driver.run() => return,
        () = streams.handshake.evicted() => return,
        () = first_request_timeout => return,
        () = streams.exchanges.evicted() => true,
        () = streams.timed_out(keep_alive) => false,
        () = shared.tasks.stopping.cancelled() => false,
    };
    driver.connection.as_mut().graceful_shutdown();
    if is_evicted {
        // The slot is already in use again, so send the GOAWAY only if that does not block.
        let _ = driver.run().now_or_never();
        return;
    }
    let timed_out = async {
        sleep(GOAWAY_WAIT).await;
        streams.timed_out(GOAWAY_WAIT).await;
    };
    // Finish the requests in progress.
    tokio::select! {
        () = driver.run() => {}
        () = timed_out => {}
    }
}

/// Collects the futures of new streams for the [`Driver`].
#[derive(Clone, Default)]
struct Accepted(Arc<Mutex<Vec<BoxFuture<'static, ()>>>>);

impl<F: Future<Output = ()> + Send + 'static> Executor<F> for Accepted {
    fn execute(&self, stream: F) {
        self.0.lock().push(Box::pin(stream));
    }
}

/// Polls a connection and its streams.
struct Driver {
    connection: Pin<Box<Connection<Socket, StreamService, Accepted>>>,
    accepted: Accepted,
    running: FuturesUnordered<BoxFuture<'static, ()>>,
    streams: Arc<Streams>,
}

impl Driver {
    fn new(router: Router, socket: TlsStream<TcpStream>, streams: Arc<Streams>) -> Self {
        let exchanges = Arc::clone(&streams.exchanges);
        let socket = TimedSocket::new(socket, exchanges, streams.answer_timeout());
        let service = StreamService::new(router, Arc::clone(&streams));
        let streams_max = streams.slots_max().saturating_add(SPARE_STREAMS);
        let accepted = Accepted::default();
        let connection = Builder::new(accepted.clone())
            .max_concurrent_streams(u32::try_from(streams_max).unwrap_or(u32::MAX))
            .max_pending_accept_reset_streams(EARLY_RESETS_MAX)
            .max_local_error_reset_streams(STREAM_ERRORS_MAX)
            .max_header_list_size(HEADER_BYTES_MAX as u32)
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .max_send_buf_size(SEND_BUFFER_BYTES_MAX)
            .serve_connection(TokioIo::new(socket), service);
        Self {
            connection: Box::pin(connection),
            accepted,
            running: FuturesUnordered::new(),
            streams,
        }
    }

    /// Completes when the connection has closed. Cancel-safe.
    async fn run(&mut self) {
        let result = poll_fn(|cx| self.poll_turn(cx)).await;
        if let Err(error) = result {
            tracing::debug!(%error, "an HTTP/2 connection ended");
        }
    }

    /// Reads, handles and writes in one turn, so that a response does not wait in the run queue again.
    fn poll_turn(&mut self, cx: &mut Context<'_>) -> Poll<hyper::Result<()>> {
        self.streams.task.register(cx.waker());
        let closed = self.connection.as_mut().poll(cx);
        self.running.extend(self.accepted.0.lock().drain(..));
        if closed.is_ready() || self.running.is_empty() {
            return closed;
        }
        while self.running.poll_next_unpin(cx) == Poll::Ready(Some(())) {}
        let closed = self.connection.as_mut().poll(cx);
        let mut accepted = self.accepted.0.lock();
        if !accepted.is_empty() {
            // Each future holds a clone of `Accepted`, so one that stayed there would never be dropped.
            self.running.extend(accepted.drain(..));
            cx.waker().wake_by_ref();
        }
        closed
    }
}
