//! A server's address and TLS set-up, for the workloads that open their own TCP connections.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, ToSocketAddrs};
use std::sync::Arc;

use futures_util::FutureExt;
use reqwest::Url;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::client::{KeyShareSelection, KeyShareSelector, Resumption};
use tokio_rustls::rustls::crypto::SupportedKxGroup;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::rustls::{ClientConfig, NamedGroup};
use uuid::Uuid;

use crate::failure::Failure;
use crate::harness::identity;
use crate::tls;

/// Users with tokens connect to a gateway on loopback from this many addresses, so that the limits per address apply as they
/// do to a real crowd.
const SOURCE_ADDRESSES: u32 = 16_384;
const FIRST_SOURCE_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 2, 0, 1);
/// rustls stores eight sessions for each server name, and a cache with room for only one name keeps none.
const USER_SESSIONS_MAX: usize = 16;

#[derive(Clone, Debug)]
pub(crate) struct Endpoint {
    /// `HOST:PORT`
    pub(crate) authority: String,
    tls: Option<(Arc<ClientConfig>, ServerName<'static>)>,
}

#[derive(Debug)]
pub(crate) enum Connection {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

/// Sends the key shares that browsers send. rustls would send one for P-384, which costs some servers five times as much.
#[derive(Debug)]
struct BrowserKeyShares;

impl KeyShareSelector for BrowserKeyShares {
    fn select_key_shares(
        &self,
        _hint: Option<usize>,
        supported: &[&'static dyn SupportedKxGroup],
    ) -> KeyShareSelection {
        [NamedGroup::X25519MLKEM768, NamedGroup::X25519]
            .into_iter()
            .filter_map(|name| supported.iter().position(|group| group.name() == name))
            .fold(KeyShareSelection::new(), KeyShareSelection::with)
    }
}

/// Each endpoint has its own session cache, because gateways may share a host name but not their sessions.
fn tls_config() -> Result<Arc<ClientConfig>, Failure> {
    let mut config = Arc::unwrap_or_clone(tls::config()?);
    config.kx_selector = &BrowserKeyShares;
    config.resumption = match identity::uses_tokens() && !identity::resumes_tls() {
        true => Resumption::disabled(),
        false => Resumption::default(),
    };
    Ok(Arc::new(config))
}

impl Endpoint {
    pub(crate) fn parse(text: &str) -> Result<Self, Failure> {
        let invalid = || {
            Failure::Usage(format!(
                "{text}: a gateway is given as http://HOST:PORT or https://HOST:PORT"
            ))
        };
        let url = match text.contains("://") {
            true => Url::parse(text),
            false => Url::parse(&format!("http://{text}")),
        };
        let url = url.map_err(|_| invalid())?;
        let (host, port) = url
            .host_str()
            .zip(url.port_or_known_default())
            .ok_or_else(invalid)?;
        let tls = match url.scheme() {
            "http" => None,
            "https" => {
                let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned());
                Some((tls_config()?, name.map_err(|_| invalid())?))
            }
            _ => return Err(invalid()),
        };
        Ok(Self {
            authority: format!("{host}:{port}"),
            tls,
        })
    }

    pub(crate) fn parse_all(urls: &[String]) -> Result<Vec<Self>, Failure> {
        urls.iter().map(|url| Self::parse(url)).collect()
    }

    /// For a new user, whose first TLS handshake is a full one, and whose later ones resume it.
    pub(crate) fn with_own_sessions(&self) -> Self {
        let mut endpoint = self.clone();
        if let Some((config, _)) = &mut endpoint.tls
            && !identity::resumes_tls()
        {
            Arc::make_mut(config).resumption = Resumption::in_memory_sessions(USER_SESSIONS_MAX);
        }
        endpoint
    }

    /// Resolves the host. It blocks, so call it before a measurement.
    pub(crate) fn ipv4_address(&self) -> Result<SocketAddr, Failure> {
        let mut found = self.authority.to_socket_addrs().into_iter().flatten();
        found.find(SocketAddr::is_ipv4).ok_or_else(|| {
            Failure::Usage(format!(
                "{} has no IPv4 address, which watchers need",
                self.authority
            ))
        })
    }

    /// Connects from the user's own source address if the server is on loopback, and otherwise from the default one.
    pub(crate) async fn connect_as(&self, user: Uuid) -> io::Result<Connection> {
        let found: Vec<SocketAddr> = tokio::net::lookup_host(self.authority.as_str())
            .await?
            .collect();
        let local = found
            .iter()
            .find(|address| address.is_ipv4() && address.ip().is_loopback());
        let stream = match local {
            Some(address) => {
                let offset = user.as_u128() as u32 % SOURCE_ADDRESSES;
                let source = Ipv4Addr::from_bits(FIRST_SOURCE_ADDRESS.to_bits() + offset);
                let socket = TcpSocket::new_v4()?;
                socket.bind((source, 0).into())?;
                socket.connect(*address).await?
            }
            None => TcpStream::connect(found.as_slice()).await?,
        };
        stream.set_nodelay(true)?;
        self.establish(stream).await
    }

    /// Performs the TLS handshake, if the server needs one.
    pub(crate) async fn establish(&self, stream: TcpStream) -> io::Result<Connection> {
        let Some((config, name)) = &self.tls else {
            return Ok(Connection::Plain(stream));
        };
        // The handshake's state is large, and would be part of every caller's future.
        let handshake =
            Box::pin(TlsConnector::from(Arc::clone(config)).connect(name.clone(), stream));
        Ok(Connection::Tls(Box::new(handshake.await?)))
    }
}

/// The methods of [`TcpStream`] that let thousands of watchers wait without a read buffer each.
impl Connection {
    /// The socket below TLS.
    pub(crate) fn tcp(&self) -> &TcpStream {
        match self {
            Self::Plain(stream) => stream,
            Self::Tls(stream) => stream.get_ref().0,
        }
    }

    pub(crate) async fn readable(&mut self) -> io::Result<()> {
        match self {
            Self::Plain(stream) => stream.readable().await,
            Self::Tls(stream) => stream.fill_buf().await.map(|_| ()),
        }
    }

    pub(crate) fn try_read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Plain(stream) => stream.try_read(buffer),
            Self::Tls(stream) => io::Read::read(&mut stream.get_mut().1.reader(), buffer),
        }
    }

    pub(crate) fn try_write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Self::Plain(stream) => stream.try_write(bytes),
            Self::Tls(stream) => {
                let written = tokio::task::coop::unconstrained(stream.write(bytes)).now_or_never();
                written.unwrap_or_else(|| Err(io::ErrorKind::WouldBlock.into()))
            }
        }
    }

    pub(crate) async fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Self::Plain(stream) => stream.write_all(bytes).await,
            Self::Tls(stream) => {
                stream.write_all(bytes).await?;
                stream.flush().await
            }
        }
    }
}
