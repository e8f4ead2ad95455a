//! One person's connection, which comes back.
//!
//! Flow: whoever calls reads the socket. A request waits for its answer and puts what is told meanwhile by, for
//! [`Client::next_update`]; that opens subscriptions again where they were cut.
//!
//! Invariants: a request is sent again under the same key until its deadline, so it is carried out at most once;
//! an update is given to the caller once, in order, whatever happens to the connection.

use std::collections::VecDeque;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Map;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};
use tokio_tungstenite::tungstenite::Utf8Bytes;
use uuid::Uuid;

use crate::error::Error;
use crate::gateways::Gateways;
use crate::message::{Incoming, Request, Topic, read};
use crate::pause::Pauses;
use crate::socket::{Socket, SocketError};
use crate::subscription::Subscription;
use crate::update::{Bid, Event, Hold, Place, Ticket, Update};

/// How long a request is repeated, unless the caller says otherwise.
const DEADLINE_DEFAULT: Duration = Duration::from_secs(30);
/// A request that is not answered in this time is sent again over another connection.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(12);
/// After so long without news the gateway is asked whether it is still there.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// A gateway allows no more on one connection.
const SUBSCRIPTIONS_MAX: usize = 256;
/// Updates that wait to be taken. Beyond that all are let go, and told again when the next one is asked for. More
/// than a gateway replays at once, so that it goes on.
const UPDATES_MAX: usize = 8_192;

/// See the module's documentation.
#[derive(Debug)]
pub struct Client {
    gateways: Gateways,
    gateway: usize,
    user: Uuid,
    deadline: Duration,
    socket: Option<Socket>,
    pauses: Pauses,
    rests_until: Instant,
    next_id: u64,
    subscriptions: Vec<Subscription>,
    updates: VecDeque<Update>,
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
struct Done {}

impl Client {
    /// Connects as a person to any of the gateways.
    pub async fn connect(gateways: Gateways, user: Uuid) -> Result<Self, Error> {
        Self::connect_within(gateways, user, DEADLINE_DEFAULT).await
    }

    /// The same with another deadline than half a minute, for this and for every request.
    pub async fn connect_within(
        gateways: Gateways,
        user: Uuid,
        deadline: Duration,
    ) -> Result<Self, Error> {
        // Requests' numbers are their keys, which belong to the person: another connection has others.
        let mut first = [0; 6];
        getrandom::fill(&mut first).map_err(|error| {
            Error::Unreachable(SocketError::Io(std::io::Error::other(error.to_string())))
        })?;
        let first = first
            .iter()
            .fold(1, |all, byte| all << 8 | u64::from(*byte));
        let mut client = Self {
            gateway: first as usize,
            gateways,
            user,
            deadline,
            socket: None,
            pauses: Pauses::default(),
            rests_until: Instant::now(),
            next_id: first,
            subscriptions: Vec::new(),
            updates: VecDeque::new(),
        };
        client.ask::<Done>(Request::Ping).await?;
        Ok(client)
    }

    /// Holds seats by their labels: all or none. `pass` is that of the event's waiting room, if it has one.
    pub async fn hold_seats(
        &mut self,
        event_id: Uuid,
        labels: &[&str],
        pass: Option<&str>,
    ) -> Result<Hold, Error> {
        self.ask(Request::HoldSeats {
            event_id,
            labels,
            pass,
        })
        .await
    }

    /// Holds the best seats side by side, in a section or anywhere.
    pub async fn hold_best(
        &mut self,
        event_id: Uuid,
        section: Option<&str>,
        quantity: u32,
        pass: Option<&str>,
    ) -> Result<Hold, Error> {
        self.ask(Request::HoldBest {
            event_id,
            section,
            quantity,
            pass,
        })
        .await
    }

    /// Buys what is held.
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
        Ok(self.ask::<Tickets>(confirm).await?.tickets)
    }

    /// Lets go of what is held.
    pub async fn release(&mut self, event_id: Uuid, hold_id: Uuid) -> Result<(), Error> {
        let release = Request::Release { event_id, hold_id };
        self.ask::<Done>(release).await.map(drop)
    }

    /// Bids; `amount` is decimal text in the auction's currency.
    pub async fn bid(&mut self, auction_id: Uuid, amount: &str) -> Result<Bid, Error> {
        self.ask(Request::Bid { auction_id, amount }).await
    }

    /// Does one of the things that a gateway's `asyncapi.json` lists with fields in `data`, such as `transfer` or
    /// `file_request`. What it says there of the fields holds for `data`, and for what comes back.
    pub async fn call<T: DeserializeOwned>(
        &mut self,
        name: &str,
        data: &impl Serialize,
    ) -> Result<T, Error> {
        let data = serde_json::to_string(data).map_err(|_| Error::Nonsense)?;
        self.ask(Request::Call { name, data: &data }).await
    }

