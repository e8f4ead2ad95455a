//! The space of waiting rooms: the state, the dispatch of commands, deadlines, views and restore.

use grid_core::{CodecError, CowVec, FixedHashMap, Slot, SlotMap, Timestamp};
use uuid::Uuid;

use super::control::Control;
use super::index::RoomIndex;
use super::lottery::{self, LIST_DIGEST_START};
use super::messages::{
    Change, Command, Counts, ENTRIES_MAX, NewRoom, OVERSUBSCRIPTION_PERCENT_MAX,
    OVERSUBSCRIPTION_PERCENT_MIN, PASS_MS_MAX, PASS_MS_MIN, Phase, RATE_PER_MINUTE_MAX, Rejection,
    Reply, SecretChoice,
};
use super::state::{Lottery, Room, RoomSlot, room_mut};
use crate::common::deadlines::{Deadlines, scheduled_by};
use crate::common::slots::{SlotState, SlotsView};
use crate::common::weight::times;
use crate::domain::Domain;
use crate::feature_level::LEVEL_REPAIRS;
use crate::ids::{Actor, EventId, UserId};
use crate::messages::Context;
use crate::ticketing::box_office::{BoxOfficeDomain, OnSaleStatus};

/// The logical size of an empty room, and of each user and each batch in it.
const ROOM_BYTES: u64 = 256;
const ENTRY_BYTES: u64 = 24;
const TRANSFER_BYTES: u64 = 48;

/// All waiting rooms of a partition; each lives in the slot of its event.
///
/// Invariants: every room has an index, equal to a fresh one; `deadlines` has each room's next one.
#[derive(Debug, Default)]
pub struct WaitingRoomDomain {
    pub(super) slots: SlotMap<RoomSlot>,
    pub(super) indexes: FixedHashMap<EventId, RoomIndex>,
    pub(super) deadlines: Deadlines<EventId>,
}

/// A room for writing, with its index.
pub(super) struct RoomWriter<'a> {
    pub(super) room: &'a mut Room,
    pub(super) index: &'a mut RoomIndex,
}

scheduled_by!(WaitingRoomDomain.deadlines);

impl WaitingRoomDomain {
    /// Applies one command, given the current state of the box office. A rejection changes nothing.
    pub fn apply(
        &mut self,
        context: Context,
        box_office: &BoxOfficeDomain,
        command: Command,
    ) -> Result<Reply, Rejection> {
        let event_id = command.event_id();
        let sale = box_office
            .on_sale_status(event_id)
            .ok_or(Rejection::EventNotFound)?;
        let reply = match command {
            Command::Create { by, room } => self.create(context, &sale, by, &room),
            // The command carries no roles, so a manager needs rights in the draft too.
            Command::Join { user, .. }
                if context.feature_level() >= LEVEL_REPAIRS
                    && !box_office.is_visible(event_id, Actor::new(user, false)) =>
            {
                Err(Rejection::EventNotFound)
            }
            Command::Join { user, .. } => self.join(context, &sale, event_id, user),
            Command::Leave { user, .. } => self.leave(context, event_id, user),
            Command::Open { by, secret, .. } => {
                self.check_host(&sale, event_id, by)?;
                self.open_now(context, &sale, event_id, secret)
            }
            Command::Pause { by, .. } => {
                self.check_host(&sale, event_id, by)?;
                self.set_paused(context, event_id, by.user, true)
            }
            Command::Resume { by, .. } => {
                self.check_host(&sale, event_id, by)?;
                self.set_paused(context, event_id, by.user, false)
            }
            Command::SetRate {
                by,
                rate_per_minute,
                ..
            } => {
                self.check_host(&sale, event_id, by)?;
                self.set_rate(context, event_id, by.user, rate_per_minute)
            }
        };
        self.update_deadline(event_id, &sale);
        reply
    }

    fn check_host(
        &self,
        sale: &OnSaleStatus,
        event_id: EventId,
        by: Actor,
    ) -> Result<(), Rejection> {
        if !self.indexes.contains_key(&event_id) {
            return Err(Rejection::RoomNotFound);
        }
        if by.user != sale.host && !by.is_manager {
            return Err(Rejection::Forbidden);
        }
        Ok(())
    }

