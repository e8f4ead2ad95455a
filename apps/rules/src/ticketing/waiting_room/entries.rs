//! Joining and leaving a room, and ending a pass early.

use grid_core::Timestamp;

use super::index::RoomIndex;
use super::lottery;
use super::messages::{Change, PassEnd, Phase, Rejection, Reply};
use super::space::{RoomWriter, WaitingRoomDomain};
use super::state::{Entry, Room, Stage};
use crate::feature_level::LEVEL_FAIR_ON_SALE;
use crate::ids::{EventId, UserId};
use crate::messages::Context;
use crate::ticketing::box_office::{BoxOfficeDomain, OnSaleStatus};

impl WaitingRoomDomain {
    /// Adds the user to the end of the queue, or returns their current place.
    pub(super) fn join(
        &mut self,
        context: Context,
        sale: &OnSaleStatus,
        event_id: EventId,
        user: UserId,
    ) -> Result<Reply, Rejection> {
        let RoomWriter { room, index } = self.writer(event_id).ok_or(Rejection::RoomNotFound)?;
        if let Some(number) = room.open_entry(index, user) {
            return Ok(Reply::Joined(room.place(index, event_id, number)));
        }
        room.check_joinable(context, sale)?;
        let number = room.append(index, event_id, user);
        context.emit(Change::Joined {
            event_id,
            user,
            number,
        });
        Ok(Reply::Joined(room.place(index, event_id, number)))
    }

    /// Whether the user waits or is admitted, so that joining only returns their place.
    pub(crate) fn has_place(&self, event_id: EventId, user: UserId) -> bool {
        let room = self.room(event_id);
        room.is_some_and(|(room, index)| room.open_entry(index, user).is_some())
    }

    /// Removes a waiting user from the queue, or ends an admitted user's pass.
    pub(super) fn leave(
        &mut self,
        context: Context,
        event_id: EventId,
        user: UserId,
    ) -> Result<Reply, Rejection> {
        let RoomWriter { room, index } = self.writer(event_id).ok_or(Rejection::RoomNotFound)?;
        let number = *index.numbers.get(&user).ok_or(Rejection::NotInRoom)?;
        match room.entry(number).map(|entry| entry.stage) {
            Some(Stage::Waiting) => {
                room.depart(index, number);
                context.emit(Change::Left {
                    event_id,
                    user,
                    number,
                });
            }
            Some(Stage::Admitted) => {
                room.end_pass(context, event_id, number, user, PassEnd::GivenBack);
            }
            _ => return Err(Rejection::NotInRoom),
        }
        Ok(Reply::Left)
    }

    /// Ends a buyer's pass, if they have one, after their purchase.
    pub fn on_purchase(
        &mut self,
        context: Context,
        box_office: &BoxOfficeDomain,
        event_id: EventId,
        buyer: UserId,
    ) {
        let Some(RoomWriter { room, index }) = self.writer(event_id) else {
            return;
        };
        if let Some(&number) = index.numbers.get(&buyer)
            && room.entry(number).map(|entry| entry.stage) == Some(Stage::Admitted)
        {
            room.end_pass(context, event_id, number, buyer, PassEnd::Bought);
        }
        self.refresh_admission(box_office, event_id);
    }

    /// Reschedules admission after the number of unsold seats has changed.
    pub(crate) fn refresh_admission(&mut self, box_office: &BoxOfficeDomain, event_id: EventId) {
        if let Some(sale) = box_office.on_sale_status(event_id) {
            self.update_deadline(event_id, &sale);
        }
    }
}

impl Room {
    /// The number of the user's entry, if that waits or is admitted.
    pub(super) fn open_entry(&self, index: &RoomIndex, user: UserId) -> Option<u32> {
        let number = *index.numbers.get(&user)?;
        matches!(self.entry(number)?.stage, Stage::Waiting | Stage::Admitted).then_some(number)
    }

    pub(super) fn check_joinable(
        &self,
        context: Context,
        sale: &OnSaleStatus,
    ) -> Result<(), Rejection> {
        if self.control.extras.is_cancelled {
            return Err(Rejection::EventCancelled);
        }
        if context.feature_level() >= LEVEL_FAIR_ON_SALE && sale.has_ended(context.now()) {
            return Err(Rejection::OffSale);
        }
        if sale.unsold == 0 {
            return Err(Rejection::SoldOut);
        }
        let limit = self.entries_max;
        match self.entries.len() < limit as usize {
            true => Ok(()),
            false => Err(Rejection::RoomFull { limit }),
        }
    }

    /// Adds a waiting entry, and returns its number.
    pub(super) fn append(&mut self, index: &mut RoomIndex, event_id: EventId, user: UserId) -> u32 {
        let number = self.entries.len() as u32;
        if self.phase == Phase::Gathering {
            let pseudonym = lottery::pseudonym(&self.lottery.salt, event_id.0, user.0);
            self.lottery.list_digest =
                lottery::append_to_digest(&self.lottery.list_digest, &pseudonym);
        }
        self.entries.push(Entry {
            user,
            stage: Stage::Waiting,
        });
        index.add(user, number);
        index.waiting += 1;
        if self.phase == Phase::Open {
            index.departed.push();
        }
        number
    }

    /// Takes a waiting entry out of the queue.
    pub(super) fn depart(&mut self, index: &mut RoomIndex, number: u32) {
        self.set_stage(number, Stage::Left);
        self.counts.left += 1;
        index.waiting -= 1;
        if self.phase == Phase::Open
            && let Some(rank) = index.rank_of(self, number)
        {
            index.departed.leave(rank);
        }
    }

    fn end_pass(
        &mut self,
        context: Context,
        event_id: EventId,
        number: u32,
        user: UserId,
        reason: PassEnd,
    ) {
        let stage = match reason {
            PassEnd::Bought => {
                self.counts.bought += 1;
                Stage::Bought
            }
            PassEnd::GivenBack => {
                self.counts.given_back += 1;
                Stage::GivenBack
            }
        };
        self.set_stage(number, stage);
        self.passes_open -= 1;
        context.emit(Change::PassEnded {
            event_id,
            user,
            number,
            reason,
        });
    }

    /// Until when a user's pass lasts; `None` without an open one.
    pub(super) fn pass_expiry(&self, index: &RoomIndex, user: UserId) -> Option<Timestamp> {
        let number = *index.numbers.get(&user)?;
        match self.entry(number)?.stage {
            Stage::Admitted => {
                let rank = index.rank_of(self, number)?;
                Some(self.batch_of(rank)?.expires_at)
            }
            _ => None,
        }
    }
}
