//! Drives the connection in the caller's task, and passes its messages to the subscriptions.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::Client;
use crate::engine::{self, Attempt, Call, Driver, Failure, Kind};
use crate::error::Error;
use crate::message::{Incoming, Request};
use crate::socket::SocketError;

/// A request without a response after this time is resent on a new connection.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(12);

/// An unanswered request that reopens a subscription. It outlives a cancelled call, so that the next can wait for the same
/// response. Any other use of the connection drops it, since that may read past the response.
#[derive(Debug)]
pub(super) struct Resuming {
    id: u64,
    until: Instant,
    response: Response,
}

type Response = oneshot::Receiver<Result<String, Failure>>;

/// Makes the attempts of one request.
struct InlineDriver<'a> {
    client: &'a mut Client,
    permanent_failures: usize,
}

impl Driver for InlineDriver<'_> {
    async fn attempt(&mut self, call: Arc<Call>) -> Result<String, Failure> {
        let client = &mut *self.client;
        client.resuming.take_if(|resuming| resuming.id != call.id);
        if let Some(Resuming { until, .. }) = client.resuming {
            return client.receive(None, until).await;
        }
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
    /// The ID of a subscription's latest request if that is still awaited, otherwise a new one.
    pub(super) fn subscribe_id(&mut self, latest: Option<u64>) -> u64 {
        match &self.resuming {
            Some(resuming) if latest == Some(resuming.id) => resuming.id,
            _ => self.new_id(),
        }
    }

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
        let (id, is_resume) = (call.id, matches!(call.kind, Kind::Resume));
        let (attempt, response) = Attempt::new(call);
        self.connection.enqueue(attempt);
        let until = Instant::now() + RESPONSE_TIMEOUT;
        let own = if is_resume {
            self.resuming = Some(Resuming {
                id,
                until,
                response,
            });
            None
        } else {
            Some(response)
        };
        self.receive(own, until).await
    }

    /// Waits for the response in `own`, or else for the one in `self.resuming`.
    async fn receive(
        &mut self,
        mut own: Option<Response>,
        until: Instant,
    ) -> Result<String, Failure> {
        let outcome = timeout_at(until, async {
            loop {
                self.step().await?;
                let stored = self.resuming.as_mut().map(|one| &mut one.response);
                if let Some(Ok(outcome)) = own.as_mut().or(stored).map(Response::try_recv) {
                    return outcome;
                }
            }
        })
        .await;
        self.resuming = None;
        outcome.unwrap_or_else(|_| {
            self.connection.disconnect();
            self.discard_updates();
            Err(SocketError::TimedOut.into())
        })
    }

    /// Reads at most one message. Returns at `until` at the latest. A lost connection is no error, since the
    /// subscriptions resume.
    pub(super) async fn listen(&mut self, until: Option<Instant>) -> Result<(), Error> {
        self.resuming = None;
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

#[cfg(test)]
mod tests {
    use futures_util::{FutureExt, SinkExt, StreamExt};
    use serde_json::{Value, json};
    use tokio::net::TcpListener;
    use tokio_tungstenite::tungstenite::handshake::server;
    use uuid::Uuid;

    use super::*;
    use crate::gateways::Gateways;
    use crate::message::Topic;

    struct Subprotocol;

    impl server::Callback for Subprotocol {
        fn on_request(
            self,
            _: &server::Request,
            mut response: server::Response,
        ) -> Result<server::Response, server::ErrorResponse> {
            let name = crate::socket::SUBPROTOCOL.parse().unwrap();
            response
                .headers_mut()
                .insert("sec-websocket-protocol", name);
            Ok(response)
        }
    }

    async fn gateway(listener: TcpListener) {
        let (stream, _) = listener.accept().await.unwrap();
        let mut socket = tokio_tungstenite::accept_hdr_async(stream, Subprotocol)
            .await
            .unwrap();
        while let Some(Ok(message)) = socket.next().await {
            let request: Value = serde_json::from_slice(&message.into_data()).unwrap();
            let kind = if request["type"] == "subscribe" {
                "resumed"
            } else {
                "reply"
            };
            let reply = json!({"type": kind, "id": request["id"], "auction_id": Uuid::nil()});
            socket.send(reply.to_string().into()).await.unwrap();
        }
    }

    #[tokio::test]
    async fn a_topic_resumes_although_every_call_is_cancelled() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let gateways = Gateways::new([format!("ws://{}", listener.local_addr().unwrap())]).unwrap();
        let user = async {
            let mut client = Client::connect(gateways, Uuid::nil()).await.unwrap();
            client
                .subscribe(Topic::Auction(Uuid::nil()), None)
                .await
                .unwrap();
            client.discard_updates();
            let resume_id = client.next_id + 1;
            while !client.is_live() {
                drop(client.next_update().now_or_never());
                assert_eq!(client.next_id, resume_id);
                tokio::task::yield_now().await;
            }
        };
        tokio::join!(gateway(listener), user);
    }
}
