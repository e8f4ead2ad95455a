//! Invariant `parking`, about the deployed unit. After every entry:
//!
//! * A garage's counts equal its rows, in both state versions, and do not exceed its spaces.
//! * A reservation is in a garage until its driver releases it or its hold expires, and no hold expires early.
//! * A reservation is in two garages only while it is being transferred. At the end of the run no transfer is open.
//! * No handler fails.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use app_rules::domains::DomainChange;
use app_rules::units::{self, Row};
use app_rules::{Change, Command, Named};
use grid_core::{Entry, Outcome, PartitionId, codec};
use serde_json::Value;

use super::check::{Invariant, RunEvent};
use crate::clients::operator::as_call;
use crate::clients::parking::{HOLD_SECONDS, reservation_id};
use crate::history::{Committed, History};

/// The work that the deployed unit has done in a run. A test checks that no figure is 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct UnitCounts {
    /// Completed deployments and rollbacks.
    pub deployments: u64,
    /// Garages whose state version has changed.
    pub migrations: u64,
    /// Holds that have expired.
    pub expiries: u64,
    /// Reservations that have reached a garage in another partition.
    pub transfers: u64,
    /// Commands that have changed several members of a group.
    pub group_commands: u64,
    /// Such commands that were rejected half way.
    pub aborted_commands: u64,
    /// Rows whose state version has changed.
    pub converted_rows: u64,
    /// Log entries that have left an entity with rows of both versions.
    pub mixed_entries: u64,
    /// Answers to requests between entities.
    pub answers: u64,
    /// Answers of the outside service that came after `unknown`.
    pub late_answers: u64,
}

struct Garage {
    partition: PartitionId,
    state_version: u32,
    state: Value,
    /// By reservation ID.
    rows: BTreeMap<String, Value>,
}

impl Garage {
    fn check_counts(&self) -> Result<(), String> {
        let rows = self.rows.len() as u64;
        let held = self.rows.values().filter(|row| row["status"] == "held");
        let held = held.count() as u64;
        let state = &self.state;
        let agrees = match self.state_version {
            1 => state["taken"] == rows,
            _ => state["held"] == held && state["confirmed"] == rows - held,
        };
        match agrees && state["spaces"].as_u64() >= Some(rows) {
            true => Ok(()),
            false => Err(format!("{state} has {rows} rows, {held} of them held")),
        }
    }
}

/// The garages as their change events describe them.
#[derive(Default)]
pub(super) struct Parking {
    garages: BTreeMap<String, Garage>,
    /// The reservations that were granted, and were neither released nor have expired.
    live: BTreeSet<String>,
    counts: Rc<Cell<UnitCounts>>,
}

impl Parking {
    pub(super) fn new(counts: Rc<Cell<UnitCounts>>) -> Self {
        Self {
            counts,
            ..Self::default()
        }
    }

    fn count(&self, counter: fn(&mut UnitCounts) -> &mut u64) {
        let mut counts = self.counts.get();
        *counter(&mut counts) += 1;
        self.counts.set(counts);
    }

