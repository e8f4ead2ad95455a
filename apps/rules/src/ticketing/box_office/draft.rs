//! A hall while it is edited. Every seat keeps its index, and new seats come last.
//!
//! An edit may touch 200,000 rows within one log entry, so a row is only rewritten if it changes.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use super::layout::Layout;
use super::messages::{
    ESCAPED_HYPHEN, NewEvent, Rejection, RowSeats, SEATS_MAX, SeatIndex, SeatUse, Section,
};
use super::names::{Position, SeatName};
use super::plan::SeatMark;
use super::replacement::Replacement;
use super::terms::{check_edited_hall, check_hall};
use crate::ticketing::show::commands::{HallEdit, SeatChange};

/// The most seats that the changes of one edit may name together.
const NAMED_MAX: usize = 2 * SEATS_MAX;

struct Draft {
    event: NewEvent,
    /// Only its names, positions and ranks are current.
    layout: Arc<Layout>,
    /// By seat. [`Self::finish`] puts them into the event.
    prices: Vec<i64>,
    /// Whether the event has these prices, and has been checked since.
    is_finished: bool,
}

/// The event after an edit of its hall, with its layout.
///
/// # Errors
/// The edit names a section, row or seat that does not exist, or the result is no valid hall.
pub(super) fn edited(
    (event, layout): (&NewEvent, &Arc<Layout>),
    edit: &HallEdit,
    is_occupied: impl Fn(SeatIndex) -> bool,
) -> Result<(NewEvent, Layout), Rejection> {
    let mut draft = Draft {
        event: event.clone(),
        layout: Arc::clone(layout),
        prices: layout.all_prices().into_owned(),
        is_finished: false,
    };
    if let Some(sections) = &edit.replace {
        draft.replace(sections)?;
    }
    if !edit.add.is_empty() {
        draft.add(edit.add.clone())?;
    }
    let mut named = 0;
    for change in &edit.changes {
        let seats = draft.named_by(change)?;
        named += seats.len();
        if named > NAMED_MAX {
            let rule = format!("changes: at most {NAMED_MAX} seats together");
            return Err(Rejection::Invalid(rule));
        }
        for seat in draft.selected_by(change, seats, &is_occupied) {
            draft.change(seat, change);
            draft.share_finished_row(seat);
        }
    }
    draft.finish()?;
    let layout = Layout::with_names(&draft.event.sections, Arc::clone(&draft.layout.names));
    Ok((draft.event, layout))
}

impl Draft {
    fn finish(&mut self) -> Result<(), Rejection> {
        if std::mem::replace(&mut self.is_finished, true) {
            return Ok(());
        }
        self.write_prices();
        let event = &self.event;
        check_edited_hall(
            &event.sections,
            &self.layout.names,
            event.max_seats_per_buyer,
        )
    }

    fn row(&self, row: u32) -> &RowSeats {
        &self.layout.names.row(&self.event.sections, row).seats
    }

    fn row_mut(&mut self, row: u32) -> &mut RowSeats {
        let (part, number) = self.layout.names.path_of(row);
        &mut self.event.sections[part].rows[number].seats
    }

    fn add(&mut self, mut added: Vec<Section>) -> Result<(), Rejection> {
        for section in &mut added {
            let is_known = self.layout.section(&section.name).is_some();
            if let Some(first) = section.rows.first_mut().filter(|_| is_known) {
                first.seats.plan_mut().is_added = true;
            }
        }
        let sections = &mut self.event.sections;
        sections.append(&mut added);
        let names = check_hall(sections, self.event.max_seats_per_buyer)?;
        self.layout = Arc::new(Layout::with_names(sections, names));
        self.is_finished = false;
        let known = self.prices.len();
        self.prices.extend(&self.layout.all_prices()[known..]);
        Ok(())
    }

    /// Seats whose labels are in the new plan become as it says, the others are taken out, and its new seats are added.
    fn replace(&mut self, sections: &[Section]) -> Result<(), Rejection> {
        let names = check_hall(sections, self.event.max_seats_per_buyer)?;
        let layout = Layout::with_names(sections, names);
        let plan = Replacement { sections, layout };
        let matching_rows = plan.matching_rows(&self.event.sections);
        let (mut is_known, mut matches) = (vec![false; plan.layout.seats() as usize], Vec::new());
        let rows = self.event.sections.iter_mut();
        let rows = rows.flat_map(|section| &mut section.rows);
        for ((row, place), matching) in rows.zip(&self.layout.rows).zip(matching_rows) {
            matches.clear();
            matches.extend(plan.matching_seats(matching, &row.seats));
            for seat in matches.iter().flatten() {
                is_known[plan.layout.index_of(*seat) as usize] = true;
            }
            let prices = &mut self.prices[place.seats.start as usize..place.seats.end as usize];
            plan.copy(&matches, &mut row.seats, prices);
        }
        let added = plan.new_sections(&is_known);
        if added.is_empty() {
            self.finish()?;
        } else {
            self.write_prices();
            self.add(added)?;
            self.write_prices();
        }
        self.rank_as(&plan);
        Ok(())
    }