    /// Calls a list that spans all partitions, such as `events`, with `partial` set. It answers within three seconds and
    /// leaves out partitions that are down. `data` must serialise to an object, or to null.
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

    /// Watches something from now on, or joins a waiting room. [`Self::next_update`] tells how it stands, then what
    /// happens. With `updates_per_s` prices and seats are merged, so often at most.
    pub async fn subscribe(
        &mut self,
        topic: Topic,
        updates_per_s: Option<f64>,
    ) -> Result<(), Error> {
        self.forget(topic);
        if self.subscriptions.len() >= SUBSCRIPTIONS_MAX {
            return Err(Error::TooManySubscriptions {
                max: SUBSCRIPTIONS_MAX,
            });
        }
        let subscription = Subscription::new(topic, updates_per_s);
        self.subscriptions.push(subscription);
        let opened = self.open(topic).await;
        if opened.is_err() {
            self.forget(topic);
        }
        opened
    }

    /// Watches something no more, or gives a place in a waiting room back.
    pub async fn unsubscribe(&mut self, topic: Topic) -> Result<(), Error> {
        self.forget(topic);
        self.ask::<Done>(Request::Unsubscribe(topic))
            .await
            .map(drop)
    }

    /// The next thing that happens to what is watched; without a subscription, nothing ever does. An error that
    /// is retryable leaves the subscriptions as they are: call again.
    ///
    /// Nothing is lost where this is given up while it waits.
    pub async fn next_update(&mut self) -> Result<Update, Error> {
        loop {
            if let Some(update) = self.updates.pop_front() {
                if update.event.ends_waiting() {
                    self.forget(update.topic);
                } else if let Some(subscription) = self.subscription(update.topic) {
                    subscription.taken(&update);
                }
                return Ok(update);
            }
            let cut = self.subscriptions.iter().find(|topic| !topic.is_open);
            match cut.map(|subscription| subscription.topic) {
                Some(topic) => self.open(topic).await?,
                None => self.listen().await?,
            }
        }
    }

    fn subscription(&mut self, topic: Topic) -> Option<&mut Subscription> {
        let mut all = self.subscriptions.iter_mut();
        all.find(|subscription| subscription.topic == topic)
    }

    fn forget(&mut self, topic: Topic) {
        self.subscriptions.retain(|other| other.topic != topic);
        self.updates.retain(|update| update.topic != topic);
    }

