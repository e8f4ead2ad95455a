//! Lets a removed node join again on its old volume, as after a StatefulSet was scaled down and up.
//!
//! An orchestrator restarts a removed node at once, and that restart must not undo the removal. So the node records the
//! `--instance-id` (a pod's UID) under which the grid last confirmed it as a member. A removed node with the same ID stays
//! out. With another ID it was deployed anew: once its directory is [wiped](super::wipe), it joins as a node with an empty disk.

use std::fs;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use cli_shared::{membership, private_file};
use grid::{NodeClient, NodeRecord, NodeState};

use super::process::lock;
use super::wipe;

/// Holds the instance ID under which the node was last a member.
const INSTANCE_FILE: &str = "instance-id";
/// Holds the addresses of the former peers, one per line, until the node is a member again.
const SEEDS_FILE: &str = "rejoin-seeds";
/// How long one request for the membership may take, and the pause before the next.
const CONFIRM_WAIT: Duration = Duration::from_secs(5);
const CONFIRM_PAUSE: Duration = Duration::from_millis(500);

/// One deployment of a node.
#[derive(Clone, Debug)]
pub(crate) struct Instance {
    pub(crate) id: String,
    pub(crate) node_dir: PathBuf,
}

/// The former peers of a node that is joining again. They keep a founding node with an empty disk from founding a second
/// grid, and `--members` may name only nodes that have left since.
pub(crate) fn seeds(node_dir: &Path) -> Vec<String> {
    let text = fs::read_to_string(node_dir.join(SEEDS_FILE)).unwrap_or_default();
    text.lines().map(str::to_owned).collect()
}

impl Instance {
    /// Records the instance ID once the leader of the cluster map lists this node as a member. The node's own copy of the
    /// map would not do: it is outdated if the node was removed while it was down.
    pub(crate) async fn record_when_confirmed(self, client: NodeClient) {
        loop {
            let status = client.membership(Instant::now() + CONFIRM_WAIT).await;
            let entry = status
                .ok()
                .and_then(|mut status| status.map.nodes.remove(&client.node_id()));
            if entry.is_some_and(|entry| entry.state != NodeState::Removed) {
                break;
            }
            tokio::time::sleep(CONFIRM_PAUSE).await;
        }
        let recorded =
            private_file::replace(&self.node_dir.join(INSTANCE_FILE), self.id.as_bytes())
                .and_then(|()| Ok(wipe::remove(&self.node_dir.join(SEEDS_FILE))?));
        if let Err(error) = recorded {
            tracing::warn!(
                "the instance ID was not recorded; if this node is removed, it will join again: {error:#}"
            );
        }
    }

    /// Whether the grid has never confirmed the node as a member under this ID.
    pub(crate) fn is_new(&self) -> bool {
        let recorded = fs::read(self.node_dir.join(INSTANCE_FILE));
        !recorded.is_ok_and(|id| id == self.id.as_bytes())
    }

    /// Discards the replicas of a removed node and replaces this process with a fresh one. Returns only on failure.
    pub(crate) async fn rejoin(&self) -> anyhow::Result<()> {
        let _lock = lock(&self.node_dir, "node").await?;
        tracing::warn!(
            "this node was removed before this instance was deployed; it discards its replicas and joins again"
        );
        discard(&self.node_dir)
            .with_context(|| format!("cannot empty {}", self.node_dir.display()))?;
        // The metrics recorder and the audit log can be installed only once in a process.
        let mut again = Command::new(cli_shared::programs::current_exe()?);
        crate::security::audit_log::finish();
        cli_shared::streams::finish();
        let error = again.args(std::env::args_os().skip(1)).exec();
        Err(error).context("cannot restart the node")
    }
}

/// Prepares a removed node's directory for a new disk. The files that a wipe keeps stay, and the new member delivers them.
pub(crate) fn discard(node_dir: &Path) -> anyhow::Result<()> {
    if let Some(record) = NodeRecord::read(node_dir)? {
        let peers = record
            .map
            .members()
            .filter(|(node, _)| *node != record.node_id);
        let seeds: Vec<&str> = peers
            .map(|(_, entry)| entry.peer_address.as_str())
            .collect();
        private_file::replace(&node_dir.join(SEEDS_FILE), seeds.join("\n").as_bytes())?;
    }
    wipe::delete_replicas(node_dir)?;
    membership::mark_member(node_dir)?;
    Ok(wipe::allow_new_disk(node_dir)?)
}
