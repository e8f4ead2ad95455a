//! Adds a date to a show: copies an event, with deadlines that follow the new start.

use app_api_core::ContextExt;
use app_api_core::calls::context::{self, new_sale_id};
use app_api_core::calls::{execute, query_entity, refused};
use app_api_core::grid::SaleKind;
use app_rules::domains::{self, Command};
use app_rules::ids::Actor;
use app_rules::ticketing::box_office::{self, NewEvent};
use app_rules::ticketing::order::{
    self, RulesQuery, SaleRules, SetPayments, SetReturns, SetTimeZone,
};
use app_rules::ticketing::show::{
    AboutEvent, Answer, CopyCodes, EditEvent, Opening, PriceCode, Right, SaleStep, SharedCodeUse,
    Show, ShowQuery,
};
use app_rules::{EventId, LEVEL_ORDER_TERMS, Moment};
use gateway::calls::CallContext;
use gateway::convert::now;
use gateway::{ErrorCode, Failure};
use schemars::JsonSchema;
use serde::Deserialize;

use super::calendar::{self, Start};
use super::commands::create;
use super::ownership::office;
use super::schedule;

/// Add a date to an event's series: a new event that the caller hosts, with the same hall, texts, prices, staff and policies. The
/// on-sale period, price phases and codes follow the new start by the venue's local time. A code's `seats_max` counts for both dates
/// together.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct AddDate {
    /// An existing date of the series.
    event_id: EventId,
    /// When the new event starts.
    starts_at: Moment,
    /// When the new event goes on sale. By default at once if the existing event is on sale, and else as long before the start as
    /// that does.
    on_sale_at: Option<Moment>,
    /// Whether the on-sale waits to be opened by hand, instead of `on_sale_at`.
    #[serde(default)]
    opens_by_hand: bool,
    /// Whether the new event is a draft. By default it is one if the existing event is.
    draft: Option<bool>,
}

fn not_an_event() -> Failure {
    Failure::unexpected("expected an event")
}

async fn hall_and_rules(
    context: CallContext<'_>,
    event_id: EventId,
) -> Result<(NewEvent, SaleRules), Failure> {
    let query = box_office::Query::Layout { event_id };
    let layout = context.grid().read_event(event_id, query).await?;
    let rules = query_entity(context, event_id.0, RulesQuery { event_id }.into()).await?;
    match (layout, rules) {
        (
            box_office::Answer::Layout(Some(event)),
            domains::Answer::Tickets(order::Answer::Rules(rules)),
        ) => Ok((event, rules)),
        _ => Err(not_an_event()),
    }
}

/// Moves the deadlines in the new date's first edit, and returns the start of its on-sale.
async fn follow_date(
    context: CallContext<'_>,
    sent: AddDate,
    edit: &mut EditEvent,
) -> Result<Moment, Failure> {
    let old = schedule::read(context, sent.event_id).await?;
    let zone = &schedule::zone_of(context, old.time_zone.as_deref());
    let [from, to] = [old.starts_at, sent.starts_at].map(|at| Start { at, zone });
    let shift = calendar::shift(&old.deadlines, from, to);
    let phases = edit
        .phases
        .iter_mut()
        .flatten()
        .map(|phase| &mut phase.until);
    let codes = edit
        .codes
        .iter_mut()
        .flatten()
        .filter_map(|code| code.until.as_mut());
    for deadline in phases.chain(codes) {
        let Some(shifted) = shift.deadlines.get(deadline) else {
            let text = "the event was edited at the same moment: try again";
            return Err(Failure::retry_after(ErrorCode::Overloaded, text, 100));
        };
        *deadline = *shifted;
    }
    let placeholder = Moment(Opening::placeholder(sent.starts_at.0));
    let on_sale_at = sent
        .on_sale_at
        .or_else(|| old.on_sale_of_added_date(&shift, now()));
    let on_sale_at = on_sale_at.filter(|at| !sent.opens_by_hand && *at != placeholder);
    schedule::check_new(context, on_sale_at, to)?;
    edit.sale = on_sale_at.is_none().then_some(SaleStep::ByHand);
    // A start that the caller chose may lie after the copied end. The default end then applies.
    let end = old.off_sale_at.map(|at| shift.of(at));
    edit.off_sale_at = end.filter(|end| on_sale_at.is_none_or(|start| start < *end));
    Ok(on_sale_at.unwrap_or(placeholder))
}

