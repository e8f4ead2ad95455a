//! An event's seats with those who watch them on this gateway: they are told how seats stand, not each change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use grid_core::Cursor;
use processing_unit::UserId;
use processing_unit::box_office::{SeatIndex, SeatStates};

use super::board::Board;
use super::expired::ExpiredHolds;
use super::subscribers::Subscribers;
use crate::grid::EventLayout;
use crate::protocol::pace::Pace;

/// Seat changes that wait while an event's board is being loaded.
pub(super) const BOARD_BACKLOG_MAX: usize = 65_536;

#[derive(Debug)]
pub(super) struct EventTopic {
    pub(super) layout: Arc<EventLayout>,
    /// `None` while it is being loaded; changes then wait in `backlog`.
    pub(super) board: Option<Board>,
    backlog: Vec<(u64, SeatIndex, u8)>,
    /// Every change after this index was noted, in the backlog or on the board.
    known_from: u64,
    /// The board has every change up to this index, which may be ahead of the dispatch.
    pub(super) loaded_at: u64,
    pub(super) subscribers: Subscribers,
    /// Those of each pace have been told every change up to this index.
    pub(super) told: [u64; Pace::COUNT],
    pub(super) expired: ExpiredHolds,
}

/// What the grid told of an event's past: everything after an index.
#[derive(Debug)]
pub(super) struct EventPast {
    pub(super) from: u64,
    /// When each seat was changed last.
    pub(super) seats: BTreeMap<SeatIndex, u64>,
    pub(super) expired: ExpiredHolds,
}

/// The board of an event cannot be had just now; the client should try again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NoBoard;

impl EventTopic {
    /// An event that is watched from `position` on.
    pub(super) fn new(layout: Arc<EventLayout>, position: u64) -> Self {
        Self {
            layout,
            board: None,
            backlog: Vec::new(),
            known_from: position,
            loaded_at: 0,
            subscribers: Subscribers::default(),
            told: [position; Pace::COUNT],
            expired: ExpiredHolds::after(position),
        }
    }

    /// Takes the board: `seats` as they stood at `index`, then what waited. `position` is how far the
    /// dispatch is.
    pub(super) fn load(
        &mut self,
        seats: SeatStates,
        index: u64,
        position: u64,
    ) -> Result<(), NoBoard> {
        if self.board.is_some() {
            return Ok(());
        }
        if self.backlog.len() >= BOARD_BACKLOG_MAX {
            self.backlog = Vec::new();
            self.known_from = position;
        }
        if index < self.known_from {
            return Err(NoBoard);
        }
        let mut board = Board::new(Arc::clone(&self.layout), seats).ok_or(NoBoard)?;
        for (changed_at, seat, state) in std::mem::take(&mut self.backlog) {
            if changed_at > index {
                board.set(changed_at, seat, state);
            } else {
                board.touch(changed_at, seat);
            }
        }
        self.board = Some(board);
        self.loaded_at = index;
        Ok(())
    }

    /// Notes that the entry at `index` put a seat into a state.
    pub(super) fn set(&mut self, index: u64, seat: SeatIndex, state: u8) {
        match &mut self.board {
            // The board has it already; who watches may not.
            Some(board) if index <= self.loaded_at => board.touch(index, seat),
            Some(board) => board.set(index, seat, state),
            None if self.backlog.len() < BOARD_BACKLOG_MAX => {
                self.backlog.push((index, seat, state));
            }
            None => {}
        }
    }

    /// The seats that changed after a cursor and what the person was told since; `None` when that is not
    /// known here. `position` is how far the dispatch is.
    pub(super) fn since(
        &self,
        from: Cursor,
        user: UserId,
        position: u64,
    ) -> Option<(BTreeSet<SeatIndex>, Vec<Bytes>)> {
        let board = self.board.as_ref()?;
        // A cursor within an entry is followed by that entry's changes again, which does no harm.
        let after = match from.seq {
            u32::MAX => from.index,
            _ => from.index.saturating_sub(1),
        };
        // Which seats changed shortly before the board was read is known once the dispatch is there.
        let seats_from = match position < self.loaded_at {
            true => self.loaded_at,
            false => self.known_from,
        };
        if after < seats_from.max(self.expired.from()) {
            return None;
        }
        Some((board.changed_since(after), self.expired.of(user, from)))
    }

    /// Takes what the grid told of the past, up to the index `upto`.
    pub(super) fn extend_back(&mut self, past: EventPast, upto: u64) {
        self.expired.extend_back(past.expired, upto);
        let Some(board) = &mut self.board else {
            return;
        };
        if upto < self.known_from || past.from >= self.known_from {
            return;
        }
        for (seat, changed_at) in past.seats {
            board.touch(changed_at, seat);
        }
        self.known_from = past.from;
    }
}
