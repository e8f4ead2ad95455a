//! The settings of a write-ahead log.

use std::path::PathBuf;

#[cfg(feature = "sim")]
use crate::platform::simulated::segment_bytes;

/// The default size of a node's cache of recent entries.
const CACHE_BYTES_MAX: usize = 64 << 20;

#[cfg(not(feature = "sim"))]
fn segment_bytes() -> u64 {
    // Tests start a thousand nodes, and each fills two segments with zeros. Shipped builds ignore the variable.
    let is_small = grid_core::IS_DEVELOPMENT_BUILD
        && std::env::var_os("TEST_SMALL_SEGMENTS").is_some_and(|value| value == "1");
    if is_small { 16 << 20 } else { 64 << 20 }
}

#[derive(Clone, Debug)]
pub(crate) struct WalOptions {
    /// The directory of the segment files.
    pub(crate) directory: PathBuf,
    /// The grid that the log must belong to.
    pub(crate) grid_id: u128,
    /// The node that the log must belong to.
    pub(crate) node_id: u64,
    /// Whether the log is known to have had a manifest. If so, a missing manifest counts as corruption.
    pub(crate) has_manifest: bool,
    /// Whether to sync each batch. Without syncs, a power failure may lose the latest writes.
    pub(crate) sync: bool,
    /// The size of new segments.
    pub(crate) segment_bytes: u64,
    /// The size limit of the cache of recent entries.
    pub(crate) cache_bytes_max: usize,
    /// No spare segment is allocated if it would leave less than this free on the disk.
    pub(crate) keep_free_bytes: u64,
}

impl Default for WalOptions {
    fn default() -> Self {
        Self {
            directory: PathBuf::new(),
            grid_id: 0,
            node_id: 0,
            has_manifest: false,
            sync: true,
            segment_bytes: segment_bytes(),
            cache_bytes_max: CACHE_BYTES_MAX,
            keep_free_bytes: 0,
        }
    }
}
