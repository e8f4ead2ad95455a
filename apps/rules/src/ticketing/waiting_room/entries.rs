//! Joining and leaving a room, and ending a pass early.

use grid_core::Timestamp;

use super::index::RoomIndex;
use super::lottery;
use super::messages::{Change, PassEnd, Phase, Rejection, Reply};
use super::space::{RoomWriter, WaitingRoomSpace};
use super::state::{Entry, Room, Stage};
use crate::ids::{EventId, UserId};
use crate::messages::Context;
use crate::ticketing::box_office::{BoxOfficeSpace, OnSaleStatus};

impl WaitingRoomSpace {
    /// Adds the user to the end of the queue, or returns their current place.
    pub(super) fn join(
        &mut self,
        context: Context,
        sale: &OnSaleStatus,
        event_id: EventId,
        user: UserId,
    ) -> Result<Reply, Rejection> {
        let RoomWriter { room, index } = self.writer(event_id).ok_or(Rejection::RoomNotFound)?;
        if let Some(&number) = index.numbers.get(&user)
            && let Some(entry) = room.entry(number)
            && matches!(entry.stage, Stage::Waiting | Stage::Admitted)
        {
            return Ok(Reply::Joined(room.place(index, event_id, number, user)));
        }
        if sale.unsold == 0 {
            return Err(Rejection::SoldOut);
        }
        let limit = room.entries_max;
        let number = room.entries.len() as u32;
        if number >= limit {
            return Err(Rejection::RoomFull { limit });
        }
        if room.phase == Phase::Gathering {
            let pseudonym = lottery::pseudonym(&room.lottery.salt, event_id.0, user.0);
            room.lottery.list_digest =
                lottery::append_to_digest(&room.lottery.list_digest, &pseudonym);
        }
        room.entries.push(Entry {
            user,
            stage: Stage::Waiting,
        });
        index.numbers.insert(user, number);
        index.waiting += 1;
        if room.phase == Phase::Open {
            index.departed.push();
        }
        context.emit(Change::Joined {
            event_id,
            user,
            number,
        });
        Ok(Reply::Joined(room.place(index, event_id, number, user)))
    }

    /// Whether the user waits or is admitted, so that joining only returns their place.
    pub(crate) fn has_place(&self, event_id: EventId, user: UserId) -> bool {
        let room = self.room(event_id);
        let entry = room.and_then(|(room, index)| room.entry(*index.numbers.get(&user)?));
        entry.is_some_and(|entry| matches!(entry.stage, Stage::Waiting | Stage::Admitted))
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
                room.set_stage(number, Stage::Left);
                room.counts.left += 1;
                index.waiting -= 1;
                if room.phase == Phase::Open
                    && let Some(rank) = index.rank_of(room, number)
                {
                    index.departed.leave(rank);
                }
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
        box_office: &BoxOfficeSpace,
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
    pub(crate) fn refresh_admission(&mut self, box_office: &BoxOfficeSpace, event_id: EventId) {
        if let Some(sale) = box_office.on_sale_status(event_id) {
            self.update_deadline(event_id, &sale);
        }
    }
}

impl Room {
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
