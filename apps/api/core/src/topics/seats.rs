//! An event's seat topic on this gateway. Subscribers get the current seat states, not every change.

use std::collections::BTreeMap;

use app_rules::UserId;
use app_rules::ticketing::box_office::{Change, NewEvent, ReleaseReason, SeatIndex, SeatStates};
use bytes::Bytes;
use gateway::protocol::pace::Pace;
use gateway::topics::subscribers::Subscribers;
use grid_core::Cursor;
use tokio::time::Instant;

use super::board::{Board, MissedChanges};
use super::expired_holds::ExpiredHolds;
use super::layout::EventLayout;
use super::messages::hold_expired_message;
use crate::ticketing::views::each_seat;

/// The limit on seat changes that are buffered while an event's board loads.
pub(super) const BOARD_BACKLOG_MAX: usize = 65_536;

#[derive(Debug)]
pub(super) struct EventTopic {
    /// `None` while it is being loaded; changes then wait in `backlog`.
    pub(super) board: Option<Board>,
    backlog: Backlog,
    /// Every change after this index is recorded, in the backlog or on the board.
    known_from: u64,
    /// The board was loaded with every seat change up to this index, which may be ahead of the dispatch position.
    pub(super) loaded_at: u64,
    /// The board was loaded with every edit up to this index.
    hall_at: u64,
    pub(super) subscribers: Subscribers,
    /// For each pace, the index up to which its subscribers have been sent every change.
    pub(super) delivered: [u64; Pace::COUNT],
    /// For each compact pace, the earliest time of its next update.
    pub(super) paused_until: [Option<Instant>; Pace::COUNT],
    expired: ExpiredHolds,
}

#[derive(Debug, Default)]
struct Backlog {
    seats: Vec<(u64, SeatIndex, u8)>,
    /// The latest edit, which supersedes all earlier ones.
    edit: Option<(u64, Box<NewEvent>)>,
    /// Expired holds, whose messages need the board's seat labels. Never longer than `seats`.
    expired: Vec<(Cursor, Change)>,
    /// Changes up to this index were dropped because the backlog overflowed.
    lost_upto: u64,
}

/// An event's seats and layout, as read from the grid.
#[derive(Debug)]
pub(crate) struct LoadedHall {
    pub(super) seats: SeatStates,
    pub(super) seats_at: u64,
    /// Matches `seats`, and was read at the same or a later position.
    pub(super) layout: EventLayout,
    pub(super) layout_at: u64,
}

/// A hold's expiry: its cursor, the buyer, and the serialised notification.
pub(super) type Expiry = (Cursor, UserId, Bytes);

/// A summary of an event's changes after the index `from`, replayed from the grid.
#[derive(Debug)]
pub(super) struct ReplayedChanges {
    pub(super) from: u64,
    /// The log index of each seat's last change.
    pub(super) seats: BTreeMap<SeatIndex, u64>,
    /// The log index of the last edit. The earlier layout is unknown, so any edit counts as visible.
    pub(super) edited_at: Option<u64>,
    pub(super) expired: ExpiredHolds,
}

impl ReplayedChanges {
    /// The changes that a subscriber at `from` has missed.
    pub(super) fn unseen(&self) -> Option<MissedChanges> {
        match self.edited_at {
            Some(_) => Some(MissedChanges::Everything),
            None if self.seats.is_empty() => None,
            None => Some(MissedChanges::Seats(self.seats.keys().copied().collect())),
        }
    }
}

/// An event's board is temporarily unavailable; the client should retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NoBoard;

impl EventTopic {
    /// Starts tracking an event after the log index `position`.
    pub(super) fn new(position: u64) -> Self {
        Self {
            board: None,
            backlog: Backlog::default(),
            known_from: position,
            loaded_at: 0,
            hall_at: 0,
            subscribers: Subscribers::default(),
            delivered: [position; Pace::COUNT],
            paused_until: [None; Pace::COUNT],
            expired: ExpiredHolds::after(position),
        }
    }

