//! Finds the backups in a store, and checks that their objects are all there. It needs no key.
//!
//! A grid ID does not prove that two backups have the same data: nodes that lose all their disks found an empty grid under the
//! old ID. So a backup names its *history*, which continues as long as the grid shares one disk with an earlier backup.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind, Read};

use cli_shared::failure::Failure;
use cli_shared::output::comma_separated;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::store::{ObjectReader, Store};

/// The manifest of a backup's objects, and the only one of them that is not encrypted.
pub(crate) const CONTENTS: &str = "contents.json";
pub(crate) const LATEST: &str = "latest";
pub(super) const ENCRYPTED: &str = ".age";
const CONTENTS_BYTES_MAX: u64 = 1 << 20;
/// A backup that is dated further ahead was made under a wrong clock.
const CLOCK_AHEAD_MAX: SignedDuration = SignedDuration::from_secs(60);

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Contents {
    /// The name of the history's first backup.
    pub(super) history: String,
    /// The incarnations of the nodes' disks, in hexadecimal.
    pub(super) disks: BTreeSet<String>,
    pub(super) recipients: Vec<String>,
    /// A hash of the key files. Empty up to 1.0.0, like `version`.
    #[serde(default)]
    pub(super) keys: String,
    /// The build that took the backup.
    #[serde(default)]
    pub(super) version: String,
    /// The size of each other object.
    pub(super) objects: BTreeMap<String, u64>,
}

#[derive(Clone, Debug)]
pub(crate) struct StoredBackup {
    pub(crate) grid_id: Uuid,
    /// When it began. The state is that of a few seconds later.
    pub(crate) created_at: Timestamp,
    /// The objects that the store lists, with their sizes.
    pub(super) objects: BTreeMap<String, u64>,
    pub(super) contents: Option<Contents>,
    /// Why the store does not return the contents.
    read_error: Option<String>,
}

impl StoredBackup {
    pub(super) fn new(grid_id: Uuid, created_at: Timestamp) -> Self {
        Self {
            grid_id,
            created_at,
            objects: BTreeMap::new(),
            contents: None,
            read_error: None,
        }
    }

    pub(crate) fn name(&self) -> String {
        self.created_at.strftime("%Y%m%dT%H%M%S%.3fZ").to_string()
    }

    pub(super) fn key(&self, object: &str) -> String {
        format!("{}/{}/{object}", self.grid_id, self.name())
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.objects.values().sum()
    }

    pub(crate) fn history(&self) -> Option<&str> {
        Some(&self.contents.as_ref()?.history)
    }

    pub(crate) fn version(&self) -> Option<&str> {
        Some(self.contents.as_ref()?.version.as_str()).filter(|version| !version.is_empty())
    }

    pub(super) fn is_finished(&self) -> bool {
        self.objects.contains_key(CONTENTS)
    }

    pub(super) fn is_from_the_future(&self) -> bool {
        self.created_at.duration_since(grid::time::now_utc()) > CLOCK_AHEAD_MAX
    }

    /// Why the backup cannot be restored, as far as a listing shows.
    pub(crate) fn problem(&self) -> Option<String> {
        if let Some(error) = &self.read_error {
            return Some(format!("{CONTENTS} cannot be read: {error}"));
        }
        let Some(contents) = &self.contents else {
            return Some(match self.is_finished() {
                true => format!("{CONTENTS} is damaged"),
                false => "it is unfinished".to_owned(),
            });
        };
        contents
            .objects
            .iter()
            .find_map(|(name, bytes)| match self.objects.get(name) {
                None => Some(format!("{name} is missing")),
                Some(found) if found == bytes => None,
                Some(found) => Some(format!(
                    "{name} is truncated or replaced: it has {found} bytes instead of {bytes}"
                )),
            })
    }

    /// An interrupted deletion leaves an unfinished backup, which the next backup removes.
    pub(super) fn delete(&self, store: &dyn Store) -> io::Result<()> {
        let mut names: Vec<&String> = self.objects.keys().collect();
        names.sort_by_key(|name| name.as_str() != CONTENTS);
        names
            .into_iter()
            .try_for_each(|name| store.delete(&self.key(name)))
    }
}

/// A key's backup and object name; `None` for a key that no backup writes.
fn parse_key(key: &str) -> Option<(StoredBackup, &str)> {
    let mut segments = key.split('/');
    let backup = StoredBackup::new(
        segments.next()?.parse().ok()?,
        segments.next()?.parse().ok()?,
    );
    let object = segments.next()?;
    let whole = object.trim_end_matches(".part");
    let is_own = backup.key(object) == key && (whole == CONTENTS || whole.ends_with(ENCRYPTED));
    is_own.then_some((backup, object))
}

