//! The state that a domain keeps per slot, and its encoding.
//!
//! A slot is a fixed share of the entity IDs, and the unit of snapshots. A view is a copy-on-write clone, from which a snapshot is encoded.
//!
//! Entities are encoded one by one, after their count, so that no single decoded value grows with their
//! number.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;

use grid_core::{CodecError, Slot, SlotMap, codec};
use serde::Serialize;
use serde::de::DeserializeOwned;
use uuid::Uuid;

use crate::common::named::Named;
use crate::common::weight::logical_size;

/// A domain's state in one slot. Its entities are shared with views until they are written.
pub trait SlotState: Clone + Default + Debug + Send + Sync + 'static {
    /// Appends the encoding.
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), CodecError>;

    /// Decodes the output of [`Self::encode`], and returns the remaining bytes.
    fn decode(bytes: &[u8]) -> Result<(Self, &[u8]), CodecError>;

    /// Whether the state has become empty again, so that snapshots omit it.
    fn is_unused(&self) -> bool {
        false
    }
}

/// A domain's entities of one kind in a slot, by their ids.
pub type Entities<K, V> = BTreeMap<K, Arc<V>>;

impl<K, V> SlotState for Entities<K, V>
where
    K: Clone + Debug + Ord + Serialize + DeserializeOwned + Send + Sync + 'static,
    V: Debug + Serialize + DeserializeOwned + Send + Sync + 'static,
{
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), CodecError> {
        codec::encode_into(&(self.len() as u64), out)?;
        encode_entities(self, out)
    }

    fn decode(bytes: &[u8]) -> Result<(Self, &[u8]), CodecError> {
        let (count, rest) = codec::decode_prefix(bytes)?;
        decode_entities(count, rest)
    }
}

impl<T> SlotState for Named<T>
where
    T: Clone + Debug + Default + Serialize + DeserializeOwned + Send + Sync + 'static,
{
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), CodecError> {
        codec::encode_into(self, out)
    }

    fn decode(bytes: &[u8]) -> Result<(Self, &[u8]), CodecError> {
        codec::decode_prefix(bytes)
    }
}

/// A type-erased view of a domain's slots.
pub trait SlotsView: Debug + Send + Sync {
    /// The slots in which the domain has state, ascending.
    fn slots(&self) -> Vec<Slot>;

    /// Whether the domain has state in the slot.
    fn has(&self, slot: Slot) -> bool;

    /// Appends one slot's state, or the default state if the slot is empty.
    fn encode_slot(&self, slot: Slot, out: &mut Vec<u8>) -> Result<(), CodecError>;
}

impl<T: SlotState> SlotsView for SlotMap<T> {
    fn slots(&self) -> Vec<Slot> {
        let used = self.iter().filter(|(_, state)| !state.is_unused());
        used.map(|(slot, _)| slot).collect()
    }

    fn has(&self, slot: Slot) -> bool {
        self.get(slot).is_some_and(|state| !state.is_unused())
    }

    fn encode_slot(&self, slot: Slot, out: &mut Vec<u8>) -> Result<(), CodecError> {
        match self.get(slot) {
            Some(state) => state.encode(out),
            None => T::default().encode(out),
        }
    }
}

/// Decodes one slot's state at the start of `bytes`, and returns the remaining bytes.
pub fn restore_slot<'a, T: SlotState>(
    slots: &mut SlotMap<T>,
    slot: Slot,
    bytes: &'a [u8],
) -> Result<&'a [u8], CodecError> {
    let (state, rest) = T::decode(bytes)?;
    *slots.get_mut(slot) = state;
    Ok(rest)
}

/// An entity's logical size, or 0 if it does not exist. Traverses the entity, so use it only for small ones.
pub fn bytes_in<K: Ord, V: Serialize>(entities: Option<&Entities<K, Named<V>>>, id: &K) -> u64 {
    let entity = entities.and_then(|entities| entities.get(id));
    entity.map_or(0, |entity| logical_size(&entity.0))
}

pub fn ids_in<K, V>(entities: Option<&Entities<K, V>>, id_of: fn(&K) -> Uuid) -> Vec<Uuid> {
    entities
        .into_iter()
        .flat_map(BTreeMap::keys)
        .map(id_of)
        .collect()
}

/// Removes an entry, and frees the map's last node with its last entry. `BTreeMap::remove` keeps that node.
pub fn remove_and_free<K: Ord, V>(map: &mut BTreeMap<K, V>, key: &K) -> Option<V> {
    let removed = map.remove(key);
    if map.is_empty() {
        *map = BTreeMap::new();
    }
    removed
}

/// Removes an entity. A slot that becomes empty is cleared, so that snapshots omit it.
pub fn take_entity<K: Clone + Ord, V>(slots: &mut SlotMap<Entities<K, V>>, slot: Slot, id: &K) {
    let entities = slots.get_mut(slot);
    entities.remove(id);
    if entities.is_empty() {
        slots.clear(slot);
    }
}

/// Appends each entity with its ID, without a count.
pub fn encode_entities<K: Serialize, V: Serialize>(
    entities: &Entities<K, V>,
    out: &mut Vec<u8>,
) -> Result<(), CodecError> {
    for entry in entities {
        codec::encode_into(&entry, out)?;
    }
    Ok(())
}

/// Decodes `count` entities at the start of `bytes`, and returns them with the remaining bytes.
pub fn decode_entities<K, V>(
    count: u64,
    bytes: &[u8],
) -> Result<(Entities<K, V>, &[u8]), CodecError>
where
    K: DeserializeOwned + Ord,
    V: DeserializeOwned,
{
    let mut entities = Entities::new();
    let mut rest = bytes;
    for _ in 0..count {
        let ((id, entity), after) = codec::decode_prefix(rest)?;
        entities.insert(id, Arc::new(entity));
        rest = after;
    }
    Ok((entities, rest))
}
