//! The dry run of a deployment. It takes the pages of [`super::copy`] one at a time, and migrates them with the code that a
//! partition would use. It runs in the operator's process, so the new module takes no time from a node.
//!
//! A *part* is an entity type's state (`type`), a collection (`type/name`) or a timer (`type/@name`).

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use grid_core::{Timestamp, codec};
use serde::Serialize;
use serde_json::Value;

use super::background::MAINTENANCE_SHARE_PERCENT;
use super::copy::{Content, FORMAT, Slice};
use super::share::{ROW_FUEL, STEP_FUEL};
use super::sweep::{BYTE_FUEL, CELL_FUEL, INDEX_WEIGHT, check_growth};
use super::versions::Versions;
use crate::findings::{Impact, StoredType, judge_migration};
use crate::interface::Kind;
use crate::limits::{CALL_FUEL_MAX, TEXT_BYTES_MAX};
use crate::manifest::Manifest;
use crate::names::{Address, truncate};
use crate::ordering::extract;
use crate::outcome::Outcome;
use crate::release::Release;
use crate::runtime::Frame;
use crate::store::{CellRef, Cost, Draft, Entity, EntityName, Migrator, cell};

/// The values that a report names for each impact and part. It counts all of them.
const EXAMPLES_MAX: usize = 20;
const UNREADABLE: &str =
    "this program cannot read the grid's data: run the same build as the nodes";

/// The result of a [`Rehearsal`].
#[derive(Debug, Default, Serialize)]
pub struct RehearsalReport {
    /// The number of entities.
    pub entities: u64,
    /// The number of stored states, rows and timers.
    pub values: u64,
    /// The values that could not be checked, because the migration of their entity fails.
    pub unchecked: u64,
    /// The estimated time of the background pass in the slowest partition.
    pub migration_ms: u64,
    /// By impact, then by entity type and collection.
    pub findings: BTreeMap<Impact, BTreeMap<String, Affected>>,
}

/// The values of one collection, state or timer that have the same impact.
#[derive(Debug, Default, Serialize)]
pub struct Affected {
    /// Includes those without an example.
    pub count: u64,
    /// The first ones.
    pub examples: Vec<AffectedValue>,
}

/// One value that a dry run names.
#[derive(Debug, Serialize)]
pub struct AffectedValue {
    /// `unit/type/id`.
    pub entity: String,
    /// Empty for the state, `collection/key` for a row, or `@name/key` for a timer.
    pub key: String,
    /// For the unit's author.
    pub reason: String,
}

/// The numbers of an entity type and an item, for which a module only decodes its input as a stored value.
type Decoder = (usize, usize);

/// A dry run under way.
pub struct Rehearsal {
    release: Arc<Release>,
    epoch: u64,
    now: Timestamp,
    /// By part.
    types: BTreeMap<String, (StoredType, Option<Decoder>)>,
    /// The parts that the active version declares.
    active_parts: BTreeSet<String>,
    /// The current partition's versions after the deployment, and the fuel of its background pass so far.
    versions: Versions,
    fuel: u64,
    /// Whether the current entity's migration has failed, and the bytes that its earlier slices have gained.
    has_failed: bool,
    grown_bytes: i64,
    report: RehearsalReport,
}

fn parts(manifest: &Manifest) -> BTreeMap<String, (&Value, Decoder)> {
    let mut parts = BTreeMap::new();
    for (number, entity) in manifest.entities.iter().enumerate() {
        let items = entity.items.len();
        parts.insert(entity.name.clone(), (&entity.state, (number, 2 * items)));
        for (at, declared) in entity.items.iter().enumerate() {
            let mark = match declared.item.kind {
                Kind::Collection => "",
                Kind::Timer => "@",
                _ => continue,
            };
            parts.insert(
                format!("{}/{mark}{}", entity.name, declared.item.name),
                (&declared.data, (number, items + at)),
            );
        }
    }
    parts
}

fn part_of(address: &Address, key: &str) -> String {
    match key.split_once('/') {
        Some((name, _)) => format!("{}/{name}", address.entity),
        None if key.is_empty() => address.entity.clone(),
        // A module without the SDK may store values outside its collections.
        None => String::new(),
    }
}

