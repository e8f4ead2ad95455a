//! A feed of only those change events whose keys a process follows, such as the topics of a gateway's subscribers.
//!
//! ```text
//!   FeedKeys::lease ─► FilteredFeed ── KeyUpdate ──► node: filters by Space::feed_key
//!   KeyLease::confirmed ◄── FeedKeys::confirm ◄── slice with the update's serial ──┘
//! ```
//!
//! Invariant: once a slice with a key's serial has been consumed, every later change event of that key is delivered, with its
//! usual cursor. A local replica and a node of an older build send all events, which keeps the same promise.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use grid_core::erased::{self, Batch, SpaceKind};
use grid_core::{ChangeBatch, Cursor, Space, codec};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use uuid::Uuid;

use super::{CastBatch, DecodeBatches, Feed, FeedError, Origin, Slice, typed};
use crate::service::wire::{FilteredHead, KeyUpdate};

/// The most keys that a node tracks for one reader of one partition. A reader with more gets the events of all keys.
pub(crate) const KEYS_MAX: usize = 65_536;

/// The keys that a process follows in one partition.
#[derive(Debug, Default)]
pub struct FeedKeys {
    state: Mutex<KeyState>,
    changed: Notify,
    confirmed: watch::Sender<u64>,
}

#[derive(Debug, Default)]
struct KeyState {
    /// The number of leases on each key, and the serial at which it was added.
    leased: BTreeMap<Uuid, (usize, u64)>,
    serial: u64,
    /// The keys that were added or removed since the last update; at most one more than [`KEYS_MAX`].
    unsent: BTreeSet<Uuid>,
}

impl KeyState {
    fn record_change(&mut self, key: Uuid) {
        self.serial += 1;
        if self.unsent.len() <= KEYS_MAX {
            self.unsent.insert(key);
        }
    }
}

/// Keeps a key followed until it is dropped.
#[derive(Debug)]
pub struct KeyLease {
    keys: Arc<FeedKeys>,
    key: Uuid,
    serial: u64,
}

impl FeedKeys {
    /// Starts to follow a key, or shares it with other leases.
    #[must_use]
    pub fn lease(self: &Arc<Self>, key: Uuid) -> KeyLease {
        let mut state = self.state.lock();
        if !state.leased.contains_key(&key) {
            state.record_change(key);
            self.changed.notify_one();
        }
        let added_at = state.serial;
        let (leases, serial) = state.leased.entry(key).or_insert((0, added_at));
        *leases += 1;
        KeyLease {
            keys: Arc::clone(self),
            key,
            serial: *serial,
        }
    }

    /// Whether no key is followed, so that no feed is needed.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.state.lock().leased.is_empty()
    }

    /// Waits until a key is followed. Only the task that reads the feed may call this.
    pub async fn until_needed(&self) {
        while self.is_empty() {
            self.changed.notified().await;
        }
    }

    /// Records that the reader has consumed a slice with this serial. With 0, no key counts as confirmed, as after a gap.
    pub fn confirm(&self, serial: u64) {
        self.confirmed
            .send_if_modified(|known| std::mem::replace(known, serial) != serial);
    }

    /// The changes since the previous update, or all keys for a new stream.
    fn take_update(&self, is_first: bool) -> KeyUpdate {
        let mut state = self.state.lock();
        let unsent = std::mem::take(&mut state.unsent);
        let mut update = KeyUpdate {
            serial: state.serial,
            is_overflow: state.leased.len() > KEYS_MAX || !is_first && unsent.len() > KEYS_MAX,
            ..KeyUpdate::default()
        };
        match (update.is_overflow, is_first) {
            (true, _) => {}
            (false, true) => update.added = state.leased.keys().copied().collect(),
            (false, false) => {
                (update.added, update.removed) = unsent
                    .into_iter()
                    .partition(|key| state.leased.contains_key(key))
            }
        }
        update
    }
}

impl KeyLease {
    /// Waits until the feed delivers every further change event of the key.
    pub async fn confirmed(&self) {
        let mut confirmed = self.keys.confirmed.subscribe();
        // This cannot fail, because the lease keeps the sender alive.
        let _ = confirmed.wait_for(|serial| *serial >= self.serial).await;
    }
}

