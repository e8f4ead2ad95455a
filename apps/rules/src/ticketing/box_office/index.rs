//! Indexes over an event's state. They are not in snapshots: a restore rebuilds them, and the invariant check
//! compares them with a recount.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grid_core::ShardedMap;

use super::buyers::Buyers;
use super::free_runs::{FreeRuns, free_neighbours};
use super::layout::Layout;
use super::messages::{RowKind, SeatIndex, SeatUse};
use super::seat::Occupancy;
use super::sizes::EventSizes;
use super::state::{Event, Hold};
use crate::ids::{HoldId, UserId};

/// One event's layout, counters and look-ups.
#[derive(Debug)]
pub(super) struct EventIndex {
    pub(super) layout: Arc<Layout>,
    /// By row, so that rows without room for a party are skipped.
    pub(super) row_runs: Vec<FreeRuns>,
    /// By part of a section: the sum over its rows.
    pub(super) part_runs: Vec<FreeRuns>,
    pub(super) parts: Vec<Counters>,
    /// The free places of each standing row. Standing rows have no runs.
    pub(super) standing: BTreeMap<u32, BTreeSet<SeatIndex>>,
    /// How many seats are held or sold with each code. Unused codes have no entry.
    pub(super) code_uses: BTreeMap<u16, u32>,
    /// Numbers in the event's slab.
    pub(super) holds: ShardedMap<HoldId, u32>,
    /// Confirmed holds with the numbers of their sales.
    pub(super) sales: ShardedMap<HoldId, u32>,
    /// Remembered expired holds with their buyers.
    pub(super) expired: ShardedMap<HoldId, UserId>,
    pub(super) buyers: Buyers,
    /// How many valid tickets each buyer has transferred. Other buyers have no entry.
    pub(super) transferred: BTreeMap<UserId, u32>,
    pub(super) sizes: EventSizes,
}

/// The seats of a part, counted by state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Counters {
    pub(super) free: u32,
    pub(super) held: u32,
    /// The held seats that will not be on sale when they are released.
    pub(super) held_off_sale: u32,
    pub(super) sold: u32,
    pub(super) off_sale: u32,
    /// The sum of the sold seats' prices, in minor units.
    pub(super) takings: i128,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SeatTransition {
    FreeToHeld,
    HeldToFree,
    HeldToSold,
    SoldToFree,
    FreeToOffSale,
    OffSaleToFree,
}

impl EventIndex {
    /// Builds the index of an event in any state. Dangling references are skipped, and left for the invariant check
    /// to find.
    pub(super) fn new(event: &Event) -> Self {
        Self::with_layout(event, Layout::new(&event.terms))
    }

    pub(super) fn with_layout(event: &Event, layout: Layout) -> Self {
        let mut index = Self {
            layout: Arc::default(),
            row_runs: Vec::new(),
            part_runs: Vec::new(),
            parts: Vec::new(),
            standing: BTreeMap::new(),
            code_uses: BTreeMap::new(),
            holds: ShardedMap::default(),
            sales: ShardedMap::default(),
            expired: event.expired.iter().copied().collect(),
            buyers: Buyers::default(),
            transferred: event.count_transferred(),
            sizes: EventSizes::of(event),
        };
        index.set_layout(event, layout);
        for (number, hold) in event.holds.iter() {
            index.add_hold(number, hold);
        }
        for (number, sale) in (0..).zip(event.sales.iter()) {
            let seats = sale.tickets.len() as u32;
            index.buyers.add_sale(sale.buyer, number, seats);
            index.sales.insert(sale.hold_id, number);
        }
        index
    }

    /// Sets the layout of the event's current hall, and recounts the seats. The look-ups of holds and sales are
    /// kept.
    pub(super) fn set_layout(&mut self, event: &Event, layout: Layout) {
        self.row_runs.clear();
        self.row_runs.resize(layout.rows.len(), FreeRuns::default());
        self.part_runs = vec![FreeRuns::default(); layout.parts.len()];
        self.parts = vec![Counters::default(); layout.parts.len()];
        (self.standing, self.code_uses) = (BTreeMap::new(), BTreeMap::new());
        self.layout = Arc::new(layout);
        for row_number in 0..self.layout.rows.len() {
            self.count_row(event, row_number);
        }
    }

    fn count_row(&mut self, event: &Event, row_number: usize) {
        let row = &self.layout.rows[row_number];
        let counters = &mut self.parts[row.part as usize];
        let mut standing = (row.kind == RowKind::Standing)
            .then(|| self.standing.entry(row_number as u32).or_default());
        for stretch in row.stretches() {
            let mut run = 0;
            let mut end_run = |run: &mut u32| {
                self.row_runs[row_number].add(*run);
                self.part_runs[row.part as usize].add(*run);
                *run = 0;
            };
            for (seat, state) in stretch
                .clone()
                .zip(event.seats.iter_from(stretch.start as usize))
            {
                match (state.occupancy(), &mut standing) {
                    (Occupancy::Free, Some(standing)) => {
                        counters.free += 1;
                        standing.insert(seat);
                    }
                    (Occupancy::Free, None) => {
                        counters.free += 1;
                        run += 1;
                        continue;
                    }
                    (Occupancy::OffSale, _) => counters.off_sale += 1,
                    (Occupancy::Held(_), _) => {
                        counters.held += 1;
                        counters.held_off_sale +=
                            u32::from(self.layout.use_of(seat) != SeatUse::OnSale);
                    }
                    (Occupancy::Sold(_), _) => {
                        counters.sold += 1;
                        counters.takings +=
                            i128::from(event.price_in(&self.layout, row_number, seat));
                    }
                }
                if matches!(state.occupancy(), Occupancy::Held(_) | Occupancy::Sold(_)) {
                    count_code(&mut self.code_uses, event.code_of(seat), true);
                }
                end_run(&mut run);
            }
            end_run(&mut run);
        }
    }

