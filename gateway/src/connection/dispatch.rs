//! Dispatches WebSocket messages: rate limiting, authorisation, and starting each request.
//!
//! A client subscribes to an entity's topic, or to the entries of a space (a *watch*). A *take* removes or leases an entry of a
//! space, and may wait for one. The *outlet* holds the connection's subscriptions and queued events.
//!
//! An entity of a deployed unit has an [`Address`]: `unit/type/id` and a routing key, which is also its topic's ID. The key differs
//! if the type is *grouped*, that is, if it stores related entities in one partition.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use grid::CommandClass;
use processing_unit::units::{self, Address};
use serde::Serialize;

use super::admission::Class;
use super::pong;
use super::session::Session;
use super::watches::TAKES_PER_CONNECTION_MAX;
use super::work;
use crate::auth::authorisation::Action;
use crate::calls::Permission;
use crate::failure::Failure;
use crate::observe::RequestKind;
use crate::protocol::code::ErrorCode;
use crate::protocol::message::{self, Empty};
use crate::protocol::owned_call::OwnedCall;
use crate::protocol::pace::Pace;
use crate::protocol::request::{BadMessage, CallMessage, Envelope, Request};
use crate::protocol::space::WatchRequest;
use crate::protocol::topic::Topic;
use crate::spaces::direct::DirectMessage;
use crate::spaces::take;
use crate::topics::freshness::stale_failure;
use crate::topics::{EndReason, ResumeRequest, Subscriber};
use crate::units::subscription;

/// A request to subscribe or unsubscribe.
pub(super) struct TopicRequest {
    id: Option<Box<str>>,
    topic: Topic,
    /// For a unit's entity: its topic if its type is ungrouped, and if it is grouped. The gateway may not know yet which applies.
    possible_topics: Vec<Topic>,
    /// `None` to unsubscribe.
    options: Option<SubscribeOptions>,
}

enum SubscribeOptions {
    /// The update rate, the call that authorises the subscriber (only for a unit's entity), and the cursor to resume from.
    Entity(Pace, Option<Box<units::Call>>, ResumeRequest),
    Space(Box<WatchRequest>),
}

fn unit_topic(entity: &Address) -> Topic {
    Topic::Declared(units::TOPIC, entity.key)
}

fn possible_topics(ungrouped: Option<&Address>) -> Vec<Topic> {
    let both = ungrouped.map(|ungrouped| {
        vec![
            unit_topic(ungrouped),
            unit_topic(&ungrouped.clone().into_grouped()),
        ]
    });
    both.unwrap_or_default()
}

fn class_of(request: &Request<'_>) -> Class {
    match request {
        Request::Call(call_message) => Class::of(call_message.call.class, true),
        // The own topic reports a payment's result. A resume is cheaper than the snapshot that a late client would need.
        Request::Subscribe { topic, from, .. } if topic.is_own() || from.is_some() => {
            Class::Finishing
        }
        Request::Subscribe { .. } | Request::Watch(_) => Class::Connected,
        // Each command of a batch has its own class.
        Request::Unsubscribe { .. }
        | Request::Ping
        | Request::Authenticate { .. }
        | Request::Batch(_) => Class::Finishing,
    }
}

