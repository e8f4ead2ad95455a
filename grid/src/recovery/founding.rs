//! The grid that a restored node's directory was made for.
//!
//! Planted snapshots name their voters, so exactly those nodes must found the grid. Further nodes of `members` join it afterwards. A
//! restore to one node therefore recovers a deployment of any size, with its usual options.
//!
//! The record is the content of the `planted` marker, which ends with the first cluster map. A node that loses its log later
//! cannot found a second grid with it.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use grid_config::ClusterSettings;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::error::StartError;
use crate::node::identity::{PLANTED, file_error};
use crate::node_id::NodeId;
use crate::storage::files;

/// The options that the nodes of a restored grid must first start with.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Founding {
    /// The ID of the new grid.
    pub grid_id: Uuid,
    /// The nodes that the state was restored to.
    pub nodes: Vec<NodeId>,
    /// The value of [`ClusterSettings::partitions`].
    pub partitions: u32,
    /// The value of [`ClusterSettings::apps`].
    pub apps: bool,
}

impl Founding {
    /// Writes the record, after the directory's last snapshot was planted. A directory without snapshots needs none.
    pub fn plant(&self, node_dir: &Path) -> io::Result<()> {
        let path = node_dir.join(PLANTED);
        match files::read(&path)? {
            Some(_) => files::replace(&path, &serde_json::to_vec_pretty(self)?),
            None => Ok(()),
        }
    }

    /// `None` unless the directory is restored and unused. Older builds leave the marker empty.
    pub(crate) fn read(node_dir: &Path) -> Result<Option<Self>, StartError> {
        let path = node_dir.join(PLANTED);
        let json = files::read(&path).map_err(file_error("cannot read", &path))?;
        json.filter(|json| !json.is_empty())
            .map(|json| serde_json::from_slice(&json))
            .transpose()
            .map_err(|error| StartError::Damaged(format!("{}: {error}", path.display())))
    }

    /// Checks a node's options before its directory records them, and narrows `members` to the founders.
    pub(crate) fn apply(
        &self,
        grid_id: u128,
        node: NodeId,
        cluster: &ClusterSettings,
        members: &mut BTreeMap<NodeId, String>,
    ) -> Result<(), StartError> {
        let needed = if grid_id != self.grid_id.as_u128() {
            format!("--grid-id {} on all nodes", self.grid_id)
        } else if cluster.partitions != self.partitions {
            format!("--partitions {} on all nodes", self.partitions)
        } else if cluster.apps != self.apps {
            format!("cluster.apps = {} on all nodes (see --no-apps)", self.apps)
        } else if !self.nodes.contains(&node) {
            format!(
                "a --node-id among {:?}; other nodes start with an empty directory",
                self.nodes
            )
        } else if !self.nodes.iter().all(|id| members.contains_key(id)) {
            format!("the nodes {:?} in --members", self.nodes)
        } else {
            members.retain(|id, _| self.nodes.contains(id));
            return Ok(());
        };
        Err(StartError::Options(format!(
            "this restored directory needs {needed}"
        )))
    }
}

#[cfg(not(feature = "sim"))]
#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::identity::NodeDirectory;

    fn founding() -> Founding {
        Founding {
            grid_id: Uuid::from_u128(7),
            nodes: vec![1],
            partitions: ClusterSettings::default().partitions,
            apps: true,
        }
    }

    #[test]
    fn only_the_restored_nodes_found_the_grid_and_a_wrong_option_is_named() {
        let cluster = ClusterSettings::default();
        let mut members = BTreeMap::from([1, 2, 3].map(|id| (id, String::new())));
        for (wrong, option) in [
            (
                Founding {
                    grid_id: Uuid::nil(),
                    ..founding()
                },
                "--grid-id 0000",
            ),
            (
                Founding {
                    partitions: 3,
                    ..founding()
                },
                "--partitions 3",
            ),
            (
                Founding {
                    apps: false,
                    ..founding()
                },
                "--no-apps",
            ),
            (
                Founding {
                    nodes: vec![2],
                    ..founding()
                },
                "--node-id",
            ),
            (
                Founding {
                    nodes: vec![1, 4],
                    ..founding()
                },
                "--members",
            ),
        ] {
            let error = wrong.apply(7, 1, &cluster, &mut members).expect_err(option);
            assert!(error.to_string().contains(option), "{error}");
        }
        founding()
            .apply(7, 1, &cluster, &mut members)
            .expect("the right options");
        assert_eq!(members.into_keys().collect::<Vec<_>>(), [1]);
    }

    #[test]
    fn the_record_ends_with_the_first_map() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let directory = NodeDirectory::new(folder.path().to_owned());
        let has_record = || Founding::read(folder.path()).expect("readable").is_some();
        directory.mark_planted().expect("marked");
        assert!(!has_record(), "the marker of an older build");
        founding().plant(folder.path()).expect("written");
        assert!(has_record());
        let map = crate::cluster::initial_map(Vec::new(), 4, 3);
        directory.store_map(&map).expect("stored");
        assert!(!has_record());
    }
}
