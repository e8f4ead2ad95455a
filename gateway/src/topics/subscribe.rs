//! Opening a subscription: a snapshot, or a replay from the client's cursor.
//!
//! The subscriber is registered first, which fixes the cursor `registered`. From then on the hub delivers events, and the
//! connection buffers them. The snapshot or replay covers everything up to a cursor at or after `registered`, and live events
//! continue from there. No event is lost or duplicated.

use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;

use async_recursion::async_recursion;
use bytes::Bytes;
use grid_core::Cursor;
use processing_unit::{UserId, units};

use super::codec::{CodecData, EventContext};
use super::hub::Hub;
use super::outlet::Outlet;
use super::resume::{
    ClientCursor, MissedMessages, ReplayError, ResumeRequest, SubscriptionStart, replay,
};
use super::ring::replay_messages;
use super::subscribers::SubscriberKey;
use super::units::run_watch;
use crate::convert::now;
use crate::failure::Failure;
use crate::observe::ResumedFrom;
use crate::protocol::code::ErrorCode;
use crate::protocol::message::{self, SubscribedHead};
use crate::protocol::pace::{Pace, updates_per_s};
use crate::protocol::topic::Topic;
use crate::units::output_of;

/// A resuming client gets at most this many events replayed, else a snapshot.
pub const REPLAY_EVENTS_MAX: usize = 4_096;

/// The initial messages of a subscription.
#[derive(Debug)]
pub struct InitialMessages {
    /// To be sent first, in this order.
    pub messages: Vec<Bytes>,
    /// Events after this cursor follow.
    pub live_after: Cursor,
}

/// The user, connection and options of a subscribe request.
#[derive(Clone, Debug)]
pub struct Subscriber {
    pub key: SubscriberKey,
    pub address: IpAddr,
    pub outlet: Arc<Outlet>,
    pub request_id: Option<Box<str>>,
    pub pace: Pace,
    /// For a topic of a deployed unit: the call that admits the subscriber.
    pub(crate) watch_call: Option<Box<units::Call>>,
}

impl Subscriber {
    pub fn user(&self) -> UserId {
        self.key.0
    }
}

/// The outcome of an attempt to resume.
pub enum Resumed {
    /// The missed events were replayed.
    Replayed(InitialMessages),
    /// A snapshot must follow these messages.
    NeedsSnapshot(Vec<Bytes>),
}

impl Hub {
    /// Opens a subscription. On an error the subscriber may still be registered: unregister it.
    pub async fn open(
        &self,
        subscriber: &Subscriber,
        topic: Topic,
        start: &ResumeRequest,
    ) -> Result<InitialMessages, Failure> {
        let start = start.read(&self.grid, topic)?;
        let opening = pin!(async {
            let _lease = self.follow_topic(topic).await?;
            match topic {
                Topic::Declared(units::TOPIC, _) => self.open_unit(subscriber, topic, start).await,
                _ => self.source.open(self, subscriber, topic, start).await,
            }
        });
        self.unless_stale(self.grid.layout.partition_of(topic.id()), opening)
            .await
    }

