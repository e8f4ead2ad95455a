//! A hall while it is edited. Every seat keeps its place in the run of seats; what is new comes last.

use std::collections::BTreeSet;

use super::layout::Layout;
use super::messages::{
    HYPHEN, NewEvent, Refusal, Row, RowKind, RowPlan, SEATS_MAX, SeatIndex, SeatUse, Section,
};
use super::terms::check_event;
use crate::show::commands::{HallEdit, SeatChange};

/// Seats that the changes of one edit name together, at most.
const NAMED_MAX: usize = 2 * SEATS_MAX;

fn invalid(rule: &str) -> Refusal {
    Refusal::Invalid(rule.to_owned())
}

/// An event with its rows as plans, by their numbers in the layout.
struct Draft {
    event: NewEvent,
    layout: Layout,
    plans: Vec<RowPlan>,
}

/// The event after an edit of its hall.
///
/// # Errors
/// The edit names what is not there, or what comes of it is no hall.
pub(super) fn edited(
    event: &NewEvent,
    edit: &HallEdit,
    is_occupied: impl Fn(SeatIndex) -> bool,
) -> Result<NewEvent, Refusal> {
    let mut event = match &edit.replace {
        Some(sections) => replaced(event, sections)?,
        None => event.clone(),
    };
    if !edit.add.is_empty() {
        event = with_added(event, edit.add.clone())?;
    }
    let mut draft = Draft::new(event);
    let mut named = 0;
    for change in &edit.changes {
        let seats = draft.named_by(change)?;
        named += seats.len();
        if named > NAMED_MAX {
            return Err(invalid(&format!(
                "changes: at most {NAMED_MAX} seats together"
            )));
        }
        for seat in draft.meant_by(change, seats, &is_occupied) {
            draft.change(seat, change);
        }
    }
    let event = draft.finish();
    check_event(&event).map(|()| event)
}

fn with_added(mut event: NewEvent, mut sections: Vec<Section>) -> Result<NewEvent, Refusal> {
    for section in &mut sections {
        let is_known = event
            .sections
            .iter()
            .any(|known| known.name == section.name);
        if let Some(first) = section.rows.first_mut().filter(|_| is_known) {
            first.seats = RowPlan {
                is_added: true,
                ..first.seats.to_plan()
            }
            .into();
        }
    }
    event.sections.append(&mut sections);
    check_event(&event).map(|()| event)
}

/// Seats whose labels are in the other hall become as that says, the others are taken out, and its new ones are added.
fn replaced(event: &NewEvent, sections: &[Section]) -> Result<NewEvent, Refusal> {
    let other = NewEvent {
        sections: sections.to_vec(),
        ..event.clone()
    };
    check_event(&other)?;
    let (mut draft, other) = (Draft::new(event.clone()), Draft::new(other));
    let mut is_known = vec![false; other.layout.seats() as usize];
    for row_number in 0..draft.plans.len() {
        let seats = draft.layout.rows[row_number].seats.clone();
        let twins: Vec<_> = seats
            .map(|seat| other.twin_of(&draft, row_number, seat))
            .collect();
        twins
            .iter()
            .flatten()
            .for_each(|twin| is_known[*twin as usize] = true);
        other.copy(&twins, &mut draft.plans[row_number]);
    }
    let mut draft = Draft::new(with_added(draft.finish(), other.without(&is_known))?);
    draft.rank_as(&other);
    Ok(draft.finish())
}

impl Draft {
    fn new(event: NewEvent) -> Self {
        let rows = event.sections.iter().flat_map(|section| &section.rows);
        let plans = rows.map(|row| row.seats.to_plan()).collect();
        Self {
            layout: Layout::new(&event),
            event,
            plans,
        }
    }

    /// A section whose seats all cost the same has that price.
    fn finish(self) -> NewEvent {
        let (mut event, mut plans) = (self.event, self.plans.into_iter());
        for section in &mut event.sections {
            let own: Vec<RowPlan> = plans.by_ref().take(section.rows.len()).collect();
            let mut prices: BTreeSet<i64> = own
                .iter()
                .flat_map(|plan| plan.prices.values().copied())
                .collect();
            if own
                .iter()
                .any(|plan| plan.prices.len() < plan.count as usize)
            {
                prices.insert(section.price);
            }
            if let (Some(price), 1) = (prices.first(), prices.len()) {
                section.price = *price;
            }
            for (row, mut plan) in section.rows.iter_mut().zip(own) {
                plan.prices.retain(|_, price| *price != section.price);
                row.seats = plan.into();
            }
        }
        event
    }

