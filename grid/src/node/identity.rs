//! The identity of a node's directory (`node.json`), and the last cluster map that the node has seen (`cluster.map`).
//!
//! The *incarnation* is a random number generated together with the WAL. A directory that has lost its WAL, or all of its
//! contents, gets a new one. From it, the grid knows that the node's earlier votes and entries are gone, and that its groups
//! must not rely on this disk for them.
//!
//! The snapshots in such a directory are deleted too, unless they were *planted* by a restore from a backup. The file `planted`
//! marks those until the node stores its first map, and the groups then start from them.
//!
//! The `cluster` module decides whether such a node may rejoin.

use std::path::{Path, PathBuf};

use grid_config::ClusterSettings;
use grid_core::codec;
use serde::{Deserialize, Serialize};

use crate::cluster::ClusterMap;
use crate::error::StartError;
use crate::node_id::NodeId;
use crate::platform::{fs, random};
use crate::storage::files;

/// Version of the directory layout.
const DATA_FORMAT: u32 = 2;
/// The same layout in a grid without applications. Older builds would replay its log with them, and so must not open it.
const DATA_FORMAT_NO_APPS: u32 = 3;
/// Format version of `cluster.map`.
const MAP_FORMAT: u16 = 1;
/// Marker file for snapshots restored from a backup.
pub(crate) const PLANTED: &str = "planted";
/// The file with which an operator accepts the loss of WAL records.
const ACCEPTED_LOSS: &str = "forgone-records";
const SEGMENT_EXTENSION: &str = "seg";

/// The contents of `node.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Identity {
    pub(crate) format: u32,
    pub(crate) grid_id: String,
    pub(crate) node_id: NodeId,
    pub(crate) partitions: u32,
    /// A hexadecimal string, because some JSON parsers lose precision on 64-bit numbers.
    pub(crate) incarnation: String,
    /// Whether the WAL has a manifest; see [`crate::wal`]. Older builds omit the field.
    #[serde(default)]
    pub(crate) has_manifest: bool,
}

/// The contents of a claimed directory.
#[derive(Debug)]
pub(crate) struct ClaimedDirectory {
    pub(crate) incarnation: u64,
    /// The last map that this disk has seen; `None` on a new one.
    pub(crate) map: Option<ClusterMap>,
    /// Whether the directory had no WAL.
    pub(crate) is_new: bool,
    /// Whether there must be a manifest beside the log.
    pub(crate) has_manifest: bool,
}

/// The identity and last cluster map that a node's directory records, read without starting the node.
#[derive(Clone, Debug)]
pub struct NodeRecord {
    /// The grid that the directory belongs to.
    pub grid_id: u128,
    /// The ID of the node that owns the directory.
    pub node_id: NodeId,
    /// The last cluster map that the node stored.
    pub map: ClusterMap,
    /// Whether the log must have a manifest.
    pub has_manifest: bool,
}

impl NodeRecord {
    /// The [`ClusterSettings::apps`] of a node's directory; `None` if no node has run there.
    ///
    /// # Errors
    /// When `node.json` is unreadable, damaged or of another format.
    pub fn has_apps(directory: &Path) -> Result<Option<bool>, StartError> {
        let path = directory.join("node.json");
        let text = files::read(&path).map_err(file_error("cannot read", &path))?;
        text.map(|text| Ok(NodeDirectory::parse(&path, &text)?.format == DATA_FORMAT))
            .transpose()
    }

    /// Reads a node's directory and changes nothing. `None` if the node has never been a member of a grid.
    ///
    /// # Errors
    /// When `node.json` or `cluster.map` is unreadable, damaged or of another format.
    pub fn read(directory: &Path) -> Result<Option<Self>, StartError> {
        let path = directory.join("node.json");
        let Some(text) = files::read(&path).map_err(file_error("cannot read", &path))? else {
            return Ok(None);
        };
        let identity = NodeDirectory::parse(&path, &text)?;
        let grid_id = u128::from_str_radix(&identity.grid_id, 16)
            .map_err(|error| StartError::Damaged(format!("{}: {error}", path.display())))?;
        let map = NodeDirectory::new(directory.to_owned()).stored_map()?;
        Ok(map.map(|map| Self {
            grid_id,
            node_id: identity.node_id,
            map,
            has_manifest: identity.has_manifest,
        }))
    }
}

#[derive(Clone, Debug)]
pub(crate) struct NodeDirectory {
    path: PathBuf,
}

