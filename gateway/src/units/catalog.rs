//! The gateway's cache of deployed units and spaces. It lets the gateway reject a call without a log entry: one that names no
//! handler, lacks a role, or is throttled because the unit has used up its share of the partition's time.
//! The partition checks every call again, so a stale entry admits nothing wrongly.
//!
//! An `Address` is an entity's `unit/type/id` with its routing key. Entities of a grouped type are routed by their group, so
//! the key depends on the manifest.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::select_ok;
use grid::Read;
use grid_core::{Cursor, PartitionId, SlotLayout};
use metrics::Counter;
use parking_lot::{Mutex, MutexGuard, RwLock};
use processing_unit::LEVEL_UNITS;
use processing_unit::messages::{Answer, DomainQuery};
use processing_unit::units::limits::UNITS_MAX;
use processing_unit::units::manifest::{ItemManifest, Manifest};
use processing_unit::units::spaces::Space;
use processing_unit::units::{
    self, Address, Interface, Json, Kind, Limits, Outcome, Query, VersionInfo,
};
use uuid::Uuid;

use super::outcomes::{OUTCOMES, OutcomeLabel, outcome_label};
use super::throttles::Throttles;
use crate::failure::Failure;
use crate::grid::Grid;
use crate::protocol::code::ErrorCode;

/// The maximum age of an entry for decisions that the partition does not check again: quotas, and the types in query strings.
const RECENT_AGE_MAX: Duration = Duration::from_secs(1);
/// A lookup that any partition can answer turns to the next one after this long.
const LOOKUP_STAGGER: Duration = Duration::from_millis(250);
const LOOKUP_PARTITIONS_MAX: u32 = 8;

/// Sends a query to the partition of its key.
pub(crate) async fn query(
    grid: &Grid,
    query: Query,
    read: Read,
) -> Result<(units::Answer, Cursor), Failure> {
    // The nodes of an older build cannot decode the query.
    if grid.client.feature_level() < LEVEL_UNITS {
        return Err(Failure::not_found(
            "no unit is deployed: units need a finished upgrade (grid upgrade finish)",
        ));
    }
    let (partition, query) = (
        grid.layout.partition_of(query.key()),
        DomainQuery::Units(query),
    );
    match grid.query(partition, query, read, grid.deadline()).await? {
        (Answer::Units(answer), read_position) => Ok((answer, read_position.position)),
        _ => Err(Failure::unexpected("a unit's answer was expected")),
    }
}

/// A linearizable [`query`].
pub(crate) async fn query_latest(grid: &Grid, request: Query) -> Result<units::Answer, Failure> {
    Ok(query(grid, request, Read::Linearizable).await?.0)
}

pub(crate) fn manifest_of(version: &VersionInfo) -> Result<Manifest, Failure> {
    Manifest::parse(&version.manifest)
        .map_err(|_| Failure::unexpected("a stored manifest is invalid"))
}

/// A unit's active version, as some partition has reported it.
#[derive(Debug)]
pub(crate) struct CachedUnit {
    pub(crate) version: u32,
    /// `None` for a unit with a module.
    pub(crate) space: Option<Arc<Space>>,
    pub(super) manifest_json: Json,
    pub(super) manifest: Manifest,
    pub(super) interface: Interface,
    pub(super) limits: Limits,
    /// When the query that last confirmed this entry began.
    checked_at: RwLock<Instant>,
    /// By partition.
    throttles: Vec<Mutex<Throttles>>,
    /// Call counters by outcome: commands at index 0, queries at index 1.
    calls: [[Counter; OUTCOMES.len()]; 2],
    fuel: Counter,
}

