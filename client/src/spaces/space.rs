//! The operations on one space.

use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, TryStreamExt, stream};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::time::Instant;

use super::replies::{BatchResult, Counts, Entry, Incremented, Page, Written};
use super::requests::{Batch, Fields, Filter, Options, Query, Take, millis};
use super::watch::{LiveCopy, Watch};
use crate::engine::Kind;
use crate::error::Error;
use crate::shared::SharedClient;

/// A longer wait is split into several requests. This also bounds how long a cancelled take waits at the gateway.
const WAIT_MAX: Duration = Duration::from_secs(20);

/// A space whose values have the type `T`. Concurrent calls, also to other spaces, travel in batches.
///
/// [`Error::code`] names a rejection. A value that does not fit `T` gives `unexpected_type`, with the reply in the detail.
#[derive(Debug)]
pub struct Space<T = Value> {
    pub(super) client: SharedClient,
    name: Arc<str>,
    values: PhantomData<fn() -> T>,
}

impl<T> Clone for Space<T> {
    fn clone(&self) -> Self {
        self.client.space(&self.name)
    }
}

impl SharedClient {
    /// Gets a handle for a space that `grid space create` has made. It sends no request.
    #[must_use]
    pub fn space<T>(&self, name: &str) -> Space<T> {
        Space {
            client: self.clone(),
            name: name.into(),
            values: PhantomData,
        }
    }
}

#[derive(Deserialize)]
struct Found<T> {
    entry: Option<Entry<T>>,
}

impl<T> Space<T> {
    pub(super) fn with_type<U>(&self) -> Space<U> {
        self.client.space(&self.name)
    }

    fn fields(&self) -> Fields {
        Fields::default().with("space", &*self.name)
    }

    fn keyed(&self, key: &str) -> Fields {
        self.fields().with("key", key)
    }

    fn leased(&self, entry: &Entry<T>) -> Fields {
        self.keyed(&entry.key).with("version", entry.version)
    }

    async fn command<R: DeserializeOwned>(&self, name: &str, fields: Fields) -> Result<R, Error> {
        self.client
            .request(name, fields.finish()?, Kind::Write)
            .await
    }

    /// Deletes an entry, and returns whether it existed.
    pub async fn delete(&self, key: &str) -> Result<bool, Error> {
        let result: BatchResult = self.command("space_delete", self.keyed(key)).await?;
        Ok(result.deleted)
    }

    /// Like [`Self::delete`], but fails with `version_conflict` unless the entry has this version.
    pub async fn delete_if(&self, key: &str, version: u64) -> Result<bool, Error> {
        let fields = self.keyed(key).with("if_version", version);
        let result: BatchResult = self.command("space_delete", fields).await?;
        Ok(result.deleted)
    }

    /// Restarts the lifetime, by default the space's, and keeps value and version. Returns whether the entry exists.
    pub async fn touch(&self, key: &str, options: Options) -> Result<bool, Error> {
        let result: BatchResult = self
            .command("space_touch", options.add_to(self.keyed(key)))
            .await?;
        Ok(result.touched)
    }

    /// Counts the matching entries.
    pub async fn count(&self, filter: &Filter) -> Result<Counts, Error> {
        let data = filter.add_to(self.fields()).finish()?;
        self.client.request("space_count", data, Kind::Query).await
    }

    /// Applies a merge patch (RFC 7396), in which `null` removes a field. An absent entry gives `not_found`.
    pub async fn patch(&self, key: &str, patch: &impl Serialize) -> Result<Written, Error> {
        self.patch_with(key, patch, Options::new()).await
    }

    /// Like [`Self::patch`], with a new lifetime or a condition.
    pub async fn patch_with(
        &self,
        key: &str,
        patch: &impl Serialize,
        options: Options,
    ) -> Result<Written, Error> {
        let fields = options.add_to(self.keyed(key)).with("patch", patch);
        self.command("space_patch", fields).await
    }

