//! Recent responses to public queries, so that a crowd on one page costs its partition two queries a second.
//!
//! Entries expire by age, not by change events: a busy sale changes far more often than a page needs to be read.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_64;

use crate::cache::Cache;
use crate::calls::CallResult;
use crate::failure::Failure;
use crate::grid::ReadPosition;
use crate::pages::file::File;

/// A response is served for this long after its query began.
pub(crate) const AGE_MAX: Duration = Duration::from_millis(500);
const RESPONSES_MAX: usize = 4_096;
/// Counts the JSON. A compressed copy, which is shorter, may come on top.
const BYTES_MAX: usize = 32 << 20;
/// Larger responses are not kept.
const RESPONSE_BYTES_MAX: usize = 1 << 20;
/// Requests with the same hash modulo this wait for each other's query.
const LOCKS: usize = 256;
/// Long enough for a query under overload. Requests must not queue behind the timeouts of a partition that is down.
const LOCK_WAIT: Duration = Duration::from_secs(2);

/// The last failed query under one lock.
#[derive(Debug)]
pub(crate) struct FailedQuery {
    pub(crate) request: String,
    pub(crate) failure: Failure,
    pub(crate) queried_at: Instant,
}

#[derive(Debug)]
struct Response {
    /// Compared on each hit, because a client could craft another request with the same hash.
    request: String,
    file: Arc<File>,
    read_position: Option<ReadPosition>,
    queried_at: Instant,
}

#[derive(Debug)]
pub(crate) struct ResponseCache {
    responses: Cache<u64, Arc<Response>>,
    locks: Vec<Mutex<Option<FailedQuery>>>,
}

impl Default for ResponseCache {
    fn default() -> Self {
        Self {
            responses: Cache::within_bytes(RESPONSES_MAX, BYTES_MAX, |cached| {
                cached.request.len() + cached.file.bytes.len()
            }),
            locks: (0..LOCKS).map(|_| Mutex::default()).collect(),
        }
    }
}

impl ResponseCache {
    /// The response to a request that arrived at `arrived_at`, if one is recent enough.
    pub(crate) fn get(&self, request: &str, arrived_at: Instant) -> Option<CallResult> {
        let cached = self.responses.get(xxh3_64(request.as_bytes()))?;
        let is_fresh = arrived_at.saturating_duration_since(cached.queried_at) < AGE_MAX;
        (is_fresh && cached.request == request).then(|| CallResult {
            json: cached.file.bytes.to_vec(),
            read_position: cached.read_position,
            ignored_fields: Vec::new(),
            cached: Some(Arc::clone(&cached.file)),
        })
    }

    /// Waits for another task's query for the same request. Gives up after [`LOCK_WAIT`].
    pub(crate) async fn lock(&self, request: &str) -> Option<MutexGuard<'_, Option<FailedQuery>>> {
        let lock = &self.locks[xxh3_64(request.as_bytes()) as usize % LOCKS];
        tokio::time::timeout(LOCK_WAIT, lock.lock()).await.ok()
    }

    /// Stores a response unless it is too large, and sets its [`CallResult::cached`].
    pub(crate) fn insert(&self, request: String, result: &mut CallResult, queried_at: Instant) {
        if result.json.len() <= RESPONSE_BYTES_MAX {
            let hash = xxh3_64(request.as_bytes());
            let file = Arc::new(File::short_lived(Bytes::copy_from_slice(&result.json)));
            result.cached = Some(Arc::clone(&file));
            let response = Response {
                request,
                file,
                read_position: result.read_position,
                queried_at,
            };
            self.responses.insert(hash, Arc::new(response));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_is_served_until_it_is_too_old_and_a_large_one_never() {
        let (cache, now) = (ResponseCache::default(), Instant::now());
        let result = |text: &str| CallResult::new(&text, Vec::new()).expect("JSON");
        let mut first = result("lots");
        cache.insert("page 1".to_owned(), &mut first, now);
        let hit = cache.get("page 1", now + AGE_MAX / 2).expect("fresh");
        assert_eq!(hit.json, first.json);
        let files = hit.cached.zip(first.cached).expect("both are shared");
        assert!(Arc::ptr_eq(&files.0, &files.1), "it is compressed once");
        assert!(cache.get("page 1", now + AGE_MAX).is_none());
        assert!(cache.get("page 2", now).is_none());
        let mut large = result(&" ".repeat(RESPONSE_BYTES_MAX));
        cache.insert("page 3".to_owned(), &mut large, now);
        assert!(cache.get("page 3", now).is_none());
    }
}
