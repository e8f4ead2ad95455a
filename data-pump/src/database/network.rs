//! A TCP proxy in front of a private server, for tests. It supports TLS, and can silently drop traffic.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use rustls::ServerConfig;
use rustls::pki_types::PrivateKeyDer;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream, UnixStream};
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;

use crate::pump::tests::fixtures::TestDatabase;

/// PostgreSQL's `SSLRequest` message: its length and its code.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];
/// The name in the server's certificate.
pub(crate) const HOST: &str = "localhost";

/// A running proxy on a local port.
pub(crate) struct TestProxy {
    port: u16,
    blackhole: watch::Sender<()>,
}

impl TestProxy {
    pub(crate) async fn start(database: &TestDatabase, tls: Option<TlsAcceptor>) -> Self {
        let (_, folder) = database
            .database
            .url
            .split_once("?host=")
            .expect("a socket file");
        let socket = Path::new(folder).join(".s.PGSQL.5432");
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let port = listener.local_addr().expect("bound").port();
        let blackhole = watch::Sender::new(());
        let blackhole_signal = blackhole.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let blackhole_signal = blackhole_signal.subscribe();
                tokio::spawn(serve(client, socket.clone(), tls.clone(), blackhole_signal));
            }
        });
        Self { port, blackhole }
    }

    pub(crate) fn url(&self, parameters: &str) -> String {
        format!(
            "postgres://spacegrid@{HOST}:{}/postgres{parameters}",
            self.port
        )
    }

    /// Drops all further traffic on the open connections, without closing them.
    pub(crate) fn drop_traffic(&self) {
        self.blackhole.send_replace(());
    }
}

async fn serve(
    mut client: TcpStream,
    socket: PathBuf,
    tls: Option<TlsAcceptor>,
    blackhole_signal: watch::Receiver<()>,
) {
    let server = UnixStream::connect(socket).await.expect("the server runs");
    let mut first = [0; 8];
    if client.read_exact(&mut first).await.is_err() {
        return;
    }
    if first != SSL_REQUEST {
        return forward(client, server, &first, blackhole_signal).await;
    }
    let answer: &[u8] = if tls.is_some() { b"S" } else { b"N" };
    client.write_all(answer).await.expect("the client waits");
    match tls {
        // A client that does not trust the certificate aborts the handshake.
        Some(tls) => {
            if let Ok(client) = tls.accept(client).await {
                forward(client, server, &[], blackhole_signal).await;
            }
        }
        None => forward(client, server, &[], blackhole_signal).await,
    }
}

async fn forward(
    mut client: impl AsyncRead + AsyncWrite + Unpin,
    mut server: UnixStream,
    first: &[u8],
    mut blackhole_signal: watch::Receiver<()>,
) {
    server.write_all(first).await.expect("the server runs");
    tokio::select! {
        _ = copy_bidirectional(&mut client, &mut server) => {}
        _ = blackhole_signal.changed() => std::future::pending().await,
    }
}

/// Creates a CA. Returns the path of its certificate, and a TLS acceptor with a server certificate that it signed.
pub(super) fn create_test_ca(folder: &Path) -> (PathBuf, TlsAcceptor) {
    let key = KeyPair::generate().expect("a key");
    let mut authority = CertificateParams::new(Vec::new()).expect("no names");
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let file = folder.join("authority.pem");
    let certificate = authority.self_signed(&key).expect("signed");
    std::fs::write(&file, certificate.pem()).expect("our folder");
    let issuer = Issuer::new(authority, key);
    let key = KeyPair::generate().expect("a key");
    let server = CertificateParams::new(vec![HOST.to_owned()]).expect("a name");
    let certificate = server.signed_by(&key, &issuer).expect("signed");
    let key = PrivateKeyDer::try_from(key.serialize_der()).expect("a key");
    let config = ServerConfig::builder_with_provider(http_client::tls::provider())
        .with_safe_default_protocol_versions()
        .expect("known versions")
        .with_no_client_auth()
        .with_single_cert(vec![certificate.der().clone()], key)
        .expect("they belong together");
    (file, TlsAcceptor::from(Arc::new(config)))
}
