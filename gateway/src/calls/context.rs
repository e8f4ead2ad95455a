//! The request context passed to a call's function, and the types that it may return.

use app_rules::EventId;
use futures_util::future::BoxFuture;
use grid::Read;
use grid_core::Cursor;
use schemars::JsonSchema;
use serde::Serialize;
use uuid::Uuid;

use super::operation::{Operation, Requester, minted_id};
use crate::failure::Failure;
use crate::grid::scatter::Coverage;
use crate::grid::{Grid, Reflected, SaleKind};
use crate::protocol::code::ErrorCode;
use crate::protocol::shape;
use crate::shared::Shared;

/// One authorised request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CallContext<'a> {
    pub(crate) shared: &'a Shared,
    pub(crate) by: Requester<'a>,
    /// The call's name.
    pub(crate) name: &'static str,
    /// Whether the call finishes earlier work, and so is admitted under overload.
    pub(crate) is_draining: bool,
    /// The request's JSON.
    pub(crate) json: &'a str,
    /// How fresh an answer must be.
    pub(crate) fresh: Read,
    /// Whether a list may leave out partitions that do not answer.
    pub(crate) coverage: Coverage,
}

impl<'a> CallContext<'a> {
    /// The context for queries that the gateway makes about a caller before their call starts.
    pub(crate) const fn internal(shared: &'a Shared, by: Requester<'a>) -> Self {
        Self {
            shared,
            by,
            name: "",
            is_draining: false,
            json: "{}",
            fresh: Read::Linearizable,
            coverage: Coverage::Complete,
        }
    }

    pub(crate) fn grid(&self) -> &'a Grid {
        &self.shared.grid
    }

    /// Begins a command to an existing entity. `name` is part of the request's fingerprint, so it must never change.
    pub(crate) fn on(&self, name: &str, entity: Uuid) -> Result<Operation<'a>, Failure> {
        let operation = Operation::on(self.grid(), self.by, name, entity)?;
        Ok(match self.is_draining {
            true => operation.draining(),
            false => operation,
        })
    }

    /// The ID for an entity that this request creates. With an idempotency key it depends on the request alone, so that a retry
    /// makes no duplicate. Without one it avoids partitions that are down.
    pub(crate) async fn new_id(&self, purpose: &[u8]) -> Result<Uuid, Failure> {
        // Without a client's key, each call of `key` returns a fresh one.
        let mint = || Ok(minted_id(self.by.key(self.grid())?, purpose));
        match self.by.key {
            Some(_) => mint(),
            None => Box::pin(self.grid().place(mint)).await,
        }
    }

    /// Like [`Self::new_id`] for an event, a sale or an auction's item, which must avoid reserved partitions. A dedicated one
    /// reserves a partition instead.
    pub(crate) async fn new_sale_id(
        &self,
        kind: SaleKind,
        is_dedicated: bool,
    ) -> Result<Uuid, Failure> {
        let grid = self.grid();
        let mint = |purpose: &[u8]| Ok(minted_id(self.by.key(grid)?, purpose));
        match (is_dedicated, self.by.key) {
            (true, _) if !self.by.caller.is_manager => Err(Failure::new(
                ErrorCode::Forbidden,
                "only a manager can create a dedicated sale, since it takes nodes from others",
            )),
            (true, _) => Box::pin(grid.reserve(mint(b"reservation")?)).await,
            (false, Some(_)) => Box::pin(grid.place_keyed_sale(kind, mint)).await,
            (false, None) => Box::pin(grid.place_sale(|| mint(kind.purpose()))).await,
        }
    }

    /// The grid, and whether a list needs all of its partitions.
    pub(crate) fn partitions(&self) -> (&'a Grid, Coverage) {
        (self.grid(), self.coverage)
    }

    /// The request's JSON, with its fields in a fixed order.
    pub(crate) fn canonical(&self) -> Result<String, Failure> {
        self.canonical_without(&[])
    }

    /// Like [`Self::canonical`] for a call with path parameters, which only a message has among its fields.
    pub(crate) fn canonical_without(&self, parameters: &[&str]) -> Result<String, Failure> {
        let sent = serde_json::from_str::<serde_json::Value>(self.json);
        let mut sent = sent.map_err(|error| Failure::bad_request(shape::reason(&error)))?;
        if let Some(fields) = sent.as_object_mut() {
            fields.retain(|name, _| !parameters.contains(&name.as_str()));
        }
        Ok(sent.to_string())
    }

    /// Returns `not_found` unless the caller may see the event, whose data was read at `position`.
    pub(crate) async fn check_visible(
        &self,
        event_id: Uuid,
        position: Cursor,
    ) -> Result<(), Failure> {
        let viewer = (EventId(event_id), self.by.caller.actor());
        // These reads may have bypassed a nearby replica that is cut off, and will not reach `position`.
        let read = match self.read_of(event_id)? {
            read @ (Read::Linearizable | Read::StaleWithin(_)) => read,
            Read::Stale | Read::AtLeast(_) => Read::AtLeast(position),
        };
        Box::pin(self.grid().check_visible(viewer, read))
            .await
            .map(drop)
    }

    /// How an entity is to be read; another partition's cursor says nothing about it.
    pub(crate) fn read_of(&self, entity: Uuid) -> Result<Read, Failure> {
        let partition = self.grid().layout.partition_of(entity);
        match self.fresh {
            Read::AtLeast(cursor) if cursor.partition != partition => Err(Failure::bad_request(
                "the cursor in `read` belongs to another topic",
            )),
            read => Ok(read),
        }
    }
}

/// The return type of a call's function.
pub(crate) trait CallResponse {
    /// The type whose schema documents the response.
    type Schema: JsonSchema;
    /// Whether the response carries its log position, and so allows stale reads.
    const IS_POSITIONED: bool = false;
    /// Whether the call takes `partial`.
    const MAY_BE_PARTIAL: bool = false;

    /// The response body.
    fn view(&self) -> &impl Serialize;

    /// The fields of the request that the handler, rather than the request's type, has found to be unknown.
    fn ignored(&self) -> &[String] {
        &[]
    }

    /// See [`Self::IS_POSITIONED`].
    fn reflected(&self) -> Option<Reflected> {
        None
    }
}

impl<T: Serialize + JsonSchema> CallResponse for T {
    type Schema = T;

    fn view(&self) -> &impl Serialize {
        self
    }
}

/// An answer with the position of the log that it reflects.
#[derive(Debug)]
pub(crate) struct Positioned<T>(pub(crate) T, pub(crate) Reflected);

impl<T: Serialize + JsonSchema> CallResponse for Positioned<T> {
    type Schema = T;
    const IS_POSITIONED: bool = true;

    fn view(&self) -> &impl Serialize {
        &self.0
    }

    fn reflected(&self) -> Option<Reflected> {
        Some(self.1)
    }
}

/// The result of an executed call.
#[derive(Debug)]
pub(crate) struct CallResult {
    pub(crate) json: Vec<u8>,
    pub(crate) reflected: Option<Reflected>,
    /// The request's fields that were ignored.
    pub(crate) unread: Vec<String>,
}

/// A call that is under way.
pub(crate) type Work<'a> = BoxFuture<'a, Result<CallResult, Failure>>;
