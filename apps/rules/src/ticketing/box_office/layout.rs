//! The layout of a hall: the positions, prices, marks and ranks of its seats, and their labels.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use smallvec::SmallVec;

use super::messages::{
    ESCAPED_HYPHEN, LABEL_BYTES_MAX, NewEvent, Row, RowKind, RowPlan, SeatIndex, SeatUse, Section,
};
use super::names::{Names, Position, SeatName};

/// A place for a wheelchair, among the bits of [`Layout::marks`].
pub(super) const ACCESSIBLE: u8 = 1;
pub(super) const COMPANION: u8 = 2;
pub(super) const POOR_VIEW: u8 = 4;
const HELD_BACK: u8 = 8;
const TAKEN_OUT: u8 = 16;

/// Where an event's sections and rows lie in its run of seats; derived from the event.
#[derive(Debug, Default)]
pub(super) struct Layout {
    /// The event's sections. Seats that were added to a section later are a part of their own.
    pub(super) parts: Vec<PartLayout>,
    /// One per distinct section name.
    pub(super) sections: Vec<SectionLayout>,
    pub(super) rows: Vec<RowLayout>,
    /// The best first.
    pub(super) blocks: Vec<Block>,
    /// The prices of the seats that are not taken out, ascending.
    pub(super) price_list: Vec<i64>,
    pub(super) has_poor_view: bool,
    pub(super) has_tables: bool,
    /// By seat; empty if no row has a plan.
    marks: Vec<u8>,
    /// By seat; empty if no row has a plan.
    prices: Vec<i64>,
    pub(super) names: Arc<Names>,
    seats: u32,
}

/// A section, or a later addition to one.
#[derive(Debug)]
pub(super) struct PartLayout {
    pub(super) section: u32,
    price: i64,
    /// Its rows in [`Layout::rows`].
    pub(super) rows: Range<u32>,
    pub(super) seats: Range<SeatIndex>,
    /// Whether it has places that need not be side by side.
    pub(super) is_irregular: bool,
    pub(super) summary: SeatSummary,
}

#[derive(Debug)]
pub(super) struct SectionLayout {
    pub(super) parts: SmallVec<u32, 1>,
    pub(super) rank: u32,
    pub(super) block: u32,
}

/// Sections of equal rank.
#[derive(Debug, Default)]
pub(super) struct Block {
    pub(super) parts: SmallVec<u32, 1>,
    /// Sorted by rank.
    pub(super) rows: Vec<u32>,
}

#[derive(Debug)]
pub(super) struct RowLayout {
    pub(super) part: u32,
    pub(super) seats: Range<SeatIndex>,
    pub(super) kind: RowKind,
    pub(super) rank: u32,
    /// The seats that follow an aisle, ascending.
    pub(super) aisles: Vec<SeatIndex>,
    pub(super) summary: SeatSummary,
}

/// Bounds for the seats of a row or section, by which a search skips it without looking at them.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SeatSummary {
    /// The most seats that one party can get together.
    pub(super) longest: u32,
    pub(super) has_accessible: bool,
    pub(super) has_good_view: bool,
    pub(super) price_min: i64,
    pub(super) price_max: i64,
}

impl SeatSummary {
    fn of(row: &RowLayout, plan: Option<&RowPlan>, section_price: i64) -> Self {
        let stretches = row.stretches().map(|stretch| stretch.len());
        let longest = match row.kind {
            RowKind::Seats => stretches.max().unwrap_or(0),
            RowKind::Standing | RowKind::Table => row.seats.len(),
        };
        let prices = plan
            .into_iter()
            .flat_map(|plan| plan.prices.values().copied());
        Self {
            longest: longest as u32,
            has_accessible: plan.is_some_and(|plan| !plan.accessible.is_empty()),
            has_good_view: plan.is_none_or(|plan| plan.poor_view.len() < row.seats.len()),
            price_min: prices.clone().fold(section_price, i64::min),
            price_max: prices.fold(section_price, i64::max),
        }
    }

