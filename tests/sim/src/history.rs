//! The simulation's oracle: each partition's log as the first replica applied it, and the reference state that results from
//! applying it.

use std::collections::BTreeMap;
use std::sync::Arc;

use app_rules::ticketing::box_office::{self, TicketEnd};
use app_rules::units::{self, UnitStatus};
use app_rules::{Change, Reply, Unit};
use grid_core::directives::{Directives, Step};
use grid_core::{
    ChangeBatch, Entry, IdempotencyKey, Outcome, PartitionId, PartitionState, Space as _,
    StateHash, Timestamp,
};

/// A log entry with the results of applying it.
#[derive(Clone, Debug)]
pub(crate) struct Committed {
    pub(crate) partition: PartitionId,
    pub(crate) index: u64,
    /// The node that applied it first.
    pub(crate) first_node: u64,
    /// The encoded entry; `None` for a blank entry, which has no payload for the state machine.
    pub(crate) entry: Option<Vec<u8>>,
    /// The state's time after it.
    pub(crate) clock: Timestamp,
    /// The true time when it was first seen to be applied.
    pub(crate) seen_at: Timestamp,
    /// The node's state hash after this entry.
    pub(crate) hash: StateHash,
    /// The reference state's hash after this entry.
    pub(crate) reference_hash: StateHash,
    /// Each command's idempotency key and outcome in the reference state, in order.
    pub(crate) outcomes: Vec<(IdempotencyKey, Outcome<Reply>)>,
    /// The changes; `None` where there are none.
    pub(crate) batch: Option<Arc<ChangeBatch<Change>>>,
}

/// One partition's reference log and state.
#[derive(Debug)]
pub(crate) struct Log {
    /// All entries, by log index.
    pub(crate) entries: BTreeMap<u64, Committed>,
    /// The log indexes at which each idempotency key appears, in order.
    pub(crate) indexes_by_key: BTreeMap<u128, Vec<u64>>,
    /// The highest index returned to any client, for a command or a query.
    pub(crate) acknowledged: u64,
    reference: PartitionState<Unit>,
}

/// The reference logs of all partitions.
#[derive(Debug, Default)]
pub(crate) struct History {
    logs: BTreeMap<PartitionId, Log>,
}

impl History {
    pub(crate) fn log(&mut self, partition: PartitionId) -> &mut Log {
        self.logs.entry(partition).or_insert_with(|| Log {
            entries: BTreeMap::new(),
            indexes_by_key: BTreeMap::new(),
            acknowledged: 0,
            reference: PartitionState::new(partition),
        })
    }

    /// A partition's log; `None` if nothing was recorded for it yet.
    #[must_use]
    pub(crate) fn get(&self, partition: PartitionId) -> Option<&Log> {
        self.logs.get(&partition)
    }

    pub(crate) fn logs(&self) -> impl Iterator<Item = (&PartitionId, &Log)> {
        self.logs.iter()
    }

    /// The number of purchases that lost their seats to a hall edit.
    pub(crate) fn displaced(&self) -> u64 {
        let entries = self.logs.values().flat_map(|log| log.entries.values());
        let batches = entries.filter_map(|entry| entry.batch.as_ref());
        let is_displaced = |change: &&Change| {
            matches!(
                change,
                Change::BoxOffice(box_office::Change::TicketsEnded {
                    end: TicketEnd::Moved | TicketEnd::TakenOut,
                    ..
                })
            )
        };
        let changes = batches.flat_map(|batch| &batch.changes);
        changes.filter(is_displaced).count() as u64
    }

    /// The number of skipped steps of a kind.
    pub(crate) fn skips(&self, is_counted: fn(&Step) -> bool) -> u64 {
        let entries = self.logs.values().flat_map(|log| log.entries.values());
        let split = entries.filter_map(|entry| Directives::split(entry.entry.as_ref()?).ok());
        split
            .flat_map(|(directives, _)| directives.skips)
            .filter(is_counted)
            .count() as u64
    }

