//! A user's WebSocket session. When a gateway fails, it reconnects and retries with the same idempotency key.
//!
//! A request that was shed, and never had an unknown outcome, is retried under a new key. The same key would return the reply of a
//! write that was rejected and executed all the same, and so hide it from the consistency check.

use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::Deserialize;
use serde::de::DeserializeOwned;
use spacegrid_client::{Code, Gateways, Incoming, Request, Socket, SocketError};
use tokio_tungstenite::tungstenite::Utf8Bytes;
use uuid::Uuid;

use crate::failure::Failure;
use crate::harness::endpoint::{Connection, Endpoint};
use crate::harness::identity;
use crate::harness::pace::Pace;
use crate::harness::recorder::{Kind, Recorder};
use crate::tls;

/// A request that is not answered in this time is sent again over another connection.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(12);
/// A request that has no answer this long after it was first sent has failed, and its outcome is unknown.
const REQUEST_DEADLINE: Duration = Duration::from_secs(30);
/// The initial reconnect backoff. It doubles up to [`RETRY_PAUSE_MAX`].
const RETRY_PAUSE_MIN: Duration = Duration::from_millis(20);
const RETRY_PAUSE_MAX: Duration = Duration::from_millis(500);
/// The longest retry delay that an overloaded gateway requests. Longer ones, as for a quota, are cut to it.
pub(crate) const RETRY_AFTER_MAX: Duration = Duration::from_secs(20);
/// For connections with a token. It equals the time that a gateway waits for a request's headers.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(crate) struct GatewayAddresses {
    gateways: Gateways,
    endpoints: Vec<Endpoint>,
}

impl GatewayAddresses {
    /// From addresses such as `http://127.0.0.1:7700`.
    pub(crate) fn new(urls: &[String]) -> Result<Self, Failure> {
        let endpoints = urls.iter().map(|url| Endpoint::parse(url));
        Ok(Self {
            gateways: client_gateways(urls)?,
            endpoints: endpoints.collect::<Result<_, _>>()?,
        })
    }

    pub(crate) fn endpoint(&self, number: usize) -> &Endpoint {
        &self.endpoints[number % self.endpoints.len()]
    }

    /// Connects as `user` to a gateway, chosen round-robin by `number`.
    pub(crate) async fn open(&self, number: usize, user: Uuid) -> Result<Socket, SocketError> {
        // A handshake's state is large, and would be part of every request's future.
        Box::pin(self.open_with(number, user, identity::user_token(user), "")).await
    }

    pub(crate) async fn open_as_manager(
        &self,
        number: usize,
        user: Uuid,
    ) -> Result<Socket, SocketError> {
        Box::pin(self.open_with(number, user, identity::manager_token(user), "manager")).await
    }

    pub(crate) async fn open_with(
        &self,
        number: usize,
        user: Uuid,
        token: Option<String>,
        claimed_roles: &str,
    ) -> Result<Socket, SocketError> {
        let Some(token) = token else {
            return Socket::open_at(&self.gateways, number, user, claimed_roles).await;
        };
        let endpoint = self.endpoint(number);
        let authority = endpoint.authority.as_str();
        let opening = async move {
            match endpoint.connect_as(user).await? {
                Connection::Plain(stream) => Socket::open_over(stream, authority, token).await,
                Connection::Tls(stream) => Socket::open_over(stream, authority, token).await,
            }
        };
        let opened = tokio::time::timeout(CONNECT_TIMEOUT, opening).await;
        let opened = opened.unwrap_or(Err(SocketError::TimedOut));
        opened.map_err(|error| SocketError::Unreachable(Box::new(error)))
    }
}

/// The gateways for the client crate, with the command line's TLS options.
pub(crate) fn client_gateways(urls: &[String]) -> Result<Gateways, Failure> {
    let gateways = Gateways::new(urls).map_err(|error| Failure::Usage(error.to_string()))?;
    Ok(match tls::any_https(urls) {
        true => gateways.with_tls_config(tls::config()?),
        false => gateways,
    })
}

#[derive(Debug)]
pub(crate) enum Outcome<T> {
    Reply(T),
    Rejected,
    /// The request may or may not have been executed.
    Unknown,
}

enum AttemptOutcome<T> {
    Reply(T),
    Rejected {
        code: Code,
        retry_after: Option<Duration>,
        may_be_applied: bool,
    },
    /// The gateway is closing the connection; retry on another one.
    Goodbye {
        retry_after: Duration,
    },
    /// A malformed response.
    Malformed,
}

