//! The TLS listener: TLS 1.2 and 1.3, with a certificate that can be replaced at run time.
//!
//! ```text
//!   files ── every reload_interval_ms ──► changed, and key matches? ──► used for new handshakes
//!                                              └ no: the old one stays; the job fails
//! ```
//!
//! Session tickets allow resumption, so that a mass reconnect does not cost a signature per client. The clients store them, so
//! their number has no limit. Each certificate gets new ticket keys, because a resumed session never sees the certificate. 0-RTT is
//! disabled, because an eavesdropper could replay an early request.
//!
//! By design, the listener does not request client certificates, obtain certificates from a CA, or close connections when the
//! certificate is replaced.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use grid::jobs::{JobSpec, Jobs};
use parking_lot::RwLock;
use rustls::crypto::ring;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

/// The first byte of every TLS connection: a handshake record.
const HANDSHAKE_RECORD: u8 = 22;

static JOB: JobSpec = JobSpec::new(
    "gateway_certificate",
    "reloads the certificate for clients",
    "correct the files in [gateway.tls]. The former certificate stays in use until it expires, but the process could not \
     start again",
);

/// The TLS listener of a gateway, for [`crate::GatewayOptions`].
#[derive(Debug)]
pub struct TlsOptions {
    /// The bound socket.
    pub listener: std::net::TcpListener,
    /// The certificate chain in PEM, leaf certificate first.
    pub certificate_file: PathBuf,
    /// The certificate's private key, in PEM.
    pub key_file: PathBuf,
}

/// Why a certificate cannot be used. Correct the files; a running gateway reloads them automatically.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file cannot be read.
    #[error("{}: {source}", file.display())]
    Read {
        /// The file's path.
        file: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// A file does not contain the expected PEM item.
    #[error("{} holds no {what} in PEM", file.display())]
    Empty {
        /// The file's path.
        file: PathBuf,
        /// The missing item: a certificate or a key.
        what: &'static str,
    },
    /// The key does not match the certificate, or their type is unsupported.
    #[error("the key in {} cannot be used with the certificate in {}: {source}", key_file.display(), certificate_file.display())]
    UnusableKey {
        /// The certificate's path.
        certificate_file: PathBuf,
        /// The key's path.
        key_file: PathBuf,
        /// The reason that rustls gives.
        source: rustls::Error,
    },
    /// The cryptography provider cannot be initialised.
    #[error("TLS cannot be set up: {0}")]
    Unavailable(#[source] rustls::Error),
}

/// The contents of the certificate and key files.
struct PemFiles {
    certificate: Vec<u8>,
    key: Vec<u8>,
}

pub(crate) struct TlsTerminator {
    acceptor: RwLock<TlsAcceptor>,
    certificate_file: PathBuf,
    key_file: PathBuf,
    /// The hashes of the files as read at start-up.
    loaded: (u64, u64),
}

impl std::fmt::Debug for TlsTerminator {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Encryption({})", self.certificate_file.display())
    }
}

impl TlsTerminator {
    /// Loads the certificate and its key.
    pub(crate) fn new(certificate_file: PathBuf, key_file: PathBuf) -> Result<Self, TlsError> {
        let texts = read(&certificate_file, &key_file)?;
        Ok(Self {
            acceptor: RwLock::new(acceptor(&texts, &certificate_file, &key_file)?),
            certificate_file,
            key_file,
            loaded: digest(&texts),
        })
    }

    /// Performs the handshake. The caller must apply a timeout.
    ///
    /// # Errors
    /// If the handshake or the connection fails.
    pub(crate) async fn accept(&self, stream: TcpStream) -> io::Result<Box<TlsStream<TcpStream>>> {
        let acceptor = self.acceptor.read().clone();
        // Boxed, because each layer that passes the stream on would copy its large state.
        acceptor.accept(stream).await.map(Box::new)
    }

    /// Reloads the certificate whenever its files change. Never returns.
    pub(crate) async fn reload_on_change(&self, interval: Duration, jobs: &Jobs) {
        let job = jobs.register(&JOB);
        // Parse and count each version of the files only once, whether or not it is valid.
        let mut last_digest = Some(self.loaded);
        let mut outcome = Ok(());
        loop {
            tokio::time::sleep(interval).await;
            job.working();
            let files = (self.certificate_file.clone(), self.key_file.clone());
            let reading = tokio::task::spawn_blocking(move || read(&files.0, &files.1));
            let Ok(found) = reading.await else {
                continue;
            };
            let digest = found.as_ref().ok().map(digest);
            if std::mem::replace(&mut last_digest, digest) != digest {
                outcome = self.reload(found);
            }
            job.report(outcome.as_ref());
        }
    }

