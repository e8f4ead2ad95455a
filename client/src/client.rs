//! One user's connection, with automatic reconnection.
//!
//! The calling task reads the socket. While a request waits for its response, incoming updates are queued for
//! [`Client::next_update`], which also reopens interrupted subscriptions.
//!
//! A request is resent with the same idempotency key until its deadline, so it is executed at most once. Each update is
//! delivered to the caller once and in order, even across reconnections.

mod units;

use std::collections::VecDeque;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use tokio::time::{Instant, sleep_until, timeout, timeout_at};
use tokio_tungstenite::tungstenite::Utf8Bytes;
use uuid::Uuid;

pub use self::units::AnyUpdate;
use crate::backoff::Backoff;
use crate::error::Error;
use crate::gateways::Gateways;
use crate::identity::{Authenticator, Identity};
use crate::message::{Incoming, Request, Topic, read};
use crate::socket::{Socket, SocketError};
use crate::subscription::{Subscription, UPDATES_MAX};
use crate::unit_subscriptions::UnitSubscriptions;
use crate::update::{Bid, Event, Hold, Place, Ticket, Update};

/// How long a request is retried, unless the caller sets another deadline.
const DEADLINE_DEFAULT: Duration = Duration::from_secs(30);
/// A request without a response after this time is resent on a new connection.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(12);
/// The client pings the gateway after this long without a message.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// The gateway's limit for one connection.
const SUBSCRIPTIONS_MAX: usize = 256;

/// One user's connection to a grid. It reconnects, retries requests and resumes subscriptions automatically.
///
/// A request is retried with the same idempotency key until its deadline, so it is executed at most once.
#[derive(Debug)]
pub struct Client {
    gateways: Gateways,
    gateway: usize,
    authenticator: Authenticator,
    deadline: Duration,
    socket: Option<Socket>,
    backoff: Backoff,
    reconnect_at: Instant,
    next_id: u64,
    subscriptions: Vec<Subscription>,
    updates: VecDeque<Update>,
    units: UnitSubscriptions,
}

/// The response of [`Client::call_partial`].
#[derive(Clone, Debug, Deserialize)]
pub struct PartialList<T> {
    /// The call's usual response.
    #[serde(flatten)]
    pub list: T,
    /// Whether entries may be missing.
    #[serde(default)]
    pub is_partial: bool,
    /// How many partitions did not answer.
    #[serde(default)]
    pub missing_partitions: u32,
}

#[derive(Deserialize)]
struct Tickets {
    tickets: Vec<Ticket>,
}

#[derive(Deserialize)]
struct EmptyReply {}

impl Client {
    /// Connects as `user` to one of the gateways, chosen at random. They must be in the `trusted` authentication mode.
    /// Connecting and each later request have a deadline of 30 seconds.
    pub async fn connect(gateways: Gateways, user: Uuid) -> Result<Self, Error> {
        Self::connect_within(gateways, user, DEADLINE_DEFAULT).await
    }

    /// Like [`Self::connect`], with a custom deadline for connecting and for each later request.
    pub async fn connect_within(
        gateways: Gateways,
        user: Uuid,
        deadline: Duration,
    ) -> Result<Self, Error> {
        Self::connect_as_within(gateways, Identity::trusted(user), deadline).await
    }

    /// Like [`Self::connect`], with any identity, such as a token.
    pub async fn connect_as(gateways: Gateways, identity: Identity) -> Result<Self, Error> {
        Self::connect_as_within(gateways, identity, DEADLINE_DEFAULT).await
    }

