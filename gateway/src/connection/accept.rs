//! Accepts client connections: the listener, TLS if a certificate is configured, and HTTP until a WebSocket upgrade.

use std::future::poll_fn;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;
use std::time::Duration;

use axum::body::{Body, HttpBody};
use axum::{Router, middleware};
use futures_util::FutureExt;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_rustls::server::TlsStream;

use super::admission::Class;
use super::http::{problem, router};
use super::own_wakes;
use super::tls::{self, TlsTerminator};
use super::upgrade::ConnectionPermit;
use crate::auth::PeerAddress;
use crate::edge::exchange::{Exchanges, TimedSocket};
use crate::edge::handshakes::Handshake;
use crate::edge::{Peer, SLOT_RETRY_AFTER_MS};
use crate::failure::{Detail, Failure};
use crate::protocol::code::ErrorCode;
use crate::shared::Shared;

/// The keep-alive timeout while at least half of the gateway's connection slots are free. By default, load balancers keep idle
/// connections for 60 s (AWS, Azure, nginx) or 90 s (those written in Go). The balancer must close first: a request that it sends
/// while the gateway is closing the connection is lost, and its client gets a 502.
const KEEP_ALIVE_MS: u64 = 100_000;
/// The keep-alive timeout for trusted proxies, which are few. Google's load balancers have a fixed timeout of 600 s.
const PROXY_KEEP_ALIVE_MS: u64 = 620_000;
/// The maximum number of headers in a request.
const HEADERS_MAX: usize = 64;
/// The buffer size of an HTTP connection. It also limits the combined size of the request line and headers.
const HTTP_BUFFER_BYTES_MAX: usize = 32 << 10;
/// The pause after a failed `accept`, typically because the system has run out of sockets.
const ACCEPT_RETRY_MS: u64 = 50;
static ACCEPTING: grid::jobs::JobSpec =
    grid::jobs::JobSpec::internal("new_connections", "accepts clients' connections")
        .remedy("raise the limit on open files (`LimitNOFILE`), or lower gateway.connections_max")
        .on_demand(Duration::from_secs(10));
/// The connections that may wait for `accept`; the kernel lowers it to `net.core.somaxconn`. Further clients try again after a second
/// or more. The standard library's 128 overflow during one short stall when an on-sale opens.
const ACCEPT_BACKLOG_MAX: i32 = 32_767;
/// How long a new connection may take to show that it is a probe. After that it queues like any other.
const PROBE_WAIT: Duration = Duration::from_millis(100);

/// A listener for client connections.
#[derive(Debug)]
pub(crate) struct Listener {
    listener: TcpListener,
    pub(crate) address: SocketAddr,
    encryption: Option<Arc<TlsTerminator>>,
}

impl Listener {
    pub(crate) fn open(
        listener: std::net::TcpListener,
        encryption: Option<TlsTerminator>,
    ) -> io::Result<Self> {
        listener.set_nonblocking(true)?;
        SockRef::from(&listener).listen(ACCEPT_BACKLOG_MAX)?;
        Ok(Self {
            address: listener.local_addr()?,
            listener: TcpListener::from_std(listener)?,
            encryption: encryption.map(Arc::new),
        })
    }

    /// Accepts connections until the gateway closes its listeners.
    pub(crate) async fn serve(self, shared: Arc<Shared>, permits: Arc<Semaphore>) {
        tokio::select! {
            () = shared.tasks.closing.cancelled() => {}
            () = self.accept(&shared, &permits) => {}
            () = self.reload_on_change(&shared) => {}
        }
    }

    /// Reloads the TLS certificate, if any, when it changes. Never returns.
    async fn reload_on_change(&self, shared: &Shared) {
        let interval = Duration::from_millis(shared.settings.tls.reload_interval_ms);
        match &self.encryption {
            Some(encryption) => {
                encryption
                    .reload_on_change(interval, shared.grid.client.jobs())
                    .await
            }
            None => std::future::pending().await,
        }
    }