    /// Adds to the value, or to the field at a dotted path. An absent entry or field starts at 0.
    pub async fn increment(
        &self,
        key: &str,
        field: Option<&str>,
        by: i64,
    ) -> Result<Incremented, Error> {
        self.increment_with(key, field, by, None).await
    }

    /// Like [`Self::increment`], with a lifetime that applies only if the entry is created.
    pub async fn increment_with(
        &self,
        key: &str,
        field: Option<&str>,
        by: i64,
        ttl: Option<Duration>,
    ) -> Result<Incremented, Error> {
        let options = ttl.map_or_else(Options::new, |ttl| Options::new().ttl(ttl));
        self.send_increment(key, field, by, options).await
    }

    pub(super) async fn send_increment(
        &self,
        key: &str,
        field: Option<&str>,
        by: i64,
        options: Options,
    ) -> Result<Incremented, Error> {
        let fields = options.add_to(self.keyed(key).optional("field", field).with("by", by));
        self.command("space_increment", fields).await
    }

    /// Applies all operations or none. In a rejection's detail, `operation` is the index of the one that failed.
    pub async fn batch(&self, batch: &Batch) -> Result<Vec<BatchResult>, Error> {
        #[derive(Deserialize)]
        struct Reply {
            results: Vec<BatchResult>,
        }
        let reply: Reply = self
            .command("space_batch", batch.add_to(self.fields()))
            .await?;
        Ok(reply.results)
    }

    /// Deletes a leased entry whose work is done. Fails with `lease_lost` if the lease has ended.
    pub async fn ack(&self, entry: &Entry<T>) -> Result<(), Error> {
        let _: IgnoredAny = self.command("space_ack", self.leased(entry)).await?;
        Ok(())
    }

    /// Lets the lease end `lease` from now, or when the entry expires, and updates `entry`.
    pub async fn renew(&self, entry: &mut Entry<T>, lease: Duration) -> Result<(), Error> {
        self.send_renewal(entry, lease).await.map(drop)
    }

    /// Returns the length that the grid has granted.
    pub(super) async fn send_renewal(
        &self,
        entry: &mut Entry<T>,
        lease: Duration,
    ) -> Result<Duration, Error> {
        #[derive(Deserialize)]
        struct Reply {
            version: u64,
            leased_until: Option<String>,
            lease_ms: Option<u64>,
        }
        let fields = self.leased(entry).with("lease_ms", millis(lease));
        let reply: Reply = self
            .client
            .request("space_renew", fields.finish()?, Kind::Renewal)
            .await?;
        entry.version = reply.version;
        entry.leased_until = reply.leased_until;
        Ok(reply.lease_ms.map_or(lease, Duration::from_millis))
    }

    /// Ends the lease, so that the entry can be taken again.
    pub async fn release(&self, entry: &Entry<T>) -> Result<(), Error> {
        self.release_after(entry, Duration::ZERO).await
    }

    /// Ends the lease now. The entry can be taken again after `delay`.
    pub async fn release_after(&self, entry: &Entry<T>, delay: Duration) -> Result<(), Error> {
        self.send_release(entry, delay, None, false).await
    }

    /// With `error`, the grid counts a failure. `unlocks` says that the entry is a lock without a value.
    pub(super) async fn send_release(
        &self,
        entry: &Entry<T>,
        delay: Duration,
        error: Option<&str>,
        unlocks: bool,
    ) -> Result<(), Error> {
        let fields = Options::new().delay(delay).add_to(self.leased(entry));
        let fields = fields
            .optional("error", error)
            .optional("unlock", unlocks.then_some(true));
        let _: IgnoredAny = self.command("space_release", fields).await?;
        Ok(())
    }
}

impl<T: Serialize> Space<T> {
    /// Creates or replaces an entry, with the space's default lifetime.
    pub async fn write(&self, key: &str, value: &T) -> Result<Written, Error> {
        self.write_with(key, value, Options::new()).await
    }