/// Classifies a code that the client library does not know. The usual rejections of sales with lots are counted as those of
/// single auctions; any other code is an error, which is also counted by its name.
fn other_rejection(message: &str, recorder: &Recorder) -> Code {
    #[derive(Deserialize)]
    struct Rejection<'a> {
        code: &'a str,
    }
    match serde_json::from_str::<Rejection<'_>>(message).map_or("", |rejection| rejection.code) {
        "below_ask" => Code::BidTooLow,
        "leading_already" => Code::OwnBidLeads,
        name => {
            recorder.other_error(name);
            Code::Other
        }
    }
}

/// Whether a request may have been applied in spite of this error message.
pub(crate) fn may_be_applied(code: Code, message: &str) -> bool {
    let has_outcome = |error: serde_json::Value| error["detail"]["outcome"].is_string();
    match code {
        Code::Unavailable | Code::IdempotencyConflict => {
            serde_json::from_str(message).is_ok_and(has_outcome)
        }
        code => code == Code::Internal,
    }
}

/// A connection that reconnects automatically.
#[derive(Debug)]
pub(crate) struct Session {
    target: Arc<GatewayAddresses>,
    recorder: Arc<Recorder>,
    number: usize,
    gateway: usize,
    user: Uuid,
    socket: Option<Socket>,
    next_id: u64,
    had_error: bool,
}

impl Session {
    pub(crate) fn new(
        target: Arc<GatewayAddresses>,
        recorder: Arc<Recorder>,
        number: usize,
        user: Uuid,
    ) -> Self {
        Self {
            target,
            recorder,
            number,
            gateway: number,
            user,
            socket: None,
            next_id: 1,
            had_error: false,
        }
    }

    /// Records all further requests in `recorder`.
    pub(crate) fn with_recorder(mut self, recorder: Arc<Recorder>) -> Self {
        self.recorder = recorder;
        self
    }

    pub(crate) fn user(&self) -> Uuid {
        self.user
    }

    pub(crate) fn number(&self) -> usize {
        self.number
    }

    /// Whether an attempt has ended in an error, such as `overloaded`, since the last call.
    pub(crate) fn take_had_error(&mut self) -> bool {
        std::mem::take(&mut self.had_error)
    }

    /// Serialises a request under a new ID, which is also its idempotency key.
    fn encode(&mut self, request: &Request<'_>) -> (u64, Utf8Bytes) {
        let id = self.next_id;
        self.next_id += 1;
        (id, request.write(id).into())
    }

    /// Opens the first connection, skipping gateways that are unreachable.
    pub(crate) async fn open(&mut self) -> Result<(), SocketError> {
        let mut others_left = self.target.gateways.count().saturating_sub(1);
        loop {
            match self.connect().await {
                Ok(socket) => {
                    self.socket = Some(socket);
                    return Ok(());
                }
                Err(error) if others_left == 0 => return Err(error),
                Err(_) => {
                    others_left -= 1;
                    self.gateway += 1;
                }
            }
        }
    }

    /// Reconnects as another user. If that fails, the next request reconnects.
    pub(crate) async fn change_user(&mut self, user: Uuid, token: Option<String>) {
        self.user = user;
        self.socket = None;
        let opening = Box::pin(self.target.open_with(self.gateway, user, token, ""));
        self.socket = opening.await.ok();
    }

    /// Waits until the next request is due. Meanwhile it reads the socket as real clients do, and reconnects after a `goodbye` or a
    /// disconnect, so that the request does not have to.
    pub(crate) async fn next_due(&mut self, pace: &mut Pace) -> Option<Instant> {
        let mut turn = pin!(pace.next());
        while let Some(socket) = &mut self.socket {
            let pause = tokio::select! {
                biased;
                turn = &mut turn => return turn,
                received = socket.receive() => match received.as_ref().map(|text| spacegrid_client::read(text)) {
                    Ok(Incoming::Goodbye { retry_after }) => self.on_goodbye(retry_after),
                    Ok(_) => continue,
                    Err(error) => self.on_disconnect(error, RETRY_PAUSE_MIN),
                },
            };
            tokio::time::sleep(pause).await;
            self.socket = self.connect().await.ok();
        }
        turn.await
    }