    /// The sums of a section's parts.
    pub(super) fn section(&self, section: u32) -> Counters {
        let parts = self
            .layout
            .sections
            .get(section as usize)
            .into_iter()
            .flat_map(|section| &section.parts);
        Counters::sum(parts.map(|part| &self.parts[*part as usize]))
    }

    pub(super) fn add_hold(&mut self, number: u32, hold: &Hold) {
        self.holds.insert(hold.hold_id, number);
        let seats = hold.seats.len() as u32;
        self.buyers.add_hold(hold.buyer, number, seats);
    }

    /// Removes a hold, and subtracts its seats from the buyer's count.
    pub(super) fn remove_hold(&mut self, number: u32, hold: &Hold) {
        self.holds.remove(&hold.hold_id);
        let seats = hold.seats.len() as u32;
        self.buyers.remove_hold(hold.buyer, number, seats);
    }

    /// Updates the counters for a seat's state change. Only its neighbours' states are read, so the seats of one
    /// hold can be changed and counted one at a time.
    pub(super) fn count(
        &mut self,
        event: &Event,
        row_number: usize,
        seat: SeatIndex,
        transition: SeatTransition,
    ) {
        use SeatTransition::{
            FreeToHeld, FreeToOffSale, HeldToFree, HeldToSold, OffSaleToFree, SoldToFree,
        };

        let Some(row) = self.layout.rows.get(row_number) else {
            return;
        };
        let counters = &mut self.parts[row.part as usize];
        let is_off_sale = u32::from(self.layout.use_of(seat) != SeatUse::OnSale);
        let price = || i128::from(event.price_in(&self.layout, row_number, seat));
        match transition {
            FreeToHeld => {
                counters.held += 1;
                counters.held_off_sale += is_off_sale;
            }
            HeldToFree | HeldToSold => {
                counters.held -= 1;
                counters.held_off_sale -= is_off_sale;
            }
            SoldToFree => {
                counters.sold -= 1;
                counters.takings -= price();
            }
            FreeToOffSale => counters.off_sale += 1,
            OffSaleToFree => counters.off_sale -= 1,
        }
        if transition == HeldToSold {
            counters.sold += 1;
            counters.takings += price();
            return;
        }
        let is_taken = matches!(transition, FreeToHeld | FreeToOffSale);
        counters.free = if is_taken {
            counters.free - 1
        } else {
            counters.free + 1
        };
        if !matches!(transition, FreeToOffSale | OffSaleToFree) {
            count_code(&mut self.code_uses, event.code_of(seat), is_taken);
        }
        if row.kind == RowKind::Standing {
            let free = self.standing.entry(row_number as u32).or_default();
            let _ = if is_taken {
                free.remove(&seat)
            } else {
                free.insert(seat)
            };
            return;
        }
        let is_free = |seat| {
            event
                .seats
                .get(seat as usize)
                .is_some_and(|seat| seat.is_free())
        };
        let (before, after) = free_neighbours(is_free, &row.stretch_of(seat), seat);
        let joined_run = before + 1 + after;
        for runs in [
            &mut self.row_runs[row_number],
            &mut self.part_runs[row.part as usize],
        ] {
            if is_taken {
                runs.remove(joined_run);
                runs.add(before);
                runs.add(after);
            } else {
                runs.remove(before);
                runs.remove(after);
                runs.add(joined_run);
            }
        }
    }
}

impl Counters {
    pub(super) fn sum<'a>(parts: impl IntoIterator<Item = &'a Self>) -> Self {
        parts.into_iter().fold(Self::default(), |sum, part| Self {
            free: sum.free + part.free,
            held: sum.held + part.held,
            held_off_sale: sum.held_off_sale + part.held_off_sale,
            sold: sum.sold + part.sold,
            off_sale: sum.off_sale + part.off_sale,
            takings: sum.takings + part.takings,
        })
    }

    /// The revenue in minor units, saturated to `i64`.
    pub(super) fn takings(&self) -> i64 {
        i64::try_from(self.takings).unwrap_or(i64::MAX)
    }
}

/// Increments or decrements a code's usage count.
pub(super) fn count_code(uses: &mut BTreeMap<u16, u32>, code: u16, is_increment: bool) {
    if code == 0 {
        return;
    }
    let used = uses.entry(code).or_default();
    *used = if is_increment {
        *used + 1
    } else {
        used.saturating_sub(1)
    };
    if *used == 0 {
        uses.remove(&code);
    }
}
