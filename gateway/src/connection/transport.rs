//! A connection's socket as its task uses it. The hub also writes to a plain socket, through the [`Outlet`]. A TLS stream belongs
//! to the task alone, because writes must be encrypted in order.

use std::io::{self, Read};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;

use crate::topics::Outlet;

/// A client's plain or TLS stream.
#[derive(Debug)]
pub(super) enum Transport {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

#[derive(Debug)]
pub(super) enum ConnectionSocket {
    /// The outlet owns the stream.
    Shared(Arc<Outlet>),
    Tls(Box<TlsStream<TcpStream>>),
}

impl AsyncRead for ConnectionSocket {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let outlet = match self.get_mut() {
            Self::Shared(outlet) => outlet,
            Self::Tls(stream) => return Pin::new(stream).poll_read(cx, buffer),
        };
        let stream = outlet.stream()?;
        loop {
            ready!(stream.poll_read_ready(cx))?;
            match try_read(stream, buffer) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                read => return Poll::Ready(read),
            }
        }
    }
}

/// Reads the available bytes. A read that does not fill the buffer has emptied the socket, so readiness is cleared and the next
/// read waits for the kernel's notification instead of wasting a system call. (The `poll_read` of `TcpStream` does the same, but
/// its `try_read` does not.)
fn try_read(stream: &TcpStream, buffer: &mut ReadBuf<'_>) -> io::Result<()> {
    let room = buffer.initialize_unfilled();
    let mut read = None;
    let emptied = stream.try_io(Interest::READABLE, || {
        let bytes = (&*SockRef::from(stream)).read(room)?;
        read = Some(bytes);
        match 0 < bytes && bytes < room.len() {
            true => Err(io::ErrorKind::WouldBlock.into()),
            false => Ok(()),
        }
    });
    match read {
        Some(bytes) => {
            buffer.advance(bytes);
            Ok(())
        }
        None => emptied,
    }
}

impl AsyncWrite for ConnectionSocket {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Shared(outlet) => outlet.poll_write(cx, bytes),
            Self::Tls(stream) => Pin::new(stream).poll_write(cx, bytes),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Shared(outlet) => outlet.poll_partial_write(cx),
            Self::Tls(stream) => Pin::new(stream).poll_flush(cx),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Shared(outlet) => {
                ready!(outlet.poll_partial_write(cx))?;
                let stream = outlet.stream()?;
                Poll::Ready(SockRef::from(stream).shutdown(std::net::Shutdown::Write))
            }
            Self::Tls(stream) => Pin::new(stream).poll_shutdown(cx),
        }
    }
}
