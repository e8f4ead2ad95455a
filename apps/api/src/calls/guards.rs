//! The staff who may send a large body for an event or a sale.

use app_api_core::calls::query_entity;
use app_rules::EventId;
use app_rules::auctions::saleroom::PaddlesQuery;
use app_rules::ticketing::show::Right;
use gateway::auth::Role;
use gateway::calls::{BodyGuard, CallContext};
use gateway::{ErrorCode, Failure, Pending};
use uuid::Uuid;

use crate::quotas::caller_status::status_of;
use crate::ticketing::ownership::office;
use crate::ticketing::plans;

/// A seating plan is one base64 string, whose shape says nothing about the memory of the document inside.
const PLAN_BYTES_PER_BYTE: usize = 32;

/// Who may send a large body to a call that needs no role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Guard {
    /// Staff of the event in `event_id`, with this right or any.
    Event(Option<Right>),
    /// Staff of the sale in `sale_id`.
    Sale,
    /// Users who may edit any event. The body names no entity.
    Editor,
}

impl BodyGuard for Guard {
    fn entity_field(&self) -> Option<&'static str> {
        match self {
            Self::Event(_) => Some("event_id"),
            Self::Sale => Some("sale_id"),
            Self::Editor => None,
        }
    }

    fn memory_per_byte(&self) -> usize {
        if *self == Self::Editor {
            PLAN_BYTES_PER_BYTE
        } else {
            0
        }
    }

    fn authorise<'a>(&self, context: CallContext<'a>, entity: Option<Uuid>) -> Pending<'a, ()> {
        Box::pin(authorise(*self, context, entity))
    }
}

/// Checks the right to `entity`. While that is not known, the caller must at least be staff of some event or sale.
async fn authorise(
    guard: Guard,
    context: CallContext<'_>,
    entity: Option<Uuid>,
) -> Result<(), Failure> {
    let caller = context.by.caller;
    match (guard, entity) {
        _ if caller.is_manager => Ok(()),
        (Guard::Editor, _) => plans::check_allowed(context).await,
        (Guard::Event(right), Some(id)) => office(context, EventId(id), right).await.map(drop),
        (Guard::Sale, Some(sale_id)) => {
            // Only staff get a page of paddles, and this page is empty.
            let after = u32::MAX;
            let page = query_entity(context, sale_id, PaddlesQuery { sale_id, after }.into());
            page.await.map(drop)
        }
        (_, None) if caller.roles.has(Role::HOST) => Ok(()),
        (_, None) => match status_of(context.shared, caller, None).await? {
            status if status.is_organiser => Ok(()),
            status if status.is_partial => Err(grid::GridError::Unavailable.into()),
            _ => Err(Failure::new(
                ErrorCode::Forbidden,
                "only staff may send a body of this size; if you are staff, put `event_id` or `sale_id` first in it",
            )),
        },
    }
}
