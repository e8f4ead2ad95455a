//! Deletes an event. It becomes a draft in which nobody has rights, so every call treats it as unknown, and it leaves memory with
//! the events of its date. SQL and the audit trail keep its history.

use super::edits::check_right;
use super::messages::{DeleteEvent, EventDeleted, Rejection, Right};
use super::model::PriceCode;
use crate::common::validation::require;
use crate::ids::Actor;
use crate::messages::Context;
use crate::ticketing::box_office;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::order::OrderDomain;

pub(super) fn delete_event(
    context: Context,
    (sales, orders): (&mut OnSales, &OrderDomain),
    by: Actor,
    DeleteEvent { event_id }: DeleteEvent,
) -> Result<EventDeleted, Rejection> {
    let events = &sales.box_office;
    check_right(events, event_id, by, Right::Own)?;
    let (terms, settings) = events
        .settings(event_id)
        .ok_or(box_office::Rejection::EventNotFound)?;
    let (terms, mut settings) = (terms.without_hall(), settings.clone());
    // An event can be unpublished once its orders have lapsed.
    let has_orders = match settings.is_draft {
        true => orders.is_being_paid(event_id) || !orders.is_settled(event_id),
        false => !orders.people(event_id).is_empty(),
    };
    let rule = "the event has an order or a hold; cancel it instead";
    require(
        !events.has_buyers(event_id) && !has_orders,
        "event_id",
        rule,
    )?;
    let is_shared = |code: &PriceCode| {
        let shared = settings.shared_codes.get(&settings.number_of(&code.code));
        code.seats_max.is_some() && shared.is_none_or(|it| it.owner.is_none())
    };
    let rule = "other dates may share the limit of one of its codes; remove that code, or unpublish the event";
    require(
        settings.about.series_id.is_none() || !settings.codes.iter().any(is_shared),
        "event_id",
        rule,
    )?;
    (settings.is_draft, settings.is_deleted) = (true, true);
    settings.version += 1;
    sales.set_settings(context, terms, settings)?;
    sales
        .waiting_rooms
        .cancel(context, &sales.box_office, event_id);
    sales.emit_edit(context, event_id, by.user);
    Ok(EventDeleted { event_id })
}
