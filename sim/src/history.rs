//! The truth as the simulation knows it: each partition's log, as the first replica applied it, and
//! what the rules make of it.

use std::collections::BTreeMap;
use std::sync::Arc;

use grid_core::{
    ChangeBatch, Entry, IdempotencyKey, Outcome, PartitionId, PartitionState, Space as _,
    StateHash, Timestamp,
};
use processing_unit::ticketing::box_office::{self, TicketEnd};
use processing_unit::units::{self, UnitStatus};
use processing_unit::{Change, Reply, Unit};

/// An entry of the log with what it brought about.
#[derive(Clone, Debug)]
pub(crate) struct Committed {
    /// The partition.
    pub(crate) partition: PartitionId,
    /// The log index.
    pub(crate) index: u64,
    /// The node that applied it first.
    pub(crate) by: u64,
    /// Its bytes; `None` for one that carries nothing for the space.
    pub(crate) entry: Option<Vec<u8>>,
    /// The state's time after it.
    pub(crate) clock: Timestamp,
    /// The true time when it was first seen to be applied.
    pub(crate) seen_at: Timestamp,
    /// The state hash that the node had after it.
    pub(crate) hash: StateHash,
    /// The state hash by the rules.
    pub(crate) reference_hash: StateHash,
    /// The commands with what the rules say to them, in order.
    pub(crate) outcomes: Vec<(IdempotencyKey, Outcome<Reply>)>,
    /// The changes; `None` where there are none.
    pub(crate) batch: Option<Arc<ChangeBatch<Change>>>,
}

/// One partition's truth.
#[derive(Debug)]
pub(crate) struct Log {
    /// Its entries from the first.
    pub(crate) entries: BTreeMap<u64, Committed>,
    /// Where each key stands, in order.
    pub(crate) places: BTreeMap<u128, Vec<u64>>,
    /// The highest index that a client was given in a reply or an answer.
    pub(crate) acknowledged: u64,
    reference: PartitionState<Unit>,
}

/// All partitions' truth.
#[derive(Debug, Default)]
pub(crate) struct History {
    logs: BTreeMap<PartitionId, Log>,
}

impl History {
    /// A partition's log.
    pub(crate) fn log(&mut self, partition: PartitionId) -> &mut Log {
        self.logs.entry(partition).or_insert_with(|| Log {
            entries: BTreeMap::new(),
            places: BTreeMap::new(),
            acknowledged: 0,
            reference: PartitionState::new(partition),
        })
    }

    /// A partition's log, if anything is in it.
    #[must_use]
    pub(crate) fn get(&self, partition: PartitionId) -> Option<&Log> {
        self.logs.get(&partition)
    }

    /// All logs.
    pub(crate) fn logs(&self) -> impl Iterator<Item = (&PartitionId, &Log)> {
        self.logs.iter()
    }

    /// How many sales have lost their seats to an edit.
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

    /// Takes in that a node applied an entry; returns it when no node had applied it before.
    ///
    /// # Errors
    /// When the rules cannot apply it or entries before it are missing.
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
            by: node,
            entry,
            clock: log.reference.clock(),
            seen_at,
            hash,
            reference_hash: log.reference.hash(),
            outcomes,
            batch: batch.filter(|batch| !batch.changes.is_empty()),
        };
        for (key, _) in &committed.outcomes {
            log.places.entry(key.0).or_default().push(index);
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
    /// What the rules make of it.
    #[must_use]
    pub(crate) fn state(&self) -> &PartitionState<Unit> {
        &self.reference
    }

    /// The last index.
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
        self.places.get(&key.0)?.iter().find_map(|index| {
            let mut outcomes = self.outcomes_at(*index, key);
            Some((*index, outcomes.find(|outcome| !is_transient(outcome))?))
        })
    }

    /// Everything that the rules say to a key at an index: a retry may be in the same batch.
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
