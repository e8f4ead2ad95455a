//! The gateway's cache of halls, and the locks that coalesce concurrent fetches.

use std::sync::Arc;
use std::time::Instant;

use app_rules::EventId;
use bytes::Bytes;
use gateway::cache::Cache;
use gateway::pages::file::File;
use tokio::sync::Mutex;

/// Events whose hall is cached. A hall of 20,000 individually drawn seats takes about 300 kB.
const HALLS_CACHED_MAX: usize = 128;
/// Their total size, in bytes.
const HALLS_CACHED_BYTES_MAX: usize = 128 << 20;
/// The number of lock stripes. Events share them by ID, so a request for a made-up ID allocates nothing.
const LOCKS: usize = 256;

#[derive(Clone, Debug)]
pub(super) struct Hall {
    pub(super) version: u32,
    /// Serialised for clients, and already compressed.
    pub(super) document: Arc<File>,
    /// The hall includes every edit that was acknowledged before this time.
    pub(super) newest_at: Instant,
}

#[derive(Debug)]
pub(super) struct Halls {
    pub(super) known: Cache<EventId, Hall>,
    locks: Vec<Mutex<()>>,
}

impl Halls {
    pub(super) fn new() -> Self {
        Self {
            known: Cache::within_bytes(HALLS_CACHED_MAX, HALLS_CACHED_BYTES_MAX, |hall| {
                hall.document.bytes.len() + hall.document.gzipped().map_or(0, Bytes::len)
            }),
            locks: (0..LOCKS).map(|_| Mutex::new(())).collect(),
        }
    }

    pub(super) fn fetch_lock(&self, event_id: EventId) -> &Mutex<()> {
        &self.locks[(event_id.0.as_u128() % LOCKS as u128) as usize]
    }
}
