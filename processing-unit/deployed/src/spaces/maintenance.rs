//! A space's background work, in slices of bounded cost: lapsed leases, expired entries, changed indexes, and dropping it.

use grid_core::Timestamp;

use super::definition::Space;
use super::entry::Reason;
use super::filter::{LAST, starting_with};
use super::record::{Header, NEVER, Record};
use super::table::{BYTES_PER_FUEL, CHANGE_FUEL, Coverage, IndexTree, Step, Table, Work};
use super::tree::Wanted;

/// A slice ends once it has used this much fuel, which pays for about 90 small entries.
const SLICE_FUEL: u64 = 50_000;
/// A full slice counts this many times, so a backlog gets one slice in 20 ms. All partitions usually have theirs at once, on the
/// same cores as the requests.
const BACKLOG_WEIGHT: u64 = 8;
/// While memory is full, filling an index is tried again after this long.
const PAUSE_MS: u64 = 1_000;

impl Table {
    /// Follows a deployment. `None` drops the space.
    pub(super) fn adopt(&mut self, space: Option<&Space>) {
        self.settings.is_dropped = space.is_none();
        let Some(space) = space else {
            return;
        };
        self.settings.is_exported = space.definition.export;
        let mut earlier = std::mem::take(&mut self.indexes);
        for (_, _, index) in space.entity.indexes() {
            self.indexes.push(
                match earlier.iter().position(|old| old.coverage.index == *index) {
                    Some(at) => earlier.remove(at),
                    None => IndexTree::new(Coverage {
                        index: index.clone(),
                        end: if self.len == 0 {
                            vec![LAST]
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
    pub(crate) const fn is_gone(&self) -> bool {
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

    fn first(&self, wanted: Wanted) -> Option<Record<'_>> {
        let all = starting_with(&[]);
        let handle = self.keys.range(&self.heap, &all, wanted, false).next()?;
        Some(self.heap.get(*handle))
    }

    /// Ends a slice of the leases and entries whose time is over. In a dropped space, that is all entries.
    pub(crate) fn expire(&mut self, work: &mut Work<'_>) {
        let now = work.clock.now;
        let (wanted, reason) = match self.settings.is_dropped {
            true => (Wanted::All, Reason::Dropped),
            false => (Wanted::Expired(now), Reason::Expired),
        };
        while work.fuel < SLICE_FUEL {
            // Leases come first, because takers wait for them.
            let lapsed = self
                .leases
                .first()
                .filter(|(at, _)| *at <= now)
                .and_then(|(_, id)| self.get(*id));
            let step = match lapsed.or_else(|| self.first(wanted)) {
                Some(record) if record.is_live(now) && !self.settings.is_dropped => {
                    let header = Header {
                        leased_until: Timestamp::ZERO,
                        ..record.header
                    };
                    Step::set_header(record, header, Reason::Lapsed)
                }
                Some(record) => Step::remove(record, reason, work.clock),
                None => return,
            };
            self.commit(work, step);
        }
        work.fuel *= BACKLOG_WEIGHT;
    }

    /// Removes expired entries down to this count. Writers are faster than [`Self::expire`], and would otherwise fill the space.
    pub(super) fn reclaim(&mut self, work: &mut Work<'_>, len: u64) {
        let now = work.clock.now;
        while self.len > len && self.keys.first_expiry().is_some_and(|at| at <= now) {
            let Some(record) = self.first(Wanted::Expired(now)) else {
                return;
            };
            let step = Step::remove(record, Reason::Expired, work.clock);
            self.commit(work, step);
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
    pub(crate) fn reindex(&mut self, work: &mut Work<'_>) {
        let Some(at) = self.unfinished_index() else {
            return;
        };
        let index = &mut self.indexes[at];
        let (fills, end) = (index.coverage.is_declared, index.coverage.end.clone());
        if fills && work.is_memory_full {
            self.settings.paused_until = work.clock.now + PAUSE_MS;
            return;
        }
        let rest = if fills {
            end..vec![LAST]
        } else {
            Vec::new()..end
        };
        for &handle in self.keys.range(&self.heap, &rest, Wanted::All, !fills) {
            match fills {
                true => index.add(&self.heap, handle),
                false => index.remove(&self.heap, handle),
            }
            let record = self.heap.get(handle);
            work.fuel += CHANGE_FUEL + record.size() / BYTES_PER_FUEL;
            if work.fuel >= SLICE_FUEL {
                // A key followed by NUL is the lowest key above it.
                index.coverage.end = record.key.bytes().chain(fills.then_some(0)).collect();
                work.fuel *= BACKLOG_WEIGHT;
                return;
            }
        }
        match fills {
            true => index.coverage.end = vec![LAST],
            false => drop(self.indexes.remove(at)),
        }
    }
}
