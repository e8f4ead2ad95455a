//! The adapter to openraft: implements its traits over this crate's WAL, snapshots and transport. No other
//! module uses openraft's types.
//!
//! ```text
//!   proposer ─► Group::propose ─► openraft ─► LogStore ─► WAL
//!                                    │  └───► PeerNetwork ─► transport ─► the peers' Group::serve_*
//!                                    └──────► StateMachine ─► PartitionState::apply ─► feed
//! ```
//!
//! Invariants: votes and entries reach the disk in the order in which openraft submits them. An entry's reply comes from the same
//! `apply` call that changes the state. A replica that cannot apply an entry stops its group and never skips the entry.
//!
//! Two requirements are easy to break. First, openraft calls `stream_append` once per probe and waits for the stream to end. The
//! reply stream must end once the input has ended and all outstanding replies have arrived, or replication stops after the first
//! probe. Second, `get_current_snapshot` returns the oldest retained snapshot. A follower that starts from it then has every
//! entry that the pump may need if that follower becomes leader.
//!
//! Other modules decide when to take snapshots and purge the log (`retention`), which entries to propose (`proposer`), and which
//! nodes are members (`cluster`).

mod acknowledgements;
mod append_stream;
mod end_of_log;
mod group;
mod group_state;
mod group_store;
mod leadership;
mod linearizable;
mod liveness;
mod log_store;
mod membership;
mod network;
mod pacing;
mod purge_delay;
mod server;
mod snapshot_receiver;
mod state_machine;
mod types;
mod wire;

pub(crate) use end_of_log::fetch_end_of_log;
pub(crate) use group::{Group, GroupOptions};
pub(crate) use group_state::GroupState;
pub(crate) use group_store::GroupStore;
pub(crate) use linearizable::ReadRejection;
pub(crate) use log_store::LogStore;
pub(crate) use membership::{MembershipChange, MembershipError};
pub(crate) use server::decode_envelope;
pub(crate) use types::{LogId, ProposalError, SnapshotPosition};
pub(crate) use wire::{SERVICE_APPEND_STREAM, SERVICE_RAFT, SERVICE_SNAPSHOT, SnapshotHeader};
