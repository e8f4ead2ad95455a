//! The messages of the platform's own domains: deployed units, suspended work and destructive acts.
//!
//! Variants are stored by name. An application's enums have the same variants beside their own, and so read these bytes too.

use serde::{Deserialize, Serialize};

use crate::common::named::from_bytes;
use crate::domain::message;
pub use crate::domain::message::{Audience, ChangeKind, JobKind, RecordKey};
pub use crate::domain::unread_messages::UnreadMessages;
use crate::ids::Actor;
pub use crate::jobs::encode_result;
use crate::units::messages as units;
use crate::{acts, budget, domain_enums, suspension};

domain_enums! {
    Command: message::Command { Suspension(suspension::Command), Units(units::Command), Acts(acts::ActRecord), }

    #[derive(thiserror::Error)]
    Rejection: message::Rejection {
        #[error(transparent)] Budget(budget::Rejection),
        #[error(transparent)] Suspension(suspension::Rejection),
    }

    DomainChange: message::ChangeEvent { Suspension(suspension::Change), Units(units::Change), Acts(acts::ActRecord), }

    /// The body of a cross-partition message.
    Notice: message::Notice { Units(units::Notice), }

    /// The current state of an object: one row in SQL.
    Record: message::Record { UnitRow(units::Row), Deployment(units::Deployment), }
}

/// A command with its caller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Issued<C = Command> {
    #[serde(with = "crate::ids::with_roles")]
    pub by: Actor,
    #[serde(rename = "order")]
    pub command: C,
}

/// The result of a successful command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Done {
    Suspension(suspension::Done),
    Units(units::Reply),
    Acts(acts::Recorded),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(
    clippy::large_enum_variant,
    reason = "the large variant is the usual one"
)]
pub enum DomainQuery {
    Suspension(suspension::Query),
    Units(units::Query),
    /// The current records from the slot `first` on, without the first `skip`. A grid with applications includes their records,
    /// which [`Answer`] cannot decode.
    RecordPage {
        first: u16,
        skip: u64,
    },
    /// The cross-partition messages that cannot be decoded yet.
    Unread,
}

/// The response to a [`DomainQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    Suspension(suspension::Listing),
    Units(units::Answer),
    RecordPage {
        records: Vec<Record>,
        /// The `first` and `skip` of the next page, if there is one.
        next: Option<(u16, u64)>,
    },
    Unread(Vec<UnreadMessages>),
}

/// The body of an outbox job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Task {
    UnitWebhook(units::UnitWebhook),
    UnitRequest(units::ServiceRequest),
}

/// `None` if the job is not the platform's.
pub fn decode_task(body: &[u8]) -> Option<Task> {
    from_bytes(body).ok()
}
