//! Scaling a running grid up and down, and losing most of its nodes.

mod autoscaler;
pub(crate) mod control_plane;
mod fleet;
mod interest;
mod kubernetes;
mod lost_quorum;
mod rejoining;
mod replica_count;
mod shared_faults;