    fn names(&self, row_number: usize) -> (&Section, &Row) {
        let (part, row) = self.layout.path_of(row_number);
        let section = &self.event.sections[part];
        (section, &section.rows[row])
    }

    /// The number of a seat's row, and its place there.
    fn place_of(&self, seat: SeatIndex) -> (usize, u32) {
        let row_number = self.layout.row_of(seat);
        (row_number, seat - self.layout.rows[row_number].seats.start)
    }

    /// The seat here that is called as one of another hall is.
    fn twin_of(&self, other: &Self, row_number: usize, seat: SeatIndex) -> Option<SeatIndex> {
        let (section, row) = other.names(row_number);
        let name = row
            .seats
            .name(seat - other.layout.rows[row_number].seats.start);
        self.layout.seat_in(
            &self.event,
            self.layout.section(&section.name),
            (&row.name, &name),
        )
    }

    fn are_neighbours(&self, one: SeatIndex, other: SeatIndex) -> bool {
        one.abs_diff(other) == 1
            && self.layout.rows[self.layout.row_of(one)]
                .stretch_of(one)
                .contains(&other)
    }

    /// Makes the seats of a row as these are here.
    fn copy(&self, twins: &[Option<SeatIndex>], plan: &mut RowPlan) {
        if let Some(first) = twins.iter().flatten().next() {
            let from = &self.plans[self.layout.row_of(*first)];
            (plan.kind, plan.floor, plan.outline) =
                (from.kind, from.floor.clone(), from.outline.clone());
            plan.points.resize(
                if from.points.is_empty() {
                    0
                } else {
                    twins.len()
                },
                [0, 0],
            );
        }
        for (place, twin) in (0..).zip(twins) {
            let Some(twin) = *twin else {
                plan.set_use(place, SeatUse::TakenOut);
                continue;
            };
            let (row_number, at) = self.place_of(twin);
            let from = &self.plans[row_number];
            plan.set_use(place, from.use_of(at));
            plan.prices.insert(place, self.layout.price(twin));
            mark(
                &mut plan.accessible,
                place,
                Some(from.accessible.contains(&at)),
            );
            mark(
                &mut plan.companion,
                place,
                Some(from.companion.contains(&at)),
            );
            mark(
                &mut plan.poor_view,
                place,
                Some(from.poor_view.contains(&at)),
            );
            let next = twins.get(place as usize + 1).copied().flatten();
            let is_parted = next.is_some_and(|next| !self.are_neighbours(twin, next));
            mark(
                &mut plan.aisles_after,
                place,
                Some(is_parted && plan.kind != RowKind::Standing),
            );
            if let (Some(point), Some(from)) = (
                plan.points.get_mut(place as usize),
                from.points.get(at as usize),
            ) {
                *point = *from;
            }
        }
        if let Some(first) = twins
            .iter()
            .flatten()
            .next()
            .filter(|_| plan.kind == RowKind::Standing)
        {
            // Those that are gone too: standing places are all alike.
            plan.prices = (0..plan.count)
                .map(|place| (place, self.layout.price(*first)))
                .collect();
            for marks in [
                &mut plan.aisles_after,
                &mut plan.accessible,
                &mut plan.companion,
                &mut plan.poor_view,
            ] {
                marks.clear();
            }
        }
    }

    /// This hall's sections, as far as their seats are not known.
    fn without(&self, is_known: &[bool]) -> Vec<Section> {
        let rest_of = |row_number: usize| {
            let ((_, row), seats) = (self.names(row_number), &self.layout.rows[row_number].seats);
            let new: Vec<_> = seats
                .clone()
                .filter(|seat| !is_known[*seat as usize])
                .collect();
            if new.len() == seats.len() || new.is_empty() {
                return (!new.is_empty()).then(|| row.clone());
            }
            let mut plan = RowPlan {
                count: new.len() as u32,
                labels: new
                    .iter()
                    .map(|seat| row.seats.name(seat - seats.start).into_owned())
                    .collect(),
                ..RowPlan::default()
            };
            self.copy(&new.into_iter().map(Some).collect::<Vec<_>>(), &mut plan);
            Some(Row {
                name: row.name.clone(),
                seats: plan.into(),
            })
        };
        let parts = self.event.sections.iter().zip(&self.layout.parts);
        let sections = parts.map(|(section, part)| Section {
            name: section.name.clone(),
            price: section.price,
            rows: part
                .rows
                .clone()
                .filter_map(|row| rest_of(row as usize))
                .collect(),
        });
        sections
            .filter(|section| !section.rows.is_empty())
            .collect()
    }

