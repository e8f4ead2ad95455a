//! The applications' part of the database: their migrations, reports, verification, purchase log and archived entities.
//!
//! The pump gets [`Apps`] and [`start_tasks`]. The crate `app-projections` maps changes to rows.

#![allow(missing_docs, reason = "only this workspace uses the crate")]

mod application;
pub mod audit;
mod ended;
mod export;
pub mod history;
pub mod purchases;
mod refill;
pub mod reports;
pub mod resync;
mod schema;
mod tasks;
#[cfg(test)]
mod tests;
mod undo;
pub mod verify;

pub use application::Apps;
pub use ended::start_tasks;
pub use history::decode_change;