    /// Records that a node applied an entry. Returns the entry if no node had applied it before.
    ///
    /// # Errors
    /// If the reference state cannot apply the entry, or earlier entries are missing.
    pub(crate) fn applied(
        &mut self,
        seen_at: Timestamp,
        (node, partition, index): (u64, PartitionId, u64),
        entry: Option<Vec<u8>>,
        hash: StateHash,
    ) -> Result<Option<Committed>, String> {
        let log = self.log(partition);
        if log.entries.contains_key(&index) {
            return Ok(None);
        }
        let describe = |error: String| format!("partition {partition} entry {index}: {error}");
        let (outcomes, batch) = match &entry {
            None => {
                let applied = log.reference.apply_blank(index);
                applied.map_err(|error| describe(error.to_string()))?;
                (Vec::new(), None)
            }
            Some(bytes) => {
                let applied = log.reference.apply(index, bytes);
                let applied = applied.map_err(|error| describe(error.to_string()))?;
                let decoded = Entry::decode(bytes).map_err(|error| describe(error.to_string()))?;
                let keys = decoded.commands.iter().map(|command| command.key);
                let outcomes = keys.zip(applied.outcomes).collect();
                (outcomes, Some(applied.batch))
            }
        };
        let committed = Committed {
            partition,
            index,
            first_node: node,
            entry,
            clock: log.reference.clock(),
            seen_at,
            hash,
            reference_hash: log.reference.hash(),
            outcomes,
            batch: batch.filter(|batch| !batch.changes.is_empty()),
        };
        for (key, _) in &committed.outcomes {
            log.indexes_by_key.entry(key.0).or_default().push(index);
        }
        log.entries.insert(index, committed.clone());
        Ok(Some(committed))
    }
}

/// Whether the command changed nothing and left no idempotency record, so that a retry is applied.
pub(crate) fn is_transient(outcome: &Outcome<Reply>) -> bool {
    match outcome {
        Outcome::Reply { reply, .. } => Unit::is_transient(reply),
        outcome => matches!(outcome, Outcome::Deferred),
    }
}

impl Log {
    /// The reference state after the last entry.
    #[must_use]
    pub(crate) fn state(&self) -> &PartitionState<Unit> {
        &self.reference
    }

    #[must_use]
    pub(crate) fn last_index(&self) -> u64 {
        self.entries.keys().next_back().copied().unwrap_or(0)
    }

    /// Answers a query about deployed units from the reference state.
    #[must_use]
    pub(crate) fn query_units(&self, query: &units::Query) -> units::Answer {
        self.reference.space().domains().units.query(query)
    }

    /// The status of each deployed unit in the reference state.
    #[must_use]
    pub(crate) fn unit_statuses(&self) -> Vec<UnitStatus> {
        let home = uuid::Uuid::nil();
        match self.query_units(&units::Query::Status { home }) {
            units::Answer::Status(statuses) => statuses,
            _ => Vec::new(),
        }
    }

    /// The first outcome of a key that is not [transient](is_transient), with its index.
    #[must_use]
    pub(crate) fn first_outcome(&self, key: IdempotencyKey) -> Option<(u64, &Outcome<Reply>)> {
        self.indexes_by_key.get(&key.0)?.iter().find_map(|index| {
            let mut outcomes = self.outcomes_at(*index, key);
            Some((*index, outcomes.find(|outcome| !is_transient(outcome))?))
        })
    }

    /// All outcomes of a key at an index. There may be several, since a retry can be in the same batch.
    pub(crate) fn outcomes_at(
        &self,
        index: u64,
        key: IdempotencyKey,
    ) -> impl Iterator<Item = &Outcome<Reply>> {
        let outcomes = self.entries.get(&index).map(|entry| &entry.outcomes);
        outcomes
            .into_iter()
            .flatten()
            .filter(move |(found, _)| *found == key)
            .map(|(_, outcome)| outcome)
    }
}
