//! The expensive part of creating or editing a hall. It depends on little state, so it can be done ahead of its command.

use std::cell::RefCell;
use std::sync::Arc;

use super::draft;
use super::layout::Layout;
use super::messages::{NewEvent, Rejection, SeatIndex};
use super::state::Event;
use super::terms::{check_hall, check_terms};
use crate::ticketing::show::commands::HallEdit;

/// The precomputed hall for one command.
#[derive(Debug)]
pub(crate) enum HallWork {
    Creation(Result<NewHall, Rejection>),
    Edit(HallEditWork),
}

/// The checked hall of a new event.
#[derive(Debug)]
pub(crate) struct NewHall {
    pub(super) layout: Layout,
    /// Its logical size.
    pub(super) bytes: u64,
}

impl NewHall {
    pub(crate) fn of(terms: &NewEvent) -> Result<Self, Rejection> {
        check_terms(terms)?;
        let names = check_hall(&terms.sections, terms.max_seats_per_buyer)?;
        Ok(Self {
            layout: Layout::with_names(&terms.sections, names),
            bytes: terms.hall_bytes(),
        })
    }
}

/// An event's terms after a valid edit of its hall.
#[derive(Debug)]
pub(super) struct EditedHall {
    pub(super) terms: NewEvent,
    pub(super) layout: Layout,
    /// The hall's logical size.
    pub(super) bytes: u64,
    pub(super) is_changed: bool,
}

/// The result of an edit, with all the state that it was computed from.
#[derive(Debug)]
pub(crate) struct HallEditWork {
    terms_before: Arc<NewEvent>,
    /// The seats whose state the edit has read, and whether each was occupied.
    seats_read: Vec<(SeatIndex, bool)>,
    pub(super) result: Result<EditedHall, Rejection>,
}

impl HallEditWork {
    pub(super) fn of(event: &Event, layout: &Arc<Layout>, edit: &HallEdit) -> Self {
        let seats_read = RefCell::new(Vec::new());
        let is_occupied = |seat| {
            let is_occupied = event.is_occupied(seat);
            seats_read.borrow_mut().push((seat, is_occupied));
            is_occupied
        };
        let edited = draft::edited((&event.terms, layout), edit, is_occupied);
        let result = edited.map(|(terms, layout)| EditedHall {
            bytes: terms.hall_bytes(),
            is_changed: terms != *event.terms,
            terms,
            layout,
        });
        Self {
            terms_before: Arc::clone(&event.terms),
            seats_read: seats_read.into_inner(),
            result,
        }
    }

    /// Whether doing the work now would give the same result. Terms that are shared are copied before they change.
    pub(super) fn is_current(&self, event: &Event) -> bool {
        let is_same = |(seat, was): &(SeatIndex, bool)| event.is_occupied(*seat) == *was;
        Arc::ptr_eq(&self.terms_before, &event.terms) && self.seats_read.iter().all(is_same)
    }
}

/// An event as it was at one log entry, for work on another thread.
#[derive(Debug)]
pub(crate) struct CapturedHall {
    pub(super) event: Arc<Event>,
    pub(super) layout: Arc<Layout>,
    /// The hall's logical size.
    pub(super) bytes: u64,
}

impl CapturedHall {
    pub(crate) fn edit(&self, edit: &HallEdit) -> HallEditWork {
        HallEditWork::of(&self.event, &self.layout, edit)
    }
}
