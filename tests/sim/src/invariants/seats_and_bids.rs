//! Invariant `seats_and_bids`: no seat has two holders, no hold expires early, no bid is below the minimum, and the highest bid
//! wins. Checked from change events alone.

use std::collections::BTreeMap;

use grid_core::PartitionId;

use super::check::{Invariant, RunEvent};
use crate::history::History;
use crate::model::Model;

#[derive(Default)]
pub(super) struct SeatsAndBids {
    models: BTreeMap<PartitionId, Model>,
}

impl Invariant for SeatsAndBids {
    fn name(&self) -> &'static str {
        "seats_and_bids"
    }

    fn check(&mut self, _history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        let RunEvent::Committed(entry) = run_event else {
            return Ok(());
        };
        let Some(batch) = &entry.batch else {
            return Ok(());
        };
        let model = self.models.entry(entry.partition).or_default();
        model.apply(batch).map_err(|problem| {
            format!(
                "partition {} entry {}: {problem}",
                entry.partition, entry.index
            )
        })
    }
}
