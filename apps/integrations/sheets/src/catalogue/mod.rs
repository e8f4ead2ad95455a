//! Reads an auction house's catalogue: its lots, their consignors, and the names of their pictures.

mod lots;
pub mod pictures;
pub mod sale;

pub use lots::{Defaults, FIELDS, Lot, REPEATED, euro, read};