impl Rehearsal {
    /// Begins the dry run of a deployment that would follow the unit's change with this `epoch`.
    ///
    /// # Errors
    /// If the manifest or one of its schemas is invalid.
    pub fn new(release: Arc<Release>, epoch: u64, now: Timestamp) -> Result<Self, String> {
        let manifest = Manifest::parse(&release.manifest)?;
        let mut types = BTreeMap::new();
        let decodes = extract::field(release.manifest.as_str(), "decodes_values") == Some("true");
        for (part, (schema, decoder)) in parts(&manifest) {
            types.insert(part, (StoredType::new(schema)?, decodes.then_some(decoder)));
        }
        Ok(Self {
            release,
            epoch,
            now,
            types,
            active_parts: BTreeSet::new(),
            versions: Versions::default(),
            fuel: 0,
            has_failed: false,
            grown_bytes: 0,
            report: RehearsalReport::default(),
        })
    }

    /// The result so far.
    #[must_use]
    pub const fn report(&self) -> &RehearsalReport {
        &self.report
    }

    /// Checks the data of a [`CopyPage`](crate::CopyPage). Pass all pages of a partition in order, then the next partition's.
    ///
    /// # Errors
    /// Why the dry run cannot continue.
    pub fn check_page(&mut self, data: &[u8]) -> Result<(), String> {
        let data = data.strip_prefix(&[FORMAT]).ok_or(UNREADABLE)?;
        let content: Content = codec::decode(data).map_err(|_| UNREADABLE)?;
        if content.epoch != self.epoch {
            return Err("the unit was changed during the dry run: run it again".to_owned());
        }
        if let Some((versions, catalog)) = content.versions {
            (self.versions, self.fuel) = (Arc::unwrap_or_clone(versions), 0);
            self.versions.catalog = catalog;
            self.versions
                .restore_defaults(content.defaults.unwrap_or_default());
            if let Some((_, active)) = self.versions.active() {
                let manifest = Manifest::parse(&active.manifest)?;
                self.active_parts = parts(&manifest).into_keys().collect();
            }
            self.versions.check_grouping(&self.release)?;
            self.versions.deploy(Arc::clone(&self.release));
            self.versions.update_catalog();
        }
        for slice in content.slices {
            self.check_slice(slice).ok_or(UNREADABLE)?;
        }
        let fuel_per_ms = content.background_share * MAINTENANCE_SHARE_PERCENT / 100;
        let ms = self.fuel.div_ceil(fuel_per_ms.max(1));
        self.report.migration_ms = self.report.migration_ms.max(ms);
        Ok(())
    }

    /// `None` if a cell is invalid.
    fn check_slice(&mut self, slice: Slice) -> Option<()> {
        let Slice {
            address,
            mut totals,
            is_first,
            cells,
        } = slice;
        if is_first {
            self.report.entities += 1;
            (self.has_failed, self.grown_bytes) = (false, 0);
        }
        totals.data_bytes += self.grown_bytes.max(0).cast_unsigned();
        let parsed: Option<Vec<_>> = cells
            .iter()
            .map(|bytes| CellRef::parse(bytes.as_slice()))
            .collect();
        let stored = Entity::new(EntityName::of(&address), &totals, parsed?.into_iter());
        let values = (stored.cells(cell::ROWS).count() + stored.cells(cell::TIMERS).count()) as u64;
        self.report.values += values;
        let Some(draft) = self.migrate(&address, &stored, is_first) else {
            self.has_failed = true;
            self.report.unchecked += values;
            return Some(());
        };
        for row in stored.rows(Bound::Unbounded) {
            if draft.row(row.key).is_none() {
                let reason = "the migration deletes or moves it".to_owned();
                self.record(&address, row.key, Some((Impact::LosesData, reason)));
            }
        }
        self.check_rows(&stored, &draft);
        for ((name, key), timer) in draft
            .cells(cell::TIMERS, false)
            .flatten()
            .filter_map(CellRef::timer)
        {
            let key = format!("@{name}/{key}");
            let finding = self.judge(&address, &key, timer.input.as_str());
            self.record(&address, &key, finding);
        }
        Some(())
    }

