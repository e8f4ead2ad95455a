//! One replica of a partition: its in-memory state, its commands and queries, the relay of its cross-partition messages, and the
//! divergence checks against the other replicas.

pub(crate) mod divergence;
mod each;
pub(crate) mod halt;
pub(crate) mod hash_trail;
pub(crate) mod member;
pub(crate) mod relay;
pub(crate) mod staleness;
pub(crate) mod state;
pub(crate) mod sync_point;
