//! TLS connections, and the certificate authorities that they trust.

use std::io;
use std::sync::Arc;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{CertificateError, ClientConfig, RootCertStore};
use tokio::net::TcpStream;
use tokio::sync::OnceCell;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// The argument of [`crate::Gateways::with_ca`] has no usable certificate.
#[derive(Debug, thiserror::Error)]
#[error("cannot use the CA certificate: {0}")]
pub struct BadCertificate(String);

/// A TLS failure that another attempt at the same gateway would repeat.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Misconfigured(String);

#[derive(Clone, Debug)]
pub(crate) enum Roots {
    System,
    Own(Arc<ClientConfig>),
}

impl Roots {
    pub(crate) fn from_pem(pem: &[u8]) -> Result<Self, BadCertificate> {
        let mut store = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(pem) {
            // The parser's error quotes its input, which may be a private key.
            let certificate =
                certificate.map_err(|_| BadCertificate("the PEM text is damaged".to_owned()))?;
            let added = store.add(certificate);
            added.map_err(|error| BadCertificate(error.to_string()))?;
        }
        if store.is_empty() {
            let advice = "pass the content of a PEM file with a BEGIN CERTIFICATE line";
            return Err(BadCertificate(advice.to_owned()));
        }
        let config = config(store).map_err(|error| BadCertificate(error.to_string()))?;
        Ok(Self::Own(config))
    }

    /// Performs the handshake, and verifies that the certificate is valid for the host in `authority`.
    pub(crate) async fn connect(
        &self,
        authority: &str,
        stream: TcpStream,
    ) -> io::Result<TlsStream<TcpStream>> {
        let config = match self {
            Self::System => system_config().await?,
            Self::Own(config) => Arc::clone(config),
        };
        let host = authority
            .rsplit_once(':')
            .map_or(authority, |(host, _)| host);
        let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned())
            .map_err(|_| misconfigured(format!("{host} is not a valid host name for TLS")))?;
        let connected = TlsConnector::from(config).connect(name, stream).await;
        connected.map_err(|error| explain(authority, error))
    }
}

/// Whether the error needs a change of the configuration, on the client or on the gateway.
pub(crate) fn is_misconfigured(error: &io::Error) -> bool {
    error
        .get_ref()
        .is_some_and(|inner| inner.is::<Misconfigured>())
}

fn misconfigured(message: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, Misconfigured(message))
}

fn explain(authority: &str, error: io::Error) -> io::Error {
    let cause = error.get_ref().and_then(|inner| inner.downcast_ref());
    let advice = match cause {
        Some(rustls::Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        )) => {
            "no trusted CA has signed the certificate; pass the gateway's CA to Gateways::with_ca"
        }
        Some(rustls::Error::InvalidCertificate(_)) => "check the address and the certificate",
        Some(rustls::Error::InvalidMessage(_)) => "check that this is the gateway's TLS port",
        _ => return error,
    };
    misconfigured(format!("TLS with {authority} failed ({error}): {advice}"))
}

/// Names the cryptography provider, because rustls panics if it has to choose among several in the user's program.
#[expect(deprecated, reason = "see rustls in Cargo.toml")]
fn config(store: RootCertStore) -> Result<Arc<ClientConfig>, rustls::Error> {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = ClientConfig::builder_with_provider(provider);
    let builder = builder.with_safe_default_protocol_versions()?;
    let config = builder.with_root_certificates(store).with_no_client_auth();
    Ok(Arc::new(config))
}

/// Reads the system's certificates once per process.
async fn system_config() -> io::Result<Arc<ClientConfig>> {
    static CONFIG: OnceCell<Arc<ClientConfig>> = OnceCell::const_new();
    let load = || async {
        let found = tokio::task::spawn_blocking(rustls_native_certs::load_native_certs).await?;
        let mut store = RootCertStore::empty();
        store.add_parsable_certificates(found.certs);
        if store.is_empty() {
            let advice = "this system has no CA certificates: install them, or pass the gateway's CA to Gateways::with_ca";
            return Err(misconfigured(advice.to_owned()));
        }
        config(store).map_err(io::Error::other)
    };
    CONFIG.get_or_try_init(load).await.cloned()
}
