//! Sends requests, and turns their answers and timeouts into replies.
//!
//! An *answer* is the receiver's response, and a *reply* is the queued call of the sender's handler for it. `not_done` means that
//! the request had no effect. `unknown` means that it may have had one, and that a final answer may follow. An *allowance* is the
//! number of further timers and messages that a task may cause in a chain; it ends endless loops.

use std::sync::Arc;

use uuid::Uuid;

use super::{ENTITY_REQUESTS, OpenRequest};
use crate::interface::{Audience, Kind};
use crate::json::Json;
use crate::limits::{BACKLOG_BYTES_MAX, CHAIN_MAX};
use crate::messages::{Change, Event, MEMORY_FULL, Notice, NoticeBody, UnitMessage};
use crate::names::Address;
use crate::requests::{Outgoing, RequestHeader, Response, ServiceRequest, ServiceResult, Target};
use crate::state::backlog::{Payload, ReplyTask};
use crate::state::entities::TaskError;
use crate::state::quotas::MESSAGES_FULL;
use crate::state::{Entry, UnitContext, Units};

/// How long after the timeout the sender still waits for a `not_done`, before it reports `unknown`.
const GRACE_MS: u64 = 1_000;
/// A restore can lose a request to an entity, or its answer. Its place in the quota is freed after this long.
const ABANDONED_AFTER_MS: u64 = 30 * 86_400_000;

/// Emits a private event, so that SQL and the audit trail record a request whose final answer no handler will get.
fn record_abandoned(entry: &mut dyn Entry, address: &Address, fields: &[(&str, Json)]) {
    entry.emit(Change::Event(Event {
        of: address.clone(),
        name: "grid.request_abandoned".to_owned(),
        audience: Audience::Private,
        data: Json::object(fields),
    }));
}

impl Units {
    /// The URL that is assigned to a request's service now. `None` if it has none, if its unit was removed, or if an operator has answered.
    #[must_use]
    pub fn service_url(&self, request: &ServiceRequest) -> Option<&str> {
        let unit = self.registry.units.get(&request.from.unit)?;
        let url = unit.versions.active()?.1.service_url(&request.service)?;
        let is_answered = unit.requests.manual.pending.contains_key(&request.key);
        (unit.requests.contains(request.key) && !is_answered).then_some(url)
    }

    /// Records the result of a job from [`Entry::call_service`].
    pub fn finish_request(
        &mut self,
        entry: &mut dyn Entry,
        request: &ServiceRequest,
        result: ServiceResult,
    ) {
        let is_answered = self.with_unit(entry, &request.from.unit, |context| {
            context.finish_answered_job(request.key, &result)
        });
        if is_answered == Some(true) {
            return self.schedule();
        }
        let is_dropped = result == ServiceResult::Dropped;
        let response = match result {
            ServiceResult::Reachable => None,
            ServiceResult::NotSent(reason) if !request.may_send => Some(Response::NotDone(reason)),
            ServiceResult::NotSent(reason) | ServiceResult::Failed(reason) => {
                Some(Response::Unknown(reason))
            }
            ServiceResult::Answered(response) => Some(response),
            ServiceResult::Dropped => Some(Response::Unknown(
                "an operator has dropped the request".to_owned(),
            )),
        };
        let found = self.with_unit(entry, &request.from.unit, |context| {
            let mut open = context.unit.requests.remove(request.key)?;
            match &response {
                None => {
                    open.times_out_at = open.times_out_at.map(|_| request.at + request.timeout_ms);
                    context.unit.requests.insert(request.key, open);
                    context.entry.call_service(ServiceRequest {
                        may_send: true,
                        ..request.clone()
                    });
                }
                Some(Response::Unknown(reason)) => {
                    context.report_unknown(request.key, open, reason);
                    context.fail_request(request, reason, is_dropped);
                }
                Some(response) => {
                    context.queue_reply(request.key, &open, response);
                }
            }
            Some(())
        });
        if found.flatten().is_none() {
            let response =
                response.unwrap_or_else(|| Response::NotDone("the unit was removed".to_owned()));
            let fields = [
                ("service", Json::text(&request.service)),
                ("key", Json::text(&request.key.to_string())),
                ("input", request.input.clone()),
                ("answer", response.to_json()),
            ];
            record_abandoned(entry, &request.from, &fields);
        }
        self.schedule();
        // A reply usually runs in the entry that brings its answer.
        if self.due.is_some_and(|due| due <= entry.now()) && request.may_send {
            self.fire_next(entry);
        }
    }
}

