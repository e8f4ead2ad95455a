//! Prepares a move of an event by its venue's calendar, and enforces `gateway.on_sale_lead_days_min`.

use app_api_core::calls::context::supports_schedules;
use app_api_core::calls::{query_entity, refused};
use app_api_core::{ContextExt, CoreExt};
use app_rules::domains::Answer;
use app_rules::ticketing::order::MoveEvent;
use app_rules::ticketing::show::{
    self, DateShift, EditEvent, Opening, QueryKind, SaleStep, Schedule,
};
use app_rules::{EventId, LEVEL_REPAIRS, Moment};
use gateway::Failure;
use gateway::calls::CallContext;
use grid_core::Timestamp;
use jiff::tz::TimeZone;

use super::calendar::{self, Start};

/// An `on_sale_at` this far in the past still counts as given: a client that means "now" needs time to send it.
const BACKDATING_MS_MAX: u64 = 5 * 60_000;

/// An event's schedule, if the caller may edit the event.
pub(super) async fn read(context: CallContext<'_>, event_id: EventId) -> Result<Schedule, Failure> {
    let query = show::Query::from(QueryKind::Schedule { event_id });
    match query_entity(context, event_id.0, query.into()).await? {
        Answer::Show(show::Answer::Schedule(schedule)) => Ok(*schedule),
        _ => Err(Failure::unexpected("expected a schedule")),
    }
}

/// An event's own time zone, or else the operator's.
pub(super) fn zone_of(context: CallContext<'_>, name: Option<&str>) -> TimeZone {
    let own = name.and_then(|name| TimeZone::get(name).ok());
    own.unwrap_or_else(|| context.shared.core().issuer.time_zone())
}

/// The new times of the deadlines of an event that is moved; `None` below feature level 19.
///
/// # Errors
/// The caller may not edit the event, or its on-sale would start too shortly before it.
pub(super) async fn shift_for_move(
    context: CallContext<'_>,
    moved: &MoveEvent,
) -> Result<Option<DateShift>, Failure> {
    if !supports_schedules(context) {
        return Ok(None);
    }
    let schedule = read(context, moved.event_id).await?;
    let old_name = schedule.time_zone.as_deref();
    let old_zone = zone_of(context, old_name);
    let new_zone = zone_of(context, moved.time_zone.as_deref().or(old_name));
    let from = Start {
        at: schedule.starts_at,
        zone: &old_zone,
    };
    let to = Start {
        at: moved.starts_at,
        zone: &new_zone,
    };
    let mut shift = calendar::shift(&schedule.deadlines, from, to);
    if context.grid().client.feature_level() >= LEVEL_REPAIRS {
        let follow = |at: &Moment| (*at, calendar::follow_start(*at, from, to));
        shift.doors_and_end = Some(schedule.doors_and_end.iter().map(follow).collect());
    }
    if let Some(lead) = LeadTime::required(context) {
        lead.check_move(&schedule, &shift, (from, to))?;
    }
    Ok(Some(shift))
}

/// Checks the lead of a new event's on-sale, which waits to be opened by hand if `on_sale_at` is `None`.
pub(super) fn check_new(
    context: CallContext<'_>,
    on_sale_at: Option<Moment>,
    start: Start<'_>,
) -> Result<(), Failure> {
    LeadTime::required(context).map_or(Ok(()), |lead| lead.check(lead.earliest(on_sale_at), start))
}

/// Checks the lead of an on-sale that an edit starts or reschedules.
pub(super) async fn check_edit(context: CallContext<'_>, edit: &EditEvent) -> Result<(), Failure> {
    let may_start = edit.on_sale_at.is_some() || edit.sale.is_some() || edit.draft.is_some();
    let Some(lead) = LeadTime::required(context).filter(|_| may_start) else {
        return Ok(());
    };
    let schedule = read(context, edit.event_id).await?;
    let zone = zone_of(context, schedule.time_zone.as_deref());
    lead.check_edit(&schedule, edit, &zone)
}

/// The least time from the start of an on-sale to its event.
#[derive(Clone, Copy, Debug)]
struct LeadTime {
    days: u16,
    now: Timestamp,
}

impl LeadTime {
    fn required(context: CallContext<'_>) -> Option<Self> {
        let days = context.shared.settings.on_sale_lead_days_min;
        (days > 0 && supports_schedules(context)).then(|| Self {
            days,
            now: gateway::convert::now(),
        })
    }

    fn check(self, on_sale_at: Moment, start: Start<'_>) -> Result<(), Failure> {
        match calendar::is_days_before(on_sale_at, self.days, start) {
            true => Ok(()),
            false => Err(refused(
                show::Rejection::OnSaleTooLate { days: self.days }.into(),
            )),
        }
    }

    /// When an on-sale that has not begun can really start: a time in the past, or none, means now.
    fn earliest(self, on_sale_at: Option<Moment>) -> Moment {
        let is_recent = |at: &Moment| self.now <= at.0 + BACKDATING_MS_MAX;
        on_sale_at.filter(is_recent).unwrap_or(Moment(self.now))
    }

