//! Dry runs, which are queries and so stay out of the log.

use app_api_core::ContextExt;
use app_api_core::calls::{DomainResult, client_json, query_entity, refused};
use app_rules::domains::Answer;
use app_rules::ticketing::order::{self, CounterOrder, CounterSale};
use app_rules::ticketing::show::{self, EditHall, HallEffect, QueryKind};
use app_rules::{LEVEL_BUDGETS, Moment};
use gateway::Failure;
use gateway::calls::CallContext;

/// Until an upgrade is finished, a leader may know dry runs only as commands.
pub(crate) fn are_queries(context: CallContext<'_>) -> bool {
    context.grid().client.feature_level() >= LEVEL_BUDGETS
}

pub(crate) async fn edit_hall(
    context: CallContext<'_>,
    edit: EditHall,
) -> DomainResult<HallEffect> {
    let event_id = edit.event_id.0;
    let query = show::Query::from(QueryKind::HallPreview {
        edit: Box::new(edit),
    });
    match query_entity(context, event_id, query.into()).await? {
        Answer::Show(show::Answer::HallPreview(effect)) => Ok(client_json(&effect).into()),
        _ => Err(Failure::unexpected("expected the effect of an edit")),
    }
}

pub(crate) async fn sell_at_counter(
    context: CallContext<'_>,
    order: CounterOrder,
) -> DomainResult<CounterSale> {
    let event_id = order.event_id.0;
    let query = order::Query::CounterPreview {
        order: Box::new(order),
        now: Moment(gateway::convert::now()),
        by: context.by.caller.actor(),
    };
    match query_entity(context, event_id, query.into()).await? {
        Answer::Tickets(order::Answer::CounterPreview(Ok(sale))) => Ok(client_json(&sale).into()),
        Answer::Tickets(order::Answer::CounterPreview(Err(rejection))) => {
            Err(refused(rejection.into()))
        }
        _ => Err(Failure::unexpected("expected the price of a counter sale")),
    }
}
