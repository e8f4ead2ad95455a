//! Projections: the applications' tables that the pump derives from change events, with a folder for each area.
//!
//! ```text
//!   changes ──► planner (pure) ──► rows ──► statements ──► the pump's transaction
//! ```
//!
//! [`planner`] and [`statements`] call the modules of the same names in each area. The areas `accounts` and `desk` have no tables
//! of their own: their state is in `records`.
//!
//! This code runs for every change, so it is a crate of its own with full optimisation. Its tests are in `app-sql`.

#![allow(missing_docs, reason = "only this workspace uses the crate")]

mod auctions;
mod hosts;
mod payments;
pub mod planner;
pub mod purchases;
pub mod rows;
pub mod statements;
mod ticketing;
