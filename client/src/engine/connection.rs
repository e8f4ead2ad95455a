//! The socket to the current gateway, and failover to the next. Every method is cancel safe.

use std::fmt;
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use super::call::Attempt;
use super::session::Session;
use crate::backoff::Backoff;
use crate::error::Error;
use crate::gateways::Gateways;
use crate::identity::{Authenticator, Identity};
use crate::message::{Incoming, read};
use crate::socket::{BUFFER_BYTES, Socket, SocketError};

/// A batch takes only a few system calls.
const SHARED_BUFFER_BYTES: usize = 32 << 10;
const TICK: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    /// One call at a time, with small buffers.
    Exclusive,
    /// Messages are paced, so that concurrent calls form batches. A rejection's detail names any unknown code.
    Shared,
}

pub(crate) struct Connection {
    pub(crate) gateways: Gateways,
    pub(crate) authenticator: Authenticator,
    next_gateway: usize,
    mode: Mode,
    open: Option<(Socket, Session)>,
    backoff: Backoff,
    reconnect_at: Instant,
    tick_at: Instant,
}

/// Omits the session, whose outbox may contain a token.
impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connection")
            .field("gateways", &self.gateways)
            .field("authenticator", &self.authenticator)
            .finish_non_exhaustive()
    }
}

impl Connection {
    pub(crate) fn new(gateways: Gateways, first: usize, identity: Identity, mode: Mode) -> Self {
        Self {
            gateways,
            authenticator: Authenticator::new(identity),
            next_gateway: first,
            mode,
            open: None,
            backoff: Backoff::default(),
            reconnect_at: Instant::now(),
            tick_at: Instant::now(),
        }
    }

    pub(crate) fn is_open(&self) -> bool {
        self.open.is_some()
    }

    /// The index of the gateway that was tried last.
    pub(crate) fn gateway(&self) -> usize {
        self.next_gateway.wrapping_sub(1) % self.gateways.count()
    }

    /// `None` while there is no socket.
    pub(crate) fn session(&mut self) -> Option<&mut Session> {
        self.open.as_mut().map(|(_, session)| session)
    }

    /// Without a socket the attempt is dropped, which fails it.
    pub(crate) fn enqueue(&mut self, attempt: Attempt) {
        if let Some(session) = self.session() {
            session.enqueue(attempt);
        }
    }

    /// If there is no socket, tries the next gateway, after any pending backoff.
    pub(crate) async fn connect(&mut self) -> Result<(), Error> {
        if !self.is_open() {
            // Boxed, to keep the futures of all requests small.
            let opened = Box::pin(self.open_socket()).await;
            let socket = opened.inspect_err(|_| self.disconnect())?;
            self.open = Some((socket, Session::new(self.mode, self.gateways.count() > 1)));
        }
        Ok(())
    }

    async fn open_socket(&mut self) -> Result<Socket, Error> {
        sleep_until(self.reconnect_at).await;
        let credentials = self.authenticator.credentials().await?;
        let authority = self.gateways.authority(self.next_gateway);
        let tls = self.gateways.tls(self.next_gateway);
        // Advanced first, so that calls which are cancelled again and again do not all wait for the same silent gateway.
        self.next_gateway = self.next_gateway.wrapping_add(1);
        let buffer_bytes = match self.mode {
            Mode::Exclusive => BUFFER_BYTES,
            Mode::Shared => SHARED_BUFFER_BYTES,
        };
        let opened = Socket::connect_buffered(
            authority,
            tls,
            (credentials, self.gateways.lineage()),
            buffer_bytes,
        )
        .await;
        opened.map_err(Error::from_handshake)
    }

    /// Drops the socket, which fails its attempts and closes its watches' queues.
    pub(crate) fn disconnect(&mut self) {
        let mut retry_after = None;
        if let Some((_, session)) = self.open.take() {
            if session.has_succeeded {
                self.backoff.reset();
            }
            retry_after = session.retry_after;
        }
        self.reconnect_at =
            Instant::now() + retry_after.unwrap_or_else(|| self.backoff.next_delay());
    }

    /// Sends queued calls until a message arrives, a timer fires or a new token is ready, and handles that. After an
    /// error the socket is closed.
    pub(crate) async fn step(
        &mut self,
        on_message: impl FnOnce(&str, &Incoming<'_>),
    ) -> Result<(), SocketError> {
        let (socket, session) = self.open.as_mut().ok_or(SocketError::Closed)?;
        let paused_until = session.flush().filter(|until| *until < self.tick_at);
        let handled = tokio::select! {
            message = socket.send_and_receive(&mut session.outbox) => message.and_then(|message| {
                let incoming = read(&message);
                on_message(&message, &incoming);
                session.receive(&message, &incoming, &mut self.authenticator)
            }),
            token = self.authenticator.next_token() => {
                let request = self.authenticator.renewal_request(session.new_id(), &token);
                session.outbox.push_back(request.into());
                Ok(())
            }
            () = sleep_until(paused_until.unwrap_or(self.tick_at)) => match paused_until {
                Some(_) => Ok(()),
                None => {
                    // Missed ticks are skipped: a pause on this side is not the gateway's silence.
                    self.tick_at = Instant::now() + TICK;
                    session.tick()
                }
            },
        };
        handled.inspect_err(|error| {
            tracing::debug!(%error, "a connection was lost");
            self.disconnect();
        })
    }
}