    fn with(self, other: Self) -> Self {
        Self {
            longest: self.longest.max(other.longest),
            has_accessible: self.has_accessible || other.has_accessible,
            has_good_view: self.has_good_view || other.has_good_view,
            price_min: self.price_min.min(other.price_min),
            price_max: self.price_max.max(other.price_max),
        }
    }
}

impl RowLayout {
    /// The seats between the same two aisles as this one.
    pub(super) fn stretch_of(&self, seat: SeatIndex) -> Range<SeatIndex> {
        let after = self.aisles.partition_point(|aisle| *aisle <= seat);
        let start = after
            .checked_sub(1)
            .map_or(self.seats.start, |aisle| self.aisles[aisle]);
        start..self.aisles.get(after).copied().unwrap_or(self.seats.end)
    }

    /// Its seats from aisle to aisle.
    pub(super) fn stretches(&self) -> impl Iterator<Item = Range<SeatIndex>> {
        let starts = std::iter::once(&self.seats.start).chain(&self.aisles);
        let ends = self.aisles.iter().chain([&self.seats.end]);
        starts.zip(ends).map(|(start, end)| *start..*end)
    }
}

impl Layout {
    /// The layout of an event whose terms were accepted.
    pub(super) fn new(event: &NewEvent) -> Self {
        Self::with_names(&event.sections, Arc::new(Names::new(&event.sections)))
    }

    pub(super) fn with_names(sections: &[Section], names: Arc<Names>) -> Self {
        let row_count = sections.iter().map(|section| section.rows.len()).sum();
        let mut layout = Self {
            rows: Vec::with_capacity(row_count),
            names,
            ..Self::default()
        };
        // By section: how many different row names it has so far.
        let mut name_counts = Vec::new();
        for (part, terms) in (0u32..).zip(sections) {
            let section = layout.names.section_of_part(part);
            if section as usize == layout.sections.len() {
                let first = terms.rows.first();
                let rank = first.and_then(|row| row.seats.plan()?.section_rank);
                layout.sections.push(SectionLayout {
                    parts: SmallVec::new(),
                    rank: rank.unwrap_or(section + 1),
                    block: 0,
                });
                name_counts.push(0);
            }
            layout.sections[section as usize].parts.push(part);
            let (first_row, first_seat) = (layout.rows.len(), layout.seats);
            let name_count = &mut name_counts[section as usize];
            for row in &terms.rows {
                // Seats that were added to a row have that row's rank.
                let first = layout.names.first_of(layout.rows.len() as u32);
                let inherited = layout.rows.get(first as usize).map(|first| first.rank);
                *name_count += u32::from(inherited.is_none());
                let rank = row.seats.plan().and_then(|plan| plan.rank).or(inherited);
                layout.add_row((part, terms.price), row, rank.unwrap_or(*name_count));
            }
            layout.parts.push(PartLayout {
                section,
                price: terms.price,
                rows: first_row as u32..layout.rows.len() as u32,
                seats: first_seat..layout.seats,
                summary: layout.rows[first_row..]
                    .iter()
                    .map(|row| row.summary)
                    .reduce(SeatSummary::with)
                    .unwrap_or_default(),
                is_irregular: layout.rows[first_row..]
                    .iter()
                    .any(|row| row.kind != RowKind::Seats),
            });
        }
        layout.rank_sections();
        layout.index_plans(sections);
        layout
    }

    fn add_row(&mut self, (part, price): (u32, i64), row: &Row, rank: u32) {
        let first = self.seats;
        self.seats += row.seats.count() as u32;
        let plan = row.seats.plan();
        let aisles = plan.into_iter().flat_map(|plan| &plan.aisles_after);
        let aisles = aisles.map(|place| first + place + 1);
        let mut place = RowLayout {
            part,
            seats: first..self.seats,
            kind: plan.map(|plan| plan.kind).unwrap_or_default(),
            rank,
            aisles: aisles.filter(|aisle| *aisle < self.seats).collect(),

            summary: SeatSummary::default(),
        };
        place.summary = SeatSummary::of(&place, plan, price);
        self.rows.push(place);
    }

