//! Invariant `accepted_is_kept`: each reply matches the result of applying the log at the position that the reply names. At the
//! end, the log that all replicas agree on includes every position that was ever acknowledged.

use grid_core::Outcome;

use super::check::{Invariant, RunEvent};
use crate::history::History;

pub(super) struct Durability;

impl Invariant for Durability {
    fn name(&self) -> &'static str {
        "accepted_is_kept"
    }

    fn check(&mut self, history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        match run_event {
            RunEvent::Executed {
                partition,
                key,
                executed,
                ..
            } => {
                let index = executed.position.index;
                let context = format!("partition {partition} key {:032x} at {index}", key.0);
                let log = history.get(*partition);
                let mut outcomes = log
                    .into_iter()
                    .flat_map(|log| log.outcomes_at(index, *key))
                    .peekable();
                let first = outcomes.peek().copied();
                let first = first
                    .ok_or_else(|| format!("{context} was acknowledged and is not in the log"))?;
                let client_outcome = Outcome::Reply {
                    reply: executed.reply.clone(),
                    replayed: executed.replayed,
                };
                if !outcomes.any(|outcome| *outcome == client_outcome) {
                    return Err(format!(
                        "{context}: the client received {client_outcome:?}, the log says {first:?}"
                    ));
                }
            }
            RunEvent::Settled { replicas } => {
                for replica in *replicas {
                    let log = history.get(replica.partition);
                    let acknowledged = log.map_or(0, |log| log.acknowledged);
                    if replica.index < acknowledged {
                        return Err(format!(
                            "{replica:?} lacks entries that were acknowledged up to {acknowledged}"
                        ));
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }
}