impl CachedUnit {
    fn new(
        active: VersionInfo,
        limits: Limits,
        layout: SlotLayout,
        checked_at: Instant,
    ) -> Result<Self, Failure> {
        let manifest = manifest_of(&active)?;
        let space = manifest
            .space
            .as_ref()
            .map(|_| Space::from_manifest(&active.manifest));
        let space = space
            .transpose()
            .map_err(|_| Failure::unexpected("a stored definition is invalid"))?;
        let unit = &manifest.name;
        let counter = |kind: Kind, outcome| metrics::counter!("grid_unit_calls_total", "unit" => unit.clone(), "kind" => kind.name(), "outcome" => outcome);
        Ok(Self {
            version: active.version,
            space: space.map(Arc::new),
            manifest_json: active.manifest,
            interface: manifest.interface(),
            limits,
            checked_at: RwLock::new(checked_at),
            throttles: layout.iter().map(|_| Mutex::default()).collect(),
            calls: [Kind::Command, Kind::Query]
                .map(|kind| OUTCOMES.map(|outcome| counter(kind, outcome))),
            fuel: metrics::counter!("grid_unit_fuel_total", "unit" => unit.clone()),
            manifest,
        })
    }

    pub(super) fn require_unit(&self) -> Result<(), Failure> {
        match &self.space {
            None => Ok(()),
            Some(space) => Err(Failure::not_found(format!(
                "`{0}` is a space, not a unit: see /v1/spaces/{0}",
                space.name
            ))),
        }
    }

    pub(crate) fn is_recent(&self) -> bool {
        self.checked_at.read().elapsed() < RECENT_AGE_MAX
    }

    /// `None` if the unit has no such entity type.
    pub(crate) fn is_grouped(&self, entity_type: &str) -> Option<bool> {
        Some(self.manifest.entity(entity_type)?.grouped)
    }

    /// Switches an address to its grouped key if its entity type is grouped.
    pub(super) fn with_group_key(&self, address: Address) -> Address {
        match self.manifest.entity(&address.entity) {
            Some(entity) if entity.grouped => address.into_grouped(),
            _ => address,
        }
    }

    /// The indexes of the entity type and of the handler that a call names, for [`Self::item`].
    pub(super) fn handler(
        &self,
        address: &Address,
        kind: Kind,
        name: &str,
    ) -> Result<(usize, usize), Failure> {
        self.require_unit()?;
        let (entity, declared) = self
            .interface
            .entity(&address.entity)
            .map_err(Failure::not_found)?;
        let (item, _) = declared.handler(kind, name).map_err(Failure::not_found)?;
        Ok((entity, item))
    }

    pub(super) fn item(&self, (entity, item): (usize, usize)) -> &ItemManifest {
        &self.manifest.entities[entity].items[item]
    }

    pub(super) fn throttles(&self, partition: PartitionId) -> MutexGuard<'_, Throttles> {
        self.throttles[partition.0 as usize].lock()
    }

    pub(super) fn count(&self, kind: Kind, outcome: &Outcome, fuel: u64) {
        self.count_call(kind, outcome_label(outcome));
        self.fuel.increment(fuel);
    }

    pub(crate) fn count_call(&self, kind: Kind, label: OutcomeLabel) {
        self.calls[usize::from(kind != Kind::Command)][label as usize].increment(1);
    }
}

#[derive(Debug)]
pub(crate) struct Catalog {
    /// One routing key per partition, indexed by partition: see [`units::home_keys`].
    pub(crate) home_keys: Vec<Uuid>,
    known: RwLock<BTreeMap<String, Arc<CachedUnit>>>,
    /// One lookup at a time in each partition, so that concurrent cache misses share a query.
    lookup_locks: Vec<tokio::sync::Mutex<()>>,
    /// One upload at a time is read and compiled.
    pub(crate) uploads: Arc<tokio::sync::Mutex<()>>,
}

impl Catalog {
    pub(crate) fn new(layout: SlotLayout) -> Self {
        Self {
            home_keys: units::home_keys(layout),
            known: RwLock::default(),
            lookup_locks: layout.iter().map(|_| Default::default()).collect(),
            uploads: Arc::default(),
        }
    }

    pub(crate) fn cached(&self, unit: &str) -> Option<Arc<CachedUnit>> {
        self.known.read().get(unit).cloned()
    }

    pub(crate) fn forget(&self, unit: &str) {
        self.known.write().remove(unit);
    }

    /// Switches an address to its grouped key if the cached manifest says that its type is grouped.
    pub(crate) fn with_group_key(&self, address: Address) -> Address {
        match self.cached(&address.unit) {
            Some(unit) => unit.with_group_key(address),
            None => address,
        }
    }

