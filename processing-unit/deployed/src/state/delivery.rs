//! Hands messages, requests and replies to their handlers, and webhooks to the outbox. Those that fail or must wait go to the backlog.
//!
//! The *inbox* is the unit's queue of received messages. In the backlog, a *channel* queues the tasks from one sender to one
//! receiver. An *epoch* is the sequence number of a deployment, rollback, removal or change of limits. An *allowance* is the
//! number of further timers and messages that a task may cause in a chain; it ends endless loops.

use std::sync::Arc;

use uuid::Uuid;

use super::backlog::{Attempt, BacklogTask, Channel, Payload, Received};
use super::calls::{PAUSE_MS, Task};
use super::entities::TaskError;
use super::inspection::describe_payload;
use super::quotas::MESSAGES_FULL;
use super::{Entry, UnitContext, Units};
use crate::interface::Kind;
use crate::limits::CHAIN_MAX;
use crate::messages::{
    Notice, NoticeBody, Outcome, Resolution, UnitMessage, Webhook, WebhookResult,
};
use crate::requests::{
    CONTRADICTED, KEY_EXPIRED, RETRY_PERIOD_MS, RequestHeader, Response, ServiceRequest,
};
use crate::runtime::Inputs;

/// Below `LEVEL_FAULT_ISOLATION`: after this many pauses in which the message quota has stayed full, messages that need it count as failed.
const PAUSES_MAX: u32 = 150;
const EXPIRED: &str = "the request expired before its receiver could handle it";
const OUTBOX_FULL: &str = "the outbox was full: retry it later";

impl Received {
    pub(super) fn channel(&self) -> Channel {
        (self.message.to.key, self.message.from.key)
    }
}

impl Units {
    /// Records the end of a webhook's delivery.
    pub fn finish_webhook(
        &mut self,
        entry: &mut dyn Entry,
        webhook: &Webhook,
        result: WebhookResult<'_>,
    ) {
        self.with_unit(entry, &webhook.from.unit, |context| {
            if webhook.epoch >= context.unit.first_epoch {
                context.finish_webhook(webhook, result);
            }
        });
        self.schedule();
    }
}

