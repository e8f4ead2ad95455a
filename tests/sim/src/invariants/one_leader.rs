//! Invariant `one_leader`: each term has at most one leader, and a running replica's term never decreases.

use std::collections::BTreeMap;

use grid::ReplicaRole;
use grid_core::PartitionId;

use super::check::{Invariant, RunEvent};
use crate::history::History;

#[derive(Default)]
pub(super) struct OneLeader {
    leaders: BTreeMap<(PartitionId, u64), u64>,
    terms: BTreeMap<(u64, PartitionId), u64>,
}

impl Invariant for OneLeader {
    fn name(&self) -> &'static str {
        "one_leader"
    }

    fn check(&mut self, _history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        let (node, status) = match run_event {
            RunEvent::Status { node, status } => (node, status),
            RunEvent::Crashed { node } => {
                // A term that was not yet synced may be lost in the crash.
                self.terms.retain(|(other, _), _| other != node);
                return Ok(());
            }
            RunEvent::Opened { node, partition } => {
                // A replica that was removed and added again starts without state.
                self.terms.remove(&(*node, *partition));
                return Ok(());
            }
            _ => return Ok(()),
        };
        for replica in &status.replicas {
            let partition = replica.partition;
            let before = self.terms.insert((*node, partition), replica.term);
            if before.is_some_and(|before| before > replica.term) {
                return Err(format!(
                    "node {node} partition {partition} goes back from term {before:?} to {}",
                    replica.term
                ));
            }
            if replica.role == ReplicaRole::Leader {
                let leader = self
                    .leaders
                    .entry((partition, replica.term))
                    .or_insert(*node);
                if leader != node {
                    return Err(format!(
                        "partition {partition} term {}: nodes {leader} and {node} lead",
                        replica.term
                    ));
                }
            }
        }
        Ok(())
    }
}
