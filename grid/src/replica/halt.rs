//! Catches a panic of the space, and keeps the replica's durable record of that halt and of the operator's skips.
//!
//! The log is never rewritten. Its readers get a skipped entry through [`HaltFile::amend`], so a skip reaches followers, replays
//! and the log archive inside its entry.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::{fmt, io};

use bytes::Bytes;
use grid_core::directives::{Directives, Step};
use grid_core::erased::AppliedEntry;
use grid_core::{ApplyError, Entry, Partition, SpaceKind};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::storage::files;

const ERROR_CHARS_MAX: usize = 500;

/// A log entry at which a replica has stopped, because the space failed to apply it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Halt {
    /// The entry's log index.
    pub index: u64,
    /// The part of the entry that failed.
    pub step: Step,
    /// That part in words, such as the command's name and entity.
    pub description: String,
    /// The panic's message.
    pub error: String,
    /// The serial of the last operator's decision that the replica had followed.
    pub after_decision: u64,
    /// Whether the replica failed in a replay of the entry. An earlier run or build may have applied and acknowledged it.
    pub is_replay: bool,
}

impl fmt::Display for Halt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "entry {} fails in {}: {}",
            self.index, self.description, self.error
        )
    }
}

/// Why an entry was not applied. The state must be discarded.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ApplyFailure {
    /// A bug in the space.
    #[error("{0}")]
    Space(Box<Halt>),
    /// The log is damaged, or needs a newer build.
    #[error(transparent)]
    Log(#[from] ApplyError),
}

/// Applies an entry, and turns a panic into an error.
pub(crate) fn apply_caught(
    kind: &dyn SpaceKind,
    state: &mut dyn Partition,
    index: u64,
    entry: &[u8],
) -> Result<AppliedEntry, ApplyFailure> {
    let error = match catch_unwind(AssertUnwindSafe(|| state.apply(index, entry))) {
        Ok(Err(error @ ApplyError::Unencodable { .. })) => error.to_string(),
        Ok(result) => return Ok(result?),
        Err(panic) => {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
            text.unwrap_or("a panic")
                .chars()
                .take(ERROR_CHARS_MAX)
                .collect()
        }
    };
    let step = state.last_step();
    let description = describe(kind, step, entry);
    Err(ApplyFailure::Space(Box::new(Halt {
        index,
        step,
        description,
        error,
        after_decision: 0,
        is_replay: false,
    })))
}

fn describe(kind: &dyn SpaceKind, step: Step, entry: &[u8]) -> String {
    match step {
        Step::Other => "the partition's own work".to_owned(),
        Step::Deadline(entity) => format!("a deadline of {entity}"),
        Step::Message { from, to, .. } => format!("a message from {from} to {to}"),
        Step::JobResult(key) => format!("the result of outbox job {key}"),
        Step::Command(key) => {
            // Decoding may be the part that panics.
            let described = catch_unwind(AssertUnwindSafe(|| {
                let mut commands = Entry::decode(entry).ok()?.commands.into_iter();
                kind.describe_command(commands.find(|record| record.key == key)?.body)
            }));
            match described {
                Ok(Some((name, entity))) => format!("{name} on {entity}"),
                _ => format!("the undecodable command {:032x}", key.0),
            }
        }
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct HaltRecord {
    /// A replica must not pass this entry by itself after a restart, even on a fixed build: the others may skip it.
    pub(crate) halt: Option<Halt>,
    /// See [`Halt::after_decision`].
    pub(crate) decision: u64,
    /// By log index.
    pub(crate) skips: BTreeMap<u64, Vec<Step>>,
}

/// A replica's [`HaltRecord`], stored beside its snapshots.
#[derive(Debug, Default)]
pub(crate) struct HaltFile {
    path: PathBuf,
    record: Mutex<HaltRecord>,
}

impl HaltFile {
    pub(crate) fn open(directory: &Path) -> io::Result<Self> {
        let path = directory.join("halt.json");
        let record = files::read(&path)?
            .map(|text| serde_json::from_slice(&text))
            .transpose()?;
        Ok(Self {
            path,
            record: Mutex::new(record.unwrap_or_default()),
        })
    }

    pub(crate) fn record(&self) -> HaltRecord {
        self.record.lock().clone()
    }

    /// The change takes effect only if it was stored.
    pub(crate) fn update(&self, change: impl FnOnce(&mut HaltRecord)) -> io::Result<()> {
        let mut record = self.record.lock();
        let mut changed = record.clone();
        change(&mut changed);
        files::replace(&self.path, &serde_json::to_vec_pretty(&changed)?)?;
        *record = changed;
        Ok(())
    }

    /// Adds an entry's skips to its bytes.
    pub(crate) fn amend(&self, index: u64, entry: &mut Bytes) -> io::Result<()> {
        if let Some(skips) = self.record.lock().skips.get(&index).cloned() {
            let directives = Directives {
                skips,
                ..Directives::default()
            };
            *entry = directives
                .add_to(entry)
                .map_err(|error| io::Error::other(error.to_string()))?
                .into();
        }
        Ok(())
    }
}