pub(crate) fn file_error(what: &str, path: &Path) -> impl Fn(std::io::Error) -> StartError + use<> {
    let what = format!("{what} {}", path.display());
    move |source| StartError::Io {
        what: what.clone(),
        source,
    }
}

fn has_log(directory: &Path) -> std::io::Result<bool> {
    let files = files::list(&directory.join("wal"))?;
    let is_segment = |path: &PathBuf| path.extension().is_some_and(|end| end == SEGMENT_EXTENSION);
    Ok(files.iter().any(is_segment))
}

impl NodeDirectory {
    /// Does not create the directory.
    pub(crate) fn new(path: PathBuf) -> Self {
        Self { path }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Verifies that the directory belongs to this node, or initializes it if it has no WAL. Call this before opening the WAL.
    ///
    /// # Errors
    /// See [`StartError`]. A directory that fails verification is left unchanged.
    pub(crate) fn claim(
        &self,
        grid_id: u128,
        node_id: NodeId,
        cluster: &ClusterSettings,
    ) -> Result<ClaimedDirectory, StartError> {
        fs::create_dir_all(&self.path).map_err(file_error("cannot create", &self.path))?;
        let path = self.path.join("node.json");
        let has_log = has_log(&self.path).map_err(file_error("cannot read", &self.path))?;
        let expected = Identity {
            format: if cluster.apps {
                DATA_FORMAT
            } else {
                DATA_FORMAT_NO_APPS
            },
            grid_id: format!("{grid_id:032x}"),
            node_id,
            partitions: cluster.partitions,
            incarnation: String::new(),
            has_manifest: false,
        };
        let text = files::read(&path).map_err(file_error("cannot read", &path))?;
        let Some(text) = text else {
            if has_log {
                return Err(StartError::Damaged(format!(
                    "{} is missing beside a log",
                    path.display()
                )));
            }
            return self.begin(&path, expected);
        };
        let found = Self::read(&path, &text, &expected)?;
        if !has_log {
            tracing::warn!(
                directory = %self.path.display(),
                "the directory has lost its log; the node comes back as one with an empty disk"
            );
            return self.begin(&path, expected);
        }
        let incarnation = u64::from_str_radix(&found.incarnation, 16)
            .map_err(|error| StartError::Damaged(format!("{}: {error}", path.display())))?;
        Ok(ClaimedDirectory {
            incarnation,
            map: self.stored_map()?,
            is_new: false,
            has_manifest: found.has_manifest,
        })
    }

    /// Initializes the directory as a new disk, with a new incarnation.
    fn begin(&self, path: &Path, mut identity: Identity) -> Result<ClaimedDirectory, StartError> {
        let map = self.path.join("cluster.map");
        files::remove(&map).map_err(file_error("cannot remove", &map))?;
        let snapshots = self.path.join("snapshots");
        let stores = files::list(&snapshots).map_err(file_error("cannot read", &snapshots))?;
        let is_planted = self
            .is_planted()
            .map_err(file_error("cannot read", &self.path))?;
        for store in stores.iter().filter(|_| !is_planted) {
            files::remove_all(store).map_err(file_error("cannot empty", store))?;
        }
        let incarnation = random::u64().map_err(|error| StartError::Io {
            what: "the system gives no random bytes".to_owned(),
            source: std::io::Error::other(error.to_string()),
        })?;
        #[cfg(feature = "planted-bugs")]
        let incarnation = if crate::platform::simulated::is_planted("same-disk") {
            identity.node_id
        } else {
            incarnation
        };
        identity.incarnation = format!("{incarnation:016x}");
        let text = serde_json::to_vec_pretty(&identity)
            .map_err(|error| StartError::Options(error.to_string()))?;
        files::replace(path, &text).map_err(file_error("cannot write", path))?;
        Ok(ClaimedDirectory {
            incarnation,
            map: None,
            is_new: true,
            has_manifest: false,
        })
    }

    /// Records that the WAL now has a manifest, so that a missing manifest is detected later.
    ///
    /// # Errors
    /// See [`StartError`].
    pub(crate) fn note_manifest(&self) -> Result<(), StartError> {
        let path = self.path.join("node.json");
        let text = files::read(&path).map_err(file_error("cannot read", &path))?;
        let damaged =
            |error: serde_json::Error| StartError::Damaged(format!("{}: {error}", path.display()));
        let mut identity: Identity =
            serde_json::from_slice(&text.unwrap_or_default()).map_err(damaged)?;
        identity.has_manifest = true;
        let text = serde_json::to_vec_pretty(&identity).map_err(damaged)?;
        files::replace(&path, &text).map_err(file_error("cannot write", &path))
    }

    /// The file in which an operator accepts the loss of WAL records up to a given record number.
    pub(crate) fn accepted_loss_path(&self) -> PathBuf {
        self.path.join(ACCEPTED_LOSS)
    }

    /// The record number in [`Self::accepted_loss_path`], or 0 if the file does not exist.
    ///
    /// # Errors
    /// [`StartError::Options`] if the file does not contain a number.
    pub(crate) fn accepted_loss_upto(&self) -> Result<u64, StartError> {
        let path = self.accepted_loss_path();
        let text = files::read(&path).map_err(file_error("cannot read", &path))?;
        let Some(text) = text else { return Ok(0) };
        let number = String::from_utf8_lossy(&text).trim().parse();
        number.map_err(|_| {
            StartError::Options(format!(
                "{} must hold only the number of log records from the node's start-up error",
                path.display()
            ))
        })
    }

    fn parse(path: &Path, text: &[u8]) -> Result<Identity, StartError> {
        #[derive(Deserialize)]
        struct Format {
            format: u32,
        }
        let damaged = |error| StartError::Damaged(format!("{}: {error}", path.display()));
        let Format { format } = serde_json::from_slice(text).map_err(damaged)?;
        if format > DATA_FORMAT_NO_APPS {
            return Err(StartError::NewerFormat {
                path: path.to_owned(),
                found: format,
                supported: DATA_FORMAT_NO_APPS,
            });
        }
        if format < DATA_FORMAT {
            return Err(StartError::OlderFormat {
                path: path.to_owned(),
                found: format,
                supported: DATA_FORMAT,
            });
        }
        serde_json::from_slice(text).map_err(damaged)
    }

    fn read(path: &Path, text: &[u8], expected: &Identity) -> Result<Identity, StartError> {
        let found = Self::parse(path, text)?;
        let same = found.grid_id == expected.grid_id
            && found.node_id == expected.node_id
            && found.partitions == expected.partitions;
        if !same {
            let describe = |identity: &Identity| {
                format!(
                    "node {} of grid {} with {} partitions",
                    identity.node_id, identity.grid_id, identity.partitions
                )
            };
            return Err(StartError::ForeignData {
                path: path.to_owned(),
                found: describe(&found),
                expected: describe(expected),
            });
        }
        if found.format != expected.format {
            let advice = match found.format {
                DATA_FORMAT => {
                    "with the applications: start a build that has them, without --no-apps"
                }
                _ => "without the applications: start the node with --no-apps",
            };
            return Err(StartError::Options(format!(
                "{} belongs to a grid {advice}",
                path.display()
            )));
        }
        Ok(found)
    }

    fn stored_map(&self) -> Result<Option<ClusterMap>, StartError> {
        let path = self.path.join("cluster.map");
        let Some(bytes) = files::read(&path).map_err(file_error("cannot read", &path))? else {
            return Ok(None);
        };
        let stored: Result<(u16, ClusterMap), _> = codec::decode(&bytes);
        match stored {
            Ok((MAP_FORMAT, map)) => Ok(Some(map)),
            Ok((found, _)) => Err(StartError::NewerFormat {
                path,
                found: u32::from(found),
                supported: u32::from(MAP_FORMAT),
            }),
            Err(error) => Err(StartError::Damaged(format!("{}: {error}", path.display()))),
        }
    }

    fn is_planted(&self) -> std::io::Result<bool> {
        let mark = self.path.join(PLANTED);
        Ok(files::list(&self.path)?.contains(&mark))
    }

    /// Marks the snapshots as restored from a backup, for a grid that is not founded yet.
    ///
    /// # Errors
    /// If the marker file cannot be written.
    pub(crate) fn mark_planted(&self) -> std::io::Result<()> {
        files::replace(&self.path.join(PLANTED), b"")
    }

    /// Durably stores the map, and removes the `planted` marker. From then on, the snapshots are valid only together with the
    /// WAL.
    ///
    /// # Errors
    /// If the map cannot be written or the marker cannot be removed.
    pub(crate) fn store_map(&self, map: &ClusterMap) -> std::io::Result<()> {
        let bytes = codec::encode(&(MAP_FORMAT, map))
            .map_err(|error| std::io::Error::other(error.to_string()))?;
        files::replace(&self.path.join("cluster.map"), &bytes)?;
        files::remove(&self.path.join(PLANTED))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::{
        ClaimedDirectory, ClusterSettings, DATA_FORMAT_NO_APPS, NodeDirectory, NodeRecord, Path,
        StartError,
    };

    fn claim(directory: &Path, grid_id: u128) -> Result<ClaimedDirectory, StartError> {
        NodeDirectory::new(directory.to_owned()).claim(grid_id, 1, &ClusterSettings::default())
    }

    fn make_log(directory: &Path) {
        fs::create_dir_all(directory.join("wal")).expect("made");
        fs::write(directory.join("wal").join("1.seg"), b"").expect("written");
    }

    #[test]
    fn a_directory_of_another_grid_or_format_is_refused() {
        let directory = tempfile::tempdir().expect("temporary directory");
        let first = claim(directory.path(), 1).expect("empty");
        make_log(directory.path());
        let again = claim(directory.path(), 1).expect("its own");
        assert_eq!(first.incarnation, again.incarnation);
        let refused = claim(directory.path(), 2);
        assert!(
            matches!(refused, Err(StartError::ForeignData { .. })),
            "{refused:?}"
        );
        let path = directory.path().join("node.json");
        fs::write(
            &path,
            format!("{{\"format\": {}}}", DATA_FORMAT_NO_APPS + 1),
        )
        .expect("written");
        let refused = claim(directory.path(), 1);
        assert!(
            matches!(refused, Err(StartError::NewerFormat { .. })),
            "{refused:?}"
        );
        fs::write(&path, "{\"format\": 1}").expect("written");
        let refused = claim(directory.path(), 1);
        assert!(
            matches!(refused, Err(StartError::OlderFormat { .. })),
            "{refused:?}"
        );
    }

    #[test]
    fn a_directory_keeps_its_choice_of_applications() {
        for apps in [true, false] {
            let temporary = tempfile::tempdir().expect("temporary directory");
            let directory = NodeDirectory::new(temporary.path().to_owned());
            let claim = |apps| {
                directory.claim(
                    1,
                    1,
                    &ClusterSettings {
                        apps,
                        ..ClusterSettings::default()
                    },
                )
            };
            claim(apps).expect("an empty directory");
            let error = claim(!apps).expect_err("the other choice").to_string();
            assert!(error.contains("--no-apps"), "{error}");
            assert_eq!(
                NodeRecord::has_apps(temporary.path()).expect("readable"),
                Some(apps)
            );
        }
    }

    #[test]
    fn planted_snapshots_are_kept_until_there_is_a_map() {
        let temporary = tempfile::tempdir().expect("temporary directory");
        let directory = NodeDirectory::new(temporary.path().to_owned());
        let store = temporary.path().join("snapshots").join("p0");
        fs::create_dir_all(&store).expect("made");
        let snapshot = store.join("1.snap");
        fs::write(&snapshot, b"state").expect("written");
        directory.mark_planted().expect("marked");
        for _ in 0..2 {
            claim(temporary.path(), 1).expect("planted");
            assert!(snapshot.exists());
        }

        let map = crate::cluster::initial_map(Vec::new(), 4, 3);
        directory.store_map(&map).expect("stored");
        claim(temporary.path(), 1).expect("its own");
        assert!(!snapshot.exists());
    }

    #[test]
    fn the_file_of_forgone_records_must_hold_a_number() {
        let temporary = tempfile::tempdir().expect("temporary directory");
        let directory = NodeDirectory::new(temporary.path().to_owned());
        assert_eq!(directory.accepted_loss_upto().expect("no file"), 0);
        fs::write(directory.accepted_loss_path(), "4200\n").expect("written");
        assert_eq!(directory.accepted_loss_upto().expect("a number"), 4_200);
        fs::write(directory.accepted_loss_path(), "all").expect("written");
        assert!(directory.accepted_loss_upto().is_err());
    }

    #[test]
    fn a_disk_without_its_log_is_another_disk() {
        let directory = tempfile::tempdir().expect("temporary directory");
        let first = claim(directory.path(), 1).expect("empty");
        make_log(directory.path());
        fs::write(directory.path().join("cluster.map"), b"stale").expect("written");
        fs::remove_dir_all(directory.path().join("wal")).expect("removed");
        let second = claim(directory.path(), 1).expect("its own");
        assert_ne!(first.incarnation, second.incarnation);
        assert!(second.map.is_none());

        make_log(directory.path());
        fs::remove_file(directory.path().join("node.json")).expect("removed");
        let refused = claim(directory.path(), 1);
        assert!(
            matches!(refused, Err(StartError::Damaged(_))),
            "{refused:?}"
        );
    }
}
