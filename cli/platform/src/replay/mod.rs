//! Reads an entity's history from the database and the grid's log, and hands it to a [`Renderer`], one log entry at a time.
//!
//! Invariants:
//!
//! * Changes arrive in log order and exactly once, from either source.
//! * The output depends only on the changes, so both sources give the same result.
//! * Memory does not grow with the length of the history.

mod entries;
mod source;
mod unit;

pub use entries::Entry;
pub(crate) use source::{HistorySources, SourceChoice};
pub(crate) use unit::{UnitFormat, UnitHistory};

/// Renders a history's entries, in log order.
pub trait Renderer<C = Box<dyn processing_unit::AnyChange>> {
    /// Processes the next entry. Without `is_shown`, the entry precedes the requested range and only updates the renderer's state.
    fn entry(&mut self, entry: &Entry<C>, is_shown: bool) -> anyhow::Result<()>;

    /// Completes the output, and returns the number of steps rendered.
    fn finish(&mut self) -> anyhow::Result<u64>;
}
