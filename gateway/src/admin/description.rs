//! What an admin route declares about itself. The API documents are generated from it.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

use super::table::AdminRoutes;
use crate::protocol::page::{Page, Paging};
use crate::protocol::schema::{SchemaFn, output};

/// A release build has only empty schemas here: see [`output`].
#[derive(Clone, Debug, Default)]
pub struct Description {
    /// The operation's ID in OpenAPI.
    pub id: &'static str,
    pub summary: &'static str,
    /// The values of each path parameter that is a choice.
    pub choices: Vec<(&'static str, &'static [&'static str])>,
    /// A struct of the query's parameters.
    pub query: Option<SchemaFn>,
    /// The name, help and type of each parameter that the handler parses itself. One that accepts null is optional.
    pub parameters: Vec<(&'static str, &'static str, SchemaFn)>,
    pub body: Option<Content>,
    /// `None` for a report to operators' tools, whose fields may change.
    pub response: Option<Content>,
    /// The name and meaning of each response header.
    pub headers: Vec<(&'static str, &'static str)>,
    pub takes_idempotency_key: bool,
    /// The path and the operation's ID in earlier releases.
    pub released: Option<(&'static str, &'static str)>,
}

#[derive(Clone, Copy, Debug)]
pub enum Content {
    Json(SchemaFn),
    /// A file or a stream of this media type.
    Other(&'static str),
}

/// Each method describes the route that was declared last.
impl<S> AdminRoutes<S> {
    fn with(mut self, describe: impl FnOnce(&mut Description)) -> Self {
        if let Some(route) = self.table.last_mut() {
            describe(&mut route.description);
        }
        self
    }

    pub fn described(self, id: &'static str, summary: &'static str) -> Self {
        self.with(|it| (it.id, it.summary) = (id, summary))
    }

    pub fn choice(self, parameter: &'static str, values: &'static [&'static str]) -> Self {
        self.with(|it| it.choices.push((parameter, values)))
    }

    pub fn query<T: JsonSchema>(self) -> Self {
        self.with(|it| it.query = Some(output::<T>()))
    }

    pub fn parameter<T: JsonSchema>(self, name: &'static str, help: &'static str) -> Self {
        self.with(|it| it.parameters.push((name, help, output::<T>())))
    }

    pub fn takes<T: JsonSchema>(self) -> Self {
        self.with(|it| it.body = Some(Content::Json(output::<T>())))
    }

    pub fn takes_file(self, media_type: &'static str) -> Self {
        self.with(|it| it.body = Some(Content::Other(media_type)))
    }

    pub fn idempotent(self) -> Self {
        self.with(|it| it.takes_idempotency_key = true)
    }

    pub fn returns<T: JsonSchema>(self) -> Self {
        self.with(|it| it.response = Some(Content::Json(output::<T>())))
    }

    pub fn returns_file(self, media_type: &'static str) -> Self {
        self.with(|it| it.response = Some(Content::Other(media_type)))
    }

    pub fn header(self, name: &'static str, meaning: &'static str) -> Self {
        self.with(|it| it.headers.push((name, meaning)))
    }

    /// For a handler that takes a [`Listing`](crate::connection::http::Listing), and returns a page at a log position.
    pub fn lists<T: JsonSchema>(self) -> Self {
        let position = "The cursor that the response reflects.";
        self.query::<Paging>()
            .returns::<Page<T>>()
            .header("grid-position", position)
    }
}

/// Stands for the schema of a space's definition, which `openapi.json` describes by hand.
pub(super) struct DefinitionSchema;

impl JsonSchema for DefinitionSchema {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "SpaceDefinition".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"$ref": "#/components/schemas/SpaceDefinition"})
    }
}
