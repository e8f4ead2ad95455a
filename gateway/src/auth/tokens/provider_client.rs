//! An HTTP client for the identity provider. It uses TLS, or plain HTTP on loopback, and limits the size and
//! duration of responses.

use std::time::Duration;

use axum::body::Bytes;
use axum::http::{Request, StatusCode, Uri};
use http_client::{BoundedClient, Limits};

use crate::auth::origin::is_loopback_host;

const LIMITS: Limits = Limits {
    timeout: Duration::from_secs(5),
    response_bytes_max: 256 << 10,
};

/// Why no client can be created for a URL.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ProviderUrlError {
    /// The URL is not secure, so responses could be altered in transit.
    #[error("it must begin with https://, or http:// on this machine")]
    Insecure,
    /// The system has no certificate authorities to verify certificates.
    #[error(transparent)]
    NoAuthorities(std::io::Error),
}

#[derive(Debug)]
pub(crate) struct ProviderClient {
    client: BoundedClient,
    is_https: bool,
}

impl ProviderClient {
    /// Creates a client for this URL and others with the same scheme.
    pub(crate) fn new(url: &str) -> Result<(Self, Uri), ProviderUrlError> {
        let uri: Uri = url.parse().map_err(|_| ProviderUrlError::Insecure)?;
        let is_https = match uri.scheme_str() {
            Some("https") => true,
            Some("http") if is_loopback(&uri) => false,
            _ => return Err(ProviderUrlError::Insecure),
        };
        let client =
            BoundedClient::new(url, None, LIMITS).map_err(ProviderUrlError::NoAuthorities)?;
        Ok((Self { client, is_https }, uri))
    }

    /// Fetches a URL's body. Any status other than 200 is an error.
    pub(crate) async fn get(&self, uri: &Uri) -> Result<Bytes, String> {
        let request = Request::get(uri).body(Bytes::new());
        match self
            .send(request.map_err(|error| error.to_string())?)
            .await?
        {
            (StatusCode::OK, body) => Ok(body),
            (status, _) => Err(format!("the answer is {status}")),
        }
    }

    /// Sends a request, and returns the response with any status.
    pub(crate) async fn send(
        &self,
        request: Request<Bytes>,
    ) -> Result<(StatusCode, Bytes), String> {
        if !self.is_https && !is_loopback(request.uri()) {
            return Err("the address is not on this machine".to_owned());
        }
        let response = self.client.send(request).await;
        let response = response.map_err(|error| error.to_string())?;
        Ok((response.status(), response.into_body()))
    }
}

fn is_loopback(uri: &Uri) -> bool {
    uri.host().is_some_and(is_loopback_host)
}
