//! Projections: the SQL tables that the pump derives from change events, with a folder for each area.
//!
//! ```text
//!   changes ──► planner (pure) ──► rows ──► statements ──► the pump's transaction
//! ```
//!
//! [`planner`] and [`statements`] call the modules of the same names in each area. The areas `accounts` and `desk` have no tables
//! of their own: their state is in [`records`].

mod auctions;
mod copy;
mod payments;
pub(crate) mod planner;
mod records;
pub(crate) mod rows;
pub(crate) mod statement_builder;
pub(crate) mod statements;
#[cfg(test)]
mod tests;
mod ticketing;
pub(crate) mod undo;
mod values;

pub use values::stored_json;
