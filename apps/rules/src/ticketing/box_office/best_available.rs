//! The choice of best available seats.
//!
//! A *placement* is as many free seats as the party has, side by side between two aisles; or as many places of one standing
//! area; or all free seats of a table. Rows are of *equal worth* if their sections have the same rank and so do they.
//!
//! 1. Among the placements in the best rows that have any: the one that leaves the gaps that are easiest to fill (see [`Gaps`]),
//!    then the one nearest to its row's middle, then the first.
//! 2. Seats with a poor view count only if there is no placement without them. Wheelchair places go to parties that ask
//!    for exactly as many, and companion seats only to those parties.
//! 3. A party that agrees to sit apart, and has no placement, is split: the largest piece that has a placement first.
//!
//! A party is never sent further back to save a lone seat. Sections and rows that cannot seat the party are skipped by
//! their counters, and the rest of the search has a work budget: see [`SearchBudget`].

use std::ops::{Range, RangeInclusive};

use grid_core::CowVec;
use smallvec::SmallVec;

use super::free_runs::RUN_LENGTH_CAP;
use super::index::EventIndex;
use super::layout::{ACCESSIBLE, Block, COMPANION, POOR_VIEW, RowLayout, SeatSummary};
use super::messages::{RowKind, SeatIndex};
use super::seat::Seat;
use crate::feature_level::{LEVEL_BUDGETS, LEVEL_ORDER_TERMS};

/// After this many steps the search takes the first row that has a placement, and splits a party into pieces of at most
/// [`RUN_LENGTH_CAP`], for which the counters are exact.
const THOROUGH_STEPS_MAX: u64 = 100_000;
/// After this many steps it gives up. That is enough to look at every seat of the largest hall once.
const STEPS_MAX: u64 = 300_000;
/// A skipped row or section is one step and a seat is one. Beginning to look at a row's seats costs this many.
const ROW_STEPS: u64 = 8;
/// A search that is beyond [`THOROUGH_STEPS_MAX`] still looks at so many seats of a row before it takes the best so far.
const LOW_BUDGET_SEATS_MIN: u32 = 200;
/// The best position in a run is at most this many candidates from the most central one. A test compares with all positions.
const CANDIDATES_EACH_SIDE: u32 = 3;

/// Seat indexes, ascending.
pub(super) type Seats = SmallVec<SeatIndex, 4>;

#[derive(Clone, Debug)]
pub(super) struct Party {
    pub(super) size: u32,
    pub(super) wheelchairs: u32,
    pub(super) section: Option<u32>,
    /// List prices, in minor units.
    pub(super) prices: Option<RangeInclusive<i64>>,
    pub(super) may_stand: bool,
    pub(super) may_split: bool,
}

/// Counts the search steps of one command against their limits.
#[derive(Debug)]
pub(crate) struct SearchBudget {
    pub(crate) steps: u64,
    /// The feature level, which decides whether the budget applies and whether rows are packed.
    pub(super) level: u16,
}

impl SearchBudget {
    pub(crate) const fn at_level(level: u16) -> Self {
        Self { steps: 0, level }
    }

    const fn is_low(&self) -> bool {
        self.level >= LEVEL_BUDGETS && self.steps > THOROUGH_STEPS_MAX
    }

    /// How many seats of the next row are compared before the best placement so far is taken.
    fn seats_to_compare(&self) -> u32 {
        match self.level >= LEVEL_BUDGETS {
            true => {
                (THOROUGH_STEPS_MAX.saturating_sub(self.steps) as u32).max(LOW_BUDGET_SEATS_MIN)
            }
            false => u32::MAX,
        }
    }

    pub(super) const fn is_exhausted(&self) -> bool {
        self.level >= LEVEL_BUDGETS && self.steps > STEPS_MAX
    }
}

