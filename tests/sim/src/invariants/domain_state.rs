//! Invariant `space_rules`: the domains' own invariants hold on the live state of every replica.

use super::check::{Invariant, RunEvent};
use crate::history::History;

pub(super) struct DomainState;

impl Invariant for DomainState {
    fn name(&self) -> &'static str {
        "space_rules"
    }

    fn check(&mut self, _history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        match run_event {
            RunEvent::Inspected {
                node,
                partition,
                verdict: Err(verdict),
            } => Err(format!("node {node} partition {partition}: {verdict}")),
            _ => Ok(()),
        }
    }
}