    /// Gives rows and sections the ranks that they have in another hall.
    fn rank_as(&mut self, other: &Self) {
        for (row_number, row) in self.layout.rows.iter().enumerate() {
            let Some(twin) = row
                .seats
                .clone()
                .find_map(|seat| other.twin_of(self, row_number, seat))
            else {
                continue;
            };
            let twin = &other.layout.rows[other.layout.row_of(twin)];
            if twin.rank != row.rank {
                self.plans[row_number].rank = Some(twin.rank);
            }
            let section =
                &self.layout.sections[self.layout.parts[row.part as usize].section as usize];
            let rank =
                other.layout.sections[other.layout.parts[twin.part as usize].section as usize].rank;
            if rank != section.rank {
                let first_row = self.layout.parts[section.parts[0] as usize].rows.start;
                self.plans[first_row as usize].section_rank = Some(rank);
            }
        }
    }

    /// The seats that a change names, ascending.
    fn named_by(&self, change: &SeatChange) -> Result<Vec<SeatIndex>, Refusal> {
        let section = self
            .layout
            .section(&change.section)
            .ok_or(Refusal::SectionNotFound)?;
        let row = change.row.as_ref().map(|row| row.replace('-', HYPHEN));
        let unknown = |rest: &str| Refusal::SeatNotFound {
            seats: vec![format!("{}-{rest}", change.section)],
        };
        if !change.seats.is_empty() {
            let row = row.ok_or_else(|| invalid("changes.row: the row of these seats"))?;
            let find = |seat: &String| {
                let found = self.layout.seat_in(
                    &self.event,
                    Some(section),
                    (&row, &seat.replace('-', HYPHEN)),
                );
                found.ok_or_else(|| unknown(&format!("{row}-{seat}")))
            };
            let seats: Result<BTreeSet<_>, _> = change.seats.iter().map(find).collect();
            return Ok(seats?.into_iter().collect());
        }
        let rows: Vec<u32> = match &row {
            Some(name) => self
                .layout
                .rows_named(section, name)
                .map(|(_, row)| row)
                .collect(),
            None => {
                let parts = self.layout.sections[section as usize].parts.iter();
                parts
                    .flat_map(|part| self.layout.parts[*part as usize].rows.clone())
                    .collect()
            }
        };
        let seats: Vec<_> = rows
            .into_iter()
            .flat_map(|row| self.layout.rows[row as usize].seats.clone())
            .collect();
        match seats.is_empty() {
            true => Err(unknown(&row.unwrap_or_default())),
            false => Ok(seats),
        }
    }

    /// Those of them that it is for.
    fn meant_by(
        &self,
        change: &SeatChange,
        mut seats: Vec<SeatIndex>,
        is_occupied: impl Fn(SeatIndex) -> bool,
    ) -> Vec<SeatIndex> {
        seats.retain(|seat| {
            let (row_number, place) = self.place_of(*seat);
            let now = self.plans[row_number].use_of(place);
            match (change.only, change.seat_use) {
                (Some(only), _) => now == only,
                (None, Some(wanted)) => {
                    now != SeatUse::TakenOut && (change.count.is_none() || now != wanted)
                }
                (None, None) => true,
            }
        });
        if let Some(count) = change.count {
            seats.sort_by_key(|seat| (is_occupied(*seat), std::cmp::Reverse(*seat)));
            seats.truncate(count as usize);
        }
        seats
    }

    fn change(&mut self, seat: SeatIndex, change: &SeatChange) {
        let (row_number, place) = self.place_of(seat);
        let plan = &mut self.plans[row_number];
        if let Some(seat_use) = change.seat_use {
            plan.set_use(place, seat_use);
        }
        if let Some(price) = change.price {
            plan.prices.insert(place, price.minor);
        }
        mark(&mut plan.accessible, place, change.accessible);
        mark(&mut plan.companion, place, change.companion);
        mark(&mut plan.poor_view, place, change.poor_view);
    }
}

fn mark(places: &mut BTreeSet<u32>, place: u32, is_so: Option<bool>) {
    match is_so {
        Some(true) => places.insert(place),
        Some(false) => places.remove(&place),
        None => false,
    };
}