    fn note_calls(&mut self, committed: &Committed) -> Result<(), String> {
        for (call, outcome) in executed_calls(committed)? {
            let units::Outcome::Done(output) = outcome else {
                continue;
            };
            match call.name.as_str() {
                "hold" => self.live.extend(reservation_id(output.as_str())),
                "release" => {
                    let id = reservation_id(&call.input).unwrap_or_default();
                    self.live.remove(&id);
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn store(&mut self, committed: &Committed, row: &Row) -> Result<(), String> {
        let value: Value =
            serde_json::from_str(row.value.as_str()).map_err(|error| error.to_string())?;
        let garage = self.garages.entry(row.of.id.clone()).or_insert(Garage {
            partition: committed.partition,
            state_version: row.state_version,
            state: Value::Null,
            rows: BTreeMap::new(),
        });
        let Some(id) = row.key.strip_prefix("reservations/") else {
            garage.state = value;
            if std::mem::replace(&mut garage.state_version, row.state_version) != row.state_version
            {
                self.count(|counts| &mut counts.migrations);
            }
            return Ok(());
        };
        if !row.is_deleted {
            let is_new = garage.rows.insert(id.to_owned(), value).is_none();
            let is_elsewhere = |(garage, _): (&Garage, _)| garage.partition != committed.partition;
            if is_new && self.garages_with(id).any(is_elsewhere) {
                self.count(|counts| &mut counts.transfers);
            }
        } else if let Some(old) = garage.rows.remove(id)
            && old["status"] == "held"
            && self.live.remove(id)
        {
            let due_ms = old["created_at"].as_u64().unwrap_or(0) + HOLD_SECONDS * 1_000;
            if committed.clock.as_millis() < due_ms {
                return Err(format!("the hold {id} expired before {due_ms}"));
            }
            self.count(|counts| &mut counts.expiries);
        }
        Ok(())
    }

    /// The garages that have a reservation, each with the row.
    fn garages_with(&self, id: &str) -> impl Iterator<Item = (&Garage, &Value)> {
        let garages = self.garages.values();
        garages.filter_map(move |garage| Some((garage, garage.rows.get(id)?)))
    }

    fn check_reservations(&self, is_settled: bool) -> Result<(), String> {
        let stored = self.garages.values().flat_map(|garage| garage.rows.keys());
        for id in self.live.iter().chain(stored) {
            let statuses: Vec<_> = self
                .garages_with(id)
                .map(|(_, row)| &row["status"])
                .collect();
            let leaving = statuses.iter().filter(|status| ***status == "transferring");
            let leaving = leaving.count();
            let is_live = self.live.contains(id);
            let error = if is_live && statuses.is_empty() {
                "is lost"
            } else if statuses.len() - leaving > usize::from(is_live) {
                "takes too many spaces"
            } else if is_settled && leaving > 0 {
                "is still being transferred"
            } else {
                continue;
            };
            return Err(format!("reservation {id} {error}: {statuses:?}"));
        }
        Ok(())
    }

    fn apply(&mut self, history: &History, committed: &Committed) -> Result<(), String> {
        if let Some(log) = history.get(committed.partition)
            && let Some(status) = log.unit_statuses().pop()
            && status.failures + status.failed > 0
        {
            let (home, unit) = (uuid::Uuid::nil(), status.unit);
            let logs = log.query_units(&units::Query::Logs { home, unit });
            return Err(format!("a handler has failed: {logs:?}"));
        }
        let changes = committed.batch.iter().flat_map(|batch| &batch.changes);
        let changes: Vec<_> = changes.filter_map(unit_change).collect();
        if changes.is_empty() {
            return Ok(());
        }
        self.note_calls(committed)?;
        for change in changes {
            match change {
                units::Change::Stored(row) if row.of.entity == "garage" => {
                    self.store(committed, row)?
                }
                units::Change::Deployed(_) => self.count(|counts| &mut counts.deployments),
                _ => {}
            }
        }
        self.garages.values().try_for_each(Garage::check_counts)?;
        self.check_reservations(false)
    }
}

/// An entry's calls to units with their outcomes, without repeated ones.
pub(super) fn executed_calls(
    committed: &Committed,
) -> Result<Vec<(units::Call, units::Outcome)>, String> {
    let mut calls = Vec::new();
    let Some(bytes) = committed.entry.as_deref() else {
        return Ok(calls);
    };
    let entry = Entry::decode(bytes).map_err(|error| error.to_string())?;
    for (record, (_, outcome)) in entry.commands.iter().zip(&committed.outcomes) {
        if let Outcome::Reply {
            reply,
            replayed: false,
        } = outcome
        {
            let command: Command = codec::decode(record.body).map_err(|error| error.to_string())?;
            calls.extend(
                as_call(&command, reply).map(|(call, outcome)| (call.clone(), outcome.clone())),
            );
        }
    }
    Ok(calls)
}

pub(super) fn unit_change(change: &Change) -> Option<&units::Change> {
    let Change::Domain(Named(change)) = change else {
        return None;
    };
    match &**change {
        DomainChange::Units(change) => Some(change),
        _ => None,
    }
}

impl Invariant for Parking {
    fn name(&self) -> &'static str {
        "parking"
    }

    fn check(&mut self, history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        match run_event {
            RunEvent::Committed(entry) => self.apply(history, entry).map_err(|problem| {
                let (partition, index) = (entry.partition, entry.index);
                format!("partition {partition} entry {index}: {problem}")
            }),
            RunEvent::Settled { .. } => self.check_reservations(true),
            _ => Ok(()),
        }
    }
}
