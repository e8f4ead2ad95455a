//! A space's background work, in slices of bounded cost: lapsed leases, expired entries, changed indexes, and dropping it.
//!
//! *Fuel* measures work: one unit is about one WebAssembly instruction. An index's `coverage.end` is its backfill cursor: the
//! index holds the records with lower keys.

use grid_core::Timestamp;

use super::definition::Space;
use super::entry::Reason;
use super::filter::{MAX_BYTE, prefix_range};
use super::marks::Attempt;
use super::record::{NEVER, Record};
use super::summary::Predicate;
use super::table::{
    BYTES_PER_FUEL, CHANGE_FUEL, IndexCoverage, IndexTree, Mutation, StepContext, Table,
};

/// A slice ends once it has used this much fuel, which pays for about 90 small entries.
const SLICE_FUEL: u64 = 50_000;
/// Multiplies the fuel of a full slice, so a backlog gets one slice in 20 ms. All partitions usually have a backlog at once,
/// and share their cores with requests.
const BACKLOG_WEIGHT: u64 = 8;
/// While memory is full, filling an index is tried again after this long.
const PAUSE_MS: u64 = 1_000;
const LAPSE_ERROR: &str = "the lease lapsed: the worker has crashed, hung or lost its connection";

/// Ends a lease or a delay that has run out.
fn lapse(record: Record<'_>, work: &mut StepContext<'_>) -> Mutation {
    let old = record.header;
    if old.marks.kind.is_lock() {
        return Mutation::remove(record, Reason::Expired, work.clock);
    }
    let header = old.available_from(old.not_before(), work.clock.now);
    let mut mutation = Mutation::set_header(record, header, Reason::Lapsed);
    if old.marks.attempt == Attempt::Running {
        mutation.count_failure(LAPSE_ERROR, work.attempts_max);
    }
    mutation
}

impl Table {
    /// Applies a deployed definition. `None` drops the space.
    pub(super) fn apply_definition(&mut self, space: Option<&Space>) {
        self.settings.is_dropped = space.is_none();
        let Some(space) = space else {
            return;
        };
        self.settings.outputs.is_exported = space.definition.export;
        self.settings.outputs.retention = space.definition.retention();
        let mut earlier = std::mem::take(&mut self.indexes);
        for (_, _, index) in space.entity.indexes() {
            self.indexes.push(
                match earlier.iter().position(|old| old.coverage.index == *index) {
                    Some(at) => earlier.remove(at),
                    None => IndexTree::new(IndexCoverage {
                        index: index.clone(),
                        end: if self.len == 0 {
                            vec![MAX_BYTE]
                        } else {
                            Vec::new()
                        },
                        is_declared: true,
                    }),
                },
            );
        }
        let declared = self.indexes.len();
        self.indexes.append(&mut earlier);
        for (at, index) in self.indexes.iter_mut().enumerate() {
            index.coverage.is_declared = at < declared;
        }
    }

    /// Whether the space is dropped, and has no entries left.
    pub(crate) const fn is_fully_dropped(&self) -> bool {
        self.settings.is_dropped && self.len == 0
    }

    /// The time from which [`Self::expire`] has work.
    pub(crate) fn next_expiry(&self) -> Option<Timestamp> {
        let expiry = self.keys.first_expiry()?;
        let lapse = self.leases.first().map_or(NEVER, |(at, _)| *at);
        match self.settings.is_dropped {
            true => Some(Timestamp::ZERO),
            false => Some(expiry.min(lapse)).filter(|at| *at != NEVER),
        }
    }

    pub(super) fn first(&self, predicate: Predicate) -> Option<Record<'_>> {
        let all = prefix_range(&[]);
        let handle = self.keys.range(&self.heap, &all, predicate, false).next()?;
        Some(self.heap.get(*handle))
    }

    /// Ends lapsed leases and removes expired entries, for one slice of fuel. In a dropped space, every entry is removed.
    pub(crate) fn expire(&mut self, work: &mut StepContext<'_>) {
        let now = work.clock.now;
        let (predicate, reason) = match self.settings.is_dropped {
            true => (Predicate::All, Reason::Dropped),
            false => (Predicate::Expired(now), Reason::Expired),
        };
        while work.fuel < SLICE_FUEL {
            // Leases come first, because consumers may be waiting to take their entries.
            let lapsed = self
                .leases
                .first()
                .filter(|(at, _)| *at <= now)
                .and_then(|(_, id)| self.get(*id));
            let mutation = match lapsed.or_else(|| self.first(predicate)) {
                Some(record) if record.is_live(now) && !self.settings.is_dropped => {
                    lapse(record, work)
                }
                Some(record) => Mutation::remove(record, reason, work.clock),
                None => return,
            };
            self.commit(work, mutation);
        }
        work.fuel *= BACKLOG_WEIGHT;
    }

    /// Removes expired entries until `len` remain. Writers are faster than [`Self::expire`], and would otherwise fill the space.
    pub(super) fn reclaim(&mut self, work: &mut StepContext<'_>, len: u64) {
        let now = work.clock.now;
        while self.len > len && self.keys.first_expiry().is_some_and(|at| at <= now) {
            let Some(record) = self.first(Predicate::Expired(now)) else {
                return;
            };
            let mutation = Mutation::remove(record, Reason::Expired, work.clock);
            self.commit(work, mutation);
        }
    }

    /// Removed indexes are last in the list, and so free their memory before new ones are filled.
    fn unfinished_index(&self) -> Option<usize> {
        let found = self.indexes.iter().rposition(|index| !index.is_ready());
        found.filter(|_| !self.settings.is_dropped)
    }

    /// The time from which [`Self::reindex`] has work.
    pub(crate) fn next_reindexing(&self) -> Option<Timestamp> {
        self.unfinished_index().map(|_| self.settings.paused_until)
    }

    /// Fills a slice of a new index, or empties one of a removed index.
    pub(crate) fn reindex(&mut self, work: &mut StepContext<'_>) {
        let Some(at) = self.unfinished_index() else {
            return;
        };
        let index = &mut self.indexes[at];
        let (is_filling, end) = (index.coverage.is_declared, index.coverage.end.clone());
        if is_filling && work.is_memory_full {
            self.settings.paused_until = work.clock.now + PAUSE_MS;
            return;
        }
        let rest = if is_filling {
            end..vec![MAX_BYTE]
        } else {
            Vec::new()..end
        };
        for &handle in self
            .keys
            .range(&self.heap, &rest, Predicate::All, !is_filling)
        {
            match is_filling {
                true => index.add(&self.heap, handle),
                false => index.remove(&self.heap, handle),
            }
            let record = self.heap.get(handle);
            work.fuel += CHANGE_FUEL + record.size() / BYTES_PER_FUEL;
            if work.fuel >= SLICE_FUEL {
                // A key followed by NUL is the lowest key above it.
                index.coverage.end = record.key.bytes().chain(is_filling.then_some(0)).collect();
                work.fuel *= BACKLOG_WEIGHT;
                return;
            }
        }
        match is_filling {
            true => index.coverage.end = vec![MAX_BYTE],
            false => drop(self.indexes.remove(at)),
        }
    }
}
