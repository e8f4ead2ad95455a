//! The possible data loss of a salvaged backup, for the operator and the manifest.

use std::fmt;

use cli_shared::output::{table, with_commas};
use grid::NodeId;
use grid_core::{Partition, PartitionId};
use serde::{Deserialize, Serialize};

/// Mismatched pairs of partitions that are printed; the manifest has all.
const MISMATCHES_SHOWN_MAX: usize = 16;

/// The report of a salvage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Losses {
    pub(super) partitions: Vec<Origin>,
    pub(super) mismatches: Vec<Mismatch>,
    /// Damaged files and missing keys, a sentence each.
    pub(super) notes: Vec<String>,
}

/// Where one partition's state comes from, and how recent it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Origin {
    partition: u32,
    #[serde(flatten)]
    source: Source,
    index: u64,
    /// The time of its last entry, in RFC 3339; `None` if it has none.
    last_entry_at: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "source", rename_all = "snake_case")]
pub(super) enum Source {
    Survivor {
        node_id: NodeId,
        /// Included entries that the survivor did not know to be committed.
        unconfirmed_entries: u64,
        was_catching_up: bool,
    },
    /// The earlier backup.
    Fallback,
    /// No copy is left.
    Empty,
}

/// Two partitions that disagree about the messages from one to the other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Mismatch {
    sender: u32,
    receiver: u32,
    behind: LaggingSide,
}

/// The side that lacks part of the exchange.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum LaggingSide {
    /// The receiver has applied messages that the sender has no record of, so a transfer is credited and not debited.
    Sender,
    /// The sender has dropped messages as delivered that the receiver lacks, so a transfer is debited and not credited.
    Receiver,
}

impl Origin {
    pub(super) fn of(state: &dyn Partition, source: Source) -> Self {
        let millis = i64::try_from(state.clock().as_millis())
            .ok()
            .filter(|millis| *millis > 0);
        let at = millis.and_then(|millis| jiff::Timestamp::from_millisecond(millis).ok());
        Self {
            partition: state.partition().0,
            source,
            index: state.applied_index(),
            last_entry_at: at.map(|at| at.to_string()),
        }
    }
}

/// The message counters of all partitions, which outlive their states.
#[derive(Debug)]
pub(super) struct MessageCounters {
    partitions: u32,
    /// By partition.
    counters: Vec<Counters>,
}

/// Message numbers of one partition. The lists are indexed by the other partition.
#[derive(Debug)]
struct Counters {
    sent: u64,
    acknowledged: Vec<u64>,
    received: Vec<u64>,
}

impl MessageCounters {
    pub(super) fn new(partitions: u32) -> Self {
        Self {
            partitions,
            counters: Vec::new(),
        }
    }

    /// To be called for each partition, in order.
    pub(super) fn note(&mut self, state: &dyn Partition) {
        let messages = state.post().messages();
        let others = || (0..self.partitions).map(PartitionId);
        self.counters.push(Counters {
            sent: messages.sent(),
            acknowledged: others()
                .map(|by| messages.acknowledged(by).mark.number)
                .collect(),
            received: others()
                .map(|from| messages.taken(from).mark.number)
                .collect(),
        });
    }

    /// A message that is sent and not yet received is no mismatch: it still waits, and the restored grid delivers it.
    pub(super) fn mismatches(&self) -> Vec<Mismatch> {
        let mut mismatches = Vec::new();
        for (sender, sending) in (0..).zip(&self.counters) {
            for (receiver, receiving) in (0..).zip(&self.counters) {
                let received = receiving.received[sender as usize];
                let behind = if received > sending.sent {
                    LaggingSide::Sender
                } else if sending.acknowledged[receiver as usize] > received {
                    LaggingSide::Receiver
                } else {
                    continue;
                };
                mismatches.push(Mismatch {
                    sender,
                    receiver,
                    behind,
                });
            }
        }
        mismatches
    }
}

impl Losses {
    fn numbers_from(&self, source: &Source) -> Vec<String> {
        let found = self.partitions.iter().filter(|one| one.source == *source);
        found.map(|one| one.partition.to_string()).collect()
    }

