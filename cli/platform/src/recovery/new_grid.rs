//! Creates a grid in an empty data directory, by seeding new nodes with another grid's state.
//!
//! `grid.json` is written last; until then the directory holds no grid. The seeded node directories are removed on failure.
//! After a crash, they must be removed by hand.

use std::fs::File;
use std::io::BufReader;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use cli_shared::api::random_uuid;
use cli_shared::context::Context;
use cli_shared::data_dir::{DataDir, GridFile, NodeEntry, UpLock};
use cli_shared::failure::Failure;
use grid::backup::{
    Planting, founding_holders, plant_partition, plant_policy, plant_snapshot, read_snapshot_as,
    remove_planted,
};
use grid::elastic::Policy;
use grid::{Founding, META, Safeguards};
use grid_core::restore::{is_staging_id, staging_id, successor_id};
use grid_core::{Partition, PartitionId, Restore, SpaceKind, Timestamp};
use uuid::Uuid;

use crate::application::Build;
use crate::supervise::free_ports;

/// A grid under construction. It holds the data directory's lock.
#[derive(Debug)]
pub(crate) struct NewGrid {
    /// A new ID, because the grid's history will diverge from the original's.
    pub(crate) grid_id: Uuid,
    pub(crate) partitions: u32,
    nodes: Vec<NodeEntry>,
    replicas: u32,
    data_dir: DataDir,
    is_finished: bool,
    _lock: UpLock,
}

impl Drop for NewGrid {
    fn drop(&mut self) {
        if self.is_finished {
            return;
        }
        for node in &self.nodes {
            clean_up(&self.data_dir.node(node.id));
        }
    }
}

impl NewGrid {
    /// Locks the data directory, which must hold no grid.
    pub(crate) fn begin(
        build: Build,
        context: &mut Context,
        partitions: u32,
        nodes: u32,
        config: Option<&Path>,
    ) -> anyhow::Result<Self> {
        let settings = build.load_settings(config)?;
        context.data_dir.create()?;
        let lock = context.data_dir.lock()?;
        if context.data_dir.read()?.is_some() {
            let path = context.data_dir.path().display();
            let text = format!("{path} holds a grid already; choose an empty one");
            return Err(Failure::DataDirectory(text).into());
        }
        let count = nodes as usize;
        let ports = free_ports(2 * count)?;
        let nodes: Vec<NodeEntry> = (0..count)
            .map(|place| NodeEntry::new(place as u64 + 1, ports[place], ports[count + place]))
            .collect();
        let used = nodes.iter().map(|node| context.data_dir.node(node.id));
        if let Some(used) = used.into_iter().find(|directory| directory.exists()) {
            let text = format!(
                "{} exists already; choose an empty directory",
                used.display()
            );
            return Err(Failure::DataDirectory(text).into());
        }
        Ok(Self {
            grid_id: random_uuid()?,
            partitions,
            nodes,
            replicas: settings.cluster.replicas,
            data_dir: context.data_dir.clone(),
            is_finished: false,
            _lock: lock,
        })
    }

    pub(crate) fn path(&self) -> PathBuf {
        self.data_dir.path().to_owned()
    }

    fn holders(&self, partition: PartitionId) -> Vec<u64> {
        let ids: Vec<u64> = self.nodes.iter().map(|node| node.id).collect();
        founding_holders(partition, &ids, self.partitions, self.replicas)
    }

    /// Makes the grid the successor of another, or its staging copy. A copy's successor is a copy too.
    pub(super) fn descend_from(&mut self, from_grid: Uuid, is_staging: bool) {
        self.grid_id = match is_staging || is_staging_id(from_grid.as_u128()) {
            true => staging_id(self.grid_id),
            false => successor_id(self.grid_id, from_grid),
        };
    }

    pub(super) fn is_staging(&self) -> bool {
        is_staging_id(self.grid_id.as_u128())
    }

    /// The record for every partition's state, which holds the grid's outward effects. It follows the restored data, which ends
    /// at `last_entry_at`, even if this machine's clock is behind.
    pub(super) fn record(
        &self,
        from_grid: Uuid,
        state_at: jiff::Timestamp,
        last_entry_at: Timestamp,
    ) -> Restore {
        let now = timestamp(grid::time::now_utc()).max(timestamp(state_at).max(last_entry_at) + 1);
        Restore::new(
            self.grid_id,
            from_grid,
            timestamp(state_at),
            now,
            self.is_staging(),
        )
    }

