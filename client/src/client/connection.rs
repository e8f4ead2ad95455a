//! The client's socket: attempts and retries, incoming messages, and failover to the next gateway.

use std::time::Duration;

use serde_json::Value;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};
use tokio_tungstenite::tungstenite::Utf8Bytes;

use super::{Client, Purpose};
use crate::code::Code;
use crate::doubt::Doubt;
use crate::error::Error;
use crate::failover::{PING_AFTER_S, PONG_TIMEOUT_S, should_leave};
use crate::message::{Incoming, Request, read};
use crate::socket::{Socket, SocketError};
use crate::subscription::UPDATES_MAX;
use crate::update::Update;

/// A request without a response after this time is resent on a new connection.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(12);
/// The client pings the gateway after this long without a message.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// No other request has this ID.
const HEARTBEAT_ID: u64 = 0;

impl Client {
    /// Retries a request until it gets a final response or its deadline passes. Returns the reply's data.
    pub(super) async fn send_with_retries(
        &mut self,
        id: u64,
        text: String,
        purpose: Purpose,
    ) -> Result<String, Error> {
        let text = Utf8Bytes::from(text);
        let until = Instant::now() + self.deadline;
        let mut doubt = Doubt::default();
        let mut last_error = Error::Unreachable(SocketError::TimedOut);
        let mut failed_gateways = 0;
        while Instant::now() < until && failed_gateways < self.gateways.count() {
            let attempt = self.attempt(id, &text, &mut doubt);
            match timeout_at(until, attempt).await {
                Ok(Ok(reply)) => {
                    self.backoff.reset();
                    return Ok(reply);
                }
                // An invalid certificate or a rejected token may be the fault of one gateway.
                Ok(Err(error)) if self.socket.is_none() && error.is_permanent() => {
                    failed_gateways += 1;
                    last_error = error;
                }
                Ok(Err(error)) if !error.is_retryable() || purpose.is_postponed_by(&error) => {
                    last_error = error;
                    break;
                }
                Ok(Err(error)) => {
                    if let Error::Refused { .. } = error {
                        sleep_until(until.min(Instant::now() + self.pause_after(&error))).await;
                    }
                    last_error = error;
                }
                Err(_) => break,
            }
        }
        match purpose {
            Purpose::Command => Err(doubt.resolve(last_error)),
            Purpose::Query | Purpose::Resume => Err(last_error),
        }
    }

    pub(super) fn pause_after(&mut self, error: &Error) -> Duration {
        match error {
            Error::Refused {
                retry_after: Some(pause),
                ..
            } => *pause,
            _ => self.backoff.next_delay(),
        }
    }

    async fn attempt(
        &mut self,
        id: u64,
        text: &Utf8Bytes,
        doubt: &mut Doubt,
    ) -> Result<String, Error> {
        self.ensure_connected().await?;
        if self.authenticator.has_expired() {
            // The gateway has probably closed the connection. A ping finds out, and leaves no command in doubt.
            self.ping_once().await?;
        }
        let answer = self.send_once(id, text, doubt).await;
        if matches!(&answer, Err(Error::Refused { code, .. }) if *code == Code::Unavailable)
            && let Ok(pong) = self.ping_once().await
            && should_leave(
                &pong,
                self.gateways.count() > 1,
                self.connected_at.elapsed(),
            )
        {
            self.disconnect(None);
        }
        answer
    }

    async fn ping_once(&mut self) -> Result<Value, Error> {
        let id = self.new_id();
        let ping = Request::Ping.write(id).into();
        let pong = self.send_once(id, &ping, &mut Doubt::default()).await?;
        let pong = serde_json::from_str(&pong).unwrap_or_default();
        self.authenticator.on_pong(&pong);
        Ok(pong)
    }

    /// Sends a request on the current connection, and disconnects if no response arrives.
    async fn send_once(
        &mut self,
        id: u64,
        text: &Utf8Bytes,
        doubt: &mut Doubt,
    ) -> Result<String, Error> {
        let answer = timeout(RESPONSE_TIMEOUT, self.exchange(id, text, doubt)).await;
        let cause = match answer {
            Ok(Ok(answer)) => return answer,
            Ok(Err(error)) => error,
            Err(_) => SocketError::TimedOut,
        };
        // After a `goodbye` message the client has already disconnected.
        if self.socket.is_some() {
            self.disconnect(None);
        }
        Err(Error::Unreachable(cause))
    }

    /// Sends a request and reads messages until its response arrives.
    async fn exchange(
        &mut self,
        id: u64,
        text: &Utf8Bytes,
        doubt: &mut Doubt,
    ) -> Result<Result<String, Error>, SocketError> {
        // The doubt stays raised if this future fails or is dropped.
        let earlier = *doubt;
        doubt.raise();
        if let Some(socket) = &mut self.socket {
            socket.send(text.clone()).await?;
        }
        loop {
            let message = self.receive().await?;
            match read(&message) {
                Incoming::Reply {
                    id: request_id,
                    data,
                } if request_id == id => return Ok(Ok(data.to_owned())),
                Incoming::Refused {
                    id: request_id,
                    code,
                    retry_after,
                    text,
                } if request_id == id => {
                    let detail = text.detail();
                    *doubt = earlier;
                    doubt.observe(text.code, &detail);
                    return Ok(Err(Error::Refused {
                        code,
                        message: text.message(),
                        detail,
                        retry_after,
                    }));
                }
                incoming => {
                    if self.handle_message(&message, &incoming) == Some(id) {
                        return Ok(Ok(String::new()));
                    }
                }
            }
        }
    }

