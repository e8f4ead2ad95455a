//! The subcommands of `grid`, grouped by subject. Each defines its arguments and a `run` function.

pub(crate) mod accounts;
pub(crate) mod auctions;
pub(crate) mod audit;
pub(crate) mod cluster;
pub(crate) mod export;
pub(crate) mod import;
pub(crate) mod operations;
pub(crate) mod pump;
pub(crate) mod scale;
pub(crate) mod security;
pub(crate) mod server;
pub(crate) mod sql;
pub(crate) mod storage;
pub(crate) mod ticketing;
pub(crate) mod tools;
pub(crate) mod units;
pub(crate) mod up;
