//! Indexes over a room's state. They are not in snapshots: a restore rebuilds them, and the invariant check
//! compares them with a recount.

use grid_core::{ShardedMap, Timestamp};

use super::departures::DepartedRanks;
use super::messages::Phase;
use super::state::{Room, Stage};
use crate::ids::UserId;

#[derive(Debug, Default)]
pub(super) struct RoomIndex {
    /// The number of each user's newest entry.
    pub(super) numbers: ShardedMap<UserId, u32>,
    /// By number: the rank of an early entry. Filled when the room opens.
    pub(super) ranks: Vec<u32>,
    /// Filled when the room opens.
    pub(super) departed: DepartedRanks,
    pub(super) waiting: u32,
    /// A copy of the limit on admissions that the event's orders store.
    pub(super) pace_per_minute: Option<u32>,
    /// The room's entry in the space's deadlines.
    pub(super) due: Option<Timestamp>,
}

impl RoomIndex {
    /// Builds the index of a room. The caller sets `due` and the pace.
    pub(super) fn new(room: &Room) -> Self {
        let mut index = Self::default();
        for (number, entry) in (0..).zip(room.entries.iter()) {
            index.numbers.insert(entry.user, number);
            index.waiting += u32::from(entry.stage == Stage::Waiting);
        }
        if room.phase == Phase::Open {
            index.open(room);
        }
        index
    }

    /// Indexes the ranks that the lottery has drawn.
    pub(super) fn open(&mut self, room: &Room) {
        self.ranks = vec![0; room.lottery.order.len()];
        for (rank, number) in (0..).zip(room.lottery.order.iter()) {
            if let Some(of_number) = self.ranks.get_mut(*number as usize) {
                *of_number = rank;
            }
        }
        self.departed = DepartedRanks::with_len(room.entries.len());
        for (number, entry) in (0..).zip(room.entries.iter()) {
            if entry.stage == Stage::Left {
                let rank = self.ranks.get(number as usize).copied();
                self.departed.leave(rank.unwrap_or(number));
            }
        }
    }

    /// The rank of an entry, where it is known.
    pub(super) fn rank_of(&self, room: &Room, number: u32) -> Option<u32> {
        match room.phase {
            Phase::Open => Some(self.ranks.get(number as usize).copied().unwrap_or(number)),
            Phase::Sealed => (number >= room.lottery.early).then_some(number),
            Phase::Gathering => None,
        }
    }
}