    /// The header of the first message. If the subscriber requested merged updates, it includes their actual rate at `pace`.
    pub fn head<'a>(
        &'a self,
        subscriber: &'a Subscriber,
        topic: Topic,
        pace: Pace,
    ) -> SubscribedHead<'a> {
        let interval_ms = pace.interval_ms().unwrap_or(self.state_interval_ms);
        let is_pace_requested = subscriber.pace != Pace::Immediate;
        SubscribedHead {
            id: subscriber.request_id.as_deref(),
            topic,
            epoch: &self.grid.epoch,
            updates_per_s: is_pace_requested.then(|| updates_per_s(interval_ms)),
        }
    }

    async fn open_unit(
        &self,
        subscriber: &Subscriber,
        topic: Topic,
        start: SubscriptionStart,
    ) -> Result<InitialMessages, Failure> {
        let missing = || Failure::bad_request("`entity` is missing: write it as unit/type/id");
        let watch_call = subscriber.watch_call.as_deref().ok_or_else(missing)?;
        let registered = self.registry_of(topic.id()).register(
            (topic, None),
            (subscriber.key, Pace::Immediate),
            false,
            Arc::clone(&subscriber.outlet),
        );
        // A resuming client is admitted again, too.
        let mut wait = self.grid.index_waiters.start(self.grid.deadline());
        let (called, position) = loop {
            let (called, position) = run_watch(&self.grid, watch_call, registered).await?;
            if !wait.pause_after(&called.outcome).await {
                break (called, position);
            }
        };
        let data = output_of(called, &watch_call.to.unit, watch_call.roles)?;
        self.registry_of(topic.id())
            .add_watcher(topic, subscriber.key, watch_call, position);
        let head = self.head(subscriber, topic, Pace::Immediate);
        let missed = |last_seen| self.missed((topic, None), last_seen, registered, subscriber);
        let mut messages = match self.resume(head, start, missed).await? {
            // A handler may have removed the subscriber meanwhile, and the replay may reach beyond that.
            Resumed::Replayed(_) if subscriber.outlet.ended().is_some() => {
                let text = "the connection is closing: subscribe again on a new one";
                return Err(Failure::new(ErrorCode::Unavailable, text));
            }
            Resumed::Replayed(opening) => return Ok(opening),
            Resumed::NeedsSnapshot(messages) => messages,
        };
        messages.push(message::snapshot(head, &data, position, now().as_millis()));
        Ok(InitialMessages {
            messages,
            live_after: position,
        })
    }

    /// Starts a subscription with the events that `missed` finds, or reports that a snapshot is needed instead.
    pub async fn resume<F>(
        &self,
        head: SubscribedHead<'_>,
        start: SubscriptionStart,
        missed: impl FnOnce(ClientCursor) -> F,
    ) -> Result<Resumed, Failure>
    where
        F: Future<Output = Result<MissedMessages, ReplayError>>,
    {
        match start {
            SubscriptionStart::NoCursor => return Ok(Resumed::NeedsSnapshot(Vec::new())),
            SubscriptionStart::Since(last_seen) => match missed(last_seen).await {
                Ok((mut events, live_after)) => {
                    let mut messages = vec![message::resumed(head, "replayed")];
                    messages.append(&mut events);
                    return Ok(Resumed::Replayed(InitialMessages {
                        messages,
                        live_after,
                    }));
                }
                Err(ReplayError::Retryable(failure)) => return Err(failure),
                Err(ReplayError::NeedsSnapshot | ReplayError::NotInMemory) => {}
            },
            SubscriptionStart::OtherEpoch => {}
        }
        self.metrics.resumed(ResumedFrom::Snapshot);
        Ok(Resumed::NeedsSnapshot(vec![message::resumed(
            head, "snapshot",
        )]))
    }

    /// A topic's messages after the client's cursor, as this subscriber gets them.
    #[async_recursion]
    pub async fn missed(
        &self,
        (topic, data): (Topic, Option<&CodecData>),
        last_seen: ClientCursor,
        registered: Cursor,
        subscriber: &Subscriber,
    ) -> Result<MissedMessages, ReplayError> {
        let from = last_seen.upto;
        let reader = (subscriber.user(), subscriber.pace);
        let cached = || {
            let cached = self.registry_of(topic.id()).since(topic, from, reader)?;
            self.metrics.resumed(ResumedFrom::Gateway);
            Some(cached)
        };
        let read = |reach| async move {
            let (mut events, codec) = (Vec::new(), self.source.codec());
            let replayed = replay(self, (from, registered), reach, |cursor, batch, change| {
                if codec.route(change) == Some(topic) {
                    if codec.ends_replay(change) {
                        return false;
                    }
                    let at = EventContext {
                        topic,
                        data,
                        cursor,
                        at_ms: batch.at().as_millis(),
                    };
                    events.extend(codec.ring_event(change, at));
                }
                events.len() <= REPLAY_EVENTS_MAX
            });
            let live_after = replayed.await?;
            self.metrics.resumed(ResumedFrom::Grid);
            self.registry_of(topic.id())
                .backfill(topic, (from, live_after), &events);
            Ok((replay_messages(events.iter(), reader), live_after))
        };
        let requester = (topic, subscriber.address);
        self.find_missed(requester, (last_seen, registered), cached, read)
            .await
    }

    /// A topic's current state: the cached snapshot if the topic has not changed since, or else the result of `read`. Concurrent
    /// subscribers share one query.
    pub async fn current_state<T: Send + Sync + 'static>(
        &self,
        topic: Topic,
        read: impl Future<Output = Result<(T, Cursor), Failure>>,
    ) -> Result<(Arc<T>, Cursor), Failure> {
        let cached = || {
            let (snapshot, position) = self.registry_of(topic.id()).snapshot(topic)?;
            Some((snapshot.downcast().ok()?, position))
        };
        if let Some(cached) = cached() {
            return Ok(cached);
        }
        let _guard = self.query_lock_of(topic.id()).await;
        if let Some(cached) = cached() {
            return Ok(cached);
        }
        let (snapshot, position) = read.await?;
        let snapshot = Arc::new(snapshot);
        self.registry_of(topic.id())
            .cache_snapshot(topic, snapshot.clone(), position);
        Ok((snapshot, position))
    }
}
