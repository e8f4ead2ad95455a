//! Makes a backup from the directories of surviving nodes, after most nodes are lost for good.
//!
//! Each partition comes from the survivor with the most complete log. Unlike in a normal backup, the partitions are not from the
//! same point in time, so the possible [`Losses`] are shown before the backup is completed, and kept in its manifest.

pub(super) mod losses;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use cli_shared::failure::Failure;
use cli_shared::output::Output;
use grid::backup::read_snapshot_as;
use grid::elastic::Policy;
use grid::salvage::{SalvageError, Survivor, empty_partition, write_snapshot};
use grid::{META, NodeRecord, Safeguards};
use grid_core::{Partition, PartitionId, SpaceKind};
use uuid::Uuid;

use crate::application::Build;
use crate::recovery::backup;
use crate::recovery::backup_download::file_name;
use crate::recovery::manifest::{BackupFile, Manifest};
use crate::recovery::new_grid::clean_up;
use crate::recovery::restore_keys::{RestoreKey, TICKET_KEY, private_file};
use crate::recovery::{backup_safeguards, safeguards};
pub(crate) use losses::Losses;
use losses::{MessageCounters, Origin, Source};

/// The inputs of a salvage.
#[derive(Debug)]
pub(crate) struct SalvageOptions {
    /// The directory to create for the backup.
    pub(crate) directory: PathBuf,
    pub(crate) node_dirs: Vec<PathBuf>,
    /// An earlier backup of the same grid, for partitions that no survivor has.
    pub(crate) fallback: Option<PathBuf>,
    pub(crate) keys: Vec<RestoreKey>,
    pub(crate) output: Output,
}

/// A backup without its manifest. Dropping it removes its directory.
#[derive(Debug)]
pub(crate) struct Draft {
    apps: &'static dyn data_pump::SqlApplication,
    directory: PathBuf,
    grid_id: Uuid,
    files: Vec<BackupFile>,
    keys: Vec<RestoreKey>,
    policy: Option<Policy>,
    safeguards: Option<Safeguards>,
    pub(crate) losses: Losses,
    is_finished: bool,
}

impl Drop for Draft {
    fn drop(&mut self) {
        if !self.is_finished {
            clean_up(&self.directory);
        }
    }
}

impl Draft {
    /// Rebuilds every partition and writes its snapshot, one partition in memory at a time. Blocking.
    pub(crate) fn make(build: Build, options: SalvageOptions) -> anyhow::Result<Self> {
        let (directory, node_dirs, output) = (options.directory, options.node_dirs, options.output);
        // Opening a survivor reports an unusable directory.
        let has_apps = node_dirs
            .iter()
            .find_map(|directory| NodeRecord::has_apps(directory).ok()?);
        let apps = build.select(has_apps.unwrap_or(build.has_apps()))?.sql();
        backup::create_directory(&directory)?;
        let scratch = directory.join("scratch");
        let mut draft = Self {
            apps,
            directory,
            grid_id: Uuid::nil(),
            files: Vec::new(),
            losses: Losses::default(),
            keys: options.keys,
            policy: None,
            safeguards: None,
            is_finished: false,
        };
        let survivors = open_all(apps.kind().space(), &node_dirs, &scratch)?;
        let record = survivors.first().context("no --node-dir")?.record();
        draft.grid_id = Uuid::from_u128(record.grid_id);
        let fallback = options
            .fallback
            .map(|path| Fallback::open(build, path, draft.grid_id, output))
            .transpose()?;
        draft.note_inputs(&survivors);
        draft.find_safeguards(&survivors, fallback.as_ref())?;
        let mut exchanges = MessageCounters::new(record.map.partitions);
        let bar = output.bar(record.map.partitions.into(), "partitions");
        for partition in bar.wrap_iter(0..record.map.partitions).map(PartitionId) {
            let (state, source) = draft.best_state(partition, &survivors, fallback.as_ref())?;
            exchanges.note(&*state);
            draft.losses.partitions.push(Origin::of(&*state, source));
            draft.write(state)?;
        }
        draft.losses.mismatches = exchanges.mismatches();
        drop(survivors);
        fs::remove_dir_all(&scratch)?;
        Ok(draft)
    }

    fn note_inputs(&mut self, survivors: &[Survivor]) {
        for survivor in survivors {
            if let Some(damage) = survivor.log_damage() {
                let node = survivor.record().node_id;
                let note = format!(
                    "The log of node {node} does not open, so only its snapshots are used: {damage}"
                );
                self.losses.notes.push(note);
            }
        }
        if !self.keys.iter().any(|(name, _)| *name == TICKET_KEY) {
            let note = "No ticket.key was found (see --keys). Without it, sold tickets are rejected at the doors.";
            self.losses.notes.push(note.to_owned());
        }
    }

    /// Takes the newest placement policy and record of keys, and all revocations, of the survivors and the fallback backup.
    fn find_safeguards(
        &mut self,
        survivors: &[Survivor],
        fallback: Option<&Fallback>,
    ) -> Result<(), Failure> {
        let mut policies =
            Vec::from_iter(fallback.and_then(|backup| backup.manifest.policy.clone()));
        if let Some(backup) = fallback {
            self.safeguards = backup_safeguards::read(&backup.directory, &backup.manifest)?;
        }
        let mut survivors: Vec<&Survivor> = survivors.iter().collect();
        survivors.sort_by_key(|survivor| survivor.position(META));
        for survivor in survivors {
            let mut read = || {
                let Some(mut found) = survivor.safeguards()? else {
                    return Ok(());
                };
                safeguards::merge(&mut found, &self.safeguards.take().unwrap_or_default());
                policies.extend(self.safeguards.insert(found).policy()?);
                anyhow::Ok(())
            };
            if let Err(error) = read() {
                let node = survivor.record().node_id;
                self.losses.notes.push(format!(
                    "The placement policy or the revocations on node {node} are unusable: {error}"
                ));
            }
        }
        self.policy = policies.into_iter().max_by_key(|policy| policy.serial);
        Ok(())
    }

