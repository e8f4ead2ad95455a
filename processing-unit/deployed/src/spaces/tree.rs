//! An AVL tree of entries by position, in which each node summarises its subtree.
//!
//! The summaries find the oldest entry of any range, and skip any number of leased or expired entries, in O(log n). A library's
//! ordered maps cannot do that, and further maps by age and by deadline would take more memory.

use std::cmp::Ordering;

use grid_core::Timestamp;

use super::record::Record;
use crate::ordering::Bounds;

pub(super) trait Item {
    fn position(&self) -> &[u8];
    fn record(&self) -> &Record;
}

impl Item for Record {
    fn position(&self) -> &[u8] {
        self.key_bytes()
    }

    fn record(&self) -> &Record {
        self
    }
}

/// A record with its position in an index.
pub(super) type Indexed = (Box<[u8]>, Record);

impl Item for Indexed {
    fn position(&self) -> &[u8] {
        &self.0
    }

    fn record(&self) -> &Record {
        &self.1
    }
}

/// A time in 48 bits, so that a node fills one cache line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Time(u16, u16, u16);

const _: () = assert!(size_of::<Node<Record>>() <= 64);

impl Time {
    const fn new(at: Timestamp) -> Self {
        let ms = at.as_millis();
        Self((ms >> 32) as u16, (ms >> 16) as u16, ms as u16)
    }