impl Session {
    /// Starts the request in a message, or replies to it immediately.
    pub(super) fn handle_request(&mut self, text: &str) {
        let allowed = self.count_message();
        if allowed.is_ok()
            && let Some(message) = DirectMessage::read(&self.shared, &self.caller, text)
        {
            return self.start_direct(message, text.len());
        }
        let envelope = match Envelope::read(text, self.shared.calls) {
            Ok(envelope) => envelope,
            Err(bad) => {
                let failure = Failure::bad_request(bad.reason);
                return self.reject(RequestKind::Unreadable, bad.id, failure);
            }
        };
        let kind = work::kind_of(&envelope.request);
        let allowed = allowed.map_err(|retry_after_ms| {
            Failure::retry_after(ErrorCode::RateLimited, "too many messages", retry_after_ms)
        });
        if let Err(failure) = allowed.and_then(|()| self.admit_request(&envelope.request)) {
            return self.reject(kind, envelope.id, failure);
        }
        match envelope.request {
            Request::Authenticate { token } => {
                let shared = Arc::clone(&self.shared);
                let work = work::renew(shared, self.caller, envelope.id.map(Box::from), token);
                self.in_flight.push(Box::pin(work));
            }
            Request::Ping => {
                let data = pong::answer(&self.shared, &self.caller, text);
                self.reply(RequestKind::Ping, envelope.id, &data);
            }
            Request::Subscribe {
                topic,
                from,
                epoch,
                pace,
                entity,
            } => {
                let resume = ResumeRequest { from, epoch };
                let possible_topics = possible_topics(entity.as_deref());
                let watch_call =
                    entity.map(|entity| subscription(&self.shared, *entity, &self.caller));
                let watch_call = match watch_call.transpose() {
                    Ok(watch_call) => watch_call,
                    Err(failure) => return self.reject(kind, envelope.id, failure),
                };
                let topic = watch_call
                    .as_ref()
                    .map_or(topic, |watch_call| unit_topic(&watch_call.to));
                self.handle_topic_request(TopicRequest {
                    id: envelope.id.map(Box::from),
                    topic: topic.of(self.caller.user.0),
                    possible_topics,
                    options: Some(SubscribeOptions::Entity(pace, watch_call, resume)),
                });
            }
            Request::Watch(request) => self.handle_topic_request(TopicRequest {
                id: envelope.id.map(Box::from),
                topic: request.topic,
                possible_topics: Vec::new(),
                options: Some(SubscribeOptions::Space(request)),
            }),
            Request::Unsubscribe { topic, entity } => self.handle_topic_request(TopicRequest {
                id: envelope.id.map(Box::from),
                topic: topic.of(self.caller.user.0),
                possible_topics: possible_topics(entity.as_deref()),
                options: None,
            }),
            Request::Call(call_message) if take::may_wait(call_message) => {
                self.start_waiting_take(&envelope, call_message, text.len());
            }
            Request::Call(call_message) => self.start_call(&envelope, call_message, text.len()),
            Request::Batch(calls) => {
                let permit = match self.shared.work_limit.admit(CommandClass::New, text.len()) {
                    Ok(permit) => permit,
                    Err(failure) => return self.reject(kind, envelope.id, failure),
                };
                let calls = calls.into_iter().map(|call| self.admit_batched(call));
                let (shared, id) = (Arc::clone(&self.shared), envelope.id.map(Box::from));
                let work = work::batch(shared, self.caller, id, calls.collect(), permit);
                self.in_flight.push(Box::pin(work));
            }
        }
    }

    fn start_direct(&mut self, mut message: DirectMessage, bytes: usize) {
        let admit_call = |call| {
            // Neither the cost nor the authorisation of these calls depends on their fields.
            self.admit_request(&Request::Call(CallMessage {
                call,
                json: "{}",
                is_flat: false,
                entity: None,
            }))
        };
        let reserve = || self.shared.work_limit.admit(CommandClass::New, bytes);
        let permit = if message.is_batch {
            let admitted = self.admit_request(&Request::Batch(Vec::new()));
            let permit = admitted.and_then(|()| reserve());
            permit.inspect(|_| message.admit_each(admit_call))
        } else {
            message.admit_each(admit_call);
            if message.finish_at_once(&self.shared) {
                let reply = message.reply(&self.shared, self.last_received.elapsed());
                return self.socket.push(reply.into_wire());
            }
            reserve()
        };
        match permit {
            Ok(permit) => {
                let (shared, received) = (Arc::clone(&self.shared), self.last_received);
                let work = work::direct(shared, self.caller, message, permit, received);
                self.in_flight.push(Box::pin(work));
            }
            Err(failure) => self.reject(message.kind(), message.id(), failure),
        }
    }

    fn start_call(&mut self, envelope: &Envelope<'_>, call_message: CallMessage<'_>, bytes: usize) {
        let (id, call, received) = (envelope.id, call_message.call, self.last_received);
        let permit = match self.shared.work_limit.admit(call.class, bytes) {
            Ok(permit) => permit,
            Err(failure) => return self.reject(RequestKind::Call(call.number), id, failure),
        };
        let shared = Arc::clone(&self.shared);
        // Further messages follow the reply of such a call, and arrive through the connection's inbox.
        if let Some(new_inbox) = call.inbox {
            let inbox = self.inbox.get_or_insert_with(|| new_inbox(&self.shared));
            inbox.enter(call_message.raw(), (self.caller.user, self.connection_id));
        }
        let request = OwnedCall::new(envelope, call_message);
        let work = work::command(shared, self.caller, request, permit, received);
        self.in_flight.push(Box::pin(work));
    }

