//! The cluster under faults and membership changes: killed processes, network partitions, clock jumps and scaling.

pub(crate) mod clocks;
pub(crate) mod departures;
pub(crate) mod exactly_once;
pub(crate) mod failed_starts;
pub(crate) mod faults;
pub(crate) mod gateways;
mod halts;
pub(crate) mod lost_partition;
pub(crate) mod members;
pub(crate) mod moves;
mod name_server;
pub(crate) mod network_faults;
pub(crate) mod pauses;
pub(crate) mod probes;
pub(crate) mod restarts;
pub(crate) mod scaling;
mod stale_feeds;
pub(crate) mod watchers;
