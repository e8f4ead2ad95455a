//! Checks values against a JSON Schema.
//!
//! The state machine checks the entries of spaces, so every result, message and price here is replicated, and changing one needs
//! a new feature level. For that reason no library takes part: numbers compare as exact decimals, patterns have their own
//! matcher, and all work is charged as fuel.

mod check;
mod compile;
mod emoji;
mod formats;
mod pattern;
#[cfg(test)]
mod tests;
mod tree;

pub use check::check_value;
pub(crate) use compile::{Dialect, Schema};
pub(crate) use formats::integer_range;