    fn create(
        &mut self,
        context: Context,
        sale: &OnSaleStatus,
        by: Actor,
        new: &NewRoom,
    ) -> Result<Reply, Rejection> {
        let event_id = new.event_id;
        if by.user != sale.host && !by.is_manager {
            return Err(Rejection::Forbidden);
        }
        if self.indexes.contains_key(&event_id) {
            return Err(Rejection::RoomExists);
        }
        check_terms(new)?;
        let opens_at = new.opens_at.unwrap_or(sale.on_sale_at);
        if opens_at < sale.on_sale_at {
            let rule = "opens_at: not before the sale begins".to_owned();
            return Err(Rejection::Invalid(rule));
        }
        let (commitment, secret) = match &new.secret {
            SecretChoice::Kept(secret) => (lottery::commitment(secret), Some(*secret)),
            SecretChoice::Withheld { commitment } => (*commitment, None),
        };
        let room = Room {
            opens_at,
            pass_ms: new.pass_ms,
            oversubscription_percent: new.oversubscription_percent,
            entries_max: new.entries_max,
            rate_per_minute: new.rate_per_minute,
            phase: Phase::Gathering,
            control: Control::default(),
            lottery: Lottery {
                commitment,
                secret,
                salt: new.salt,
                list_digest: LIST_DIGEST_START,
                early: 0,
                entropy: None,
                sealed_index: 0,
                seed: None,
                order: CowVec::default(),
            },
            entries: CowVec::default(),
            next_rank: 0,
            batches: CowVec::default(),
            batches_expired: 0,
            passes_open: 0,
            counts: Counts::default(),
            credit: 0,
            credited_at: context.now(),
        };
        context.emit(Change::RoomCreated {
            event_id,
            by: by.user,
            opens_at: room.opens_at,
            rate_per_minute: room.rate_per_minute,
            pass_ms: room.pass_ms,
            oversubscription_percent: room.oversubscription_percent,
            entries_max: room.entries_max,
            commitment,
        });
        self.indexes.insert(event_id, RoomIndex::default());
        let slot = self.slots.get_mut(Slot::of(event_id.0));
        slot.insert(event_id, room.into());
        Ok(Reply::Created { commitment })
    }

    /// When an event's room starts admitting users; `None` if there is no room or admission is paused.
    pub(crate) fn admits_from(&self, event_id: EventId) -> Option<Timestamp> {
        let (room, _) = self.room(event_id)?;
        (!room.control.is_paused).then_some(room.opens_at)
    }

    /// Whether a buyer may hold seats of an event: it has no waiting room, or the buyer has a pass.
    #[must_use]
    pub fn may_hold(&self, event_id: EventId, buyer: UserId, now: Timestamp) -> bool {
        if self.indexes.is_empty() {
            return true;
        }
        match self.room(event_id) {
            Some((room, index)) => room
                .pass_expiry(index, buyer)
                .is_some_and(|expires_at| now < expires_at),
            None => true,
        }
    }

    pub(crate) fn is_overdue(&self, entity: Uuid, now: Timestamp) -> bool {
        self.deadlines.is_overdue(entity, now)
    }

    /// Fires the earliest deadline.
    pub(crate) fn fire_next(&mut self, context: Context, box_office: &BoxOfficeDomain) {
        let Some(&(at, event_id)) = self.deadlines.first() else {
            return;
        };
        match box_office.on_sale_status(event_id) {
            Some(sale) => {
                if !self.postpone_expiry(context, box_office, event_id) {
                    self.step(context, &sale, event_id);
                }
                self.update_deadline(event_id, &sale);
            }
            // Not expected: a room does not outlive its event.
            None => {
                self.deadlines.remove(&(at, event_id));
            }
        }
    }

    /// Recomputes the room's next deadline from its state and that of the on-sale.
    pub(super) fn update_deadline(&mut self, event_id: EventId, sale: &OnSaleStatus) {
        let due = match self.room(event_id) {
            Some((room, index)) => room.next_due(index, sale),
            None => return,
        };
        let Some(index) = self.indexes.get_mut(&event_id) else {
            return;
        };
        let before = std::mem::replace(&mut index.due, due);
        if before != due {
            if let Some(at) = before {
                self.deadlines.remove(&(at, event_id));
            }
            if let Some(at) = due {
                self.deadlines.insert((at, event_id));
            }
        }
    }

