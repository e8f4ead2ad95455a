//! Locates each group's entries: recent ones in the cache, and all durable ones by their record's position on disk.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use super::locations::{Locations, RecordLocation};
use super::{RecoveredGroup, WalEntry, WalError};
use crate::memory::release_spare_capacity;
use crate::platform::monotonic_now;

/// The result of looking up an entry.
#[derive(Debug)]
pub(super) enum Source {
    Cached(Vec<WalEntry>),
    OnDisk(RecordLocation),
    /// There is no such entry (yet).
    End,
    /// The entry should exist, but no known record holds it.
    Lost,
}

#[derive(Debug, Default)]
struct Group {
    /// Durable records in index order, without gaps between the purged prefix and the truncated suffix.
    locations: Locations,
    /// The newest entries, contiguous, each with the number of the operation that appended it.
    cache: VecDeque<(u64, WalEntry)>,
    purged: Option<u64>,
    last: Option<u64>,
}

/// The index of all groups.
///
/// Invariant: an entry that is not yet durable is in its group's cache.
#[derive(Debug)]
pub(super) struct Index {
    groups: BTreeMap<u32, Group>,
    /// The appends in order, as (operation number, group, bytes, time). The oldest durable ones are evicted from the cache first.
    appended: VecDeque<(u64, u32, usize, Instant)>,
    cached_bytes: usize,
    cache_bytes_max: usize,
    next_operation: u64,
    durable_operation: u64,
}

/// The most records that a size estimate measures individually. This bounds the time under the index's lock.
const MEASURED_RECORDS_MAX: usize = 4_096;

/// Healthy followers and the state machine read an entry within this time. Later readers use the disk.
const CACHE_AGE_MAX: Duration = Duration::from_secs(2);
/// Older entries stay only while the cache is this small.
const OLD_CACHE_BYTES_MAX: usize = 1 << 20;

fn cost(entry: &WalEntry) -> usize {
    entry.payload.len() + entry.meta.len() + 96
}

impl Index {
    pub(super) fn new(
        locations: BTreeMap<u32, Locations>,
        recovered: &BTreeMap<u32, RecoveredGroup>,
        cache_bytes_max: usize,
    ) -> Self {
        let mut groups: BTreeMap<u32, Group> = BTreeMap::new();
        for (group, locations) in locations {
            let last = locations
                .last()
                .map(|location| location.end().saturating_sub(1));
            groups.insert(
                group,
                Group {
                    locations,
                    last,
                    ..Group::default()
                },
            );
        }
        for (group, recovered) in recovered {
            let group = groups.entry(*group).or_default();
            group.purged = recovered.purged.as_ref().map(|(index, _)| *index);
        }
        Self {
            groups,
            appended: VecDeque::new(),
            cached_bytes: 0,
            cache_bytes_max,
            next_operation: 1,
            durable_operation: 0,
        }
    }

    /// Makes entries readable and returns the operation's number. They must follow the group's last.
    ///
    /// Operations must be numbered in the order in which the writer receives them.
    pub(super) fn append(&mut self, group: u32, entries: Vec<WalEntry>) -> u64 {
        let number = self.next_operation;
        self.next_operation += 1;
        let bytes: usize = entries.iter().map(cost).sum();
        let state = self.groups.entry(group).or_default();
        state.last = entries.last().map(|entry| entry.index).or(state.last);
        state
            .cache
            .extend(entries.into_iter().map(|entry| (number, entry)));
        self.appended
            .push_back((number, group, bytes, monotonic_now()));
        self.cached_bytes += bytes;
        number
    }

    pub(super) fn truncate_after(&mut self, group: u32, last: Option<u64>) {
        let Some(group) = self.groups.get_mut(&group) else {
            return;
        };
        let end = last.map_or(0, |last| last.saturating_add(1));
        while group
            .cache
            .back()
            .is_some_and(|(_, entry)| entry.index >= end)
        {
            group.cache.pop_back();
        }
        group.locations.truncate(end);
        if group.last.is_some_and(|current| current >= end) {
            group.last = last;
        }
        if group.last.is_some() && group.last <= group.purged {
            group.last = None;
        }
    }

    pub(super) fn purge_to(&mut self, group: u32, index: u64) {
        let group = self.groups.entry(group).or_default();
        group.purged = group.purged.max(Some(index));
        while group
            .cache
            .front()
            .is_some_and(|(_, entry)| entry.index <= index)
        {
            group.cache.pop_front();
        }
        group.locations.purge_to(index);
        if group.last <= group.purged {
            group.last = None;
        }
    }

