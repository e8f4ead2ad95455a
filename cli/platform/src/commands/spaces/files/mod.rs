//! Entries in CSV and JSON Lines. Files pass through temporary files, so they need not fit into memory.

mod cells;
mod columns;
mod headings;
mod notation;
pub(super) mod reader;
mod records;
pub(super) mod rules;
#[cfg(test)]
mod tests;
pub(super) mod text;
pub(super) mod writer;