    const fn get(self) -> Timestamp {
        Timestamp::from_millis((self.0 as u64) << 32 | (self.1 as u64) << 16 | self.2 as u64)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Summary {
    first_unleased_arrival: u64,
    last_unleased_expiry: Time,
    first_expiry: Time,
    last_expiry: Time,
    height: u8,
}

impl Summary {
    fn of(item: &impl Item) -> Self {
        let header = item.record().header();
        let expiry = Time::new(header.expires_at);
        let (first_unleased_arrival, last_unleased_expiry) = match header.leased_until {
            Timestamp::ZERO => (header.arrival, expiry),
            _ => (u64::MAX, Time(0, 0, 0)),
        };
        Self {
            first_unleased_arrival,
            last_unleased_expiry,
            first_expiry: expiry,
            last_expiry: expiry,
            height: 1,
        }
    }

    fn above(self, child: &Self) -> Self {
        Self {
            first_unleased_arrival: self
                .first_unleased_arrival
                .min(child.first_unleased_arrival),
            last_unleased_expiry: self.last_unleased_expiry.max(child.last_unleased_expiry),
            first_expiry: self.first_expiry.min(child.first_expiry),
            last_expiry: self.last_expiry.max(child.last_expiry),
            height: self.height.max(child.height + 1),
        }
    }

    fn has(&self, wanted: Wanted) -> bool {
        match wanted {
            Wanted::All => true,
            Wanted::Live(now) => now < self.last_expiry.get(),
            Wanted::Available(now) => now < self.last_unleased_expiry.get(),
            Wanted::Expired(now) => self.first_expiry.get() <= now,
            Wanted::ArrivedBy(arrival) => self.first_unleased_arrival <= arrival,
        }
    }
}

/// The entries that a search visits. Skipping the others is free.
#[derive(Clone, Copy)]
pub(super) enum Wanted {
    All,
    Live(Timestamp),
    /// Live and not leased.
    Available(Timestamp),
    Expired(Timestamp),
    /// Not leased, and at least this old.
    ArrivedBy(u64),
}

#[derive(Debug)]
struct Node<T> {
    item: T,
    /// The lower positions, then the higher.
    children: [Tree<T>; 2],
    summary: Summary,
}

impl<T: Item> Node<T> {
    fn summarise(&self) -> Summary {
        let mut summary = Summary::of(&self.item);
        for child in &self.children {
            if let Some(child) = &child.0 {
                summary = summary.above(&child.summary);
            }
        }
        summary
    }

    /// How much higher the child on this side is than the other.
    fn lean(&self, side: usize) -> u8 {
        let height = |tree: &Tree<T>| tree.0.as_ref().map_or(0, |node| node.summary.height);
        height(&self.children[side]).saturating_sub(height(&self.children[1 - side]))
    }

    /// Lifts the child on this side into the node's place.
    fn rotate(self: &mut Box<Self>, side: usize) {
        let mut other = self.children[side]
            .0
            .take()
            .expect("the higher side has a node");
        self.children[side].0 = other.children[1 - side].0.take();
        self.summary = self.summarise();
        std::mem::swap(self, &mut other);
        self.children[1 - side].0 = Some(other);
        self.summary = self.summarise();
    }

    /// Restores the balance after a change below. Returns whether the summary has changed.
    fn repair(self: &mut Box<Self>) -> bool {
        let before = self.summary;
        match (0..2).find(|side| self.lean(*side) > 1) {
            Some(side) => {
                if let Some(child) = &mut self.children[side].0
                    && child.lean(1 - side) > 0
                {
                    child.rotate(1 - side);
                }
                self.rotate(side);
            }
            None => self.summary = self.summarise(),
        }
        self.summary != before
    }
}

#[derive(Debug)]
pub(super) struct Tree<T>(Option<Box<Node<T>>>);

impl<T> Default for Tree<T> {
    fn default() -> Self {
        Self(None)
    }
}

impl<T: Item> Tree<T> {
    /// Replaces any item at the same position. Returns whether the root's summary has changed.
    pub(super) fn insert(&mut self, item: T) -> bool {
        let Some(node) = &mut self.0 else {
            self.0 = Some(Box::new(Node {
                summary: Summary::of(&item),
                item,
                children: Default::default(),
            }));
            return true;
        };
        match item.position().cmp(node.item.position()) {
            Ordering::Equal => {
                node.item = item;
                node.repair()
            }
            order => node.children[usize::from(order.is_gt())].insert(item) && node.repair(),
        }
    }

    /// Returns whether the root's summary has changed.
    pub(super) fn remove(&mut self, position: &[u8]) -> bool {
        let Some(node) = &mut self.0 else {
            return false;
        };
        let order = position.cmp(node.item.position());
        if order.is_ne() {
            return node.children[usize::from(order.is_gt())].remove(position) && node.repair();
        }
        let Some(successor) = node.children[1].pop_first() else {
            self.0 = node.children[0].0.take();
            return true;
        };
        node.item = successor;
        node.repair()
    }

    fn pop_first(&mut self) -> Option<T> {
        let node = self.0.as_mut()?;
        if let Some(first) = node.children[0].pop_first() {
            node.repair();
            return Some(first);
        }
        let higher = node.children[1].0.take();
        std::mem::replace(&mut self.0, higher).map(|node| node.item)
    }

    pub(super) fn first_expiry(&self) -> Option<Timestamp> {
        Some(self.0.as_ref()?.summary.first_expiry.get())
    }

    /// The wanted items within the bounds, in the order of their positions.
    pub(super) fn range<'a>(
        &'a self,
        bounds: &Bounds,
        wanted: Wanted,
        reverse: bool,
    ) -> impl Iterator<Item = &'a T> {
        let (near, far) = (usize::from(reverse), usize::from(!reverse));
        let (mut path, mut next) = (Vec::new(), self);
        std::iter::from_fn(move || {
            loop {
                while let Some(node) = next.0.as_deref().filter(|node| node.summary.has(wanted)) {
                    next = match node.item.position() {
                        position if position < &bounds.start[..] => &node.children[1],
                        position if position >= &bounds.end[..] => &node.children[0],
                        _ => {
                            path.push(node);
                            &node.children[near]
                        }
                    };
                }
                let node = path.pop()?;
                next = &node.children[far];
                if Summary::of(&node.item).has(wanted) {
                    return Some(&node.item);
                }
            }
        })
    }

    /// The oldest item within the bounds that is not leased. It may have expired.
    pub(super) fn oldest(&self, bounds: &Bounds) -> Option<&T> {
        let arrival = self.first_arrival(Some(&bounds.start), Some(&bounds.end));
        self.range(bounds, Wanted::ArrivedBy(arrival.min(u64::MAX - 1)), false)
            .next()
    }

    fn first_arrival(&self, start: Option<&[u8]>, end: Option<&[u8]>) -> u64 {
        let Some(node) = &self.0 else {
            return u64::MAX;
        };
        let [lower, higher] = &node.children;
        match (start, end) {
            (None, None) => node.summary.first_unleased_arrival,
            (Some(bound), _) if node.item.position() < bound => higher.first_arrival(start, end),
            (_, Some(bound)) if node.item.position() >= bound => lower.first_arrival(start, end),
            _ => Summary::of(&node.item)
                .first_unleased_arrival
                .min(lower.first_arrival(start, None))
                .min(higher.first_arrival(None, end)),
        }
    }

    /// Whether every node is balanced, and has the right summary.
    pub(super) fn is_sound(&self) -> bool {
        self.0.as_ref().is_none_or(|node| {
            node.summary == node.summarise()
                && node.lean(0) + node.lean(1) <= 1
                && node.children.iter().all(Self::is_sound)
        })
    }
}
