//! Finds the users who share a mailbox or billing details. The grid stores only keyed hashes of those, and merges nobody.

pub(crate) mod messages;
mod space;

pub use messages::*;
pub use space::SimilarDomain;
