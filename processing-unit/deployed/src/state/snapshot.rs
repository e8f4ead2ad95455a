//! The units' part of a slot's snapshot: the format version, the registry if this is the home slot, and the slot's entities.

use grid_core::{CodecError, Slot, SlotMap, codec};

use super::Units;
use super::entities::SlotEntities;
use super::registry::Registry;

const FORMAT: u16 = 1;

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
        codec::encode_into(&(FORMAT, registry, count), out)?;
        entities
            .into_iter()
            .flatten()
            .try_for_each(|(_, entity)| codec::encode_into(entity, out))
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
        if found != FORMAT {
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
        self.schedule();
        Ok(rest)
    }
}
