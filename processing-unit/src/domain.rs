//! The interface of a domain: a set of entities stored by slot, with the rules that change them.

pub mod message;
pub mod parts;
pub mod records;
pub mod set;
pub mod unread_messages;

use grid_core::{CodecError, Slot};
use uuid::Uuid;

use crate::common::slots::SlotsView;

/// The operations that every domain supports: snapshots, sizes and invariants.
pub trait Domain {
    /// Takes a snapshot view of all slots, at the cost of one pointer per slot.
    fn view(&self) -> Box<dyn SlotsView>;

    /// Decodes this domain's part of a slot from the start of `bytes`, rebuilds derived state, and returns the remaining bytes.
    ///
    /// # Errors
    /// If the bytes are not a valid part. The domain must then be dropped.
    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError>;

    /// The logical size of this domain's part of an entity, which lies in `slot`; 0 if it has none. See [`crate::budget`].
    ///
    /// Every command that adds data calls this, so a part without a small fixed bound keeps a running total. The result must be
    /// the same after a restore.
    fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64;

    /// The entities of a slot that may be large, which refill the [`WatchList`](crate::budget::WatchList) after a restore.
    /// Other entities enter it with their next command.
    fn large_entities(&self, _: Slot) -> Vec<Uuid> {
        Vec::new()
    }

    /// Checks the invariants that do not depend on other domains.
    ///
    /// # Errors
    /// The first violated invariant.
    fn check_invariants(&self) -> Result<(), String> {
        Ok(())
    }
}
