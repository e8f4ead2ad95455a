//! Invariant `once`: a retry with the same idempotency key gets the first reply and changes nothing. Attempts that were deferred,
//! or that a deployed unit could not take yet, do not count.

use std::collections::BTreeSet;

use grid_core::Outcome;

use super::check::{Invariant, RunEvent};
use crate::history::{History, is_transient};

pub(super) struct ExactlyOnce;

impl Invariant for ExactlyOnce {
    fn name(&self) -> &'static str {
        "once"
    }

    fn check(&mut self, history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        let RunEvent::Committed(entry) = run_event else {
            return Ok(());
        };
        let mut executed = BTreeSet::new();
        for (key, outcome) in &entry.outcomes {
            let context = format!(
                "partition {} key {:032x} at {}",
                entry.partition, key.0, entry.index
            );
            let first = history
                .get(entry.partition)
                .and_then(|log| log.first_outcome(*key));
            let is_new = first.is_none_or(|(index, _)| index == entry.index);
            let is_deferred = matches!(outcome, Outcome::Deferred);
            if is_deferred || (is_transient(outcome) && is_new && !executed.contains(key)) {
                continue;
            }
            let (first_index, first) = first.ok_or_else(|| format!("{context} is unknown"))?;
            let (
                Outcome::Reply { reply, replayed },
                Outcome::Reply {
                    reply: first_reply, ..
                },
            ) = (outcome, first)
            else {
                return Err(format!("{context}: {outcome:?}"));
            };
            // A key that comes twice in one entry is a retry in the same batch.
            let is_first = first_index == entry.index && executed.insert(*key);
            if *replayed == is_first {
                return Err(format!(
                    "{context} is executed again, first at {first_index}"
                ));
            }
            if reply != first_reply {
                return Err(format!("{context} says {reply:?}, before {first_reply:?}"));
            }
        }
        Ok(())
    }
}
