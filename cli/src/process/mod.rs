//! The environment of the running process: the runtime, logging, the open file limit, and container detection.

pub(crate) mod container;
mod heap_pages;
pub(crate) mod logging;
pub(crate) mod open_files;
pub(crate) mod recent_errors;
pub(crate) mod runtime;