    /// Like [`Self::write`], with a lifetime or a condition.
    pub async fn write_with(
        &self,
        key: &str,
        value: &T,
        options: Options,
    ) -> Result<Written, Error> {
        let fields = options.add_to(self.keyed(key)).with("value", value);
        self.command("space_write", fields).await
    }
}

impl<T: DeserializeOwned> Space<T> {
    async fn entry(
        &self,
        name: &str,
        fields: Fields,
        kind: Kind,
    ) -> Result<Option<Entry<T>>, Error> {
        let found: Found<T> = self.client.request(name, fields.finish()?, kind).await?;
        Ok(found.entry)
    }

    /// Reads an entry. The result reflects every write that has completed.
    pub async fn read(&self, key: &str) -> Result<Option<Entry<T>>, Error> {
        self.entry("space_read", self.keyed(key), Kind::Read).await
    }

    /// Reads an entry from any replica, which may lag behind.
    pub async fn read_stale(&self, key: &str) -> Result<Option<Entry<T>>, Error> {
        let fields = self.keyed(key).with("stale", true);
        self.entry("space_read", fields, Kind::Read).await
    }

    /// Reads one page. Conditions that fit no index give `index_needed`.
    pub async fn query(&self, query: &Query) -> Result<Page<T>, Error> {
        let data = query.add_to(self.fields()).finish()?;
        self.client.request("space_query", data, Kind::Query).await
    }

    /// Yields every match, and fetches pages as they are needed. The deadline applies to each page.
    pub fn query_all(&self, query: Query) -> impl Stream<Item = Result<Entry<T>, Error>> + Unpin {
        let pages = stream::try_unfold(Some(query), move |query: Option<Query>| async move {
            let Some(query) = query else {
                return Ok(None);
            };
            if query.partial {
                return Err(Error::unsendable(
                    &"`query_all` cannot report missing entries: use `partial` with `query`",
                ));
            }
            let Page { items, next, .. } = self.query(&query).await?;
            let items: Vec<Result<Entry<T>, Error>> = items.into_iter().map(Ok).collect();
            Ok::<_, Error>(Some((
                stream::iter(items),
                next.map(|cursor| query.after(&cursor)),
            )))
        });
        Box::pin(pages.try_flatten())
    }

    /// Takes an entry, or returns `None` if there is none in time.
    ///
    /// If the future is dropped, an entry that it still gets is released. Without a lease, that entry is lost.
    pub async fn take(&self, take: &Take) -> Result<Option<Entry<T>>, Error> {
        let started = Instant::now();
        loop {
            let left = take.wait.saturating_sub(started.elapsed());
            let (space, wait) = (Arc::clone(&self.name), left.min(WAIT_MAX));
            let fields = take.add_to(self.fields()).with("wait_ms", millis(wait));
            let entry = self
                .entry("space_take", fields, Kind::Take { space, wait })
                .await?;
            // A repeated take whose lease has ended returns early.
            if entry.is_some() || started.elapsed() >= take.wait {
                return Ok(entry);
            }
        }
    }

    /// Watches the matching entries: first a snapshot, then each change.
    pub async fn watch(&self, filter: &Filter) -> Result<Watch<T>, Error> {
        Watch::open(self.client.clone(), filter.add_to(self.fields()), None).await
    }

    /// Resumes an earlier watch with the same filter. If the cursor is too old, a snapshot comes first.
    pub async fn watch_from(&self, filter: &Filter, cursor: &str) -> Result<Watch<T>, Error> {
        Watch::open(
            self.client.clone(),
            filter.add_to(self.fields()),
            Some(cursor.to_owned()),
        )
        .await
    }

    /// Copies the matching entries into memory, and returns when the copy is complete.
    pub async fn live_copy(&self, filter: &Filter) -> Result<LiveCopy<T>, Error> {
        let mut copy = LiveCopy::new(self.watch(filter).await?);
        copy.changed().await?;
        Ok(copy)
    }
}
