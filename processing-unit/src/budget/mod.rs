//! Byte budgets of entities. A space compares the sum of `Domain::bytes_of` with the budget before each command that adds data.

pub mod messages;
mod watch_list;

pub use messages::*;
pub use watch_list::WatchList;
