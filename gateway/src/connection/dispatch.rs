//! Dispatches WebSocket messages: rate limiting, authorisation, and starting each request.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use grid::CommandClass;
use processing_unit::units;
use serde::Serialize;
use serde_json::json;

use super::session::Session;
use super::work;
use crate::api::units::subscription;
use crate::calls::{Who, watched};
use crate::convert::now;
use crate::failure::Failure;
use crate::observe::RequestKind;
use crate::people::authorisation::Action;
use crate::protocol::code::ErrorCode;
use crate::protocol::message;
use crate::protocol::pace::Pace;
use crate::protocol::request::{BadMessage, CallMessage, Envelope, Request};
use crate::protocol::topic::Topic;
use crate::protocol::view::Empty;
use crate::protocol::waiting::JOIN_QUEUE;
use crate::topics::{ResumeRequest, Subscriber};

impl Session {
    /// Starts the request in a message, or replies to it immediately.
    pub(super) fn take_request(&mut self, text: &str) {
        let allowed = self.count_message();
        let envelope = match Envelope::read(text) {
            Ok(envelope) => envelope,
            Err(bad) => {
                let failure = Failure::bad_request(bad.reason);
                return self.refuse(RequestKind::Unreadable, bad.id.as_deref(), failure);
            }
        };
        let kind = work::kind_of(&envelope.request);
        let allowed = allowed.map_err(|retry_after_ms| {
            Failure::later(ErrorCode::RateLimited, "too many messages", retry_after_ms)
        });
        if let Err(failure) = allowed.and_then(|()| self.admit_request(&envelope.request)) {
            return self.refuse(kind, envelope.id.as_deref(), failure);
        }
        match envelope.request {
            Request::Authenticate { token } => {
                let shared = Arc::clone(&self.shared);
                let work = work::renew(shared, self.caller, envelope.id, token);
                self.in_flight.push(Box::pin(work));
            }
            Request::Ping => {
                let data = json!({"timestamp": now().as_millis()});
                self.reply(RequestKind::Ping, envelope.id.as_deref(), &data);
            }
            Request::Subscribe {
                topic,
                from,
                epoch,
                pace,
                entity,
            } => {
                let topic = topic.of(self.caller.user.0);
                let past = ResumeRequest { from, epoch };
                let watch = entity.map(|entity| Box::new(subscription(*entity, &self.caller)));
                self.subscribe(envelope.id, (topic, pace, watch), past);
            }
            Request::Unsubscribe { topic } => {
                let topic = topic.of(self.caller.user.0);
                if self.outlet.contains(topic) {
                    self.unsubscribe(topic);
                }
                // Events that are already queued for the topic must precede the reply.
                self.drain_queue();
                let id = envelope.id.as_deref();
                self.reply(RequestKind::Unsubscribe, id, &Empty {});
            }
            _ => {
                let called = match &envelope.request {
                    Request::Call(called) => Some(called),
                    _ => None,
                };
                let class = called.map_or(CommandClass::New, |called| called.call.class);
                let permit = match self.shared.admission.admit(class, text.len()) {
                    Ok(permit) => permit,
                    Err(failure) => {
                        return self.refuse(kind, envelope.id.as_deref(), failure);
                    }
                };
                let joining = called.filter(|called| called.call.name == JOIN_QUEUE);
                if let Some(event_id) = joining.and_then(CallMessage::event) {
                    let key = (self.caller.user, self.number);
                    self.queues.enter(&self.shared.lobby, event_id, key);
                }
                let shared = Arc::clone(&self.shared);
                if let Request::Batch(calls) = envelope.request {
                    let calls = calls
                        .into_iter()
                        .map(|call| self.admit_batched(call))
                        .collect();
                    let work = work::batch(shared, self.caller, envelope.id, calls, permit);
                    return self.in_flight.push(Box::pin(work));
                }
                let work = work::command(shared, self.caller, envelope, permit);
                self.in_flight.push(Box::pin(work));
            }
        }
    }

    /// Checks the rate limits of the IP address and the user, and authorises the request.
    fn admit_request(&self, request: &Request) -> Result<(), Failure> {
        let (action, called) = match request {
            Request::Call(called) => (called.call.action, Some(called)),
            Request::Subscribe {
                topic: Topic::Declared(kind, _),
                ..
            } if *kind != units::TOPIC => {
                let who = watched(kind).map_or(Who::Known, |kind| kind.who);
                (
                    Action {
                        name: "watch_own",
                        who,
                    },
                    None,
                )
            }
            Request::Subscribe { .. } => (Action::WATCH, None),
            // Each command of a batch is checked separately.
            Request::Unsubscribe { .. }
            | Request::Ping
            | Request::Authenticate { .. }
            | Request::Batch(_) => (Action::KEEP_CONNECTION, None),
        };
        let price = called.map_or(1, |called| called.call.price.of(called.sent()));
        self.shared.edge.message(&self.quota, price)?;
        let (caller, address) = (Some(&self.caller), self.caller.address);
        let allowed = self.shared.identity.authorise(caller, address, action);
        allowed.inspect_err(|failure| {
            let purchases = &self.shared.purchases;
            purchases.note_role(caller, action, called.and_then(CallMessage::event), failure);
        })
    }

    /// Applies [`Self::admit_request`] to one command of a batch. A rejected command gets its own error reply.
    fn admit_batched(&self, call: Result<Envelope, BadMessage>) -> Result<Envelope, Bytes> {
        let refuse = |id: Option<&str>, failure| message::error(id, &failure);
        let envelope =
            call.map_err(|bad| refuse(bad.id.as_deref(), Failure::bad_request(bad.reason)))?;
        match self.admit_request(&envelope.request) {
            Ok(()) => Ok(envelope),
            Err(failure) => Err(refuse(envelope.id.as_deref(), failure)),
        }
    }

    fn subscribe(
        &mut self,
        id: Option<Box<str>>,
        (topic, pace, watch): (Topic, Pace, Option<Box<units::Call>>),
        past: ResumeRequest,
    ) {
        let Some(generation) = self.outlet.begin(topic) else {
            let failure = Failure::bad_request("too many subscriptions on one connection");
            return self.refuse(RequestKind::Subscribe, id.as_deref(), failure);
        };
        let subscriber = Subscriber {
            key: (self.caller.user, self.number),
            is_manager: self.caller.is_manager,
            lacks_second_factor: self.caller.actor().lacks_second_factor,
            address: self.caller.address,
            outlet: Arc::clone(&self.outlet),
            request_id: id,
            pace,
            watch,
        };
        let shared = Arc::clone(&self.shared);
        let work = work::subscribe(shared, subscriber, topic, past, generation);
        self.in_flight.push(Box::pin(work));
    }

    pub(super) fn unsubscribe(&mut self, topic: Topic) {
        self.outlet.remove(topic);
        self.shared
            .hub
            .unregister(topic, (self.caller.user, self.number));
    }

    fn reply(&mut self, kind: RequestKind, id: Option<&str>, data: &impl Serialize) {
        let result = Ok::<_, Failure>(());
        self.shared.metrics.finished(kind, &result, Duration::ZERO);
        self.socket.say(&message::reply(id, data));
    }

    pub(super) fn refuse(&mut self, kind: RequestKind, id: Option<&str>, failure: Failure) {
        let reply = message::error(id, &failure);
        let result = Err::<(), _>(failure);
        self.shared.metrics.finished(kind, &result, Duration::ZERO);
        self.socket.say(&reply);
    }
}
