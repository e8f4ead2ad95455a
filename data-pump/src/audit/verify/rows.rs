//! Compares the stored changes with the hashes in their audit blocks. A block lists one transaction's changes.
//!
//! A *hole* is a position whose row is missing or does not match its hash. An *unlisted* row is at a position that no block lists.
//! After the last block, each unlisted or mismatched row is hashed at the holes' positions. This distinguishes swapped or
//! moved rows from edited ones.

use std::collections::BTreeMap;

use futures_util::TryStreamExt;
use sqlx::PgConnection;
use uuid::Uuid;

use super::finding::{Fault, Finding, Findings};
use crate::application::SqlApplication;
use crate::audit::canonical::canonical_json;
use crate::audit::change::AuditedChange;
use crate::audit::hash::Hash;
use crate::audit::tables::Micros;

/// Maximum number of holes, and of unlisted rows, that are kept for matching.
const UNMATCHED_MAX: usize = 64;
const US_PER_MS: i64 = 1_000;

/// A change's log index, and its sequence number within the entry.
pub(super) type IndexAndSeq = (i64, i32);

read_by_name! {
    /// A row of `changes`, or a change that is dead-lettered.
    #[derive(Clone, Debug)]
    pub(super) struct Row {
        log_index: i64,
        seq: i32,
        at: Micros,
        kind: String,
        entity: Uuid,
        payload: String,
    }
}

impl Row {
    fn position(&self) -> IndexAndSeq {
        (self.log_index, self.seq)
    }

    /// Hashes the row as if it were at `position`, with the canonical JSON `payload`. Returns `None` if the timestamp has fractions
    /// of a millisecond, which the pump never writes.
    fn leaf_at(&self, partition: i32, position: IndexAndSeq, payload: &str) -> Option<Hash> {
        let at_ms = (self.at.0 % US_PER_MS == 0).then_some(self.at.0 / US_PER_MS)?;
        let audited = AuditedChange {
            partition,
            log_index: position.0,
            seq: position.1,
            at_ms,
            kind: &self.kind,
            entity: self.entity,
            payload,
        };
        Some(audited.leaf())
    }

    fn leaf(&self, partition: i32) -> Option<Hash> {
        self.leaf_at(partition, self.position(), &canonical_json(&self.payload)?)
    }
}

/// A change that a block lists, but whose row is missing or altered.
#[derive(Debug)]
struct Hole {
    position: IndexAndSeq,
    leaf: Hash,
    /// The row found at this position, if any.
    found: Option<Row>,
}

/// Counts of the changes compared so far.
#[derive(Debug, Default)]
pub(super) struct ComparisonTotals {
    /// Changes that match their hashes.
    pub(super) matching: u64,
    /// How many of `matching` are dead-lettered, or were dropped from the dead-letter queue.
    pub(super) dead_lettered: u64,
    /// Changes that retention has dropped.
    pub(super) expired: u64,
}

/// Compares rows with hashes, for one partition.
#[derive(Debug)]
pub(super) struct Comparison {
    application: &'static dyn SqlApplication,
    partition: i32,
    /// Retention may have dropped changes up to this log index.
    expired_index: i64,
    /// If false, the dead-letter tables are not queried.
    has_dead_letters: bool,
    holes: Vec<Hole>,
    unlisted_rows: Vec<Row>,
    pub(super) compared: ComparisonTotals,
}

impl Comparison {
    pub(super) fn new(
        application: &'static dyn SqlApplication,
        partition: i32,
        expired_index: i64,
        has_dead_letters: bool,
    ) -> Self {
        Self {
            application,
            partition,
            expired_index,
            has_dead_letters,
            holes: Vec::new(),
            unlisted_rows: Vec::new(),
            compared: ComparisonTotals::default(),
        }
    }

