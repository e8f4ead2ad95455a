//! The units' part of a slot's snapshot: the format version, the registry if this is the home slot, and the slot's entities.
//!
//! Format 2 appends the state that `LEVEL_FAULT_ISOLATION` has added. A slot without any keeps format 1, which older builds read.
//! Format 3 likewise appends that of `LEVEL_LARGE_UNITS`: further fields of the units, the entities that format 1 cannot hold, and
//! the remains of deleted entities. Format 4 appends the spaces of `LEVEL_SPACES`, and format 5 their state of `LEVEL_LEASES`.
//! Format 6 appends the units' state of `LEVEL_UNIT_CHANGES`, and format 7 the entries' marks of `LEVEL_QUEUES`.
//!
//! A partition's *home* key selects the slot that stores its partition-wide state. *Remains* are the data of a deleted entity
//! that is not freed yet.

use std::sync::Arc;

use grid_core::{CodecError, Slot, SlotMap, codec};
use uuid::Uuid;

use super::Units;
use super::backlog::Backlog;
use super::chains::Chains;
use super::entities::SlotEntities;
use super::fairness::Fairness;
use super::quotas::Quotas;
use super::registry::{Maintenance, Registry};
use super::requests::{ManualAnswers, Requests};
use super::versions::{Catalog, StoredDefaults};
use crate::limits::Limits;
use crate::names::Address;
use crate::spaces::SpacesView;
use crate::store::{Decoded, Draft, Entity, TaskError, Timer, TimerId, cell};

const FORMAT_FIRST: u16 = 1;
const FORMAT_BACKLOGS: u16 = 2;
const FORMAT_LARGE_UNITS: u16 = 3;
const FORMAT_SPACES: u16 = 4;
const FORMAT_LEASES: u16 = 5;
const FORMAT_UNIT_CHANGES: u16 = 6;
const FORMAT_QUEUES: u16 = 7;

/// The end of a slot in format 2: the backlogs by unit, and the errors of failed timers.
type BacklogSection = (
    Vec<(String, Backlog, Quotas)>,
    Vec<(Address, TimerId, Arc<TaskError>)>,
);

/// The fields that format 3 adds to the unit with this name.
type LargeUnitFields = (String, Catalog, Limits, Maintenance, Requests);

/// Decodes a count and that many entities, and advances `bytes`.
fn decode_entities(
    bytes: &mut &[u8],
    decode: fn(&[u8]) -> Decoded<'_>,
) -> Result<Vec<(Uuid, Entity)>, CodecError> {
    let count: u64;
    (count, *bytes) = codec::decode_prefix(bytes)?;
    let entities = (0..count).map(|_| {
        let entity;
        (entity, *bytes) = decode(bytes)?;
        Ok(entity)
    });
    entities.collect()
}

/// An immutable view of a partition's units.
#[derive(Debug)]
pub struct View {
    registry: Registry,
    entities: SlotMap<SlotEntities>,
    spaces: SpacesView,
}

impl View {
    fn home(&self) -> Option<Slot> {
        self.registry.home.map(Slot::of)
    }

    /// The slots with any state, in ascending order.
    #[must_use]
    pub fn slots(&self) -> Vec<Slot> {
        let mut slots: Vec<_> = self
            .entities
            .iter()
            .map(|(slot, _)| slot)
            .chain(self.spaces.slots())
            .chain(self.home())
            .collect();
        slots.sort_unstable();
        slots.dedup();
        slots
    }

    /// Whether [`Self::slots`] contains the slot.
    #[must_use]
    pub fn has(&self, slot: Slot) -> bool {
        self.entities.get(slot).is_some()
            || self.home() == Some(slot)
            || self.spaces.has(slot, false)
    }

