//! The simulated machine, and the functions with which a simulation controls it.
//!
//! ```text
//!   the grid ─► fs, net, random, wall clock ─► World (per thread) ◄─ controls ◄─ sim
//!                                                └─► observations, trace
//! ```
//!
//! One simulation runs on one thread. Its [`world`] holds each node's disk and clock, the single source of randomness, and a
//! record of the nodes' actions. A node is identified by its tokio runtime, so each host must call [`enter`] first.
//!
//! This module deliberately does not model the network (turmoil does), choose faults (`sim` does), or make anything faster or
//! simpler than on the real machine.

mod disk;
mod file;
mod runtime;
mod socket;
mod world;

pub use disk::{CrashLoss, DiskFaults};

pub use socket::Listener;
pub use world::{
    Observation, WALL_EPOCH_MS, begin, copy_disk, corrupt_disk, crash_disk, disk_faults, draw,
    enter, is_planted, plant, put_back_disk, set_memory_percent, set_segment_bytes, set_wall_skew,
    take_observations, trace_hash, trace_note, trace_to_memory, wipe_disk,
};

pub(crate) use file::{AsyncFile, fs};
pub(super) use runtime::free;
pub(crate) use runtime::{SimulatedRuntime as Runtime, blocking, in_background, sleep_blocking};
pub(crate) use socket::net;
pub(crate) use world::segment_bytes;
pub(crate) use world::{
    observe, observe_opened, random, read_memory, sync_delay, uptime, wall_clock_ms,
};
