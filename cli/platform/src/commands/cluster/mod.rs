//! Commands that show or change the cluster: membership, partitions, leaders, restarts and upgrades.

pub(crate) mod clock;
mod halt;
pub(crate) mod join;
pub(crate) mod join_file;
pub(crate) mod leaders;
pub mod members;
pub(crate) mod partition;
pub(crate) mod placement;
pub(crate) mod restart;
mod suspended;
pub(crate) mod upgrade;
