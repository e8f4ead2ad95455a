//! Simulated sockets from turmoil, which can delay and drop traffic and cut connections.

use std::io;

/// A bound socket, in the form that is passed to a node.
pub struct Listener(turmoil::net::TcpListener);

impl Listener {
    /// The address that the socket listens on.
    pub fn local_addr(&self) -> io::Result<std::net::SocketAddr> {
        self.0.local_addr()
    }

    /// Binds a port of the current host.
    pub async fn bind(port: u16) -> io::Result<Self> {
        turmoil::net::TcpListener::bind(("0.0.0.0", port))
            .await
            .map(Self)
    }
}

impl std::fmt::Debug for Listener {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Listener")
    }
}

pub(crate) mod net {
    use std::io;

    pub(crate) use turmoil::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
    pub(crate) use turmoil::net::{TcpListener, TcpStream};

    pub(crate) use super::Listener;

    /// Unwraps a bound socket, which is already registered with the runtime.
    #[expect(clippy::unnecessary_wraps, reason = "the real implementation can fail")]
    pub(crate) fn listen(listener: Listener) -> io::Result<TcpListener> {
        Ok(listener.0)
    }

    /// Connects to a host by its name and port.
    pub(crate) async fn dial(address: &str) -> io::Result<TcpStream> {
        TcpStream::connect(address).await
    }
}
