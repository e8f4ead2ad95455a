//! An event's deadlines, and how they follow a new date.
//!
//! The state machine has no time zone database. The gateway reads the [`Schedule`], converts each deadline by the venue's
//! calendar, and sends the results as a [`DateShift`]. This module decides which deadlines move.

use std::collections::{BTreeMap, BTreeSet};

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};

use super::model::AboutEvent;
use crate::common::validation::{InvalidField, require};
use crate::moment::Moment;
use crate::ticketing::box_office::messages::LATECOMERS_MS;

/// How an on-sale starts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Opening {
    /// At `on_sale_at`.
    #[default]
    Scheduled,
    /// When the organiser opens it. Until then `on_sale_at` is [`Opening::placeholder`].
    Awaited,
    /// The organiser opened it, at `on_sale_at`.
    Opened,
}

impl Opening {
    /// The `on_sale_at` of an on-sale that waits to be opened by hand. Released clients require a time, and read this one as
    /// "no date yet".
    #[must_use]
    pub fn placeholder(starts_at: Timestamp) -> Timestamp {
        starts_at + LATECOMERS_MS
    }
}

/// The times and states of an event that a new date affects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Schedule {
    /// When the event starts.
    pub starts_at: Moment,
    /// When the on-sale starts or started.
    pub on_sale_at: Moment,
    /// Whether `on_sale_at` was chosen as a time.
    pub opening: Opening,
    /// The planned end of the on-sale, if one was set. Closing it by hand does not change this.
    pub off_sale_at: Option<Moment>,
    /// The on-sale's start and end, and the ends of all phases and codes.
    pub deadlines: BTreeSet<Moment>,
    /// The doors' opening and the event's end. Nodes below feature level 26 do not send them.
    #[serde(default)]
    pub doors_and_end: BTreeSet<Moment>,
    /// When the waiting room opens, unless the event has none or it is paused.
    pub room_opens_at: Option<Moment>,
    /// The event's own time zone.
    pub time_zone: Option<String>,
    /// Whether the event is unpublished.
    pub is_draft: bool,
}

/// The new time of each of an event's deadlines.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DateShift {
    /// The start of the event for which the shift was computed.
    pub from: Moment,
    /// New times by old time.
    pub deadlines: BTreeMap<Moment, Moment>,
    /// New times of the doors' opening and the event's end, by old time. `None` keeps their elapsed time from the start, and is
    /// the only value below feature level 26.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub doors_and_end: Option<BTreeMap<Moment, Moment>>,
}

impl DateShift {
    /// The new time of a deadline.
    #[must_use]
    pub fn of(&self, deadline: Moment) -> Moment {
        self.deadlines.get(&deadline).copied().unwrap_or(deadline)
    }

    /// Keeps each deadline's distance from the start, regardless of the calendar.
    #[must_use]
    pub fn keeping_offsets(schedule: &Schedule, to: Timestamp) -> Self {
        let from = schedule.starts_at;
        let deadlines = schedule.deadlines.iter();
        Self {
            from,
            deadlines: deadlines.map(|at| (*at, at.shifted(from.0, to))).collect(),
            doors_and_end: None,
        }
    }

    pub(super) fn move_doors_and_end(&self, about: &mut AboutEvent, to: Timestamp) {
        for at in about.doors_and_end_mut() {
            let computed = self.doors_and_end.as_ref().and_then(|times| times.get(at));
            *at = computed.map_or_else(|| at.shifted(self.from.0, to), |new| *new);
        }
    }

    fn is_for(&self, schedule: &Schedule) -> bool {
        let covers = |new: &BTreeMap<Moment, Moment>, old: &BTreeSet<Moment>| {
            old.iter().all(|at| new.contains_key(at))
        };
        let doors_and_end = self.doors_and_end.as_ref();
        self.from == schedule.starts_at
            && covers(&self.deadlines, &schedule.deadlines)
            && doors_and_end.is_none_or(|new| covers(new, &schedule.doors_and_end))
    }
}

impl Schedule {
    /// When the on-sale starts once the event has moved to `to`.
    ///
    /// A move never suspends an on-sale that has begun, and never opens one without warning. The start also stays if the event has
    /// a waiting room, because the room keeps its own opening time.
    #[must_use]
    pub fn on_sale_after_move(&self, shift: &DateShift, to: Timestamp, now: Timestamp) -> Moment {
        let shifted = shift.of(self.on_sale_at);
        let is_in_future = now < self.on_sale_at.0.min(shifted.0);
        match self.opening {
            Opening::Awaited => Opening::placeholder(to).into(),
            Opening::Scheduled if is_in_future && self.room_opens_at.is_none() => shifted,
            Opening::Scheduled | Opening::Opened => self.on_sale_at,
        }
    }

    /// When the on-sale of an added date starts by default; `None` if it waits to be opened by hand. While this date is on sale,
    /// the added date is on sale at once.
    #[must_use]
    pub fn on_sale_of_added_date(&self, shift: &DateShift, now: Timestamp) -> Option<Moment> {
        let usual_end = self.starts_at.0 + LATECOMERS_MS;
        let period = self.on_sale_at.0..self.off_sale_at.map_or(usual_end, |at| at.0);
        match self.opening {
            Opening::Awaited => None,
            Opening::Scheduled if !period.contains(&now) => Some(shift.of(self.on_sale_at)),
            Opening::Scheduled | Opening::Opened => Some(self.on_sale_at),
        }
    }

    /// Rejects a move after which no ticket could be sold before the event.
    pub(super) fn check_move(
        &self,
        shift: &DateShift,
        to: Timestamp,
        now: Timestamp,
    ) -> Result<(), InvalidField> {
        require(
            shift.is_for(self),
            "event_id",
            "the event was edited at the same moment; move it again",
        )?;
        let end = self.off_sale_at.map_or(to, |at| shift.of(at).0.min(to));
        let is_too_late = |opens: Moment| now < opens.0 && end <= opens.0;
        let on_sale_at = self.on_sale_after_move(shift, to, now);
        let keeps_old_start = self.opening == Opening::Scheduled && on_sale_at == self.on_sale_at;
        // An on-sale may be planned to start during an event of several days.
        let starts_during_event = self.starts_at <= self.on_sale_at && self.starts_at.0 < to;
        require(
            !keeps_old_start || starts_during_event || !is_too_late(on_sale_at),
            "starts_at",
            "the on-sale would start too late for this date; change on_sale_at first",
        )?;
        require(
            self.starts_at.0 < to || !self.room_opens_at.is_some_and(is_too_late),
            "starts_at",
            "the waiting room would open too late for this date; choose a later one",
        )
    }
}
