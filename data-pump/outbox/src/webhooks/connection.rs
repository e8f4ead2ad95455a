//! One HTTP exchange on a connection of its own, to an address that was checked.

use std::net::SocketAddr;

use axum::body::Bytes;
use axum::http::{Request, Response};
use http_body_util::Full;
use http_client::cause;
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_util::either::Either;

use super::receivers::Receiver;

pub(crate) type Stream = Either<TcpStream, Box<TlsStream<TcpStream>>>;

pub(crate) async fn connect(
    tls: &TlsConnector,
    receiver: &Receiver,
    addresses: &[SocketAddr],
) -> Result<Stream, String> {
    let stream = TcpStream::connect(addresses).await;
    let stream = stream.map_err(|error| cause(&error))?;
    if !receiver.is_https {
        return Ok(Either::Left(stream));
    }
    let name = ServerName::try_from(receiver.host.clone());
    let name = name.map_err(|error| error.to_string())?;
    let stream = Box::pin(tls.connect(name, stream)).await;
    Ok(Either::Right(Box::new(
        stream.map_err(|error| cause(&error))?,
    )))
}

/// Sends a request, and passes the response to `read`. The connection ends after `bytes_max` received bytes.
pub(crate) async fn exchange<F: Future>(
    stream: Stream,
    request: Request<Full<Bytes>>,
    bytes_max: u64,
    read: fn(Response<Incoming>) -> F,
) -> Result<F::Output, String> {
    let (reader, writer) = tokio::io::split(stream);
    let stream = TokioIo::new(tokio::io::join(reader.take(bytes_max), writer));
    let connected = http1::handshake(stream).await;
    let (mut requests, connection) = connected.map_err(|error| cause(&error))?;
    let sending = async {
        let response = requests.send_request(request).await;
        let response = response.map_err(|error| cause(&error))?;
        Ok(read(response).await)
    };
    let driving = async {
        // The request reports the same error.
        let _ = connection.await;
        std::future::pending().await
    };
    tokio::select! {
        result = sending => result,
        never = driving => never,
    }
}
