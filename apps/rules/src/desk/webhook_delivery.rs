//! Sends webhooks to other systems when a request ends or is reopened.
//!
//! ```text
//!   solved, closed, cancelled, reopened ──► a webhook for each receiver ──► outbox job ──► delivered or failed ──► the next one
//!   SendAgain ──► a failed webhook is queued again
//! ```

use std::sync::Arc;

use processing_unit::webhook::{Webhook, WebhookOutcome};

use super::messages::{
    DeskReceivers, DeskRole, Done, Receiver, Rejection, SendAgain, SetReceivers,
};
use super::receivers::{ReceiverState, WebhookKind, body};
use super::request::{DeskRequest, RequestStatus};
use super::work::{DeskWriter, RETRY_DELAY_MS};
use crate::ids::Actor;
use crate::messages::{JobClass, Task, enqueue_job};

/// The maximum number of webhook receivers at a desk.
pub const RECEIVERS_MAX: usize = 8;
const NAME_BYTES_MAX: usize = 100;
const URL_BYTES_MAX: usize = 2_000;

impl DeskWriter<'_, '_> {
    /// Queues a webhook for each receiver if a request was solved, closed, cancelled or reopened.
    pub(super) fn enqueue_webhooks(&mut self, before: RequestStatus, request: &DeskRequest) {
        let Some(kind) = WebhookKind::of(before, request.status) else {
            return;
        };
        let at = self.context.now().into();
        let body: Arc<str> = body(kind, at, request).into();
        for receiver in &mut self.desk.receivers {
            Arc::make_mut(receiver).push(kind, at, Arc::clone(&body));
        }
        self.send_waiting();
    }

    /// Creates an outbox job for the next webhook of each idle receiver.
    pub(super) fn send_waiting(&mut self) {
        for receiver in &mut self.desk.receivers {
            let Some(next) = receiver.next() else {
                continue;
            };
            let number = next.number;
            if JobClass::Optional.has_room(self.context) {
                enqueue_job(self.context, self.desk_id, &Task::Signal(next));
                Arc::make_mut(receiver).mark_in_flight(number);
            } else {
                let later = self.context.now() + RETRY_DELAY_MS;
                self.desk.config.round_at.get_or_insert(later);
            }
        }
    }

    /// Records a delivery's outcome, which is `None` if an operator dropped the job.
    pub(super) fn finish_webhook(&mut self, webhook: &Webhook, outcome: Option<WebhookOutcome>) {
        // The outcome of a delivery to a former URL is ignored.
        let is_target = |receiver: &&mut Arc<ReceiverState>| {
            receiver.id == webhook.receiver && receiver.url == webhook.url
        };
        let Some(receiver) = self.desk.receivers.iter_mut().find(is_target) else {
            return;
        };
        if Arc::make_mut(receiver).finish(webhook.number, outcome, self.context.feature_level()) {
            self.send_waiting();
        }
    }

    /// Replaces the receivers, and enables all of them. Only managers may, because nodes connect to these URLs.
    pub(super) fn set_receivers(
        &mut self,
        by: Actor,
        command: SetReceivers,
    ) -> Result<Done, Rejection> {
        if !by.is_manager {
            return Err(Rejection::NotManager {});
        }
        let requested = command.receivers;
        let is_text = |text: &str, bytes_max: usize| {
            let has_bad_length = text.is_empty() || text.len() > bytes_max;
            !has_bad_length && !text.contains(|one: char| one.is_control())
        };
        let is_valid = |one: &Receiver| {
            let same = requested.iter().filter(|other| other.name == one.name);
            is_text(&one.name, NAME_BYTES_MAX)
                && is_text(&one.url, URL_BYTES_MAX)
                && same.count() == 1
        };
        if requested.len() > RECEIVERS_MAX || !requested.iter().all(is_valid) {
            return Err(Rejection::Invalid(format!(
                "receivers: at most {RECEIVERS_MAX}, each with an address and a name of its own"
            )));
        }
        let mut previous = std::mem::take(&mut self.desk.receivers);
        for Receiver { name, url } in requested {
            let index = previous.iter().position(|receiver| receiver.name == name);
            let mut receiver = match index {
                Some(index) => previous.swap_remove(index),
                None => {
                    let id = self.context.mint_id();
                    Arc::new(ReceiverState::new(id, name, url.clone()))
                }
            };
            if receiver.url != url {
                Arc::make_mut(&mut receiver).set_url(url);
            }
            if receiver.is_disabled {
                Arc::make_mut(&mut receiver).is_disabled = false;
            }
            self.desk.receivers.push(receiver);
        }
        self.emit_settings(by.user);
        self.send_waiting();
        let receivers = self.desk.receivers.iter();
        let receivers = receivers.map(|receiver| receiver.id).collect();
        Ok(Done::Receivers(DeskReceivers { receivers }))
    }

    /// Retries a failed webhook, before the later ones that wait.
    pub(super) fn retry_webhook(
        &mut self,
        by: Actor,
        command: SendAgain,
    ) -> Result<Done, Rejection> {
        if self.desk.config.role(by) != Some(DeskRole::Lead) {
            return Err(Rejection::NotLead {});
        }
        let mut receivers = self.desk.receivers.iter_mut();
        let receiver = receivers.find(|receiver| receiver.id == command.receiver);
        let receiver = receiver.ok_or(Rejection::NotGivenUp {})?;
        let webhook = Arc::make_mut(receiver).retry(command.number);
        let webhook = webhook.ok_or(Rejection::NotGivenUp {})?;
        self.send_waiting();
        Ok(Done::Signal(webhook))
    }
}
