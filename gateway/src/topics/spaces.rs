//! Routes the changes of spaces to their listeners: subscriptions (*watches*), and queues of `space_take` requests that wait.
//!
//! A listener follows one range of an index, and is filed under the common prefix of that range's ends. A change costs one lookup
//! for each index and prefix length in use. Only ranges that share a prefix with it are compared one by one.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use grid_core::{Cursor, PartitionId};
use parking_lot::RwLock;
use processing_unit::units::ordering::{Bounds, Index};
use processing_unit::units::spaces::{EntryChange, Plan};
use processing_unit::{UnitKind, units};

use super::codec::NumberedBatch;

/// A change of an entry that was or is in a listener's range.
pub(crate) struct Matched<'a> {
    pub(crate) change: &'a EntryChange,
    pub(crate) cursor: Cursor,
    /// Whether the entry is in the range afterwards.
    pub(crate) is_inside: bool,
    /// The wire form, shared by all listeners with the same `is_inside`.
    pub(crate) json: &'a OnceCell<Bytes>,
}

/// Why a listener can no longer rely on the changes that it has received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Interruption {
    /// The feed has restarted, and may have skipped changes.
    Gap,
    /// The space's roles or indexes may differ.
    Altered,
    Dropped,
}

/// `notify` and `interrupt` run under the lock of the partition's registry, in log order. No method may block.
pub(crate) trait Listener: Debug + Send + Sync {
    fn notify(&self, matched: &Matched<'_>);

    fn interrupt(&self, partition: PartitionId, cause: Interruption);

    /// A feed has become stale, or is no longer stale.
    fn freshness_changed(&self) {}
}

/// Follows the keys with a plan's prefix, and passes on the changes that lie in its range too. Many owners watch the same range,
/// so filing them under that would compare each change with all of them.
#[derive(Debug)]
struct Narrowed {
    plan: Plan,
    listener: Arc<dyn Listener>,
}

impl Listener for Narrowed {
    fn notify(&self, matched: &Matched<'_>) {
        let ([was_inside, is_inside], own_json) =
            (self.plan.matches(matched.change), OnceCell::new());
        if was_inside || is_inside {
            self.listener.notify(&Matched {
                is_inside,
                json: if is_inside == matched.is_inside {
                    matched.json
                } else {
                    &own_json
                },
                ..*matched
            });
        }
    }

    fn interrupt(&self, partition: PartitionId, cause: Interruption) {
        self.listener.interrupt(partition, cause);
    }

