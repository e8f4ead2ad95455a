//! The console, the JavaScript client and the platform's API descriptions. The binary hands them to the gateway, so editing one
//! does not recompile the gateway.

/// The path and the text of each file, such as `console/main.js`.
pub static FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/files.rs"));