    /// Like [`Self::connect_as`], with a custom deadline for connecting and for each later request.
    pub async fn connect_as_within(
        gateways: Gateways,
        identity: Identity,
        deadline: Duration,
    ) -> Result<Self, Error> {
        // Request IDs are also idempotency keys, which are scoped to the user. A random start keeps the user's other
        // connections from using the same keys.
        let mut first_id = [0; 6];
        getrandom::fill(&mut first_id).map_err(|error| {
            Error::Unreachable(SocketError::Io(std::io::Error::other(error.to_string())))
        })?;
        let first_id = first_id
            .iter()
            .fold(1, |all, byte| all << 8 | u64::from(*byte));
        let mut client = Self {
            gateway: first_id as usize,
            gateways,
            authenticator: Authenticator::new(identity),
            deadline,
            socket: None,
            backoff: Backoff::default(),
            reconnect_at: Instant::now(),
            next_id: first_id,
            subscriptions: Vec::new(),
            updates: VecDeque::new(),
            units: UnitSubscriptions::default(),
        };
        client.ping().await?;
        Ok(client)
    }

    /// Holds the seats with these labels, either all or none. `pass` is required if the event has a waiting room.
    pub async fn hold_seats(
        &mut self,
        event_id: Uuid,
        labels: &[&str],
        pass: Option<&str>,
    ) -> Result<Hold, Error> {
        self.request(Request::HoldSeats {
            event_id,
            labels,
            pass,
        })
        .await
    }

    /// Holds the best available adjacent seats, in one section or, with `None`, in any section.
    pub async fn hold_best(
        &mut self,
        event_id: Uuid,
        section: Option<&str>,
        quantity: u32,
        pass: Option<&str>,
    ) -> Result<Hold, Error> {
        self.request(Request::HoldBest {
            event_id,
            section,
            quantity,
            pass,
        })
        .await
    }

    /// Buys the seats of a hold and returns their tickets.
    pub async fn confirm(
        &mut self,
        event_id: Uuid,
        hold_id: Uuid,
        payment_reference: &str,
    ) -> Result<Vec<Ticket>, Error> {
        let confirm = Request::Confirm {
            event_id,
            hold_id,
            payment_reference,
        };
        Ok(self.request::<Tickets>(confirm).await?.tickets)
    }

    /// Releases the seats of a hold.
    pub async fn release(&mut self, event_id: Uuid, hold_id: Uuid) -> Result<(), Error> {
        let release = Request::Release { event_id, hold_id };
        self.request::<EmptyReply>(release).await.map(drop)
    }

    /// Places a bid. `amount` is a decimal string in the auction's currency, such as `150.00`.
    pub async fn bid(&mut self, auction_id: Uuid, amount: &str) -> Result<Bid, Error> {
        self.request(Request::Bid { auction_id, amount }).await
    }

    /// Makes a generic call, such as `transfer` or `file_request`. The gateway's `asyncapi.json` lists these calls,
    /// with the schemas of `data` and of the response.
    pub async fn call<T: DeserializeOwned>(
        &mut self,
        name: &str,
        data: &impl Serialize,
    ) -> Result<T, Error> {
        let data = serde_json::to_string(data).map_err(|_| Error::Nonsense)?;
        self.request(Request::Call { name, data: &data }).await
    }

    /// Calls a list that spans all partitions, such as `events`, with `partial` set. The gateway responds within three
    /// seconds and leaves out partitions that are down. `data` must serialise to an object, or to null.
    pub async fn call_partial<T: DeserializeOwned>(
        &mut self,
        name: &str,
        data: &impl Serialize,
    ) -> Result<PartialList<T>, Error> {
        let fields =
            serde_json::to_value(data).and_then(serde_json::from_value::<Option<Map<_, _>>>);
        let mut fields = fields.map_err(|_| Error::Nonsense)?.unwrap_or_default();
        fields.insert("partial".to_owned(), true.into());
        self.call(name, &fields).await
    }

    /// Subscribes to a topic, or joins a waiting room. [`Self::next_update`] then returns the current state, followed
    /// by each change. With `updates_per_s`, price and seat updates are merged and sent at most that often.
    pub async fn subscribe(
        &mut self,
        topic: Topic,
        updates_per_s: Option<f64>,
    ) -> Result<(), Error> {
        self.remove_subscription(topic);
        self.check_subscription_limit()?;
        let subscription = Subscription::new(topic, updates_per_s);
        self.subscriptions.push(subscription);
        let opened = self.open(topic).await;
        if opened.is_err() {
            self.remove_subscription(topic);
        }
        opened
    }

