//! Invariant `money`: money is conserved. After every entry of any partition, the amount that has left one wallet and not reached
//! another equals the amount in undelivered messages. At the end of the run that amount is zero.

use app_rules::domains::Notice;
use app_rules::payments::wallet::{self, Account, Books};
use grid_core::{PartitionId, SlotLayout};

use super::check::{Invariant, RunEvent};
use crate::history::History;

pub(super) struct Money {
    pub(super) layout: SlotLayout,
}

impl Money {
    /// The total in cross-partition messages that have not been delivered yet.
    fn in_transit(&self, history: &History) -> Result<i128, String> {
        let mut sum = 0;
        for (from, log) in history.logs() {
            let sent = log
                .state()
                .post()
                .messages()
                .after(0, usize::MAX)
                .filter(|sent| {
                    let to = self.layout.partition_of(sent.letter.to);
                    let taken = history.get(to).map_or(0, |log| {
                        let taken = log.state().post().messages().taken(*from);
                        taken.mark.number
                    });
                    sent.number > taken
                });
            let suspended = log.state().space().domains().suspensions.messages();
            for message in sent.map(|sent| &sent.letter).chain(suspended) {
                let notice: Notice = rmp_serde::from_slice(&message.body)
                    .map_err(|error| format!("a message in partition {from}: {error}"))?;
                if let Notice::Wallet(
                    wallet::Notice::Credit { money, .. } | wallet::Notice::Returned { money, .. },
                ) = notice
                {
                    sum += i128::from(money.minor);
                }
            }
        }
        Ok(sum)
    }

    fn compare(&self, history: &History) -> Result<i128, String> {
        let mut books = Books::default();
        for (_, log) in history.logs() {
            books.merge(&log.state().space().domains().wallets.books());
        }
        books.check()?;
        let clearing = books.0.iter();
        let clearing = clearing.filter(|((_, account), _)| *account == Account::Clearing);
        let debited: i128 = clearing.map(|(_, sum)| sum).sum();
        let in_transit = self.in_transit(history)?;
        match debited == in_transit {
            true => Ok(in_transit),
            false => Err(format!(
                "{debited} have left wallets, and {in_transit} are in transit"
            )),
        }
    }
}

/// A sender and a receiver that disagree about the messages between them.
fn disagreement(history: &History) -> Option<(PartitionId, PartitionId)> {
    history.logs().find_map(|(from, log)| {
        let (to, _) = log.state().post().messages().disagreements().next()?;
        Some((*from, to))
    })
}

impl Invariant for Money {
    fn name(&self) -> &'static str {
        "money"
    }

    fn check(&mut self, history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        match run_event {
            RunEvent::Committed(entry) if entry.entry.is_some() => {
                if let Some((from, to)) = disagreement(history) {
                    return Err(format!(
                        "partition {to} has taken other messages than {from} sent"
                    ));
                }
                self.compare(history).map(drop)
            }
            RunEvent::Settled { .. } => match self.compare(history)? {
                0 => Ok(()),
                sum => Err(format!("{sum} never arrived")),
            },
            _ => Ok(()),
        }
    }
}
