//! The commands, queries and change events of suspended work.
//!
//! Work is suspended when an operator skips a deadline, cross-partition message or job result that panicked.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::domain::message::{self, ChangeKind, rejections};
use crate::feature_level::LEVEL_FAULT_ISOLATION;
use crate::ids::UserId;
use crate::moment::Moment;
use crate::money::Money;

/// Messages queue behind a skipped one until their entity has this many items. Further messages overtake it.
pub const QUEUED_MAX: usize = 1_024;
/// The same limit in logical bytes.
pub const QUEUED_BYTES_MAX: u64 = 1 << 20;
/// The most items in a partition's [`Listing`].
pub const LISTED_MAX: usize = 1_000;

/// An operator's decision on suspended work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the fields are those of `Item`")]
pub enum Command {
    /// Delivers an entity's stored messages and job results, and lets its deadlines fire again.
    Resume { entity: Uuid },
    /// Deletes one stored message or job result.
    Discard { entity: Uuid, id: Uuid },
}

impl message::Command for Command {
    fn entity(&self, _: UserId) -> Uuid {
        let (Self::Resume { entity } | Self::Discard { entity, .. }) = self;
        *entity
    }

    fn since(&self) -> u16 {
        LEVEL_FAULT_ISOLATION
    }

    fn adds_data(&self) -> bool {
        false
    }
}

/// The result of a [`Command`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Done {
    /// The command's entity.
    pub entity: Uuid,
    /// The number of items that were resumed or discarded; 0 if there was none.
    pub items: u64,
}

rejections! {
    /// The command panicked, and an operator has skipped it.
    #[error(
        "this request hit a bug in the server, and an operator has skipped it; it had no effect. Do not repeat it until the \
         operator has installed a fix, and then use a new key"
    )]
    CommandSkipped {} => "command_skipped",
    /// The command's outcome depends on a suspended deadline. A retry with the same key runs the command again.
    #[error(
        "this request depends on a deadline that is suspended after a bug in the server; try again when the operator has \
         resumed it"
    )]
    EntitySuspended {} => "entity_suspended",
    /// Deadlines are part of their entity's state.
    #[error("deadlines cannot be discarded: resume their entity")]
    NotDiscardable {} => shared_code "bad_request",
    /// The caller is not a manager.
    #[error("only managers may resume or discard suspended work")]
    Forbidden {} => shared_code "forbidden",
}

/// Lists the suspended work of a whole partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Query {}

impl message::Query for Query {
    fn entity(&self, by: UserId) -> Uuid {
        by.0
    }
}

/// A partition's suspended work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Listing {
    /// Skipped items before queued ones, and then the oldest first.
    pub items: Vec<Item>,
    /// The number of items beyond [`LISTED_MAX`].
    pub omitted: u64,
}

/// The kinds of suspended work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ItemKind {
    /// All deadlines of the entity.
    Deadlines,
    /// A cross-partition message.
    Message,
    /// The result of an outbox job.
    JobResult,
}

/// A piece of suspended work. It contains no personal data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(inline)]
pub struct Item {
    /// Identifies the item for [`Command::Discard`].
    pub id: Uuid,
    /// The entity that the work belongs to.
    pub entity: Uuid,
    /// The kind of work.
    pub kind: ItemKind,
    /// When the item was stored.
    pub since: Moment,
    /// Whether the item was not skipped itself, and only waits behind another.
    pub is_queued: bool,
    /// The type of a message or job, such as `Wallet.Credit`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The sender of a message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Uuid>,
    /// The amount that a message moves or reserves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub money: Option<Money>,
    /// The payment that a job result is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payment_id: Option<Uuid>,
}

/// A skip, or an operator's later decision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "`by` is the operator's user ID")]
pub enum Change {
    /// The command with this idempotency key, in hexadecimal. It is not decoded, so its entity is unknown.
    CommandSkipped {
        key: String,
    },
    /// Work was skipped and stored. Decoding it could panic again, so the item has no `money` or `payment_id`.
    Suspended(Box<Item>),
    Resumed {
        entity: Uuid,
        items: u64,
        by: UserId,
    },
    Discarded {
        item: Box<Item>,
        by: UserId,
    },
}

impl message::ChangeEvent for Change {
    fn kind(&self) -> ChangeKind {
        match self {
            Self::CommandSkipped { .. } => ChangeKind::logged("command_skipped", Uuid::nil()),
            Self::Suspended(item) => ChangeKind::logged("work_suspended", item.entity),
            Self::Resumed { entity, .. } => ChangeKind::logged("work_resumed", *entity),
            Self::Discarded { item, .. } => ChangeKind::logged("work_discarded", item.entity),
        }
    }
}
