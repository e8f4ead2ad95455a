//! Compares the heap, a directory and a tree with a plain map while they grow and drain.

use std::collections::BTreeMap;
use std::ops::{Bound, RangeBounds as _};

use grid_core::Timestamp;
use uuid::Uuid;

use super::heap::{Directory, Handle, Heap};
use super::record::{Header, Record};
use super::summary::{Predicate, share_of};
use super::tree::Tree;

const KEYS: u64 = 1_500;
const STEPS: u64 = 6_000;

/// Keys and IDs sort like their numbers.
fn key_of(number: u64) -> String {
    format!("é{number:04}")
}

/// Four neighbours share their first 32 bits.
fn id_of(number: u64) -> Uuid {
    Uuid::from_u128(u128::from(number) << 94)
}

#[derive(Default)]
struct Stores {
    heap: Heap,
    directory: Directory,
    tree: Tree<Handle>,
    model: BTreeMap<Uuid, (Header, String)>,
}

impl Stores {
    fn write(&mut self, number: u64, header: Header, value: String) {
        let (id, key) = (id_of(number), key_of(number));
        let record = Record {
            id,
            header,
            key: &key,
            value: &value,
            shared: None,
            error: None,
        };
        if let Some(handle) = self.directory.find(&self.heap, id) {
            let before = share_of(self.heap.get(handle));
            self.heap.replace(handle, record);
            self.tree
                .refresh(&self.heap, key.as_bytes(), &before, &share_of(record));
        } else {
            let handle = self.heap.insert(record);
            self.directory.insert(&self.heap, handle);
            self.tree.insert(&self.heap, handle);
        }
        self.model.insert(id, (header, value));
    }

    fn remove(&mut self, number: u64) {
        let found = self.directory.find(&self.heap, id_of(number));
        assert_eq!(found.is_some(), self.model.remove(&id_of(number)).is_some());
        self.tree.remove(&self.heap, key_of(number).as_bytes());
        self.directory.remove(&self.heap, id_of(number));
        if let Some(handle) = found {
            self.heap.remove(handle);
        }
    }

    fn check_records(&self, start: Bound<Uuid>) {
        let handles = self.directory.handles(&self.heap, start);
        let found = handles.map(|handle| self.heap.get(handle));
        let expected = self.model.range((start, Bound::Unbounded));
        let expected = expected.map(|(id, (header, value))| (*id, header.version, value.as_str()));
        assert!(expected.eq(found.map(|one| (one.id, one.header.version, one.value))));
    }

    fn check_tree(&self, start: u64, end: u64, now: Timestamp) {
        let Self { heap, tree, .. } = self;
        assert!(tree.is_valid(heap));
        let bounds = key_of(start).into_bytes()..key_of(end).into_bytes();
        let ids = (Bound::Included(id_of(start)), Bound::Excluded(id_of(end)));
        let inside = self.model.iter().filter(|(id, _)| ids.contains(*id));
        let headers = inside.map(|(_, (header, _))| header);
        let live = headers.clone().filter(|header| now < header.expires_at);
        assert_eq!(
            tree.totals_in(heap, &bounds, now).counts.sum(),
            live.count() as u64
        );
        let unleased = headers.filter(|header| header.leased_until == Timestamp::ZERO);
        let arrival = |handle: &Handle| heap.header(*handle).arrival;
        let oldest = unleased.clone().map(|header| header.arrival).min();
        assert_eq!(tree.oldest(heap, &bounds).map(arrival), oldest);
        let available = unleased.filter(|header| now < header.expires_at);
        let expected = available.map(|header| header.arrival);
        let found = |reverse| tree.range(heap, &bounds, Predicate::Available(now), reverse);
        assert!(found(false).map(arrival).eq(expected.clone()));
        assert!(found(true).map(arrival).eq(expected.rev()));
    }
}

#[test]
fn packed_records_match_a_map_and_views_do_not_see_later_writes() {
    let mut state = 1_u64;
    let mut random_below = |limit: u64| {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (state >> 33) % limit
    };
    let (mut stores, mut view) = (Stores::default(), Stores::default());
    for step in 0..STEPS + KEYS {
        let header = Header {
            version: step,
            arrival: step,
            expires_at: Timestamp::from_millis(random_below(100)),
            leased_until: Timestamp::from_millis(random_below(2)),
            deliveries: 0,
            hold: super::lease::Hold::Plain,
            marks: super::Marks::default(),
        };
        if step >= STEPS {
            stores.remove(step * 7 % KEYS);
        } else if random_below(STEPS) < step {
            stores.remove(random_below(KEYS));
        } else {
            let value = format!("\"{step}{}\"", "ü".repeat(random_below(200) as usize));
            stores.write(random_below(KEYS), header, value);
        }
        if step % 100 == 0 {
            stores.check_tree(
                random_below(KEYS),
                random_below(2 * KEYS),
                header.expires_at,
            );
            stores.check_records(Bound::Included(id_of(random_below(KEYS))));
            stores.check_records(Bound::Excluded(id_of(random_below(KEYS))));
            view.check_records(Bound::Unbounded);
            (view.heap, view.directory) = (stores.heap.view(), stores.directory.clone());
            view.model.clone_from(&stores.model);
        }
    }
    assert!(stores.model.is_empty() && stores.tree.first_expiry().is_none());
}
