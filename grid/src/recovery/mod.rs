//! Restores a replica's state from its own disk, from its leader, from a backup, or from the disks of stopped nodes.

pub mod backup;
pub(crate) mod founding;
pub(crate) mod rebuild;
pub(crate) mod replay;
pub(crate) mod replay_cost;
pub(crate) mod restore;
#[cfg(not(feature = "sim"))]
pub mod salvage;
pub(crate) mod supervisor;
