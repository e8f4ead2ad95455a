//! Helpers that many commands share: error conversion, confirmation prompts, and parsing and formatting times.

pub mod cause;
pub(crate) mod confirm;
pub mod moment;
pub mod time_format;
