//! Invariant `nodes_stand`: a node stops by itself only after a disk fault, and clients never see an error that indicates a
//! protocol mismatch between nodes.

use grid::GridError;

use super::check::{Invariant, RunEvent};
use crate::history::History;

pub(super) struct NodeFailures;

impl Invariant for NodeFailures {
    fn name(&self) -> &'static str {
        "nodes_stand"
    }

    fn check(&mut self, _history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        match run_event {
            RunEvent::Stopped {
                node,
                reason,
                is_expected: false,
            } => Err(format!("node {node} stopped: {reason}")),
            RunEvent::Failed(
                error @ (GridError::IdempotencyConflict
                | GridError::Malformed
                | GridError::UnknownPartition),
            ) => Err(format!("a client received the error: {error}")),
            _ => Ok(()),
        }
    }
}
