//! A B+ tree of entries by position, in which each node summarises its subtree.
//!
//! The summaries find the oldest entry of any range, count it, and skip any number of leased or expired entries, in O(log n). A
//! library's ordered maps cannot do that, and further maps by age and by deadline would take more memory.
//!
//! A *position* is an entry's sort key: its encoded indexed values, if any, then its key. Its *arrival* is its sequence number in
//! the queue: the oldest entry has the lowest.

use std::ops::{Add as _, Range};

use grid_core::Timestamp;

use super::heap::{Handle, Heap};
use super::summary::{Predicate, Share, Summary, Totals};
use crate::ordering::Bounds;

/// A node splits when it has this many items or children. Unit tests need deep trees of few items.
const NODE_WIDTH_MAX: usize = if cfg!(test) { 8 } else { 128 };

pub(super) trait Item {
    fn position<'a>(&'a self, heap: &'a Heap) -> &'a [u8];
    fn handle(&self) -> Handle;
}

impl Item for Handle {
    fn position<'a>(&'a self, heap: &'a Heap) -> &'a [u8] {
        heap.key(*self)
    }

    fn handle(&self) -> Handle {
        *self
    }
}

/// A record with its position in an index.
pub(super) type Indexed = (Box<[u8]>, Handle);

impl Item for Indexed {
    fn position<'a>(&'a self, _: &'a Heap) -> &'a [u8] {
        &self.0
    }

    fn handle(&self) -> Handle {
        self.1
    }
}

fn summary_of(heap: &Heap, item: &impl Item) -> Summary {
    Summary::new(heap.header(item.handle()))
}

fn totals_of(heap: &Heap, item: &impl Item) -> Totals {
    Totals::of(heap.get(item.handle()))
}

/// A node has either items or children. Only the root may be empty.
#[derive(Debug)]
pub(super) struct Tree<T> {
    items: Vec<T>,
    children: Vec<Self>,
    summary: Summary,
    /// They include expired entries.
    pub(super) totals: Totals,
}

impl<T> Default for Tree<T> {
    fn default() -> Self {
        Self {
            items: Vec::new(),
            children: Vec::new(),
            summary: Summary::EMPTY,
            totals: Totals::default(),
        }
    }
}

/// Whether the start and the end of some bounds may lie within the child `at` of their `span`.
const fn inherited(has_boundary: [bool; 2], span: &Range<usize>, at: usize) -> [bool; 2] {
    [
        has_boundary[0] && at == span.start,
        has_boundary[1] && at + 1 == span.end,
    ]
}

fn upper_half<T>(all: &mut Vec<T>) -> Vec<T> {
    let mut upper = Vec::with_capacity(all.len());
    upper.extend(all.drain(all.len() / 2..));
    upper
}

impl<T: Item> Tree<T> {
    fn width(&self) -> usize {
        self.items.len() + self.children.len()
    }

    fn first(&self) -> &T {
        self.children
            .first()
            .map_or_else(|| &self.items[0], Self::first)
    }

    fn summarise(&self, heap: &Heap) -> Summary {
        let items = self.items.iter().map(|item| summary_of(heap, item));
        let children = self.children.iter().map(|child| child.summary);
        items.chain(children).fold(Summary::EMPTY, Summary::merge)
    }

    fn add_up(&self, heap: &Heap) -> Totals {
        let items = self.items.iter().map(|item| totals_of(heap, item));
        let children = self.children.iter().map(|child| child.totals);
        items.chain(children).fold(Totals::default(), Totals::add)
    }

    /// The child that covers a position or, in a leaf, the number of items below it.
    fn search(&self, heap: &Heap, position: &[u8]) -> usize {
        match self.children.get(1..) {
            Some(after_first) => {
                after_first.partition_point(|child| child.first().position(heap) <= position)
            }
            None => self
                .items
                .partition_point(|item| item.position(heap) < position),
        }
    }

    /// The items within the bounds, or the children that may have some.
    fn span(&self, heap: &Heap, bounds: &Bounds) -> Range<usize> {
        let end = self.search(heap, &bounds.end) + usize::from(!self.children.is_empty());
        self.search(heap, &bounds.start)..end
    }

    /// The item's position must be new.
    pub(super) fn insert(&mut self, heap: &Heap, item: T) {
        if let Some(upper) = self.insert_and_split(heap, item) {
            let lower = std::mem::take(self);
            self.children = vec![lower, upper];
            (self.summary, self.totals) = (self.summarise(heap), self.add_up(heap));
        }
    }

    /// Returns the upper half of a node that has become full.
    fn insert_and_split(&mut self, heap: &Heap, item: T) -> Option<Self> {
        self.summary = self.summary.merge(summary_of(heap, &item));
        self.totals = self.totals + totals_of(heap, &item);
        let at = self.search(heap, item.position(heap));
        match self.children.get_mut(at) {
            Some(child) => {
                let upper = child.insert_and_split(heap, item)?;
                self.children.insert(at + 1, upper);
            }
            None => self.items.insert(at, item),
        }
        if self.width() < NODE_WIDTH_MAX {
            return None;
        }
        let mut upper = Self {
            items: upper_half(&mut self.items),
            children: upper_half(&mut self.children),
            ..Self::default()
        };
        upper.totals = upper.add_up(heap);
        self.totals = self.totals - upper.totals;
        (self.summary, upper.summary) = (self.summarise(heap), upper.summarise(heap));
        Some(upper)
    }

