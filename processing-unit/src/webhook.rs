//! The outbox job of an outgoing webhook.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::domain::message::{self, JobKind};
use crate::moment::Moment;

/// An outgoing webhook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Webhook {
    /// The receiver's ID, which stays the same when its URL changes.
    pub receiver: Uuid,
    /// The receiver's URL, as it was entered.
    pub url: String,
    /// Counted for each receiver, from 1. The next one is sent when this one is done.
    pub number: u64,
    /// The type of the change, such as `request.solved`.
    pub kind: String,
    /// The time of the change.
    pub at: Moment,
    /// JSON, identical in every attempt, without personal data.
    pub body: String,
}

impl message::Task for Webhook {
    fn kind(&self) -> JobKind {
        JobKind::WEBHOOK
    }
}

/// The result of a webhook's delivery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WebhookOutcome {
    /// The receiver accepted the webhook.
    #[serde(rename = "Taken")]
    Delivered {
        /// The HTTP status of the response.
        status: u16,
    },
    /// The delivery failed permanently.
    #[serde(rename = "Refused")]
    Failed {
        /// The HTTP status, if there was a response.
        status: Option<u16>,
        /// A description of the error.
        reason: String,
    },
}
