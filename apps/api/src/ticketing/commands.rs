//! Creates events.

use std::collections::BTreeSet;

use app_api_core::calls::context::{new_sale_id, supports_schedules};
use app_api_core::grid::SaleKind;
use app_api_core::meters;
use app_api_core::protocol::body::EventBody;
use app_api_core::protocol::misplaced_terms::misplaced_term;
use app_api_core::roles::SELLERS;
use app_api_core::{ContextExt, CoreExt, calls};
use app_rules::ticketing::box_office;
use app_rules::ticketing::order::SetTimeZone;
use app_rules::ticketing::show::{EditEvent, Opening};
use app_rules::{
    Command, Currency, EventId, LEVEL_HALLS, LEVEL_REPAIRS, LEVEL_TICKET_DELIVERY, Moment, Money,
};
use axum::http::Method;
use gateway::calls::{Call, CallContext};
use gateway::quotas::Quota;
use gateway::{Failure, Shared};
use schemars::JsonSchema;
use serde::Serialize;
use uuid::Uuid;

use super::calendar::Start;
use super::terms::{first_edit, new_event};
use super::{large_halls, ownership, places, schedule, zones};

pub(crate) fn calls() -> Vec<Call> {
    let post = |path| (Method::POST, path);
    vec![
        Call::command("create_event", post("/v1/events"), SELLERS, create_event)
            .quota(Quota::Each(meters::DRAFTS))
            .described_as("Create an event that the caller hosts.")
            .logged_as("offer")
            .creates(misplaced_term)
            // A venue may be as large as the settings allow.
            .body_limit(usize::MAX),
    ]
}

#[derive(Serialize, JsonSchema)]
struct EventCreated {
    event_id: Uuid,
    seats: u32,
}

async fn create_event(
    context: CallContext<'_>,
    (): (),
    mut body: EventBody,
) -> Result<EventCreated, Failure> {
    let (shared, requester) = (context.shared, context.by);
    let key = requester.key(shared.app_grid())?;
    let event_id = new_sale_id(context, SaleKind::Event, body.dedicated).await?;
    let supports_zones = shared.grid.client.feature_level() >= LEVEL_TICKET_DELIVERY;
    let zone = match body.time_zone.as_deref() {
        Some(named) if !supports_zones => {
            zones::named(named)?;
            return Err(Failure::needs_upgrade("time zones of events"));
        }
        Some(named) => Some(zones::named(named)?),
        None => zones::of_place(&body.venue).filter(|_| supports_zones),
    };
    let edit = first_edit(event_id, &mut body);
    let is_draft = body.draft;
    if body.opens_by_hand && !supports_schedules(context) {
        return Err(Failure::needs_upgrade("`opens_by_hand`"));
    }
    let event = new_event(event_id, body)?;
    let on_sale_at =
        Some(event.on_sale_at).filter(|at| *at != Opening::placeholder(event.starts_at));
    let start = Start {
        at: Moment(event.starts_at),
        zone: &schedule::zone_of(context, zone.as_deref()),
    };
    schedule::check_new(context, on_sale_at.map(Moment), start)?;
    if let Some(about) = edit.as_ref().and_then(|edit| edit.about.as_ref()) {
        ownership::check_references(context, about, None).await?;
    }
    let created = create(context, (event, is_draft), edit).await?;
    let event_id = EventId(event_id);
    if zone.is_some() {
        // A retry of the event's creation does this again.
        let key = (key.subkey(b"time_zone"), "set_time_zone");
        let set = SetTimeZone {
            event_id,
            time_zone: zone,
        };
        let setting = calls::execute(shared.app_grid(), key, requester.caller.actor(), set.into());
        setting.await.map_err(Failure::after_applied_step)?;
    }
    Ok(EventCreated {
        event_id: event_id.0,
        seats: created,
    })
}

/// Creates an event that the caller hosts, then applies its first edit in a second command, which a retry repeats. Returns the number
/// of seats.
pub(crate) async fn create(
    context: CallContext<'_>,
    (event, is_draft): (box_office::NewEvent, bool),
    edit: Option<EditEvent>,
) -> Result<u32, Failure> {
    let (grid, by) = (context.grid(), context.by.caller.actor());
    let key = context.by.key(grid)?;
    if is_draft && !supports_schedules(context) {
        return Err(Failure::needs_upgrade("drafts of events"));
    }
    if let Some(edit) = &edit {
        grid.require(LEVEL_HALLS, "descriptions and discounts of events")?;
        let keep_years = edit.billing.as_ref().and_then(|it| it.keep_years);
        if keep_years.is_some() && grid.client.feature_level() < LEVEL_REPAIRS {
            return Err(Failure::needs_upgrade("`billing.keep_years`"));
        }
        places::check_limits(context, edit)?;
        // Validated first, so that a rejected edit leaves no half-made event.
        edit.check_as_first_edit(&event, grid.client.feature_level())
            .map_err(|rejection| calls::refused(rejection.into()))?;
    }
    check_prices(context.shared, event.currency, prices_of(&event.sections))?;
    let operation = context.creating(key, event.event_id.0)?;
    let (event_id, seats) = (event.event_id, event.seat_count());
    let (host, event) = (by.user, Box::new(event));
    let command = match is_draft {
        true => box_office::Command::CreateDraft { host, event },
        false => box_office::Command::CreateEvent { host, event },
    };
    if large_halls::is_large(grid, seats) {
        let announced = Command::BoxOffice(command.clone());
        large_halls::prepare(grid, context.by.caller, event_id, &announced).await?;
    }
    let created = grid.execute_box_office(operation, command).await;
    let box_office::Reply::EventCreated { seats, .. } = created
        .map_err(|failure| failure.with_upgrade_hint("halls with more than rows of seats"))?
    else {
        return Err(Failure::unexpected(
            "expected the reply to creating an event",
        ));
    };
    if let Some(edit) = edit {
        let key = (key.subkey(b"first_edit"), "edit_event");
        let editing = calls::execute(grid, key, by, Box::new(edit).into());
        editing.await.map_err(Failure::after_applied_step)?;
    }
    Ok(seats)
}

/// All list prices in these sections, in minor units.
pub(crate) fn prices_of(sections: &[box_office::Section]) -> impl Iterator<Item = i64> {
    let rows = sections.iter().flat_map(|section| &section.rows);
    let own = rows
        .filter_map(|row| row.seats.plan())
        .flat_map(|plan| plan.prices.values().copied());
    sections.iter().map(|section| section.price).chain(own)
}

/// Checks that the payment provider can charge these prices.
pub(crate) fn check_prices(
    shared: &Shared,
    currency: Currency,
    prices: impl Iterator<Item = i64>,
) -> Result<(), Failure> {
    let Some(providers) = shared.core().providers() else {
        return Ok(());
    };
    for minor in prices.collect::<BTreeSet<_>>() {
        let checked = providers.can_charge(Money { minor, currency });
        checked.map_err(|why| Failure::bad_request(format!("price: {why}")))?;
    }
    Ok(())
}
