//! The choice of best available seats.
//!
//! A *placement* is as many free seats as the party has, side by side between two aisles; or as many places of one standing
//! area; or all free seats of a table. Rows are of *equal worth* where their sections have one rank and they have one.
//!
//! 1. Of the best rows that have a placement at all: the one that leaves the fewest lone seats, then the one nearest to
//!    its row's middle, then the first. A *lone* seat has nothing that the party could have had on either side of it.
//! 2. Seats with a poor view count only where there is no placement without them. Places for wheelchairs go to as many as ask
//!    for them, and companions' seats to their parties alone.
//! 3. A party that will sit apart, and has no placement, is split: the largest piece that has one first.
//!
//! Sections and rows whose free runs are too short are passed over by their counts.
//!
//! What it deliberately does not do: send a party further back to save a lone seat.

use std::ops::{Range, RangeInclusive};

use grid_core::CowVec;
use smallvec::SmallVec;

use super::index::EventIndex;
use super::layout::{ACCESSIBLE, Block, COMPANION, POOR_VIEW, RowPlace};
use super::messages::{RowKind, SeatIndex};
use super::seat::Seat;

/// Some seats, ascending.
pub(super) type Seats = SmallVec<[SeatIndex; 4]>;

/// Who wants seats.
#[derive(Clone, Debug)]
pub(super) struct Party {
    pub(super) size: u32,
    pub(super) wheelchairs: u32,
    pub(super) section: Option<u32>,
    /// By the list, in minor units.
    pub(super) prices: Option<RangeInclusive<i64>>,
    pub(super) may_stand: bool,
    pub(super) may_part: bool,
}

/// The best seats for a party, if there are enough.
pub(super) fn choose(index: &EventIndex, seats: &CowVec<Seat>, party: &Party) -> Option<Seats> {
    let mut chosen = Seats::new();
    let (mut size, mut wheelchairs) = (party.size, party.wheelchairs);
    while size > 0 {
        let search = |shunned| Search {
            index,
            seats,
            party,
            size,
            wheelchairs,
            shunned,
            chosen: &chosen,
        };
        let shunned = if wheelchairs > 0 {
            0
        } else {
            ACCESSIBLE | COMPANION
        };
        let poorly = || {
            index
                .layout
                .has_poor_view
                .then(|| search(shunned).best())
                .flatten()
        };
        match search(shunned | POOR_VIEW).best().or_else(poorly) {
            Some(found) if size == party.size => return Some(found),
            Some(found) => {
                chosen.extend(found);
                let left = party.size - chosen.len() as u32;
                // What did not fit before does not now, unless it was for the wheelchairs.
                size = if wheelchairs > 0 {
                    left
                } else {
                    size.min(left)
                };
                wheelchairs = 0;
            }
            None if party.may_part && size > wheelchairs.max(1) => size -= 1,
            None => return None,
        }
    }
    chosen.sort_unstable();
    Some(chosen)
}

/// The search for one placement.
struct Search<'a> {
    index: &'a EventIndex,
    seats: &'a CowVec<Seat>,
    party: &'a Party,
    size: u32,
    wheelchairs: u32,
    /// Seats with one of these marks are as good as taken ...
    shunned: u8,
    /// ... and so are those that others of the party have.
    chosen: &'a [SeatIndex],
}

/// A placement: the least is the best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Placement {
    lone: u8,
    /// Twice the distance from the row's middle, to stay with whole numbers.
    off_centre: u32,
    first: SeatIndex,
}