    async fn accept(&self, shared: &Arc<Shared>, permits: &Arc<Semaphore>) {
        let router = router::router(Arc::clone(shared));
        // HSTS applies to all ports of a host name, so on loopback it would affect other local services.
        let is_public = !self.address.ip().is_loopback();
        let router = match &self.encryption {
            Some(_) if is_public => router.layer(middleware::map_response(router::add_hsts)),
            _ => router,
        };
        loop {
            let (stream, peer) = match self.listener.accept().await {
                Ok(accepted) => accepted,
                failed @ Err(_) => {
                    shared.grid.client.jobs().record(&ACCEPTING, "", &failed);
                    tokio::time::sleep(Duration::from_millis(ACCEPT_RETRY_MS)).await;
                    continue;
                }
            };
            let peer = peer.ip();
            let admitted = match Arc::clone(permits).try_acquire_owned() {
                Ok(permit) => shared.edge.connect(peer).map(|peer| (permit, peer)),
                Err(_) => {
                    shared.metrics.refused_connections.increment(1);
                    let (code, text) = (ErrorCode::Overloaded, "too many connections");
                    Err(Failure::retry_after(code, text, SLOT_RETRY_AFTER_MS))
                }
            };
            let (permit, peer) = match admitted {
                Ok(admitted) => admitted,
                Err(failure) => {
                    // A client that expects a TLS handshake cannot read a plain-text response.
                    if self.encryption.is_none() {
                        refuse(stream, &failure).await;
                    }
                    continue;
                }
            };
            // Replies are small and latency-sensitive. A failure here only adds latency.
            let _ = stream.set_nodelay(true);
            let permit = ConnectionPermit(Arc::new(permit));
            let (shared, router) = (Arc::clone(shared), router.clone());
            let tasks = shared.tasks.clone();
            match self.encryption.clone() {
                None => tasks.spawn(async move {
                    serve_plain(&shared, router, stream, (permit, peer)).await;
                }),
                Some(encryption) => tasks.spawn(async move {
                    serve_tls(&shared, router, stream, &encryption, (permit, peer)).await;
                }),
            };
        }
    }
}

/// Sends a rejection without reading a request. The response fits into an empty socket buffer, so this does not block.
async fn refuse(mut stream: TcpStream, failure: &Failure) {
    let _ = stream.try_write(rejection_response(failure).as_bytes());
    let _ = stream.shutdown().await;
}

fn rejection_response(failure: &Failure) -> String {
    let (status, body) = problem::document(failure);
    let wait_ms = match failure.detail {
        Some(Detail::RetryAfter { retry_after_ms }) => retry_after_ms,
        _ => SLOT_RETRY_AFTER_MS,
    };
    format!(
        "HTTP/1.1 {status}\r\ncontent-type: application/problem+json\r\ncontent-length: {}\r\n\
         retry-after: {}\r\nx-content-type-options: nosniff\r\nconnection: close\r\n\r\n{}",
        body.len(),
        wait_ms.div_ceil(1_000),
        String::from_utf8_lossy(&body)
    )
}

async fn serve_plain(
    shared: &Shared,
    router: Router,
    stream: TcpStream,
    permits: (ConnectionPermit, Peer),
) {
    let handshake = shared.edge.handshakes.begin();
    let is_probe = !shared.admission.queue.standing_delay().is_zero()
        && timeout(PROBE_WAIT, is_probe(&stream)).await == Ok(true);
    serve(shared, router, stream, handshake, permits, is_probe).await;
}

/// Waits for the first bytes, and leaves them in the socket.
async fn is_probe(stream: &TcpStream) -> bool {
    let mut start = [0_u8; 16];
    // Serving the connection meets the same failure.
    let length = stream.peek(&mut start).await.unwrap_or(0);
    let mut words = start[..length].split(|byte| matches!(*byte, b' ' | b'?'));
    matches!(words.nth(1), Some(b"/health" | b"/ready"))
}

/// Completes when the client has closed the connection, although its first bytes are unread.
async fn hung_up(stream: &TcpStream) {
    // The socket is not registered for urgent data, so only its closing satisfies this interest.
    #[cfg(target_os = "linux")]
    let _ = stream.ready(tokio::io::Interest::PRIORITY).await;
    #[cfg(not(target_os = "linux"))]
    std::future::pending::<&TcpStream>().await;
}

/// Runs a step that waits for the client, subject to the limits on connections without a request.
async fn wait_for_client<T>(
    shared: &Shared,
    handshake: &Handshake,
    step: impl Future<Output = io::Result<T>>,
) -> io::Result<T> {
    let header_timeout = Duration::from_millis(shared.settings.edge.header_timeout_ms);
    tokio::select! {
        result = timeout(header_timeout, step) => result?,
        () = handshake.evicted() => Err(io::ErrorKind::ConnectionAborted.into()),
    }
}

