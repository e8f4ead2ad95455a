//! Tracks the segments that must be retained. An entry pins its segment until a durable purge or truncation removes the entry.
//!
//! This is the writer's view, in log order. The index runs ahead of it, and applies a purge as soon as it is requested. Freeing a
//! segment that early would leave a gap after a crash.

use std::collections::{BTreeMap, VecDeque};

use super::RecoveredGroup;
use super::locations::{Locations, RecordLocation, SegmentRange};

/// Each group's live entries, by segment.
#[derive(Debug, Default)]
pub(super) struct Pins {
    groups: BTreeMap<u32, VecDeque<SegmentRange>>,
}

impl Pins {
    /// Builds the pins from the result of recovery.
    pub(super) fn of(
        locations: &BTreeMap<u32, Locations>,
        recovered: &BTreeMap<u32, RecoveredGroup>,
    ) -> Self {
        let mut pins = Self::default();
        for (group, locations) in locations {
            pins.groups
                .insert(*group, locations.segment_ranges().collect());
        }
        for (group, recovered) in recovered {
            if let Some((index, _)) = &recovered.purged {
                pins.purge(*group, *index);
            }
        }
        pins
    }

    /// Pins a record of entries. It replaces the group's entries from its first index on.
    pub(super) fn pin_record(&mut self, group: u32, location: &RecordLocation) {
        self.truncate(group, location.first_index);
        let pins = self.groups.entry(group).or_default();
        match pins.back_mut() {
            Some(pin) if pin.segment == location.segment => pin.end = location.end(),
            _ => pins.push_back(SegmentRange {
                segment: location.segment,
                first_index: location.first_index,
                end: location.end(),
            }),
        }
    }

    /// Unpins a group's entries from `end` on.
    pub(super) fn truncate(&mut self, group: u32, end: u64) {
        let Some(pins) = self.groups.get_mut(&group) else {
            return;
        };
        while pins.back().is_some_and(|pin| pin.first_index >= end) {
            pins.pop_back();
        }
        if let Some(pin) = pins.back_mut() {
            pin.end = pin.end.min(end);
        }
    }

    /// Unpins a group's entries up to and including `index`.
    pub(super) fn purge(&mut self, group: u32, index: u64) {
        let Some(pins) = self.groups.get_mut(&group) else {
            return;
        };
        while pins
            .front()
            .is_some_and(|pin| pin.end.saturating_sub(1) <= index)
        {
            pins.pop_front();
        }
        // Advance the start, so that a later truncation back to `index` removes this pin.
        if let Some(pin) = pins.front_mut() {
            pin.first_index = pin.first_index.max(index.saturating_add(1));
        }
    }

    /// Unpins all entries of a group.
    pub(super) fn forget(&mut self, group: u32) {
        self.groups.remove(&group);
    }

    /// The groups that pin `segment` or an earlier one.
    pub(super) fn up_to(&self, segment: u64) -> Vec<u32> {
        let needs =
            |pins: &VecDeque<SegmentRange>| pins.front().is_some_and(|pin| pin.segment <= segment);
        let groups = self.groups.iter().filter(|(_, pins)| needs(pins));
        groups.map(|(group, _)| *group).collect()
    }

    /// The oldest pinned segment, and the group that pins it.
    pub(super) fn oldest(&self) -> Option<(u64, u32)> {
        let oldest =
            |(group, pins): (&u32, &VecDeque<SegmentRange>)| Some((pins.front()?.segment, *group));
        self.groups.iter().filter_map(oldest).min()
    }
}
