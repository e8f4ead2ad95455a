//! The functions that the grid offers to a module. The test harness implements them natively.

use std::ops::Bound;

use crate::types::Time;

/// The common part of a request to an entity and one to a service.
#[cfg_attr(feature = "interface-1", allow(dead_code, reason = "no requests"))]
pub(crate) struct Outgoing<'a> {
    pub(crate) name: &'a str,
    pub(crate) input: &'a [u8],
    /// The name of the reply handler.
    pub(crate) reply: &'a str,
    pub(crate) context: &'a [u8],
    pub(crate) timeout_ms: u64,
}

/// How much one batch of a scan may read.
#[derive(Clone, Copy)]
#[cfg_attr(feature = "interface-1", allow(dead_code, reason = "no batches"))]
pub(crate) struct Limit {
    pub(crate) rows: u32,
    /// [`STARTS_PAGE`], [`CONTINUES_PAGE`], or 0 outside a page. Older grids ignore it.
    #[cfg_attr(
        not(target_family = "wasm"),
        allow(dead_code, reason = "tests have no fuel")
    )]
    pub(crate) page_flag: u32,
}

pub(crate) const STARTS_PAGE: u32 = 32;
pub(crate) const CONTINUES_PAGE: u32 = 64;

/// One method for each import of the module interface. Values have the form of [`crate::codec`]. The state is stored under an
/// empty collection name and an empty key.
pub(crate) trait Host {
    fn input(&self) -> Vec<u8>;
    fn entity_id(&self) -> String;
    fn caller(&self) -> Option<String>;
    fn has_role(&self, role: &str) -> bool;
    fn sender(&self) -> Option<String>;
    fn now(&self) -> Time;
    fn random(&self) -> [u8; 32];
    fn get(&self, collection: &str, key: &str) -> Option<Vec<u8>>;
    fn put(&self, collection: &str, key: &str, value: &[u8]);
    fn delete(&self, collection: &str, key: &str);
    fn count(&self, collection: &str) -> u64;
    /// Returns `[[[key, value], …], next]`, where `next` is the last key if more rows may follow.
    fn scan(
        &self,
        collection: &str,
        lower: Bound<&str>,
        upper: Bound<&str>,
        reverse: bool,
        limit: Limit,
    ) -> Vec<u8>;
    /// Returns the same, with a cursor as `next`. `equal` is a JSON array.
    #[expect(clippy::too_many_arguments, reason = "mirrors the import")]
    fn scan_index(
        &self,
        index: &str,
        equal: &[u8],
        lower: Bound<&[u8]>,
        upper: Bound<&[u8]>,
        after: Option<&str>,
        reverse: bool,
        limit: Limit,
    ) -> Vec<u8>;
    /// Later calls apply to this member of the group.
    fn select(&self, entity: &str, id: &str);
    fn delete_entity(&self);
    fn emit(&self, name: &str, data: &[u8]);
    fn set_timer(&self, name: &str, key: &str, at: Time, input: &[u8]);
    fn cancel_timer(&self, name: &str, key: &str);
    fn send(&self, entity: &str, id: &str, name: &str, input: &[u8]);
    fn request(&self, entity: &str, id: &str, request: &Outgoing<'_>);
    fn call_service(&self, method: &str, path: &str, request: &Outgoing<'_>);
    fn webhook(&self, name: &str, data: &[u8]);
    fn log(&self, text: &str);
    fn reply(&self, output: &[u8]);

    // A module calls these two directly. The vtable would import them into every module, which older grids would refuse.
    #[cfg(not(target_family = "wasm"))]
    fn claims(&self) -> Vec<u8>;
    #[cfg(not(target_family = "wasm"))]
    fn remove_subscriber(&self, user: &str);

    fn new_id(&self) -> String {
        let mut bytes = self.random();
        bytes[6] = bytes[6] & 0x0f | 0x40;
        bytes[8] = bytes[8] & 0x3f | 0x80;
        let mut id = String::with_capacity(36);
        for (index, byte) in bytes[..16].iter().enumerate() {
            if matches!(index, 4 | 6 | 8 | 10) {
                id.push('-');
            }
            for digit in [byte >> 4, byte & 0x0f] {
                id.push(char::from(b"0123456789abcdef"[usize::from(digit)]));
            }
        }
        id
    }
}