    /// The most complete usable replica; failing that, the fallback backup; failing that, an empty partition.
    fn best_state(
        &mut self,
        partition: PartitionId,
        survivors: &[Survivor],
        fallback: Option<&Fallback>,
    ) -> anyhow::Result<(Box<dyn Partition>, Source)> {
        let mut candidates: Vec<_> = survivors
            .iter()
            .filter_map(|survivor| Some((survivor.position(partition)?, survivor)))
            .collect();
        candidates.sort_by_key(|(position, _)| std::cmp::Reverse(*position));
        // A replica that was still being filled, or fell back to an old snapshot, may be older than the backup.
        let floor = fallback.map_or(0, |fallback| fallback.index_of(partition));
        for (_, survivor) in candidates {
            let node_id = survivor.record().node_id;
            match survivor.rebuild(partition) {
                Ok(salvaged) if salvaged.state.applied_index() >= floor => {
                    let source = Source::Survivor {
                        node_id,
                        unconfirmed_entries: salvaged.unconfirmed_entries,
                        was_catching_up: salvaged.was_catching_up,
                    };
                    return Ok((salvaged.state, source));
                }
                Ok(_) => {}
                Err(error) => self.losses.notes.push(format!(
                    "The replica of partition {partition} on node {node_id} is unusable: {error}"
                )),
            }
        }
        let space = self.apps.kind().space();
        Ok(match fallback {
            Some(fallback) => (fallback.read(space, partition)?, Source::Fallback),
            None => (empty_partition(space, partition)?, Source::Empty),
        })
    }

    fn write(&mut self, state: Box<dyn Partition>) -> anyhow::Result<()> {
        let partition = state.partition().0;
        let path = self.directory.join(file_name(partition));
        write_snapshot(&*state, self.grid_id.as_u128(), private_file(&path)?)
            .with_context(|| format!("cannot write {}", path.display()))?;
        // Reading the file back builds the state a second time.
        drop(state);
        let space = self.apps.kind().space();
        let file = backup::describe(space, &self.directory, self.grid_id, partition)?;
        self.files.push(file);
        Ok(())
    }

    /// Writes the keys and the manifest, which makes it a backup.
    pub(crate) fn finish(mut self) -> anyhow::Result<Manifest> {
        let mut manifest = Manifest::new(
            self.grid_id,
            grid::time::now_utc(),
            self.apps.has_apps(),
            std::mem::take(&mut self.files),
            self.policy.take(),
        )?;
        manifest.salvage = Some(std::mem::take(&mut self.losses));
        let manifest = backup::finish(
            &self.directory,
            manifest,
            std::mem::take(&mut self.keys),
            self.safeguards.as_ref(),
        )?;
        self.is_finished = true;
        Ok(manifest)
    }
}

fn open_all(
    space: &'static dyn SpaceKind,
    node_dirs: &[PathBuf],
    scratch: &Path,
) -> anyhow::Result<Vec<Survivor>> {
    fs::create_dir(scratch)?;
    let mut survivors: Vec<Survivor> = Vec::new();
    for (place, directory) in node_dirs.iter().enumerate() {
        let opened = Survivor::open(space, directory, &scratch.join(place.to_string()));
        let survivor = opened.map_err(|error| match error {
            SalvageError::Io(error) => Failure::DataDirectory(format!(
                "cannot copy the log of {}: {error}",
                directory.display()
            )),
            error => Failure::DataDirectory(error.to_string()),
        })?;
        let grid_id = survivor.record().grid_id;
        if survivors
            .iter()
            .any(|other| other.record().grid_id != grid_id)
        {
            let text = format!(
                "{} belongs to another grid than the first --node-dir",
                directory.display()
            );
            return Err(Failure::DataDirectory(text).into());
        }
        survivors.push(survivor);
    }
    Ok(survivors)
}

/// A verified earlier backup of the same grid.
struct Fallback {
    directory: PathBuf,
    manifest: Manifest,
}

impl Fallback {
    fn open(
        build: Build,
        directory: PathBuf,
        grid_id: Uuid,
        output: Output,
    ) -> anyhow::Result<Self> {
        let manifest = backup::verify(build, &directory, output)?;
        if manifest.grid_id != grid_id {
            let text = format!(
                "the backup in {} is of another grid than the survivors",
                directory.display()
            );
            return Err(Failure::BadInput(text).into());
        }
        Ok(Self {
            directory,
            manifest,
        })
    }

    fn file_of(&self, partition: PartitionId) -> Option<&BackupFile> {
        self.manifest.files.get(partition.0 as usize)
    }

    fn index_of(&self, partition: PartitionId) -> u64 {
        self.file_of(partition).map_or(0, |file| file.index)
    }

    fn read(
        &self,
        space: &dyn SpaceKind,
        partition: PartitionId,
    ) -> anyhow::Result<Box<dyn Partition>> {
        let file = self
            .file_of(partition)
            .context("the backup has too few partitions")?;
        let mut input = std::io::BufReader::new(fs::File::open(self.directory.join(&file.file))?);
        let grid_id = self.manifest.grid_id.as_u128();
        Ok(read_snapshot_as(
            space, &mut input, &file.file, grid_id, partition,
        )?)
    }
}