    /// Installs the board and applies the backlog. `position` is the dispatch position. Returns the holds that expired during the
    /// load.
    pub(super) fn load(
        &mut self,
        loaded: LoadedHall,
        position: u64,
    ) -> Result<Vec<Expiry>, NoBoard> {
        if self.board.is_some() {
            return Ok(Vec::new());
        }
        if self.backlog.seats.len() >= BOARD_BACKLOG_MAX {
            self.backlog = Backlog {
                lost_upto: position,
                ..Backlog::default()
            };
            self.known_from = position;
            self.expired = ExpiredHolds::after(position);
        }
        if loaded.seats_at < self.known_from {
            return Err(NoBoard);
        }
        let mut board = Board::new(loaded.layout, loaded.seats).ok_or(NoBoard)?;
        let backlog = std::mem::take(&mut self.backlog);
        board.redraw(backlog.lost_upto);
        if let Some((edited_at, event)) = backlog.edit {
            if edited_at > loaded.layout_at {
                board.edit(edited_at, &event);
            }
            board.redraw(edited_at);
        }
        self.board = Some(board);
        (self.loaded_at, self.hall_at) = (loaded.seats_at, loaded.layout_at);
        for (changed_at, seat, state) in backlog.seats {
            self.set(changed_at, seat, state);
        }
        let expired = backlog.expired.iter();
        Ok(expired
            .filter_map(|(cursor, change)| self.expire(change, *cursor))
            .collect())
    }

    /// Applies a change. If it is a hold's expiry, returns the notification to send to the buyer immediately.
    pub(super) fn change(&mut self, change: &Change, cursor: Cursor) -> Option<Expiry> {
        each_seat(change, |seat, state| self.set(cursor.index, seat, state));
        match change {
            Change::EventEdited { event, .. } => {
                self.edit(cursor.index, event);
                None
            }
            Change::SeatsReleased {
                reason: ReleaseReason::Expired,
                ..
            } => self.expire(change, cursor),
            _ => None,
        }
    }

    fn set(&mut self, index: u64, seat: SeatIndex, state: u8) {
        match &mut self.board {
            // The loaded board already includes this change, but subscribers may not have it.
            Some(board) if index <= self.loaded_at => board.touch(index, seat),
            Some(board) => board.set(index, seat, state),
            None if self.backlog.seats.len() < BOARD_BACKLOG_MAX => {
                self.backlog.seats.push((index, seat, state));
            }
            None => {}
        }
    }

    fn edit(&mut self, index: u64, event: &NewEvent) {
        match &mut self.board {
            Some(board) if index <= self.hall_at => board.redraw(index),
            Some(board) => board.edit(index, event),
            None => self.backlog.edit = Some((index, Box::new(event.clone()))),
        }
    }

    fn expire(&mut self, change: &Change, cursor: Cursor) -> Option<Expiry> {
        let Some(board) = &self.board else {
            if self.backlog.seats.len() < BOARD_BACKLOG_MAX {
                self.backlog.expired.push((cursor, change.clone()));
            }
            return None;
        };
        let (buyer, message) = hold_expired_message(change, board.layout())?;
        self.expired.push(cursor, buyer, message.clone());
        Some((cursor, buyer, message))
    }

    /// The seat changes and the user's hold expiries after a cursor; `None` if this gateway does not have that range. `position`
    /// is the dispatch position.
    pub(super) fn since(
        &self,
        from: Cursor,
        user: UserId,
        position: u64,
    ) -> Option<(Option<MissedChanges>, Vec<Bytes>)> {
        let board = self.board.as_ref()?;
        // For a cursor within an entry, all changes of that entry are sent again, which is harmless.
        let after = match from.seq {
            u32::MAX => from.index,
            _ => from.index.saturating_sub(1),
        };
        // The seats that changed shortly before the board was read are known only once the dispatch reaches that index.
        let seats_from = match position < self.loaded_at {
            true => self.loaded_at,
            false => self.known_from,
        };
        if after < seats_from.max(self.expired.from()) {
            return None;
        }
        Some((board.unseen_since(after), self.expired.of(user, from)))
    }

    /// Merges a replay from the grid, which is complete up to the index `upto`.
    pub(super) fn backfill(&mut self, past: ReplayedChanges, upto: u64) {
        self.expired.backfill(past.expired, upto);
        let Some(board) = &mut self.board else {
            return;
        };
        if upto < self.known_from || past.from >= self.known_from {
            return;
        }
        for (seat, changed_at) in past.seats {
            board.touch(changed_at, seat);
        }
        board.redraw(past.edited_at.unwrap_or(0));
        self.known_from = past.from;
    }
}
