//! Workloads that measure the cluster itself: failover, restarts, scaling, snapshots, recovery, overload and memory.

pub(crate) mod drill_client;
pub(crate) mod elastic;
pub(crate) mod idle;
pub(crate) mod kills;
pub(crate) mod overload;
pub(crate) mod recovery;
pub(crate) mod restarts;
pub(crate) mod scale;
pub(crate) mod scenario;
pub(crate) mod snapshots;
pub(crate) mod year;
