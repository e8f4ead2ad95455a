//! Helpers that many commands share: error conversion, confirmation prompts, and parsing and formatting times.

pub(crate) mod cause;
pub(crate) mod confirm;
pub(crate) mod moment;
pub(crate) mod time_format;
