//! A pool of persistent HTTP connections, each carrying one request at a time.
//!
//! The generator sends ten thousand requests per second from the gateways' own machine, so a request must be cheap: there is no
//! URL parsing, and no support for redirects, proxies or cookies.
//!
//! The pool never retries, because only the caller knows which requests are safe to repeat.

use std::sync::{Mutex, PoisonError};

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::http::request::Builder;
use hyper::{Request, header};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use crate::failure::Failure;
use crate::harness::endpoint::{Connection, Endpoint};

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
    idle: Mutex<Vec<SendRequest<Full<Bytes>>>>,
}

impl Gateway {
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
        let stream = TcpStream::connect(&self.endpoint.authority).await?;
        stream.set_nodelay(true)?;
        match self.endpoint.establish(stream).await? {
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
                idle: Mutex::default(),
            })
        };
        let gateways = urls.iter().map(gateway).collect::<Result<_, _>>()?;
        Ok(Self { gateways })
    }

    /// Sends a request, whose URI is a path, to the gateway that `turn` selects round-robin. Returns the status and the whole body.
    /// After an error it is unknown whether the request was executed.
    pub(crate) async fn request(
        &self,
        turn: usize,
        request: Builder,
        body: Bytes,
    ) -> Result<(u16, Bytes), HttpError> {
        let gateway = &self.gateways[turn % self.gateways.len()];
        let mut sender = gateway.checkout().await?;
        let request: Request<_> = request
            .header(header::HOST, &gateway.endpoint.authority)
            .body(Full::new(body))?;
        let response = sender.send_request(request).await?;
        let status = response.status().as_u16();
        let body = response.into_body().collect().await?.to_bytes();
        // The connection becomes ready for the next request shortly after the response's last byte.
        if sender.ready().await.is_ok() {
            let mut idle = gateway.idle.lock().unwrap_or_else(PoisonError::into_inner);
            idle.push(sender);
        }
        Ok((status, body))
    }
}
