//! Reschedules or relocates an event. Tickets stay valid, and those ordered before can be returned for a full refund.

use grid_core::Timestamp;

use super::messages::{Done, EventNotification, MoveEvent, Rejection, ZONE_BYTES_MAX};
use super::model::EventMoved;
use super::space::{OrderDomain, check_text, invalid, keeps_terms};
use super::spelling::is_same_venue;
use super::terms::TermsBefore;
use crate::feature_level::{LEVEL_HALLS, LEVEL_REPAIRS, LEVEL_TICKET_DELIVERY};
use crate::ids::{EventId, UserId};
use crate::messages::{Context, Task, enqueue_job};
use crate::moment::Moment;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::show::model::{ActivityEntry, ActivityKind};
use crate::ticketing::show::schedule::DateShift;

/// The default period for a full refund, in ms.
const RETURN_MS: u64 = 14 * 24 * 3_600_000;

/// A start that shifts by at most this is a delay of the same performance, and its check-ins stay valid. In ms.
const DELAY_MS_MAX: u64 = 6 * 3_600_000;

/// Updates the event's passes in phone wallets.
pub(super) fn update_passes(context: Context, event_id: EventId) {
    // A saved pass must never keep the old date, so this job may exceed the outbox's limit.
    let may_open = context.feature_level() >= LEVEL_REPAIRS || context.may_open_minor_job();
    if context.feature_level() >= LEVEL_TICKET_DELIVERY && may_open {
        enqueue_job(context, event_id.0, &Task::Passes(event_id));
    }
}

impl OrderDomain {
    pub(super) fn move_event(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (by, shift): (UserId, Option<&DateShift>),
        MoveEvent {
            event_id,
            starts_at,
            venue,
            time_zone,
            return_until,
        }: MoveEvent,
    ) -> Result<Done, Rejection> {
        check_text("time_zone", time_zone.as_ref(), ZONE_BYTES_MAX)?;
        let now = context.now();
        if self.is_cancelled(event_id) {
            return Err(Rejection::EventCancelled {});
        }
        let current = sales.box_office.settings(event_id).map(|(terms, _)| terms);
        let is_same = current.is_some_and(|terms| {
            terms.starts_at == starts_at.0
                && venue.as_ref().is_none_or(|venue| *venue == terms.venue)
        });
        let has_zone = time_zone.is_none() || time_zone == self.rules(event_id).time_zone;
        if is_same && has_zone && context.feature_level() >= LEVEL_HALLS {
            return Ok(Done::Sale(self.rules(event_id)));
        }
        let is_correction = current.is_some_and(|terms| {
            let is_same_venue = |venue: &String| is_same_venue(&terms.venue, venue);
            keeps_terms(context)
                && return_until.is_none()
                && terms.starts_at == starts_at.0
                && venue.as_ref().is_none_or(is_same_venue)
        });
        if starts_at.0 <= now && !is_correction {
            return Err(invalid("starts_at: in the future"));
        }
        let from = sales.box_office.starts_at(event_id).unwrap_or_default();
        let before = self.terms_before(&sales.box_office, event_id)?;
        sales.reschedule(context, event_id, (starts_at.0, venue), shift)?;
        if time_zone.is_some() {
            self.event_mut(event_id).rules.0.time_zone = time_zone;
        }
        let activity = match is_correction {
            true => ActivityKind::Edited,
            false => ActivityKind::Moved,
        };
        if let Some(settings) = sales.box_office.settings_mut(event_id) {
            settings.log_activity(ActivityEntry::new(now, by, activity, 0));
            sales.emit_edit(context, event_id, by);
        }
        update_passes(context, event_id);
        if is_correction {
            self.keep_terms(context, &sales.box_office, before);
        } else {
            let until = return_until.unwrap_or((now + RETURN_MS).into());
            self.announce_move(context, event_id, (from, starts_at.0), (before, until));
        }
        Ok(self.emit_rules(context, event_id))
    }

    /// Gives the existing orders their refund right, and starts notifying their holders.
    fn announce_move(
        &mut self,
        context: Context,
        event_id: EventId,
        (from, to): (Timestamp, Timestamp),
        (before, return_until): (TermsBefore, Moment),
    ) {
        let (now, return_until) = (context.now(), return_until.min(to.into()));
        let rules = &mut self.event_mut(event_id).rules.0;
        rules.moved = Some(EventMoved {
            at: now.into(),
            // After a second move, most tickets were still sold for the first date.
            from: rules.moved.map_or(from.into(), |moved| moved.from),
            return_until,
        });
        self.keep_terms_with_full_refund(context, before, return_until);
        if keeps_terms(context) && to.as_millis().abs_diff(from.as_millis()) > DELAY_MS_MAX {
            self.lapse_check_ins(event_id, now.into());
        }
        let unaffected_from = keeps_terms(context).then(|| self.terms_version(event_id));
        self.begin_round(event_id, now, EventNotification::Moved, unaffected_from);
    }
}
