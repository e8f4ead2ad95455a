//! The data grid: partitions of a [`grid_core::Space`], replicated by Raft and stored in one write-ahead log (WAL) per node.
//! Callers send commands and queries through a routing client, and read change events from a change feed.
//!
//! ```text
//!   GridClient ──► leader's proposer ──► Raft group ──► WAL of every replica ──► Space::apply
//!       ▲  (local, or framed TCP)                                                   │
//!       └──────────────── reply ◄────────────────────────────── changes ──► feed ──► readers
//! ```
//!
//! Invariants:
//! * A successful reply is sent only after a quorum has synced the command to disk.
//! * A replica stops if its log is damaged or contains an entry that it does not understand. A panic of the space halts only
//!   its partition.
//! * Every queue between the components above is bounded.
//!
//! The grid is compiled once, not once per space: thin typed wrappers ([`SpaceClient`], [`Feed`], [`GridNode`])
//! surround a type-erased core. Futures that leave the crate are boxed, because the future of an `async fn` is
//! compiled again by each crate that awaits it.
//!
//! Out of scope: auctions, seats, SQL and HTTP. openraft's types stay inside the private module `raft`.

mod buffer_pool;
mod client;
mod clock;
mod cluster;
mod coalescer;
mod deprecated;
mod error;
mod feed;
pub mod health;
pub mod jobs;
mod leadership;
mod memory;
mod node;
mod node_id;
mod platform;
mod program;
mod proposer;
mod raft;
mod recovery;
mod replica;
mod service;
mod snapshot;
mod storage;
pub mod time;
pub mod trace;
mod transport;
mod wal;

pub use buffer_pool::pooled_bytes;
pub use client::connection::{ConnectError, ConnectOptions, Connection, GridConnection};
pub use client::follower_reads::FollowerRead;
pub use client::leader_commands::LeaderCommand;
pub use client::pack_copies::{PACK_COPIES, PackCopyRead, pack_copy_partition};
pub use client::snapshot_stream::SnapshotStream;
pub use client::{
    Answered, CommandRequest, EncodedCommand, Executed, GridClient, LogError, LoggedEntry,
    NodeClient, OpenJobs, Read, Router, RoutingClient, SpaceClient,
};
pub use cluster::decisions::{Decision, Remedy};
pub use cluster::elastic;
pub use cluster::operators::list::{OperatorChange, OperatorRecord, Operators};
pub use cluster::{
    ClusterMap, Deposit, GroupEntry, Inquiry, KeyId, KeyOperation, KeyVerdict, META, MemberAction,
    MemberChange, MembershipStatus, Move, MovePlan, MoveReason, NodeEntry, NodeState,
    PeerReadiness, Rejection, Retirement, Revocation, Revocations, Safeguards, ServiceStage,
    SpoolError, StoreSpoolFile, ZoneRisk,
};
pub use coalescer::Coalescer;
#[expect(deprecated, reason = "released paths")]
pub use deprecated::OpenErrands;
pub use deprecated::{DiskTrouble, KeyOrder, LeaderOrder, Refusal};
pub use error::{GridError, OperationError, StartError};
pub use feed::filtered::{
    ErasedFilteredSlice, FeedKeys, FilteredBatch, FilteredFeed, FilteredSlice, KeyLease,
};
pub use feed::{ErasedSlice, Feed, FeedError, FeedSlice, Reach};
pub use health::status::{
    BacklogState, BacklogStatus, ClockJump, DamagedFile, DiskProblem, Divergence, FollowerStatus,
    GatewayEntry, NodeReport, NodeStatus, PostStatus, ReplicaDigest, ReplicaRole, ReplicaStatus,
    ScrubStatus, SnapshotFailure, SnapshotStatus, StartStatus, WalStatus,
};
pub use leadership::handover::Handover;
pub use leadership::{Leadership, balance};
pub use memory::{MemoryLevel, MemoryStatus};
pub use node::identity::NodeRecord;
pub use node::{GridNode, NodeOptions, RunningNode};
pub use node_id::NodeId;
pub use platform::{Allocator, Utilisation, align_timers, register_allocator};
pub use program::{program_version, set_program_version};
pub use replica::halt::Halt;

#[cfg(feature = "sim")]
pub use platform::simulated as simulation;
pub use proposer::admission::CommandClass;
pub use recovery::backup;
pub use recovery::founding::Founding;
pub use recovery::rebuild::Rebuilt;
#[cfg(not(feature = "sim"))]
pub use recovery::salvage;
pub use transport::{LinkStatus, certificate_names, gateway_certificate_name};

/// The `tracing` target for log lines about individual requests. It is off by default; enable it with
/// `RUST_LOG=info,request=debug`. Each line identifies a command by its idempotency key.
pub const REQUEST_LOG: &str = "request";
