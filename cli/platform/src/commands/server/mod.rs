//! The long-running processes, `grid node` and `grid gateway`, and the code that assembles their parts.

pub mod extension;
pub(crate) mod gateway;
pub(crate) mod gateway_tls;
mod key_watch;
pub(crate) mod node;
pub(crate) mod node_args;
mod node_backups;
mod node_database;
pub mod node_pump;
mod node_stop;
pub(crate) mod outbox_runner;
pub(crate) mod process;
pub(crate) mod pump_checkpoints;
pub(crate) mod rejoin;
pub(crate) mod shared_keys;
pub(crate) mod wipe;
