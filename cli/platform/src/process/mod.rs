//! The environment of the running process: the runtime, logging, the open file limit, and container detection.

#[cfg(feature = "jemalloc")]
pub(crate) mod allocator;
pub(crate) mod container;
mod heap_pages;
pub(crate) mod logging;
pub(crate) mod open_files;
#[cfg(debug_assertions)]
pub(crate) mod planted_panic;
pub mod recent_errors;
pub(crate) mod runtime;