/// The best seats for a party, if there are enough and the search ends within its budget.
pub(super) fn choose(
    index: &EventIndex,
    seats: &CowVec<Seat>,
    party: &Party,
    budget: &mut SearchBudget,
) -> Option<Seats> {
    let mut chosen = Seats::new();
    let (mut size, mut wheelchairs) = (party.size, party.wheelchairs);
    // One pass without poor views and, if the hall has any, one with them.
    let mut passes = [Progress::default(); 2];
    let pass_count = 1 + usize::from(index.layout.has_poor_view);
    while size > 0 {
        let excluded_marks = if wheelchairs > 0 {
            0
        } else {
            ACCESSIBLE | COMPANION
        };
        let searches = passes
            .iter_mut()
            .zip([excluded_marks | POOR_VIEW, excluded_marks]);
        let found = searches
            .take(pass_count)
            .find_map(|(progress, excluded_marks)| {
                let mut search = Search {
                    index,
                    seats,
                    party,
                    size,
                    wheelchairs,
                    excluded_marks,
                    chosen: &chosen,
                    progress,
                    budget,
                };
                search.best()
            });
        let searched = (size, wheelchairs);
        match found {
            Some(found) if size == party.size => return Some(found),
            Some(found) => {
                chosen.extend(found);
                chosen.sort_unstable();
                let left = party.size - chosen.len() as u32;
                // A size that did not fit before does not fit now, unless the wheelchairs were the reason.
                size = if wheelchairs > 0 {
                    left
                } else {
                    size.min(left)
                };
                wheelchairs = 0;
            }
            None if party.may_split && !budget.is_exhausted() => {
                size = (size - 1).min(passes[0].longest.max(passes[1].longest));
                if size < wheelchairs.max(1) {
                    return None;
                }
                if budget.is_low() {
                    size = size.min(RUN_LENGTH_CAP.max(wheelchairs));
                }
            }
            None => return None,
        }
        if (size, wheelchairs) != searched {
            passes = Default::default();
        }
    }
    Some(chosen)
}

/// The state that searches for pieces of one size share. Chosen seats only remove placements, so rows without one stay so.
#[derive(Clone, Copy, Debug, Default)]
struct Progress {
    /// No earlier block has a placement.
    block: usize,
    /// No earlier row of that block has one.
    row: usize,
    /// No row that was passed has a placement for a larger piece than this.
    longest: u32,
}

/// The search for one placement.
struct Search<'a> {
    index: &'a EventIndex,
    seats: &'a CowVec<Seat>,
    party: &'a Party,
    size: u32,
    wheelchairs: u32,
    /// Seats with one of these marks count as taken.
    excluded_marks: u8,
    /// The seats already chosen for a split party, ascending. They count as taken.
    chosen: &'a [SeatIndex],
    progress: &'a mut Progress,
    budget: &'a mut SearchBudget,
}

/// Ordered so that the best placement is the smallest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Placement {
    gaps: Gaps,
    /// Twice the distance from the row's middle, to stay with whole numbers.
    off_centre: u32,
    first: SeatIndex,
}

/// How hard it is to fill the gaps that a placement leaves in its run of free seats. Fields are compared in order, and less is
/// better. A table or a standing area has the default, which is the best value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Gaps {
    /// Gaps of one seat. Below [`LEVEL_ORDER_TERMS`], only this field counts.
    lone: u8,
    /// Whether parties of this size could have filled the run exactly, and now cannot.
    breaks_multiple: bool,
    /// One plus the change in the number of gaps of odd length, which couples cannot fill.
    odd: u8,
    /// One plus the change in the number of gaps of four or five, where a party of three or four would leave a lone seat.
    tight: u8,
}

impl Gaps {
    /// For a party of `size` with `before` and `after` free seats beside it.
    pub fn left_by(size: u32, (before, after): (u32, u32), is_packed: bool) -> Self {
        let lone = u8::from(before == 1) + u8::from(after == 1);
        if !is_packed {
            return Self {
                lone,
                ..Self::default()
            };
        }
        let run = before + size + after;
        let change = |counts: fn(u32) -> bool| {
            1 + u8::from(counts(before)) + u8::from(counts(after)) - u8::from(counts(run))
        };
        Self {
            lone,
            breaks_multiple: run.is_multiple_of(size) && !before.is_multiple_of(size),
            odd: change(|gap| gap % 2 == 1),
            tight: change(|gap| matches!(gap, 4 | 5)),
        }
    }
}

/// The positions in a run, as seats left free before the party, that include the best one. `central` is the position nearest to the
/// row's middle.
pub fn candidates(
    size: u32,
    length: u32,
    central: u32,
    is_packed: bool,
) -> impl Iterator<Item = u32> {
    let step = match is_packed && length.is_multiple_of(size) {
        true => size,
        false => 1,
    };
    let (central, last) = (central / step, (length - size) / step);
    let near = central.saturating_sub(CANDIDATES_EACH_SIDE)
        ..last.min(central + CANDIDATES_EACH_SIDE + 1) + 1;
    near.map(move |position| position * step)
}

