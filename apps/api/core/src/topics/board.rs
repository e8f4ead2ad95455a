//! The current state of an event's seats, with the log index of each seat's last change. Kept for events that have subscribers.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use app_rules::ticketing::box_office::{NewEvent, SeatIndex, SeatStates};

use super::layout::{EventLayout, SectionLayout};
use crate::convert;
use crate::protocol::view::{EventSnapshotData, SeatsChangedData, SectionSnapshot, SectionUpdate};

/// How many seats of a section are in each state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Counts {
    available: u32,
    held: u32,
    sold: u32,
}

impl Counts {
    fn of(&mut self, state: u8) -> &mut u32 {
        match state {
            b'h' => &mut self.held,
            b's' => &mut self.sold,
            _ => &mut self.available,
        }
    }
}

/// All seats of one event at one log position.
///
/// Invariant: `counts` matches `states`.
#[derive(Debug)]
pub(crate) struct Board {
    layout: Arc<EventLayout>,
    /// One ASCII character per seat: `a`vailable, `h`eld, `s`old.
    states: String,
    counts: Vec<Counts>,
    /// Each section's text in a compact snapshot, which new subscribers share until the section changes.
    pub(super) packed: Vec<OnceCell<String>>,
    /// The log index of each seat's last change that this gateway has seen.
    changed_at: Vec<u64>,
    /// The log index of the last edit that requires a snapshot: of the name, a section's price, or the number of seats.
    redrawn_at: u64,
}

/// The changes that a subscriber has missed since its last update.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum MissedChanges {
    Seats(BTreeSet<SeatIndex>),
    Everything,
}

fn count(layout: &EventLayout, states: &[u8]) -> Vec<Counts> {
    let mut counts = vec![Counts::default(); layout.sections.len()];
    for (section, counts) in layout.sections.iter().zip(&mut counts) {
        for state in section.parts.iter().flat_map(|part| &states[part.clone()]) {
            *counts.of(*state) += 1;
        }
    }
    counts
}

impl Board {
    /// Returns `None` if the states do not match the layout's seats.
    pub(crate) fn new(layout: EventLayout, seats: SeatStates) -> Option<Self> {
        if seats.first != 0 || seats.states.len() != layout.len() || !seats.states.is_ascii() {
            return None;
        }
        Some(Self {
            counts: count(&layout, &seats.states),
            states: String::from_utf8(seats.states).ok()?,
            changed_at: vec![0; layout.len()],
            packed: vec![OnceCell::new(); layout.sections.len()],
            redrawn_at: 0,
            layout: Arc::new(layout),
        })
    }

    pub(super) fn layout(&self) -> &Arc<EventLayout> {
        &self.layout
    }

    /// Applies the edit at `index`. Added seats are available.
    pub(super) fn edit(&mut self, index: u64, event: &NewEvent) {
        if self.layout.fits(event) {
            return;
        }
        let layout = EventLayout::new(event);
        let added = layout.len().saturating_sub(self.states.len());
        self.states.extend(std::iter::repeat_n('a', added));
        self.changed_at.resize(self.states.len(), 0);
        self.counts = count(&layout, self.states.as_bytes());
        self.packed = vec![OnceCell::new(); layout.sections.len()];
        self.layout = Arc::new(layout);
        self.redraw(index);
    }

    /// Records that subscribers whose cursor is before `index` need a snapshot.
    pub(super) fn redraw(&mut self, index: u64) {
        self.redrawn_at = index.max(self.redrawn_at);
    }

    /// Whether a subscriber whose cursor is at `index` needs a snapshot.
    pub(super) const fn is_redrawn_after(&self, index: u64) -> bool {
        self.redrawn_at > index
    }

    /// The changes after `index`, if any.
    pub(super) fn unseen_since(&self, index: u64) -> Option<MissedChanges> {
        if self.is_redrawn_after(index) {
            return Some(MissedChanges::Everything);
        }
        let seats = self.changed_since(index);
        (!seats.is_empty()).then_some(MissedChanges::Seats(seats))
    }

    /// Records `index` as a seat's last change, without changing its state.
    pub(super) fn touch(&mut self, index: u64, seat: SeatIndex) {
        if let Some(changed_at) = self.changed_at.get_mut(seat as usize) {
            *changed_at = index.max(*changed_at);
        }
    }

    /// The seats that were changed by entries after `index`.
    fn changed_since(&self, index: u64) -> BTreeSet<SeatIndex> {
        let seats = (0..).zip(&self.changed_at);
        seats
            .filter(|(_, changed_at)| **changed_at > index)
            .map(|(seat, _)| seat)
            .collect()
    }