    /// Gives rows and sections the ranks that they have in the new plan.
    fn rank_as(&mut self, plan: &Replacement<'_>) {
        let layout = Arc::clone(&self.layout);
        let matching_rows = plan.matching_rows(&self.event.sections);
        for ((number, row), matching) in (0..).zip(&layout.rows).zip(matching_rows) {
            let matches = plan.matching_seats(matching, self.row(number));
            let Some(seat) = matches.flatten().next() else {
                continue;
            };
            let other = &plan.layout.rows[seat.row as usize];
            if other.rank != row.rank {
                self.row_mut(number).plan_mut().rank = Some(other.rank);
            }
            let (section, rank) = (layout.section_of(row), plan.layout.section_of(other).rank);
            if rank != section.rank {
                let first_row = layout.parts[section.parts[0] as usize].rows.start;
                self.row_mut(first_row).plan_mut().section_rank = Some(rank);
            }
        }
    }

    /// A section whose seats all cost the same gets that price. Rows list only the prices that differ from their section's.
    fn write_prices(&mut self) {
        let mut places = self.layout.rows.iter();
        for (section, part) in self.event.sections.iter_mut().zip(&self.layout.parts) {
            if let [first, rest @ ..] =
                &self.prices[part.seats.start as usize..part.seats.end as usize]
                && rest.iter().all(|price| price == first)
            {
                section.price = *first;
            }
            for (row, place) in section.rows.iter_mut().zip(&mut places) {
                let prices = &self.prices[place.seats.start as usize..place.seats.end as usize];
                let prices = (0..).zip(prices.iter().copied());
                let own = prices.filter(|(_, price)| *price != section.price);
                let listed = row.seats.details().prices.iter();
                if !own
                    .clone()
                    .eq(listed.map(|(place, price)| (*place, *price)))
                {
                    row.seats.plan_mut().prices = own.collect();
                }
                row.seats.simplify();
            }
        }
    }

    /// The seats that a change names, ascending.
    fn named_by(&self, change: &SeatChange) -> Result<Vec<Position>, Rejection> {
        let (layout, sections) = (&self.layout, &self.event.sections);
        let section = layout
            .section(&change.section)
            .ok_or(Rejection::SectionNotFound)?;
        let row_name = change
            .row
            .as_ref()
            .map(|row| row.replace('-', ESCAPED_HYPHEN));
        let unknown = |rest: &str| Rejection::SeatNotFound {
            seats: vec![format!("{}-{rest}", change.section)],
        };
        if !change.seats.is_empty() {
            let missing = || Rejection::Invalid("changes.row: the row of these seats".to_owned());
            let row_name = row_name.ok_or_else(missing)?;
            let row = layout
                .names
                .rows_named(sections, (section, &row_name))
                .next();
            let find = |seat: &String| {
                let name = seat.replace('-', ESCAPED_HYPHEN);
                row.and_then(|row| layout.names.seat(sections, row, SeatName::parse(&name)))
                    .ok_or_else(|| unknown(&format!("{row_name}-{seat}")))
            };
            let seats: Result<BTreeSet<_>, _> = change.seats.iter().map(find).collect();
            return Ok(seats?.into_iter().collect());
        }
        let seats_of = |row: u32| {
            let count = layout.rows[row as usize].seats.len() as u32;
            (0..count).map(move |place| Position { row, place })
        };
        let seats: Vec<_> = match &row_name {
            Some(name) => {
                let rows = layout.names.rows_named(sections, (section, name));
                rows.flat_map(seats_of).collect()
            }
            None => {
                let parts = layout.sections[section as usize].parts.iter();
                let rows = parts.flat_map(|part| layout.parts[*part as usize].rows.clone());
                rows.flat_map(seats_of).collect()
            }
        };
        match seats.is_empty() {
            true => Err(unknown(&row_name.unwrap_or_default())),
            false => Ok(seats),
        }
    }

    /// Applies a change's `only` and `count` to the seats that it names.
    fn selected_by(
        &self,
        change: &SeatChange,
        mut seats: Vec<Position>,
        is_occupied: impl Fn(SeatIndex) -> bool,
    ) -> Vec<Position> {
        seats.retain(|seat| {
            let now = self.row(seat.row).details().use_of(seat.place);
            match (change.only, change.seat_use) {
                (Some(only), _) => now == only,
                (None, Some(wanted)) => {
                    now != SeatUse::TakenOut && (change.count.is_none() || now != wanted)
                }
                (None, None) => true,
            }
        });
        if let Some(count) = change.count {
            seats.sort_by_cached_key(|seat| {
                let index = self.layout.index_of(*seat);
                (is_occupied(index), Reverse(index))
            });
            seats.truncate(count as usize);
        }
        seats
    }

    /// Once its last seat is changed, a row that equals the previous one shares that row's plan. Otherwise a change to
    /// many short rows would allocate a plan for each.
    fn share_finished_row(&mut self, seat: Position) {
        let row = self.row(seat.row);
        if row.plan().is_some_and(|plan| plan.count == seat.place + 1)
            && let Some(previous) = seat.row.checked_sub(1).map(|row| self.row(row))
            && previous == row
        {
            *self.row_mut(seat.row) = previous.clone();
        }
    }

    fn change(&mut self, seat: Position, change: &SeatChange) {
        self.is_finished = false;
        if let Some(price) = change.price {
            self.prices[self.layout.index_of(seat) as usize] = price.minor;
        }
        let row = self.row_mut(seat.row);
        if let Some(seat_use) = change.seat_use {
            row.set_use(seat.place, seat_use);
        }
        for (mark, is_set) in [
            (SeatMark::Accessible, change.accessible),
            (SeatMark::Companion, change.companion),
            (SeatMark::PoorView, change.poor_view),
        ] {
            if let Some(is_set) = is_set {
                row.set_mark(mark, seat.place, is_set);
            }
        }
    }
}
