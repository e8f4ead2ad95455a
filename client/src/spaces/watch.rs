//! Watches that resume by themselves, and a copy of the watched entries.

use std::collections::BTreeMap;
use std::marker::PhantomData;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::sync::mpsc::{self, Receiver};
use tokio::task::JoinHandle;

use super::replies::Entry;
use super::requests::Fields;
use crate::code::Code;
use crate::engine::{Kind, WatchMessage};
use crate::error::Error;
use crate::raw_json::RawJson;
use crate::shared::{SharedClient, decode};

/// Unread messages of one watch, each below 200 KiB. A watch that falls further behind resumes from its cursor.
const QUEUED_MESSAGES_MAX: usize = 1_024;

/// A change of the watched entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change<T> {
    /// The entry is part of a snapshot, has changed, or has begun to match.
    Put(Entry<T>),
    /// The entry is gone, or no longer matches.
    Removed {
        /// May be unknown to the watcher.
        key: String,
        /// Such as `deleted`, `expired`, `evicted`, `taken`, `acknowledged` or `unmatched`.
        reason: String,
    },
}

/// One step of a [`Watch`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Changes<T> {
    /// A snapshot begins: forget all entries first. This can happen at any time.
    pub reset: bool,
    /// To be applied in order. May be empty.
    pub changes: Vec<Change<T>>,
    /// Whether the snapshot, or the replay of missed changes, is complete. Also false while a partition sends no updates.
    pub synced: bool,
    /// The position for [`Space::watch_from`](super::Space::watch_from); `None` within a snapshot.
    pub cursor: Option<String>,
}

fn read_changes<T: DeserializeOwned>(text: &str) -> Result<Changes<T>, Error> {
    #[derive(Deserialize)]
    struct Message {
        data: Data,
        cursor: Option<String>,
    }
    #[derive(Deserialize)]
    struct Data {
        reset: bool,
        changes: Vec<RawJson>,
        synced: bool,
    }
    #[derive(Deserialize)]
    struct Header {
        key: String,
        removed: Option<String>,
    }
    let Message { data, cursor } = serde_json::from_str(text).map_err(|_| Error::Nonsense)?;
    let mut changes = Vec::with_capacity(data.changes.len());
    for change in &data.changes {
        let Header { key, removed } = decode(change.get())?;
        changes.push(match removed {
            Some(reason) => Change::Removed { key, reason },
            None => Change::Put(decode(change.get())?),
        });
    }
    Ok(Changes {
        reset: data.reset,
        changes,
        synced: data.synced,
        cursor,
    })
}

fn read_end(text: &str) -> Error {
    let message: Value = serde_json::from_str(text).unwrap_or_default();
    let data = &message["data"];
    let code = Code::named(data["code"].as_str().unwrap_or_default());
    let reason = data["message"].as_str().unwrap_or_default();
    Error::local(code, reason.to_owned(), data.clone())
}

type Subscribed = Result<Receiver<WatchMessage>, Error>;

/// Each subscription has a new topic ID, so that it gets no late message of the previous one.
async fn subscribe(client: SharedClient, filter: Fields, cursor: Option<String>) -> Subscribed {
    let id = client.new_id();
    let topic_id = client.unique(id);
    let request = filter
        .with("type", "subscribe")
        .with("id", id)
        .with("topic", "space")
        .with("topic_id", topic_id)
        .optional("from", cursor);
    let (queue, messages) = mpsc::channel(QUEUED_MESSAGES_MAX);
    client
        .send(id, request.finish()?, Kind::Subscribe(topic_id, queue))
        .await?;
    Ok(messages)
}

#[derive(Debug)]
enum State {
    Interrupted,
    /// A task, so that it makes progress although `next` is cancelled again and again.
    Opening(JoinHandle<Subscribed>),
    Open(Receiver<WatchMessage>),
    /// The gateway's last message.
    Ended(String),
}

/// The changes of the entries that match a filter. It resumes after a reconnection, and ends when it is dropped.
#[derive(Debug)]
pub struct Watch<T = Value> {
    client: SharedClient,
    filter: Fields,
    cursor: Option<String>,
    state: State,
    is_synced: bool,
    values: PhantomData<fn() -> T>,
}

