//! Drives the connection in the caller's task, and passes its messages to the subscriptions.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use super::Client;
use crate::engine::{self, Attempt, Call, Driver, Failure, Kind};
use crate::error::Error;
use crate::message::{Incoming, Request};
use crate::socket::SocketError;

/// A request without a response after this time is resent on a new connection.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(12);

/// Makes the attempts of one request.
struct InlineDriver<'a> {
    client: &'a mut Client,
    permanent_failures: usize,
}

impl Driver for InlineDriver<'_> {
    async fn attempt(&mut self, call: Arc<Call>) -> Result<String, Failure> {
        let client = &mut *self.client;
        // A command that is sent just before the client leaves would be in doubt.
        while let Some(session) = client.connection.session()
            && (session.may_leave() || !session.has_room())
        {
            let _ = client.step().await;
        }
        if let Err(error) = client.connection.connect().await {
            // An invalid certificate or a rejected token may be the fault of one gateway.
            self.permanent_failures += usize::from(error.is_permanent());
            return match self.permanent_failures < client.connection.gateways.count() {
                true => Err(Failure::Disconnected(error)),
                false => Err(Failure::Permanent(error)),
            };
        }
        if client.connection.authenticator.has_expired() {
            // The gateway has probably closed the connection. A ping finds out, and leaves no command in doubt.
            let id = client.new_id();
            client
                .exchange(Call::new(id, Request::Ping.write(id), Kind::Query))
                .await?;
        }
        client.exchange(call).await
    }
}

impl Client {
    /// Retries a request until it gets a final response or its deadline passes. Returns the reply's data.
    pub(super) async fn send(
        &mut self,
        id: u64,
        text: String,
        kind: Kind,
    ) -> Result<String, Error> {
        let deadline = self.deadline;
        let driver = InlineDriver {
            client: self,
            permanent_failures: 0,
        };
        engine::send(driver, Call::new(id, text, kind), deadline).await
    }

    /// Sends a call on the open connection, and reads no further than its response.
    async fn exchange(&mut self, call: Arc<Call>) -> Result<String, Failure> {
        let (attempt, mut response) = Attempt::new(call);
        self.connection.enqueue(attempt);
        let outcome = timeout(RESPONSE_TIMEOUT, async {
            loop {
                self.step().await?;
                if let Ok(outcome) = response.try_recv() {
                    return outcome;
                }
            }
        })
        .await;
        outcome.unwrap_or_else(|_| {
            self.connection.disconnect();
            self.discard_updates();
            Err(SocketError::TimedOut.into())
        })
    }

    /// Reads at most one message. Returns at `until` at the latest. A lost connection is no error, since the
    /// subscriptions resume.
    pub(super) async fn listen(&mut self, until: Option<Instant>) -> Result<(), Error> {
        match until {
            // The next attempt to resume connects, and tries all gateways.
            Some(until) if !self.connection.is_open() => sleep_until(until).await,
            Some(until) => drop(timeout_at(until, self.step()).await),
            None => {
                self.connection.connect().await?;
                let _ = self.step().await;
            }
        }
        Ok(())
    }

    async fn step(&mut self) -> Result<(), SocketError> {
        let on_message = |text: &str, incoming: &Incoming<'_>| match *incoming {
            Incoming::Told { .. } => self.topics.handle_message(text, incoming),
            Incoming::Other => {
                self.units.handle_message(text);
            }
            // A stale feed is reported as a late rejection of the subscribe request.
            Incoming::Refused { id, .. } => {
                self.topics.interrupt(id);
                self.units.interrupt(id);
            }
            Incoming::Reply { .. } | Incoming::Goodbye { .. } => {}
        };
        let handled = self.connection.step(on_message).await;
        handled.inspect_err(|_| self.discard_updates())
    }

    fn discard_updates(&mut self) {
        self.topics.discard_updates();
        self.units.discard_updates();
    }
}
