//! The payment settings that commands are checked against.

pub mod features;
pub mod providers;