    /// Applies the state that the entry at `index` gave a seat.
    pub(crate) fn set(&mut self, index: u64, seat: SeatIndex, state: u8) {
        let place = seat as usize;
        let (Some(&old), Some(section)) = (
            self.states.as_bytes().get(place),
            self.layout.section_of(seat),
        ) else {
            return;
        };
        let letter = match state {
            b'h' => "h",
            b's' => "s",
            _ => "a",
        };
        self.states.replace_range(place..=place, letter);
        self.packed[section].take();
        let counts = &mut self.counts[section];
        *counts.of(old) -= 1;
        *counts.of(state) += 1;
        self.touch(index, seat);
    }

    /// The payload of a `seats_changed` message for these seats.
    pub(crate) fn update(&self, seats: &BTreeSet<SeatIndex>) -> SeatsChangedData<'_> {
        let sections: BTreeSet<usize> = seats
            .iter()
            .filter_map(|seat| self.layout.section_of(*seat))
            .collect();
        SeatsChangedData {
            sections: sections
                .into_iter()
                .map(|section| SectionUpdate {
                    name: &self.layout.sections[section].name,
                    available: self.counts[section].available,
                    held: self.counts[section].held,
                    sold: self.counts[section].sold,
                })
                .collect(),
            seats: seats
                .iter()
                .filter_map(|seat| {
                    let state = *self.states.as_bytes().get(*seat as usize)?;
                    Some((self.layout.label(*seat), convert::seat_state(state)))
                })
                .collect(),
        }
    }

    /// One character for each seat of a section of this board's layout.
    pub(super) fn states_of(&self, section: &SectionLayout) -> String {
        let parts = section.parts.iter();
        parts.map(|part| &self.states[part.clone()]).collect()
    }

    /// The payload of a `snapshot` message.
    pub(crate) fn snapshot(&self) -> EventSnapshotData<'_> {
        let sections = self.layout.sections.iter().zip(&self.counts);
        EventSnapshotData {
            name: &self.layout.name,
            currency: self.layout.currency.code(),
            sections: sections
                .map(|(section, counts)| SectionSnapshot {
                    name: &section.name,
                    price: convert::money(section.price, self.layout.currency),
                    total: counts.available + counts.held + counts.sold,
                    available: counts.available,
                    held: counts.held,
                    sold: counts.sold,
                    states: self.states_of(section),
                })
                .collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topics::layout::tests::{larger_hall, small_hall, two_sections};

    fn board() -> Board {
        let layout = two_sections();
        let seats = SeatStates {
            first: 0,
            states: b"aahas".to_vec(),
            labels: Vec::new(),
        };
        Board::new(layout, seats).expect("fits")
    }

    fn json<T: serde::Serialize>(value: &T) -> String {
        serde_json::to_string(value).expect("plain")
    }

    #[test]
    fn an_update_has_the_latest_state_of_each_changed_seat_and_its_section() {
        let mut board = board();
        board.set(7, 0, b'h');
        board.set(8, 0, b's');
        board.set(9, 2, b'a');
        board.set(9, 99, b's');
        assert_eq!(board.changed_since(8), BTreeSet::from([2]));
        assert_eq!(board.changed_since(7), BTreeSet::from([0, 2]));
        assert_eq!(
            json(&board.update(&board.changed_since(6))),
            r#"{"sections":[{"name":"A","available":2,"held":0,"sold":1}],"seats":[["A-1-1","sold"],["A-2-x","available"]]}"#
        );
        assert!(board.changed_since(9).is_empty());
    }

    #[test]
    fn a_snapshot_has_every_seat() {
        let snapshot = json(&board().snapshot());
        assert!(snapshot.contains(r#""name":"A","price":{"amount":"50.00","currency":"EUR"},"total":3,"available":2,"held":1,"sold":0,"states":"aah""#), "{snapshot}");
        assert!(snapshot.contains(r#""states":"as""#), "{snapshot}");
    }

    #[test]
    fn an_edit_that_changes_the_snapshot_is_sent_as_one() {
        let mut board = board();
        let mut event = small_hall();
        event.max_seats_per_buyer += 1;
        board.edit(5, &event);
        assert_eq!(board.unseen_since(4), None);
        event.sections[1].price += 1;
        board.edit(6, &event);
        assert_eq!(board.unseen_since(5), Some(MissedChanges::Everything));
        board.edit(7, &larger_hall());
        board.set(8, 6, b's');
        assert_eq!(board.unseen_since(6), Some(MissedChanges::Everything));
        assert_eq!(
            board.unseen_since(7),
            Some(MissedChanges::Seats([6].into()))
        );
        let snapshot = json(&board.snapshot());
        let first = r#""total":5,"available":3,"held":1,"sold":1,"states":"aahas""#;
        assert!(snapshot.contains(first), "{snapshot}");
    }

    #[test]
    fn states_of_another_layout_are_refused() {
        let seats = SeatStates {
            first: 0,
            states: b"aa".to_vec(),
            labels: Vec::new(),
        };
        assert!(Board::new(two_sections(), seats).is_none());
    }
}