    /// Switches to the next gateway after a `goodbye`; returns the delay before reconnecting.
    fn on_goodbye(&mut self, retry_after: Duration) -> Duration {
        self.recorder.goodbye();
        self.socket = None;
        self.gateway += 1;
        retry_after.min(RETRY_AFTER_MAX)
    }

    /// Like [`Self::on_goodbye`], for a connection that broke or could not be opened.
    fn on_disconnect(&mut self, error: &SocketError, pause: Duration) -> Duration {
        tracing::debug!(%error, connection = self.number, "a connection was lost");
        match error {
            SocketError::Unreachable(_) => self.recorder.unreachable(),
            _ => self.recorder.disconnected(),
        }
        self.socket = None;
        self.gateway += 1;
        pause
    }

    async fn connect(&self) -> Result<Socket, SocketError> {
        self.target.open(self.gateway, self.user).await
    }

    /// Sends a request with retries, and records the outcome. Latency is measured from `due`, its scheduled time.
    pub(crate) async fn request<T: DeserializeOwned>(
        &mut self,
        kind: Kind,
        request: Request<'_>,
        due: Instant,
    ) -> Outcome<T> {
        let (mut id, mut text) = self.encode(&request);
        let mut is_in_doubt = false;
        let mut pause = RETRY_PAUSE_MIN;
        let began = Instant::now();
        self.recorder.sent(self.number, due, began);
        loop {
            let attempt = self.attempt::<T>(&text, id).await;
            is_in_doubt |= match &attempt {
                Ok(AttemptOutcome::Rejected { may_be_applied, .. }) => *may_be_applied,
                Err(SocketError::Unreachable(_)) => false,
                _ => true,
            };
            let wait = match attempt {
                Ok(AttemptOutcome::Rejected {
                    code, retry_after, ..
                }) if code.is_error() => {
                    self.recorder.error(code);
                    self.had_error = true;
                    if !code.is_retryable() {
                        self.recorder.failed();
                        break;
                    }
                    if code.is_overload() && !is_in_doubt {
                        (id, text) = self.encode(&request);
                    }
                    retry_after.unwrap_or(pause).min(RETRY_AFTER_MAX)
                }
                Ok(AttemptOutcome::Goodbye { retry_after }) => self.on_goodbye(retry_after),
                Ok(AttemptOutcome::Rejected { code, .. }) => {
                    self.recorder.rejected(kind, self.number, due, code);
                    return Outcome::Rejected;
                }
                Ok(AttemptOutcome::Reply(reply)) => {
                    self.recorder.succeeded(kind, self.number, due);
                    return Outcome::Reply(reply);
                }
                Ok(AttemptOutcome::Malformed) => pause,
                Err(error) => self.on_disconnect(&error, pause),
            };
            if began.elapsed() + wait > REQUEST_DEADLINE {
                self.recorder.gave_up();
                break;
            }
            self.recorder.retried();
            tokio::time::sleep(wait).await;
            pause = (pause * 2).min(RETRY_PAUSE_MAX);
        }
        match is_in_doubt {
            true => Outcome::Unknown,
            false => Outcome::Rejected,
        }
    }

