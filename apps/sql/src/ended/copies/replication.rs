//! Sends copies to the nodes that hold their partition, also to those that get it later.

use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, Instant};

use app_rules::LEVEL_FAULT_ISOLATION;
use app_rules::archive::pump_api::{CopyId, CopyRequest, PumpResponse};
use futures_util::StreamExt as _;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use grid::NodeId;
use grid::jobs::Job;
use grid_core::PartitionId;

use super::super::tables::PackRow;
use super::{BACKED_UP_AFTER, age, request};
use crate::ended::pack_copies::{POLL_INTERVAL, RECHECK_INTERVAL};
use crate::ended::pack_copy_store::{self, Store};
use crate::ended::shared::Shared;

/// Half the limit of an inquiry.
const PIECE_BYTES: u64 = 256 << 10;
/// The timeout of one piece. The last one includes verifying and syncing the file.
const PIECE_WAIT: Duration = Duration::from_secs(30);
/// Fits into the time limit of a node's shutdown.
const HAND_OVER_WAIT: Duration = Duration::from_secs(4);
const HAND_OVER_PAUSE: Duration = Duration::from_millis(100);

/// Stores a copy of one partition's packs on this node and on a majority of the replicas. The others get it in the background.
///
/// # Errors
/// The reason, for the operator.
pub(in crate::ended) async fn create(
    shared: &Shared,
    partition: PartitionId,
    rows: &[PackRow],
) -> Result<(), String> {
    let failed = |node, error| format!("node {node} cannot store a copy: {error}");
    let local = |error| failed(shared.client.node_id(), error);
    let packs: Vec<_> = rows.iter().map(|row| (row.pack, &row.whole[..])).collect();
    let (copy, bytes) =
        pack_copy_store::encode(partition, grid::time::now_ms(), &packs).map_err(local)?;
    append(shared, copy, 0, bytes).await.map_err(local)?;
    let holders = shared.client.holders(partition);
    let mut missing = holders.len() / 2 + 1;
    let send_to = |node| async move { (node, send(shared, copy, node).await) };
    let mut sending: FuturesUnordered<_> = holders.into_iter().map(send_to).collect();
    let mut reason = "its partition has no replicas: see `grid status`".to_owned();
    while missing > 0
        && let Some((node, sent)) = sending.next().await
    {
        match sent {
            Ok(()) => missing -= 1,
            Err(error) => reason = failed(node, error),
        }
    }
    // Nodes of an older build store no copies, and archiving must work during an upgrade.
    if missing == 0 || shared.client.feature_level() < LEVEL_FAULT_ISOLATION {
        return Ok(());
    }
    shared
        .copies
        .with_store(move |store| store.remove(copy))
        .await
        .map_err(local)?;
    Err(reason)
}

/// See [`Store::append`]. Copies stay well clear of the disk's reserve, at which the node would reject writes.
pub(super) async fn append(
    shared: &Shared,
    copy: CopyId,
    offset: u64,
    piece: Vec<u8>,
) -> io::Result<u64> {
    let disk = (offset == 0 && !piece.is_empty()).then(|| shared.client.status().wal);
    let free_bytes = disk.and_then(|disk| {
        Some(
            disk.disk_free_bytes?
                .saturating_sub(disk.disk_reserve_bytes.saturating_mul(2)),
        )
    });
    let append =
        move |store: &mut Store| store.append(copy, offset, &piece, free_bytes.unwrap_or(u64::MAX));
    let next = shared.copies.with_store(append).await?;
    shared.copies.written.send_replace(());
    Ok(next)
}

/// A node that returns with an empty disk has a new incarnation.
fn confirmation_of(shared: &Shared, copy: CopyId, node: NodeId) -> (CopyId, NodeId, u64) {
    let map = shared.client.cluster_map().borrow().clone();
    let incarnation = map.and_then(|map| Some(map.nodes.get(&node)?.incarnation));
    (copy, node, incarnation.unwrap_or_default())
}

