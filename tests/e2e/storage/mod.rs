//! Durable state: disks, snapshots, backups, restores, archiving and byte budgets.

pub(crate) mod archived_sales_and_requests;
mod archiving;
pub(crate) mod backups;
pub(crate) mod budgets;
pub(crate) mod disk;
pub(crate) mod every_command;
mod memory;
pub(crate) mod restored_grid;
pub(crate) mod restores;
pub(crate) mod s3_server;
mod scheduled_backups;
pub(crate) mod snapshots;
