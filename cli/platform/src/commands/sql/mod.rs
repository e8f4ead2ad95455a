//! Commands that read the database: reports and replays.

pub mod database;
pub mod replay;
pub(crate) mod report;