    /// Removes all traces of a group. The writer calls this when it reaches the forget record.
    pub(super) fn forget(&mut self, group: u32) {
        self.groups.remove(&group);
    }

    /// Records the location that the writer has assigned to a record of entries. The record is not durable yet.
    pub(super) fn record_location(&mut self, group: u32, location: RecordLocation) {
        let group = self.groups.entry(group).or_default();
        // A truncation may still be queued behind this record. The writer applies it again in log order.
        group.locations.truncate(location.first_index);
        group.locations.push(location);
    }

    /// Applies a truncation when the writer reaches it, so that it also covers the records placed since it was requested.
    pub(super) fn truncate_locations(&mut self, group: u32, end: u64) {
        if let Some(group) = self.groups.get_mut(&group) {
            group.locations.truncate(end);
        }
    }

    /// Marks all operations up to `operation` as durable, and evicts their entries while they are old or the cache is over
    /// its limit.
    pub(super) fn durable(&mut self, operation: u64) {
        self.durable_operation = self.durable_operation.max(operation);
        let now = monotonic_now();
        while let Some(&(number, group, bytes, at)) = self.appended.front()
            && (self.cached_bytes > self.cache_bytes_max
                || (self.cached_bytes > OLD_CACHE_BYTES_MAX && now > at + CACHE_AGE_MAX))
            && number <= self.durable_operation
        {
            self.appended.pop_front();
            self.cached_bytes -= bytes;
            if let Some(group) = self.groups.get_mut(&group) {
                while group
                    .cache
                    .front()
                    .is_some_and(|(appended, _)| *appended <= number)
                {
                    group.cache.pop_front();
                }
                release_spare_capacity(&mut group.cache);
            }
        }
        release_spare_capacity(&mut self.appended);
    }

    pub(super) fn look_up(
        &self,
        group: u32,
        index: u64,
        end: u64,
        bytes_max: usize,
    ) -> Result<Source, WalError> {
        let Some(group) = self.groups.get(&group) else {
            return Ok(Source::End);
        };
        if let Some(purged) = group.purged
            && index <= purged
        {
            return Err(WalError::Purged { purged });
        }
        if group.last.is_none_or(|last| index > last) {
            return Ok(Source::End);
        }
        if let Some((_, first)) = group.cache.front()
            && index >= first.index
        {
            let skip = (index - first.index) as usize;
            let mut bytes = 0;
            let run = group.cache.iter().skip(skip).map(|(_, entry)| entry);
            let run = run.take_while(|entry| {
                let fits = bytes == 0 || bytes < bytes_max;
                bytes += entry.payload.len().max(1);
                fits && entry.index < end
            });
            return Ok(Source::Cached(run.cloned().collect()));
        }
        let Some(location) = group.locations.at(index) else {
            return Ok(Source::End);
        };
        Ok(if index < location.end() {
            Source::OnDisk(location)
        } else {
            Source::Lost
        })
    }

    /// Estimates the bytes of a group's records after `index`. Measures the first [`MEASURED_RECORDS_MAX`] records and
    /// extrapolates to the rest.
    pub(super) fn bytes_after(&self, group: u32, index: u64) -> u64 {
        let group = self.groups.get(&group);
        group.map_or(0, |group| {
            group.locations.bytes_after(index, MEASURED_RECORDS_MAX)
        })
    }

    pub(super) fn last_index(&self, group: u32) -> Option<u64> {
        self.groups.get(&group)?.last
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn old_entries_leave_a_large_cache_once_they_are_durable() {
        let mut index = Index::new(BTreeMap::new(), &BTreeMap::new(), usize::MAX);
        let [first, _] = [1, 2].map(|at| {
            let entry = WalEntry {
                index: at,
                meta: Vec::new().into(),
                payload: vec![0; OLD_CACHE_BYTES_MAX].into(),
            };
            index.append(7, vec![entry])
        });
        let cached = |index: &Index| {
            [1, 2].map(|at| matches!(index.look_up(7, at, at + 1, 1), Ok(Source::Cached(_))))
        };
        index.durable(first);
        assert_eq!(cached(&index), [true, true]);
        tokio::time::advance(CACHE_AGE_MAX * 2).await;
        index.durable(first);
        assert_eq!(cached(&index), [false, true]);
    }
}
