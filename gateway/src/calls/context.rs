//! The request context passed to a call's function, and the types that it may return.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use grid::Read;
use schemars::JsonSchema;
use serde::Serialize;
use uuid::Uuid;

use super::operation::{Operation, Requester};
use crate::failure::Failure;
use crate::grid::ReadPosition;
use crate::grid::scatter::{Coverage, Partial};
use crate::pages::file::File;
use crate::protocol::code::ErrorCode;
use crate::protocol::shape;
use crate::shared::Shared;

/// One authorised request.
#[derive(Clone, Copy, Debug)]
pub struct CallContext<'a> {
    pub shared: &'a Shared,
    pub by: Requester<'a>,
    /// The call's name.
    pub name: &'static str,
    /// Whether the call finishes earlier work, and so is admitted under overload.
    pub is_draining: bool,
    /// The request's JSON.
    pub json: &'a str,
    /// The read consistency that the client requested.
    pub fresh: Read,
    /// Whether a list may leave out partitions that do not answer.
    pub coverage: Coverage,
}

impl<'a> CallContext<'a> {
    /// The context for queries that the gateway makes about a caller before their call starts.
    pub const fn internal(shared: &'a Shared, by: Requester<'a>) -> Self {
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

    /// Begins a command to an existing entity. `name` is part of the request's fingerprint, so it must never change.
    pub fn on(&self, name: &str, entity: Uuid) -> Result<Operation, Failure> {
        let operation = Operation::on(&self.shared.grid, self.by, name, entity)?;
        Ok(match self.is_draining {
            true => operation.draining(),
            false => operation,
        })
    }

    /// The request's JSON, with its fields in a fixed order.
    pub fn canonical(&self) -> Result<String, Failure> {
        self.canonical_without(&[])
    }

    /// Like [`Self::canonical`] without the path `parameters`. A WebSocket message has them in its JSON and an HTTP body does not,
    /// but a retry over the other transport must have the same fingerprint.
    pub fn canonical_without(&self, parameters: &[&str]) -> Result<String, Failure> {
        let sent = serde_json::from_str::<serde_json::Value>(self.json);
        let mut sent = sent.map_err(|error| Failure::bad_request(shape::reason(&error)))?;
        if let Some(fields) = sent.as_object_mut() {
            fields.retain(|name, _| !parameters.contains(&name.as_str()));
        }
        Ok(sent.to_string())
    }

    /// The read consistency for an entity. Rejects a cursor of another partition.
    pub fn read_mode_for(&self, entity: Uuid) -> Result<Read, Failure> {
        let partition = self.shared.grid.layout.partition_of(entity);
        match self.fresh {
            Read::AtLeast(cursor) if cursor.partition != partition => Err(Failure::bad_request(
                "the cursor in `read` belongs to another topic",
            )),
            read => Ok(read),
        }
    }
}

/// The return type of a call's function.
pub trait CallResponse: 'static {
    /// The type whose schema documents the response.
    type Schema: JsonSchema;
    /// Whether the response carries its log position, and so allows stale reads.
    const IS_POSITIONED: bool = false;
    /// Whether the call takes `partial`.
    const MAY_BE_PARTIAL: bool = false;

    /// The response body.
    fn view(&self) -> &impl Serialize;

    /// The JSON of [`Self::view`], if the type has a faster way to it than serde.
    fn direct_json(&self) -> Option<Vec<u8>> {
        None
    }

    /// The fields of the request that the handler, rather than the request's type, has found to be unknown.
    fn ignored(&self) -> &[String] {
        &[]
    }

    /// See [`Self::IS_POSITIONED`].
    fn read_position(&self) -> Option<ReadPosition> {
        None
    }
}

impl<T: Serialize + JsonSchema + 'static> CallResponse for T {
    type Schema = T;

    fn view(&self) -> &impl Serialize {
        self
    }
}

/// An answer with the position of the log that it reflects.
#[derive(Debug)]
pub struct Positioned<T>(pub T, pub ReadPosition);

impl<T: Serialize + JsonSchema + 'static> CallResponse for Positioned<T> {
    type Schema = T;
    const IS_POSITIONED: bool = true;

    fn view(&self) -> &impl Serialize {
        &self.0
    }

    fn read_position(&self) -> Option<ReadPosition> {
        Some(self.1)
    }
}

/// The result of an executed call.
#[derive(Debug)]
pub struct CallResult {
    pub json: Vec<u8>,
    pub read_position: Option<ReadPosition>,
    pub ignored_fields: Vec<String>,
    /// The same JSON in the gateway's cache, if all callers share this response.
    pub(crate) cached: Option<Arc<File>>,
}

/// A call that is under way.
pub type Work<'a> = BoxFuture<'a, Result<CallResult, Failure>>;

impl<T: Serialize + JsonSchema + 'static> CallResponse for Partial<T> {
    type Schema = T;
    const MAY_BE_PARTIAL: bool = true;

    fn view(&self) -> &impl Serialize {
        self
    }
}

/// The initial capacity of a response buffer, in bytes.
const RESPONSE_BYTES: usize = 384;

impl CallResult {
    pub fn new(response: &impl Serialize, ignored_fields: Vec<String>) -> Result<Self, Failure> {
        let mut json = Vec::with_capacity(RESPONSE_BYTES);
        let failed = |_| Failure::new(ErrorCode::Internal, "the response could not be serialised");
        serde_json::to_writer(&mut json, response).map_err(failed)?;
        Ok(Self {
            json,
            read_position: None,
            ignored_fields,
            cached: None,
        })
    }
}
