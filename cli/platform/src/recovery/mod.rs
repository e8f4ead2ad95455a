//! Disaster recovery: backups, salvage from surviving nodes, and restoring a grid from the database.

pub(crate) mod backup;
mod backup_download;
pub(crate) mod backup_safeguards;
mod backup_sources;
mod clock;
pub(crate) mod manifest;
pub(crate) mod new_grid;
pub(crate) mod offsite;
pub(crate) mod outbox_hold;
mod pack_copies;
pub(crate) mod restore;
pub(crate) mod restore_args;
pub(crate) mod restore_backup;
pub(crate) mod restore_keys;
pub(crate) mod restore_partitions;
pub(crate) mod restore_survey;
pub(crate) mod safeguards;
pub(crate) mod salvage;
pub(crate) mod staging;
pub(crate) mod torn_messages;
