//! The gateway's cache of halls, and the locks that coalesce concurrent fetches.

use std::time::Instant;

use app_rules::EventId;
use bytes::Bytes;
use gateway::cache::Cache;
use tokio::sync::Mutex;

/// Events whose hall is cached. A hall of 20,000 individually drawn seats takes about 300 kB.
const HALLS_CACHED_MAX: usize = 128;
/// Their total size, in bytes.
const HALLS_CACHED_BYTES_MAX: usize = 128 << 20;
/// The number of lock stripes. Events share them by ID, so a request for a made-up ID allocates nothing.
const LOCKS: usize = 256;

/// A hall, serialised for clients.
#[derive(Clone, Debug)]
pub(crate) struct Document {
    pub(crate) json: Bytes,
    /// The gzipped JSON, if that is shorter.
    pub(crate) gzipped: Option<Bytes>,
}

#[derive(Clone, Debug)]
pub(super) struct Hall {
    pub(super) version: u32,
    pub(super) document: Document,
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
                let Document { json, gzipped } = &hall.document;
                json.len() + gzipped.as_ref().map_or(0, Bytes::len)
            }),
            locks: (0..LOCKS).map(|_| Mutex::new(())).collect(),
        }
    }

    pub(super) fn fetch_lock(&self, event_id: EventId) -> &Mutex<()> {
        &self.locks[(event_id.0.as_u128() % LOCKS as u128) as usize]
    }
}
