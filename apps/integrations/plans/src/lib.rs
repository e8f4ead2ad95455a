//! Imports seating plans from other systems as halls. Pure: it takes bytes, and returns a hall or a list of errors.
//!
//! ```text
//!   file ─► pretix, seats.io, Seatmap.pro ─► draft ─► aisles, ranks, scale ─┐
//!     ├───► a table of seat ranges ────────► draft ─────────────────────────┼─► prices, seats held back ─► plan
//!     └───► a hall in the API's format ────► draft ─────────────────────────┘
//! ```
//!
//! Invariants: seats are counted before they are allocated; no seat appears twice; every guess and every omission is reported in a
//! note.

mod categories;
mod draft;
mod drawing;
mod fields;
mod geometry;
mod manifest;
mod native;
mod options;
mod output;
mod plan;
mod pretix;
mod ranges;
mod ranking;
mod seatmap_pro;
mod seatsio;
mod source;
mod words;

pub use manifest::FIELDS;
pub use options::ImportOptions;
pub use plan::{Category, Format, Landmark, Plan, Row, RowPrice, Seats, Section};
pub use source::Source;
