//! Supervises the nodes of `grid up` as child processes.
//!
//! A node reads instructions from standard input: one line gives the database URL, another announces that the whole grid is
//! stopping. End of input means that `grid up` has exited, for any reason. So nodes never outlive `grid up`, and the database
//! URL appears on no command line. A node that exits for another reason is restarted. A node that receives SIGTERM first hands
//! over its leaderships (see `grid restart`).
//!
//! A node that fails writes the reason to standard output. If it fails during startup, the reason is saved beside its log for
//! `grid status`.

mod child;
mod free_ports;
mod local_nodes;
mod node_log;
mod ports;
mod start_failure;

use serde::{Deserialize, Serialize};

pub(crate) use child::{NodeProcess, NodeSpec};
pub use free_ports::free_ports;
pub(crate) use local_nodes::LocalNodes;
pub(crate) use ports::becomes_free;
pub(crate) use start_failure::start_failure_in;

/// A line on a node's standard input.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Instruction {
    /// The whole grid is stopping, so the node does not transfer its leaderships.
    Stop,
    /// The database that the pump writes to.
    Database(DatabaseAddress),
}

/// The line that a node writes to standard output when it exits with an error.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ExitReport {
    /// The cause and the remedy.
    pub(crate) reason: String,
    /// `false` for a startup failure.
    pub(crate) has_started: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DatabaseAddress {
    pub(crate) url: String,
    /// Whether the database serves only one connection at a time.
    pub(crate) single_connection: bool,
    /// Whether `grid up` runs the database on this machine.
    pub(crate) is_private: bool,
}
