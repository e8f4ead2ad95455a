//! Invariant `replicas_agree`: all replicas apply the same entry at each index, and reach the same state. No replica skips or
//! repeats an entry.

use std::collections::BTreeMap;

use grid_core::PartitionId;

use super::check::{Invariant, RunEvent};
use crate::history::History;

#[derive(Default)]
pub(super) struct ReplicasAgree {
    /// The last index that each running replica applied.
    last: BTreeMap<(u64, PartitionId), u64>,
}

impl Invariant for ReplicasAgree {
    fn name(&self) -> &'static str {
        "replicas_agree"
    }

    fn check(&mut self, history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        match run_event {
            RunEvent::Applied {
                node,
                partition,
                index,
                entry,
                hash,
            } => {
                let context = format!("node {node} partition {partition} entry {index}");
                let committed = history
                    .get(*partition)
                    .and_then(|log| log.entries.get(index));
                let committed = committed.ok_or_else(|| format!("{context} is unknown"))?;
                if committed.entry.as_deref() != *entry {
                    return Err(format!(
                        "{context} is not the one that node {} applied",
                        committed.first_node
                    ));
                }
                if committed.hash != *hash || committed.reference_hash != *hash {
                    return Err(format!(
                        "{context} gives {hash}, node {} had {}, the reference state has {}",
                        committed.first_node, committed.hash, committed.reference_hash
                    ));
                }
                if let Some(last) = self.last.insert((*node, *partition), *index)
                    && *index != last + 1
                {
                    return Err(format!("{context} follows entry {last}"));
                }
            }
            // A replica that is reloaded without a snapshot starts from the empty state, before entry 0.
            RunEvent::Opened { node, partition }
            | RunEvent::Restored {
                node,
                partition,
                index: 0,
                ..
            } => {
                self.last.remove(&(*node, *partition));
            }
            RunEvent::Restored {
                node,
                partition,
                index,
                hash,
            } => {
                self.last.insert((*node, *partition), *index);
                let committed = history
                    .get(*partition)
                    .and_then(|log| log.entries.get(index));
                if committed.is_some_and(|committed| committed.hash != *hash) {
                    return Err(format!(
                        "node {node} takes over partition {partition} at {index} with another state"
                    ));
                }
            }
            RunEvent::Crashed { node } => self.last.retain(|(other, _), _| other != node),
            RunEvent::Settled { replicas } => {
                for replica in *replicas {
                    let same =
                        |other: &&super::check::ReplicaState| other.partition == replica.partition;
                    if let Some(other) = replicas.iter().filter(same).find(|other| {
                        (other.index, other.hash, other.digest)
                            != (replica.index, replica.hash, replica.digest)
                    }) {
                        return Err(format!("at rest {replica:?} is not {other:?}"));
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }
}
