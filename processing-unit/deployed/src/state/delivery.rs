//! Hands received messages to their handlers, and webhooks to the outbox. Those that fail or must wait go to the backlog.

use std::sync::Arc;

use super::backlog::{Attempt, BacklogTask, Channel, Payload, Received};
use super::calls::{PAUSE_MS, Task};
use super::entities::TaskError;
use super::quotas::MESSAGES_FULL;
use super::{Entry, UnitContext, Units};
use crate::interface::Kind;
use crate::messages::{Notice, NoticeBody, Outcome, UnitMessage, Webhook, WebhookResult};
use crate::runtime::Inputs;

/// Below `LEVEL_FAULT_ISOLATION`: after this many pauses in which the message quota has stayed full, messages that need it count as failed.
const PAUSES_MAX: u32 = 150;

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
        self.with_unit(entry, &webhook.from.unit, |work| {
            if webhook.epoch >= work.unit.first_epoch {
                work.finish_webhook(webhook, result);
            }
        });
        self.schedule();
    }
}

impl UnitContext<'_> {
    pub(super) fn receive(&mut self, epoch: u64, message: Arc<UnitMessage>) {
        let is_removed = self.unit.epoch > 0 && self.unit.versions.active().is_none();
        if epoch < self.unit.first_epoch || is_removed {
            return;
        }
        let (to, received) = (message.to.key, Received { epoch, message });
        if self.unit.backlog.has_tasks_for(to) {
            return self.queue_in_backlog(&received);
        }
        self.unit.inbox.push_back(received);
        if self.entry.has_containment() && self.suspended.contains(&to) {
            self.divert_inbox();
        }
    }

    /// Moves the messages for suspended entities, and for those with a backlog, from the inbox to the backlog.
    fn divert_inbox(&mut self) {
        for received in std::mem::take(&mut self.unit.inbox) {
            let to = received.message.to.key;
            match self.unit.backlog.has_tasks_for(to) || self.suspended.contains(&to) {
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
    pub(super) fn adopt_failed(&mut self) {
        for received in std::mem::take(&mut self.unit.failed) {
            let task = self.admit_to_backlog(&received);
            self.unit.backlog.fail(task, TaskError::unrecorded());
        }
        self.divert_inbox();
    }

    fn admit_to_backlog(&mut self, received: &Received) -> BacklogTask {
        let payload = Payload::Message(received.clone());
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
            _ if !task.is_blocking => {}
            Payload::Message(received) => {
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

    fn run_message(&mut self, message: &UnitMessage) -> (Outcome, u64) {
        self.run_logged(Task {
            to: &message.to,
            kind: Kind::Message,
            name: &message.name,
            inputs: Inputs {
                input: message.input.as_str().into(),
                sender: Some(message.from.local_name()),
                ..Inputs::default()
            },
            allowance: message.allowance,
            timer: None,
        })
    }

    /// Runs the message at a position of the inbox, and returns the fuel.
    pub(super) fn handle_message(&mut self, position: usize) -> Option<u64> {
        let received = self.unit.inbox.remove(position)?;
        let (outcome, fuel) = self.run_message(&received.message);
        let credit = &mut self.unit.backlog.inbox_credit;
        *credit = credit.saturating_sub(fuel);
        match outcome {
            Outcome::Done(_) => self.acknowledge(&received),
            _ if !self.entry.has_containment() => self.settle_without_backlog(received, outcome),
            Outcome::Busy(reason) => {
                let (task, at) = (
                    self.admit_to_backlog(&received),
                    self.retry_at(&reason, fuel),
                );
                self.unit.backlog.wait(received.channel(), task, at);
                self.divert_inbox();
            }
            _ => {
                let task = self.admit_to_backlog(&received);
                self.unit.backlog.fail(
                    task,
                    TaskError::new(self.entry.now(), &outcome.error_text()),
                );
                self.divert_inbox();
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
                self.unit.failed.push(received);
            }
            Outcome::Failed(_) | Outcome::Unknown(_) => self.unit.failed.push(received),
        }
    }

    /// Runs the first message of a waiting channel, and returns the fuel.
    pub(super) fn handle_waiting(&mut self, attempt: Attempt) -> Option<u64> {
        let (task, now) = (self.unit.backlog.begin(attempt)?, self.entry.now());
        let (outcome, fuel) = match &task.payload {
            Payload::Message(received) if received.epoch <= self.unit.epoch => {
                self.run_message(&received.message)
            }
            _ => (
                Outcome::Busy("the sender's version is not active yet".to_owned()),
                0,
            ),
        };
        self.unit.backlog.inbox_credit = fuel;
        if let Outcome::Busy(reason) = &outcome {
            let at = self.retry_at(reason, fuel);
            self.unit.backlog.postpone(attempt, at);
            return Some(fuel);
        }
        self.unit.backlog.advance(attempt.2, task.number, now);
        match outcome {
            Outcome::Done(_) => self.release(&task),
            _ => self
                .unit
                .backlog
                .fail(task, TaskError::new(now, &outcome.error_text())),
        }
        Some(fuel)
    }

    pub(super) fn enqueue(&mut self, webhook: Webhook) {
        self.unit.open_webhooks += 1;
        if self.entry.has_containment() {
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
        if !self.entry.has_containment() || self.unit.versions.active().is_none() {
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
