//! Recent responses to public queries, so that a crowd on one page costs its partition two queries a second.
//!
//! Entries expire by age, not by change events: a busy sale changes far more often than a page needs to be read.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Mutex, MutexGuard};
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_64;

use crate::cache::Cache;

/// A response is served for this long after its query began.
pub(crate) const AGE_MAX: Duration = Duration::from_millis(500);
const RESPONSES_MAX: usize = 4_096;
const BYTES_MAX: usize = 32 << 20;
/// Larger responses are not kept.
const RESPONSE_BYTES_MAX: usize = 1 << 20;
/// Requests with the same hash modulo this wait for each other's query.
const LOCKS: usize = 256;

#[derive(Debug)]
struct Response {
    /// Compared on each hit, because a client could craft another request with the same hash.
    request: String,
    json: Vec<u8>,
    queried_at: Instant,
}

#[derive(Debug)]
pub(crate) struct ResponseCache {
    responses: Cache<u64, Arc<Response>>,
    locks: Vec<Mutex<()>>,
}

impl Default for ResponseCache {
    fn default() -> Self {
        Self {
            responses: Cache::within_bytes(RESPONSES_MAX, BYTES_MAX, |cached| {
                cached.request.len() + cached.json.len()
            }),
            locks: (0..LOCKS).map(|_| Mutex::default()).collect(),
        }
    }
}

impl ResponseCache {
    /// The response to a request that arrived at `arrived_at`, if one is recent enough.
    pub(crate) fn get(&self, request: &str, arrived_at: Instant) -> Option<Vec<u8>> {
        let cached = self.responses.get(xxh3_64(request.as_bytes()))?;
        let is_fresh = arrived_at.saturating_duration_since(cached.queried_at) < AGE_MAX;
        (is_fresh && cached.request == request).then(|| cached.json.clone())
    }

    /// Waits for another task's query for the same request. Gives up after [`AGE_MAX`], so that requests for a partition that is
    /// down do not queue behind each other's timeouts.
    pub(crate) async fn lock(&self, request: &str) -> Option<MutexGuard<'_, ()>> {
        let lock = &self.locks[xxh3_64(request.as_bytes()) as usize % LOCKS];
        tokio::time::timeout(AGE_MAX, lock.lock()).await.ok()
    }

    pub(crate) fn insert(&self, request: String, json: &[u8], queried_at: Instant) {
        if json.len() <= RESPONSE_BYTES_MAX {
            let (hash, json) = (xxh3_64(request.as_bytes()), json.to_vec());
            self.responses.insert(
                hash,
                Arc::new(Response {
                    request,
                    json,
                    queried_at,
                }),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_is_served_until_it_is_too_old_and_a_large_one_never() {
        let (cache, now) = (ResponseCache::default(), Instant::now());
        cache.insert("page 1".to_owned(), b"{}", now);
        assert_eq!(
            cache.get("page 1", now + AGE_MAX / 2).as_deref(),
            Some(&b"{}"[..])
        );
        assert_eq!(cache.get("page 1", now + AGE_MAX), None);
        assert_eq!(cache.get("page 2", now), None);
        cache.insert(
            "page 3".to_owned(),
            &vec![b' '; RESPONSE_BYTES_MAX + 1],
            now,
        );
        assert_eq!(cache.get("page 3", now), None);
    }
}