    /// Ends a subscription, or leaves a waiting room.
    pub async fn unsubscribe(&mut self, topic: Topic) -> Result<(), Error> {
        self.remove_subscription(topic);
        self.request::<EmptyReply>(Request::Unsubscribe(topic))
            .await
            .map(drop)
    }

    /// Waits for the next update of any [`Topic`]. Without a subscription, no update ever arrives. After a retryable
    /// error or a rejected token the subscriptions remain in place, so call again.
    ///
    /// This method is cancel safe: dropping the future loses no update.
    pub async fn next_update(&mut self) -> Result<Update, Error> {
        loop {
            if let Some(update) = self.take_update() {
                return Ok(update);
            }
            match self.closed_topic() {
                Some(topic) => self.open(topic).await?,
                None => self.listen().await?,
            }
        }
    }

    /// Takes the next update from the queue, and advances its subscription's cursor.
    fn take_update(&mut self) -> Option<Update> {
        let update = self.updates.pop_front()?;
        if update.event.ends_waiting() {
            self.remove_subscription(update.topic);
        } else if let Some(subscription) = self.subscription(update.topic) {
            subscription.mark_delivered(&update);
        }
        Some(update)
    }

    fn closed_topic(&self) -> Option<Topic> {
        let closed = self.subscriptions.iter().find(|topic| !topic.is_open);
        closed.map(|subscription| subscription.topic)
    }

    fn check_subscription_limit(&self) -> Result<(), Error> {
        if self.subscriptions.len() + self.units.count() >= SUBSCRIPTIONS_MAX {
            return Err(Error::TooManySubscriptions {
                max: SUBSCRIPTIONS_MAX,
            });
        }
        Ok(())
    }

    /// Whether a subscription survives this error of its request. Without a socket, the gateway has rejected the
    /// connection, not the subscription.
    fn keeps_subscription(&self, error: &Error) -> bool {
        error.is_retryable() || self.socket.is_none()
    }

    fn subscription(&mut self, topic: Topic) -> Option<&mut Subscription> {
        let mut all = self.subscriptions.iter_mut();
        all.find(|subscription| subscription.topic == topic)
    }

    fn remove_subscription(&mut self, topic: Topic) {
        self.subscriptions.retain(|other| other.topic != topic);
        self.updates.retain(|update| update.topic != topic);
    }

