//! A small HTTP and HTTPS client for other systems' APIs, with limits on time and size.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use http_body_util::{BodyExt, Limited};
use hyper::body::Bytes;
use hyper::{Request, StatusCode};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use rustls::crypto::ring::default_provider;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const RESPONSE_BYTES_MAX: usize = 4 << 20;

pub(crate) struct HttpsClient(Client<HttpsConnector<HttpConnector>, String>);

impl HttpsClient {
    /// A client for the server at `url`. It trusts only the authorities in `ca_file`, or else the system's.
    pub(crate) fn new(url: &str, ca_file: Option<&Path>) -> anyhow::Result<Self> {
        let builder = HttpsConnectorBuilder::new();
        let builder = if ca_file.is_none() && url.starts_with("https:") {
            builder
                .with_provider_and_native_roots(default_provider())
                .context("the system's certificate authorities cannot be read")?
        } else {
            let roots = ca_file.map_or_else(|| Ok(RootCertStore::empty()), authorities)?;
            let config = ClientConfig::builder_with_provider(default_provider().into())
                .with_safe_default_protocol_versions()?;
            builder.with_tls_config(config.with_root_certificates(roots).with_no_client_auth())
        };
        let connector = builder.https_or_http().enable_http1().build();
        Ok(Self(Client::builder(TokioExecutor::new()).build(connector)))
    }

    /// Sends one request, and follows no redirect.
    pub(crate) async fn send(
        &self,
        request: Request<String>,
    ) -> anyhow::Result<(StatusCode, Bytes)> {
        let exchange = async {
            let response = self.0.request(request).await?;
            let status = response.status();
            let body = Limited::new(response.into_body(), RESPONSE_BYTES_MAX).collect();
            Ok((
                status,
                body.await.map_err(|error| anyhow!(error))?.to_bytes(),
            ))
        };
        let finished = tokio::time::timeout(REQUEST_TIMEOUT, exchange).await;
        finished.context("the server did not answer in time")?
    }
}

fn authorities(file: &Path) -> anyhow::Result<RootCertStore> {
    let read = || {
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_file_iter(file)? {
            roots.add(certificate?)?;
        }
        anyhow::ensure!(!roots.is_empty(), "it holds no certificate");
        Ok(roots)
    };
    read().with_context(|| format!("{} cannot be used", file.display()))
}