    fn reload(&self, found: Result<PemFiles, TlsError>) -> Result<(), TlsError> {
        let (certificate_file, key_file) = (&self.certificate_file, &self.key_file);
        match found.and_then(|texts| acceptor(&texts, certificate_file, key_file)) {
            Ok(acceptor) => {
                *self.acceptor.write() = acceptor;
                metrics::counter!("gateway_tls_reloads_total").increment(1);
                tracing::info!(file = %certificate_file.display(), "reloaded the TLS certificate for new connections");
                Ok(())
            }
            Err(error) => {
                metrics::counter!("gateway_tls_reloads_failed_total").increment(1);
                Err(error)
            }
        }
    }
}

/// Waits for the first byte, and returns whether it starts a TLS handshake.
///
/// # Errors
/// If the connection fails.
pub(crate) async fn is_tls(stream: &TcpStream) -> io::Result<bool> {
    let mut first = [0];
    Ok(stream.peek(&mut first).await? == 1 && first == [HANDSHAKE_RECORD])
}

fn digest(texts: &PemFiles) -> (u64, u64) {
    let hash = xxhash_rust::xxh3::xxh3_64;
    (hash(&texts.certificate), hash(&texts.key))
}

fn read(certificate_file: &PathBuf, key_file: &PathBuf) -> Result<PemFiles, TlsError> {
    let text = |file: &PathBuf| {
        std::fs::read(file).map_err(|source| TlsError::Read {
            file: file.clone(),
            source,
        })
    };
    Ok(PemFiles {
        certificate: text(certificate_file)?,
        key: text(key_file)?,
    })
}

