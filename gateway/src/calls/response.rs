//! The types that a call's function may return, and the serialised result.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use schemars::JsonSchema;
use serde::Serialize;

use crate::failure::Failure;
use crate::grid::ReadPosition;
use crate::grid::scatter::Partial;
use crate::pages::file::File;
use crate::protocol::code::ErrorCode;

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