    /// Sets the deadlines of a slot's rooms, after both the rooms and their events were restored.
    ///
    /// # Errors
    /// When there is a room without an event; the space must then be dropped.
    pub(crate) fn schedule_slot(
        &mut self,
        box_office: &BoxOfficeDomain,
        slot: Slot,
    ) -> Result<(), CodecError> {
        let rooms = self
            .slots
            .get(slot)
            .into_iter()
            .flat_map(|rooms| rooms.keys());
        let events: Vec<EventId> = rooms.copied().collect();
        for event_id in events {
            let sale = box_office.on_sale_status(event_id).ok_or_else(|| {
                CodecError::Decode(format!("there is a room for {event_id}, and no such event"))
            })?;
            self.update_deadline(event_id, &sale);
        }
        Ok(())
    }

    pub(super) fn room(&self, event_id: EventId) -> Option<(&Room, &RoomIndex)> {
        let index = self.indexes.get(&event_id)?;
        let slot = self.slots.get(Slot::of(event_id.0))?;
        Some((slot.get(&event_id)?, index))
    }

    pub(super) fn writer(&mut self, event_id: EventId) -> Option<RoomWriter<'_>> {
        Some(RoomWriter {
            index: self.indexes.get_mut(&event_id)?,
            room: room_mut(&mut self.slots, event_id)?,
        })
    }
}

impl Domain for WaitingRoomDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let (rooms, rest) = RoomSlot::decode(bytes)?;
        if rooms.is_empty() {
            return Ok(rest);
        }
        for (event_id, room) in &rooms {
            let violation =
                |problem: String| CodecError::Decode(format!("room of {event_id}: {problem}"));
            room.check().map_err(violation)?;
            self.indexes.insert(*event_id, RoomIndex::new(room));
        }
        *self.slots.get_mut(slot) = rooms;
        Ok(rest)
    }

    fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64 {
        let room = self
            .slots
            .get(slot)
            .and_then(|rooms| rooms.get(&EventId(entity)));
        room.map_or(0, |room| {
            ROOM_BYTES
                + times(room.entries.len() + room.batches.len(), ENTRY_BYTES)
                + times(room.control.extras.transfers.len(), TRANSFER_BYTES)
        })
    }
}

impl Command {
    /// The event that the room is for.
    #[must_use]
    pub fn event_id(&self) -> EventId {
        match self {
            Self::Create { room, .. } => room.event_id,
            Self::Join { event_id, .. }
            | Self::Leave { event_id, .. }
            | Self::Open { event_id, .. }
            | Self::Pause { event_id, .. }
            | Self::Resume { event_id, .. }
            | Self::SetRate { event_id, .. } => *event_id,
        }
    }
}

fn check_terms(room: &NewRoom) -> Result<(), Rejection> {
    check_rate(room.rate_per_minute)?;
    let percents = OVERSUBSCRIPTION_PERCENT_MIN..=OVERSUBSCRIPTION_PERCENT_MAX;
    if !percents.contains(&room.oversubscription_percent) {
        return Err(Rejection::Invalid(format!(
            "oversubscription_percent: between {OVERSUBSCRIPTION_PERCENT_MIN} and {OVERSUBSCRIPTION_PERCENT_MAX}"
        )));
    }
    if !(PASS_MS_MIN..=PASS_MS_MAX).contains(&room.pass_ms) {
        return Err(Rejection::Invalid(format!(
            "pass_ms: between {PASS_MS_MIN} and {PASS_MS_MAX}"
        )));
    }
    if !(1..=ENTRIES_MAX).contains(&room.entries_max) {
        return Err(Rejection::Invalid(format!(
            "entries_max: between 1 and {ENTRIES_MAX}"
        )));
    }
    Ok(())
}

pub(super) fn check_rate(rate_per_minute: u32) -> Result<(), Rejection> {
    if (1..=RATE_PER_MINUTE_MAX).contains(&rate_per_minute) {
        return Ok(());
    }
    let rule = format!("rate_per_minute: between 1 and {RATE_PER_MINUTE_MAX}");
    Err(Rejection::Invalid(rule))
}
