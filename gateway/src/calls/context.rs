//! The request context passed to a call's function.

use grid::Read;
use uuid::Uuid;

use super::operation::{Operation, Requester};
use crate::failure::Failure;
use crate::grid::scatter::Coverage;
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
