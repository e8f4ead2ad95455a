//! An event's recently expired holds, kept so that a reconnecting buyer still gets the notification.

use std::collections::VecDeque;

use app_rules::UserId;
use bytes::Bytes;
use grid_core::Cursor;

/// The limit per event.
const EXPIRED_HOLDS_MAX: usize = 1_024;

/// An expired hold, with the notification for its buyer.
#[derive(Debug)]
struct Expired {
    cursor: Cursor,
    buyer: UserId,
    message: Bytes,
}

/// All holds that expired after a log index, at most [`EXPIRED_HOLDS_MAX`].
#[derive(Debug)]
pub(super) struct ExpiredHolds {
    holds: VecDeque<Expired>,
    from: u64,
}

impl ExpiredHolds {
    pub(super) const fn after(index: u64) -> Self {
        Self {
            holds: VecDeque::new(),
            from: index,
        }
    }

    /// The log index after which the list is complete.
    pub(super) const fn from(&self) -> u64 {
        self.from
    }

    /// Appends a hold, and evicts the oldest if the list is full.
    pub(super) fn push(&mut self, cursor: Cursor, buyer: UserId, message: Bytes) {
        if self.holds.len() >= EXPIRED_HOLDS_MAX
            && let Some(oldest) = self.holds.pop_front()
        {
            self.from = oldest.cursor.index;
        }
        self.holds.push_back(Expired {
            cursor,
            buyer,
            message,
        });
    }

    /// A buyer's notifications after a cursor.
    pub(super) fn of(&self, buyer: UserId, after: Cursor) -> Vec<Bytes> {
        let holds = self.holds.iter();
        let own = holds.filter(|expired| expired.cursor > after && expired.buyer == buyer);
        own.map(|expired| expired.message.clone()).collect()
    }

    /// Prepends earlier holds from `older`, which must be complete up to the index `upto`.
    pub(super) fn backfill(&mut self, older: Self, upto: u64) {
        if upto < self.from || older.from >= self.from {
            return;
        }
        for expired in older.holds.into_iter().rev() {
            if expired.cursor.index > self.from {
                continue;
            }
            if self.holds.len() >= EXPIRED_HOLDS_MAX {
                self.from = expired.cursor.index;
                return;
            }
            self.holds.push_front(expired);
        }
        self.from = older.from;
    }
}

#[cfg(test)]
mod tests {
    use grid_core::PartitionId;

    use super::*;
    use crate::topics::fixtures::{ANNA, BEN};

    fn holds(from: u64, indexes: impl Iterator<Item = u64>) -> ExpiredHolds {
        let mut holds = ExpiredHolds::after(from);
        for index in indexes {
            let buyer = if index % 2 == 0 { ANNA } else { BEN };
            holds.push(at(index), buyer, Bytes::from(index.to_string()));
        }
        holds
    }

    fn at(index: u64) -> Cursor {
        Cursor::after_entry(PartitionId(0), index)
    }

    #[test]
    fn expired_holds_extend_backwards_without_gaps_or_duplicates() {
        let mut known = holds(10, 11..=14);
        known.backfill(holds(2, 3..=8), 8);
        assert_eq!(known.from(), 10, "there may be some between 8 and 10");
        known.backfill(holds(2, 3..=12), 12);
        assert_eq!(known.from(), 2);
        assert_eq!(known.of(ANNA, at(4)), ["6", "8", "10", "12", "14"]);
        let last = EXPIRED_HOLDS_MAX as u64 + 20;
        let mut known = holds(20, 21..=last);
        known.backfill(holds(0, 1..=20), 20);
        assert_eq!(known.from(), 20, "there is no room for more");
    }
}
