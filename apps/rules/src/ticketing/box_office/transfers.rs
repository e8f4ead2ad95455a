//! The original buyers of transferred tickets. A ticket counts towards its buyer's limit for as long as it is valid, so that
//! transferring tickets does not make room for more.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::index::EventIndex;
use super::messages::SeatIndex;
use super::state::Event;
use crate::ids::UserId;

impl Event {
    /// The original buyer of each seat whose ticket another user holds.
    pub(super) fn original_buyers(&self) -> Option<&BTreeMap<SeatIndex, UserId>> {
        Some(&self.head.extras.as_ref()?.original_buyers)
    }

    pub(super) fn original_buyer(&self, seat: SeatIndex) -> Option<UserId> {
        self.original_buyers()?.get(&seat).copied()
    }

    /// How many valid tickets each buyer has transferred.
    pub(super) fn count_transferred(&self) -> BTreeMap<UserId, u32> {
        let mut counts = BTreeMap::new();
        for buyer in self
            .original_buyers()
            .into_iter()
            .flat_map(BTreeMap::values)
        {
            *counts.entry(*buyer).or_default() += 1;
        }
        counts
    }

    /// Records the original buyer of a seat that has none recorded. An event from before feature level 15 records nothing until it
    /// is edited: creating its extras would give its on-sale an end.
    pub(super) fn set_original_buyer(
        &mut self,
        index: &mut EventIndex,
        seat: SeatIndex,
        buyer: UserId,
    ) {
        if let Some(extras) = &mut self.head.extras {
            Arc::make_mut(&mut extras.original_buyers).insert(seat, buyer);
            *index.transferred.entry(buyer).or_default() += 1;
        }
    }

    pub(super) fn clear_original_buyer(&mut self, index: &mut EventIndex, seat: SeatIndex) {
        let Some(buyer) = self.original_buyer(seat) else {
            return;
        };
        Arc::make_mut(&mut self.extras_mut().original_buyers).remove(&seat);
        match index.transferred.get_mut(&buyer) {
            Some(count) if *count > 1 => *count -= 1,
            _ => _ = index.transferred.remove(&buyer),
        }
    }
}
