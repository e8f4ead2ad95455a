//! The layout of an event: labels to seats and back without a string a seat, what each costs, and which are the better ones.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use grid_core::FixedHashMap;
use smallvec::SmallVec;

use super::messages::{
    HYPHEN, LABEL_BYTES_MAX, NewEvent, Row, RowKind, RowPlan, SeatIndex, SeatUse,
};

/// A place for a wheelchair, among the bits of [`Layout::marks`].
pub(super) const ACCESSIBLE: u8 = 1;
pub(super) const COMPANION: u8 = 2;
pub(super) const POOR_VIEW: u8 = 4;
const HELD_BACK: u8 = 8;
const TAKEN_OUT: u8 = 16;

/// Where an event's sections and rows lie in its run of seats; derived from the event.
#[derive(Debug, Default)]
pub(super) struct Layout {
    /// As the event has them: what was added to a section is a part of its own.
    pub(super) parts: Vec<PartPlace>,
    /// One for each name.
    pub(super) sections: Vec<SectionPlace>,
    pub(super) rows: Vec<RowPlace>,
    /// The best first.
    pub(super) blocks: Vec<Block>,
    /// The prices of the seats that are there, ascending.
    pub(super) price_list: Vec<i64>,
    pub(super) has_poor_view: bool,
    pub(super) has_tables: bool,
    /// By seat; empty where none has any.
    marks: Vec<u8>,
    /// By seat; empty where all have their section's.
    prices: Vec<i64>,
    section_by_name: FixedHashMap<String, u32>,
    row_by_name: FixedHashMap<String, SmallVec<[u32; 4]>>,
    seats: u32,
}