    fn new_id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id
    }

    async fn ask<T: DeserializeOwned>(&mut self, request: Request<'_>) -> Result<T, Error> {
        let id = self.new_id();
        let changes_something = request.changes_something();
        let reply = self
            .settle(id, request.write(id), changes_something)
            .await?;
        serde_json::from_str(&reply).map_err(|_| Error::Nonsense)
    }

    async fn open(&mut self, topic: Topic) -> Result<(), Error> {
        loop {
            let id = self.new_id();
            let Some(subscription) = self.subscription(topic) else {
                return Ok(());
            };
            let text = subscription.ask(id);
            let reply = match self.settle(id, text, false).await {
                Ok(reply) => reply,
                Err(error) if error.is_retryable() => return Err(error),
                Err(error) => {
                    // A cursor that is of no use here: what there is, then.
                    let subscription = self.subscription(topic);
                    if subscription.is_some_and(Subscription::forget_past) {
                        continue;
                    }
                    self.forget(topic);
                    return Err(error);
                }
            };
            if let Topic::Queue(_) = topic {
                let place: Place = serde_json::from_str(&reply).map_err(|_| Error::Nonsense)?;
                if let Some(subscription) = self.subscription(topic) {
                    subscription.answered(Some(id), None);
                }
                self.updates.push_back(Update {
                    topic,
                    event: Event::of_place(place),
                    cursor: None,
                });
            }
            return Ok(());
        }
    }

    /// Sends a request until it is answered or its time is over. Returns the reply's data.
    async fn settle(
        &mut self,
        id: u64,
        text: String,
        changes_something: bool,
    ) -> Result<String, Error> {
        let text = Utf8Bytes::from(text);
        let until = Instant::now() + self.deadline;
        let mut is_in_doubt = false;
        let mut last = Error::Unreachable(SocketError::TimedOut);
        while Instant::now() < until {
            let attempt = self.attempt(id, &text, &mut is_in_doubt);
            match timeout_at(until, attempt).await {
                Ok(Ok(reply)) => {
                    self.pauses.reset();
                    return Ok(reply);
                }
                Ok(Err(error)) if !error.is_retryable() => return Err(error),
                Ok(Err(error)) => {
                    if let Error::Refused {
                        code, retry_after, ..
                    } = &error
                    {
                        is_in_doubt &= !code.is_overload();
                        let pause = retry_after.unwrap_or_else(|| self.pauses.draw());
                        sleep_until(until.min(Instant::now() + pause)).await;
                    }
                    last = error;
                }
                Err(_) => break,
            }
        }
        if is_in_doubt && changes_something {
            return Err(Error::OutcomeUnknown);
        }
        Err(last)
    }

    async fn attempt(
        &mut self,
        id: u64,
        text: &Utf8Bytes,
        is_in_doubt: &mut bool,
    ) -> Result<String, Error> {
        self.reach().await?;
        *is_in_doubt = true;
        let answer = timeout(ANSWER_TIMEOUT, self.exchange(id, text)).await;
        let lost = match answer {
            Ok(Ok(answer)) => return answer,
            Ok(Err(error)) => error,
            Err(_) => SocketError::TimedOut,
        };
        // Whoever said goodbye was left then.
        if self.socket.is_some() {
            self.leave(None);
        }
        Err(Error::Unreachable(lost))
    }

    /// Sends a request and listens until it is answered.
    async fn exchange(
        &mut self,
        id: u64,
        text: &Utf8Bytes,
    ) -> Result<Result<String, Error>, SocketError> {
        if let Some(socket) = &mut self.socket {
            socket.send(text.clone()).await?;
        }
        loop {
            let Some(socket) = &mut self.socket else {
                return Err(SocketError::Closed);
            };
            let message = socket.receive().await?;
            match read(&message) {
                Incoming::Reply { id: of, data } if of == id => return Ok(Ok(data.to_owned())),
                Incoming::Refused {
                    id: of,
                    code,
                    retry_after,
                    text,
                } if of == id => {
                    return Ok(Err(Error::Refused {
                        code,
                        message: text.message(),
                        detail: text.detail(),
                        retry_after,
                    }));
                }
                incoming => {
                    if self.hear(&message, &incoming) == Some(id) {
                        return Ok(Ok(String::new()));
                    }
                }
            }
        }
    }

    /// Waits for one message.
    async fn listen(&mut self) -> Result<(), Error> {
        self.reach().await?;
        let Some(socket) = &mut self.socket else {
            return Ok(());
        };
        match timeout(SILENCE_MAX, socket.receive()).await {
            Ok(Ok(message)) => {
                self.hear(&message, &read(&message));
            }
            Ok(Err(error)) => {
                tracing::debug!(%error, "a connection was lost");
                self.leave(None);
            }
            Err(_) => {
                self.ask::<Done>(Request::Ping).await?;
            }
        }
        Ok(())
    }

    /// Puts news by. Returns the subscription's request that they answer.
    fn hear(&mut self, message: &str, incoming: &Incoming<'_>) -> Option<u64> {
        let (id, topic, cursor, epoch) = match incoming {
            Incoming::Told {
                id,
                topic,
                cursor,
                epoch,
            } => (*id, *topic, *cursor, *epoch),
            Incoming::Goodbye { retry_after } => {
                self.leave(Some(*retry_after));
                return None;
            }
            _ => return None,
        };
        if !self.subscription(topic)?.answered(id, epoch) {
            return None;
        }
        // Types that are not known here are none of our business.
        if let Ok(event) = serde_json::from_str(message) {
            if self.updates.len() >= UPDATES_MAX {
                self.let_go();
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

    /// Connects, unless it is.
    async fn reach(&mut self) -> Result<(), Error> {
        if self.socket.is_some() {
            return Ok(());
        }
        sleep_until(self.rests_until).await;
        match Socket::open(self.gateways.authority(self.gateway), self.user).await {
            Ok(socket) => {
                self.socket = Some(socket);
                Ok(())
            }
            Err(error) => {
                self.leave(None);
                Err(Error::Unreachable(error))
            }
        }
    }

    /// Goes to another gateway, after as long as this one said, or a while.
    fn leave(&mut self, retry_after: Option<Duration>) {
        self.socket = None;
        self.gateway = self.gateway.wrapping_add(1);
        self.rests_until = Instant::now() + retry_after.unwrap_or_else(|| self.pauses.draw());
        self.let_go();
    }

    /// What waits is told again.
    fn let_go(&mut self) {
        self.updates.clear();
        for subscription in &mut self.subscriptions {
            subscription.is_open = false;
        }
    }
}