/// Waits for the client's first message and for its turn, and performs the TLS handshake.
async fn accept_tls(
    shared: &Shared,
    encryption: &TlsTerminator,
    stream: TcpStream,
    peer: IpAddr,
) -> io::Result<(Box<TlsStream<TcpStream>>, Handshake)> {
    let (handshakes, queue) = (&shared.edge.handshakes, &shared.admission.queue);
    if !wait_for_client(shared, &handshakes.begin(), tls::is_tls(&stream)).await? {
        let failure = Failure::bad_request("this port speaks https and wss");
        refuse(stream, &failure).await;
        return Err(io::Error::other("the client sent plain text"));
    }
    // The wait is the gateway's fault, so it counts towards neither limit of `wait_for_client`.
    let turn = match shared.edge.is_proxy(peer) {
        true => queue.turn(Class::Connected).await,
        false => tokio::select! {
            biased;
            () = hung_up(&stream) => return Err(io::Error::other("the client has hung up")),
            turn = shared.admission.visitor_turn(peer) => {
                turn.map_err(|failure| io::Error::other(failure.message))?
            }
        },
    };
    let (handshake, mut accepting) = (handshakes.begin(), pin!(encryption.accept(stream)));
    // The first step has the signature.
    let first_step = poll_fn(|cx| Poll::Ready(accepting.as_mut().poll(cx))).await;
    drop(turn);
    let stream = match first_step {
        Poll::Ready(stream) => stream,
        Poll::Pending => {
            let finishing = queue.run(accepting, || Class::Connected);
            wait_for_client(shared, &handshake, finishing).await
        }
    };
    Ok((stream?, handshake))
}

/// Performs the TLS handshake, then serves the connection.
async fn serve_tls(
    shared: &Shared,
    router: Router,
    stream: TcpStream,
    encryption: &TlsTerminator,
    permits: (ConnectionPermit, Peer),
) {
    // Boxed, so that the connection's task does not keep this memory after the handshake.
    let accepting = Box::pin(accept_tls(shared, encryption, stream, permits.1.address));
    match shared.tasks.stopping.run_until_cancelled(accepting).await {
        Some(Ok((stream, handshake))) => {
            serve(shared, router, stream, handshake, permits, false).await;
        }
        // An eviction has its own metric.
        Some(Err(error)) if error.kind() != io::ErrorKind::ConnectionAborted => {
            metrics::counter!("gateway_tls_handshakes_failed_total").increment(1);
            tracing::debug!(%error, "a TLS handshake failed");
        }
        _ => {}
    }
}