    /// Appends one slot's state.
    ///
    /// # Errors
    /// If a value cannot be encoded, which is a bug.
    pub fn encode_slot(&self, slot: Slot, out: &mut Vec<u8>) -> Result<(), CodecError> {
        let registry = (self.home() == Some(slot)).then_some(&self.registry);
        let entities = self.entities.get(slot);
        let live = entities.into_iter().flat_map(|all| &all.live);
        let (plain, extended): (Vec<_>, Vec<_>) = live.partition(|(_, entity)| entity.is_plain());
        let remains: Vec<_> = entities
            .into_iter()
            .flat_map(SlotEntities::all_remains)
            .collect();
        let units = registry.into_iter().flat_map(|registry| &registry.units);
        let backlogs: Vec<_> = units
            .clone()
            .filter(|(_, unit)| {
                unit.backlog != Backlog::default() || unit.quotas != Quotas::default()
            })
            .map(|(name, unit)| (name, &unit.backlog, &unit.quotas))
            .collect();
        let chains = units.clone().map(|(name, unit)| (name, &unit.chains));
        let chains: Vec<_> = chains.filter(|(_, all)| !all.is_empty()).collect();
        let fairness: Vec<_> = units
            .clone()
            .filter_map(|(name, unit)| Some((name, unit.fairness.as_ref()?)))
            .collect();
        let answers: Vec<_> = units
            .clone()
            .map(|(name, unit)| (name, &unit.requests.manual))
            .filter(|(_, answers)| !answers.is_empty())
            .collect();
        let extensions: Vec<_> = units
            .filter_map(|(name, unit)| {
                Some((
                    name,
                    unit.versions.catalog.as_ref()?,
                    unit.limits,
                    &unit.maintenance,
                    &unit.requests,
                ))
            })
            .collect();
        let errors = plain.iter().flat_map(|&(key, entity)| {
            let failed = entity.timers(cell::FAILURES);
            failed.filter_map(move |(id, timer)| Some((entity.address(*key), id, timer.error?)))
        });
        let errors: Vec<_> = errors.collect();
        let defaults: Vec<_> = registry
            .into_iter()
            .flat_map(|registry| &registry.units)
            .filter_map(|(name, unit)| Some((name, unit.versions.stored_defaults()?)))
            .collect();
        let leases = self.spaces.lease_sections(slot, registry.is_some());
        let marks = self.spaces.mark_sections(slot);
        let format = match (
            extensions.len() + extended.len() + remains.len(),
            backlogs.len() + errors.len(),
        ) {
            _ if !marks.is_empty() => FORMAT_QUEUES,
            _ if !fairness.is_empty() || !defaults.is_empty() || !chains.is_empty() => {
                FORMAT_UNIT_CHANGES
            }
            _ if !leases.is_empty() => FORMAT_LEASES,
            _ if self.spaces.has(slot, registry.is_some()) => FORMAT_SPACES,
            (0, 0) => FORMAT_FIRST,
            (0, _) => FORMAT_BACKLOGS,
            _ => FORMAT_LARGE_UNITS,
        };
        codec::encode_into(&(format, registry, plain.len() as u64), out)?;
        plain
            .iter()
            .try_for_each(|(key, entity)| entity.encode_plain(**key, out))?;
        if format >= FORMAT_BACKLOGS {
            codec::encode_into(&(backlogs, errors), out)?;
        }
        if format >= FORMAT_LARGE_UNITS {
            codec::encode_into(&extensions, out)?;
            for entities in [extended, remains] {
                codec::encode_into(&(entities.len() as u64), out)?;
                entities
                    .iter()
                    .try_for_each(|(key, entity)| entity.encode_cells(**key, out))?;
            }
        }
        if format >= FORMAT_SPACES {
            self.spaces.encode_slot(slot, registry.is_some(), out)?;
        }
        if format >= FORMAT_LEASES {
            codec::encode_into(&leases, out)?;
        }
        if format >= FORMAT_UNIT_CHANGES {
            codec::encode_into(&chains, out)?;
            codec::encode_into(&fairness, out)?;
            codec::encode_into(&answers, out)?;
            codec::encode_into(&defaults, out)?;
        }
        if format >= FORMAT_QUEUES {
            codec::encode_into(&marks, out)?;
        }
        Ok(())
    }
}

impl Units {
    /// Takes a view, at the cost of one pointer per slot and unit.
    #[must_use]
    pub fn view(&self) -> View {
        View {
            registry: self.registry.clone(),
            entities: self.entities.slots().clone(),
            spaces: self.spaces.view(),
        }
    }