impl UnitContext<'_> {
    /// Returns the reason why a handler with these requests must wait.
    pub(in crate::state) fn check_requests(
        &self,
        kind: Kind,
        requests: &[Outgoing],
    ) -> Result<(), String> {
        // A reply handler's first request, such as a refund, replaces the answered one, and so needs no more memory.
        let adds_data = requests.len() > usize::from(kind == Kind::Reply);
        if adds_data && self.entry.is_memory_full() {
            return Err(MEMORY_FULL.to_owned());
        }
        // The backlog's own tasks may go further, so that it can drain.
        let backlog_bytes_max = match kind {
            Kind::Command | Kind::Timer => BACKLOG_BYTES_MAX,
            _ => 2 * BACKLOG_BYTES_MAX,
        };
        if adds_data && self.unit.backlog.bytes > backlog_bytes_max {
            return Err("too many of the unit's tasks have failed or are waiting".to_owned());
        }
        for Outgoing { target, name, .. } in requests {
            let has_room = match target {
                Target::Entity(_) if !self.entry.may_send() => return Err(MESSAGES_FULL.to_owned()),
                Target::Entity(to) => {
                    self.unit
                        .quotas
                        .check_message(to, kind, requests.len() as u32)?;
                    self.unit.requests.has_room_for(ENTITY_REQUESTS)
                }
                Target::Service(_) => {
                    self.unit.requests.has_room_for(name) && self.entry.may_enqueue()
                }
            };
            if !has_room {
                return Err(format!(
                    "too many requests are not answered yet, so `{name}` must wait"
                ));
            }
        }
        Ok(())
    }

    pub(in crate::state) fn send_requests(
        &mut self,
        from: &Address,
        requests: Vec<Outgoing>,
        allowance: u32,
    ) {
        for request in requests {
            self.send_request(from, request, allowance);
        }
    }

    fn send_request(&mut self, from: &Address, request: Outgoing, allowance: u32) {
        let id =
            uuid::Builder::from_random_bytes(self.entry.next_random().to_be_bytes()).into_uuid();
        let deadline = self.entry.now() + request.timeout_ms;
        let mut open = OpenRequest {
            from: from.clone(),
            to: None,
            service: ENTITY_REQUESTS.to_owned(),
            reply: request.reply,
            context: request.context,
            allowance,
            times_out_at: Some(deadline + GRACE_MS),
            unknown_reply: None,
        };
        match request.target {
            Target::Entity(to) => {
                let receiver = to.key;
                open.to = Some(to.clone());
                self.unit.open_messages += 1;
                self.unit.quotas.note_sent(receiver);
                let message = UnitMessage {
                    from: from.clone(),
                    to,
                    name: request.name,
                    input: request.input,
                    allowance,
                };
                let notice = Notice {
                    unit: self.name.to_owned(),
                    epoch: self.unit.epoch,
                    body: NoticeBody::Request(Arc::new(message), RequestHeader { id, deadline }),
                };
                self.entry.send(from.key, receiver, notice);
            }
            Target::Service(_) if !self.has_service_url(&request.name) => {
                let reason = format!("an operator has turned the service `{}` off", request.name);
                self.queue_reply(id, &open, &Response::NotDone(reason));
                return;
            }
            Target::Service(route) => {
                // The wait for a service is a pause, so its reply starts a new chain.
                (open.service, open.allowance) = (request.name.clone(), CHAIN_MAX);
                let job = ServiceRequest {
                    key: id,
                    from: from.clone(),
                    service: request.name,
                    route,
                    input: request.input,
                    at: self.entry.now(),
                    timeout_ms: request.timeout_ms,
                    may_send: false,
                };
                self.entry.call_service(job);
            }
        }
        self.unit.requests.insert(id, open);
    }

    fn has_service_url(&self, name: &str) -> bool {
        let active = self.unit.versions.active();
        active.is_some_and(|(_, release)| release.service_url(name).is_some())
    }

    /// Takes an entity's answer. It finds no request if the unit was removed, or if a restore has lost or repeated a step.
    pub(in crate::state) fn receive_answer(&mut self, id: Uuid, response: &Response) {
        if let Some(open) = self.unit.requests.remove(id) {
            self.queue_reply(id, &open, response);
            return;
        }
        if self.receive_late_answer(id, Some(response)) {
            return;
        }
        let request = Address {
            unit: self.name.to_owned(),
            entity: "request".to_owned(),
            id: id.to_string(),
            key: id,
        };
        let text = format!(
            "an answer has found no open request: {}",
            response.to_json().as_str()
        );
        self.log_error(&request, "reply", &text);
    }

    /// Handles the earliest timeout. It runs no handler, and so uses no fuel.
    pub(in crate::state) fn time_out_request(&mut self) -> Option<u64> {
        let id = self.unit.requests.first_to_time_out()?;
        if self.settle_request(id, None).is_some() {
            return Some(0);
        }
        let open = self.unit.requests.remove(id)?;
        if let Some(to) = open.to.as_ref().filter(|_| open.unknown_reply.is_some()) {
            let text = format!("{to} has not answered for 30 days, so the request is abandoned");
            self.log_error(&open.from, &open.reply, &text);
            let fields = [
                ("receiver", Json::text(&to.local_name())),
                ("context", open.context),
            ];
            record_abandoned(self.entry, &open.from, &fields);
        } else {
            self.report_unknown(id, open, "no answer has arrived within the timeout");
        }
        Some(0)
    }

    /// Replies `unknown`, unless that has happened before, and keeps the request open.
    fn report_unknown(&mut self, id: Uuid, mut open: OpenRequest, reason: &str) {
        if open.unknown_reply.is_none() {
            open.unknown_reply =
                Some(self.queue_reply(id, &open, &Response::Unknown(reason.to_owned())));
        }
        // A request to a service stays open until the service or an operator answers it.
        open.times_out_at = open
            .to
            .is_some()
            .then(|| self.entry.now() + ABANDONED_AFTER_MS);
        self.unit.requests.insert(id, open);
    }

    fn fail_request(&mut self, request: &ServiceRequest, reason: &str, is_dropped: bool) {
        let text = request.failure(reason);
        self.log_error(&request.from, &request.service, &text);
        let task = self
            .unit
            .backlog
            .admit(Payload::Service(Arc::new(request.clone())), false);
        let error = TaskError::new(self.entry.now(), &text);
        match is_dropped {
            true => self.discard_task(&task, &error),
            false => self.unit.backlog.fail(task, error),
        }
    }

    /// Returns the task's number. It replaces an `unknown` that is not handled yet, which must not run after the final answer.
    pub(super) fn queue_reply(&mut self, id: Uuid, open: &OpenRequest, response: &Response) -> u64 {
        let (backlog, channel) = (&mut self.unit.backlog, (open.from.key, id));
        let is_late = open
            .unknown_reply
            .is_some_and(|number| !backlog.contains(channel, number));
        let reply = ReplyTask {
            id,
            to: open.from.clone(),
            sender: open.to.as_ref().map(Address::local_name),
            name: open.reply.clone(),
            input: Json::object(&[
                ("context", open.context.clone()),
                ("answer", response.to_json()),
                ("late", Json::from_checked(&is_late.to_string())),
            ]),
            allowance: open.allowance,
        };
        let task = backlog.admit(Payload::Reply(Arc::new(reply)), false);
        let number = task.number;
        backlog.wait(channel, task, self.entry.now());
        if let Some(outdated) = open.unknown_reply {
            backlog.withdraw(channel, outdated);
        }
        number
    }
}