    /// Compares the rows whose log index is above `after` and at most `upto` with the `expected` hashes.
    pub(super) async fn compare(
        &mut self,
        connection: &mut PgConnection,
        (after, upto): (i64, i64),
        expected: &[(IndexAndSeq, Hash)],
        findings: &mut Findings,
    ) -> Result<(), sqlx::Error> {
        let dead_lettered = match self.has_dead_letters {
            true => dead_lettered(connection, self.partition, (after, upto)).await?,
            false => BTreeMap::new(),
        };
        let mut rows = sqlx::query_as::<_, Row>(
            "SELECT log_index, seq, at, kind, entity, payload::text AS payload FROM changes
             WHERE partition = $1 AND log_index > $2 AND log_index <= $3
             ORDER BY log_index, seq",
        )
        .bind(self.partition)
        .bind(after)
        .bind(upto)
        .fetch(connection);
        let mut expected = expected.iter().peekable();
        while let Some(row) = rows.try_next().await? {
            while let Some((position, leaf)) =
                expected.next_if(|(position, _)| *position < row.position())
            {
                self.check_absent(*position, *leaf, &dead_lettered);
            }
            match expected.next_if(|(position, _)| *position == row.position()) {
                Some((_, leaf)) if row.leaf(self.partition) == Some(*leaf) => {
                    self.compared.matching += 1
                }
                Some(&(position, leaf)) => {
                    let found = Some(row);
                    self.keep_hole(
                        Hole {
                            position,
                            leaf,
                            found,
                        },
                        findings,
                    );
                }
                None => self.keep_unlisted_row(row, findings),
            }
        }
        for (position, leaf) in expected {
            self.check_absent(*position, *leaf, &dead_lettered);
        }
        // Report excess holes now, to bound memory.
        self.report_excess_holes(findings);
        Ok(())
    }

    fn check_absent(
        &mut self,
        position: IndexAndSeq,
        leaf: Hash,
        dead_lettered: &BTreeMap<IndexAndSeq, Row>,
    ) {
        match dead_lettered.get(&position) {
            Some(row) if row.leaf(self.partition) == Some(leaf) => {
                self.compared.matching += 1;
                self.compared.dead_lettered += 1;
            }
            found => {
                if found.is_none() && position.0 <= self.expired_index {
                    self.compared.expired += 1;
                    return;
                }
                self.holes.push(Hole {
                    position,
                    leaf,
                    found: found.cloned(),
                });
            }
        }
    }

    fn keep_hole(&mut self, hole: Hole, findings: &mut Findings) {
        if self.holes.len() < UNMATCHED_MAX {
            self.holes.push(hole);
        } else {
            let finding = self.altered_or_missing(&hole);
            findings.push(finding);
        }
    }

    fn keep_unlisted_row(&mut self, row: Row, findings: &mut Findings) {
        if self.unlisted_rows.len() < UNMATCHED_MAX {
            self.unlisted_rows.push(row);
        } else {
            findings.push(self.added(&row));
        }
    }

    /// Reports the holes beyond `UNMATCHED_MAX` without matching them. A long run of missing rows can exceed the limit.
    fn report_excess_holes(&mut self, findings: &mut Findings) {
        if self.holes.len() > UNMATCHED_MAX {
            for hole in self.holes.split_off(UNMATCHED_MAX) {
                findings.push(self.altered_or_missing(&hole));
            }
        }
    }

    /// Matches holes with unlisted rows, and reports each as a finding.
    pub(super) fn finish(mut self, findings: &mut Findings) -> ComparisonTotals {
        let unlisted_rows = std::mem::take(&mut self.unlisted_rows);
        let mut is_explained = vec![false; unlisted_rows.len()];
        for hole in &self.holes {
            let moved = unlisted_rows
                .iter()
                .position(|row| self.belongs_in(row, hole));
            if let Some(number) = moved {
                is_explained[number] = true;
            }
            let from = moved.map(|number| &unlisted_rows[number]).or_else(|| {
                let others = self
                    .holes
                    .iter()
                    .filter(|other| other.position != hole.position);
                let mut rows = others.filter_map(|other| other.found.as_ref());
                rows.find(|row| self.belongs_in(row, hole))
            });
            findings.push(match from {
                Some(row) => self.reordered(hole, row),
                None => self.altered_or_missing(hole),
            });
        }
        for (row, is_explained) in unlisted_rows.iter().zip(is_explained) {
            if !is_explained {
                findings.push(self.added(row));
            }
        }
        self.compared
    }