    /// Restores a slot from the start of `bytes`, and returns the remaining bytes.
    ///
    /// # Errors
    /// If [`View::encode_slot`] has not written the bytes.
    pub fn restore_slot<'a>(&mut self, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let (found, rest) = codec::decode_prefix(bytes)?;
        if !(FORMAT_FIRST..=FORMAT_QUEUES).contains(&found) {
            return Err(CodecError::Version {
                found,
                supported: FORMAT_QUEUES,
            });
        }
        let (registry, mut rest): (Option<Registry>, _) = codec::decode_prefix(rest)?;
        if let Some(registry) = registry {
            self.local = registry
                .units
                .keys()
                .map(|name| (name.clone(), Default::default()))
                .collect();
            self.registry = registry;
        }
        let mut live = decode_entities(&mut rest, Entity::decode_plain)?;
        let (mut backlog_section, mut extensions, mut remains) =
            (BacklogSection::default(), Vec::new(), Vec::new());
        if found >= FORMAT_BACKLOGS {
            (backlog_section, rest) = codec::decode_prefix(rest)?;
        }
        if found >= FORMAT_LARGE_UNITS {
            (extensions, rest) = codec::decode_prefix(rest)?;
            live.extend(decode_entities(&mut rest, Entity::decode_cells)?);
            remains = decode_entities(&mut rest, Entity::decode_cells)?;
        }
        if found >= FORMAT_SPACES {
            rest = self.spaces.restore_slot(rest)?;
        }
        if found >= FORMAT_LEASES {
            rest = self.spaces.restore_leases(rest)?;
        }
        self.entities.restore(live, remains);
        let orphan = || CodecError::Decode("appended state has no unit or timer".to_owned());
        if found >= FORMAT_UNIT_CHANGES {
            let section: Vec<(String, Chains)>;
            (section, rest) = codec::decode_prefix(rest)?;
            for (name, chains) in section {
                let unit = self.registry.units.get_mut(&name).ok_or_else(orphan)?;
                Arc::make_mut(unit).chains = chains;
            }
            let section: Vec<(String, Fairness)>;
            (section, rest) = codec::decode_prefix(rest)?;
            for (name, fairness) in section {
                let unit = self.registry.units.get_mut(&name).ok_or_else(orphan)?;
                Arc::make_mut(unit).fairness = Some(fairness);
            }
        }
        self.restore_added_fields(backlog_section, extensions)
            .ok_or_else(orphan)?;
        if found >= FORMAT_UNIT_CHANGES {
            let section: Vec<(String, ManualAnswers)>;
            (section, rest) = codec::decode_prefix(rest)?;
            for (name, answers) in section {
                let unit = self.registry.units.get_mut(&name).ok_or_else(orphan)?;
                Arc::make_mut(unit).requests.manual = answers;
            }
        }
        // The defaults belong to the catalogs, which exist only now.
        if found >= FORMAT_UNIT_CHANGES {
            let section: Vec<(String, StoredDefaults)>;
            (section, rest) = codec::decode_prefix(rest)?;
            for (name, defaults) in section {
                let unit = self.registry.units.get_mut(&name).ok_or_else(orphan)?;
                Arc::make_mut(unit)
                    .versions_mut()
                    .restore_defaults(defaults);
            }
        }
        if found >= FORMAT_QUEUES {
            rest = self.spaces.restore_marks(rest)?;
        }
        self.schedule();
        Ok(rest)
    }

    fn restore_added_fields(
        &mut self,
        (backlogs, errors): BacklogSection,
        extensions: Vec<LargeUnitFields>,
    ) -> Option<()> {
        for (name, catalog, limits, maintenance, requests) in extensions {
            let unit = Arc::make_mut(self.registry.units.get_mut(&name)?);
            unit.versions_mut().catalog = Some(catalog);
            (unit.limits, unit.maintenance, unit.requests) = (limits, maintenance, requests);
        }
        for (name, backlog, quotas) in backlogs {
            let unit = Arc::make_mut(self.registry.units.get_mut(&name)?);
            (unit.backlog, unit.quotas) = (backlog, quotas);
        }
        for (address, id, error) in errors {
            let entity = self.entities.get(address.key)?;
            let timer = Timer {
                error: Some(error),
                ..entity.timer(&id)?
            };
            let mut draft = Draft::new(address, Some(entity), (0, 0), None);
            draft.set_timer(&id, Some(&timer));
            self.entities.apply(draft.finish());
        }
        Some(())
    }
}