impl<'a> Search<'a> {
    fn best(&mut self) -> Option<Seats> {
        let layout = &self.index.layout;
        let blocks = match self.party.section {
            Some(section) => std::slice::from_ref(
                &layout.blocks[layout.sections.get(section as usize)?.block as usize],
            ),
            None => &layout.blocks[..],
        };
        let first = loop {
            let block = blocks
                .get(self.progress.block)
                .filter(|_| !self.budget.is_exhausted())?;
            if let Some(placement) = self.in_block(block) {
                break placement.first;
            }
            (self.progress.block, self.progress.row) = (self.progress.block + 1, 0);
        };
        let row_number = layout.row_of(first);
        let row = &layout.rows[row_number];
        Some(match row.kind {
            RowKind::Seats => (first..first + self.size).collect(),
            RowKind::Standing => self.standing_in(row_number).collect(),
            RowKind::Table => self.free_in(row).collect(),
        })
    }

    /// The largest piece that some seats could take if they were all free.
    fn capacity(&self, seats: &SeatSummary) -> u32 {
        let overlaps_prices = |prices: &RangeInclusive<i64>| {
            *prices.start() <= seats.price_max && seats.price_min <= *prices.end()
        };
        let suits = (self.wheelchairs == 0 || seats.has_accessible)
            && (self.excluded_marks & POOR_VIEW == 0 || seats.has_good_view)
            && self.party.prices.as_ref().is_none_or(overlaps_prices);
        if suits { seats.longest } else { 0 }
    }

    /// Whether a row or section that takes at most `capacity` seats side by side needs to be searched.
    fn may_fit(&mut self, capacity: u32) -> bool {
        if capacity < self.size {
            self.progress.longest = self.progress.longest.max(capacity);
        }
        capacity >= self.size
    }

    fn part_may_fit(&mut self, part: u32) -> bool {
        let (index, part) = (self.index, part as usize);
        let place = &index.layout.parts[part];
        if self
            .party
            .section
            .is_some_and(|section| section != place.section)
        {
            return false;
        }
        let run = match place.is_irregular {
            true => u32::MAX,
            false => index.part_runs[part].longest(),
        };
        self.may_fit(
            self.capacity(&place.summary)
                .min(index.parts[part].free)
                .min(run),
        )
    }

    fn row_may_fit(&mut self, row_number: usize) -> bool {
        let (run, row) = (
            self.index.row_runs[row_number].longest(),
            &self.index.layout.rows[row_number],
        );
        let run = match row.kind {
            RowKind::Seats => run,
            RowKind::Table if run == 0 => 0,
            RowKind::Table | RowKind::Standing => u32::MAX,
        };
        run > 0 && self.part_may_fit(row.part) && self.may_fit(self.capacity(&row.summary).min(run))
    }

    fn in_block(&mut self, block: &Block) -> Option<Placement> {
        self.budget.steps += block.parts.len() as u64;
        if !block.parts.iter().any(|part| self.part_may_fit(*part)) {
            return None;
        }
        let rows = &self.index.layout.rows;
        let mut best: Option<(u32, Placement)> = None;
        for row_number in block.rows[self.progress.row..]
            .iter()
            .map(|row| *row as usize)
        {
            let row = &rows[row_number];
            let is_done = |(rank, _)| rank != row.rank || self.budget.is_low();
            if best.is_some_and(is_done) || self.budget.is_exhausted() {
                break;
            }
            self.budget.steps += 1;
            if self.row_may_fit(row_number) {
                let found = self.in_row(row_number, row).map(|found| (row.rank, found));
                best = best.into_iter().chain(found).min();
            }
            self.progress.row += usize::from(best.is_none());
        }
        best.map(|(_, placement)| placement)
    }

    fn in_row(&mut self, row_number: usize, row: &RowLayout) -> Option<Placement> {
        self.budget.steps += ROW_STEPS;
        let free: Seats = match row.kind {
            RowKind::Seats => return self.among_seats(row_number, row),
            RowKind::Standing if self.party.may_stand && self.wheelchairs == 0 => {
                self.budget.steps += u64::from(self.party.size);
                self.standing_in(row_number).collect()
            }
            RowKind::Standing => return None,
            RowKind::Table => {
                self.budget.steps += row.seats.len() as u64;
                self.free_in(row).collect()
            }
        };
        let chosen = self.chosen_in(row);
        let fits_party = self.may_fit(free.len() as u32)
            && free.len() == self.size as usize
            && free
                .iter()
                .all(|seat| self.suits(row_number, *seat, chosen))
            && (self.wheelchairs == 0
                || self.wheelchair_places(free.iter().copied()) == self.wheelchairs);
        fits_party.then(|| Placement {
            gaps: Gaps::default(),
            off_centre: 0,
            first: free[0],
        })
    }

