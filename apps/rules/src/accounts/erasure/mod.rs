//! Erasures in progress. A user's obligations are spread over all partitions, so a gateway erases in steps:
//!
//! ```text
//!   Begin in each partition ──► their messages arrive ──► no domain has an obligation ──► `forget_person` ──► End
//! ```
//!
//! From `Begin`, a partition rejects the user's commands. It also sends the user a message, which arrives after any money and
//! any mark that it has sent before.

pub(crate) mod messages;
mod space;

pub use messages::*;
pub use space::ErasureDomain;
