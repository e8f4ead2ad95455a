//! Writes the grid's change events to PostgreSQL, and reads them back for reports, audits and restores.
//!
//! ```text
//!   feed of a partition ──► partition writer ──► planner (pure) ──► one SQL transaction:
//!   (only on its leader)     │                                      fence, changes, projections
//!                            └◄── reopen at the checkpoint ◄─────── any outcome but a clean commit
//! ```
//!
//! [`pump`] is the engine, and [`projections`] maps changes to the tables of each area. [`database`] connects to a server or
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

#[macro_use]
mod columns;

pub mod archive;
pub mod audit;
pub mod bare_rate;
pub mod database;
pub mod export;
pub mod history;
pub mod line_files;
mod projections;
pub mod pump;
pub mod reports;
pub mod schema;
mod unit_views;
pub mod verify;
