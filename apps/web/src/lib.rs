//! The applications' pages, in one folder per area, and the API descriptions that replace the platform's.
//!
//! The binary hands [`FILES`] to the gateway, so editing a page does not recompile the gateway. The gateway serves a file as
//! `/web/NAME` without its folder, so names must be unique. It adapts the paths of imports to that.

/// The path and the text of each file, such as `common/style.css`.
pub static FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/files.rs"));
