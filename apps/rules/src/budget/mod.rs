//! Byte budgets of entities.
//!
//! An entity is everything that the domains keep under one ID: an event with its hall, tickets, orders and waiting room;
//! an auction; a sale with lots; a desk; a user. Each domain reports its part (`Domain::bytes_of`), and each command says
//! whether it grows the entity (`Command::adds_data`). The unit compares the sum with the budget in one place, before any domain sees the
//! command.
//!
//! Commands that finish an entity, deadlines and cross-partition messages are not checked. Their growth is bounded by the
//! entity's content: one refund and one check-in for a ticket, one invoice line for a lot.

mod reserves;
mod space;

pub use processing_unit::budget::*;
pub use reserves::RESERVE_BYTES;
pub(crate) use reserves::{Reserve, Reserves};
pub use space::BudgetDomain;
