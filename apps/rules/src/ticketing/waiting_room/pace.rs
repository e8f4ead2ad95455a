//! Limits a room's admissions to the pace at which its buyers can get payment pages. The event's orders store that pace.

use grid_core::Timestamp;

use super::index::RoomIndex;
use super::messages::Phase;
use super::space::WaitingRoomDomain;
use super::state::Room;
use crate::ids::EventId;
use crate::ticketing::box_office::BoxOfficeDomain;

impl WaitingRoomDomain {
    /// Books the credit that a room has earned so far. Call it before the room's rate changes.
    pub(crate) fn settle_credit(&mut self, now: Timestamp, event_id: EventId) {
        if let Some(writer) = self.writer(event_id) {
            writer.room.credit = writer.room.credit_at(now, writer.room.rate(writer.index));
            writer.room.credited_at = now;
        }
    }

    pub(crate) fn set_pace(
        &mut self,
        box_office: &BoxOfficeDomain,
        event_id: EventId,
        per_minute: Option<u32>,
    ) {
        if let Some(index) = self.indexes.get_mut(&event_id) {
            index.pace_per_minute = per_minute;
            self.refresh_admission(box_office, event_id);
        }
    }

    /// The rooms that have no pace, or have users to admit.
    pub(crate) fn needing_pace(&self) -> impl Iterator<Item = EventId> + '_ {
        self.event_ids().filter(|event_id| {
            self.room(*event_id).is_some_and(|(room, index)| {
                index.pace_per_minute.is_none() || (room.is_admitting() && index.waiting > 0)
            })
        })
    }

    /// The rate per minute at which a room would admit users in the next second without a pace, and how many users have bought.
    pub(crate) fn flow(
        &self,
        box_office: &BoxOfficeDomain,
        event_id: EventId,
    ) -> Option<(u32, u32)> {
        let (room, index) = self.room(event_id)?;
        let passes = match room.is_admitting() {
            true => room.available_passes(index.waiting, &box_office.on_sale_status(event_id)?),
            false => 0,
        };
        let per_minute = room.rate_per_minute.min(passes.saturating_mul(60));
        Some((per_minute, room.counts.bought))
    }
}

impl Room {
    pub(super) fn is_admitting(&self) -> bool {
        self.phase == Phase::Open && !self.control.is_paused && !self.is_halted()
    }

    /// The admissions per minute: the host's rate, or the pace if that is lower. It may be 0.
    pub(super) fn rate(&self, index: &RoomIndex) -> u32 {
        let pace = index.pace_per_minute.unwrap_or(u32::MAX);
        self.rate_per_minute.min(pace)
    }
}