/// Returns once the node has synced the copy.
async fn send(shared: &Shared, copy: CopyId, node: NodeId) -> io::Result<()> {
    let copies = &shared.copies;
    let confirmation = confirmation_of(shared, copy, node);
    if node == shared.client.node_id() || copies.confirmed.lock().await.contains(&confirmation) {
        return Ok(());
    }
    let mut offset = send_piece(shared, copy, node, 0, Vec::new()).await?;
    while offset < copy.length {
        let end = copy.length.min(offset + PIECE_BYTES);
        let piece = copies
            .with_store(move |store| store.read(copy, offset..end))
            .await;
        let may_reveal_damage = piece.is_err() || end == copy.length;
        let next = async { send_piece(shared, copy, node, offset, piece?).await }.await;
        if next.is_err() && may_reveal_damage {
            copies
                .with_store(move |store| store.remove_if_damaged(copy))
                .await?;
        }
        offset = next?;
        if offset < end {
            return Err(io::Error::other("the transfer was interrupted: try again"));
        }
    }
    copies.confirmed.lock().await.insert(confirmation);
    Ok(())
}

/// Returns the offset that the node needs next.
async fn send_piece(
    shared: &Shared,
    copy: CopyId,
    node: NodeId,
    offset: u64,
    piece: Vec<u8>,
) -> io::Result<u64> {
    let append = CopyRequest::Append {
        copy,
        offset,
        piece: piece.into(),
    };
    match request(shared, node, append, Instant::now() + PIECE_WAIT).await {
        Some(PumpResponse::Appended(next)) => next.map_err(io::Error::other),
        _ => Err(io::Error::other(
            "its pump does not respond: see `grid status`",
        )),
    }
}

/// Sends the copies to all their replicas. Returns the first error of each node that still lacks one.
async fn send_all(shared: &Shared, copies: &[CopyId]) -> BTreeMap<NodeId, String> {
    let mut by_node: BTreeMap<NodeId, Vec<CopyId>> = BTreeMap::new();
    for copy in copies {
        for node in shared.client.holders(copy.partition) {
            by_node.entry(node).or_default().push(*copy);
        }
    }
    let sending = by_node.into_iter().map(|(node, copies)| async move {
        for copy in copies {
            if let Err(error) = send(shared, copy, node).await {
                return Some((node, error.to_string()));
            }
        }
        None
    });
    join_all(sending).await.into_iter().flatten().collect()
}

fn is_holder(shared: &Shared, copy: CopyId) -> bool {
    shared
        .client
        .holders(copy.partition)
        .contains(&shared.client.node_id())
}

pub(super) async fn run(shared: &Shared, job: &Job) {
    let mut cleared_at = Instant::now();
    let mut map = shared.client.cluster_map();
    loop {
        let mut copies = shared.copies.wait_for_any(job).await;
        // Otherwise the replicas would send each other the expired copies that they have just deleted.
        copies.retain(|copy| age(*copy) < BACKED_UP_AFTER || !is_holder(shared, *copy));
        if cleared_at.elapsed() > RECHECK_INTERVAL {
            cleared_at = Instant::now();
            shared.copies.confirmed.lock().await.clear();
        }
        job.working();
        let errors = send_all(shared, &copies).await;
        // A lost node has its own finding, and nodes of an older build store no copies.
        let reachable = shared.client.reachable_nodes();
        let is_upgraded = shared.client.feature_level() >= LEVEL_FAULT_ISOLATION;
        match errors
            .iter()
            .find(|(node, _)| is_upgraded && reachable.contains(node))
        {
            Some((node, error)) => job.failed(format!("node {node} lacks a copy: {error}")),
            None if errors.is_empty() => job.succeeded(),
            None => job.idle(),
        }
        let _ = tokio::time::timeout(POLL_INTERVAL, map.changed()).await;
    }
}

/// Sends the copies of partitions that this node no longer holds. Returns whether each is on a majority of its replicas.
pub(crate) async fn hand_over(shared: &Shared) -> bool {
    let listing = tokio::time::timeout(HAND_OVER_WAIT, shared.copies.with_store(Store::list));
    let Ok(Ok(mut copies)) = listing.await else {
        return false;
    };
    copies.retain(|copy| !is_holder(shared, *copy));
    let sending = async {
        while !send_all(shared, &copies).await.is_empty() {
            tokio::time::sleep(HAND_OVER_PAUSE).await;
        }
    };
    if tokio::time::timeout(HAND_OVER_WAIT, sending).await.is_ok() {
        return true;
    }
    // A replica that is down gets its copy from the others.
    let confirmed = shared.copies.confirmed.lock().await;
    copies.iter().all(|copy| {
        let holders = shared.client.holders(copy.partition);
        let has_copy = |node: &&NodeId| confirmed.contains(&confirmation_of(shared, *copy, **node));
        holders.iter().filter(has_copy).count() > holders.len() / 2
    })
}