impl<T: DeserializeOwned> Watch<T> {
    pub(super) async fn open(
        client: SharedClient,
        filter: Fields,
        cursor: Option<String>,
    ) -> Result<Self, Error> {
        let messages = subscribe(client.clone(), filter.clone(), cursor.clone()).await?;
        Ok(Self {
            client,
            filter,
            cursor,
            state: State::Open(messages),
            is_synced: false,
            values: PhantomData,
        })
    }

    /// Waits for the next changes. After a retryable error, call again. A dropped space gives `not_found`.
    ///
    /// This method is cancel safe: dropping the future loses no change.
    pub async fn next(&mut self) -> Result<Changes<T>, Error> {
        loop {
            match &mut self.state {
                State::Ended(text) => return Err(read_end(text)),
                State::Interrupted => {
                    let opening = subscribe(
                        self.client.clone(),
                        self.filter.clone(),
                        self.cursor.clone(),
                    );
                    self.state = State::Opening(tokio::spawn(opening));
                    self.is_synced = false;
                }
                State::Opening(task) => {
                    let opened = task.await;
                    self.state = State::Interrupted;
                    let messages = opened.map_err(|error| Error::unreachable(&error))??;
                    self.state = State::Open(messages);
                }
                State::Open(messages) => {
                    let message = messages.recv().await;
                    match message {
                        Some(WatchMessage::Changes(text)) => return self.advance(&text),
                        Some(WatchMessage::Ended(text)) => {
                            self.state = State::Ended(text.as_str().to_owned())
                        }
                        // Starting again in silence could repeat the snapshot for ever.
                        Some(WatchMessage::Overflowed) if self.cursor.is_none() => {
                            let advice = "the snapshot arrived faster than it was read: read faster, or narrow the filter";
                            return Err(Error::local(
                                Code::Overloaded,
                                advice.to_owned(),
                                Value::Null,
                            ));
                        }
                        Some(WatchMessage::Overflowed) | None => self.state = State::Interrupted,
                    }
                }
            }
        }
    }

    fn advance(&mut self, text: &str) -> Result<Changes<T>, Error> {
        match read_changes::<T>(text) {
            Ok(mut step) => {
                if step.reset || step.cursor.is_some() {
                    self.cursor = step.cursor.take();
                }
                step.cursor.clone_from(&self.cursor);
                self.is_synced = step.synced;
                Ok(step)
            }
            // Skipping the message would lose changes. A new snapshot succeeds once the entry has been repaired.
            Err(error) => {
                self.state = State::Interrupted;
                self.cursor = None;
                Err(error)
            }
        }
    }
}

/// The entries that match a filter, in memory. The copy advances only during [`Self::changed`].
#[derive(Debug)]
pub struct LiveCopy<T = Value> {
    watch: Watch<T>,
    entries: BTreeMap<String, Entry<T>>,
    /// Replaces `entries` when it is complete, so readers never see half a snapshot.
    snapshot: Option<BTreeMap<String, Entry<T>>>,
}

impl<T: DeserializeOwned> LiveCopy<T> {
    pub(super) fn new(watch: Watch<T>) -> Self {
        Self {
            watch,
            entries: BTreeMap::new(),
            snapshot: None,
        }
    }

    /// The entries by key.
    #[must_use]
    pub fn entries(&self) -> &BTreeMap<String, Entry<T>> {
        &self.entries
    }

    /// False from a lost connection or partition until the copy has caught up.
    #[must_use]
    pub fn is_live(&self) -> bool {
        self.watch.is_synced
            && matches!(&self.watch.state, State::Open(messages) if !messages.is_closed())
    }

    /// Waits for changes, and applies them. Errors and cancellation are as for [`Watch::next`].
    pub async fn changed(&mut self) -> Result<(), Error> {
        loop {
            let step = self.watch.next().await?;
            if step.reset {
                self.snapshot = Some(BTreeMap::new());
            }
            let is_visible = self.snapshot.is_none() && !step.changes.is_empty();
            let entries = self.snapshot.as_mut().unwrap_or(&mut self.entries);
            for change in step.changes {
                match change {
                    Change::Put(entry) => entries.insert(entry.key.clone(), entry),
                    Change::Removed { key, .. } => entries.remove(&key),
                };
            }
            if step.synced
                && let Some(snapshot) = self.snapshot.take()
            {
                self.entries = snapshot;
                return Ok(());
            }
            if is_visible {
                return Ok(());
            }
        }
    }
}