    async fn attempt<T: DeserializeOwned>(
        &mut self,
        text: &Utf8Bytes,
        id: u64,
    ) -> Result<AttemptOutcome<T>, SocketError> {
        if self.socket.is_none() {
            self.socket = Some(self.connect().await?);
        }
        let Some(socket) = &mut self.socket else {
            return Err(SocketError::Closed);
        };
        let recorder = &self.recorder;
        let exchange = async {
            socket.send(text.clone()).await?;
            loop {
                let message = socket.receive().await?;
                match spacegrid_client::read(message.as_str()) {
                    Incoming::Reply { id: answered, data } if answered == id => {
                        // A malformed reply leaves the outcome unknown.
                        return Ok(match serde_json::from_str(data) {
                            Ok(reply) => AttemptOutcome::Reply(reply),
                            Err(_) => AttemptOutcome::Malformed,
                        });
                    }
                    Incoming::Refused {
                        id: answered,
                        code,
                        retry_after,
                        ..
                    } if answered == id => {
                        let code = match code {
                            Code::Other => other_rejection(&message, recorder),
                            code => code,
                        };
                        return Ok(AttemptOutcome::Rejected {
                            code,
                            retry_after,
                            may_be_applied: may_be_applied(code, &message),
                        });
                    }
                    Incoming::Goodbye { retry_after } => {
                        return Ok(AttemptOutcome::Goodbye { retry_after });
                    }
                    _ => {}
                }
            }
        };
        match tokio::time::timeout(RESPONSE_TIMEOUT, exchange).await {
            Ok(answered) => answered,
            Err(_) => Err(SocketError::TimedOut),
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::{SinkExt, StreamExt};
    use serde_json::{Value, json};
    use tokio::net::{TcpListener, TcpStream};
    use tokio_tungstenite::tungstenite::handshake::server::{ErrorResponse, Request, Response};
    use tokio_tungstenite::tungstenite::http::HeaderValue;
    use tokio_tungstenite::{WebSocketStream, accept_hdr_async};

    use super::*;
    use crate::harness::pace::StopSignal;

    /// A gateway that only listens, and its address.
    async fn gateway() -> (TcpListener, String) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("bound");
        (listener, format!("http://{address}"))
    }

    async fn accept(listener: &TcpListener) -> WebSocketStream<TcpStream> {
        let (stream, _) = listener.accept().await.expect("a client");
        let agree = |_: &Request, mut response: Response| -> Result<Response, ErrorResponse> {
            let protocol = HeaderValue::from_static(spacegrid_client::SUBPROTOCOL);
            response
                .headers_mut()
                .insert("sec-websocket-protocol", protocol);
            Ok(response)
        };
        accept_hdr_async(stream, agree).await.expect("a WebSocket")
    }

    #[tokio::test]
    async fn a_request_keeps_its_key_and_its_doubt_after_an_unknown_outcome() {
        let (listener, address) = gateway().await;
        let target = Arc::new(GatewayAddresses::new(&[address]).expect("an address"));
        let start = Instant::now();
        let recorder = Arc::new(Recorder::new(start, REQUEST_DEADLINE, 1).expect("bounds"));
        let mut session = Session::new(target, recorder, 0, Uuid::nil());
        let serving = async {
            let (mut socket, mut keys) = (accept(&listener).await, Vec::new());
            for code in ["overloaded", "unavailable", "overloaded", "unauthenticated"] {
                let sent = socket.next().await.expect("open").expect("a request");
                let sent: Value = serde_json::from_slice(&sent.into_data()).expect("JSON");
                let mut error = json!({"type": "error", "id": sent["id"], "code": code});
                if code == "unavailable" {
                    error["detail"] = json!({"outcome": "unknown"});
                }
                socket.send(error.to_string().into()).await.expect("sent");
                keys.push(sent["key"].clone());
            }
            (keys, socket)
        };
        let bid = spacegrid_client::Request::Bid {
            auction_id: Uuid::nil(),
            amount: "1.00",
        };
        let (outcome, (keys, _socket)) =
            tokio::join!(session.request::<()>(Kind::Bid, bid, start), serving);
        assert!(matches!(outcome, Outcome::Unknown), "{outcome:?}");
        assert_eq!(keys, ["1", "2", "2", "2"]);
    }

    #[tokio::test]
    async fn an_idle_session_moves_to_another_gateway_after_a_goodbye() {
        let (first, one) = gateway().await;
        let (second, other) = gateway().await;
        let target = Arc::new(GatewayAddresses::new(&[one, other]).expect("addresses"));
        let start = Instant::now();
        let hour = Duration::from_secs(3_600);
        let recorder = Arc::new(Recorder::new(start, hour, 1).expect("bounds"));
        let mut session = Session::new(target, recorder, 0, Uuid::nil());
        let (opened, mut first_socket) = tokio::join!(session.open(), accept(&first));
        opened.expect("connected");

        // The next request is due in an hour.
        let stop = StopSignal::default();
        let mut pace = Pace::open(start + hour, hour, 1.0, 0, 1).until(stop.clone());
        let goodbye = r#"{"type":"goodbye","data":{"reason":"draining","retry_after_ms":1}}"#;
        let gateways = async {
            first_socket
                .send(goodbye.into())
                .await
                .expect("the goodbye is sent");
            // The timeout only keeps a failing test from taking an hour.
            let back = tokio::time::timeout(Duration::from_secs(60), accept(&second)).await;
            stop.end();
            back.expect("the session connects to the other gateway")
        };
        let (turn, _back) = tokio::join!(session.next_due(&mut pace), gateways);
        assert_eq!(turn, None, "the schedule was ended");
    }
}
