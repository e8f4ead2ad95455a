//! Invariant `refused_is_not_done`: if every attempt of a command was reported as certainly not executed, the command never
//! appears in the log.

use std::collections::BTreeSet;

use super::check::{Invariant, RunEvent};
use crate::history::History;

#[derive(Default)]
pub(super) struct RejectedCommands {
    refused: BTreeSet<u128>,
}

impl Invariant for RejectedCommands {
    fn name(&self) -> &'static str {
        "refused_is_not_done"
    }

    fn check(&mut self, history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        match run_event {
            RunEvent::CertainlyRefused { partition, key } => {
                let log = history.get(*partition);
                if let Some(places) = log.and_then(|log| log.places.get(&key.0)) {
                    return Err(format!(
                        "partition {partition} key {:032x} was definitely rejected and is at {places:?}",
                        key.0
                    ));
                }
                self.refused.insert(key.0);
            }
            RunEvent::Committed(entry) => {
                for (key, _) in &entry.outcomes {
                    if self.refused.contains(&key.0) {
                        return Err(format!(
                            "partition {} key {:032x} was definitely rejected and comes at {}",
                            entry.partition, key.0, entry.index
                        ));
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }
}