    fn rank_sections(&mut self) {
        let mut by_rank: BTreeMap<u32, Vec<usize>> = BTreeMap::new();
        for (number, section) in self.sections.iter().enumerate() {
            by_rank.entry(section.rank).or_default().push(number);
        }
        for equal in by_rank.into_values() {
            let mut block = Block::default();
            for number in equal {
                let section = &mut self.sections[number];
                section.block = self.blocks.len() as u32;
                block.parts.extend(&section.parts);
            }
            let rows = block
                .parts
                .iter()
                .flat_map(|part| self.parts[*part as usize].rows.clone());
            block.rows = rows.collect();
            block
                .rows
                .sort_by_key(|row| (self.rows[*row as usize].rank, *row));
            self.blocks.push(block);
        }
    }

    fn index_plans(&mut self, sections: &[Section]) {
        let rows = sections.iter().flat_map(|section| &section.rows);
        if rows.clone().all(|row| row.seats.plan().is_none()) {
            let prices: BTreeSet<i64> = self.parts.iter().map(|part| part.price).collect();
            self.price_list = prices.into_iter().collect();
            return;
        }
        self.prices = self.section_prices();
        self.marks = vec![0; self.seats as usize];
        for (row, place) in rows.zip(&self.rows) {
            let Some(plan) = row.seats.plan() else {
                continue;
            };
            let first = place.seats.start as usize;
            self.has_tables |= plan.kind == RowKind::Table;
            self.has_poor_view |= !plan.poor_view.is_empty();
            for (place, price) in &plan.prices {
                self.prices[first + *place as usize] = *price;
            }
            set_marks(plan, &mut self.marks[first..]);
        }
        let seats = self.prices.iter().zip(&self.marks);
        let remaining = seats.filter(|(_, marks)| **marks & TAKEN_OUT == 0);
        let (mut prices, mut last) = (BTreeSet::new(), None);
        for (price, _) in remaining {
            if last.replace(price) != Some(price) {
                prices.insert(*price);
            }
        }
        self.price_list = prices.into_iter().collect();
    }

    fn section_prices(&self) -> Vec<i64> {
        let mut prices = Vec::with_capacity(self.seats as usize);
        for part in &self.parts {
            prices.resize(part.seats.end as usize, part.price);
        }
        prices
    }