    /// Migrates the entity as its first call would. `None` if that fails.
    fn migrate(&mut self, address: &Address, stored: &Entity, is_first: bool) -> Option<Draft> {
        let mut draft = self.versions.draft(address.clone(), Some(stored));
        let Some(shape) = self.versions.pending_shape(&draft) else {
            return Some(draft);
        };
        if !is_first {
            draft.reshape(shape);
            return (!self.has_failed).then_some(draft);
        }
        let (seed, mut cost) = ((self.now, address.key.as_u128()), Cost::default());
        let result = self.versions.migrate(draft, shape, seed, &mut cost);
        self.fuel += STEP_FUEL + cost.fuel;
        if let Err(failure) = &result {
            self.record(address, "", Some((Impact::Fails, failure.message.clone())));
        }
        result.ok()
    }

    /// Converts and indexes the rows as the background pass would, at its prices.
    fn check_rows(&mut self, stored: &Entity, draft: &Draft) {
        let (address, totals) = (draft.address(), draft.totals());
        let mut indexes = draft.indexes.iter().flat_map(|indexes| &indexes.all);
        let fills = indexes.any(|index| index.number > totals.generation);
        let mut swept = draft.clone();
        for row in draft
            .cells(cell::ROWS, false)
            .flatten()
            .filter_map(CellRef::row)
        {
            let mut cost = Cost::default();
            let converted = (row.shape != totals.shape).then(|| {
                let value = self.versions.convert(draft, row, &mut cost)?;
                check_growth(&swept, row.value, value)
            });
            self.fuel += cost.fuel;
            let old = stored.get(row.key.as_bytes()).and_then(CellRef::row);
            let (value, unindexed) = match &converted {
                Some(Err(failure)) => {
                    self.record(
                        address,
                        row.key,
                        Some((Impact::Fails, failure.message.clone())),
                    );
                    continue;
                }
                Some(Ok(value)) => {
                    self.fuel += BYTE_FUEL * value.as_str().len() as u64;
                    (value.as_str(), swept.write(row.key, Some(value.as_str())))
                }
                None => (row.value, swept.index_row(row.key, None, Some(row.value))),
            };
            let index_fuel = std::mem::take(&mut swept.fuel);
            if fills || converted.is_some() {
                self.fuel += CELL_FUEL + row.value.len() as u64 / 16 + INDEX_WEIGHT * index_fuel;
            }
            if old.is_none_or(|old| old.shape != totals.shape) {
                self.fuel += ROW_FUEL;
            }
            let finding = unindexed
                .map(|reason| (Impact::Fails, reason))
                .or_else(|| self.judge(address, row.key, value))
                .or_else(|| judge_migration(old?.value, value));
            self.record(address, row.key, finding);
        }
        self.grown_bytes +=
            swept.totals().data_bytes.cast_signed() - totals.data_bytes.cast_signed();
    }

    fn judge(&self, address: &Address, key: &str, value: &str) -> Option<(Impact, String)> {
        let part = part_of(address, key);
        match self.types.get(&part) {
            Some((declared, decoder)) => decoder
                .and_then(|decoder| self.decode(decoder, value))
                .or_else(|| declared.judge(value)),
            None => self
                .active_parts
                .contains(&part)
                .then(|| (Impact::LosesData, format!("the module lacks `{part}`"))),
        }
    }

    /// A schema does not show what a custom decoder rejects, so the module reads the value itself.
    fn decode(&self, (entity, item): Decoder, value: &str) -> Option<(Impact, String)> {
        let frame = Frame::for_row(&self.release, entity, value.into());
        let reason = match self.release.program.run(item, frame, CALL_FUEL_MAX).outcome {
            Outcome::Done(_) => return None,
            Outcome::Rejected { message, .. } => message,
            other => other.error_text(),
        };
        Some((
            Impact::Fails,
            format!("the module cannot read it: {reason}"),
        ))
    }

    fn record(&mut self, address: &Address, key: &str, finding: Option<(Impact, String)>) {
        let Some((impact, reason)) = finding else {
            return;
        };
        let mut part = part_of(address, key);
        // Undeclared names would make the report unbounded.
        if !self.types.contains_key(&part) && !self.active_parts.contains(&part) {
            part.clone_from(&address.entity);
        }
        let affected = self
            .report
            .findings
            .entry(impact)
            .or_default()
            .entry(part)
            .or_default();
        affected.count += 1;
        if affected.examples.len() < EXAMPLES_MAX {
            affected.examples.push(AffectedValue {
                entity: address.to_string(),
                key: key.to_owned(),
                reason: truncate(&reason, TEXT_BYTES_MAX).to_owned(),
            });
        }
    }
}
