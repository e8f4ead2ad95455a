//! What tells the nodes of a grid apart.

/// A node's number, from 1.
pub type NodeId = u64;
