//! What the function of a call is given, and what it may give back.

use grid::Read;
use schemars::JsonSchema;
use serde::Serialize;
use uuid::Uuid;

use super::operation::{Asker, Operation};
use crate::failure::Failure;
use crate::grid::{Grid, Reflected};
use crate::protocol::shape;
use crate::shared::Shared;

/// One request, of somebody who may make it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Asked<'a> {
    pub(crate) shared: &'a Shared,
    pub(crate) by: Asker<'a>,
    /// The call's.
    pub(crate) name: &'static str,
    /// Whether the call ends what was begun.
    pub(crate) is_draining: bool,
    /// The JSON that came with it.
    pub(crate) json: &'a str,
    /// How fresh an answer must be.
    pub(crate) fresh: Read,
}

impl<'a> Asked<'a> {
    pub(crate) fn grid(&self) -> &'a Grid {
        &self.shared.grid
    }

    /// Begins a command to an entity that is there. `name` is part of what tells a retry from another request, and stays as it is.
    pub(crate) fn on(&self, name: &str, entity: Uuid) -> Result<Operation<'a>, Failure> {
        let operation = Operation::on(self.grid(), self.by, name, entity)?;
        Ok(match self.is_draining {
            true => operation.draining(),
            false => operation,
        })
    }

    /// What was sent, with its fields in a fixed order.
    pub(crate) fn canonical(&self) -> Result<String, Failure> {
        let sent = serde_json::from_str::<serde_json::Value>(self.json);
        sent.map(|sent| sent.to_string())
            .map_err(|error| Failure::bad_request(shape::reason(&error)))
    }

    /// How an entity is to be read; another partition's cursor says nothing about it.
    pub(crate) fn read_of(&self, entity: Uuid) -> Result<Read, Failure> {
        let partition = self.grid().layout.partition_of(entity);
        match self.fresh {
            Read::AtLeast(cursor) if cursor.partition != partition => Err(Failure::bad_request(
                "the cursor in `read` is of another topic",
            )),
            read => Ok(read),
        }
    }
}

/// What a call's function gives back.
pub(crate) trait Answer {
    /// What describes it.
    type Described: JsonSchema;
    /// Whether it says what it reflects, and so may be asked for as stale.
    const IS_POSITIONED: bool = false;

    /// What the client gets.
    fn view(&self) -> &impl Serialize;

    /// See [`Self::IS_POSITIONED`].
    fn reflected(&self) -> Option<Reflected> {
        None
    }
}

impl<T: Serialize + JsonSchema> Answer for T {
    type Described = T;

    fn view(&self) -> &impl Serialize {
        self
    }
}

/// An answer with the position of the log that it reflects.
#[derive(Debug)]
pub(crate) struct At<T>(pub(crate) T, pub(crate) Reflected);

impl<T: Serialize + JsonSchema> Answer for At<T> {
    type Described = T;
    const IS_POSITIONED: bool = true;

    fn view(&self) -> &impl Serialize {
        &self.0
    }

    fn reflected(&self) -> Option<Reflected> {
        Some(self.1)
    }
}