    /// The numbers of the partitions of which no copy is left.
    pub(crate) fn empty_partitions(&self) -> Vec<String> {
        self.numbers_from(&Source::Empty)
    }

    fn write_table(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut rows = table([
            "partition",
            "from",
            "index",
            "last entry at",
            "unconfirmed entries",
        ]);
        for one in &self.partitions {
            let (from, unconfirmed) = match one.source {
                Source::Survivor {
                    node_id,
                    unconfirmed_entries,
                    was_catching_up,
                } => {
                    let remark = if was_catching_up {
                        ", still catching up"
                    } else {
                        ""
                    };
                    (format!("node {node_id}{remark}"), unconfirmed_entries)
                }
                Source::Fallback => ("the earlier backup".to_owned(), 0),
                Source::Empty => ("NO COPY".to_owned(), 0),
            };
            rows.add_row([
                one.partition.to_string(),
                from,
                with_commas(one.index),
                one.last_entry_at.clone().unwrap_or_else(|| "-".to_owned()),
                with_commas(unconfirmed),
            ]);
        }
        writeln!(f, "{rows}")
    }

    fn write_mismatches(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.mismatches.is_empty() {
            return writeln!(
                f,
                "* The partitions agree on the messages between them, so no transfer is lost halfway or doubled."
            );
        }
        writeln!(
            f,
            "* Partitions were recovered to different points in time, and disagree on the messages between them, which carry money and \
             tickets. When the doctor of the restored grid reports letters_disagree, run `grid partition settle`, and check \
             recent transfers against the old database."
        )?;
        for Mismatch {
            sender,
            receiver,
            behind,
        } in self.mismatches.iter().take(MISMATCHES_SHOWN_MAX)
        {
            let effect = match behind {
                LaggingSide::Sender => {
                    "received, but the sender has no record of them: money may exist twice"
                }
                LaggingSide::Receiver => {
                    "sent and acknowledged, but the receiver lacks them: money may be missing"
                }
            };
            writeln!(f, "    from partition {sender} to {receiver}: {effect}")?;
        }
        match self.mismatches.len().saturating_sub(MISMATCHES_SHOWN_MAX) {
            0 => Ok(()),
            more => writeln!(f, "    and {more} more pairs"),
        }
    }
}

impl fmt::Display for Losses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_table(f)?;
        writeln!(f, "\nPossible losses and inconsistencies:")?;
        let empty = self.empty_partitions();
        if !empty.is_empty() {
            let empty = empty.join(", ");
            writeln!(
                f,
                "* No survivor has a usable replica of these partitions, so all their data is lost: {empty}."
            )?;
        }
        let older = self.numbers_from(&Source::Fallback);
        if !older.is_empty() {
            let older = older.join(", ");
            writeln!(
                f,
                "* These partitions lack every change since the earlier backup: {older}."
            )?;
        }
        writeln!(
            f,
            "* Writes that the lost nodes acknowledged after a partition's last entry are missing, so a sold seat may be free \
             again. If the database has later changes, `grid restore` recovers more.\n\
             * Unconfirmed entries are included. Some may be commands for which the client got no reply."
        )?;
        self.write_mismatches(f)?;
        self.notes
            .iter()
            .try_for_each(|note| writeln!(f, "* {note}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_in_flight_are_no_mismatch_but_a_side_that_is_behind_is_one() {
        let behind = |sent, acknowledged, received| {
            let counters = |sent, acknowledged, received| Counters {
                sent,
                acknowledged: vec![0, acknowledged],
                received: vec![received, 0],
            };
            let exchanges = MessageCounters {
                partitions: 2,
                counters: vec![counters(sent, acknowledged, 0), counters(0, 0, received)],
            };
            exchanges.mismatches().first().map(|one| one.behind)
        };
        assert_eq!(behind(5, 3, 4), None);
        assert_eq!(behind(5, 3, 6), Some(LaggingSide::Sender));
        assert_eq!(behind(5, 3, 2), Some(LaggingSide::Receiver));
    }
}
