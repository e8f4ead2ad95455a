//! The halls that a gateway remembers, and whose turn it is to ask for one.

use std::time::Instant;

use bytes::Bytes;
use processing_unit::EventId;
use tokio::sync::Mutex as Turn;

use crate::cache::Cache;

/// Events whose hall is remembered; one of 20,000 seats that are each drawn takes about 300 kB.
const HALLS_CACHED_MAX: usize = 128;
/// Their total size, in bytes.
const HALLS_CACHED_BYTES_MAX: usize = 128 << 20;
/// Events share so many turns, by their ids: nothing is kept for an id that somebody has made up.
const TURNS: usize = 256;

/// What clients are told of a hall, as it is sent.
#[derive(Clone, Debug)]
pub(crate) struct Document {
    pub(crate) json: Bytes,
    /// The same as gzip, where that is shorter.
    pub(crate) packed: Option<Bytes>,
}

#[derive(Clone, Debug)]
pub(super) struct Hall {
    pub(super) version: u32,
    pub(super) document: Document,
    /// It lacks no edit that was acknowledged before this.
    pub(super) newest_at: Instant,
}

#[derive(Debug)]
pub(super) struct Halls {
    pub(super) known: Cache<EventId, Hall>,
    turns: Vec<Turn<()>>,
}

impl Halls {
    pub(super) fn new() -> Self {
        Self {
            known: Cache::within_bytes(HALLS_CACHED_MAX, HALLS_CACHED_BYTES_MAX, |hall| {
                let Document { json, packed } = &hall.document;
                json.len() + packed.as_ref().map_or(0, Bytes::len)
            }),
            turns: (0..TURNS).map(|_| Turn::new(())).collect(),
        }
    }

    pub(super) fn turn(&self, event_id: EventId) -> &Turn<()> {
        &self.turns[(event_id.0.as_u128() % TURNS as u128) as usize]
    }
}
