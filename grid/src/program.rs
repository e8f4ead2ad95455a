//! The version that this process reports to other nodes and to operators.

use std::sync::OnceLock;

static VERSION: OnceLock<&'static str> = OnceLock::new();

/// Sets the version of the program that embeds this library. Call it before starting a node; only the first call counts.
pub fn set_program_version(version: &'static str) {
    VERSION.get_or_init(|| version);
}

/// The version from [`set_program_version`], or else this library's.
#[must_use]
pub fn program_version() -> &'static str {
    VERSION.get().copied().unwrap_or(env!("CARGO_PKG_VERSION"))
}
