//! A pool of persistent HTTP connections, each carrying one request at a time. Only a browser's pool may use HTTP/2 instead.
//!
//! The generator sends ten thousand requests per second from the gateways' own machine, so a request must be cheap: there is no
//! URL parsing, and no support for redirects, proxies or cookies.
//!
//! The pool never retries, because only the caller knows which requests are safe to repeat.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::client::conn::http2;
use hyper::http::request::Builder;
use hyper::{Request, Response, Uri, header};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use uuid::Uuid;

use crate::failure::Failure;
use crate::harness::endpoint::{Connection, Endpoint};
use crate::harness::identity;

const ALPN_HTTP1: &str = "http/1.1";
const ALPN_HTTP2: &str = "h2";

type Http2Sender = http2::SendRequest<Full<Bytes>>;

/// A request got no response. The caller should try another gateway.
#[derive(Debug, thiserror::Error)]
pub(crate) enum HttpError {
    #[error("cannot connect: {0}")]
    Connect(#[from] std::io::Error),
    #[error("the connection ended: {0}")]
    Ended(#[from] hyper::Error),
    #[error("the request is invalid: {0}")]
    Request(#[from] hyper::http::Error),
}

/// The server's choice when it was last offered HTTP/2.
#[derive(Debug)]
enum Negotiated {
    Nothing,
    Http1,
    Http2(Http2Sender),
}

#[derive(Debug)]
struct Gateway {
    endpoint: Endpoint,
    /// Selects the source address.
    user: Option<Uuid>,
    idle: Mutex<Vec<SendRequest<Full<Bytes>>>>,
    /// `None` if HTTP/2 is not offered. Locked during a handshake, so that concurrent requests share its connection.
    negotiated: Option<tokio::sync::Mutex<Negotiated>>,
}

impl Gateway {
    async fn connect(&self, endpoint: &Endpoint) -> std::io::Result<Connection> {
        if let Some(user) = self.user {
            return Box::pin(endpoint.connect_as(user)).await;
        }
        let stream = TcpStream::connect(&endpoint.authority).await?;
        stream.set_nodelay(true)?;
        endpoint.establish(stream).await
    }

    /// The one HTTP/2 connection. If the server chooses HTTP/1.1, the new connection joins the idle ones instead.
    async fn negotiate(
        &self,
        negotiated: &tokio::sync::Mutex<Negotiated>,
    ) -> Result<Option<Http2Sender>, HttpError> {
        let mut negotiated = negotiated.lock().await;
        match &*negotiated {
            Negotiated::Http1 => return Ok(None),
            Negotiated::Http2(sender) if !sender.is_closed() => return Ok(Some(sender.clone())),
            _ => {}
        }
        let endpoint = self.endpoint.offering(&[ALPN_HTTP2, ALPN_HTTP1]);
        let mut sender = match self.connect(&endpoint).await? {
            Connection::Tls(stream)
                if stream.get_ref().1.alpn_protocol() == Some(ALPN_HTTP2.as_bytes()) =>
            {
                let opening = http2::handshake::<_, _, Full<Bytes>>(
                    TokioExecutor::new(),
                    TokioIo::new(stream),
                );
                let (sender, connection) = Box::pin(opening).await?;
                // A connection error surfaces in the connection's requests.
                tokio::spawn(async move { connection.await.ok() });
                *negotiated = Negotiated::Http2(sender.clone());
                return Ok(Some(sender));
            }
            Connection::Tls(stream) => start_http(stream).await?,
            Connection::Plain(stream) => start_http(stream).await?,
        };
        *negotiated = Negotiated::Http1;
        sender.ready().await?;
        self.release(sender);
        Ok(None)
    }

    async fn send_http2(
        &self,
        mut sender: Http2Sender,
        request: Builder,
        body: Bytes,
    ) -> Result<Response<Bytes>, HttpError> {
        let mut request = request.body(Full::new(body))?;
        let uri = format!("https://{}{}", self.endpoint.authority, request.uri());
        *request.uri_mut() = uri.parse::<Uri>().map_err(hyper::http::Error::from)?;
        let (head, body) = sender.send_request(request).await?.into_parts();
        let body = body.collect().await?.to_bytes();
        Ok(Response::from_parts(head, body))
    }

    fn release(&self, sender: SendRequest<Full<Bytes>>) {
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        idle.push(sender);
    }

    /// An idle connection, or a new one.
    async fn checkout(&self) -> Result<SendRequest<Full<Bytes>>, HttpError> {
        let idle = || {
            self.idle
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .pop()
        };
        while let Some(sender) = idle() {
            if sender.is_ready() {
                return Ok(sender);
            }
        }
        match self.connect(&self.endpoint).await? {
            Connection::Plain(stream) => start_http(stream).await,
            Connection::Tls(stream) => start_http(stream).await,
        }
    }
}

async fn start_http(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
) -> Result<SendRequest<Full<Bytes>>, HttpError> {
    let (sender, connection) = handshake(TokioIo::new(stream)).await?;
    // A connection error surfaces in the connection's next request.
    tokio::spawn(async move { connection.await.ok() });
    Ok(sender)
}

/// Connections to several gateways. The pool grows to the peak number of concurrent requests.
#[derive(Debug)]
pub(crate) struct HttpPool {
    gateways: Vec<Gateway>,
}

impl HttpPool {
    pub(crate) fn new(urls: &[String]) -> Result<Self, Failure> {
        let gateway = |url: &String| {
            Endpoint::parse(url).map(|endpoint| Gateway {
                endpoint,
                user: None,
                negotiated: None,
                idle: Mutex::default(),
            })
        };
        let gateways = urls.iter().map(gateway).collect::<Result<_, _>>()?;
        Ok(Self { gateways })
    }

    /// The connections of one user, who has their own TLS sessions, and with tokens their own source address.
    pub(crate) fn of_user(endpoints: &[Endpoint], user: Uuid) -> Self {
        let gateways = endpoints.iter().map(|endpoint| Gateway {
            endpoint: endpoint.with_own_sessions(),
            user: identity::uses_tokens().then_some(user),
            negotiated: None,
            idle: Mutex::default(),
        });
        Self {
            gateways: gateways.collect(),
        }
    }

    /// Like [`Self::of_user`], and names its protocols in the TLS handshake.
    pub(crate) fn of_browser(endpoints: &[Endpoint], user: Uuid, offers_http2: bool) -> Self {
        let mut pool = Self::of_user(endpoints, user);
        for gateway in &mut pool.gateways {
            gateway.endpoint = gateway.endpoint.offering(&[ALPN_HTTP1]);
            if offers_http2 {
                gateway.negotiated = Some(tokio::sync::Mutex::new(Negotiated::Nothing));
            }
        }
        pool
    }

    /// A new connection for HTTP/1.1 outside the pool, and its `HOST:PORT`.
    pub(crate) async fn connect(&self, turn: usize) -> std::io::Result<(&str, Connection)> {
        let gateway = &self.gateways[turn % self.gateways.len()];
        Ok((
            gateway.endpoint.authority.as_str(),
            gateway.connect(&gateway.endpoint).await?,
        ))
    }

    /// Sends a request, whose URI is a path, to the gateway that `turn` selects round-robin. Returns the status and the whole body.
    /// After an error it is unknown whether the request was executed.
    pub(crate) async fn request(
        &self,
        turn: usize,
        request: Builder,
        body: Bytes,
    ) -> Result<(u16, Bytes), HttpError> {
        let response = self.send(turn, request, body).await?;
        Ok((response.status().as_u16(), response.into_body()))
    }

    /// Like [`Self::request`], but also returns the headers.
    pub(crate) async fn send(
        &self,
        turn: usize,
        request: Builder,
        body: Bytes,
    ) -> Result<Response<Bytes>, HttpError> {
        let gateway = &self.gateways[turn % self.gateways.len()];
        if let Some(negotiated) = &gateway.negotiated
            && let Some(sender) = Box::pin(gateway.negotiate(negotiated)).await?
        {
            return Box::pin(gateway.send_http2(sender, request, body)).await;
        }
        let mut sender = gateway.checkout().await?;
        let request: Request<_> = request
            .header(header::HOST, &gateway.endpoint.authority)
            .body(Full::new(body))?;
        let (head, body) = sender.send_request(request).await?.into_parts();
        let body = body.collect().await?.to_bytes();
        // The connection becomes ready for the next request shortly after the response's last byte.
        if sender.ready().await.is_ok() {
            gateway.release(sender);
        }
        Ok(Response::from_parts(head, body))
    }
}

pub(crate) fn retry_after(response: &Response<Bytes>) -> Option<Duration> {
    let text = response.headers().get(header::RETRY_AFTER)?.to_str().ok()?;
    Some(Duration::from_secs(text.parse::<u32>().ok()?.into()))
}