    fn start_waiting_take(
        &mut self,
        envelope: &Envelope<'_>,
        call_message: CallMessage<'_>,
        bytes: usize,
    ) {
        let failure = if bytes > call_message.call.bytes_max {
            let text = format!("a take has at most {} bytes", call_message.call.bytes_max);
            Failure::new(ErrorCode::MessageTooLarge, text)
        } else if self.waiting_takes() >= TAKES_PER_CONNECTION_MAX {
            let text = format!(
                "{TAKES_PER_CONNECTION_MAX} takes are waiting on this connection: open another one"
            );
            Failure::retry_after(
                ErrorCode::Overloaded,
                text,
                self.shared.edge.rng.retry_after_ms(),
            )
        } else {
            let work = work::waiting_take(
                Arc::clone(&self.shared),
                self.caller,
                OwnedCall::new(envelope, call_message),
            );
            return self.watches().takes.push(Box::pin(work));
        };
        self.reject(work::kind_of(&envelope.request), envelope.id, failure);
    }

    /// Checks the queueing delay and the rate limits of the IP address and the user, and authorises the request.
    fn admit_request(&self, request: &Request<'_>) -> Result<(), Failure> {
        let (user, rng) = (Some(self.caller.user), &self.shared.edge.rng);
        self.shared.admission.admit(class_of(request), user, rng)?;
        let (action, call_message) = match request {
            Request::Call(call_message) => (call_message.call.action, Some(call_message)),
            Request::Subscribe { topic, .. }
                if topic.is_own() && !topic.id().is_nil() && topic.id() != self.caller.user.0 =>
            {
                return Err(Failure::bad_request(
                    "`topic_id` names another user: the topic `own` is always the caller's",
                ));
            }
            Request::Subscribe {
                topic: Topic::Declared(kind, _),
                ..
            } if *kind != units::TOPIC => {
                let kind = self.shared.calls.topic(kind);
                let who = kind.map_or(Permission::LoggedIn, |kind| kind.who);
                (
                    Action {
                        name: "watch_own",
                        who,
                    },
                    None,
                )
            }
            Request::Subscribe { .. } | Request::Watch(_) => (Action::WATCH, None),
            // Each command of a batch is checked separately.
            Request::Unsubscribe { .. }
            | Request::Ping
            | Request::Authenticate { .. }
            | Request::Batch(_) => (Action::KEEP_CONNECTION, None),
        };
        let cost = call_message.map_or(1, |call_message| {
            call_message.call.cost.of(call_message.raw())
        });
        let received = self.last_received.into_std();
        self.shared.edge.message(&self.quota, cost, received)?;
        let (caller, address) = (Some(&self.caller), self.caller.address);
        let allowed = self.shared.identity.authorise(caller, address, action);
        allowed.inspect_err(|failure| {
            if let Some(call_message) = call_message {
                self.shared
                    .app
                    .note_denial(caller, action, call_message.raw(), failure);
            }
        })
    }

    /// Applies [`Self::admit_request`] to one command of a batch. A rejected command gets its own error reply.
    fn admit_batched(
        &self,
        call: Result<Envelope<'_>, BadMessage<'_>>,
    ) -> Result<OwnedCall, Bytes> {
        let reject = |id: Option<&str>, failure| message::error(id, &failure);
        let envelope = call.map_err(|bad| reject(bad.id, Failure::bad_request(bad.reason)))?;
        let Request::Call(call_message) = envelope.request else {
            return Err(reject(
                envelope.id,
                Failure::unexpected("a call was expected"),
            ));
        };
        if take::may_wait(call_message) {
            let text =
                "a take with `wait_ms` would delay the whole batch: send it in its own message";
            return Err(reject(envelope.id, Failure::bad_request(text)));
        }
        match self.admit_request(&envelope.request) {
            Ok(()) => Ok(OwnedCall::new(&envelope, call_message)),
            Err(failure) => Err(reject(envelope.id, failure)),
        }
    }