/// Takes the codes out of the first edit if any has a limit: they must never be on the new date without being marked as shared.
fn take_limited_codes(
    edit: &mut EditEvent,
    old_id: EventId,
    shared: &[SharedCodeUse],
) -> Option<CopyCodes> {
    let codes = edit
        .codes
        .take_if(|codes| codes.iter().any(|code| code.seats_max.is_some()))?;
    let with_owner = |code: PriceCode| {
        let shared = shared.iter().find(|shared| shared.code == code.code);
        (
            code,
            shared.and_then(|shared| shared.limit_at).unwrap_or(old_id),
        )
    };
    Some(CopyCodes {
        event_id: edit.event_id,
        codes: codes.into_iter().map(with_owner).collect(),
    })
}

/// The commands that give the new date the show's policies, each with its part of the idempotency key.
fn policies(event_id: EventId, rules: SaleRules) -> [(&'static str, Command); 3] {
    let (steps, time_zone) = (rules.returns, rules.time_zone);
    let bank_days = rules.bank_days.unwrap_or(0);
    let payments = SetPayments {
        event_id,
        bank_days,
    };
    let zone = SetTimeZone {
        event_id,
        time_zone,
    };
    [
        ("returns", SetReturns { event_id, steps }.into()),
        ("payments", payments.into()),
        ("time_zone", zone.into()),
    ]
}

pub(super) async fn add_date(
    context: CallContext<'_>,
    (): (),
    sent: AddDate,
) -> Result<Show, Failure> {
    let (grid, old_id) = (context.grid(), sent.event_id);
    let key = context.by.key(grid)?;
    if sent.opens_by_hand && sent.on_sale_at.is_some() {
        return Err(Failure::bad_request("opens_by_hand: not with on_sale_at"));
    }
    let office = office(context, old_id, Some(Right::Own)).await?;
    let (old, rules) = hall_and_rules(context, old_id).await?;
    let terms = office.terms.ok_or_else(not_an_event)?;
    let event_id = EventId(new_sale_id(context, SaleKind::Event, false).await?);
    let about = AboutEvent {
        series_id: terms.about.series_id.or(Some(old_id.0)),
        ..terms.about
    };
    let mut new_about = about.clone();
    let zone = &schedule::zone_of(context, rules.time_zone.as_deref());
    let [from, to] = [Moment(old.starts_at), sent.starts_at].map(|at| Start { at, zone });
    for at in new_about.doors_and_end_mut() {
        *at = calendar::follow_start(*at, from, to);
    }
    let mut edit = EditEvent {
        about: Some(new_about),
        phases: Some(terms.phases),
        groups: Some(terms.groups),
        codes: Some(office.codes),
        billing: Some(terms.billing),
        staff: Some(terms.staff),
        guests_per_address: terms.guests_per_address,
        confirmed_buyers: terms.confirmed_buyers.then_some(true),
        pay_minutes: (terms.pay_minutes > 0).then_some(terms.pay_minutes),
        ..EditEvent::of(event_id)
    };
    let supports_schedules = context::supports_schedules(context);
    let on_sale_at = match supports_schedules {
        true => follow_date(context, sent, &mut edit).await?,
        false if sent.opens_by_hand => return Err(Failure::needs_upgrade("`opens_by_hand`")),
        false => sent.on_sale_at.unwrap_or(Moment(old.on_sale_at)),
    };
    let new = NewEvent {
        event_id,
        starts_at: sent.starts_at.0,
        on_sale_at: on_sale_at.0,
        ..old
    };
    let mut limited_codes = None;
    if supports_schedules {
        // Validated with its codes, so that a rejected code leaves no half-made event.
        let checked = edit.check_as_first_edit(&new, LEVEL_ORDER_TERMS);
        checked.map_err(|rejection| refused(rejection.into()))?;
        limited_codes = take_limited_codes(&mut edit, old_id, &office.shared_codes);
    }
    let is_draft = sent.draft.unwrap_or(terms.draft);
    create(context, (new, is_draft), Some(edit)).await?;

    let share = EditEvent {
        share: Some(terms.share),
        ..EditEvent::of(event_id)
    };
    let series = EditEvent {
        version: Some(terms.version),
        about: Some(about),
        ..EditEvent::of(old_id)
    };
    // The operator's share applies to the whole show, although the caller could not have set it.
    let manager = Actor {
        is_manager: true,
        ..context.by.caller.actor()
    };
    let codes = limited_codes.map(|codes| ("codes", codes.into()));
    let settings = codes.into_iter().chain([("share", Box::new(share).into())]);
    let settings = settings.chain(policies(event_id, rules));
    for (part, command) in settings.chain([("series", Box::new(series).into())]) {
        let step = execute(grid, (key.subkey(part.as_bytes()), part), manager, command);
        step.await.map_err(Failure::after_applied_step)?;
    }
    match query_entity(context, event_id.0, ShowQuery { event_id }.into()).await? {
        domains::Answer::Show(Answer::Show(show)) => Ok(*show),
        _ => Err(Failure::unexpected("expected a show")),
    }
}