impl Drop for KeyLease {
    fn drop(&mut self) {
        let mut state = self.keys.state.lock();
        let Some((leases, _)) = state.leased.get_mut(&self.key) else {
            return;
        };
        *leases -= 1;
        if *leases == 0 {
            state.leased.remove(&self.key);
            state.record_change(self.key);
            self.keys.changed.notify_one();
        }
    }
}

/// Some or all of the change events of one entry.
#[derive(Debug)]
pub struct FilteredBatch<C> {
    /// The events, with their entry's index and time.
    pub batch: Arc<ChangeBatch<C>>,
    /// Empty if the batch has all events of its entry.
    numbers: Vec<u32>,
}

impl<C> From<Arc<ChangeBatch<C>>> for FilteredBatch<C> {
    fn from(batch: Arc<ChangeBatch<C>>) -> Self {
        Self {
            batch,
            numbers: Vec::new(),
        }
    }
}

impl<C> FilteredBatch<C> {
    /// Each event with its sequence number within the entry.
    pub fn changes(&self) -> impl Iterator<Item = (u32, &C)> {
        let numbered = (0..).zip(&self.batch.changes);
        numbered.map(|(index, change)| {
            (
                self.numbers.get(index as usize).copied().unwrap_or(index),
                change,
            )
        })
    }
}

/// The followed change events of a range of consecutive entries.
#[derive(Debug)]
pub struct FilteredSlice<C> {
    /// The batches, in log order. They may include events of other keys.
    pub batches: Vec<FilteredBatch<C>>,
    /// Every entry up to this index is covered. While no followed event occurs, this may lag behind the partition.
    pub upto_index: u64,
    /// Pass it to [`FeedKeys::confirm`] after consuming the slice.
    pub serial: u64,
}

/// A [`FilteredSlice`] for a reader that cannot name the space's types.
pub struct ErasedFilteredSlice<B = Arc<dyn Batch>> {
    /// Each batch with the sequence numbers of its events. A complete batch has none, and counts from 0.
    pub batches: Vec<(B, Vec<u32>)>,
    /// See [`FilteredSlice::upto_index`].
    pub upto_index: u64,
    /// See [`FilteredSlice::serial`].
    pub serial: u64,
}

/// A reader of the followed change events of one partition.
pub struct FilteredFeed<S: Space> {
    pub(crate) feed: Feed<S>,
    keys: Arc<FeedKeys>,
    /// Whether the feed is a stream that the node filters.
    is_filtered: bool,
    /// The serial of the latest update; `None` before the first.
    serial: Option<u64>,
    /// Whether no slice of an unfiltered feed has carried that serial yet.
    is_unconfirmed: bool,
    /// An update that is waiting for room in the connection.
    unsent: Option<Bytes>,
}

impl<S: Space> std::fmt::Debug for FilteredFeed<S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "FilteredFeed({})", self.cursor())
    }
}

impl<S: Space> FilteredFeed<S> {
    pub(crate) fn new(mut feed: Feed<S>, keys: Arc<FeedKeys>, is_filtered: bool) -> Self {
        feed.reader.stop_when_stale();
        Self {
            feed,
            keys,
            is_filtered,
            serial: None,
            is_unconfirmed: false,
            unsent: None,
        }
    }

    /// The position up to which the feed has returned change events; `None` until the first slice of a feed that was opened
    /// without a cursor on another node.
    #[must_use]
    pub fn position(&self) -> Option<Cursor> {
        (!self.feed.is_unplaced()).then(|| self.cursor())
    }

    fn cursor(&self) -> Cursor {
        self.feed.cursor()
    }

    /// Waits for followed change events, or for a change of the keys to take effect. Cancel safe.
    pub async fn next(&mut self) -> Result<FilteredSlice<S::Change>, FeedError> {
        let slice = self.read(&erased::decode_batches::<S>, typed::<S>).await?;
        let batches = slice.batches.into_iter();
        let batches = batches.map(|(batch, numbers)| FilteredBatch { batch, numbers });
        Ok(FilteredSlice {
            batches: batches.collect(),
            upto_index: slice.upto_index,
            serial: slice.serial,
        })
    }

    /// Like [`Self::next`], in a grid that runs the space `kind`, which need not be `S`.
    pub async fn next_erased(
        &mut self,
        kind: &dyn SpaceKind,
    ) -> Result<ErasedFilteredSlice, FeedError> {
        self.read(&|bytes| kind.decode_batches(bytes), Ok).await
    }

