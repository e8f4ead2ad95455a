//! Access to a hall's rows and seats, in whichever form a row is stored.

use std::borrow::Cow;
use std::sync::{Arc, LazyLock};

use super::messages::{NewEvent, Row, RowPlan, RowSeats, SeatUse, Section};
use super::plan::SeatMark;
use crate::common::named::Named;

impl RowSeats {
    /// How many seats the row has.
    #[must_use]
    pub fn count(&self) -> usize {
        match self {
            Self::Count(count) => *count as usize,
            Self::Labels(labels) => labels.len(),
            Self::Plan(plan) => plan.0.count as usize,
        }
    }

    /// The seats' names; none where they are numbered from 1.
    #[must_use]
    pub fn labels(&self) -> &[String] {
        match self {
            Self::Count(_) => &[],
            Self::Labels(labels) => labels,
            Self::Plan(plan) => &plan.0.labels,
        }
    }

    /// The row's plan, if it has one.
    #[must_use]
    pub fn plan(&self) -> Option<&RowPlan> {
        match self {
            Self::Plan(plan) => Some(&plan.0),
            Self::Count(_) | Self::Labels(_) => None,
        }
    }

    /// A copy of the row as a plan.
    #[must_use]
    pub fn to_plan(&self) -> RowPlan {
        self.plan().cloned().unwrap_or_else(|| RowPlan {
            count: self.count() as u32,
            labels: self.labels().to_vec(),
            ..RowPlan::default()
        })
    }

    /// The row's plan, or an empty one. Its `count` and `labels` are not to be read.
    pub(super) fn details(&self) -> &RowPlan {
        static NONE: LazyLock<RowPlan> = LazyLock::new(RowPlan::default);
        self.plan().unwrap_or_else(|| &NONE)
    }

    /// The row's plan for writing. A row without one gets one, and a shared one is copied.
    pub(super) fn plan_mut(&mut self) -> &mut RowPlan {
        let count = self.count() as u32;
        let labels = match self {
            Self::Plan(plan) => return &mut Arc::make_mut(plan).0,
            Self::Labels(labels) => std::mem::take(labels),
            Self::Count(_) => Vec::new(),
        };
        *self = Self::Plan(Arc::new(Named(RowPlan {
            count,
            labels,
            ..RowPlan::default()
        })));
        self.plan_mut()
    }

    pub(super) fn set_use(&mut self, place: u32, seat_use: SeatUse) {
        let listed = (seat_use != SeatUse::OnSale).then_some(&seat_use);
        if self.details().uses.get(&place) != listed {
            self.plan_mut().set_use(place, seat_use);
        }
    }

    pub(super) fn set_mark(&mut self, mark: SeatMark, place: u32, is_set: bool) {
        match (self.details().marked(mark).contains(&place), is_set) {
            (false, true) => self.plan_mut().marked_mut(mark).insert(place),
            (true, false) => self.plan_mut().marked_mut(mark).remove(&place),
            _ => false,
        };
    }

    /// Drops a plan that has no details, so that equal rows have one form.
    pub(super) fn simplify(&mut self) {
        if self.plan().is_some_and(|plan| !plan.has_details()) {
            *self = std::mem::take(self.plan_mut()).into();
        }
    }

    /// The name of the seat at a place.
    #[must_use]
    pub fn name(&self, place: u32) -> Cow<'_, str> {
        match self.labels().get(place as usize) {
            Some(label) => label.into(),
            None => (u64::from(place) + 1).to_string().into(),
        }
    }
}

/// A plan without details takes a form that every release can read.
impl From<RowPlan> for RowSeats {
    fn from(plan: RowPlan) -> Self {
        match plan.has_details() {
            true => Self::Plan(Arc::new(Named(plan))),
            false if plan.labels.is_empty() => Self::Count(plan.count),
            false => Self::Labels(plan.labels),
        }
    }
}

/// A seat in its hall.
#[derive(Clone, Copy, Debug)]
pub struct HallSeat<'a> {
    /// Its section, or the part of it that was added with it.
    pub section: &'a Section,
    /// Its row.
    pub row: &'a Row,
    /// The seat's position in the row, from 0.
    pub place: u32,
}

impl HallSeat<'_> {
    /// `SECTION-ROW-SEAT`.
    #[must_use]
    pub fn label(&self) -> String {
        let seat = self.row.seats.name(self.place);
        format!("{}-{}-{seat}", self.section.name, self.row.name)
    }

    /// The list price, in minor units.
    #[must_use]
    pub fn price(&self) -> i64 {
        let own = self
            .row
            .seats
            .plan()
            .and_then(|plan| plan.prices.get(&self.place));
        own.copied().unwrap_or(self.section.price)
    }

    /// Whether it is on sale, held back, or taken out.
    #[must_use]
    pub fn seat_use(&self) -> SeatUse {
        self.row
            .seats
            .plan()
            .map_or(SeatUse::OnSale, |plan| plan.use_of(self.place))
    }
}

impl NewEvent {
    /// A copy without the hall.
    #[must_use]
    pub fn without_hall(&self) -> Self {
        Self {
            name: self.name.clone(),
            artist: self.artist.clone(),
            venue: self.venue.clone(),
            sections: Vec::new(),
            ..*self
        }
    }

    /// Its seats, in the order of their indexes.
    pub fn hall(&self) -> impl Iterator<Item = HallSeat<'_>> {
        self.sections.iter().flat_map(|section| {
            section.rows.iter().flat_map(move |row| {
                (0..row.seats.count() as u32).map(move |place| HallSeat {
                    section,
                    row,
                    place,
                })
            })
        })
    }

    /// How many seats it has, without walking them.
    #[must_use]
    pub fn seat_count(&self) -> usize {
        seat_count(&self.sections)
    }
}

/// Counts the seats of some sections from their rows' sizes.
#[must_use]
pub fn seat_count(sections: &[Section]) -> usize {
    let rows = sections.iter().flat_map(|section| &section.rows);
    rows.fold(0, |sum, row| sum.saturating_add(row.seats.count()))
}