impl UnitContext<'_> {
    /// Whether the unit was removed after it sent a message in `epoch`.
    fn is_removed(&self, epoch: u64) -> bool {
        epoch < self.unit.first_epoch
            || (self.unit.epoch > 0 && self.unit.versions.active().is_none())
    }

    pub(super) fn receive_request(
        &mut self,
        epoch: u64,
        message: Arc<UnitMessage>,
        header: RequestHeader,
    ) {
        if self.is_removed(epoch) {
            return;
        }
        let (to, received) = (message.to.key, Received { epoch, message });
        // Earlier messages keep their place before the request.
        if self
            .unit
            .inbox
            .iter()
            .any(|earlier| earlier.message.to.key == to)
        {
            self.divert_inbox(Some(to));
        }
        let task = self.admit_payload(Payload::Request(received.clone(), header), &received);
        self.unit
            .backlog
            .wait(received.channel(), task, self.entry.now());
    }

    pub(super) fn receive(&mut self, epoch: u64, message: Arc<UnitMessage>) {
        if self.is_removed(epoch) {
            return;
        }
        let (to, received) = (message.to.key, Received { epoch, message });
        if self.unit.backlog.has_tasks_for(to) {
            return self.queue_in_backlog(&received);
        }
        self.unit.inbox.push_back(received);
        if self.entry.has_fault_isolation() && self.suspended.contains(&to) {
            self.divert_inbox(None);
        }
    }

    /// Moves the messages for suspended entities, for those with a backlog, and for `receiver` from the inbox to the backlog.
    fn divert_inbox(&mut self, receiver: Option<Uuid>) {
        for received in std::mem::take(&mut self.unit.inbox) {
            let to = received.message.to.key;
            match receiver == Some(to)
                || self.unit.backlog.has_tasks_for(to)
                || self.suspended.contains(&to)
            {
                true => self.queue_in_backlog(&received),
                false => self.unit.inbox.push_back(received),
            }
        }
    }

    fn queue_in_backlog(&mut self, received: &Received) {
        let (channel, task) = (received.channel(), self.admit_to_backlog(received));
        self.unit.backlog.wait(channel, task, self.entry.now());
    }

    /// Moves the messages that failed below `LEVEL_FAULT_ISOLATION` to the backlog, which numbers them from 1.
    pub(super) fn move_legacy_failures_to_backlog(&mut self) {
        for received in std::mem::take(&mut self.unit.legacy_failures) {
            let task = self.admit_to_backlog(&received);
            self.unit.backlog.fail(task, TaskError::unrecorded());
        }
        self.divert_inbox(None);
    }

    fn admit_to_backlog(&mut self, received: &Received) -> BacklogTask {
        self.admit_payload(Payload::Message(received.clone()), received)
    }

    fn admit_payload(&mut self, payload: Payload, received: &Received) -> BacklogTask {
        let task = self
            .unit
            .backlog
            .admit(payload, self.entry.is_memory_full());
        if task.is_blocking {
            self.notify_sender(
                received,
                NoticeBody::Blocked(received.message.to.local_name()),
            );
        }
        self.acknowledge(received);
        task
    }

    /// Removes a task from the backlog's totals, and unblocks its sender.
    pub(super) fn release(&mut self, task: &BacklogTask) {
        self.unit.backlog.release(task);
        match &task.payload {
            Payload::Service(request) if !self.entry.has_unit_changes() => {
                self.unit.requests.close(request.key);
            }
            // A discarded request stays open, because its entity still waits for the final answer.
            Payload::Service(_) | Payload::Reply(_) | Payload::Contradiction(_) => {}
            _ if !task.is_blocking => {}
            Payload::Message(received) | Payload::Request(received, _) => {
                self.notify_sender(
                    received,
                    NoticeBody::Unblocked(received.message.to.local_name()),
                );
            }
            Payload::Webhook(webhook) => self.unit.quotas.close_webhook(&webhook.name),
        }
    }

    pub(super) fn acknowledge(&mut self, received: &Received) {
        self.notify_sender(received, NoticeBody::Handled);
    }

    fn notify_sender(&mut self, Received { epoch, message }: &Received, body: NoticeBody) {
        let notice = Notice {
            unit: self.name.to_owned(),
            epoch: *epoch,
            body,
        };
        self.entry.send(message.to.key, message.from.key, notice);
    }

    fn run_handler(&mut self, payload: &Payload, allowance: u32) -> (Outcome, u64) {
        let (kind, name, sender, input) = payload.parts();
        let task = Task {
            to: payload.entity(),
            kind,
            name,
            inputs: Inputs {
                input: input.as_str().into(),
                sender,
                ..Inputs::default()
            },
            allowance,
            timer: None,
        };
        // A request's rejection is an ordinary answer.
        if kind == Kind::Request {
            let (outcome, fuel) = self.run(task);
            return (outcome, fuel.total());
        }
        self.run_logged(task)
    }

    /// Runs the message at a position of the inbox, and returns the fuel.
    pub(super) fn handle_message(&mut self, position: usize) -> Option<u64> {
        let received = self.unit.inbox.remove(position)?;
        let (outcome, fuel) = self.run_handler(
            &Payload::Message(received.clone()),
            received.message.allowance,
        );
        let credit = &mut self.unit.backlog.inbox_credit;
        *credit = credit.saturating_sub(fuel);
        match outcome {
            Outcome::Done(_) => self.acknowledge(&received),
            _ if !self.entry.has_fault_isolation() => {
                self.settle_without_backlog(received, outcome)
            }
            Outcome::Busy(reason) => {
                let (task, at) = (
                    self.admit_to_backlog(&received),
                    self.retry_at(&reason, fuel),
                );
                self.unit.backlog.wait(received.channel(), task, at);
                self.divert_inbox(None);
            }
            _ => {
                let task = self.admit_to_backlog(&received);
                self.unit.backlog.fail(
                    task,
                    TaskError::new(self.entry.now(), &outcome.error_text()),
                );
                self.divert_inbox(None);
            }
        }
        Some(fuel)
    }

    /// The behaviour below `LEVEL_FAULT_ISOLATION`, for replaying old logs.
    fn settle_without_backlog(&mut self, received: Received, outcome: Outcome) {
        match outcome {
            Outcome::Done(_) | Outcome::Rejected { .. } => self.acknowledge(&received),
            Outcome::Busy(reason)
                if reason != MESSAGES_FULL || self.unit.inbox_pauses < PAUSES_MAX =>
            {
                self.unit.inbox_pauses += u32::from(reason == MESSAGES_FULL);
                self.unit.inbox_paused_until = self.entry.now() + PAUSE_MS;
                self.unit.inbox.push_front(received);
            }
            Outcome::Busy(reason) => {
                self.log_error(&received.message.to, &received.message.name, &reason);
                self.unit.legacy_failures.push(received);
            }
            Outcome::Failed(_) | Outcome::Unknown(_) => self.unit.legacy_failures.push(received),
        }
    }

    /// Runs the first task of a waiting channel, and returns the fuel.
    pub(super) fn handle_waiting(&mut self, attempt: Attempt) -> Option<u64> {
        let (task, now) = (self.unit.backlog.begin(attempt)?, self.entry.now());
        let (outcome, fuel) = match &task.payload {
            Payload::Request(_, header) if header.deadline < now => {
                (Outcome::Unknown(EXPIRED.to_owned()), 0)
            }
            Payload::Message(received) | Payload::Request(received, _)
                if received.epoch <= self.unit.epoch =>
            {
                self.run_handler(&task.payload, received.message.allowance)
            }
            Payload::Reply(reply) => self.run_handler(&task.payload, reply.allowance),
            _ => (
                Outcome::Busy("the sender's version is not active yet".to_owned()),
                0,
            ),
        };
        self.unit.backlog.inbox_credit = fuel;
        if let Outcome::Busy(reason) = &outcome {
            let mut at = self.retry_at(reason, fuel);
            if let Payload::Request(_, header) = &task.payload {
                at = at.min(header.deadline + 1);
            }
            self.unit.backlog.postpone(attempt, at);
            return Some(fuel);
        }
        self.unit.backlog.advance(attempt.2, task.number, now);
        if let Payload::Request(received, header) = &task.payload {
            let response = match outcome {
                Outcome::Done(output) => Response::Ok(output),
                Outcome::Rejected { code, message } => Response::Rejected { code, message },
                _ => Response::NotDone(outcome.error_text()),
            };
            self.notify_sender(received, NoticeBody::Answer(header.id, response));
            self.release(&task);
            return Some(fuel);
        }
        match outcome {
            Outcome::Done(_) => self.release(&task),
            _ => self
                .unit
                .backlog
                .fail(task, TaskError::new(now, &outcome.error_text())),
        }
        Some(fuel)
    }

    /// Retries or discards a failed task. `is_bulk` is false if an operator has named the task.
    pub(super) fn resolve_task(
        &mut self,
        key: (Uuid, u64),
        resolution: &Resolution,
        is_bulk: bool,
    ) -> Option<()> {
        let (mut failed, error) = self.unit.backlog.failed.remove(&key)?;
        let Resolution::Retry(input) = resolution else {
            self.discard_task(&failed, &error);
            return Some(());
        };
        let now = self.entry.now();
        let mut retried = Ok(());
        if let Some(input) = input {
            let original = describe_payload(failed.number, &failed.payload, &error);
            self.unit.backlog.bytes -= failed.payload.bytes();
            if let Some(stored) = failed.payload.input_mut() {
                stored.clone_from(input);
                self.record_task(failed.payload.entity(), &original, Some(input));
            } else {
                retried = Err("its input cannot change: retry it as it is");
            }
            self.unit.backlog.bytes += failed.payload.bytes();
        }
        if let Err(reason) = retried.and_then(|()| self.retry(failed.clone(), is_bulk)) {
            let error = match &failed.payload {
                Payload::Service(request) => TaskError::new(now, &request.failure(reason)),
                Payload::Contradiction(_) => error,
                _ => TaskError::new(now, reason),
            };
            self.unit.backlog.fail(failed, error);
        }
        Some(())
    }

    /// Queues a failed task again, or returns the reason why it cannot be retried.
    fn retry(&mut self, mut task: BacklogTask, is_bulk: bool) -> Result<(), &'static str> {
        let now = self.entry.now();
        let channel = match &mut task.payload {
            Payload::Contradiction(_) => return Err(CONTRADICTED),
            Payload::Message(received) | Payload::Request(received, _) => {
                Arc::make_mut(&mut received.message).allowance = CHAIN_MAX;
                received.channel()
            }
            Payload::Reply(reply) => {
                Arc::make_mut(reply).allowance = CHAIN_MAX;
                (reply.to.key, reply.id)
            }
            Payload::Webhook(webhook) => {
                let active = self.unit.versions.active();
                let url = active.and_then(|(_, release)| release.webhook_url(&webhook.name));
                let url = url.ok_or("the webhook has no URL: deploy with --webhook NAME=URL")?;
                if !self.entry.may_enqueue() {
                    return Err(OUTBOX_FULL);
                }
                let webhook = Webhook {
                    url: url.to_owned(),
                    ..Webhook::clone(webhook)
                };
                self.release(&task);
                self.enqueue(webhook);
                return Ok(());
            }
            Payload::Service(request) => {
                let at = match now.millis_since(request.at) > RETRY_PERIOD_MS {
                    _ if !self.entry.may_enqueue() => return Err(OUTBOX_FULL),
                    true if is_bulk => return Err(KEY_EXPIRED),
                    true => now,
                    false => request.at,
                };
                self.entry.call_service(ServiceRequest {
                    at,
                    may_send: true,
                    ..ServiceRequest::clone(request)
                });
                self.unit.backlog.release(&task);
                return Ok(());
            }
        };
        self.unit.backlog.wait(channel, task, now);
        Ok(())
    }

    pub(super) fn enqueue(&mut self, webhook: Webhook) {
        self.unit.open_webhooks += 1;
        if self.entry.has_fault_isolation() {
            self.unit.quotas.open_webhook(&webhook.name);
        }
        self.entry.enqueue(webhook);
    }

    fn finish_webhook(&mut self, webhook: &Webhook, result: WebhookResult<'_>) {
        self.unit.open_webhooks = self.unit.open_webhooks.saturating_sub(1);
        self.unit.quotas.close_webhook(&webhook.name);
        let reason = match result {
            WebhookResult::Delivered => return,
            WebhookResult::Failed(reason) => reason,
            WebhookResult::Dropped => "an operator dropped it",
        };
        let text = format!("the webhook was not delivered: {reason}");
        self.log_error(&webhook.from, &webhook.name, &text);
        if !self.entry.has_fault_isolation() || self.unit.versions.active().is_none() {
            return;
        }
        let payload = Payload::Webhook(Arc::new(Webhook {
            // A retry looks up the URL in the version that is active then.
            url: String::new(),
            ..webhook.clone()
        }));
        let task = self
            .unit
            .backlog
            .admit(payload, self.entry.is_memory_full());
        if task.is_blocking {
            self.unit.quotas.open_webhook(&webhook.name);
        }
        let error = TaskError::new(self.entry.now(), reason);
        match result {
            WebhookResult::Dropped => self.discard_task(&task, &error),
            _ => self.unit.backlog.fail(task, error),
        }
    }
}