    /// Whether `row` holds the content that belongs in `hole`. Tries the whole row, the row with the timestamp found at the hole,
    /// and the row's payload with all other columns found at the hole.
    fn belongs_in(&self, row: &Row, hole: &Hole) -> bool {
        let Some(payload) = canonical_json(&row.payload) else {
            return false;
        };
        let mut candidates = vec![row.clone()];
        if let Some(found) = &hole.found {
            candidates.push(Row {
                at: found.at,
                ..row.clone()
            });
            candidates.push(found.clone());
        }
        candidates
            .iter()
            .any(|row| row.leaf_at(self.partition, hole.position, &payload) == Some(hole.leaf))
    }

    fn finding(
        &self,
        fault: Fault,
        position: IndexAndSeq,
        row: Option<&Row>,
        detail: String,
    ) -> Finding {
        Finding {
            fault,
            place: Some(format!("{}:{}:{}", self.partition, position.0, position.1)),
            kind: row.map(|row| row.kind.clone()),
            entity: row.map(|row| row.entity),
            detail,
            order: position,
        }
    }

    fn altered_or_missing(&self, hole: &Hole) -> Finding {
        match &hole.found {
            Some(row) => {
                let detail = self.altered_column(row, &hole.leaf);
                self.finding(Fault::Altered, hole.position, Some(row), detail)
            }
            None => {
                let detail =
                    "the row is neither in changes nor among the parked changes".to_owned();
                self.finding(Fault::Missing, hole.position, None, detail)
            }
        }
    }

    fn added(&self, row: &Row) -> Finding {
        let detail = "no block has a row at this place".to_owned();
        self.finding(Fault::Added, row.position(), Some(row), detail)
    }

    fn reordered(&self, hole: &Hole, row: &Row) -> Finding {
        let (index, seq) = row.position();
        let detail = format!(
            "the change that belongs here is at {}:{index}:{seq}, a {} of {}",
            self.partition, row.kind, row.entity
        );
        let here = hole.found.as_ref().unwrap_or(row);
        self.finding(Fault::Reordered, hole.position, Some(here), detail)
    }

    /// Identifies the altered column where possible. The payload repeats the kind and entity, so these two can be recovered.
    fn altered_column(&self, row: &Row, leaf: &Hash) -> String {
        if row.at.0 % US_PER_MS != 0 {
            return "column at has fractions of a millisecond".to_owned();
        }
        let Some(payload) = canonical_json(&row.payload) else {
            return "column payload is not in the pump's format".to_owned();
        };
        let Ok(change) = self.application.decode_change(&row.payload) else {
            return "column payload is no change that this build knows".to_owned();
        };
        let (kind, entity) = self.application.kind_and_entity(&*change);
        let corrected = Row {
            kind: kind.to_owned(),
            entity,
            ..row.clone()
        };
        if corrected.leaf_at(self.partition, row.position(), &payload) != Some(*leaf) {
            return "column payload or at".to_owned();
        }
        match (row.kind == kind, row.entity == entity) {
            (false, true) => format!("column kind, which was {kind}"),
            (true, _) => format!("column entity, which was {entity}"),
            (false, false) => format!("columns kind and entity, which were {kind} and {entity}"),
        }
    }
}

/// Reads the dead-lettered changes in a range, including those dropped from the queue, keyed by position. The reason is
/// `rejected` if the database rejected the change, and `behind` if it waits for an earlier rejected change of its entity.
async fn dead_lettered(
    connection: &mut PgConnection,
    partition: i32,
    (after, upto): (i64, i64),
) -> Result<BTreeMap<IndexAndSeq, Row>, sqlx::Error> {
    let rows: Vec<Row> = sqlx::query_as(
        "SELECT log_index, seq, at, kind, entity, payload FROM dead_letter
         WHERE partition = $1 AND log_index > $2 AND log_index <= $3
               AND reason IN ('rejected', 'behind')
         UNION ALL
         SELECT log_index, seq, at, kind, entity, payload FROM dead_letter_dropped
         WHERE partition = $1 AND log_index > $2 AND log_index <= $3",
    )
    .bind(partition)
    .bind(after)
    .bind(upto)
    .fetch_all(connection)
    .await?;
    Ok(rows.into_iter().map(|row| (row.position(), row)).collect())
}
