//! Requests to outside services, with limits on their duration and on the size of the response.

use std::io;
use std::path::Path;
use std::time::Duration;

use http_body_util::{BodyExt, LengthLimitError, Limited};
use hyper::body::Bytes;
use hyper::{Request, Response};
use reqwest::redirect::Policy;
use reqwest::{Body, Client, ClientBuilder};
use rustls::RootCertStore;

use crate::{cause, tls};

/// The limits of one request.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Covers connecting, any redirects, and the whole response.
    pub timeout: Duration,
    /// The longest response body.
    pub response_bytes_max: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            timeout: Duration::from_secs(10),
            response_bytes_max: 4 << 20,
        }
    }
}

/// Why a request got no complete response. The message omits the URL, which may contain a secret.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// The service may still have processed the request.
    #[error("no answer within {} s", .0.as_secs())]
    TimedOut(Duration),
    /// The body exceeds [`Limits::response_bytes_max`].
    #[error("the response is longer than {0} bytes")]
    TooLong(usize),
    /// Any other failure, described by [`cause()`].
    #[error("{0}")]
    Failed(String),
}

/// A client that enforces [`Limits`]. Clones share their connections.
#[derive(Clone, Debug)]
pub struct BoundedClient {
    client: Client,
    limits: Limits,
}

impl BoundedClient {
    /// A client for the service at `url`. It follows no redirect, and refuses plain HTTP if `url` is HTTPS. It trusts only the
    /// authorities in `ca_file`, or else the system's.
    ///
    /// # Errors
    /// If the authorities cannot be read.
    pub fn new(url: &str, ca_file: Option<&Path>, limits: Limits) -> io::Result<Self> {
        let scheme = url.split(':').next().unwrap_or_default();
        let is_https = scheme.eq_ignore_ascii_case("https");
        let roots = match ca_file {
            Some(file) => tls::roots_in(file)?,
            None if is_https => tls::system_roots()?,
            None => RootCertStore::empty(),
        };
        let builder = crate::builder(tls::trusting(roots).with_no_client_auth());
        Self::from_builder(
            builder.https_only(is_https).redirect(Policy::none()),
            limits,
        )
    }

    /// A client with the caller's own options for TLS and redirects.
    ///
    /// # Errors
    /// If an option is invalid.
    pub fn from_builder(builder: ClientBuilder, limits: Limits) -> io::Result<Self> {
        let client = builder.timeout(limits.timeout).build();
        let client = client.map_err(io::Error::other)?;
        Ok(Self { client, limits })
    }

    /// Sends a request, and returns the response with any status.
    ///
    /// # Errors
    /// If no complete response arrives within the limits.
    pub async fn send(&self, request: Request<Bytes>) -> Result<Response<Bytes>, SendError> {
        let bytes_max = self.limits.response_bytes_max;
        let describe = |error: reqwest::Error| match error.is_timeout() {
            true => SendError::TimedOut(self.limits.timeout),
            false => SendError::Failed(cause(&error.without_url())),
        };
        let request = request.try_into().map_err(describe)?;
        let response = self.client.execute(request).await.map_err(describe)?;
        let (head, body) = Response::<Body>::from(response).into_parts();
        match Limited::new(body, bytes_max).collect().await {
            Ok(body) => Ok(Response::from_parts(head, body.to_bytes())),
            Err(error) if error.is::<LengthLimitError>() => Err(SendError::TooLong(bytes_max)),
            Err(error) => Err(match error.downcast() {
                Ok(error) => describe(*error),
                Err(error) => SendError::Failed(cause(&*error)),
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use rustls::ServerConfig;
    use rustls::pki_types::PrivateKeyDer;
    use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
    use tokio::net::TcpListener;
    use tokio_rustls::TlsAcceptor;

    use super::*;

    const LIMITS: Limits = Limits {
        timeout: Duration::from_secs(60),
        response_bytes_max: 4,
    };
    const FOUR_BYTES: &str = "HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\nfour";

    /// Writes `response` once the request begins, and keeps the connection open.
    async fn respond(
        mut stream: impl AsyncRead + AsyncWrite + Unpin,
        response: &str,
    ) -> io::Result<usize> {
        stream.read_u8().await?;
        stream.write_all(response.as_bytes()).await?;
        stream.flush().await?;
        stream.read_to_end(&mut Vec::new()).await
    }

    /// Returns the URL of a server that always sends `response`.
    async fn serve(response: &'static str, tls: Option<TlsAcceptor>) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let scheme = if tls.is_some() { "https" } else { "http" };
        let url = format!("{scheme}://{}/secret", listener.local_addr().unwrap());
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let tls = tls.clone();
                tokio::spawn(async move {
                    match tls {
                        Some(tls) => respond(tls.accept(stream).await?, response).await,
                        None => respond(stream, response).await,
                    }
                });
            }
        });
        url
    }

    async fn get(client: &BoundedClient, url: &str) -> Result<Response<Bytes>, SendError> {
        client
            .send(Request::get(url).body(Bytes::new()).unwrap())
            .await
    }

    async fn fetch(response: &'static str, limits: Limits) -> Result<Response<Bytes>, SendError> {
        let url = serve(response, None).await;
        get(&BoundedClient::new(&url, None, limits).unwrap(), &url).await
    }

    #[tokio::test]
    async fn a_response_is_read_up_to_the_size_limit() {
        assert_eq!(fetch(FOUR_BYTES, LIMITS).await.unwrap().body(), "four");
        let endless = fetch("HTTP/1.1 200 OK\r\n\r\nfive!", LIMITS).await;
        assert_eq!(endless.unwrap_err(), SendError::TooLong(4));
    }

    #[tokio::test]
    async fn the_timeout_covers_the_head_and_the_body() {
        let timeout = Duration::from_millis(200);
        for incomplete in ["", "HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\nf"] {
            let response = fetch(incomplete, Limits { timeout, ..LIMITS }).await;
            assert_eq!(response.unwrap_err(), SendError::TimedOut(timeout));
        }
    }

    #[tokio::test]
    async fn a_redirect_is_returned_and_not_followed() {
        let redirect = "HTTP/1.1 307 Moved\r\nlocation: /other\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";
        assert_eq!(fetch(redirect, LIMITS).await.unwrap().status(), 307);
    }

    #[tokio::test]
    async fn an_https_client_trusts_only_its_authority_and_refuses_plain_http() {
        let issue = || rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
        let (own, foreign) = (issue(), issue());
        let key = PrivateKeyDer::Pkcs8(own.signing_key.serialize_der().into());
        let config = ServerConfig::builder_with_provider(tls::provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![own.cert.der().clone()], key);
        let url = serve(FOUR_BYTES, Some(Arc::new(config.unwrap()).into())).await;
        let trusting = |pem: &str| {
            let file = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(&file, pem).unwrap();
            BoundedClient::new(&url, Some(file.path()), LIMITS)
        };

        let client = trusting(&own.cert.pem()).unwrap();
        assert_eq!(get(&client, &url).await.unwrap().body(), "four");
        let plain = get(&client, &serve(FOUR_BYTES, None).await).await;
        assert_eq!(plain.unwrap_err().to_string(), "URL scheme is not allowed");

        let untrusted = get(&trusting(&foreign.cert.pem()).unwrap(), &url).await;
        let message = untrusted.unwrap_err().to_string();
        assert!(
            message.contains("certificate") && !message.contains("secret"),
            "{message}"
        );
        let message = trusting("").unwrap_err().to_string();
        assert!(message.ends_with("it holds no certificate"), "{message}");
    }
}