    /// Opens a unit's subscription again, under the key that its entity has turned out to have.
    pub(super) fn resubscribe(&mut self, retry: work::Resubscribe) {
        self.unsubscribe(retry.wrong_topic);
        self.handle_topic_request(TopicRequest {
            id: retry.id,
            topic: unit_topic(&retry.watch_call.to),
            possible_topics: Vec::new(),
            options: Some(SubscribeOptions::Entity(
                retry.pace,
                Some(retry.watch_call),
                retry.resume,
            )),
        });
        self.resume_topic_requests();
    }

    /// Continues with the requests that have waited for a subscription to open.
    pub(super) fn resume_topic_requests(&mut self) {
        for request in std::mem::take(&mut self.deferred) {
            self.handle_topic_request(request);
        }
    }

    /// A topic's requests run one after another, so that each gets its own answer and the last one decides.
    fn handle_topic_request(&mut self, request: TopicRequest) {
        let is_opening = |topic: &Topic| self.outlet.is_opening(*topic);
        if is_opening(&request.topic) || request.possible_topics.iter().any(is_opening) {
            return self.deferred.push(request);
        }
        let TopicRequest {
            id,
            topic,
            possible_topics,
            options,
        } = request;
        let Some(options) = options else {
            for topic in possible_topics.into_iter().chain([topic]) {
                if self.outlet.contains(topic) {
                    self.unsubscribe(topic);
                }
            }
            // Events that are already queued for the topic must precede the reply.
            self.drain_queue();
            return self.reply(RequestKind::Unsubscribe, id.as_deref(), &Empty {});
        };
        if !self.outlet.begin(topic) {
            let failure = Failure::bad_request("too many subscriptions on one connection");
            return self.reject(RequestKind::Subscribe, id.as_deref(), failure);
        }
        let (pace, watch_call, resume) = match options {
            SubscribeOptions::Entity(pace, watch_call, resume) => (pace, watch_call, resume),
            SubscribeOptions::Space(request) => {
                self.watches().stop(topic);
                let work = work::watch(Arc::clone(&self.shared), self.caller, id, *request);
                return self.in_flight.push(Box::pin(work));
            }
        };
        self.outlet.set_request_id(topic, id.clone());
        let subscriber = Subscriber {
            key: (self.caller.user, self.connection_id),
            address: self.caller.address,
            outlet: Arc::clone(&self.outlet),
            request_id: id,
            pace,
            watch_call,
        };
        let shared = Arc::clone(&self.shared);
        let work = work::subscribe(shared, subscriber, topic, resume);
        self.in_flight.push(Box::pin(work));
    }

    /// Notifies the client of subscriptions whose feed has become stale. Returns whether there were any.
    ///
    /// All clients reconnect after a `goodbye`, so the connection is closed unless it has healthy subscriptions or waiting takes.
    /// Otherwise each stale subscription gets an error but stays open, so that a client which ignores the error still gets each
    /// event when the feed recovers.
    pub(super) fn report_stale_topics(&mut self) -> bool {
        let hub = &self.shared.hub;
        let is_stale = |topic: Topic| hub.is_stale(hub.grid.layout.partition_of(topic.id()));
        let found = self.outlet.take_stale(is_stale);
        let Some((stale, has_others)) = found.filter(|(stale, _)| !stale.is_empty()) else {
            return false;
        };
        self.drain_queue();
        if !has_others && self.waiting_takes() == 0 {
            self.outlet.end(EndReason::Stale);
            return true;
        }
        // The retry delay is 0, so that the client's new subscribe request does not race with events of the recovered feed.
        let failure = stale_failure(0);
        for (topic, id) in stale {
            self.socket
                .push_text(&message::topic_error(id.as_deref(), Some(topic), &failure));
        }
        true
    }

    pub(super) fn unsubscribe(&mut self, topic: Topic) {
        self.outlet.remove(topic);
        if let Some(watches) = &mut self.watches {
            watches.stop(topic);
        }
        self.shared
            .hub
            .unregister(topic, (self.caller.user, self.connection_id));
    }

    fn reply(&mut self, kind: RequestKind, id: Option<&str>, data: &impl Serialize) {
        self.shared.metrics.count(kind, None, Duration::ZERO);
        self.socket.push_text(&message::reply(id, data));
    }

    pub(super) fn reject(&mut self, kind: RequestKind, id: Option<&str>, failure: Failure) {
        let reply = message::error(id, &failure);
        let result = Err::<(), _>(failure);
        self.shared.metrics.finished(kind, &result, Duration::ZERO);
        self.socket.push_text(&reply);
    }
}
