//! Deterministic simulation of a whole cluster in one thread.
//!
//! It runs the real grid code, including Raft, on a simulated network, disk and clock. The seed decides the number of nodes, the
//! clients' actions, and the faults and their timing. The same seed gives the same run, step by step, so any failure can be
//! reproduced.
//!
//! ```text
//!   seed ─► Plan ─► Faults ──► Cluster (turmoil, feature `sim` of `grid`) ──► applied entries ─┐
//!             └───► Clients ─► commands and queries ─► replies ─► History ◄────────────────────┘
//!                                                                   └─► invariants, one per file
//! ```
//!
//! A run has two phases. The first injects faults and checks safety. The second heals all faults, and the cluster must converge:
//! every partition serves requests, its replicas reach the same position, and each command with an unknown outcome is resolved by
//! a retry with its idempotency key.
//!
//! A failed command has an *unknown* outcome; it may still have been executed. The oracle is the log as the first replica applied
//! it. Every reply, read, feed and other replica is compared with that log. Replies and answers carry their log position, so
//! linearizability is checked in one pass: every write acknowledged before a request began must precede the request's position,
//! and the reply must be the one that the state machine gives at that position.
//!
//! The simulation needs the cargo feature `cluster`; without it this crate is empty.
//!
//! It does not cover SQL or the WebSocket protocol, nor real sockets, files and processes, which the end-to-end tests use.

#![cfg(feature = "cluster")]

#[cfg(not(tokio_unstable))]
compile_error!("without --cfg tokio_unstable no run can be repeated; use scripts/simulate");

mod clients;
mod cluster;
pub mod faults;
mod history;
pub mod invariants;
mod model;
mod node;
mod plan;
mod provider;
mod random;
mod requests;
mod run;
mod service;

pub use clients::OutcomeCounts;
pub use invariants::UnitCounts;
pub use plan::{Plan, TestUnit};
pub use run::{Outcome, Summary, run};
