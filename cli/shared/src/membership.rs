//! Tracks the current members of a data directory's grid as nodes join and are removed.
//!
//! ```text
//!   node-N/join.json   the listen addresses and options of a node that joined
//!   node-N/removed     the ID of the grid that removed this node
//! ```
//!
//! Membership is recorded in the nodes' own directories, so it is correct no matter which process started or removed a node, and
//! whether or not `grid up` was running. The file `removed` only keeps `grid up` from starting a node. It does not prove a removal,
//! because the autoscaler also writes it for a node that seems not to have joined.

use std::fs::{self, File};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::data_dir::{GridFile, NodeEntry};
use crate::private_file;

/// The file that marks a node that joined after the grid was founded.
pub const JOIN_FILE: &str = "join.json";
const REMOVED_FILE: &str = "removed";

/// The listen addresses of a node that joined.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListenAddresses {
    /// The address for other nodes.
    pub raft: SocketAddr,
    /// The address for clients.
    pub gateway: SocketAddr,
}

/// The fields of `join.json` that node discovery needs.
#[derive(Deserialize)]
struct JoinedNode {
    grid_id: Uuid,
    raft_listen: SocketAddr,
    gateway_listen: SocketAddr,
}

/// The local address for connecting to a listener: a wildcard address becomes the loopback address.
#[must_use]
pub fn connect_address(listens: SocketAddr) -> SocketAddr {
    match listens.ip().is_unspecified() {
        true => SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), listens.port()),
        false => listens,
    }
}

/// Records in a node's directory that the grid has removed the node.
///
/// # Errors
/// If the marker file cannot be written.
pub fn mark_removed(node_dir: &Path, grid_id: Uuid) -> anyhow::Result<()> {
    private_file::replace(&node_dir.join(REMOVED_FILE), grid_id.to_string().as_bytes())
}

/// Undoes [`mark_removed`].
///
/// # Errors
/// If the marker file exists and cannot be deleted.
pub fn mark_member(node_dir: &Path) -> std::io::Result<()> {
    match fs::remove_file(node_dir.join(REMOVED_FILE)) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

/// Whether the node's directory records its removal from this grid.
#[must_use]
pub fn was_removed(node_dir: &Path, grid_id: Uuid) -> bool {
    let marker = fs::read_to_string(node_dir.join(REMOVED_FILE));
    marker.is_ok_and(|text| text.trim() == grid_id.to_string())
}

/// Whether any process holds the lock of the node's directory.
#[must_use]
pub fn is_running(node_dir: &Path) -> bool {
    let lock = File::open(node_dir.join("node.lock"));
    lock.is_ok_and(|lock| lock.try_lock().is_err())
}

/// Updates the node list of `grid.json` from the nodes' directories.
pub(crate) fn update_nodes(directory: &Path, grid: &mut GridFile) {
    let grid_id = grid.grid_id;
    let node_dir = |id: u64| directory.join(format!("node-{id}"));
    grid.nodes
        .retain(|node| !was_removed(&node_dir(node.id), grid_id));
    let names = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut ids: Vec<u64> = names
        .filter_map(|entry| {
            entry
                .file_name()
                .to_str()?
                .strip_prefix("node-")?
                .parse()
                .ok()
        })
        .collect();
    ids.sort_unstable();
    for id in ids {
        let found = joined(&node_dir(id)).filter(|joined| joined.grid_id == grid_id);
        let Some(joined) = found.filter(|_| !was_removed(&node_dir(id), grid_id)) else {
            continue;
        };
        let entry = NodeEntry {
            id,
            raft_port: joined.raft_listen.port(),
            gateway_port: joined.gateway_listen.port(),
            joined: Some(ListenAddresses {
                raft: joined.raft_listen,
                gateway: joined.gateway_listen,
            }),
        };
        match grid.nodes.iter_mut().find(|node| node.id == id) {
            Some(known) => *known = entry,
            None => grid.nodes.push(entry),
        }
    }
}

fn joined(node_dir: &Path) -> Option<JoinedNode> {
    let text = fs::read(node_dir.join(JOIN_FILE)).ok()?;
    serde_json::from_slice(&text).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data_dir::DataDir;

    #[test]
    fn the_node_list_drops_removed_nodes_and_adds_joined_ones() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let data_dir = DataDir::new(folder.path().to_owned());
        let grid_id = Uuid::from_u128(7);
        let nodes = [1, 2, 3].map(|id| NodeEntry::new(id, 7_800, 7_700));
        data_dir
            .write(&GridFile::new(grid_id, 4, nodes.to_vec()))
            .expect("written");
        let join = |id: u64, grid_id: Uuid, gateway: &str| {
            let text = format!(
                r#"{{"grid_id":"{grid_id}","raft_listen":"127.0.0.1:1","gateway_listen":"{gateway}"}}"#
            );
            fs::create_dir_all(data_dir.node(id)).expect("made");
            fs::write(data_dir.node(id).join(JOIN_FILE), text).expect("written");
        };
        join(4, grid_id, "0.0.0.0:7704");
        join(5, grid_id, "10.0.0.5:7705");
        join(6, Uuid::from_u128(8), "127.0.0.1:7706");
        fs::create_dir_all(data_dir.node(2)).expect("made");
        mark_removed(&data_dir.node(2), grid_id).expect("noted");
        let found = || data_dir.read().expect("readable").expect("there");
        let ids = |grid: &GridFile| grid.nodes.iter().map(|node| node.id).collect::<Vec<_>>();
        assert_eq!(ids(&found()), [1, 3, 4, 5]);
        let urls = found().gateway_urls();
        assert_eq!(urls[2..], ["http://127.0.0.1:7704", "http://10.0.0.5:7705"]);
        // A node that is removed after it was saved in `grid.json`.
        data_dir.write(&found()).expect("written");
        mark_removed(&data_dir.node(4), grid_id).expect("noted");
        assert_eq!(ids(&found()), [1, 3, 5]);
        assert_eq!(found().founded, Some(3));
    }
}
