//! Version 2 of the module interface.

use std::ops::Bound;

use super::{Grid, fetch, fetch_text};
use crate::host::{Host, Limit, Outgoing};
use crate::types::Time;

imports! { "spacegrid_v2";
    new_id() -> i32; claims() -> i32; remove_subscriber(user);
    get(collection, key) -> i32; put(collection, key, value); delete(collection, key); count(collection) -> u64;
    scan(collection, lower, upper; flags: u32, limit: u32) -> i32;
    scan_index(index, equal, lower, upper, after; flags: u32, limit: u32) -> i32;
    select(entity, id); delete_entity();
    request(entity, id, name, input, reply, context; timeout_ms: u64);
    call_service(name, method, path, input, reply, context; timeout_ms: u64);
}

/// The bounds' values, and the flags of a scan.
fn range<T: Default>(lower: Bound<T>, upper: Bound<T>, reverse: bool) -> (T, T, u32) {
    let split = |bound| match bound {
        Bound::Unbounded => (T::default(), 0),
        Bound::Included(value) => (value, 1),
        Bound::Excluded(value) => (value, 3),
    };
    let (lower, upper) = (split(lower), split(upper));
    (
        lower.0,
        upper.0,
        lower.1 | upper.1 << 2 | u32::from(reverse) << 4,
    )
}

impl Grid {
    pub(crate) fn claims() -> Vec<u8> {
        fetch(import::claims()).unwrap_or_default()
    }

    pub(crate) fn remove_subscriber(user: &str) {
        import!(remove_subscriber(user));
    }
}

impl Host for Grid {
    common_methods!();

    fn new_id(&self) -> String {
        fetch_text(import::new_id()).unwrap_or_default()
    }

    #[inline(always)]
    fn get(&self, collection: &str, key: &str) -> Option<Vec<u8>> {
        fetch(import!(get(collection, key)))
    }

    fn put(&self, collection: &str, key: &str, value: &[u8]) {
        import!(put(collection, key, value));
    }

    fn delete(&self, collection: &str, key: &str) {
        import!(delete(collection, key));
    }

    fn count(&self, collection: &str) -> u64 {
        import!(count(collection))
    }

    fn scan(
        &self,
        collection: &str,
        lower: Bound<&str>,
        upper: Bound<&str>,
        reverse: bool,
        limit: Limit,
    ) -> Vec<u8> {
        let (lower, upper, flags) = range(lower, upper, reverse);
        let (flags, limit) = (flags | limit.page_flag, limit.rows);
        fetch(import!(scan(collection, lower, upper; flags, limit))).unwrap_or_default()
    }

    fn scan_index(
        &self,
        index: &str,
        equal: &[u8],
        lower: Bound<&[u8]>,
        upper: Bound<&[u8]>,
        after: Option<&str>,
        reverse: bool,
        limit: Limit,
    ) -> Vec<u8> {
        let (lower, upper, flags) = range(lower, upper, reverse);
        let (flags, limit) = (flags | limit.page_flag, limit.rows);
        let after = after.unwrap_or_default();
        fetch(import!(scan_index(index, equal, lower, upper, after; flags, limit)))
            .unwrap_or_default()
    }

    fn select(&self, entity: &str, id: &str) {
        import!(select(entity, id));
    }

    fn delete_entity(&self) {
        import::delete_entity();
    }

    fn request(&self, entity: &str, id: &str, sent: &Outgoing<'_>) {
        import!(request(entity, id, sent.name, sent.input, sent.reply, sent.context; sent.timeout_ms));
    }

    fn call_service(&self, method: &str, path: &str, sent: &Outgoing<'_>) {
        import!(call_service(sent.name, method, path, sent.input, sent.reply, sent.context; sent.timeout_ms));
    }
}
