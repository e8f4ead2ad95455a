//! A single WebSocket to a gateway. Its buffers are small, because a program may open thousands.

use std::collections::VecDeque;
use std::sync::OnceLock;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use std::{fmt, io};

use futures_util::{SinkExt, StreamExt};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::http::HeaderValue;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{Error, Message, Utf8Bytes};
use tokio_tungstenite::{WebSocketStream, client_async_with_config};
use uuid::Uuid;

use crate::gateways::Gateways;
use crate::identity::Credentials;
use crate::tls::{self, Roots};

/// The WebSocket subprotocol, which includes the protocol version.
pub const SUBPROTOCOL: &str = "grid.v1.json";
pub(crate) const BUFFER_BYTES: usize = 4 << 10;
const LINEAGE_HEADER: &str = "grid-lineage";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// A connection failure. A new connection may succeed.
#[derive(Debug, thiserror::Error)]
pub enum SocketError {
    /// A WebSocket error: the gateway violated the protocol, or the connection was lost.
    #[error("{0}")]
    Broken(#[source] Box<Error>),
    /// An I/O error, such as a refused TCP connection or an invalid certificate.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// The gateway did not respond in time.
    #[error("no answer in time")]
    TimedOut,
    /// The gateway closed the connection, normally after a `goodbye` message.
    #[error("closed by the gateway")]
    Closed,
    /// The connection could not be established.
    #[error("no connection to the gateway: {0}")]
    Unreachable(#[source] Box<SocketError>),
}

impl From<Error> for SocketError {
    fn from(error: Error) -> Self {
        Self::Broken(Box::new(error))
    }
}

impl SocketError {
    /// The status and the body, if the server answered the handshake with an HTTP error.
    pub(crate) fn http_response(&self) -> Option<(u16, &[u8])> {
        match self {
            Self::Unreachable(cause) => cause.http_response(),
            Self::Broken(cause) => match &**cause {
                Error::Http(response) => {
                    let body = response.body().as_deref().unwrap_or_default();
                    Some((response.status().as_u16(), body))
                }
                _ => None,
            },
            _ => None,
        }
    }

    pub(crate) fn is_misconfigured(&self) -> bool {
        match self {
            Self::Unreachable(cause) => cause.is_misconfigured(),
            Self::Io(cause) => tls::is_misconfigured(cause),
            _ => false,
        }
    }
}

/// A TCP connection, with or without TLS.
trait Transport: AsyncRead + AsyncWrite + Unpin + Send + Sync {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send + Sync> Transport for T {}

/// An open connection to a gateway. It does not reconnect or retry.
pub struct Socket(WebSocketStream<Box<dyn Transport>>);

/// Omits the buffers, which may contain a token.
impl fmt::Debug for Socket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Socket").finish_non_exhaustive()
    }
}

impl Socket {
    /// Connects as `user` to `authority`, a host and port such as `127.0.0.1:7700`, without TLS. Times out after five
    /// seconds.
    pub async fn open(authority: &str, user: Uuid) -> Result<Self, SocketError> {
        Self::open_with_roles(authority, user, "").await
    }

    /// Like [`Self::open`], with roles such as `manager`. A gateway in `trusted` mode accepts them without
    /// verification.
    pub async fn open_with_roles(
        authority: &str,
        user: Uuid,
        roles: &str,
    ) -> Result<Self, SocketError> {
        Self::connect(authority, None, Credentials::User { id: user, roles }).await
    }

    /// Like [`Self::open_with_roles`], to the gateway at index `number`, and with TLS if its address says so.
    pub async fn open_at(
        gateways: &Gateways,
        number: usize,
        user: Uuid,
        roles: &str,
    ) -> Result<Self, SocketError> {
        let (authority, tls) = (gateways.authority(number), gateways.tls(number));
        Self::connect(authority, tls, Credentials::User { id: user, roles }).await
    }

    async fn connect(
        authority: &str,
        tls: Option<&Roots>,
        credentials: Credentials<'_>,
    ) -> Result<Self, SocketError> {
        Self::connect_buffered(authority, tls, (credentials, None), BUFFER_BYTES).await
    }

