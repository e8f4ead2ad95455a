//! How much memory the nodes on this machine use.

use crate::data_dir::DataDir;
use crate::harness::usage::Usage;
use crate::rolling::process_id;
use crate::view::NodeId;

/// The node processes whose memory is sampled.
#[derive(Debug)]
pub(super) struct Memory {
    data_dir: DataDir,
    nodes: Vec<NodeId>,
}

impl Memory {
    /// Watches the nodes of the grid in a data directory; none if the directory has no grid.
    pub(super) fn new(data_dir: &DataDir) -> Self {
        let grid = data_dir.read().ok().flatten();
        let nodes = grid.iter().flat_map(|grid| &grid.nodes);
        Self {
            nodes: nodes.map(|node| node.id).collect(),
            data_dir: data_dir.clone(),
        }
    }

    /// Updates each node's peak memory, in MiB, with its current usage.
    pub(super) fn update_peaks(&self, peaks: &mut Vec<(NodeId, u64)>) {
        for node in &self.nodes {
            let usage = process_id(&self.data_dir, *node).and_then(Usage::read);
            let Some(mib) = usage.map(|usage| usage.resident_kib >> 10) else {
                continue;
            };
            match peaks.iter_mut().find(|(known, _)| known == node) {
                Some((_, known)) => *known = mib.max(*known),
                None => peaks.push((*node, mib)),
            }
        }
    }
}
