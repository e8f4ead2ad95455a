//! Fetches pictures from the database, and caches them.

use std::time::{Duration, Instant};

use app_api_core::AppGrid;
use app_rules::UserId;
use app_rules::archive::pump_api::{NewPicture, PictureId, PictureSize, PumpRequest, PumpResponse};
use bytes::Bytes;
use gateway::cache::Cache;
use gateway::{ErrorCode, Failure};
use pictures::Prepared;
use tokio::sync::{Mutex, MutexGuard};

/// The number of cached large pictures: 55 MiB at worst.
const LARGE_MAX: usize = 128;
/// The number of cached small pictures: 72 MiB at worst, and half of that for photographs.
const SMALL_MAX: usize = 1_536;
/// The number of cached failures.
const MISSED_MAX: usize = 1_024;
/// How long a failure is cached.
const MISSED_FOR: Duration = Duration::from_secs(2);
/// The maximum number of concurrent fetches per gateway, so that pictures never fill a pump's queue.
const FETCHES_MAX: usize = 4;

type PictureKey = (PictureId, PictureSize);

#[derive(Debug)]
pub(crate) struct PictureCache {
    large: Cache<PictureId, Bytes>,
    small: Cache<PictureId, Bytes>,
    failures: Cache<PictureKey, (Instant, Failure)>,
    /// Locks striped by picture ID. Concurrent requests for one picture wait for the first, and then find it in the cache.
    locks: [Mutex<()>; FETCHES_MAX],
}

impl Default for PictureCache {
    fn default() -> Self {
        Self {
            large: Cache::new(LARGE_MAX),
            small: Cache::new(SMALL_MAX),
            failures: Cache::new(MISSED_MAX),
            locks: Default::default(),
        }
    }
}

fn database_unavailable() -> Failure {
    let text = "pictures are kept in the database, which cannot be reached just now";
    Failure::retry_after(ErrorCode::Unavailable, text, MISSED_FOR.as_millis() as u64)
}

async fn fetch_picture(grid: &AppGrid, (id, size): PictureKey) -> Result<Bytes, Failure> {
    let inquiry = PumpRequest::Picture(id, size);
    match grid.inquire(&inquiry, grid.deadline()).await {
        Ok(PumpResponse::Picture(Some(jpeg))) => Ok(jpeg.into_vec().into()),
        Ok(PumpResponse::Picture(None)) => Err(Failure::not_found("there is no such picture")),
        _ => Err(database_unavailable()),
    }
}

impl PictureCache {
    const fn of(&self, size: PictureSize) -> &Cache<PictureId, Bytes> {
        match size {
            PictureSize::Large => &self.large,
            PictureSize::Small => &self.small,
        }
    }

    fn cached(&self, wanted @ (id, size): PictureKey) -> Option<Result<Bytes, Failure>> {
        self.of(size).get(id).map(Ok).or_else(|| {
            let (at, failure) = self.failures.get(wanted)?;
            (at.elapsed() < MISSED_FOR).then_some(Err(failure))
        })
    }

    async fn lock(&self, id: PictureId, deadline: Instant) -> Result<MutexGuard<'_, ()>, Failure> {
        let lock = self.locks[usize::from(id[0]) % FETCHES_MAX].lock();
        let lock = tokio::time::timeout_at(deadline.into(), lock).await;
        lock.map_err(|_| database_unavailable())
    }

    /// Returns a picture through the cache. Concurrent requests for it share one database query.
    pub(super) async fn jpeg(&self, grid: &AppGrid, wanted: PictureKey) -> Result<Bytes, Failure> {
        self.get_or_fetch(wanted, grid.deadline(), fetch_picture(grid, wanted))
            .await
    }

    async fn get_or_fetch(
        &self,
        wanted @ (id, size): PictureKey,
        deadline: Instant,
        fetch: impl Future<Output = Result<Bytes, Failure>>,
    ) -> Result<Bytes, Failure> {
        if let Some(known) = self.cached(wanted) {
            return known;
        }
        let _guard = self.lock(id, deadline).await?;
        if let Some(known) = self.cached(wanted) {
            return known;
        }
        let found = fetch.await;
        match found.clone() {
            Ok(jpeg) => self.of(size).insert(id, jpeg),
            Err(failure) => self.failures.insert(wanted, (Instant::now(), failure)),
        }
        found
    }

    /// Fetches a picture from the database, bypassing the cache.
    pub(super) async fn fetch_uncached(
        &self,
        grid: &AppGrid,
        wanted: PictureKey,
    ) -> Result<Bytes, Failure> {
        let _guard = self.lock(wanted.0, grid.deadline()).await?;
        fetch_picture(grid, wanted).await
    }
}

/// Stores a picture in the database.
pub(super) async fn store(
    grid: &AppGrid,
    id: PictureId,
    sent_by: UserId,
    Prepared { large, small }: Prepared,
) -> Result<(), Failure> {
    let inquiry = PumpRequest::StorePicture(Box::new(NewPicture {
        id,
        sent_by,
        large: large.bytes.into(),
        small: small.bytes.into(),
    }));
    match grid.inquire(&inquiry, grid.deadline()).await {
        Ok(PumpResponse::Stored) => Ok(()),
        _ => Err(database_unavailable()),
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use futures_util::future::join_all;

    use super::*;

    #[tokio::test]
    async fn concurrent_requests_share_one_fetch_even_if_it_fails() {
        let cache = PictureCache::default();
        let deadline = Instant::now() + Duration::from_secs(600);
        for (id, found) in [
            (1, Ok(Bytes::from("jpeg"))),
            (2, Err(database_unavailable())),
        ] {
            let fetches = Cell::new(0);
            let crowd = (0..1_000).map(|_| {
                cache.get_or_fetch(([id; 16], PictureSize::Small), deadline, async {
                    fetches.set(fetches.get() + 1);
                    tokio::task::yield_now().await;
                    found.clone()
                })
            });
            assert!(join_all(crowd).await.iter().all(|result| *result == found));
            assert_eq!(fetches.get(), 1);
        }
    }
}
