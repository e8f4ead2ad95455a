//! Sends webhooks to other systems when a request is decided.
//!
//! ```text
//!   solved, closed, cancelled, opened again ──► a signal for each receiver ──► outbox job ─► taken ──► the next one
//!                                                        ▲                        └─► given up ──► the next one
//!                                                        └──────── SendAgain ◄──────────────┘
//! ```

use std::sync::Arc;

use super::messages::{
    DeskReceivers, DeskRole, Done, Receiver, Rejection, SendAgain, SetReceivers,
};
use super::receivers::{ReceiverState, WebhookKind, body};
use super::request::{DeskRequest, RequestStatus};
use super::work::{PAUSE_MS, Work};
use crate::desk::webhook::{Webhook, WebhookOutcome};
use crate::ids::Actor;
use crate::messages::{JobClass, Task, enqueue_job};

/// The maximum number of webhook receivers at a desk.
pub const RECEIVERS_MAX: usize = 8;
/// The longest name of a receiver, in bytes.
const NAME_BYTES_MAX: usize = 100;
/// The longest address of a receiver, in bytes.
const URL_BYTES_MAX: usize = 2_000;

impl Work<'_, '_> {
    /// Queues a webhook for each receiver if a request was decided or reopened.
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

    /// Creates an outbox job for the next signal of each idle receiver.
    pub(super) fn send_waiting(&mut self) {
        for receiver in &mut self.desk.receivers {
            let Some(next) = receiver.next() else {
                continue;
            };
            let number = next.number;
            if JobClass::Optional.has_room(self.context) {
                enqueue_job(self.context, self.desk_id, &Task::Signal(next));
                Arc::make_mut(receiver).begin(number);
            } else {
                let later = self.context.now() + PAUSE_MS;
                self.desk.rules.round_at.get_or_insert(later);
            }
        }
    }

    /// Records a signal's outcome, which is `None` if an operator dropped the job.
    pub(super) fn finish_webhook(&mut self, webhook: &Webhook, outcome: Option<WebhookOutcome>) {
        // The outcome of a delivery to a former URL is ignored.
        let is_theirs = |receiver: &&mut Arc<ReceiverState>| {
            receiver.id == webhook.receiver && receiver.url == webhook.url
        };
        let Some(receiver) = self.desk.receivers.iter_mut().find(is_theirs) else {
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
        let wanted = command.receivers;
        let is_text = |text: &str, bytes_max: usize| {
            let is_long = text.is_empty() || text.len() > bytes_max;
            !is_long && !text.contains(|one: char| one.is_control())
        };
        let is_right = |one: &Receiver| {
            let same = wanted.iter().filter(|other| other.name == one.name);
            is_text(&one.name, NAME_BYTES_MAX)
                && is_text(&one.url, URL_BYTES_MAX)
                && same.count() == 1
        };
        if wanted.len() > RECEIVERS_MAX || !wanted.iter().all(is_right) {
            return Err(Rejection::Invalid(format!(
                "receivers: at most {RECEIVERS_MAX}, each with an address and a name of its own"
            )));
        }
        let mut known = std::mem::take(&mut self.desk.receivers);
        for Receiver { name, url } in wanted {
            let place = known.iter().position(|receiver| receiver.name == name);
            let mut receiver = match place {
                Some(place) => known.swap_remove(place),
                None => {
                    let id = self.context.mint_id();
                    Arc::new(ReceiverState::new(id, name, url.clone()))
                }
            };
            if receiver.url != url {
                Arc::make_mut(&mut receiver).move_to(url);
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

    /// Retries a failed signal, before the later ones that wait.
    pub(super) fn send_again(&mut self, by: Actor, command: SendAgain) -> Result<Done, Rejection> {
        if self.desk.rules.role(by) != Some(DeskRole::Lead) {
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
