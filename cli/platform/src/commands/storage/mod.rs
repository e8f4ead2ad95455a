//! Commands for snapshots, backups and restores.

pub(crate) mod backup;
mod backup_store;
pub(crate) mod restore;
pub(crate) mod snapshot;
