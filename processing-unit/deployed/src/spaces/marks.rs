//! What `LEVEL_QUEUES` records about an entry beside its value: its kind, and its failures as a job.
//!
//! ```text
//!   waiting ── take ──► leased ── ack ──► deleted
//!      ▲                   │ failure: a release with an error, or the lapse of a running attempt
//!      ├──── delayed ◄─────┤
//!      └──── retry ◄─ dead ◄┘ after the last attempt
//! ```
//!
//! Change events store these types by name, and snapshots by position.

use std::ops::{Add, Sub};

use serde::{Deserialize, Serialize};

/// The first delay after a failure. It doubles [`BACKOFF_DOUBLINGS_MAX`] times.
const BACKOFF_MS: u64 = 1_000;
const BACKOFF_DOUBLINGS_MAX: u32 = 8;

/// The delay of a job that has failed this often, and expires after `remaining_ms`. It leaves time for another attempt.
#[must_use]
pub fn backoff_ms(failures: u32, remaining_ms: u64) -> u64 {
    let doublings = failures.saturating_sub(1).min(BACKOFF_DOUBLINGS_MAX);
    (BACKOFF_MS << doublings).min(remaining_ms / 2)
}

/// Decides which takes can get an entry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EntryKind {
    /// Any take can get it.
    #[default]
    Plain,
    /// Only a take that names its key can get it.
    Result,
    /// A job that has used up its attempts. It waits for a retry or a write.
    Dead,
    /// Stands for a lock on an absent key, and ends with that lock.
    Lock,
    /// The same in a space whose schema forbids `null`. Readers do not see it.
    HiddenLock,
}

impl EntryKind {
    /// Whether the entry has no value of its own.
    #[must_use]
    pub const fn is_lock(self) -> bool {
        matches!(self, Self::Lock | Self::HiddenLock)
    }

    /// The name in replies; `None` for a plain entry.
    #[must_use]
    pub const fn name(self) -> Option<&'static str> {
        match self {
            Self::Plain => None,
            Self::Result => Some("result"),
            Self::Dead => Some("dead"),
            Self::Lock | Self::HiddenLock => Some("lock"),
        }
    }
}

/// Whether the lapse of the current lease counts as a failure.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Attempt {
    /// It does not: the space has no limit, the lease is a lock, or the job has been replaced.
    #[default]
    None,
    /// It does after a renewal. Until then, the taker may never have received the job.
    Tentative,
    /// It does.
    Running,
}

/// The default is the only value below `LEVEL_QUEUES`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "see the types")]
pub struct Marks {
    pub kind: EntryKind,
    pub attempt: Attempt,
    /// The failed attempts since the job was written or retried.
    pub failures: u32,
}

/// Each entry is in one state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "see the module")]
pub enum State {
    Waiting,
    Delayed,
    Leased,
    Dead,
    Result,
}

impl State {
    pub(super) const fn is_evictable(self) -> bool {
        matches!(self, Self::Waiting | Self::Result)
    }
}

/// The number of entries in each [`State`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts([u64; 5]);

impl Counts {
    pub(super) fn one(state: State) -> Self {
        Self(std::array::from_fn(|at| (at == state as usize).into()))
    }

    /// The entries in one state.
    #[must_use]
    pub const fn of(self, state: State) -> u64 {
        self.0[state as usize]
    }

    /// The entries in all states.
    #[must_use]
    pub fn sum(self) -> u64 {
        self.0.iter().sum()
    }
}

impl Add for Counts {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self(std::array::from_fn(|at| self.0[at] + other.0[at]))
    }
}

impl Sub for Counts {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self(std::array::from_fn(|at| self.0[at] - other.0[at]))
    }
}