    /// The list price of every seat, for callers that walk the whole hall.
    pub(super) fn all_prices(&self) -> Cow<'_, [i64]> {
        match self.prices.is_empty() {
            true => self.section_prices().into(),
            false => self.prices.as_slice().into(),
        }
    }

    pub(super) fn index_of(&self, seat: Position) -> SeatIndex {
        self.rows[seat.row as usize].seats.start + seat.place
    }

    pub(super) fn section_of(&self, row: &RowLayout) -> &SectionLayout {
        &self.sections[self.parts[row.part as usize].section as usize]
    }

    pub(super) fn seats(&self) -> u32 {
        self.seats
    }

    pub(super) fn section(&self, name: &str) -> Option<u32> {
        self.names.section(name)
    }

    /// The number of the row that a seat is in.
    pub(super) fn row_of(&self, seat: SeatIndex) -> usize {
        let after = self.rows.partition_point(|row| row.seats.start <= seat);
        after.saturating_sub(1)
    }

    /// A seat's list price.
    pub(super) fn price(&self, seat: SeatIndex) -> i64 {
        let own = self.prices.get(seat as usize).copied();
        own.unwrap_or_else(|| self.price_in(self.row_of(seat), seat))
    }

    /// The list price of a seat whose row is known.
    pub(super) fn price_in(&self, row_number: usize, seat: SeatIndex) -> i64 {
        let of_section = || {
            Some(
                self.parts
                    .get(self.rows.get(row_number)?.part as usize)?
                    .price,
            )
        };
        let own = self.prices.get(seat as usize).copied();
        own.or_else(of_section).unwrap_or(0)
    }

    /// A seat's flags, such as [`ACCESSIBLE`].
    pub(super) fn marks(&self, seat: SeatIndex) -> u8 {
        self.marks.get(seat as usize).copied().unwrap_or(0)
    }

    pub(super) fn use_of(&self, seat: SeatIndex) -> SeatUse {
        match self.marks(seat) & (HELD_BACK | TAKEN_OUT) {
            0 => SeatUse::OnSale,
            HELD_BACK => SeatUse::HeldBack,
            _ => SeatUse::TakenOut,
        }
    }

    /// The seat of a label, `SECTION-ROW-SEAT`. Only the section's name may hold a `-`, so the label
    /// is read from its end; a number is written without leading zeros. A typed `-` also matches an [`ESCAPED_HYPHEN`].
    pub(super) fn seat(&self, event: &NewEvent, label: &str) -> Option<SeatIndex> {
        let (row_label, seat) = label.rsplit_once('-')?;
        let (section, row) = row_label.rsplit_once('-')?;
        let found = self.seat_in(event, self.section(section), (row, seat));
        found.or_else(|| self.typed_seat(event, label))
    }

    fn typed_seat(&self, event: &NewEvent, label: &str) -> Option<SeatIndex> {
        if label.len() > 3 * LABEL_BYTES_MAX + 2 {
            return None;
        }
        label.match_indices('-').find_map(|(at, _)| {
            let (section, rest) = (self.section(&label[..at])?, &label[at + 1..]);
            rest.match_indices('-').find_map(|(at, _)| {
                let [row, seat] =
                    [&rest[..at], &rest[at + 1..]].map(|name| name.replace('-', ESCAPED_HYPHEN));
                self.seat_in(event, Some(section), (&row, &seat))
            })
        })
    }

    fn seat_in(
        &self,
        event: &NewEvent,
        section: Option<u32>,
        (row, seat): (&str, &str),
    ) -> Option<SeatIndex> {
        let (names, sections) = (&self.names, &event.sections);
        let row = names.rows_named(sections, (section?, row)).next()?;
        let found = names.seat(sections, row, SeatName::parse(seat))?;
        Some(self.index_of(found))
    }

    pub(super) fn label(&self, event: &NewEvent, seat: SeatIndex) -> String {
        self.label_in(event, self.row_of(seat), seat)
    }

    /// The label of a seat whose row is known.
    pub(super) fn label_in(&self, event: &NewEvent, row_number: usize, seat: SeatIndex) -> String {
        let Some(row) = self.rows.get(row_number) else {
            return String::new();
        };
        let (part, in_part) = self.names.path_of(row_number as u32);
        let section = &event.sections[part];
        let terms = &section.rows[in_part];
        let place = seat - row.seats.start;
        let mut label = String::with_capacity(section.name.len() + terms.name.len() + 8);
        label.push_str(&section.name);
        label.push('-');
        label.push_str(&terms.name);
        label.push('-');
        match terms.seats.labels().get(place as usize) {
            None => push_number(&mut label, place + 1),
            Some(name) => label.push_str(name),
        }
        label
    }
}

/// `marks` begins with the row's first seat.
fn set_marks(plan: &RowPlan, marks: &mut [u8]) {
    for (places, mark) in [
        (&plan.accessible, ACCESSIBLE),
        (&plan.companion, COMPANION),
        (&plan.poor_view, POOR_VIEW),
    ] {
        for place in places {
            marks[*place as usize] |= mark;
        }
    }
    for (place, seat_use) in &plan.uses {
        marks[*place as usize] |= match seat_use {
            SeatUse::OnSale => 0,
            SeatUse::HeldBack => HELD_BACK,
            SeatUse::TakenOut => TAKEN_OUT,
        };
    }
}

fn push_number(text: &mut String, mut number: u32) {
    // The formatting machinery costs more than the rest of a label.
    let mut digits = [0u8; 10];
    let mut start = digits.len();
    loop {
        start -= 1;
        digits[start] = b'0' + (number % 10) as u8;
        number /= 10;
        if number == 0 {
            break;
        }
    }
    text.extend(digits[start..].iter().map(|digit| char::from(*digit)));
}
