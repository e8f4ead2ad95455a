//! The platform's feature levels. Each level adds behaviour, and entries of an older level are applied as they were then (see
//! `grid_core::Space::RULES`).
//!
//! A grid has one level, so the platform and the applications number theirs in one sequence: a new level takes the number after
//! the highest of either. No older log or snapshot contains data of a later level, so stored data keeps its meaning, and a build
//! never meets data of a level that it does not know.

/// Idempotency keys are derived with the secret of the grid, and bound to their user.
pub const LEVEL_KEYS_PER_USER: u16 = 5;
/// Entities have byte budgets, commands have work budgets, and the replica count can be changed.
pub const LEVEL_BUDGETS: u16 = 16;
/// Users deploy their own processing units.
pub const LEVEL_UNITS: u16 = 18;
/// The cluster map has a placement policy, and nodes serve filtered feeds, batched queries and traced commands.
pub const LEVEL_PLACEMENT_POLICY: u16 = 22;
/// The memory guard, resuming skipped work, and the containment of failures within deployed units.
pub const LEVEL_FAULT_ISOLATION: u16 = 25;
/// Each class of outbox jobs may fill its own share of the outbox.
pub const LEVEL_OUTBOX_SHARES: u16 = 26;
/// The meta group stores named operators, and nodes take scheduled backups.
pub const LEVEL_OPERATORS: u16 = 27;
/// Deployed units have large entities, operators' limits, and module interface 2 with indexes, groups and requests.
pub const LEVEL_LARGE_UNITS: u16 = 28;
/// Spaces store entries without a module.
pub const LEVEL_SPACES: u16 = 29;
/// A restored grid reconciles before it pays, money follows the buyer through repairs, and destructive acts have an author.
pub const LEVEL_RECOVERY: u16 = 32;
/// Holders update leased entries, waiters take turns, spaces can forget, and services and owners have their own rights.
pub const LEVEL_LEASES: u16 = 33;
/// Units' indexes follow migrations, limits throttle the offender, operators end requests, and handlers get claims.
pub const LEVEL_UNIT_CHANGES: u16 = 34;
/// A refund or payout that was repeated between two restores is set off too.
pub const LEVEL_REPEATED_RESTORES: u16 = 35;
/// An outage postpones the ends of auctions, holds and passes, and a set-off does not depend on a restore's clock.
pub const LEVEL_OUTAGES: u16 = 36;
/// Changes only the applications.
pub const LEVEL_PERSONS: u16 = 37;
/// Spaces end their locks, count failures, set jobs aside, evict and limit owners. A service's heavy entity is throttled alone.
pub const LEVEL_QUEUES: u16 = 38;
/// The state hash covers the digests of spaces' values. Followers answer reads, and the log reuses segments without zeroing.
pub const LEVEL_VALUE_DIGESTS: u16 = 39;
/// Changes only the applications.
pub const LEVEL_RECEIPTS: u16 = 40;

/// The newest level of a grid without applications. Released grids of that kind are at level 30.
pub const LEVEL_NEWEST: u16 = LEVEL_RECEIPTS;
