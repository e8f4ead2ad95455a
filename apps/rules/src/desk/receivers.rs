//! A webhook receiver and its queue of webhooks, which are delivered in order, one at a time.

use std::collections::VecDeque;
use std::fmt::Write as _;
use std::sync::Arc;

use processing_unit::webhook::{Webhook, WebhookOutcome};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::request::{DeskRequest, RequestStatus};
use crate::LEVEL_ACCESS_CONTROL;
use crate::moment::Moment;

/// How many webhooks a receiver keeps. Older ones are dropped, even if they were not sent.
pub const WEBHOOKS_KEPT_MAX: usize = 10_000;
/// The stored length of the reason for a failed delivery.
const REASON_BYTES_MAX: usize = 300;
/// The HTTP status by which a receiver asks for no more webhooks (Standard Webhooks).
const GONE: u16 = 410;
/// Shown with the webhook that disabled its receiver.
const DISABLED: &str = "it answers 410 Gone, so later signals wait: send this one again, or save the receivers, to resume";

/// The change of status that a webhook reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SignalKind")]
pub enum WebhookKind {
    /// The request was solved.
    #[serde(rename = "request.solved")]
    Solved,
    /// The request was closed.
    #[serde(rename = "request.closed")]
    Closed,
    /// The client cancelled the request.
    #[serde(rename = "request.cancelled")]
    Cancelled,
    /// The request was solved or had ended, and is open again.
    #[serde(rename = "request.reopened")]
    Reopened,
}

impl WebhookKind {
    /// The webhook's `type`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Solved => "request.solved",
            Self::Closed => "request.closed",
            Self::Cancelled => "request.cancelled",
            Self::Reopened => "request.reopened",
        }
    }

    /// The kind of webhook that a change of status triggers, if any.
    pub(super) const fn of(before: RequestStatus, after: RequestStatus) -> Option<Self> {
        match (before, after) {
            (RequestStatus::Solved, RequestStatus::Solved)
            | (RequestStatus::Closed, RequestStatus::Closed)
            | (RequestStatus::Cancelled, RequestStatus::Cancelled) => None,
            (_, RequestStatus::Solved) => Some(Self::Solved),
            (_, RequestStatus::Closed) => Some(Self::Closed),
            (_, RequestStatus::Cancelled) => Some(Self::Cancelled),
            (before, _) if !before.is_open() => Some(Self::Reopened),
            _ => None,
        }
    }
}

/// The delivery status of a webhook.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "SignalStage")]
pub enum WebhookStage {
    /// It is queued, or is being attempted.
    Waiting,
    /// The receiver accepted it.
    Taken,
    /// Delivery has failed, and is no longer retried.
    GivenUp,
}

/// An outgoing webhook and its delivery status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SignalNow")]
pub struct WebhookStatus {
    /// Its number at this receiver, from 1.
    pub number: u64,
    /// The change that it reports.
    pub kind: WebhookKind,
    /// When the change happened.
    pub at: Moment,
    /// Its delivery status.
    pub stage: WebhookStage,
    /// The HTTP status of the receiver's last response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<u16>,
    /// The error, if delivery has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct QueuedWebhook {
    pub(super) now: WebhookStatus,
    body: Arc<str>,
}

/// A receiver and its recent webhooks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ReceiverState {
    pub(super) id: Uuid,
    pub(super) name: String,
    pub(super) url: String,
    /// The number of the newest webhook.
    told: u64,
    /// The webhook that is being sent. The next one waits for it, even if it has been dropped from `signals` for its age.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    under_way: Option<u64>,
    /// Set by a 410. Webhooks are still queued, but none is sent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_disabled: bool,
    /// The webhooks, oldest first.
    pub(super) signals: VecDeque<QueuedWebhook>,
}

impl ReceiverState {
    pub(super) fn new(id: Uuid, name: String, url: String) -> Self {
        Self {
            id,
            name,
            url,
            told: 0,
            under_way: None,
            is_disabled: false,
            signals: VecDeque::new(),
        }
    }

