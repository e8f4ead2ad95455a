//! The cluster status that gateways report, and the sections that this binary adds to each node's status.

pub(crate) mod backups;
pub mod cluster;
pub(crate) mod ignored_settings;
pub mod jobs;
pub(crate) mod keys;
pub(crate) mod placement;
pub mod production;
mod risky_settings;
pub(crate) mod setup;
pub(crate) mod sizes;