fn acceptor(
    texts: &PemFiles,
    certificate_file: &PathBuf,
    key_file: &PathBuf,
) -> Result<TlsAcceptor, TlsError> {
    let empty = |file: &PathBuf, what| TlsError::Empty {
        file: file.clone(),
        what,
    };
    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&texts.certificate).collect();
    let chain = chain.ok().filter(|chain| !chain.is_empty());
    let chain = chain.ok_or_else(|| empty(certificate_file, "certificate"))?;
    let key =
        PrivateKeyDer::from_pem_slice(&texts.key).map_err(|_| empty(key_file, "secret key"))?;
    let unusable_key = |source| TlsError::UnusableKey {
        certificate_file: certificate_file.clone(),
        key_file: key_file.clone(),
        source,
    };
    let mut config = rustls::ServerConfig::builder_with_provider(http_client::tls::provider())
        .with_protocol_versions(&[&rustls::version::TLS13, &rustls::version::TLS12])
        .map_err(TlsError::Unavailable)?
        .with_no_client_auth()
        .with_single_cert(chain, key)
        .map_err(unusable_key)?;
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    config.ticketer = ring::Ticketer::new().map_err(TlsError::Unavailable)?;
    Ok(TlsAcceptor::from(Arc::new(config)))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use rustls::pki_types::ServerName;
    use rustls::{ClientConnection, HandshakeKind, NamedGroup};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;
    use tokio_rustls::TlsConnector;

    use super::*;

    /// Writes a self-signed certificate and its key, and returns the certificate.
    fn issue(directory: &Path) -> CertificateDer<'static> {
        let made = rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("made");
        std::fs::write(directory.join("crt"), made.cert.pem()).expect("written");
        std::fs::write(directory.join("key"), made.signing_key.serialize_pem()).expect("written");
        made.cert.der().clone()
    }

    fn encryption(directory: &Path) -> Result<TlsTerminator, TlsError> {
        TlsTerminator::new(directory.join("crt"), directory.join("key"))
    }

    fn connector(
        trusted: &CertificateDer<'static>,
        version: &'static rustls::SupportedProtocolVersion,
    ) -> TlsConnector {
        let mut roots = rustls::RootCertStore::empty();
        roots.add(trusted.clone()).expect("a certificate");
        let config = rustls::ClientConfig::builder_with_provider(http_client::tls::provider())
            .with_protocol_versions(&[version])
            .expect("known")
            .with_root_certificates(roots)
            .with_no_client_auth();
        TlsConnector::from(Arc::new(config))
    }

    async fn connect(
        encryption: &TlsTerminator,
        connector: &TlsConnector,
    ) -> io::Result<ClientConnection> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?;
        let near = async {
            let (stream, _) = listener.accept().await?;
            assert!(is_tls(&stream).await?);
            encryption.accept(stream).await
        };
        let far = async {
            let name = ServerName::try_from("localhost").expect("a name");
            connector
                .connect(name, TcpStream::connect(address).await?)
                .await
        };
        let (near, far) = tokio::join!(near, far);
        let (mut near, mut far) = (near?, far?);
        // In TLS 1.3 the client gets its tickets with its first read.
        near.write_u8(0).await?;
        near.flush().await?;
        far.read_u8().await?;
        Ok(far.into_inner().1)
    }

    /// The certificate that is presented to a client with this TLS version.
    async fn presented(
        encryption: &TlsTerminator,
        trusted: &CertificateDer<'static>,
        version: &'static rustls::SupportedProtocolVersion,
    ) -> io::Result<CertificateDer<'static>> {
        let session = Box::pin(connect(encryption, &connector(trusted, version))).await?;
        assert_eq!(session.protocol_version(), Some(version.version));
        let chain = session.peer_certificates().expect("it has one");
        Ok(chain[0].clone())
    }

    #[tokio::test]
    async fn both_tls_versions_work_and_a_renewed_certificate_is_served() {
        let directory = tempfile::tempdir().expect("a directory");
        let first = issue(directory.path());
        let encryption = encryption(directory.path()).expect("it fits");
        for version in [&rustls::version::TLS12, &rustls::version::TLS13] {
            let seen = presented(&encryption, &first, version).await;
            assert_eq!(seen.expect("trusted"), first);
        }
        let interval = Duration::from_millis(5);
        let jobs = Jobs::default();
        let keeping = encryption.reload_on_change(interval, &jobs);
        let changing = async {
            // A half-finished update leaves the old certificate in use.
            let path = directory.path();
            std::fs::write(path.join("key"), "half").expect("written");
            tokio::time::sleep(interval * 4).await;
            let seen = presented(&encryption, &first, &rustls::version::TLS13).await;
            assert_eq!(seen.expect("still trusted"), first);
            let second = issue(path);
            while presented(&encryption, &second, &rustls::version::TLS13)
                .await
                .is_err()
            {
                tokio::time::sleep(interval).await;
            }
        };
        tokio::select! {
            () = keeping => {}
            done = tokio::time::timeout(Duration::from_secs(60), changing) => done.expect("reloaded"),
        }
    }

    #[tokio::test]
    async fn a_browsers_key_shares_need_no_second_round_trip() {
        let directory = tempfile::tempdir().expect("a directory");
        let mut roots = rustls::RootCertStore::empty();
        roots.add(issue(directory.path())).expect("a certificate");
        let encryption = encryption(directory.path()).expect("it fits");
        // A browser also supports P-384, but sends no share for it.
        let mut provider = Arc::unwrap_or_clone(http_client::tls::provider());
        let groups = &mut provider.kx_groups;
        groups.sort_by_key(|group| group.name() == NamedGroup::secp384r1);
        let config = rustls::ClientConfig::builder_with_provider(Arc::new(provider))
            .with_safe_default_protocol_versions()
            .expect("known")
            .with_root_certificates(roots)
            .with_no_client_auth();
        let session = Box::pin(connect(&encryption, &TlsConnector::from(Arc::new(config)))).await;
        let session = session.expect("trusted");
        assert_eq!(session.handshake_kind(), Some(HandshakeKind::Full));
        let group = session.negotiated_key_exchange_group().expect("TLS 1.3");
        assert_eq!(group.name(), NamedGroup::X25519MLKEM768);
    }

    #[test]
    fn errors_name_the_unusable_certificate_or_key() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path();
        let refused = || encryption(path).expect_err("refused").to_string();
        assert!(refused().contains("crt: No such file"), "{}", refused());
        issue(path);
        let key = std::fs::read(path.join("key")).expect("there");
        issue(path);
        std::fs::write(path.join("key"), key).expect("written");
        assert!(refused().contains("cannot be used with"), "{}", refused());
        std::fs::write(path.join("key"), "nothing").expect("written");
        assert!(refused().contains("no secret key"), "{}", refused());
        std::fs::write(path.join("crt"), "nothing").expect("written");
        assert!(refused().contains("no certificate"), "{}", refused());
    }

    #[tokio::test]
    async fn sessions_resume_until_the_certificate_is_reloaded() {
        let directory = tempfile::tempdir().expect("a directory");
        let trusted = issue(directory.path());
        let encryption = encryption(directory.path()).expect("it fits");
        for version in [&rustls::version::TLS12, &rustls::version::TLS13] {
            let client = connector(&trusted, version);
            for _ in 0..2 {
                for kind in [HandshakeKind::Full, HandshakeKind::Resumed] {
                    let session = Box::pin(connect(&encryption, &client)).await;
                    assert_eq!(session.expect("trusted").handshake_kind(), Some(kind));
                }
                let files = read(&encryption.certificate_file, &encryption.key_file);
                encryption.reload(files).expect("reloaded");
            }
        }
    }
}