    fn new_id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id
    }

    async fn request<T: DeserializeOwned>(&mut self, request: Request<'_>) -> Result<T, Error> {
        let id = self.new_id();
        let is_mutation = request.is_mutation();
        let reply = self
            .send_with_retries(id, request.write(id), is_mutation)
            .await?;
        serde_json::from_str(&reply).map_err(|_| Error::Nonsense)
    }

    async fn ping(&mut self) -> Result<(), Error> {
        let pong: Value = self.request(Request::Ping).await?;
        self.authenticator.on_pong(&pong);
        Ok(())
    }

    async fn open(&mut self, topic: Topic) -> Result<(), Error> {
        loop {
            let id = self.new_id();
            let Some(subscription) = self.subscription(topic) else {
                return Ok(());
            };
            let text = subscription.subscribe_request(id);
            let reply = match self.send_with_retries(id, text, false).await {
                Ok(reply) => reply,
                Err(error) if self.keeps_subscription(&error) => return Err(error),
                Err(error) => {
                    // The gateway may have rejected the cursor. Try again without it, to get a snapshot.
                    let subscription = self.subscription(topic);
                    if subscription.is_some_and(Subscription::clear_cursor) {
                        continue;
                    }
                    self.remove_subscription(topic);
                    return Err(error);
                }
            };
            if let Topic::Queue(_) = topic {
                let place: Place = serde_json::from_str(&reply).map_err(|_| Error::Nonsense)?;
                if let Some(subscription) = self.subscription(topic) {
                    subscription.on_response(Some(id), None);
                }
                self.updates.push_back(Update {
                    topic,
                    event: Event::from_place(place),
                    cursor: None,
                });
            }
            return Ok(());
        }
    }

    /// Retries a request until it gets a final response or its deadline passes. Returns the reply's data.
    async fn send_with_retries(
        &mut self,
        id: u64,
        text: String,
        is_mutation: bool,
    ) -> Result<String, Error> {
        let text = Utf8Bytes::from(text);
        let until = Instant::now() + self.deadline;
        let mut is_in_doubt = false;
        let mut last_error = Error::Unreachable(SocketError::TimedOut);
        let mut failed_gateways = 0;
        while Instant::now() < until && failed_gateways < self.gateways.count() {
            let attempt = self.attempt(id, &text, &mut is_in_doubt);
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
                Ok(Err(error)) if !error.is_retryable() => return Err(error),
                Ok(Err(error)) => {
                    if let Error::Refused {
                        code, retry_after, ..
                    } = &error
                    {
                        is_in_doubt &= !code.is_overload();
                        let pause = retry_after.unwrap_or_else(|| self.backoff.next_delay());
                        sleep_until(until.min(Instant::now() + pause)).await;
                    }
                    last_error = error;
                }
                Err(_) => break,
            }
        }
        if is_in_doubt && is_mutation {
            return Err(Error::OutcomeUnknown);
        }
        Err(last_error)
    }

    async fn attempt(
        &mut self,
        id: u64,
        text: &Utf8Bytes,
        is_in_doubt: &mut bool,
    ) -> Result<String, Error> {
        self.ensure_connected().await?;
        if self.authenticator.has_expired() {
            // The gateway has probably closed the connection. A ping finds out, and leaves no command in doubt.
            let id = self.new_id();
            let pong = self.send_once(id, &Request::Ping.write(id).into()).await?;
            let pong = serde_json::from_str(&pong).unwrap_or_default();
            self.authenticator.on_pong(&pong);
        }
        *is_in_doubt = true;
        self.send_once(id, text).await
    }

    /// Sends a request on the current connection, and disconnects if no response arrives.
    async fn send_once(&mut self, id: u64, text: &Utf8Bytes) -> Result<String, Error> {
        let answer = timeout(RESPONSE_TIMEOUT, self.exchange(id, text)).await;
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
    ) -> Result<Result<String, Error>, SocketError> {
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
                    return Ok(Err(Error::Refused {
                        code,
                        message: text.message(),
                        detail: text.detail(),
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

    /// Waits for the next message, and meanwhile renews the token when it is due.
    async fn receive(&mut self) -> Result<Utf8Bytes, SocketError> {
        loop {
            let socket = self.socket.as_mut().ok_or(SocketError::Closed)?;
            let token = tokio::select! {
                biased;
                token = self.authenticator.next_token() => token,
                message = socket.receive() => return message,
            };
            self.next_id += 1;
            let request = self.authenticator.renewal_request(self.next_id, &token);
            socket.send(request.into()).await?;
        }
    }

    /// Reads one message, or pings the gateway if the connection stays silent.
    async fn listen(&mut self) -> Result<(), Error> {
        self.ensure_connected().await?;
        match timeout(SILENCE_MAX, self.receive()).await {
            Ok(Ok(message)) => {
                self.handle_message(&message, &read(&message));
            }
            Ok(Err(error)) => {
                tracing::debug!(%error, "a connection was lost");
                self.disconnect(None);
            }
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
        let opened = Socket::connect(authority, self.gateways.tls(self.gateway), credentials).await;
        opened.map_err(Error::from_handshake)
    }

    /// Drops the connection. The next attempt uses the next gateway, after `retry_after` or a backoff delay.
    fn disconnect(&mut self, retry_after: Option<Duration>) {
        self.socket = None;
        self.gateway = self.gateway.wrapping_add(1);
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
