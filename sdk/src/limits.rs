//! The grid's limits that the test harness enforces. A test compares each line with the grid's own source.

pub(crate) const ID_BYTES_MAX: usize = 128;
pub(crate) const KEY_BYTES_MAX: usize = 256;
pub(crate) const NAME_BYTES_MAX: usize = 31;
pub(crate) const PAYLOAD_BYTES_MAX: usize = 16 << 10;
pub(crate) const VALUE_BYTES_MAX: usize = 64 << 10;
pub(crate) const TASK_BYTES_MAX: usize = 4 << 10;
pub(crate) const JSON_DEPTH_MAX: usize = 32;
pub(crate) const ENTITY_BYTES_MAX: u64 = 256 << 10;
pub(crate) const LARGE_ENTITY_BYTES_MAX: u64 = 128 << 20;
pub(crate) const ENTRY_OVERHEAD_BYTES: u64 = 64;
pub(crate) const INDEX_OVERHEAD_BYTES: u64 = 48;
pub(crate) const INDEX_FIELD_BYTES_MAX: usize = 256;
pub(crate) const CALL_EVENTS_MAX: usize = 256;
pub(crate) const CALL_SENDS_MAX: usize = 64;
pub(crate) const CHAIN_MAX: u32 = 4_096;
pub(crate) const LONG_CHAIN_TASKS_MAX: u32 = 16_384;
pub(crate) const TIMEOUT_MS_MAX: u64 = 3_600_000;
pub(crate) const CALL_MEMBERS_MAX: usize = 128;