    fn has_begun(self, schedule: &Schedule) -> bool {
        !schedule.is_draft
            && schedule.opening != Opening::Awaited
            && schedule.on_sale_at.0 <= self.now
    }

    /// When an on-sale began, or can start at the earliest if it is set to `on_sale_at`.
    fn start_of(self, schedule: &Schedule, on_sale_at: Moment) -> Moment {
        match self.has_begun(schedule) {
            true => schedule.on_sale_at,
            false => self.earliest((schedule.opening != Opening::Awaited).then_some(on_sale_at)),
        }
    }

    /// An event that lacks the lead already, for example because it is older than the setting, can still be postponed.
    fn check_move(
        self,
        schedule: &Schedule,
        shift: &DateShift,
        (from, to): (Start<'_>, Start<'_>),
    ) -> Result<(), Failure> {
        let lacks_lead = self
            .check(self.start_of(schedule, schedule.on_sale_at), from)
            .is_err();
        if lacks_lead && from.at <= to.at {
            return Ok(());
        }
        let on_sale_at = schedule.on_sale_after_move(shift, to.at.0, self.now);
        self.check(self.start_of(schedule, on_sale_at), to)
    }

    /// Closing and resuming an on-sale that has begun does not start it again.
    fn check_edit(
        self,
        schedule: &Schedule,
        edit: &EditEvent,
        zone: &TimeZone,
    ) -> Result<(), Failure> {
        let placeholder = Moment(Opening::placeholder(schedule.starts_at.0));
        let changed = edit.on_sale_at.filter(|at| *at != schedule.on_sale_at);
        let is_published = schedule.is_draft && edit.draft == Some(false);
        let has_begun = self.has_begun(schedule);
        let on_sale_at = match (changed, edit.sale) {
            (_, Some(SaleStep::ByHand)) => self.earliest(None),
            (Some(at), _) if has_begun && at.0 <= self.now => return Ok(()),
            (Some(at), _) => self.earliest(Some(at).filter(|at| *at != placeholder)),
            (None, Some(SaleStep::Open)) if !has_begun => self.earliest(None),
            (None, _) if is_published => self.start_of(schedule, schedule.on_sale_at),
            (None, _) => return Ok(()),
        };
        let at = schedule.starts_at;
        self.check(on_sale_at, Start { at, zone })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use uuid::Uuid;

    use super::*;

    fn day(number: u64) -> Moment {
        Moment(Timestamp::from_millis(number * 86_400_000))
    }

    /// An event on day 200, whose on-sale starts on day 100.
    fn schedule() -> Schedule {
        Schedule {
            starts_at: day(200),
            on_sale_at: day(100),
            opening: Opening::Scheduled,
            off_sale_at: None,
            deadlines: [day(100)].into(),
            doors_and_end: [].into(),
            room_opens_at: None,
            time_zone: None,
            is_draft: false,
        }
    }

    fn lead(today: u64) -> LeadTime {
        LeadTime {
            days: 60,
            now: day(today).0,
        }
    }

    fn may_edit(today: u64, schedule: &Schedule, mut edit: Value) -> bool {
        edit["event_id"] = json!(Uuid::nil());
        let edit = serde_json::from_value(edit).expect("an edit");
        lead(today)
            .check_edit(schedule, &edit, &TimeZone::UTC)
            .is_ok()
    }

    fn may_move(today: u64, schedule: &Schedule, to: u64) -> bool {
        let zone = &TimeZone::UTC;
        let (from, to) = (
            Start {
                at: schedule.starts_at,
                zone,
            },
            Start { at: day(to), zone },
        );
        let shift = calendar::shift(&schedule.deadlines, from, to);
        lead(today).check_move(schedule, &shift, (from, to)).is_ok()
    }

    #[test]
    fn no_edit_starts_an_on_sale_too_late() {
        let (dated, open) = (schedule(), json!({"sale": "open"}));
        assert!(may_edit(50, &dated, json!({"on_sale_at": day(140)})));
        assert!(!may_edit(50, &dated, json!({"on_sale_at": day(141)})));
        assert!(may_edit(150, &dated, open.clone()), "it only resumes");
        let by_hand = Schedule {
            opening: Opening::Awaited,
            on_sale_at: day(201),
            ..schedule()
        };
        assert!(may_edit(140, &by_hand, open.clone()));
        assert!(!may_edit(141, &by_hand, open));
        assert!(
            !may_edit(141, &by_hand, json!({"on_sale_at": day(100)})),
            "backdated"
        );
        let draft = Schedule {
            is_draft: true,
            ..schedule()
        };
        assert!(may_edit(140, &draft, json!({"draft": false})));
        assert!(!may_edit(141, &draft, json!({"draft": false})));
    }

    #[test]
    fn a_move_keeps_the_lead_but_can_always_postpone() {
        assert!(may_move(10, &schedule(), 150), "the on-sale follows");
        assert!(may_move(110, &schedule(), 160));
        assert!(
            !may_move(110, &schedule(), 159),
            "the on-sale began on day 100"
        );
        let older = Schedule {
            on_sale_at: day(190),
            deadlines: [day(190)].into(),
            ..schedule()
        };
        assert!(may_move(195, &older, 201));
        assert!(!may_move(195, &older, 199));
    }
}