    /// Whether an entity's type is grouped, by a manifest that was read after `since`. `None` if no such type is deployed.
    pub(crate) async fn is_grouped(
        &self,
        grid: &Grid,
        address: &Address,
        since: Instant,
    ) -> Result<Option<bool>, Failure> {
        let cached = self
            .cached(&address.unit)
            .filter(|unit| *unit.checked_at.read() > since);
        let found = match cached {
            Some(unit) => Ok(unit),
            None => self.fetch_for(grid, address).await,
        };
        match found {
            Ok(unit) => {
                unit.require_unit()?;
                let entity = unit.manifest.entity(&address.entity);
                Ok(entity.map(|entity| entity.grouped))
            }
            Err(failure) if failure.code == ErrorCode::NotFound => Ok(None),
            Err(failure) => Err(failure),
        }
    }

    /// The current unit, preferably from the entity's partition. Without a manifest that partition is only a guess.
    pub(super) async fn fetch_for(
        &self,
        grid: &Grid,
        address: &Address,
    ) -> Result<Arc<CachedUnit>, Failure> {
        let partition = grid
            .layout
            .partition_of(self.with_group_key(address.clone()).key);
        self.fetch_any(grid, &address.unit, partition).await
    }

    /// Like [`Self::fetch`], from a following partition if `first` does not answer.
    pub(crate) async fn fetch_any(
        &self,
        grid: &Grid,
        unit: &str,
        first: PartitionId,
    ) -> Result<Arc<CachedUnit>, Failure> {
        let (partitions, mut lookups) = (self.home_keys.len() as u32, Vec::new());
        for step in 0..partitions.min(LOOKUP_PARTITIONS_MAX) {
            lookups.push(Box::pin(async move {
                if step > 0 {
                    tokio::time::sleep(LOOKUP_STAGGER * step).await;
                }
                let partition = PartitionId((first.0 + step) % partitions);
                match Box::pin(self.fetch(grid, unit, partition)).await {
                    Err(failure) if failure.code != ErrorCode::NotFound => Err(failure),
                    answer => Ok(answer),
                }
            }));
        }
        select_ok(lookups).await?.0
    }

    /// The unit as a partition has it now.
    pub(super) async fn fetch(
        &self,
        grid: &Grid,
        unit: &str,
        partition: PartitionId,
    ) -> Result<Arc<CachedUnit>, Failure> {
        let requested_at = Instant::now();
        let lock = self.lookup_locks[partition.0 as usize].lock();
        let lock = tokio::time::timeout_at(grid.deadline().into(), lock).await;
        let _guard = lock.map_err(|_| Failure::from(grid::GridError::Unavailable))?;
        let cached = self.cached(unit);
        if let Some(known) = cached
            .as_ref()
            .filter(|known| *known.checked_at.read() > requested_at)
        {
            return Ok(Arc::clone(known));
        }
        let (home, began) = (self.home_keys[partition.0 as usize], Instant::now());
        let describe = Query::Describe {
            home,
            unit: unit.to_owned(),
        };
        let units::Answer::Describe(found) = query_latest(grid, describe).await? else {
            return Err(Failure::unexpected("a unit's description was expected"));
        };
        let limits = found.as_ref().map(|found| found.limits).unwrap_or_default();
        let Some(active) = found.and_then(|found| found.active) else {
            self.forget(unit);
            return Err(Failure::not_found(format!("no unit `{unit}` is deployed")));
        };
        let is_same = |known: &Arc<CachedUnit>| {
            known.version == active.version
                && known.manifest_json == active.manifest
                && known.limits == limits
        };
        if let Some(known) = cached.filter(is_same) {
            *known.checked_at.write() = began;
            return Ok(known);
        }
        let known = Arc::new(CachedUnit::new(active, limits, grid.layout, began)?);
        let mut all = self.known.write();
        // Only entries of removed units can make the cache this large.
        if all.len() >= 2 * UNITS_MAX {
            all.clear();
        }
        all.insert(unit.to_owned(), Arc::clone(&known));
        Ok(known)
    }
}
