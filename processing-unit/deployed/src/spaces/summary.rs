//! What a node of a [tree](super::tree) knows about its entries.
//!
//! An entry's *arrival* is its sequence number in the queue: the oldest entry has the lowest.

use std::ops::{Add, Sub};

use grid_core::Timestamp;

use super::marks::{Counts, State};
use super::record::{Header, NEVER, Record};

/// The extremes of some entries. After a removal they must be computed again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Summary {
    pub(super) first_waiting_arrival: u64,
    last_waiting_expiry: Timestamp,
    pub(super) first_evictable_arrival: u64,
    pub(super) first_expiry: Timestamp,
    pub(super) last_expiry: Timestamp,
    /// One bit for each [`State`] that occurs.
    states: u8,
}

impl Summary {
    pub(super) const EMPTY: Self = Self {
        first_waiting_arrival: u64::MAX,
        last_waiting_expiry: Timestamp::ZERO,
        first_evictable_arrival: u64::MAX,
        first_expiry: NEVER,
        last_expiry: Timestamp::ZERO,
        states: 0,
    };

    pub(super) fn new(header: Header) -> Self {
        let state = header.state();
        let mut summary = Self {
            first_expiry: header.expires_at,
            last_expiry: header.expires_at,
            states: 1 << state as u8,
            ..Self::EMPTY
        };
        if state.is_evictable() {
            summary.first_evictable_arrival = header.arrival;
        }
        if state == State::Waiting {
            summary.first_waiting_arrival = header.arrival;
            summary.last_waiting_expiry = header.expires_at;
        }
        summary
    }

    pub(super) fn merge(self, other: Self) -> Self {
        Self {
            first_waiting_arrival: self.first_waiting_arrival.min(other.first_waiting_arrival),
            last_waiting_expiry: self.last_waiting_expiry.max(other.last_waiting_expiry),
            first_evictable_arrival: self
                .first_evictable_arrival
                .min(other.first_evictable_arrival),
            first_expiry: self.first_expiry.min(other.first_expiry),
            last_expiry: self.last_expiry.max(other.last_expiry),
            states: self.states | other.states,
        }
    }

    pub(super) fn has_match(&self, predicate: Predicate) -> bool {
        match predicate {
            Predicate::All => true,
            Predicate::Live(now) => now < self.last_expiry,
            Predicate::Available(now) => now < self.last_waiting_expiry,
            Predicate::In(state, now) => {
                self.states & (1 << state as u8) != 0 && now < self.last_expiry
            }
            Predicate::Expired(now) => self.first_expiry <= now,
            Predicate::ArrivedBy(arrival) => self.first_waiting_arrival <= arrival,
            Predicate::EvictableBy(arrival) => self.first_evictable_arrival <= arrival,
        }
    }
}

/// The entries that a search visits. It skips each subtree that has none.
#[derive(Clone, Copy)]
pub(super) enum Predicate {
    All,
    Live(Timestamp),
    /// Live and waiting.
    Available(Timestamp),
    /// Live and in this state.
    In(State, Timestamp),
    Expired(Timestamp),
    /// Waiting, and at least this old.
    ArrivedBy(u64),
    /// Evictable, and at least this old.
    EvictableBy(u64),
}

/// The sums over some entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Totals {
    pub(super) counts: Counts,
    /// The logical size without index entries.
    pub(super) bytes: u64,
    /// The part of `bytes` that cannot be evicted.
    pub(super) pinned_bytes: u64,
}

impl Totals {
    pub(super) fn of(record: Record<'_>) -> Self {
        let (state, bytes) = (record.header.state(), record.size());
        Self {
            counts: Counts::one(state),
            bytes,
            pinned_bytes: if state.is_evictable() { 0 } else { bytes },
        }
    }
}

impl Add for Totals {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            counts: self.counts + other.counts,
            bytes: self.bytes + other.bytes,
            pinned_bytes: self.pinned_bytes + other.pinned_bytes,
        }
    }
}

impl Sub for Totals {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self {
            counts: self.counts - other.counts,
            bytes: self.bytes - other.bytes,
            pinned_bytes: self.pinned_bytes - other.pinned_bytes,
        }
    }
}

/// All that one record adds to a tree's nodes.
pub(super) type Share = (Summary, Totals);

pub(super) fn share_of(record: Record<'_>) -> Share {
    (Summary::new(record.header), Totals::of(record))
}
