//! Counts the runs of free seats in a row or section by length, so that the search for the best
//! available seats can skip those that cannot seat a party without reading their seats.
//!
//! Taking or freeing a seat changes at most three runs. The index reads at most [`RUN_LENGTH_CAP`] seats on
//! either side and recounts those runs. A nearly sold-out hall of any size is then searched by its
//! counters alone.
//!
//! Runs of [`RUN_LENGTH_CAP`] or more seats are not distinguished. For parties that large, the counters only
//! show that a row may have room, and its seats must be read.

use super::messages::SeatIndex;

/// Runs of this many seats and more are counted as one length.
pub const RUN_LENGTH_CAP: u32 = 16;

/// The runs of free seats of a row or a section, counted by length.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FreeRuns {
    /// Bit `length - 1` is set when `by_length[length - 1]` is not 0.
    length_bits: u16,
    /// Indexed by length minus one.
    by_length: [u32; RUN_LENGTH_CAP as usize],
}

const _: () = assert!(RUN_LENGTH_CAP == u16::BITS);

impl FreeRuns {
    /// Counts a run. A length of 0 is ignored.
    pub fn add(&mut self, length: u32) {
        if let Some(bucket) = bucket(length) {
            self.by_length[bucket] += 1;
            self.length_bits |= 1 << bucket;
        }
    }

    /// Removes a counted run.
    pub fn remove(&mut self, length: u32) {
        if let Some(bucket) = bucket(length) {
            self.by_length[bucket] -= 1;
            if self.by_length[bucket] == 0 {
                self.length_bits &= !(1 << bucket);
            }
        }
    }

    /// An upper bound of the longest run: exact below [`RUN_LENGTH_CAP`].
    pub(super) const fn longest(&self) -> u32 {
        match RUN_LENGTH_CAP - self.length_bits.leading_zeros() {
            RUN_LENGTH_CAP => u32::MAX,
            length => length,
        }
    }

    /// Whether a run may be long enough for a party, judging by the counters.
    pub fn may_seat(&self, quantity: u32) -> bool {
        self.length_bits >> (quantity.clamp(1, RUN_LENGTH_CAP) - 1) != 0
    }

    /// Whether a run may take a party without leaving a single seat beside it: one that it fills, or one
    /// that is longer by two or more.
    pub fn may_seat_without_orphan(&self, quantity: u32) -> bool {
        let fills = quantity.clamp(1, RUN_LENGTH_CAP) - 1;
        let is_filled = self.length_bits >> fills & 1 == 1;
        is_filled || self.may_seat(quantity.saturating_add(2))
    }
}

fn bucket(length: u32) -> Option<usize> {
    Some(length.min(RUN_LENGTH_CAP).checked_sub(1)? as usize)
}

/// How many free seats lie directly before and after a seat in its row, [`RUN_LENGTH_CAP`] at most each.
pub fn free_neighbours(
    is_free: impl Fn(SeatIndex) -> bool,
    row: &std::ops::Range<SeatIndex>,
    seat: SeatIndex,
) -> (u32, u32) {
    let limit = RUN_LENGTH_CAP as usize;
    let before = (row.start..seat).rev().take(limit);
    let after = (seat + 1..row.end).take(limit);
    (
        before.take_while(|seat| is_free(*seat)).count() as u32,
        after.take_while(|seat| is_free(*seat)).count() as u32,
    )
}
