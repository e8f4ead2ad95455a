//! Invariant `refused_is_not_done`: if every attempt of a command was reported as certainly not executed, the command never
//! appears in the log.

use std::collections::BTreeSet;

use super::check::{Invariant, RunEvent};
use crate::history::History;

#[derive(Default)]
pub(super) struct RejectedCommands {
    rejected: BTreeSet<u128>,
}

impl Invariant for RejectedCommands {
    fn name(&self) -> &'static str {
        "refused_is_not_done"
    }

    fn check(&mut self, history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        match run_event {
            RunEvent::NotExecuted { partition, key } => {
                let log = history.get(*partition);
                if let Some(indexes) = log.and_then(|log| log.indexes_by_key.get(&key.0)) {
                    return Err(format!(
                        "partition {partition} key {:032x} was definitely rejected and is at {indexes:?}",
                        key.0
                    ));
                }
                self.rejected.insert(key.0);
            }
            RunEvent::Committed(entry) => {
                for (key, _) in &entry.outcomes {
                    if self.rejected.contains(&key.0) {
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