impl Search<'_> {
    fn best(&self) -> Option<Seats> {
        let layout = &self.index.layout;
        let blocks = match self.party.section {
            Some(section) => std::slice::from_ref(
                &layout.blocks[layout.sections.get(section as usize)?.block as usize],
            ),
            None => &layout.blocks[..],
        };
        let first = blocks.iter().find_map(|block| self.in_block(block))?.first;
        let row_number = layout.row_of(first);
        let row = &layout.rows[row_number];
        Some(match row.kind {
            RowKind::Seats => (first..first + self.size).collect(),
            RowKind::Standing => self.standing_in(row_number).collect(),
            RowKind::Table => self.free_in(row).collect(),
        })
    }

    fn in_block(&self, block: &Block) -> Option<Placement> {
        let layout = &self.index.layout;
        let may_help = |part: &u32| {
            let place = &layout.parts[*part as usize];
            let has_room = self.index.parts[*part as usize].free >= self.size;
            self.party
                .section
                .is_none_or(|section| section == place.section)
                && has_room
                && (place.is_irregular || self.index.part_runs[*part as usize].may_seat(self.size))
        };
        if !block.parts.iter().any(may_help) {
            return None;
        }
        let mut best: Option<(u32, Placement)> = None;
        for row_number in block.rows.iter().map(|row| *row as usize) {
            let row = &layout.rows[row_number];
            if best.is_some_and(|(rank, _)| rank != row.rank) {
                break;
            }
            if row.kind == RowKind::Seats && !self.index.row_runs[row_number].may_seat(self.size)
                || !may_help(&row.part)
            {
                continue;
            }
            let found = self.in_row(row_number, row).map(|found| (row.rank, found));
            best = best.into_iter().chain(found).min();
        }
        best.map(|(_, placement)| placement)
    }

    fn in_row(&self, row_number: usize, row: &RowPlace) -> Option<Placement> {
        let whole = |first| Placement {
            lone: 0,
            off_centre: 0,
            first,
        };
        match row.kind {
            RowKind::Seats => row
                .stretches()
                .filter_map(|stretch| self.in_stretch(row_number, row, &stretch))
                .min(),
            RowKind::Standing => {
                // They are all alike.
                let first = self.standing_in(row_number).next()?;
                let is_for_them =
                    self.party.may_stand && self.wheelchairs == 0 && self.suits(row_number, first);
                (is_for_them && self.standing_in(row_number).count() == self.size as usize)
                    .then(|| whole(first))
            }
            RowKind::Table => {
                let free: Seats = self.free_in(row).collect();
                let is_theirs = free.len() == self.size as usize
                    && free.iter().all(|seat| self.suits(row_number, *seat))
                    && self.has_wheelchairs(free.iter().copied());
                is_theirs.then(|| whole(free[0]))
            }
        }
    }

    fn in_stretch(
        &self,
        row_number: usize,
        row: &RowPlace,
        stretch: &Range<SeatIndex>,
    ) -> Option<Placement> {
        let mut best: Option<Placement> = None;
        let mut run_start = stretch.start;
        let states = self
            .seats
            .iter_from(stretch.start as usize)
            .take(stretch.len());
        // A taken seat after the last ends the last run.
        for (seat, state) in (stretch.start..).zip(states.chain([&Seat::KEPT])) {
            if state.is_free() && self.suits(row_number, seat) {
                continue;
            }
            let run = std::mem::replace(&mut run_start, seat + 1)..seat;
            if run.len() < self.size as usize {
                continue;
            }
            for first in run.start..=run.end - self.size {
                let placement = Placement {
                    lone: u8::from(first - run.start == 1)
                        + u8::from(run.end - (first + self.size) == 1),
                    off_centre: (2 * first + self.size).abs_diff(row.seats.start + row.seats.end),
                    first,
                };
                if best.is_none_or(|best| placement < best)
                    && self.has_wheelchairs(first..first + self.size)
                {
                    best = Some(placement);
                }
            }
        }
        best
    }

    /// Whether a seat that is free is one for the party.
    fn suits(&self, row_number: usize, seat: SeatIndex) -> bool {
        let layout = &self.index.layout;
        let prices = self.party.prices.as_ref();
        layout.marks(seat) & self.shunned == 0
            && prices.is_none_or(|prices| prices.contains(&layout.price_in(row_number, seat)))
            && (self.chosen.is_empty() || !self.chosen.contains(&seat))
    }

    fn has_wheelchairs(&self, seats: impl Iterator<Item = SeatIndex>) -> bool {
        let places = seats.filter(|seat| self.index.layout.marks(*seat) & ACCESSIBLE != 0);
        self.wheelchairs == 0 || places.count() == self.wheelchairs as usize
    }

    /// The first free places of a standing area, as many as are looked for.
    fn standing_in(&self, row_number: usize) -> impl Iterator<Item = SeatIndex> {
        let free = self
            .index
            .standing
            .get(&(row_number as u32))
            .into_iter()
            .flatten()
            .copied();
        free.filter(|seat| !self.chosen.contains(seat))
            .take(self.size as usize)
    }

    fn free_in(&self, row: &RowPlace) -> impl Iterator<Item = SeatIndex> {
        let seats = row
            .seats
            .clone()
            .zip(self.seats.iter_from(row.seats.start as usize));
        seats
            .filter(|(_, state)| state.is_free())
            .map(|(seat, _)| seat)
    }
}
