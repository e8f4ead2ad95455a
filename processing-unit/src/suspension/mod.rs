//! The work that remains after an operator has skipped a step that panicked.
//!
//! A skipped deadline suspends all deadlines of its entity. A skipped message or job result is stored with its entity, and later
//! messages of the same sender queue behind it. After a resume, each stored item is delivered as a deadline of its entity, so it
//! can be skipped again.

pub mod messages;
mod space;

pub use messages::*;
pub use space::{SuspensionDomain, Work, WorkDetails};
