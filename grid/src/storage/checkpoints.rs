//! Spreads the database's checkpoints through the nodes' status, for a node that must free log.
//!
//! The checkpoint in the replicated state is not enough then. It arrives as a log entry, which a full disk rejects. And it stops
//! at the last entry with changes, so on a quiet or read-only partition it never reaches a new snapshot.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::Deserialize;

use crate::node::components::Components;

const ATTACHED_CHECKPOINTS: &str = "checkpoints";
/// The timeout for another node's status.
const STATUS_WAIT: Duration = Duration::from_secs(1);

/// For each partition, a log index up to which the database has all changes.
pub(super) type Checkpoints = BTreeMap<u32, u64>;

/// Adds the checkpoints that this node's pump has seen to the node's status.
pub(super) fn publish(components: &Components) {
    let storage = Arc::clone(&components.storage);
    let provider = move || serde_json::to_value(&*storage.checkpoints.lock()).unwrap_or_default();
    components
        .attached
        .write()
        .insert(ATTACHED_CHECKPOINTS, Box::new(provider));
}

/// The highest checkpoints that this node and the responding nodes know.
pub(super) async fn collect(components: &Components) -> Checkpoints {
    let others = components
        .nodes()
        .into_iter()
        .filter(|node| *node != components.node);
    let requests = others.map(|node| components.status_of(node, STATUS_WAIT));
    let statuses = futures_util::future::join_all(requests).await;
    let mut highest = components.storage.checkpoints.lock().clone();
    for status in statuses.iter().flatten() {
        let published = status.attached.get(ATTACHED_CHECKPOINTS);
        let published = published.and_then(|value| Checkpoints::deserialize(value).ok());
        // Older builds publish none.
        let replicated = status
            .replicas
            .iter()
            .map(|replica| (replica.partition.0, replica.pumped_index));
        for (partition, index) in replicated.chain(published.unwrap_or_default()) {
            let known = highest.entry(partition).or_default();
            *known = index.max(*known);
        }
    }
    highest
}