    fn freshness_changed(&self) {
        self.listener.freshness_changed();
    }
}

/// The listeners of one index.
#[derive(Debug, Default)]
struct Ranges(BTreeMap<RangeKey, (Bounds, Arc<dyn Listener>)>);

/// The prefix's length, the prefix, and a unique number of the listener.
type RangeKey = (usize, Vec<u8>, u64);

impl Ranges {
    fn visit(&self, position: &[u8], mut visit: impl FnMut(&Bounds, &dyn Listener)) {
        let mut shortest = 0;
        while let Some(((length, ..), _)) = self.0.range((shortest, Vec::new(), 0)..).next()
            && let Some(prefix) = position.get(..*length)
        {
            let filed = self.0.range((*length, prefix.to_vec(), 0)..);
            for (_, (bounds, listener)) in filed.take_while(|(key, _)| key.1 == prefix) {
                if bounds.start.as_slice() <= position && position < bounds.end.as_slice() {
                    visit(bounds, &**listener);
                }
            }
            shortest = length + 1;
        }
    }
}

/// `None` stands for the order of the keys.
type ByIndex = BTreeMap<Option<Index>, Ranges>;

#[derive(Debug, Default)]
pub(crate) struct SpaceListeners {
    spaces: RwLock<BTreeMap<String, ByIndex>>,
    next: AtomicU64,
}

/// Removes its listener when dropped.
#[derive(Debug)]
pub(crate) struct Registration {
    all: Arc<SpaceListeners>,
    space: String,
    index: Option<Index>,
    key: RangeKey,
}

impl SpaceListeners {
    /// The caller must also lease the space's feed key in each partition that it needs.
    pub(crate) fn add(
        self: &Arc<Self>,
        space: &str,
        plan: &Plan,
        listener: Arc<dyn Listener>,
    ) -> Registration {
        if !plan.key_prefix.is_empty() {
            let (keys, plan) = (Plan::of_prefix(&plan.key_prefix), plan.clone());
            return self.add(space, &keys, Arc::new(Narrowed { plan, listener }));
        }
        let ends = plan.bounds.start.iter().zip(&plan.bounds.end);
        let length = ends.take_while(|(start, end)| start == end).count();
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let key = (length, plan.bounds.start[..length].to_vec(), number);
        let mut spaces = self.spaces.write();
        let indexes = spaces.entry(space.to_owned()).or_default();
        let ranges = indexes.entry(plan.index.clone()).or_default();
        ranges
            .0
            .insert(key.clone(), (plan.bounds.clone(), listener));
        Registration {
            all: Arc::clone(self),
            space: space.to_owned(),
            index: plan.index.clone(),
            key,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.spaces.read().is_empty()
    }

    pub(super) fn report_gap(&self, partition: PartitionId) {
        for indexes in self.spaces.read().values() {
            interrupt(indexes, partition, Interruption::Gap);
        }
    }

    pub(super) fn report_freshness(&self) {
        for ranges in self.spaces.read().values().flat_map(ByIndex::values) {
            for (_, listener) in ranges.0.values() {
                listener.freshness_changed();
            }
        }
    }

    pub(super) fn dispatch(
        &self,
        kind: &'static dyn UnitKind,
        partition: PartitionId,
        (batch, seqs): &NumberedBatch,
    ) {
        let spaces = self.spaces.read();
        if spaces.is_empty() {
            return;
        }
        for (offset, change) in (0_u32..).zip(kind.changes(&**batch)) {
            match change.as_unit_change() {
                Some(units::Change::Space(change)) => {
                    if let Some(indexes) = spaces.get(&change.space) {
                        let seq = seqs.get(offset as usize).copied().unwrap_or(offset);
                        notify(
                            indexes,
                            change,
                            Cursor {
                                partition,
                                index: batch.index(),
                                seq,
                            },
                        );
                    }
                }
                Some(units::Change::Activated(activation)) => {
                    if let Some(indexes) = spaces.get(&activation.unit)
                        && let Some(cause) = Interruption::of(activation)
                    {
                        interrupt(indexes, partition, cause);
                    }
                }
                _ => {}
            }
        }
    }
}

impl Interruption {
    /// `None` if only the limits have changed.
    pub(crate) fn of(activation: &units::Activation) -> Option<Self> {
        match activation.version {
            None => Some(Self::Dropped),
            Some(_) => activation.changes_watchers.then_some(Self::Altered),
        }
    }
}

fn notify(indexes: &ByIndex, change: &EntryChange, cursor: Cursor) {
    let forms = [OnceCell::new(), OnceCell::new()];
    let matched = |is_inside: bool| Matched {
        change,
        cursor,
        is_inside,
        json: &forms[usize::from(is_inside)],
    };
    for (index, ranges) in indexes {
        let [before, after] = change.positions(index.as_ref());
        if let Some(after) = &after {
            ranges.visit(after, |_, listener| listener.notify(&matched(true)));
        }
        if before != after
            && let Some(before) = &before
        {
            ranges.visit(before, |bounds, listener| {
                if after.as_ref().is_none_or(|after| !bounds.contains(after)) {
                    listener.notify(&matched(false));
                }
            });
        }
    }
}

fn interrupt(indexes: &ByIndex, partition: PartitionId, cause: Interruption) {
    for (_, listener) in indexes.values().flat_map(|ranges| ranges.0.values()) {
        listener.interrupt(partition, cause);
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        let mut spaces = self.all.spaces.write();
        let Some(indexes) = spaces.get_mut(&self.space) else {
            return;
        };
        if let Some(ranges) = indexes.get_mut(&self.index) {
            ranges.0.remove(&self.key);
        }
        indexes.retain(|_, ranges| !ranges.0.is_empty());
        if indexes.is_empty() {
            spaces.remove(&self.space);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug)]
    struct Unused;

    impl Listener for Unused {
        fn notify(&self, _: &Matched<'_>) {}

        fn interrupt(&self, _: PartitionId, _: Interruption) {}
    }

    #[test]
    fn a_position_finds_exactly_the_ranges_that_contain_it() {
        let words = ["", "a", "aa", "ab", "aba", "abz", "az", "b", "ba", "z"]
            .map(|word| word.as_bytes().to_vec());
        let all = Arc::<SpaceListeners>::default();
        let (mut ranges, mut registrations) = (Vec::new(), Vec::new());
        for (at, start) in words.iter().enumerate() {
            for end in &words[at..] {
                let plan = Plan {
                    index: None,
                    bounds: start.clone()..end.clone(),
                    key_prefix: String::new(),
                };
                registrations.push(all.add("jobs", &plan, Arc::new(Unused)));
                ranges.push(plan.bounds);
            }
        }
        for word in &words {
            let mut found: Vec<Bounds> = Vec::new();
            all.spaces.read()["jobs"][&None::<Index>]
                .visit(word, |bounds, _| found.push(bounds.clone()));
            found.sort_by_key(|bounds| (bounds.start.clone(), bounds.end.clone()));
            assert!(
                found
                    .iter()
                    .eq(ranges.iter().filter(|bounds| bounds.contains(word))),
                "{word:?}"
            );
        }
        drop(registrations);
        assert!(all.is_empty());
    }
}