    /// Updates the nodes after the record at this position has changed.
    pub(super) fn refresh(&mut self, heap: &Heap, position: &[u8], old: &Share, new: &Share) {
        if old == new {
            return;
        }
        if !self.children.is_empty() {
            let at = self.search(heap, position);
            self.children[at].refresh(heap, position, old, new);
        }
        self.totals = self.totals + new.1 - old.1;
        if old.0 != new.0 {
            self.summary = self.summarise(heap);
        }
    }

    /// The heap must still have the record.
    pub(super) fn remove(&mut self, heap: &Heap, position: &[u8]) {
        self.remove_and_join(heap, position);
        while self.children.len() == 1 {
            *self = self.children.remove(0);
        }
    }

    /// Returns the removed record's totals.
    fn remove_and_join(&mut self, heap: &Heap, position: &[u8]) -> Totals {
        let (at, mut removed) = (self.search(heap, position), Totals::default());
        if let Some(child) = self.children.get_mut(at) {
            removed = child.remove_and_join(heap, position);
            if child.width() == 0 {
                self.children.remove(at);
            }
            self.join_if_sparse(at);
            self.join_if_sparse(at.saturating_sub(1));
        } else if self.items.get(at).map(|item| item.position(heap)) == Some(position) {
            removed = totals_of(heap, &self.items.remove(at));
        }
        (self.summary, self.totals) = (self.summarise(heap), self.totals - removed);
        removed
    }

    /// Joins a child with the next one, if that leaves room for insertions.
    fn join_if_sparse(&mut self, at: usize) {
        if let Some([lower, upper]) = self.children.get_mut(at..at + 2)
            && lower.width() + upper.width() <= NODE_WIDTH_MAX / 4 * 3
        {
            lower.items.append(&mut upper.items);
            lower.children.append(&mut upper.children);
            lower.summary = lower.summary.merge(upper.summary);
            lower.totals = lower.totals + upper.totals;
            self.children.remove(at + 1);
        }
    }

    pub(super) fn first_expiry(&self) -> Option<Timestamp> {
        (self.width() > 0).then_some(self.summary.first_expiry)
    }

    /// `u64::MAX` if no entry can be evicted.
    pub(super) const fn first_evictable_arrival(&self) -> u64 {
        self.summary.first_evictable_arrival
    }

    /// The totals of the live entries within the bounds.
    pub(super) fn totals_in(&self, heap: &Heap, bounds: &Bounds, now: Timestamp) -> Totals {
        self.live_totals(heap, bounds, now, [true; 2])
    }

    /// See [`Self::first_arrival`] for `has_boundary`.
    fn live_totals(
        &self,
        heap: &Heap,
        bounds: &Bounds,
        now: Timestamp,
        has_boundary: [bool; 2],
    ) -> Totals {
        if self.summary.last_expiry <= now {
            return Totals::default();
        }
        if has_boundary == [false; 2] && now < self.summary.first_expiry {
            return self.totals;
        }
        let span = self.span(heap, bounds);
        let parts = span.clone().map(|at| match self.children.get(at) {
            Some(child) => child.live_totals(heap, bounds, now, inherited(has_boundary, &span, at)),
            None if now < heap.header(self.items[at].handle()).expires_at => {
                totals_of(heap, &self.items[at])
            }
            None => Totals::default(),
        });
        parts.fold(Totals::default(), Totals::add)
    }

    /// The matching items within the bounds, in the order of their positions.
    pub(super) fn range<'a>(
        &'a self,
        heap: &Heap,
        bounds: &Bounds,
        predicate: Predicate,
        reverse: bool,
    ) -> impl Iterator<Item = &'a T> {
        let mut path = vec![(self, self.span(heap, bounds))];
        std::iter::from_fn(move || {
            loop {
                let (node, mut rest) = path.pop()?;
                let is_match = |at: &usize| match node.children.get(*at) {
                    Some(child) => child.summary.has_match(predicate),
                    None => summary_of(heap, &node.items[*at]).has_match(predicate),
                };
                let found = match reverse {
                    true => rest.rfind(is_match),
                    false => rest.find(is_match),
                };
                let Some(at) = found else { continue };
                path.push((node, rest));
                match node.children.get(at) {
                    Some(child) => path.push((child, child.span(heap, bounds))),
                    None => return Some(&node.items[at]),
                }
            }
        })
    }

    /// The oldest waiting item within the bounds. It may have expired.
    pub(super) fn oldest(&self, heap: &Heap, bounds: &Bounds) -> Option<&T> {
        let arrival = self.first_arrival(heap, bounds, [true; 2]);
        let predicate = Predicate::ArrivedBy(arrival.min(u64::MAX - 1));
        self.range(heap, bounds, predicate, false).next()
    }

    /// `has_boundary` says whether the start and the end of the bounds may lie within this node.
    fn first_arrival(&self, heap: &Heap, bounds: &Bounds, has_boundary: [bool; 2]) -> u64 {
        if has_boundary == [false; 2] {
            return self.summary.first_waiting_arrival;
        }
        let span = self.span(heap, bounds);
        let arrivals = span.clone().map(|at| match self.children.get(at) {
            Some(child) => child.first_arrival(heap, bounds, inherited(has_boundary, &span, at)),
            None => summary_of(heap, &self.items[at]).first_waiting_arrival,
        });
        arrivals.min().unwrap_or(u64::MAX)
    }

    /// Whether every node has a valid width and the right summary.
    pub(super) fn is_valid(&self, heap: &Heap) -> bool {
        let is_valid = |child: &Self| child.width() > 0 && child.is_valid(heap);
        (self.summary, self.totals) == (self.summarise(heap), self.add_up(heap))
            && self.width() < NODE_WIDTH_MAX
            && (self.items.is_empty() || self.children.is_empty())
            && self.children.iter().all(is_valid)
    }
}