    /// Waits for the next message. Meanwhile it renews the token when that is due, and gives up a silent gateway if there
    /// is another.
    async fn receive(&mut self) -> Result<Utf8Bytes, SocketError> {
        loop {
            let socket = self.socket.as_mut().ok_or(SocketError::Closed)?;
            let silence_s = if self.awaits_heartbeat {
                PONG_TIMEOUT_S
            } else {
                PING_AFTER_S
            };
            let silence_end = self.silent_since + Duration::from_secs(silence_s.into());
            let request = tokio::select! {
                biased;
                token = self.authenticator.next_token() => {
                    self.next_id += 1;
                    self.authenticator.renewal_request(self.next_id, &token)
                }
                message = socket.receive() => {
                    (self.silent_since, self.awaits_heartbeat) = (Instant::now(), false);
                    return message;
                }
                () = sleep_until(silence_end), if self.gateways.count() > 1 => {
                    if self.awaits_heartbeat {
                        return Err(SocketError::TimedOut);
                    }
                    (self.silent_since, self.awaits_heartbeat) = (Instant::now(), true);
                    Request::Ping.write(HEARTBEAT_ID)
                }
            };
            socket.send(request.into()).await?;
        }
    }

    /// Reads one message, or pings the gateway if the connection stays silent. Returns at `until` at the latest.
    pub(super) async fn listen(&mut self, until: Option<Instant>) -> Result<(), Error> {
        if let (None, Some(until)) = (&self.socket, until) {
            // The next attempt to resume connects, and tries all gateways.
            sleep_until(until).await;
            return Ok(());
        }
        self.ensure_connected().await?;
        let end = until.unwrap_or_else(|| Instant::now() + SILENCE_MAX);
        match timeout_at(end, self.receive()).await {
            Ok(Ok(message)) => {
                self.handle_message(&message, &read(&message));
            }
            Ok(Err(error)) => {
                tracing::debug!(%error, "a connection was lost");
                self.disconnect(None);
            }
            Err(_) if until.is_some() => {}
            Err(_) => self.ping().await?,
        }
        Ok(())
    }

    /// Queues an update, or handles a `goodbye` or the response to a token renewal. Returns the ID of the subscribe
    /// request that the message answers, if any.
    fn handle_message(&mut self, message: &str, incoming: &Incoming<'_>) -> Option<u64> {
        let (id, topic, cursor, epoch) = match incoming {
            Incoming::Told {
                id,
                topic,
                cursor,
                epoch,
            } => (*id, *topic, *cursor, *epoch),
            Incoming::Goodbye { retry_after } => {
                self.authenticator.on_goodbye(message);
                self.disconnect(Some(*retry_after));
                return None;
            }
            Incoming::Reply { id, .. } => {
                self.authenticator.on_response(*id, Ok(()));
                return None;
            }
            Incoming::Refused { id, code, .. } => {
                self.authenticator.on_response(*id, Err(*code));
                self.interrupt(*id);
                return None;
            }
            Incoming::Other => return self.units.handle_message(message),
        };
        if !self.subscription(topic)?.on_response(id, epoch) {
            return None;
        }
        // Unknown event types are ignored, for compatibility with newer gateways.
        if let Ok(event) = serde_json::from_str(message) {
            if self.updates.len() >= UPDATES_MAX {
                self.discard_updates();
                return id;
            }
            self.updates.push_back(Update {
                topic,
                event,
                cursor: cursor.map(str::to_owned),
            });
        }
        id
    }

    /// Marks the subscription of this request for reopening, because its feed is stale. The gateway then resends its
    /// queued updates.
    fn interrupt(&mut self, request_id: u64) {
        self.units.interrupt(request_id);
        let mut all = self.subscriptions.iter_mut();
        if let Some(one) = all.find(|one| one.request_id == Some(request_id)) {
            one.is_open = false;
            self.updates.retain(|update| update.topic != one.topic);
        }
    }

    /// Connects if there is no connection, after any pending backoff.
    async fn ensure_connected(&mut self) -> Result<(), Error> {
        if self.socket.is_some() {
            return Ok(());
        }
        sleep_until(self.reconnect_at).await;
        // Boxed, to keep the futures of all requests small.
        match Box::pin(self.open_socket()).await {
            Ok(socket) => {
                self.socket = Some(socket);
                self.connected_at = Instant::now();
                (self.silent_since, self.awaits_heartbeat) = (self.connected_at, false);
                Ok(())
            }
            Err(error) => {
                self.disconnect(None);
                Err(error)
            }
        }
    }

    async fn open_socket(&mut self) -> Result<Socket, Error> {
        let credentials = self.authenticator.credentials().await?;
        let authority = self.gateways.authority(self.gateway);
        let tls = self.gateways.tls(self.gateway);
        // Advanced first, so that calls which are cancelled again and again do not all wait for the same silent gateway.
        self.gateway = self.gateway.wrapping_add(1);
        let opened = Socket::connect(authority, tls, credentials).await;
        opened.map_err(Error::from_handshake)
    }

    /// Drops the connection. The next attempt uses the next gateway, after `retry_after` or a backoff delay.
    fn disconnect(&mut self, retry_after: Option<Duration>) {
        self.socket = None;
        self.reconnect_at =
            Instant::now() + retry_after.unwrap_or_else(|| self.backoff.next_delay());
        self.discard_updates();
        self.units.discard_updates();
    }

    /// Clears the update queue and marks all subscriptions for reopening, so the gateway resends the cleared updates.
    fn discard_updates(&mut self) {
        self.updates.clear();
        for subscription in &mut self.subscriptions {
            subscription.is_open = false;
        }
    }
}
