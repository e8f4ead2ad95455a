//! An event's layout for subscriptions: maps a seat index to its label and section.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use app_rules::Currency;
use app_rules::ticketing::box_office::{NewEvent, SeatIndex};

/// A section as clients see it: all parts with the same name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SectionLayout {
    pub(crate) name: String,
    pub(crate) price: i64,
    /// Its ranges of seat indexes. Seats that an edit added come after those of other sections.
    pub(crate) parts: Vec<Range<usize>>,
}

/// The data that subscribers get about an event, other than seat states. All labels share one buffer: a venue of 20,000 seats
/// takes about 250 kB.
#[derive(Clone, Debug)]
pub(crate) struct EventLayout {
    pub(crate) name: String,
    pub(crate) currency: Currency,
    pub(crate) sections: Vec<SectionLayout>,
    /// The first seat of each part, ascending, and the index of its section.
    parts: Vec<(usize, usize)>,
    labels: String,
    /// Where each label ends in `labels`.
    ends: Vec<u32>,
}

impl EventLayout {
    pub(crate) fn new(event: &NewEvent) -> Self {
        let mut layout = Self {
            name: event.name.clone(),
            currency: event.currency,
            sections: Vec::new(),
            parts: Vec::with_capacity(event.sections.len()),
            labels: String::new(),
            ends: Vec::new(),
        };
        let mut places = BTreeMap::new();
        for part in &event.sections {
            let first = layout.len();
            for row in &part.rows {
                for place in 0..row.seats.count() as u32 {
                    layout.push(&part.name, &row.name, &row.seats.name(place));
                }
            }
            let place = *places.entry(&part.name).or_insert_with(|| {
                layout.sections.push(SectionLayout {
                    name: part.name.clone(),
                    price: part.price,
                    parts: Vec::new(),
                });
                layout.sections.len() - 1
            });
            layout.sections[place].parts.push(first..layout.ends.len());
            layout.parts.push((first, place));
        }
        layout
    }

    /// Whether this layout is still valid after an edit. Labels need no check: edits never relabel or remove a seat.
    pub(crate) fn fits(&self, edited: &NewEvent) -> bool {
        let mut names = BTreeSet::new();
        let parts = edited.sections.iter();
        let firsts = parts.filter(|part| names.insert(&part.name));
        let prices = self.sections.iter().map(|section| section.price);
        self.name == edited.name
            && self.len() == edited.seat_count()
            && prices.eq(firsts.map(|part| part.price))
    }

    fn push(&mut self, section: &str, row: &str, seat: &str) {
        for part in [section, "-", row, "-", seat] {
            self.labels.push_str(part);
        }
        self.ends.push(self.labels.len() as u32);
    }

    /// The number of seats.
    pub(crate) fn len(&self) -> usize {
        self.ends.len()
    }

    /// A seat's label, `SECTION-ROW-NUMBER`; empty for a seat that the event does not have.
    pub(crate) fn label(&self, seat: SeatIndex) -> &str {
        let seat = seat as usize;
        let Some(&end) = self.ends.get(seat) else {
            return "";
        };
        let start = seat.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.labels[start as usize..end as usize]
    }

    /// The index of a seat's section in [`Self::sections`].
    pub(crate) fn section_of(&self, seat: SeatIndex) -> Option<usize> {
        if seat as usize >= self.len() {
            return None;
        }
        // A part without seats shares its first seat's index with the next; the last one counts.
        let after = self
            .parts
            .partition_point(|(first, _)| *first <= seat as usize);
        Some(self.parts[after.checked_sub(1)?].1)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use app_rules::EventId;
    use app_rules::ticketing::box_office::{Row, RowSeats, Section};
    use grid_core::Timestamp;
    use uuid::Uuid;

    use super::*;

    pub(crate) fn concert(event_id: EventId, sections: Vec<Section>) -> NewEvent {
        NewEvent {
            event_id,
            name: "Concert".to_owned(),
            artist: String::new(),
            venue: String::new(),
            starts_at: Timestamp::ZERO,
            on_sale_at: Timestamp::ZERO,
            currency: Currency::from_code("EUR").expect("known"),
            max_seats_per_buyer: 4,
            hold_ms: 1_000,
            sections,
        }
    }

    pub(crate) fn section(name: &str, price: i64, rows: &[(&str, RowSeats)]) -> Section {
        let rows = rows.iter().map(|(name, seats)| Row {
            name: (*name).to_owned(),
            seats: seats.clone(),
        });
        Section {
            name: name.to_owned(),
            price,
            rows: rows.collect(),
        }
    }

    pub(crate) fn small_hall() -> NewEvent {
        let second_row = RowSeats::Labels(vec!["x".to_owned()]);
        let sections = vec![
            section("A", 5_000, &[("1", RowSeats::Count(2)), ("2", second_row)]),
            section("B", 1_000, &[("1", RowSeats::Count(2))]),
        ];
        concert(EventId(Uuid::from_u128(1)), sections)
    }

    /// [`small_hall`] with another row in its first section: seats 5 and 6.
    pub(crate) fn larger_hall() -> NewEvent {
        let mut event = small_hall();
        let added = section("A", 7_000, &[("3", RowSeats::Count(2))]);
        event.sections.push(added);
        event
    }

    pub(crate) fn two_sections() -> EventLayout {
        EventLayout::new(&small_hall())
    }

    #[test]
    fn added_seats_belong_to_their_section() {
        let layout = EventLayout::new(&larger_hall());
        assert_eq!(layout.sections.len(), 2);
        assert_eq!(layout.sections[0].parts, [0..3, 5..7]);
        assert_eq!((layout.label(6), layout.section_of(6)), ("A-3-2", Some(0)));
        assert!(layout.fits(&larger_hall()));
        assert!(!two_sections().fits(&larger_hall()));
    }

    #[test]
    fn seats_have_labels_and_sections() {
        let layout = two_sections();
        let labels: Vec<_> = (0..6).map(|seat| layout.label(seat)).collect();
        assert_eq!(labels, ["A-1-1", "A-1-2", "A-2-x", "B-1-1", "B-1-2", ""]);
        let sections: Vec<_> = (0..6).map(|seat| layout.section_of(seat)).collect();
        assert_eq!(
            sections,
            [Some(0), Some(0), Some(0), Some(1), Some(1), None]
        );
    }
}
