//! Reserving a place for a guest who must confirm an email address first, and giving a place another holder. Since
//! [`crate::LEVEL_FAIR_ON_SALE`]. The [origins](crate::ticketing::origin) of the buyers decide who may do either.

use super::control::Transfer;
use super::lottery::Pseudonym;
use super::messages::{Change, Phase, Reply};
use super::space::{RoomWriter, WaitingRoomDomain};
use super::state::Stage;
use crate::ids::{EventId, UserId};
use crate::messages::Context;
use crate::ticketing::box_office::BoxOfficeDomain;

impl WaitingRoomDomain {
    /// How often a user has joined, exact from two on. A place that the user gave away counts once more.
    pub(crate) fn joins_of(&self, event_id: EventId, user: UserId) -> u8 {
        let index = self.indexes.get(&event_id);
        index.map_or(0, |index| *index.rejoins.get(&user).unwrap_or(&0))
    }

    /// Whether joining would give the user a new entry. The following methods rely on that.
    pub(crate) fn would_add(
        &self,
        context: Context,
        box_office: &BoxOfficeDomain,
        event_id: EventId,
        user: UserId,
    ) -> bool {
        let found = self.room(event_id).zip(box_office.on_sale_status(event_id));
        found.is_some_and(|((room, index), sale)| {
            room.open_entry(index, user).is_none() && room.check_joinable(context, &sale).is_ok()
        })
    }

    /// Marks the moment of a guest's arrival with an entry that counts as left, so that it delays nobody. Returns whether it did.
    ///
    /// Before the draw there is no such entry: a script could make many, and confirm only the luckiest. Half of the room's capacity is
    /// kept free of them.
    pub(crate) fn reserve(&mut self, context: Context, event_id: EventId, user: UserId) -> bool {
        let Some(RoomWriter { room, index }) = self.writer(event_id) else {
            return false;
        };
        let may_reserve =
            room.phase == Phase::Open && room.entries.len() < room.entries_max as usize / 2;
        if may_reserve {
            let number = room.append(index, event_id, user);
            room.depart(index, number);
            context.emit(Change::Reserved {
                event_id,
                user,
                number,
            });
        }
        may_reserve
    }

    /// Lets the user wait with the entry that [`Self::reserve`] made. `None` if its turn has passed.
    pub(crate) fn take_reservation(
        &mut self,
        context: Context,
        box_office: &BoxOfficeDomain,
        event_id: EventId,
        user: UserId,
    ) -> Option<Reply> {
        let sale = box_office.on_sale_status(event_id)?;
        let RoomWriter { room, index } = self.writer(event_id)?;
        let number = *index.numbers.get(&user)?;
        // The entry came after the draw, so its rank is its number.
        let first = room.next_rank.max(room.lottery.early);
        if room.entry(number)?.stage != Stage::Left || number < first {
            return None;
        }
        room.set_stage(number, Stage::Waiting);
        room.counts.left -= 1;
        index.waiting += 1;
        index.departed.come_back(number);
        context.emit(Change::Joined {
            event_id,
            user,
            number,
        });
        let reply = Reply::Joined(room.place(index, event_id, number));
        self.update_deadline(event_id, &sale);
        Some(reply)
    }

    /// The holder of a place that waits or is admitted, and how often the place was transferred. After a restore from a backup,
    /// a number may belong to another entry, which has another pseudonym.
    pub(crate) fn holder_of(
        &self,
        event_id: EventId,
        (number, pseudonym): (u32, Pseudonym),
    ) -> Option<(UserId, u8)> {
        let (room, index) = self.room(event_id)?;
        let holder = room.entry(number)?.user;
        let is_open = room.open_entry(index, holder) == Some(number);
        let transfers = index
            .transferred
            .get(&number)
            .map_or(0, |(_, count)| *count);
        (is_open && index.pseudonym(room, event_id, number) == pseudonym)
            .then_some((holder, transfers))
    }

    /// Gives the open place of `from` to `to`, who gives up any other.
    pub(crate) fn transfer(
        &mut self,
        context: Context,
        box_office: &BoxOfficeDomain,
        event_id: EventId,
        (from, to): (UserId, UserId),
    ) -> Option<Reply> {
        let (room, index) = self.room(event_id)?;
        let number = room.open_entry(index, from)?;
        if from != to {
            self.remove(context, box_office, event_id, to);
            let RoomWriter { room, index } = self.writer(event_id)?;
            let transfer = Transfer {
                entries: room.entries.len() as u32,
                number,
                from,
                to,
            };
            room.entries.get_mut(number as usize)?.user = to;
            room.control.extras.transfers.push(transfer);
            index.transfer(&transfer);
            context.emit(Change::Transferred {
                event_id,
                number,
                from,
                to,
            });
        }
        let (room, index) = self.room(event_id)?;
        Some(Reply::Joined(room.place(index, event_id, number)))
    }

    /// Ends a user's place or pass. Returns whether they had one.
    pub(crate) fn remove(
        &mut self,
        context: Context,
        box_office: &BoxOfficeDomain,
        event_id: EventId,
        user: UserId,
    ) -> bool {
        let had_place = self.leave(context, event_id, user).is_ok();
        if had_place {
            self.refresh_admission(box_office, event_id);
        }
        had_place
    }
}