    pub(crate) async fn connect_buffered(
        authority: &str,
        tls: Option<&Roots>,
        credentials: (Credentials<'_>, Option<&OnceLock<String>>),
        buffer_bytes: usize,
    ) -> Result<Self, SocketError> {
        let opening = async {
            let stream = TcpStream::connect(authority).await?;
            stream.set_nodelay(true)?;
            let stream: Box<dyn Transport> = match tls {
                // The handshake's state is large, and would be part of every request's future.
                Some(roots) => {
                    let handshake = Box::pin(roots.connect(authority, stream));
                    Box::new(handshake.await?)
                }
                None => Box::new(stream),
            };
            Self::handshake(stream, authority, credentials, buffer_bytes).await
        };
        let opened: Result<Self, SocketError> =
            match tokio::time::timeout(CONNECT_TIMEOUT, opening).await {
                Ok(opened) => opened,
                Err(_) => Err(SocketError::TimedOut),
            };
        opened.map_err(|error| SocketError::Unreachable(Box::new(error)))
    }

    /// Opens a WebSocket with a bearer token on your own connection to `authority`, such as one from a chosen source
    /// address. TLS and a timeout are up to the caller.
    pub async fn open_over(
        stream: impl AsyncRead + AsyncWrite + Unpin + Send + Sync + 'static,
        authority: &str,
        token: String,
    ) -> Result<Self, SocketError> {
        let credentials = Credentials::Token(token);
        Self::handshake(
            Box::new(stream),
            authority,
            (credentials, None),
            BUFFER_BYTES,
        )
        .await
    }

    async fn handshake(
        stream: Box<dyn Transport>,
        authority: &str,
        (credentials, lineage): (Credentials<'_>, Option<&OnceLock<String>>),
        buffer_bytes: usize,
    ) -> Result<Self, SocketError> {
        let (query, header, value) = match credentials {
            Credentials::User { id, roles } => {
                (format!("?user_id={id}"), "x-roles", roles.to_owned())
            }
            Credentials::Token(token) => {
                (String::new(), "authorization", format!("Bearer {token}"))
            }
        };
        // The scheme is not sent, so it is the same with TLS.
        let address = format!("ws://{authority}/v1/ws{query}");
        let mut request = address.into_client_request()?;
        let protocol = HeaderValue::from_static(SUBPROTOCOL);
        request
            .headers_mut()
            .insert("sec-websocket-protocol", protocol);
        if let Ok(mut value) = HeaderValue::from_bytes(value.as_bytes()) {
            value.set_sensitive(true);
            request.headers_mut().insert(header, value);
        }
        if let Some(wanted) = lineage.and_then(OnceLock::get) {
            request.headers_mut().insert(
                LINEAGE_HEADER,
                HeaderValue::try_from(wanted).map_err(Error::from)?,
            );
        }
        let config = WebSocketConfig::default()
            .read_buffer_size(buffer_bytes)
            .write_buffer_size(buffer_bytes);
        let (socket, response) = client_async_with_config(request, stream, Some(config)).await?;
        let found = response
            .headers()
            .get(LINEAGE_HEADER)
            .and_then(|found| found.to_str().ok());
        // Another connection may have met a lineage meanwhile.
        if let Some((lineage, found)) = lineage.zip(found)
            && !lineage
                .get_or_init(|| found.to_owned())
                .trim()
                .eq_ignore_ascii_case(found)
        {
            return Err(
                io::Error::other("the gateway belongs to a grid of another lineage").into(),
            );
        }
        Ok(Self(socket))
    }

    /// Sends a message that was serialised by [`crate::Request::write`].
    pub async fn send(&mut self, text: Utf8Bytes) -> Result<(), SocketError> {
        Ok(self.0.send(Message::Text(text)).await?)
    }

    /// Waits for the next text message. Parse it with [`crate::read`].
    pub async fn receive(&mut self) -> Result<Utf8Bytes, SocketError> {
        std::future::poll_fn(|context| self.poll_receive(context)).await
    }

    /// Waits for the next text message, and meanwhile sends from `outbox`. Doing both at once avoids a deadlock when the
    /// buffers of both directions are full. Cancel safe.
    pub(crate) async fn send_and_receive(
        &mut self,
        outbox: &mut VecDeque<Utf8Bytes>,
    ) -> Result<Utf8Bytes, SocketError> {
        std::future::poll_fn(|context| match self.poll_send(outbox, context) {
            Poll::Ready(Err(error)) => Poll::Ready(Err(error)),
            _ => self.poll_receive(context),
        })
        .await
    }

    fn poll_send(
        &mut self,
        outbox: &mut VecDeque<Utf8Bytes>,
        context: &mut Context<'_>,
    ) -> Poll<Result<(), SocketError>> {
        loop {
            ready!(self.0.poll_ready_unpin(context))?;
            match outbox.pop_front() {
                Some(text) => self.0.start_send_unpin(Message::Text(text))?,
                None => return self.0.poll_flush_unpin(context).map_err(SocketError::from),
            }
        }
    }

    fn poll_receive(&mut self, context: &mut Context<'_>) -> Poll<Result<Utf8Bytes, SocketError>> {
        loop {
            match ready!(self.0.poll_next_unpin(context)) {
                Some(Ok(Message::Text(text))) => return Poll::Ready(Ok(text)),
                Some(Ok(Message::Close(_))) | None => return Poll::Ready(Err(SocketError::Closed)),
                Some(Ok(_)) => {}
                Some(Err(error)) => return Poll::Ready(Err(error.into())),
            }
        }
    }
}
