//! Turns a typed handler into a table entry. Only the code in this file is compiled once per call, and each request form that a
//! call accepts compiles its own copy of the request's deserialiser.

use axum::http::Method;
use futures_util::FutureExt as _;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;

use super::call::{Call, Decoded, Signature, StartFn};
use super::context::CallContext;
use super::raw_request::{PathParams, RawRequest, query_fields};
use super::response::{CallResponse, CallResult};
use crate::auth::authorisation::Permission;
use crate::failure::Failure;
use crate::protocol::unknown_fields::schema_of;

/// `async fn(CallContext, path parameters, request) -> Result<response, Failure>`, for a request of any lifetime.
pub trait Serve<'a, I, S, A>:
    Fn(CallContext<'a>, I, S) -> Self::Work + Send + Sync + 'static
{
    type Work: Future<Output = Result<A, Failure>> + Send + 'a;
}

impl<'a, I, S, A, F, W> Serve<'a, I, S, A> for F
where
    F: Fn(CallContext<'a>, I, S) -> W + Send + Sync + 'static,
    W: Future<Output = Result<A, Failure>> + Send + 'a,
{
    type Work = W;
}

/// The type of a call's request: `()` for a call without input.
pub trait Input: DeserializeOwned + JsonSchema + 'static {}

impl<T: DeserializeOwned + JsonSchema + 'static> Input for T {}

impl Call {
    /// A call whose request is JSON, with one deserialiser for HTTP and WebSocket.
    pub fn command<I: PathParams, S: Input, A: CallResponse>(
        name: &'static str,
        route: (Method, &'static str),
        who: Permission,
        serve: impl for<'a> Serve<'a, I, S, A>,
    ) -> Self {
        Self::with_reader(name, route, who, serve, Self::read_command)
    }

    /// A call whose request is a query string over HTTP.
    pub fn query<I: PathParams, S: Input, A: CallResponse>(
        name: &'static str,
        route: (Method, &'static str),
        who: Permission,
        serve: impl for<'a> Serve<'a, I, S, A>,
    ) -> Self {
        Self::with_reader(name, route, who, serve, Self::read_query)
    }

    /// A [flat](Self::flat) call whose WebSocket messages are not checked for misspelt fields, which makes them cheaper to read.
    pub fn lenient<I: PathParams, S: Input, A: CallResponse>(
        name: &'static str,
        route: (Method, &'static str),
        who: Permission,
        serve: impl for<'a> Serve<'a, I, S, A>,
    ) -> Self {
        Self::with_reader(name, route, who, serve, Self::read).flat()
    }

    pub(crate) fn with_reader<I: PathParams, S: Input, A: CallResponse>(
        name: &'static str,
        route: (Method, &'static str),
        who: Permission,
        serve: impl for<'a> Serve<'a, I, S, A>,
        read: fn(&Self, RawRequest<'_>) -> Decoded<S>,
    ) -> Self {
        let begin: Box<StartFn> = Box::new(move |call, context, path_values, raw| {
            let ids = I::read(path_values).ok_or_else(|| call.invalid_id(path_values))?;
            let decoded = read(call, raw);
            let ignored = decoded.as_ref().ok().map(|(_, ignored)| ignored);
            call.check_decoded(context.by, (path_values, raw), ignored)?;
            let (request, ignored) = decoded?;
            // An `async` block that awaited this future would store it twice.
            let work = serve(context, ids, request);
            Ok(Box::pin(
                work.map(|done| serialise_response(&done?, ignored)),
            ))
        });
        Self::erased(name, route, who, Signature::of::<S, A>(), begin)
    }

    pub fn read<S: Input>(&self, raw: RawRequest<'_>) -> Decoded<S> {
        let raw = match raw {
            _ if !self.takes_input() => RawRequest::Data("null"),
            RawRequest::Query(_) | RawRequest::Message(_) => raw,
            _ => return raw.read_checking_typos(self.strictness, &self.path_params),
        };
        Ok((raw.read_with_hints()?, Vec::new()))
    }

    /// [`Self::read`] for a command that is not flat: its fields are in a body or in a message's `data`.
    pub fn read_command<S: Input>(&self, raw: RawRequest<'_>) -> Decoded<S> {
        let raw = match self.takes_input() {
            true => raw,
            false => RawRequest::Data("null"),
        };
        raw.read_checking_typos(self.strictness, &self.path_params)
    }

    /// [`Self::read`] for a query that is not flat: its fields are in a query string or in a message's `data`.
    pub fn read_query<S: Input>(&self, raw: RawRequest<'_>) -> Decoded<S> {
        match raw {
            RawRequest::Query(uri) if self.takes_input() => {
                Ok((query_fields(uri, schema_of::<S>)?, Vec::new()))
            }
            _ => self.read_command(raw),
        }
    }
}

pub(crate) fn serialise_response(
    answer: &impl CallResponse,
    mut ignored_fields: Vec<String>,
) -> Result<CallResult, Failure> {
    ignored_fields.extend_from_slice(answer.ignored());
    if let Some(json) = answer.direct_json() {
        return Ok(CallResult {
            json,
            read_position: answer.read_position(),
            ignored_fields,
            cached: None,
        });
    }
    Ok(CallResult {
        read_position: answer.read_position(),
        ..CallResult::new(answer.view(), ignored_fields)?
    })
}