/// Serves a connection's HTTP requests until it closes or is upgraded. A probe skips the queue, for one request.
async fn serve<I>(
    shared: &Shared,
    router: Router,
    stream: I,
    handshake: Handshake,
    (permit, peer): (ConnectionPermit, Peer),
    is_probe: bool,
) where
    I: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let header_timeout_ms = shared.settings.edge.header_timeout_ms;
    let free = permit.0.semaphore().available_permits();
    let keep_alive_ms = match shared.edge.is_proxy(peer.address) {
        true => PROXY_KEEP_ALIVE_MS,
        false if 2 * free >= shared.settings.connections_max => KEEP_ALIVE_MS,
        // Browsers leave several idle connections open, and slots are now scarce.
        false => header_timeout_ms,
    };
    let router = TowerToHyperService::new(router);
    let (has_request, is_responding) = (AtomicBool::new(false), &AtomicBool::new(false));
    let exchanges = Exchanges::of(&peer);
    let service = service_fn(|request: hyper::Request<Incoming>| {
        let mut request = request.map(Body::new);
        if !has_request.swap(true, Ordering::Relaxed) {
            handshake.finish();
        }
        // An upload takes many turns, which must not go before other clients' requests.
        let body_bytes = request.body().size_hint().upper();
        let is_small = body_bytes.is_some_and(|bytes| bytes <= HTTP_BUFFER_BYTES_MAX as u64);
        is_responding.store(is_small, Ordering::Relaxed);
        request.extensions_mut().insert(permit.clone());
        request.extensions_mut().insert(PeerAddress(peer.address));
        request.extensions_mut().insert(peer.clone());
        let exchanges = Arc::clone(&exchanges);
        let has_slot = exchanges.begin();
        let responding = hyper::service::Service::call(&router, request);
        async move {
            if !has_slot {
                // The request raced with the connection's eviction. Clients retry it on another connection.
                std::future::pending::<()>().await;
            }
            let response = responding.await;
            is_responding.store(false, Ordering::Relaxed);
            response.map(|response| exchanges.track_response(response))
        }
    });
    let answer_timeout = Duration::from_millis(shared.settings.edge.answer_timeout_ms);
    let stream = TimedSocket::new(stream, Arc::clone(&exchanges), answer_timeout);
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        // This timer starts at the previous response, so it is also the keep-alive timeout.
        .header_read_timeout(Duration::from_millis(keep_alive_ms.max(header_timeout_ms)))
        .keep_alive(!is_probe)
        .max_headers(HEADERS_MAX)
        .max_buf_size(HTTP_BUFFER_BYTES_MAX)
        .serve_connection(TokioIo::new(stream), service)
        .with_upgrades();
    let mut connection = pin!(connection);
    let first_request_timeout = async {
        tokio::time::sleep(Duration::from_millis(header_timeout_ms)).await;
        if has_request.load(Ordering::Relaxed) {
            std::future::pending::<()>().await;
        }
    };
    let serving = pin!(async {
        tokio::select! {
            result = connection.as_mut() => result,
            () = handshake.evicted() => Ok(()),
            () = first_request_timeout => Ok(()),
            () = exchanges.evicted() => {
                connection.as_mut().graceful_shutdown();
                // The replacing connection is already open, so skip the graceful shutdown if it would block.
                connection.as_mut().now_or_never().unwrap_or(Ok(()))
            }
            // Finish the request in progress.
            () = shared.tasks.stopping.cancelled() => {
                connection.as_mut().graceful_shutdown();
                connection.await
            }
        }
    });
    let serving = pin!(own_wakes::absorb(serving));
    let class = || match is_responding.load(Ordering::Relaxed) {
        true => Class::Finishing,
        false => Class::Connected,
    };
    let result = match is_probe {
        true => serving.await,
        false => shared.admission.queue.run(serving, class).await,
    };
    if let Err(error) = result {
        tracing::debug!(%error, "an HTTP connection ended");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_probes_are_recognised_by_their_first_bytes() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("bound");
        let address = listener.local_addr().expect("an address");
        for (line, expected) in [
            ("HEAD /health HTTP/1.1", true),
            ("GET /ready?replicas HTTP/1.1", true),
            ("GET /ready-made HTTP/1.1", false),
            ("GET /v1/events HTTP/1.1", false),
            ("", false),
        ] {
            let mut client = TcpStream::connect(address).await.expect("connected");
            client.write_all(line.as_bytes()).await.expect("sent");
            client.shutdown().await.expect("closed");
            let (stream, _) = listener.accept().await.expect("accepted");
            assert_eq!(is_probe(&stream).await, expected, "{line}");
        }
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn a_client_that_hangs_up_is_noticed_behind_its_unread_bytes() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("bound");
        let address = listener.local_addr().expect("an address");
        let mut client = TcpStream::connect(address).await.expect("connected");
        let (stream, _) = listener.accept().await.expect("accepted");
        client.write_all(&[22, 3, 1]).await.expect("sent");
        assert!(tls::is_tls(&stream).await.expect("read"));
        assert_eq!(hung_up(&stream).now_or_never(), None);
        drop(client);
        let noticed = timeout(Duration::from_secs(60), hung_up(&stream));
        noticed.await.expect("the close wakes the task");
    }

    #[test]
    fn the_response_to_too_many_connections_is_well_formed() {
        let text = "too many connections from your address";
        let text = rejection_response(&Failure::retry_after(ErrorCode::RateLimited, text, 1_001));
        assert!(
            text.starts_with("HTTP/1.1 429 Too Many Requests\r\n"),
            "{text}"
        );
        assert!(text.contains("\r\nretry-after: 2\r\n"), "{text}");
        let (head, body) = text.split_once("\r\n\r\n").expect("a head and a body");
        let length: usize = head
            .lines()
            .find_map(|line| line.strip_prefix("content-length: "))
            .and_then(|length| length.parse().ok())
            .expect("a length");
        assert_eq!(length, body.len());
        let problem: serde_json::Value = serde_json::from_str(body).expect("JSON");
        assert_eq!(problem["code"], "rate_limited");
        assert_eq!(problem["data"]["retry_after_ms"], 1_001);
    }
}
