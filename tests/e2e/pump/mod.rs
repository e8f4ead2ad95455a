//! The data pump, and the commands that read the database: audit and replay.

pub(crate) mod audit;
pub(crate) mod authors;
pub(crate) mod commands;
pub(crate) mod dispute_folder;
pub(crate) mod disputes;
pub(crate) mod faults;
pub(crate) mod loads;
pub(crate) mod refills;
pub(crate) mod replays;
mod verify;
