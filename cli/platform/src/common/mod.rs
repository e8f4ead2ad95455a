//! Helpers that many commands share: error conversion, confirmation prompts, and reading, parsing and formatting times.

pub mod confirm;
pub mod grid_time;
pub mod moment;
pub mod time_format;
pub mod to_failure;
