//! The gateway and the applications' API against a real grid, over real sockets.

mod abuse;
mod accounts;
mod aliases;
mod auctions;
mod connection;
mod deployed;
mod described;
mod harness;
mod no_apps;
mod owners;
mod partial_lists;
mod payments;
mod plain_calls;
mod replicas;
mod rust_client;
mod spaces;
mod ticketing;
mod topics;
mod units;