    /// Finds the row's runs of suitable free seats, which end at taken seats and at aisles.
    fn among_seats(&mut self, row_number: usize, row: &RowLayout) -> Option<Placement> {
        let scan_end = row
            .seats
            .start
            .saturating_add(self.budget.seats_to_compare());
        self.budget.steps += row.seats.len() as u64;
        if self.budget.is_exhausted() {
            return None;
        }
        let (chosen, mut aisles) = (self.chosen_in(row), &row.aisles[..]);
        let (mut best, mut run_start) = (None::<Placement>, row.seats.start);
        for (seat, state) in row
            .seats
            .clone()
            .zip(self.seats.iter_from(row.seats.start as usize))
        {
            if seat >= scan_end && best.is_some() {
                self.budget.steps -= u64::from(row.seats.end - seat);
                return best;
            }
            if let [aisle, rest @ ..] = aisles
                && *aisle == seat
            {
                self.in_run(row, run_start..seat, &mut best);
                (run_start, aisles) = (seat, rest);
            }
            if !state.is_free() || !self.suits(row_number, seat, chosen) {
                self.in_run(row, run_start..seat, &mut best);
                run_start = seat + 1;
            }
        }
        self.in_run(row, run_start..row.seats.end, &mut best);
        best
    }

    #[inline]
    fn in_run(&mut self, row: &RowLayout, run: Range<SeatIndex>, best: &mut Option<Placement>) {
        let length = run.end - run.start;
        self.progress.longest = self.progress.longest.max(length);
        if length < self.size {
            return;
        }
        let (size, last) = (self.size, run.end - self.size);
        let middle = row.seats.start + row.seats.end;
        let is_packed = self.budget.level >= LEVEL_ORDER_TERMS;
        let mut consider = |first: SeatIndex| {
            let placement = Placement {
                gaps: Gaps::left_by(size, (first - run.start, last - first), is_packed),
                off_centre: (2 * first + size).abs_diff(middle),
                first,
            };
            if best.is_none_or(|best| placement < best) {
                *best = Some(placement);
            }
        };
        if self.wheelchairs == 0 {
            let central = (middle.saturating_sub(size) / 2).clamp(run.start, last);
            return candidates(size, length, central - run.start, is_packed)
                .for_each(|before| consider(run.start + before));
        }
        self.budget.steps += u64::from(length);
        let mut places = self.wheelchair_places(run.start..run.start + size - 1);
        for first in run.start..=last {
            places += self.wheelchair_places([first + size - 1]);
            if places == self.wheelchairs {
                consider(first);
            }
            places -= self.wheelchair_places([first]);
        }
    }

    fn chosen_in(&self, row: &RowLayout) -> &'a [SeatIndex] {
        let place_of = |bound| self.chosen.partition_point(|seat| *seat < bound);
        &self.chosen[place_of(row.seats.start)..place_of(row.seats.end)]
    }

    /// Whether a free seat meets the party's requirements. `chosen` has the party's seats in the same row.
    #[inline]
    fn suits(&self, row_number: usize, seat: SeatIndex, chosen: &[SeatIndex]) -> bool {
        let layout = &self.index.layout;
        let prices = self.party.prices.as_ref();
        layout.marks(seat) & self.excluded_marks == 0
            && prices.is_none_or(|prices| prices.contains(&layout.price_in(row_number, seat)))
            && chosen.binary_search(&seat).is_err()
    }

    fn wheelchair_places(&self, seats: impl IntoIterator<Item = SeatIndex>) -> u32 {
        let is_place = |seat: &SeatIndex| self.index.layout.marks(*seat) & ACCESSIBLE != 0;
        seats.into_iter().filter(is_place).count() as u32
    }

    /// The first free places of a standing area, at most as many as the piece has.
    fn standing_in(&self, row_number: usize) -> impl Iterator<Item = SeatIndex> {
        let free = self
            .index
            .standing
            .get(&(row_number as u32))
            .into_iter()
            .flatten()
            .copied();
        free.filter(|seat| self.chosen.binary_search(seat).is_err())
            .take(self.size as usize)
    }

    fn free_in(&self, row: &RowLayout) -> impl Iterator<Item = SeatIndex> {
        let seats = row
            .seats
            .clone()
            .zip(self.seats.iter_from(row.seats.start as usize));
        seats
            .filter(|(_, state)| state.is_free())
            .map(|(seat, _)| seat)
    }
}
