//! The command and the rejections of byte budgets.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::domain::message::{self, rejections};
use crate::feature_level::LEVEL_BUDGETS;
use crate::ids::UserId;

/// The budget of every entity for which no manager has set another, in logical bytes.
pub const BUDGET_BYTES_DEFAULT: u64 = 128 << 20;
/// The largest budget that a manager can set.
pub const BUDGET_BYTES_MAX: u64 = 256 << 20;

/// Set the byte budget of one event, auction, sale, desk or user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetBudget {
    /// The entity's ID.
    pub entity: Uuid,
    /// From 1 to 268,435,456. Leave it out to return to the default, 134,217,728.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
}

impl message::Command for SetBudget {
    fn entity(&self, _: UserId) -> Uuid {
        self.entity
    }

    fn since(&self) -> u16 {
        LEVEL_BUDGETS
    }

    fn adds_data(&self) -> bool {
        false
    }
}

/// The byte budget of an entity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EntityBudget {
    /// The entity's ID.
    pub entity: Uuid,
    /// The logical size from which additions are rejected.
    pub budget_bytes: u64,
}

rejections! {
    /// The entity has reached its byte budget, and the command would add to it.
    #[error(
        "this event, auction, sale, desk or account has reached its size limit and accepts no additions; payments, refunds, \
         check-ins and cancellations still work. Ask the operator to raise its budget"
    )]
    EntityFull {} => "entity_full",
    /// A node is short of memory, and the command would add data. A retry with the same key runs the command again.
    #[error(
        "the grid's memory is full, so nothing was added; paying, cancelling, deleting and reading still work. Try again \
         later, or ask the operator to archive or delete data, or to add memory"
    )]
    MemoryFull {} => shared_code "memory_full",
    /// The budget is out of range.
    #[error("bytes: from 1 to {BUDGET_BYTES_MAX}")]
    OutOfRange {} => shared_code "bad_request",
    /// The caller is not a manager.
    #[error("only managers may set budgets")]
    Forbidden {} => shared_code "forbidden",
    /// The caller is a manager who bids in the sale.
    #[error("you have a paddle in this sale: ask another manager")]
    CallerBids {} => shared_code "forbidden",
}
