//! Writes the grid's change events to PostgreSQL, and reads them back for reports, audits and restores.
//!
//! ```text
//!   feed of a partition ──► partition writer ──► planner (pure) ──► one SQL transaction:
//!   (only on its leader)     │                                      fence, changes, projections
//!                            └◄── reopen at the checkpoint ◄─────── any outcome but a clean commit
//! ```
//!
//! [`pump`] is the engine, and an [`SqlApplication`] maps changes to rows. [`database`] connects to a server or
//! starts one.
//!
//! Invariants:
//! - Every change is written exactly once, in its partition's order. Its rows commit together with the partition's checkpoint, and
//!   only if the checkpoint and the leader's term are the expected ones.
//! - A log entry is never split over two transactions.
//! - Writers buffer a bounded amount, so memory does not grow during a database outage.
//! - A change that the database rejects goes to the table `dead_letter`, followed by the later changes of the same entity. Other
//!   entities continue.
//!
//! The pump makes no business decisions, and commands do not wait for it.

#![allow(missing_docs, reason = "only this workspace uses the crate")]

// The test fixtures are also compiled in the applications' crate.
#[cfg(test)]
extern crate self as data_pump;

#[macro_use]
pub mod columns;

mod application;
pub mod archive;
pub mod audit;
pub mod bare_rate;
pub mod database;
pub mod export;
pub mod history;
pub mod line_files;
mod no_apps;
pub mod projections;
pub mod pump;
pub mod reports;
pub mod schema;
pub mod standby;
mod unit_views;
mod varint;
pub mod verify;

pub use application::{Schema, SqlApplication, SqlFile};

/// For tests that write an application's changes without a grid.
#[doc(hidden)]
pub mod internals {
    pub use crate::archive::left_out::drop_changes;
    pub use crate::archive::log_archiver::LogArchiver;
    pub use crate::audit::signing::Signing;
    pub use crate::projections::rows::WriteOutcome;
    pub use crate::pump::connections::Connections;
    pub use crate::pump::service_stats::{Gateway, write as write_request_stats};
    pub use crate::pump::transaction::WritePosition;
    pub use crate::schema::months::maintain_months;
}
