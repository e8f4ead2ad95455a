//! The subcommands of `grid`, grouped by subject. Each defines its arguments and a `run` function.

pub mod audit;
pub mod cluster;
pub(crate) mod export;
pub(crate) mod operations;
pub(crate) mod pump;
pub(crate) mod scale;
pub(crate) mod security;
pub mod server;
pub(crate) mod spaces;
pub mod sql;
pub(crate) mod standby;
pub(crate) mod storage;
pub(crate) mod tools;
pub(crate) mod units;
pub mod up;
