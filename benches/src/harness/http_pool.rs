//! A pool of persistent HTTP connections, each carrying one request at a time.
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
use hyper::http::request::Builder;
use hyper::{Request, Response, header};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use uuid::Uuid;

use crate::failure::Failure;
use crate::harness::endpoint::{Connection, Endpoint};
use crate::harness::identity;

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

#[derive(Debug)]
struct Gateway {
    endpoint: Endpoint,
    /// Selects the source address.
    user: Option<Uuid>,
    idle: Mutex<Vec<SendRequest<Full<Bytes>>>>,
}

impl Gateway {
    async fn connect(&self) -> std::io::Result<Connection> {
        if let Some(user) = self.user {
            return Box::pin(self.endpoint.connect_as(user)).await;
        }
        let stream = TcpStream::connect(&self.endpoint.authority).await?;
        stream.set_nodelay(true)?;
        self.endpoint.establish(stream).await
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
        match self.connect().await? {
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
            idle: Mutex::default(),
        });
        Self {
            gateways: gateways.collect(),
        }
    }

    /// A new connection outside the pool, and its `HOST:PORT`.
    pub(crate) async fn connect(&self, turn: usize) -> std::io::Result<(&str, Connection)> {
        let gateway = &self.gateways[turn % self.gateways.len()];
        Ok((
            gateway.endpoint.authority.as_str(),
            gateway.connect().await?,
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
        let mut sender = gateway.checkout().await?;
        let request: Request<_> = request
            .header(header::HOST, &gateway.endpoint.authority)
            .body(Full::new(body))?;
        let (head, body) = sender.send_request(request).await?.into_parts();
        let body = body.collect().await?.to_bytes();
        // The connection becomes ready for the next request shortly after the response's last byte.
        if sender.ready().await.is_ok() {
            let mut idle = gateway.idle.lock().unwrap_or_else(PoisonError::into_inner);
            idle.push(sender);
        }
        Ok(Response::from_parts(head, body))
    }
}

pub(crate) fn retry_after(response: &Response<Bytes>) -> Option<Duration> {
    let text = response.headers().get(header::RETRY_AFTER)?.to_str().ok()?;
    Some(Duration::from_secs(text.parse::<u32>().ok()?.into()))
}
