//! One user's connection, with automatic reconnection.
//!
//! The calling task reads the socket. While a request waits for its response, incoming updates are queued for
//! [`Client::next_update`], which also reopens interrupted subscriptions.
//!
//! A request is resent with the same idempotency key until its deadline, so it is executed at most once. Each update is
//! delivered to the caller once and in order, even across reconnections.

mod driver;
mod units;

use std::time::Duration;

use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};
use serde_json::Map;
use tokio::time::Instant;
use uuid::Uuid;

pub use self::units::AnyUpdate;
use crate::engine::{Connection, DEADLINE_DEFAULT, Kind, Mode};
use crate::error::Error;
use crate::gateways::Gateways;
use crate::identity::Identity;
use crate::message::{Request, Topic};
use crate::subscription::{Subscription, TopicSubscriptions};
use crate::unit_subscriptions::UnitSubscriptions;
use crate::update::{Bid, Event, Hold, Place, Ticket, Update};

/// The gateway's limit for one connection.
const SUBSCRIPTIONS_MAX: usize = 256;

/// One user's connection to a grid. It reconnects, retries requests and resumes subscriptions automatically.
///
/// A request is retried with the same idempotency key until its deadline, so it is executed at most once.
#[derive(Debug)]
pub struct Client {
    connection: Connection,
    deadline: Duration,
    next_id: u64,
    resuming: Option<driver::Resuming>,
    topics: TopicSubscriptions,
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

/// Whether the subscription is reopened later, while the others deliver their updates.
fn is_postponed(kind: &Kind, error: &Error) -> bool {
    matches!((kind, error), (Kind::Resume, Error::Refused { code, .. }) if code.is_retryable())
}

fn is_due(at: Option<Instant>) -> bool {
    at.is_none_or(|at| at <= Instant::now())
}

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
        getrandom::fill(&mut first_id).map_err(|error| Error::unreachable(&error))?;
        let first_id = first_id
            .iter()
            .fold(1, |all, byte| all << 8 | u64::from(*byte));
        let mut client = Self {
            connection: Connection::new(gateways, first_id as usize, identity, Mode::Exclusive),
            deadline,
            next_id: first_id,
            resuming: None,
            topics: TopicSubscriptions::default(),
            units: UnitSubscriptions::default(),
        };
        client.request::<IgnoredAny>(Request::Ping).await?;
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
        self.topics.remove(topic);
        self.check_subscription_limit()?;
        let subscription = Subscription::new(topic, updates_per_s);
        self.topics.all.push(subscription);
        let kind = match topic {
            Topic::Queue(_) => Kind::Command,
            _ => Kind::Query,
        };
        let opened = self.open(topic, kind).await;
        if opened.is_err() {
            self.topics.remove(topic);
        }
        opened
    }

    /// Ends a subscription, or leaves a waiting room.
    pub async fn unsubscribe(&mut self, topic: Topic) -> Result<(), Error> {
        self.topics.remove(topic);
        self.request::<EmptyReply>(Request::Unsubscribe(topic))
            .await
            .map(drop)
    }

    /// Waits for the next update of any [`Topic`]. Without a subscription, no update ever arrives. After a retryable
    /// error or a rejected token the subscriptions remain in place, so call again.
    ///
    /// This method is cancel safe: dropping the future loses no update. It does abandon a handshake, so reconnecting
    /// needs one call that lasts long enough to connect.
    pub async fn next_update(&mut self) -> Result<Update, Error> {
        loop {
            if let Some(update) = self.topics.take_update() {
                return Ok(update);
            }
            match self.topics.closed() {
                Some((at, topic)) if is_due(at) => self.open(topic, Kind::Resume).await?,
                closed => self.listen(closed.and_then(|(at, _)| at)).await?,
            }
        }
    }

    /// False while a subscription is interrupted, by a lost connection or a lost partition. Waiting for updates resumes
    /// it, and returns a retryable error whenever that has failed for the length of the deadline.
    #[must_use]
    pub fn is_live(&self) -> bool {
        self.topics.closed().is_none() && self.units.closed().is_none()
    }

    fn check_subscription_limit(&self) -> Result<(), Error> {
        if self.topics.all.len() + self.units.count() >= SUBSCRIPTIONS_MAX {
            return Err(Error::TooManySubscriptions {
                max: SUBSCRIPTIONS_MAX,
            });
        }
        Ok(())
    }

    /// Whether a subscription survives this error of its request. Without a socket, the gateway has rejected the
    /// connection, not the subscription.
    fn keeps_subscription(&self, error: &Error) -> bool {
        error.is_retryable() || !self.connection.is_open()
    }

    fn new_id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id
    }

    async fn request<T: DeserializeOwned>(&mut self, request: Request<'_>) -> Result<T, Error> {
        let id = self.new_id();
        let kind = match request.is_mutation() {
            true => Kind::Command,
            false => Kind::Query,
        };
        let reply = self.send(id, request.write(id), kind).await?;
        serde_json::from_str(&reply).map_err(|_| Error::Nonsense)
    }

    async fn open(&mut self, topic: Topic, kind: Kind) -> Result<(), Error> {
        loop {
            let latest = self.topics.find(topic).and_then(|one| one.request_id);
            let id = self.subscribe_id(latest);
            let Some(subscription) = self.topics.find(topic) else {
                return Ok(());
            };
            let text = subscription.subscribe_request(id);
            let reply = match self.send(id, text, kind.clone()).await {
                Ok(reply) => reply,
                Err(error) if is_postponed(&kind, &error) => {
                    let is_late = self
                        .topics
                        .find(topic)
                        .is_some_and(|one| one.retries.postpone(&error, self.deadline));
                    return if is_late { Err(error) } else { Ok(()) };
                }
                Err(error) if self.keeps_subscription(&error) => return Err(error),
                Err(error) => {
                    // The gateway may have rejected the cursor. Try again without it, to get a snapshot.
                    let subscription = self.topics.find(topic);
                    if subscription.is_some_and(Subscription::clear_cursor) {
                        continue;
                    }
                    self.topics.remove(topic);
                    return Err(error);
                }
            };
            if let Topic::Queue(_) = topic {
                let place: Place = serde_json::from_str(&reply).map_err(|_| Error::Nonsense)?;
                if let Some(subscription) = self.topics.find(topic) {
                    subscription.on_response(Some(id), None);
                }
                self.topics.updates.push_back(Update {
                    topic,
                    event: Event::from_place(place),
                    cursor: None,
                });
            }
            return Ok(());
        }
    }
}