    async fn read<B>(
        &mut self,
        decode: DecodeBatches<'_>,
        cast: CastBatch<B>,
    ) -> Result<ErasedFilteredSlice<B>, FeedError> {
        loop {
            self.send_update().await?;
            // An unfiltered feed has every key as soon as it knows its position.
            let confirms_now = self.is_unconfirmed && !self.is_filtered && !self.feed.is_unplaced();
            let slice = tokio::select! {
                biased;
                slice = self.feed.reader.next() => Some(slice?),
                () = std::future::ready(()), if confirms_now => None,
                () = self.keys.changed.notified() => continue,
            };
            let (batches, upto_index) = match slice {
                Some(Slice::Remote(message)) if self.is_filtered => {
                    return self.decode(&message, decode, cast);
                }
                Some(slice) => self.feed.reader.accept(slice, decode, cast)?,
                None => (Vec::new(), self.cursor().index),
            };
            self.is_unconfirmed = false;
            return Ok(ErasedFilteredSlice {
                batches: batches
                    .into_iter()
                    .map(|batch| (batch, Vec::new()))
                    .collect(),
                upto_index,
                serial: self.serial.unwrap_or(0),
            });
        }
    }

    /// Sends the changes of the keys to a node that filters.
    async fn send_update(&mut self) -> Result<(), FeedError> {
        let mut has_changed = false;
        loop {
            if let (Some(message), Origin::Remote { sender, .. }) =
                (&self.unsent, &self.feed.reader.origin)
            {
                sender
                    .send(message.clone())
                    .await
                    .map_err(|_| FeedError::Stopped)?;
            }
            self.unsent = None;
            if has_changed || self.serial == Some(self.keys.state.lock().serial) {
                return Ok(());
            }
            let update = self
                .keys
                .take_update(self.serial.is_none() && self.is_filtered);
            (self.serial, self.is_unconfirmed, has_changed) = (Some(update.serial), true, true);
            if self.is_filtered {
                self.unsent = Some(
                    codec::encode(&update)
                        .map_err(|_| FeedError::Stopped)?
                        .into(),
                );
            }
        }
    }

    /// Switches to a feed of the local replica at the same position.
    pub(crate) fn replace(&mut self, feed: Feed<S>) {
        *self = Self::new(feed, Arc::clone(&self.keys), false);
    }

    fn decode<B>(
        &mut self,
        message: &[u8],
        decode: DecodeBatches,
        cast: CastBatch<B>,
    ) -> Result<ErasedFilteredSlice<B>, FeedError> {
        let malformed = |_| FeedError::Stopped;
        let (head, rest) =
            codec::decode_prefix::<Result<FilteredHead, FeedError>>(message).map_err(malformed)?;
        let head = head?;
        let (batches, _) = decode(rest).map_err(malformed)?;
        let batches: Vec<B> = batches.into_iter().map(cast).collect::<Result<_, _>>()?;
        self.feed.reader.advance_past(head.upto_index);
        Ok(ErasedFilteredSlice {
            batches: batches.into_iter().zip(head.numbers).collect(),
            upto_index: head.upto_index,
            serial: head.serial,
        })
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn an_update_has_the_net_changes_and_a_shared_key_needs_no_second_confirmation() {
        let keys = Arc::<FeedKeys>::default();
        let [one, two] = [1, 2].map(Uuid::from_u128);
        let (first, other) = (keys.lease(one), keys.lease(two));
        let update = keys.take_update(true);
        assert_eq!(update.added, [one, two]);
        assert!(first.confirmed().now_or_never().is_none());
        keys.confirm(update.serial);
        let second = keys.lease(one);
        assert!(second.confirmed().now_or_never().is_some());
        drop((first, other));
        let update = keys.take_update(false);
        assert_eq!((update.added, update.removed), (vec![], vec![two]));
        assert!(
            keys.lease(two).confirmed().now_or_never().is_none(),
            "the node may have skipped its events"
        );
    }

    #[test]
    fn too_many_keys_are_not_listed() {
        let keys = Arc::<FeedKeys>::default();
        let leases: Vec<KeyLease> = (0..=KEYS_MAX as u128 + 10)
            .map(|key| keys.lease(Uuid::from_u128(key)))
            .collect();
        assert_eq!(keys.state.lock().unsent.len(), KEYS_MAX + 1);
        let update = keys.take_update(false);
        assert!(update.is_overflow && update.added.is_empty());
        drop(leases);
        assert!(keys.is_empty());
    }
}
