//! Version 1 of the module interface, for grids whose upgrade is unfinished.

use std::ops::{Bound, RangeBounds as _};

use super::{Grid, fetch, fetch_text};
use crate::context::encode;
use crate::host::{Host, Limit, Outgoing};
use crate::types::Time;

imports! { "spacegrid_v1"; get(key) -> i32; next_key(key) -> i32; put(key, value); delete(key); }

fn full_key(collection: &str, key: &str) -> String {
    match collection {
        "" => String::new(),
        _ => [collection, "/", key].concat(),
    }
}

fn unavailable(feature: &str) -> ! {
    panic!(
        "{feature} need interface 2: run `grid upgrade finish`, and build without the feature `interface-1`"
    )
}

impl Grid {
    pub(crate) fn claims() -> Vec<u8> {
        unavailable("claims")
    }

    pub(crate) fn remove_subscriber(_: &str) {
        unavailable("removals of subscribers")
    }
}

#[rustfmt::skip]
impl Host for Grid {
    common_methods!();

    fn get(&self, collection: &str, key: &str) -> Option<Vec<u8>> { let key = full_key(collection, key); fetch(import!(get(key))) }
    fn put(&self, collection: &str, key: &str, value: &[u8]) { let key = full_key(collection, key); import!(put(key, value)) }
    fn delete(&self, collection: &str, key: &str) { let key = full_key(collection, key); import!(delete(key)) }
    fn count(&self, _: &str) -> u64 { unavailable("counts") }
    fn select(&self, _: &str, _: &str) { unavailable("groups") }
    fn request(&self, _: &str, _: &str, _: &Outgoing<'_>) { unavailable("requests") }
    fn call_service(&self, _: &str, _: &str, _: &Outgoing<'_>) { unavailable("services") }

    fn scan_index(&self, _: &str, _: &[u8], _: Bound<&[u8]>, _: Bound<&[u8]>, _: Option<&str>, _: bool, _: Limit) -> Vec<u8> {
        unavailable("indexes")
    }

    /// Returns one row at a time.
    fn scan(&self, collection: &str, lower: Bound<&str>, upper: Bound<&str>, reverse: bool, _: Limit) -> Vec<u8> {
        if reverse {
            unavailable("reverse scans");
        }
        let row = |key: &str| {
            let value = (lower, upper).contains(&key).then(|| self.get(collection, key))??;
            let key = encode(&key);
            Some([&b"[[["[..], &key, b",", &value, b"]],", &key, b"]"].concat())
        };
        let start = match lower {
            Bound::Included(key) | Bound::Excluded(key) => key,
            Bound::Unbounded => "",
        };
        let next = || {
            let last = full_key(collection, start);
            row(fetch_text(import!(next_key(last)))?.strip_prefix(collection)?.strip_prefix('/')?)
        };
        row(start).or_else(next).unwrap_or_else(|| b"[[],null]".to_vec())
    }

    fn delete_entity(&self) {
        while let Some(key) = fetch_text(import!(next_key(""))) {
            import!(delete(key));
        }
        import!(delete(""));
    }
}
