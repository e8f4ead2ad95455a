//! Cluster membership and replica placement.
//!
//! ```text
//!   admin command ─► meta leader ─► meta group (MapSpace) ═ replicated ═► every holder ─► every node
//!                                        ▲                                                  │
//!   reconciler (on the meta leader) ─────┘ next move: plan(map)                 applier: opens and
//!        └─► leaders of the groups: add learner, promote, hand over, demote     closes replicas
//! ```
//!
//! The map holds the desired placement, and each group's Raft membership is the actual one. The [`reconciler`] converges the
//! two, one replica at a time. It needs no other state, so a new meta leader resumes where the previous one stopped. Planning
//! ([`plan`]), choosing the next step ([`step`]) and the map's state machine ([`map`], [`space`]) are pure.
//!
//! Invariants:
//! * a grid is founded once, by the founding node with the lowest ID, after all founding nodes have reported having no map;
//! * a membership is proposed only if a majority of its voters is reachable;
//! * a node deletes a replica only after the map confirms that the group's membership excludes the node;
//! * a node that has lost its WAL is readmitted only after every group has removed it, and then rejoins as a learner.
//!
//! This module does not replace a node that is merely unreachable (an operator decides that), elect leaders, or move slots
//! between partitions.

mod admin;
mod applier;
mod bootstrap;
mod capacity;
#[cfg(test)]
mod capacity_tests;
pub(crate) mod decisions;
mod departure;
pub(crate) mod deposits;
mod disk_check;
pub(crate) mod disks;
pub mod elastic;
pub(crate) mod gateways;
mod gossip;
pub(crate) mod grid_view;
pub(crate) mod inquiries;
mod keys;
mod local_safeguards;
pub(crate) mod local_state;
pub(crate) mod map;
mod messages;
mod meta;
pub(crate) mod observers;
mod operations;
pub(crate) mod operators;
mod plan;
mod readiness;
mod readiness_table;
mod reconciler;
mod rejection;
mod replica_check;
pub(crate) mod retirement;
mod revocations;
pub(crate) mod routes;
mod safeguards;
#[cfg(test)]
mod scaling_tests;
mod server;
pub(crate) mod service_stage;
pub(crate) mod space;
mod spool_files;
mod step;
#[cfg(test)]
mod tests;
mod voting_floor;
mod zones;

pub use admin::{MemberAction, MemberChange, MembershipStatus, MovePlan};
pub use deposits::Deposit;
pub use inquiries::Inquiry;
pub use keys::{KeyId, KeyOperation, KeyVerdict};
pub use local_state::StoreSpoolFile;
pub use map::{ClusterMap, GroupEntry, META, NodeEntry, NodeState};
pub use plan::{Move, MoveReason};
pub use readiness::PeerReadiness;
pub use rejection::Rejection;
pub use revocations::{Revocation, Revocations};
pub use safeguards::Safeguards;
pub use service_stage::{Retirement, ServiceStage};
pub use spool_files::SpoolError;
pub use zones::ZoneRisk;

pub(crate) use applier::{JOB as CLUSTER_MAP_JOB, adopt, apply_maps, peer_specs};
pub(crate) use bootstrap::Bootstrap;
pub(crate) use departure::leave;
pub(crate) use disk_check::{JOB as DISK_REPORTS_JOB, check as check_disk, exchange_disk_reports};
pub(crate) use gateways::{Heartbeat, HeartbeatReply, SERVICE_HEARTBEAT, may_follow, may_request};
pub(crate) use gossip::{JOB as GOSSIP_JOB, run_gossip};
pub(crate) use local_state::LocalState;
pub(crate) use map::NodeInfo;
#[cfg(test)]
pub(crate) use plan::initial_map;
pub(crate) use plan::initial_replicas;
pub(crate) use reconciler::{JOB as RECONCILER_JOB, reconcile};
pub(crate) use server::{serve, serve_visit};
#[cfg(any(test, not(feature = "sim")))]
pub(crate) use space::MapSpace;
pub(crate) use step::GroupView;