/// The place of a section, or of what was added to one.
#[derive(Debug)]
pub(super) struct PartPlace {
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
pub(super) struct SectionPlace {
    pub(super) parts: SmallVec<[u32; 1]>,
    pub(super) rank: u32,
    pub(super) block: u32,
}

/// Sections of equal rank.
#[derive(Debug, Default)]
pub(super) struct Block {
    pub(super) parts: SmallVec<[u32; 1]>,
    /// By their ranks.
    pub(super) rows: Vec<u32>,
}

/// A row's place.
#[derive(Debug)]
pub(super) struct RowPlace {
    pub(super) part: u32,
    pub(super) seats: Range<SeatIndex>,
    pub(super) kind: RowKind,
    pub(super) rank: u32,
    /// The seats that follow an aisle, ascending.
    pub(super) cuts: Vec<SeatIndex>,
    pub(super) summary: SeatSummary,
    /// For named seats: their places in the row in the order of their names.
    by_name: Vec<u32>,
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
    fn of(row: &RowPlace, plan: Option<&RowPlan>, section_price: i64) -> Self {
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

impl RowPlace {
    /// The seats that no aisle parts from this one.
    pub(super) fn stretch_of(&self, seat: SeatIndex) -> Range<SeatIndex> {
        let after = self.cuts.partition_point(|cut| *cut <= seat);
        let start = after
            .checked_sub(1)
            .map_or(self.seats.start, |cut| self.cuts[cut]);
        start..self.cuts.get(after).copied().unwrap_or(self.seats.end)
    }

    /// Its seats from aisle to aisle.
    pub(super) fn stretches(&self) -> impl Iterator<Item = Range<SeatIndex>> {
        let starts = std::iter::once(&self.seats.start).chain(&self.cuts);
        let ends = self.cuts.iter().chain([&self.seats.end]);
        starts.zip(ends).map(|(start, end)| *start..*end)
    }
}

impl Layout {
    /// The layout of an event whose terms were accepted.
    pub(super) fn new(event: &NewEvent) -> Self {
        let mut layout = Self::default();
        // By section: the ranks of its rows. What is added to a row has that row's.
        let mut ranks: Vec<BTreeMap<&str, u32>> = Vec::new();
        for (part, terms) in (0u32..).zip(&event.sections) {
            let next = layout.sections.len() as u32;
            let section = *layout
                .section_by_name
                .entry(terms.name.clone())
                .or_insert(next);
            if section == next {
                let said = terms
                    .rows
                    .first()
                    .and_then(|row| row.seats.plan()?.section_rank);
                layout.sections.push(SectionPlace {
                    parts: SmallVec::new(),
                    rank: said.unwrap_or(next + 1),
                    block: 0,
                });
                ranks.push(BTreeMap::new());
            }
            layout.sections[section as usize].parts.push(part);
            let (first_row, first_seat) = (layout.rows.len(), layout.seats);
            for row in &terms.rows {
                let ranks = &mut ranks[section as usize];
                let (said, next) = (
                    row.seats.plan().and_then(|plan| plan.rank),
                    ranks.len() as u32 + 1,
                );
                let usual = *ranks.entry(&row.name).or_insert(said.unwrap_or(next));
                layout.add_row((part, terms.price), row, said.unwrap_or(usual));
            }
            layout.parts.push(PartPlace {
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
        layout.note_plans(event);
        layout
    }

    fn add_row(&mut self, (part, price): (u32, i64), row: &Row, rank: u32) {
        let rows = self.row_by_name.entry(row.name.clone()).or_default();
        rows.push(self.rows.len() as u32);
        let first = self.seats;
        self.seats += row.seats.count() as u32;
        let plan = row.seats.plan();
        let cuts = plan.into_iter().flat_map(|plan| &plan.aisles_after);
        let cuts = cuts.map(|place| first + place + 1);
        let mut place = RowPlace {
            part,
            seats: first..self.seats,
            kind: plan.map(|plan| plan.kind).unwrap_or_default(),
            rank,
            cuts: cuts.filter(|cut| *cut < self.seats).collect(),
            by_name: order_by_name(row.seats.labels()),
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
                block.parts.extend_from_slice(&section.parts);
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

    fn note_plans(&mut self, event: &NewEvent) {
        let rows = event.sections.iter().flat_map(|section| &section.rows);
        if rows.clone().all(|row| row.seats.plan().is_none()) {
            let prices: BTreeSet<i64> = self.parts.iter().map(|part| part.price).collect();
            self.price_list = prices.into_iter().collect();
            return;
        }
        self.has_tables = self.rows.iter().any(|row| row.kind == RowKind::Table);
        let mut prices = BTreeSet::new();
        for seat in event.hall() {
            let marks = seat
                .row
                .seats
                .plan()
                .map_or(0, |plan| marks_of(plan, seat.place));
            self.has_poor_view |= marks & POOR_VIEW != 0;
            self.marks.push(marks);
            self.prices.push(seat.price());
            prices.extend((marks & TAKEN_OUT == 0).then(|| seat.price()));
        }
        self.price_list = prices.into_iter().collect();
    }

    /// The number of seats.
    pub(super) fn seats(&self) -> u32 {
        self.seats
    }

    /// The section of this name.
    pub(super) fn section(&self, name: &str) -> Option<u32> {
        self.section_by_name.get(name).copied()
    }

    /// The number of the row that a seat is in.
    pub(super) fn row_of(&self, seat: SeatIndex) -> usize {
        let after = self.rows.partition_point(|row| row.seats.start <= seat);
        after.saturating_sub(1)
    }

    /// What the list says that a seat costs.
    pub(super) fn price(&self, seat: SeatIndex) -> i64 {
        let own = self.prices.get(seat as usize).copied();
        own.unwrap_or_else(|| self.price_in(self.row_of(seat), seat))
    }

    /// The same of a seat whose row is known.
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

    /// See [`ACCESSIBLE`].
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
    /// is read from its end; a number is written without leading zeros. Who types `-` for a [`HYPHEN`] is understood.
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
                    [&rest[..at], &rest[at + 1..]].map(|name| name.replace('-', HYPHEN));
                self.seat_in(event, Some(section), (&row, &seat))
            })
        })
    }

    /// The rows of a section with this name, ascending, each with its part: seats that were added later are a row of their own.
    pub(super) fn rows_named(&self, section: u32, name: &str) -> impl Iterator<Item = (&u32, u32)> {
        // Row names repeat between sections; their numbers ascend.
        let candidates = self.row_by_name.get(name).map_or(&[][..], |rows| rows);
        let parts = self
            .sections
            .get(section as usize)
            .into_iter()
            .flat_map(|section| &section.parts);
        parts.filter_map(move |part| {
            let rows = &self.parts.get(*part as usize)?.rows;
            let first = candidates.partition_point(|row| *row < rows.start);
            Some((
                part,
                *candidates.get(first).filter(|row| rows.contains(row))?,
            ))
        })
    }

    /// The seat of these names in a section.
    pub(super) fn seat_in(
        &self,
        event: &NewEvent,
        section: Option<u32>,
        (row, seat): (&str, &str),
    ) -> Option<SeatIndex> {
        self.rows_named(section?, row)
            .find_map(|(part, row_number)| {
                let rows = &self.parts.get(*part as usize)?.rows;
                let row = self.rows.get(row_number as usize)?;
                let terms = event.sections.get(*part as usize)?;
                let labels = terms
                    .rows
                    .get((row_number - rows.start) as usize)?
                    .seats
                    .labels();
                let place = match labels.is_empty() {
                    true => parse_number(seat).filter(|n| *n as usize <= row.seats.len())? - 1,
                    false => {
                        let found = row
                            .by_name
                            .binary_search_by(|place| labels[*place as usize].as_str().cmp(seat));
                        *row.by_name.get(found.ok()?)?
                    }
                };
                Some(row.seats.start + place)
            })
    }

    /// Where the event has a row: in which of its sections, and which row of that.
    pub(super) fn path_of(&self, row_number: usize) -> (usize, usize) {
        let part = self.rows.get(row_number).map_or(0, |row| row.part as usize);
        let first = self
            .parts
            .get(part)
            .map_or(0, |part| part.rows.start as usize);
        (part, row_number - first)
    }

    /// The label of a seat.
    pub(super) fn label(&self, event: &NewEvent, seat: SeatIndex) -> String {
        self.label_in(event, self.row_of(seat), seat)
    }

    /// The label of a seat whose row is known.
    pub(super) fn label_in(&self, event: &NewEvent, row_number: usize, seat: SeatIndex) -> String {
        let Some(row) = self.rows.get(row_number) else {
            return String::new();
        };
        let (part, in_part) = self.path_of(row_number);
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

fn marks_of(plan: &RowPlan, place: u32) -> u8 {
    let has = |places: &BTreeSet<u32>, mark| if places.contains(&place) { mark } else { 0 };
    let kept = match plan.use_of(place) {
        SeatUse::OnSale => 0,
        SeatUse::HeldBack => HELD_BACK,
        SeatUse::TakenOut => TAKEN_OUT,
    };
    kept | has(&plan.accessible, ACCESSIBLE)
        | has(&plan.companion, COMPANION)
        | has(&plan.poor_view, POOR_VIEW)
}

fn order_by_name(labels: &[String]) -> Vec<u32> {
    let mut order: Vec<u32> = (0..labels.len() as u32).collect();
    order.sort_by_key(|place| &labels[*place as usize]);
    order
}

/// A positive number without sign or leading zeros.
fn parse_number(text: &str) -> Option<u32> {
    let starts_well = matches!(text.as_bytes().first(), Some(b'1'..=b'9'));
    if starts_well { text.parse().ok() } else { None }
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
