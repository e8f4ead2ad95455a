//! The units' part of a slot's snapshot: the format version, the registry if this is the home slot, and the slot's entities.
//!
//! Format 2 appends the state that `LEVEL_FAULT_ISOLATION` has added. A slot without any keeps format 1, which older builds read.

use std::sync::Arc;

use grid_core::{CodecError, Slot, SlotMap, codec};

use super::Units;
use super::backlog::Backlog;
use super::entities::{SlotEntities, TaskError, Timer, TimerId};
use super::quotas::Quotas;
use super::registry::Registry;
use crate::names::Address;

const FORMAT_FIRST: u16 = 1;
const FORMAT: u16 = 2;

/// The end of a slot in format 2: the backlogs by unit, and the errors of failed timers.
type Appendix = (
    Vec<(String, Backlog, Quotas)>,
    Vec<(Address, TimerId, Arc<TaskError>)>,
);

/// An immutable view of a partition's units.
#[derive(Debug)]
pub struct View {
    registry: Registry,
    entities: SlotMap<SlotEntities>,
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
            .chain(self.home())
            .collect();
        slots.sort_unstable();
        slots.dedup();
        slots
    }

    /// Whether [`Self::slots`] contains the slot.
    #[must_use]
    pub fn has(&self, slot: Slot) -> bool {
        self.entities.get(slot).is_some() || self.home() == Some(slot)
    }

    /// Appends one slot's state.
    ///
    /// # Errors
    /// If a value cannot be encoded, which is a bug.
    pub fn encode_slot(&self, slot: Slot, out: &mut Vec<u8>) -> Result<(), CodecError> {
        let registry = (self.home() == Some(slot)).then_some(&self.registry);
        let entities = self.entities.get(slot);
        let count = entities.map_or(0, |all| all.len() as u64);
        let entities = || entities.into_iter().flat_map(|all| all.values());
        let units = registry.into_iter().flat_map(|registry| &registry.units);
        let backlogs: Vec<_> = units
            .filter(|(_, unit)| {
                unit.backlog != Backlog::default() || unit.quotas != Quotas::default()
            })
            .map(|(name, unit)| (name, &unit.backlog, &unit.quotas))
            .collect();
        let errors = entities().flat_map(|entity| {
            let failed = entity.failed_timers();
            failed.filter_map(|(id, timer)| Some((&entity.address, id, timer.error.as_ref()?)))
        });
        let errors: Vec<_> = errors.collect();
        let has_appendix = !backlogs.is_empty() || !errors.is_empty();
        let format = if has_appendix { FORMAT } else { FORMAT_FIRST };
        codec::encode_into(&(format, registry, count), out)?;
        entities().try_for_each(|entity| codec::encode_into(entity, out))?;
        match has_appendix {
            true => codec::encode_into(&(backlogs, errors), out),
            false => Ok(()),
        }
    }
}

impl Units {
    /// Takes a view, at the cost of one pointer per slot and unit.
    #[must_use]
    pub fn view(&self) -> View {
        View {
            registry: self.registry.clone(),
            entities: self.entities.slots().clone(),
        }
    }

    /// Restores a slot from the start of `bytes`, and returns the remaining bytes.
    ///
    /// # Errors
    /// If [`View::encode_slot`] has not written the bytes.
    pub fn restore_slot<'a>(&mut self, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let (found, rest) = codec::decode_prefix(bytes)?;
        if !(FORMAT_FIRST..=FORMAT).contains(&found) {
            return Err(CodecError::Version {
                found,
                supported: FORMAT,
            });
        }
        let ((registry, count), mut rest): ((Option<Registry>, u64), _) =
            codec::decode_prefix(rest)?;
        if let Some(registry) = registry {
            self.local = registry
                .units
                .keys()
                .map(|name| (name.clone(), Default::default()))
                .collect();
            self.registry = registry;
        }
        for _ in 0..count {
            let entity;
            (entity, rest) = codec::decode_prefix(rest)?;
            self.entities.put(entity);
        }
        if found == FORMAT {
            let appendix;
            (appendix, rest) = codec::decode_prefix(rest)?;
            let orphan = || CodecError::Decode("a failed task has no unit or timer".to_owned());
            self.restore_appendix(appendix).ok_or_else(orphan)?;
        }
        self.schedule();
        Ok(rest)
    }

    fn restore_appendix(&mut self, (backlogs, errors): Appendix) -> Option<()> {
        for (name, backlog, quotas) in backlogs {
            let unit = Arc::make_mut(self.registry.units.get_mut(&name)?);
            (unit.backlog, unit.quotas) = (backlog, quotas);
        }
        for (address, id, error) in errors {
            let timer = Some(Timer {
                error: Some(error),
                ..self.entities.get(address.key)?.timer(&id)?.clone()
            });
            self.entities
                .update(&address, (0, 0), |entity| entity.set_timer(&id, timer));
        }
        Some(())
    }
}