    /// Changes the URL. The webhook that was in flight is sent again, to the new URL.
    pub(super) fn set_url(&mut self, url: String) {
        self.url = url;
        self.under_way = None;
    }

    fn webhook_mut(&mut self, number: u64) -> Option<&mut QueuedWebhook> {
        let first = self.signals.front()?.now.number;
        self.signals.get_mut(number.checked_sub(first)? as usize)
    }

    pub(super) fn push(&mut self, kind: WebhookKind, at: Moment, body: Arc<str>) {
        self.told += 1;
        if self.signals.len() >= WEBHOOKS_KEPT_MAX {
            self.signals.pop_front();
        }
        let now = WebhookStatus {
            number: self.told,
            kind,
            at,
            stage: WebhookStage::Waiting,
            status: None,
            reason: None,
        };
        self.signals.push_back(QueuedWebhook { now, body });
    }

    /// The next webhook to send, unless one is in flight or the receiver is disabled.
    pub(super) fn next(&self) -> Option<Webhook> {
        if self.under_way.is_some() || self.is_disabled {
            return None;
        }
        let mut webhooks = self.signals.iter();
        let next = webhooks.find(|webhook| webhook.now.stage == WebhookStage::Waiting)?;
        Some(Webhook {
            receiver: self.id,
            url: self.url.clone(),
            number: next.now.number,
            kind: next.now.kind.as_str().to_owned(),
            at: next.now.at,
            body: next.body.to_string(),
        })
    }

    pub(super) fn mark_in_flight(&mut self, number: u64) {
        self.under_way = Some(number);
    }

    /// Records a delivery's outcome, which is `None` if an operator dropped the job. Returns whether it was the one in flight.
    pub(super) fn finish(
        &mut self,
        number: u64,
        mut outcome: Option<WebhookOutcome>,
        feature_level: u16,
    ) -> bool {
        if self.under_way != Some(number) {
            return false;
        }
        self.under_way = None;
        if feature_level >= LEVEL_ACCESS_CONTROL
            && let Some(WebhookOutcome::Failed {
                status: Some(GONE),
                reason,
            }) = &mut outcome
        {
            self.is_disabled = true;
            DISABLED.clone_into(reason);
        }
        if let Some(QueuedWebhook { now, .. }) = self.webhook_mut(number) {
            (now.stage, now.status, now.reason) = match outcome {
                Some(WebhookOutcome::Delivered { status }) => {
                    (WebhookStage::Taken, Some(status), None)
                }
                Some(WebhookOutcome::Failed { status, mut reason }) => {
                    reason.truncate(reason.floor_char_boundary(REASON_BYTES_MAX));
                    (WebhookStage::GivenUp, status, Some(reason))
                }
                None => (WebhookStage::GivenUp, None, None),
            };
        }
        true
    }

    /// Queues a failed webhook again, and enables the receiver.
    pub(super) fn retry(&mut self, number: u64) -> Option<WebhookStatus> {
        let now = &mut self.webhook_mut(number)?.now;
        if now.stage != WebhookStage::GivenUp {
            return None;
        }
        now.stage = WebhookStage::Waiting;
        let now = now.clone();
        self.is_disabled = false;
        Some(now)
    }
}

/// The JSON body, in the shape of Standard Webhooks. It holds only IDs, numbers and fixed words, so nothing needs escaping.
pub(super) fn body(kind: WebhookKind, at: Moment, request: &DeskRequest) -> String {
    let DeskRequest {
        request_id,
        desk_id,
        number,
        client,
        ..
    } = request;
    let (kind, status) = (kind.as_str(), request.status.as_str());
    let mut text = format!(
        r#"{{"type":"{kind}","timestamp":"{at}","data":{{"desk_id":"{desk_id}","request_id":"{request_id}","number":{number},"status":"{status}","client":"{client}""#
    );
    if let Some(about) = request.about {
        let (kind, id) = (about.kind.as_str(), about.id);
        // Writing to a `String` cannot fail.
        let _ = write!(text, r#","about":{{"kind":"{kind}","id":"{id}"}}"#);
    }
    text + "}}"
}
