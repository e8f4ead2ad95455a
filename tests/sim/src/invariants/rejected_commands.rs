//! Invariant `refused_is_not_done`: if every attempt of a command was reported as certainly not executed, the command never
//! appears in the log, except as an attempt that was deferred and so had no effect.

use std::collections::BTreeSet;

use super::check::{Invariant, RunEvent};
use crate::history::{History, is_transient};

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
                if let Some((index, _)) = log.and_then(|log| log.first_outcome(*key)) {
                    return Err(format!(
                        "partition {partition} key {:032x} was definitely rejected and is at {index}",
                        key.0
                    ));
                }
                self.rejected.insert(key.0);
            }
            RunEvent::Committed(entry) => {
                for (key, outcome) in &entry.outcomes {
                    if self.rejected.contains(&key.0) && !is_transient(outcome) {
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
