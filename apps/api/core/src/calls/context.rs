//! The applications' additions to a call's context.

use app_rules::{EventId, LEVEL_ORDER_TERMS};
use gateway::calls::operation::derived_id;
use gateway::calls::{CallContext, Operation};
use gateway::grid::CommandKey;
use gateway::grid::scatter::Coverage;
use gateway::{ErrorCode, Failure};
use grid::Read;
use grid_core::Cursor;
use uuid::Uuid;

use crate::grid::{AppGrid, SaleKind};
use crate::state::CoreExt;

pub trait ContextExt<'a> {
    fn grid(&self) -> &'a AppGrid;

    /// The partitions that a list queries, and whether it may leave some out.
    fn partitions(&self) -> (&'a AppGrid, Coverage);

    /// The same request, with lists that leave out unavailable partitions.
    fn partial(self) -> Self;

    /// Begins the command that creates `entity`, with the whole request as its fingerprint.
    fn creating(&self, key: CommandKey, entity: Uuid) -> Result<Operation, Failure>;
}

impl<'a> ContextExt<'a> for CallContext<'a> {
    fn grid(&self) -> &'a AppGrid {
        self.shared.app_grid()
    }

    fn partitions(&self) -> (&'a AppGrid, Coverage) {
        (self.grid(), self.coverage)
    }

    fn partial(mut self) -> Self {
        self.coverage = Coverage::partial();
        self
    }

    fn creating(&self, key: CommandKey, entity: Uuid) -> Result<Operation, Failure> {
        let (grid, json) = (self.grid(), self.canonical()?);
        Ok(Operation::create(grid, key, self.name, entity, &json))
    }
}

/// The ID for an entity that this request creates. With an idempotency key it depends on the request alone, so that a retry
/// makes no duplicate. Without one it avoids partitions that are down.
pub async fn new_id(context: CallContext<'_>, purpose: &[u8]) -> Result<Uuid, Failure> {
    // Without a client's key, each call of `key` returns a fresh one.
    let mint = || Ok(derived_id(context.by.key(context.grid())?, purpose));
    match context.by.key {
        Some(_) => mint(),
        None => Box::pin(context.grid().place(mint)).await,
    }
}

/// Like [`new_id`] for an event, a sale or an auction's item, which must avoid reserved partitions. A dedicated one
/// reserves a partition instead.
pub async fn new_sale_id(
    context: CallContext<'_>,
    kind: SaleKind,
    is_dedicated: bool,
) -> Result<Uuid, Failure> {
    let grid = context.grid();
    let mint = |purpose: &[u8]| Ok(derived_id(context.by.key(grid)?, purpose));
    match (is_dedicated, context.by.key) {
        (true, _) if !context.by.caller.is_manager => Err(Failure::new(
            ErrorCode::Forbidden,
            "only a manager can create a dedicated sale, since it takes nodes from others",
        )),
        (true, _) => Box::pin(grid.reserve(mint(b"reservation")?)).await,
        (false, Some(_)) => Box::pin(grid.place_keyed_sale(kind, mint)).await,
        (false, None) => Box::pin(grid.place_sale(|| mint(kind.purpose()))).await,
    }
}

/// Returns `not_found` unless the caller may see the event, whose data was read at `position`.
pub async fn check_visible(
    context: CallContext<'_>,
    event_id: Uuid,
    position: Cursor,
) -> Result<(), Failure> {
    let viewer = (EventId(event_id), context.by.caller.actor());
    // These reads may have bypassed a nearby replica that is cut off, and will not reach `position`.
    let read = match context.read_mode_for(event_id)? {
        read @ (Read::Linearizable | Read::StaleWithin(_)) => read,
        Read::Stale | Read::AtLeast(_) => Read::AtLeast(position),
    };
    Box::pin(context.grid().check_visible(viewer, read))
        .await
        .map(drop)
}

/// Whether all nodes know drafts, the states of an on-sale, and deadlines that follow a date.
pub fn supports_schedules(context: CallContext<'_>) -> bool {
    context.grid().client.feature_level() >= LEVEL_ORDER_TERMS
}