/// The backups of one grid or of all, oldest first.
pub(crate) fn list(store: &dyn Store, grid_id: Option<Uuid>) -> io::Result<Vec<StoredBackup>> {
    let folder = grid_id.map(|id| format!("{id}/")).unwrap_or_default();
    let mut backups: BTreeMap<(Timestamp, Uuid), StoredBackup> = BTreeMap::new();
    for (key, bytes) in store.list(&folder)? {
        let Some((backup, object)) = parse_key(&key) else {
            continue;
        };
        let backup = backups
            .entry((backup.created_at, backup.grid_id))
            .or_insert(backup);
        backup.objects.insert(object.to_owned(), bytes);
        if object == CONTENTS {
            let mut text = Vec::new();
            let mut reader = ObjectReader::new(store, key.clone(), bytes.min(CONTENTS_BYTES_MAX));
            match reader.read_to_end(&mut text) {
                Ok(_) => backup.contents = serde_json::from_slice(&text).ok(),
                // Pruned since the listing, or truncated.
                Err(error)
                    if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::InvalidData) => {}
                Err(error) => {
                    store.probe(&folder)?;
                    backup.read_error = Some(error.to_string());
                }
            }
        }
    }
    let mut backups: Vec<StoredBackup> = backups.into_values().collect();
    join_histories(&mut backups);
    Ok(backups)
}

/// A backup that was taken while all earlier ones were unreadable began a history. A common disk shows that it continues theirs.
fn join_histories(backups: &mut [StoredBackup]) {
    let mut by_disk: BTreeMap<(Uuid, String), String> = BTreeMap::new();
    let mut by_name: BTreeMap<(Uuid, String), String> = BTreeMap::new();
    for backup in backups {
        let grid_id = backup.grid_id;
        let Some(contents) = &mut backup.contents else {
            continue;
        };
        let earlier = contents
            .disks
            .iter()
            .find_map(|disk| by_disk.get(&(grid_id, disk.clone())));
        let joined = earlier.unwrap_or(&contents.history).clone();
        let joined = by_name
            .entry((grid_id, contents.history.clone()))
            .or_insert(joined);
        contents.history.clone_from(joined);
        for disk in &contents.disks {
            by_disk.insert((grid_id, disk.clone()), contents.history.clone());
        }
    }
}

/// The history that a grid with these disks continues.
pub(super) fn history_of(backups: &[StoredBackup], disks: &BTreeSet<String>) -> Option<String> {
    let mut contents = backups.iter().filter_map(|backup| backup.contents.as_ref());
    Some(
        contents
            .rfind(|contents| !contents.disks.is_disjoint(disks))?
            .history
            .clone(),
    )
}

/// Finds a backup by its name. `latest` never guesses between grids, and never skips a damaged backup.
pub(crate) fn select<'a>(
    backups: &'a [StoredBackup],
    name: &str,
) -> Result<&'a StoredBackup, Failure> {
    let missing = || {
        Failure::BadInput(format!(
            "the store has no backup `{name}`; see `grid backup list`"
        ))
    };
    if name != LATEST {
        return backups
            .iter()
            .find(|backup| backup.name() == name)
            .ok_or_else(missing);
    }
    let finished = || backups.iter().filter(|backup| backup.is_finished());
    let newest = finished().next_back().ok_or_else(missing)?;
    let grids: BTreeSet<Uuid> = finished().map(|backup| backup.grid_id).collect();
    let histories: BTreeSet<&str> = finished().filter_map(StoredBackup::history).collect();
    let precedes_history = |backup: &StoredBackup| {
        backup.read_error.is_some()
            && newest
                .history()
                .is_some_and(|first| backup.name().as_str() < first)
    };
    let doubt = if grids.len() > 1 {
        format!(
            "the store has backups of the grids {}; add --of-grid, or",
            comma_separated(grids)
        )
    } else if histories.len() > 1 {
        "the grid has started again on new disks, so its newest backup may be empty;".to_owned()
    } else if finished().any(precedes_history) {
        "an unreadable backup may be of earlier disks, so the newest one may be empty;".to_owned()
    } else if newest.is_from_the_future() {
        format!("{} is dated in the future;", newest.name())
    } else {
        return Ok(newest);
    };
    Err(Failure::Usage(format!(
        "`latest` is ambiguous: {doubt} name a backup of `grid backup list`"
    )))
}