    /// Installs the meta group's first state. Blocking.
    pub(super) fn install_safeguards(&self, safeguards: &Safeguards) -> Result<(), Failure> {
        let holders = self.holders(META);
        let plant = |node: &u64| {
            safeguards.plant(&self.data_dir.node(*node), self.grid_id.as_u128(), &holders)
        };
        holders
            .iter()
            .try_for_each(plant)
            .map_err(|error| Failure::DataDirectory(error.to_string()))
    }

    /// Installs a state on every node that will hold its partition, and returns one of the files. Blocking.
    pub(crate) fn install_state(&self, state: &dyn Partition) -> anyhow::Result<PathBuf> {
        let partition = state.partition();
        let holders = self.holders(partition);
        let planting = Planting {
            from_grid: self.grid_id.as_u128(),
            grid_id: self.grid_id.as_u128(),
            partition,
            voters: &holders,
        };
        let mut first: Option<PathBuf> = None;
        for node in &holders {
            let node_dir = self.data_dir.node(*node);
            let planted = match &first {
                Some(source) => plant_snapshot(source, &node_dir, planting),
                None => plant_partition(state, &node_dir, planting).map(|path| first = Some(path)),
            };
            planted.map_err(|error| Failure::DataDirectory(error.to_string()))?;
        }
        first.context("no node holds the partition")
    }

    /// The folder for a partition's copies of archived entities. Its node sends them to the other replicas.
    pub(super) fn copies_folder(&self, partition: PartitionId) -> PathBuf {
        let node = self.holders(partition).first().copied().unwrap_or(1);
        self.data_dir.node(node).join(grid::PACK_COPIES)
    }

    /// Installs a backup's copies of archived entities. Blocking.
    pub(super) fn install_copies(&self, backup: &Path) -> anyhow::Result<()> {
        super::pack_copies::install(backup, &|partition| self.copies_folder(partition))
    }

    /// Removes an installed partition from all its nodes. Blocking.
    pub(crate) fn remove_partition(&self, partition: PartitionId) -> anyhow::Result<()> {
        for node in self.holders(partition) {
            remove_planted(&self.data_dir.node(node), partition)?;
        }
        Ok(())
    }

    /// Installs the part of another grid's policy that applies to these nodes. Returns that part, and the nodes that it drops from
    /// `--never-lead`. Blocking.
    pub(crate) fn install_policy(
        &self,
        old: Option<&Policy>,
    ) -> anyhow::Result<(Option<Policy>, Vec<u64>)> {
        let Some(old) = old else {
            return Ok((None, Vec::new()));
        };
        let mut policy = old.clone();
        let never = &mut policy.leaders.never;
        never.retain(|id| self.nodes.iter().any(|node| node.id == *id));
        if never.len() == self.nodes.len() {
            never.clear();
        }
        let dropped = old.leaders.never.difference(never).copied().collect();
        for node in &self.nodes {
            plant_policy(&policy, &self.data_dir.node(node.id))?;
        }
        Ok((Some(policy), dropped))
    }

    /// Writes `grid.json`, which completes the grid.
    pub(crate) fn finish(mut self, has_apps: bool) -> anyhow::Result<()> {
        let founding = Founding {
            grid_id: self.grid_id,
            nodes: self.nodes.iter().map(|node| node.id).collect(),
            partitions: self.partitions,
            apps: has_apps,
        };
        for node in &founding.nodes {
            founding.plant(&self.data_dir.node(*node))?;
        }
        let mut file = GridFile::new(self.grid_id, self.partitions, self.nodes.clone());
        file.no_apps = !has_apps;
        self.data_dir.write(&file)?;
        self.is_finished = true;
        Ok(())
    }
}

pub(super) fn timestamp(at: jiff::Timestamp) -> Timestamp {
    Timestamp::from_millis(u64::try_from(at.as_millisecond()).unwrap_or(0))
}

/// Loads a snapshot that `grid_id` wrote. Blocking.
pub(super) fn load_state(
    space: &dyn SpaceKind,
    path: &Path,
    grid_id: Uuid,
    partition: PartitionId,
) -> anyhow::Result<Box<dyn Partition>> {
    let (mut input, name) = (BufReader::new(File::open(path)?), path.to_string_lossy());
    Ok(read_snapshot_as(
        space,
        &mut input,
        &name,
        grid_id.as_u128(),
        partition,
    )?)
}

/// Removes the directory of a failed backup or restore.
pub(crate) fn clean_up(path: &Path) {
    if let Err(error) = std::fs::remove_dir_all(path)
        && error.kind() != std::io::ErrorKind::NotFound
    {
        tracing::warn!(%error, path = %path.display(), "cleanup failed; remove this path manually");
    }
}
