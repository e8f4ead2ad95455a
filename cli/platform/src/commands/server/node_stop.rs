//! Stops a node, for a restart or for good.
//!
//! ```text
//!   drained ─► hand over files ─► disconnect clients ─► hand over the rest ─► removal is committed ─► wipe
//! ```
//!
//! The first handover may take minutes, so the gateway still answers clients and liveness probes during it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use cli_shared::failure::Failure;
use data_pump::pump::{DatabaseRoute, spool_files};
use gateway::Gateway;
use grid::{ClusterMap, GridNode, NodeId};
use processing_unit::Platform;
use tokio::sync::watch;

use super::node_pump::NodePump;
use super::process::{ControlInputs, StopReason};
use super::wipe;

/// The time limit for leadership transfers at shutdown. The remaining partitions need an election.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(8);
/// How long a drained node tries to hand over its files. It then leaves, and keeps them.
const FILES_TIMEOUT: Duration = Duration::from_secs(300);
const FILES_PAUSE: Duration = Duration::from_secs(1);
/// How long to wait for the grid to confirm the removal of a drained node.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(10);
/// The limit for a graceful shutdown; shorter than the time after which `grid up` kills the process.
const STOP_TIMEOUT: Duration = Duration::from_secs(16);
/// The same for a node that leaves; shorter than the time after which a liveness probe gives up.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(45);

/// What a node that has stopped knows about its removal.
enum Removal {
    Unconfirmed,
    /// The removal is committed, but the grid may need this disk for a salvage.
    MayHoldLastCopy,
    Complete {
        has_handed_over_packs: bool,
    },
}

/// Waits until the node is drained and marked for removal, and has handed over its files or given up.
pub(super) async fn prepare_to_leave(node: &GridNode<Platform>, pump: &NodePump) {
    node.leaving().await;
    pump.client.postpone_removal();
    let (node_id, mut maps) = (pump.client.node_id(), pump.client.cluster_map());
    let is_leaving =
        |map: &Option<Arc<ClusterMap>>| map.as_ref().is_some_and(|map| map.is_leaving(node_id));
    while maps.wait_for(is_leaving).await.is_ok() {
        tokio::select! {
            // `grid node activate` cancels the removal.
            _ = maps.wait_for(|map| !is_leaving(map)) => {}
            _ = tokio::time::timeout(FILES_TIMEOUT, hand_over_files(pump)) => return,
        }
    }
}

async fn hand_over_files(pump: &NodePump) {
    let job = pump.client.jobs().register(&spool_files::HANDOVER);
    loop {
        let spooled = spool_files::hand_over(&pump.client, &pump.directory).await;
        let has_sent_packs = match &pump.running {
            Some(running) => running.hand_over().await,
            None => true,
        };
        match spooled {
            Ok(()) if has_sent_packs => return,
            Ok(()) => job.failed(
                "some copies of archived entities are not yet on a majority of their replicas",
            ),
            Err(error) => job.failed(error),
        }
        tokio::time::sleep(FILES_PAUSE).await;
    }
}

