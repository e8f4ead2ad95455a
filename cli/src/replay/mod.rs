//! Replays the history of an auction, event or sale step by step. The module `unit` renders the entities of deployed units.
//!
//! ```text
//!   database ──┐                      ┌─► wire     the messages that subscribers received
//!              ├─► changes by entry ──┼─► text     one line per step
//!   grid's log ┘   (source)           └─► picture  animated SVG
//! ```
//!
//! Invariants:
//!
//! * Changes arrive in log order and exactly once, from either source.
//! * The output depends only on the changes, so both sources give the same result.
//! * Memory does not grow with the length of the history, except for a picture's data and a sale's lots, paddles and invoices,
//!   which are bounded.
//!
//! This module does not decide which data is public. The wire format is the gateway's. Text and pictures show users by their
//! public aliases and hide reserves, unless the operator passes `--private`.

mod entries;
mod lot;
mod picture;
#[cfg(test)]
mod sample;
mod seats;
mod source;
mod text;
mod unit;
mod wire;

pub(crate) use entries::Entry;
pub(crate) use lot::of_sale;
pub(crate) use picture::Picture;
pub(crate) use source::{HistorySources, SourceChoice};
pub(crate) use text::{Text, alias_of};
pub(crate) use unit::{UnitFormat, UnitHistory};
pub(crate) use wire::Wire;

/// Renders a history's entries, in log order.
pub(crate) trait Renderer {
    /// Processes the next entry. Without `is_shown`, the entry precedes the requested range and only updates the renderer's state.
    fn entry(&mut self, entry: &Entry, is_shown: bool) -> anyhow::Result<()>;

    /// Completes the output, and returns the number of steps rendered.
    fn finish(&mut self) -> anyhow::Result<u64>;
}
