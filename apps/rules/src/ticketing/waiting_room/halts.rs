//! Makes a room follow its on-sale, since [`LEVEL_FAIR_ON_SALE`].
//!
//! While no seat is on sale, the room is *halted*: it draws no order and admits nobody. Open passes are renewed instead of expiring,
//! and begin anew when the on-sale continues. They expire only if it has ended or the event is cancelled.

use grid_core::Timestamp;

use super::messages::{Change, Phase};
use super::space::{RoomWriter, WaitingRoomDomain};
use super::state::Room;
use crate::common::outage;
use crate::feature_level::LEVEL_FAIR_ON_SALE;
use crate::ids::EventId;
use crate::messages::Context;
use crate::ticketing::box_office::{BoxOfficeDomain, OnSaleStatus};

impl WaitingRoomDomain {
    /// Call it after an edit that may have stopped or opened the on-sale, or changed its seats.
    pub(crate) fn follow_sale(
        &mut self,
        context: Context,
        box_office: &BoxOfficeDomain,
        event_id: EventId,
    ) {
        if let Some(sale) = box_office.on_sale_status(event_id) {
            if let Some(mut writer) = self.following(context, event_id) {
                writer.follow_sale(context, &sale, event_id);
            }
            self.update_deadline(event_id, &sale);
        }
    }

    /// Halts an event's room for good.
    pub(crate) fn cancel(
        &mut self,
        context: Context,
        box_office: &BoxOfficeDomain,
        event_id: EventId,
    ) {
        if let Some(writer) = self.following(context, event_id) {
            writer.room.control.extras.is_cancelled = true;
            self.follow_sale(context, box_office, event_id);
        }
    }

    /// A draw at the start of the on-sale moves with that start. Any other draw moves only so that it does not precede the start.
    pub(crate) fn move_draw(
        &mut self,
        context: Context,
        event_id: EventId,
        (from, to): (Timestamp, Timestamp),
    ) {
        let Some(RoomWriter { room, .. }) = self.following(context, event_id) else {
            return;
        };
        let follows = room.opens_at == from || room.opens_at < to;
        if room.phase == Phase::Gathering && follows && room.opens_at != to {
            room.opens_at = to;
            context.emit(Change::DrawMoved {
                event_id,
                opens_at: to,
            });
        }
    }

    /// Renews an event's passes if the oldest would expire in an outage, and returns whether it did. All get one expiry, so none
    /// is renewed if a newer one outlasts the event's start.
    pub(super) fn postpone_expiry(
        &mut self,
        context: Context,
        box_office: &BoxOfficeDomain,
        event_id: EventId,
    ) -> bool {
        let now = context.now();
        let until = self.room(event_id).and_then(|(room, _)| {
            let due = room
                .next_expiry()
                .filter(|at| *at <= now && room.passes_open > 0)?;
            let newest = room.batches.last()?.expires_at;
            let until = outage::postponed(context, due)?.max(newest);
            let until = until.min(box_office.starts_at(event_id)?);
            (until > now && until >= newest).then_some(until)
        });
        if let Some(until) = until
            && let Some(mut writer) = self.writer(event_id)
        {
            writer.renew_passes_until(context, event_id, until);
        }
        until.is_some()
    }

    /// In ascending order of their slots.
    pub(crate) fn event_ids(&self) -> impl Iterator<Item = EventId> + '_ {
        let rooms = self.slots.iter().flat_map(|(_, rooms)| rooms.keys());
        rooms.copied()
    }

    fn following(&mut self, context: Context, event_id: EventId) -> Option<RoomWriter<'_>> {
        (context.feature_level() >= LEVEL_FAIR_ON_SALE).then(|| self.writer(event_id))?
    }
}

impl RoomWriter<'_> {
    pub(super) fn follow_sale(&mut self, context: Context, sale: &OnSaleStatus, event_id: EventId) {
        let (room, now) = (&mut *self.room, context.now());
        let extras = &mut room.control.extras;
        let awaits_draw = room.phase == Phase::Gathering && now < room.opens_at;
        let halts = extras.is_cancelled || !(sale.is_open(now) || awaits_draw);
        let was_halted = std::mem::replace(&mut extras.halted_at, halts.then_some(now)).is_some();
        if halts == was_halted {
            return;
        }
        (room.credit, room.credited_at) = (0, now);
        if halts {
            context.emit(Change::Halted { event_id });
        } else {
            context.emit(Change::Continued { event_id });
            self.renew_passes(context, event_id);
        }
    }

    /// Gives every open pass its whole lifetime from now on.
    pub(super) fn renew_passes(&mut self, context: Context, event_id: EventId) {
        self.renew_passes_until(context, event_id, context.now() + self.room.pass_ms);
    }

    fn renew_passes_until(&mut self, context: Context, event_id: EventId, expires_at: Timestamp) {
        let room = &mut *self.room;
        if room.passes_open == 0 {
            return;
        }
        for number in room.batches_expired as usize..room.batches.len() {
            if let Some(batch) = room.batches.get_mut(number) {
                batch.expires_at = expires_at;
            }
        }
        context.emit(Change::PassesRenewed {
            event_id,
            expires_at,
        });
    }
}

impl Room {
    pub(super) fn is_halted(&self) -> bool {
        self.control.extras.halted_at.is_some()
    }

    /// Whether open passes cannot buy now, but may be able to later: the on-sale may continue, or tickets may be returned.
    pub(super) fn passes_must_wait(&self, sale: &OnSaleStatus, now: Timestamp) -> bool {
        let is_over = self.control.extras.is_cancelled || sale.has_ended(now);
        self.passes_open > 0 && !is_over && (self.is_halted() || sale.unsold == 0)
    }

    /// When a halted room's on-sale starts by itself. An edit reports any other start.
    pub(super) fn continues_at(&self, sale: &OnSaleStatus) -> Option<Timestamp> {
        let halted_at = self.control.extras.halted_at?;
        (halted_at < sale.on_sale_at).then_some(sale.on_sale_at)
    }
}