/// Shuts the node down, wipes it if the grid has removed it, and returns the command's result. The caller holds the directory's
/// lock.
pub(super) async fn stop(
    end: StopReason,
    node: GridNode<Platform>,
    gateway: Gateway,
    pump: NodePump,
    control: &mut ControlInputs,
) -> anyhow::Result<()> {
    let (node_id, directory) = (pump.client.node_id(), pump.directory.clone());
    let leaves = matches!(end, StopReason::Leaving) || node.was_removed();
    let limit = if leaves { LEAVE_TIMEOUT } else { STOP_TIMEOUT };
    let signal = async {
        // An autoscaler stops the process as soon as it sees the removal. That must not prevent the wipe.
        if leaves {
            control.next_signal().await;
        }
        control.next_signal().await
    };
    let stopped = tokio::select! {
        removal = Box::pin(shut_down(&end, node, gateway, pump)) => Ok(removal),
        signal = signal => Err(signal),
        () = tokio::time::sleep(limit) => Err("the time limit"),
    };
    let failed = |text: &str| Failure::NodeStopped(format!("node {node_id} {text}"));
    let removal = stopped.map_err(|by| {
        failed(&format!(
            "was stopped by force, by {by}; nothing that was acknowledged is lost"
        ))
    })?;
    let report = match removal {
        Removal::Unconfirmed => None,
        Removal::MayHoldLastCopy => Some(format!(
            "Its replicas in {} are kept, because some partitions have no quorum of nodes that answer. Start the node again \
             when the grid is healthy, to wipe them. If the other nodes are lost, see `grid backup salvage`.",
            directory.display()
        )),
        Removal::Complete {
            has_handed_over_packs: true,
        } => Some(wipe::wipe_with_packs(&directory)),
        Removal::Complete { .. } => Some(wipe::wipe(&directory)),
    };
    match (end, report) {
        (StopReason::Planned(_) | StopReason::GridStopping(_), report) => {
            if let Some(report) = report {
                tracing::warn!("{}", removed(node_id, &report));
            }
            Ok(())
        }
        (_, Some(report)) => Err(removed(node_id, &report).into()),
        (StopReason::Leaving, None) => Err(failed(
            "has no confirmation of its removal, and keeps its data; start it again to finish",
        )
        .into()),
        (StopReason::Failed(reason), None) => Err(failed(&format!("stopped: {reason}")).into()),
    }
}

/// `report` says what became of the node's files.
pub(super) fn removed(node_id: NodeId, report: &str) -> Failure {
    Failure::NodeRemoved(format!(
        "node {node_id} was removed from the grid. {report}"
    ))
}

/// Hands leaderships over if other nodes keep running, disconnects clients, and shuts down.
async fn shut_down(
    end: &StopReason,
    node: GridNode<Platform>,
    gateway: Gateway,
    pump: NodePump,
) -> Removal {
    gateway.announce_stop();
    match end {
        StopReason::Planned(by) => {
            tracing::info!(by, "the node stops; its leaderships are handed over");
            let handover = node.hand_over(Instant::now() + HANDOVER_TIMEOUT).await;
            tracing::info!(
                handed_over = handover.handed_over,
                left = handover.left,
                "the handover has ended"
            );
            gateway.disconnect_clients().await;
        }
        StopReason::GridStopping(by) => tracing::info!(by, "the node stops"),
        StopReason::Leaving => {
            tracing::info!("the node has no replicas left, and disconnects its clients");
            gateway.disconnect_clients().await;
        }
        StopReason::Failed(reason) => tracing::error!(reason, "the node stops"),
    }
    node.stop_ticks();
    gateway.shutdown().await;
    let is_leaving = matches!(end, StopReason::Leaving);
    let mut has_handed_over_packs = false;
    if let (StopReason::Planned(_) | StopReason::Leaving, Some(running)) = (end, &pump.running) {
        match running.hand_over().await {
            // A node that still has replicas does not send their copies here.
            true => has_handed_over_packs = is_leaving,
            false => tracing::warn!(
                "some replicas may lack this node's copies of archived entities; back the database up"
            ),
        }
    }
    // If the pump has never started, the gateway's records are still in memory.
    if let Some(uploader) = pump.uploader {
        let (_stop, stopped) = watch::channel(true);
        uploader(DatabaseRoute::Nodes(pump.client.routing()), stopped).await;
    }
    let drained = match pump.running {
        Some(running) => Some(running.drain().await),
        None => None,
    };
    if is_leaving {
        spool_files::hand_over_at_stop(&pump.client, &pump.directory).await;
        node.clients_are_gone();
        // A timeout leaves the removal unconfirmed.
        let _ = tokio::time::timeout(REMOVAL_TIMEOUT, node.failed()).await;
    }
    let removal = if !node.was_removed() {
        Removal::Unconfirmed
    } else if pump.client.may_hold_last_copy().await {
        Removal::MayHoldLastCopy
    } else {
        Removal::Complete {
            has_handed_over_packs,
        }
    };
    node.shutdown().await;
    if let Some(drained) = drained {
        drained.mark().await;
    }
    removal
}
