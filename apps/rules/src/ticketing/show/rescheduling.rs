//! Moves an event to a new date or venue, together with its deadlines.

use std::collections::BTreeSet;

use grid_core::Timestamp;

use super::schedule::{DateShift, Opening, Schedule};
use super::settings::ShowSettings;
use crate::common::validation::InvalidField;
use crate::feature_level::LEVEL_ORDER_TERMS;
use crate::ids::EventId;
use crate::messages::Context;
use crate::moment::Moment;
use crate::ticketing::box_office::{NewEvent, Rejection};
use crate::ticketing::on_sale::OnSales;

impl ShowSettings {
    fn deadlines_mut(&mut self) -> impl Iterator<Item = &mut Moment> {
        let phases = self.phases.iter_mut().map(|phase| &mut phase.until);
        let codes = self.codes.iter_mut().filter_map(|code| code.until.as_mut());
        self.off_sale_at.iter_mut().chain(phases).chain(codes)
    }
}

impl OnSales {
    /// An event's schedule, without its time zone.
    pub(crate) fn schedule(&self, event_id: EventId) -> Option<Schedule> {
        let (terms, mut settings) = self.editable_copy(event_id)?;
        let mut deadlines: BTreeSet<Moment> = settings.deadlines_mut().map(|at| *at).collect();
        deadlines
            .extend((settings.opening == Opening::Scheduled).then_some(Moment(terms.on_sale_at)));
        Some(Schedule {
            starts_at: terms.starts_at.into(),
            on_sale_at: terms.on_sale_at.into(),
            opening: settings.opening,
            off_sale_at: settings.off_sale_at,
            deadlines,
            doors_and_end: settings.about.doors_and_end_mut().map(|at| *at).collect(),
            room_opens_at: self.waiting_rooms.admits_from(event_id).map(Moment),
            time_zone: None,
            is_draft: settings.is_draft,
        })
    }

    fn editable_copy(&self, event_id: EventId) -> Option<(NewEvent, ShowSettings)> {
        let (terms, settings) = self.box_office.settings(event_id)?;
        let mut settings = settings.clone();
        settings.infer_legacy_states(terms);
        Some((terms.without_hall(), settings))
    }

    /// Gives an event a new start or venue, moves its deadlines, and increments its version. Without a `shift`, deadlines keep
    /// their distance from the start.
    ///
    /// # Errors
    /// The venue is invalid, the shift is stale, or the on-sale would start too late; nothing was changed.
    pub(crate) fn reschedule(
        &mut self,
        context: Context,
        event_id: EventId,
        (to, venue): (Timestamp, Option<String>),
        shift: Option<&DateShift>,
    ) -> Result<(), Rejection> {
        let now = context.now();
        let schedule = self.schedule(event_id).ok_or(Rejection::EventNotFound)?;
        let from = schedule.starts_at.0;
        if context.feature_level() < LEVEL_ORDER_TERMS || from == to {
            self.box_office.move_event(context, event_id, to, venue)?;
            if let Some(settings) = self.box_office.settings_mut(event_id) {
                settings.follow_move((from, to), now);
            }
            return Ok(());
        }
        let shift = shift.map_or_else(|| DateShift::keeping_offsets(&schedule, to), Clone::clone);
        let checked = schedule.check_move(&shift, to, now);
        checked.map_err(|InvalidField(rule)| Rejection::Invalid(rule))?;
        let (terms, mut settings) = self
            .editable_copy(event_id)
            .ok_or(Rejection::EventNotFound)?;
        let terms = NewEvent {
            starts_at: to,
            on_sale_at: schedule.on_sale_after_move(&shift, to, now).0,
            venue: venue.clone().unwrap_or(terms.venue),
            ..terms
        };
        settings.deadlines_mut().for_each(|at| *at = shift.of(*at));
        shift.move_doors_and_end(&mut settings.about, to);
        settings.version += 1;
        self.box_office.move_event(context, event_id, to, venue)?;
        self.set_settings(context, terms, settings)
    }
}
