//! Indexes over a room's state. They are not in snapshots: a restore rebuilds them, and the invariant check
//! compares them with a recount.

use std::collections::BTreeMap;

use grid_core::{ShardedMap, Timestamp};

use super::control::Transfer;
use super::departures::DepartedRanks;
use super::lottery::{self, Pseudonym};
use super::messages::Phase;
use super::state::{Room, Stage};
use crate::ids::{EventId, UserId};

#[derive(Debug, Default)]
pub(super) struct RoomIndex {
    /// The number of the entry that each user got last, unless it was transferred since.
    pub(super) numbers: ShardedMap<UserId, u32>,
    /// How often each user has joined, for those who have joined again.
    pub(super) rejoins: BTreeMap<UserId, u8>,
    /// By the number of a transferred entry: the user who joined, and how many transfers there were.
    pub(super) transferred: BTreeMap<u32, (UserId, u8)>,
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
        let transfers = &room.control.extras.transfers;
        let mut first_holders = BTreeMap::new();
        for transfer in transfers.iter() {
            first_holders
                .entry(transfer.number)
                .or_insert(transfer.from);
        }
        let mut transfers = transfers.iter().peekable();
        for (number, entry) in (0..).zip(room.entries.iter()) {
            index.add(*first_holders.get(&number).unwrap_or(&entry.user), number);
            index.waiting += u32::from(entry.stage == Stage::Waiting);
            while let Some(transfer) = transfers.next_if(|it| it.entries == number + 1) {
                index.transfer(transfer);
            }
        }
        if room.phase == Phase::Open {
            index.open(room);
        }
        index
    }

    pub(super) fn add(&mut self, user: UserId, number: u32) {
        if self.numbers.insert(user, number).is_some() {
            let joins = self.rejoins.entry(user).or_insert(1);
            *joins = joins.saturating_add(1);
        }
    }

    pub(super) fn transfer(&mut self, transfer: &Transfer) {
        self.numbers.remove(&transfer.from);
        self.numbers.insert(transfer.to, transfer.number);
        let known = self.transferred.entry(transfer.number);
        let (_, count) = known.or_insert((transfer.from, 0));
        *count = count.saturating_add(1);
        // Giving a place away must not make room for another join.
        let joins = self.rejoins.entry(transfer.from).or_insert(0);
        *joins = joins.saturating_add(1);
    }

    /// The entry's name in the published list, which does not change with its holder.
    pub(super) fn pseudonym(&self, room: &Room, event_id: EventId, number: u32) -> Pseudonym {
        let first = self.transferred.get(&number).map(|(user, _)| *user);
        let user = first.or_else(|| Some(room.entry(number)?.user));
        let user = user.map(|user| user.0).unwrap_or_default();
        lottery::pseudonym(&room.lottery.salt, event_id.0, user)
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
