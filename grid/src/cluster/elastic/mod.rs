//! Placement by preference and load, dedicated partitions, and the autoscaler.
//!
//! ```text
//!   every node and gateway ── load report, every second ──► meta leader: controller (pure) ─► Policy, in the meta group
//!                          ◄─────────── a newer Policy ─────────┘                               │
//!        replica planner, leader balancer, elections, ID placement ◄────────────────────────────┤
//!        drivers, which start and stop processes ◄──────────────────────────────────────────────┘
//! ```
//!
//! All decisions are stored in the [`Policy`], which changes seldom. Plans are pure functions of the policy and the cluster map,
//! so every node computes the same plan, and fluctuating load cannot make a plan oscillate.
//!
//! Invariants:
//! * only the meta leader changes the policy, by compare-and-set, so two controllers never act on the same state;
//! * a missing report never counts as idleness, and a new meta leader observes a full period before it shrinks the grid;
//! * the controller drains a node before any driver stops it, and never goes below the replica count or loses a needed zone;
//! * while gateways are scaled, their target is at least one.
//!
//! This module starts and stops no process.

mod autoscaler;
mod controller;
pub(crate) mod coordinator;
mod health;
mod hysteresis;
pub(crate) mod load;
mod pins;
pub(crate) mod policy;
pub(crate) mod reporter;
pub(crate) mod requests;
mod settings;
pub(crate) mod status;
#[cfg(test)]
mod tests;

pub use health::DRIVER_ERROR_CHARS_MAX;
pub use load::{GridLoad, PartitionLoad, Peak};
pub use policy::{LeaderPreferences, Pin, Policy, Reservation, ScaleEvent, ScaleTarget};
pub use settings::ScalingSettings;
pub use status::{Assessment, PartitionPlacement, PlacementStatus, ScaleStatus};

pub use crate::leadership::transfers::{Transfer, TransferReason};
