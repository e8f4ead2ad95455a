//! One entry of the call table.
//!
//! A *call* is a command or query of the API, served over HTTP and WebSocket.

use std::any::TypeId;
use std::fmt;
use std::sync::OnceLock;

use axum::http::{Method, StatusCode};
use futures_util::FutureExt as _;
use grid::{CommandClass, Read};
use schemars::JsonSchema;
use serde_json::Value;
use uuid::Uuid;

use super::context::CallContext;
use super::operation::Requester;
use super::raw_request::{PathParams as _, PathValues, RawRequest, path_param_names};
use super::response::{CallResponse, Work};
use super::{cached, partial};
use crate::acts;
use crate::auth::authorisation::{Action, Permission};
use crate::auth::second_factor;
use crate::connection::inbox::Inbox;
use crate::failure::{Failure, Pending};
use crate::grid::scatter::Coverage;
use crate::protocol::code::ErrorCode;
use crate::protocol::misplaced::{EffectiveRequest, KnownFields, RequestPart, query_as_json};
use crate::protocol::page::Paging;
use crate::protocol::schema::{self, SchemaFn};
use crate::protocol::shape::BODY_BYTES_MAX;
use crate::protocol::unknown_fields::{FieldCheck, Strictness};
use crate::quotas::{self, Quota};
use crate::shared::Shared;

/// A request's weight in the rate limits of its IP address and its user, in ordinary requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cost {
    One,
    /// A list that queries each partition.
    AllPartitions,
    /// Any other list: one for each hundred requested entries.
    Entries,
}

impl Cost {
    pub fn of(self, sent: RawRequest<'_>) -> u64 {
        match self {
            Self::One => 1,
            Self::AllPartitions => 10,
            // An unreadable request is rejected later.
            Self::Entries => {
                let list = sent.read::<Paging>();
                list.map_or(1, |list| list.limit.get().div_ceil(100) as u64)
            }
        }
    }
}

/// Decodes a request, and starts its work.
pub type StartFn = dyn for<'a> Fn(&Call, CallContext<'a>, &PathValues<'_>, RawRequest<'_>) -> Result<Work<'a>, Failure>
    + Send
    + Sync;

pub type ReadTarget = fn(&Call, RawRequest<'_>) -> Result<Vec<Uuid>, Failure>;

/// Returns `None` if there is nothing to check.
pub type Precheck = for<'a> fn(CallContext<'a>, Uuid) -> Option<Pending<'a, ()>>;

type NewInbox = fn(&Shared) -> Box<dyn Inbox>;

/// A request, and the names of its ignored fields.
pub type Decoded<S> = Result<(S, Vec<String>), Failure>;

/// The standard name and path of a call that was released under other ones. Either may equal the released one.
#[derive(Clone, Copy, Debug)]
struct Alias {
    name: &'static str,
    path: &'static str,
}

/// Decides who may send a large body to a call that needs no role.
pub trait BodyGuard: fmt::Debug + Sync {
    /// The top-level field that names the entity, if the body has one.
    fn entity_field(&self) -> Option<&'static str>;

    /// The least memory that the call needs for each byte of its body.
    fn memory_per_byte(&self) -> usize;

    fn authorise<'a>(&self, context: CallContext<'a>, entity: Option<Uuid>) -> Pending<'a, ()>;
}

/// The properties of a call's request and response types.
#[derive(Clone, Copy, Debug)]
pub struct Signature {
    request: Option<SchemaFn>,
    response: SchemaFn,
    is_positioned: bool,
    takes_partial: bool,
}

impl Signature {
    /// `S` is `()` for a call without input.
    pub fn of<S: JsonSchema + 'static, A: CallResponse>() -> Self {
        Self {
            request: (TypeId::of::<S>() != TypeId::of::<()>()).then_some(schema::describe::<S>),
            // Without a request, the response's description is the call's summary.
            response: if const { size_of::<S>() == 0 } {
                schema::describe::<A::Schema>
            } else {
                schema::output::<A::Schema>()
            },
            is_positioned: A::IS_POSITIONED,
            takes_partial: A::MAY_BE_PARTIAL,
        }
    }
}

/// A command or query of the API: one entry of the call table.
pub struct Call {
    /// The released name: the `type` of its WebSocket message, and the argument of `grid call`. It identifies the call in
    /// idempotency fingerprints, metrics and logs, also when a client uses the [standard name](Self::standard_name).
    pub name: &'static str,
    /// `GET` for a query.
    pub method: Method,
    /// The route, with its parameters in braces.
    pub path: &'static str,
    /// The names of those parameters in messages and `grid call`, in order.
    pub path_params: Vec<String>,
    alias: Option<Alias>,
    /// The call's index in the table.
    pub number: usize,
    pub action: Action,
    /// The HTTP status of a successful response.
    pub status: StatusCode,
    pub class: CommandClass,
    pub cost: Cost,
    /// The size limit of the request's JSON.
    pub bytes_max: usize,
    /// Whether large fields stay JSON text, which the handler checks. Such a request skips the nesting check and the parsing
    /// thread.
    pub(crate) has_raw_values: bool,
    /// The users who may send a large body, if `action` needs no role.
    pub guard: Option<&'static dyn BodyGuard>,
    /// Creates the connection's inbox, for a call that is followed by further messages.
    pub(crate) inbox: Option<NewInbox>,
    /// `None` only for commands that need a role.
    pub quota: Option<Quota>,
    /// Whether `PUT` does the same as its own method.
    pub accepts_put: bool,
    /// Whether a message may have its fields beside `type`, and not in `data`.
    pub is_flat: bool,
    /// Whether the response names the log position that it reflects.
    pub is_positioned: bool,
    /// Whether it is a list that takes `partial`.
    pub takes_partial: bool,
    /// Whether the gateway's cache serves it with `read=stale`.
    pub(crate) is_cached: bool,
    /// For a destructive call, whose author is recorded: decodes the IDs in the request that name its target.
    pub destroys: Option<ReadTarget>,
    /// Runs before the call, with the ID in its path.
    pub precheck: Option<Precheck>,
    pub strictness: Strictness,
    summary: Option<&'static str>,
    pub request: Option<SchemaFn>,
    pub response: SchemaFn,
    /// The fields of the request, and whether its type rejects all others.
    known: OnceLock<(KnownFields, bool)>,
    begin: Box<StartFn>,
}

impl fmt::Debug for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl PartialEq for Call {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for Call {}

/// Builds table entries.
impl Call {
    /// An entry whose `begin` need not be generic, so that many calls can share it.
    pub fn erased(
        name: &'static str,
        (method, path): (Method, &'static str),
        who: Permission,
        signature: Signature,
        begin: Box<StartFn>,
    ) -> Self {
        Self {
            name,
            quota: (method == Method::GET).then_some(Quota::Requests),
            method,
            path,
            path_params: path_param_names(path),
            alias: None,
            number: 0,
            action: Action {
                // The log of rejections has one name for all public reads.
                name: if who == Permission::PublicByDefault {
                    Action::WATCH.name
                } else {
                    name
                },
                who,
            },
            status: StatusCode::OK,
            class: CommandClass::New,
            cost: Cost::One,
            bytes_max: BODY_BYTES_MAX,
            has_raw_values: false,
            guard: None,
            inbox: None,
            accepts_put: false,
            is_flat: false,
            is_positioned: signature.is_positioned,
            takes_partial: signature.takes_partial,
            is_cached: false,
            destroys: None,
            precheck: None,
            strictness: Strictness::Typos,
            summary: None,
            request: signature.request,
            response: signature.response,
            known: OnceLock::new(),
            begin,
        }
    }

    /// The call's summary, if the description of its request type does not give it.
    pub const fn described_as(mut self, summary: &'static str) -> Self {
        self.summary = Some(summary);
        self
    }

    /// Also accepts the call under a standard name and path. `path` must have the same parameters as the released path.
    pub const fn alias(mut self, name: &'static str, path: &'static str) -> Self {
        self.alias = Some(Alias { name, path });
        self
    }

    /// A name that the call shares with others in the log of rejections.
    pub const fn logged_as(mut self, name: &'static str) -> Self {
        self.action.name = name;
        self
    }

    pub const fn responds_201(mut self) -> Self {
        self.status = StatusCode::CREATED;
        self
    }

    /// The call creates an entity whose terms cannot be corrected later, so `check` may reject unknown fields.
    pub const fn creates(mut self, check: FieldCheck) -> Self {
        self.strictness = Strictness::TyposAnd(check);
        self.responds_201()
    }

    /// The call finishes earlier work, so it is admitted under overload.
    pub const fn draining(mut self) -> Self {
        self.class = CommandClass::Draining;
        self
    }

    /// Sets a command's quota. A command that guests or new accounts can use must have one; any other defaults to
    /// [`Quota::Commands`].
    pub fn quota(mut self, quota: Quota) -> Self {
        assert!(
            self.quota.is_none(),
            "{self:?} is a query, or already has a quota"
        );
        self.quota = Some(quota);
        self
    }

    pub const fn rate_cost(mut self, cost: Cost) -> Self {
        self.cost = cost;
        self
    }

    /// The call is a public query whose response may be shared among callers. If it is positioned, its path must be its only input;
    /// otherwise it must have no path parameters.
    pub const fn cached(mut self) -> Self {
        self.is_cached = true;
        self
    }

    pub const fn body_limit(mut self, bytes: usize) -> Self {
        self.bytes_max = bytes;
        self
    }

    pub(crate) const fn with_raw_values(mut self) -> Self {
        self.has_raw_values = true;
        self
    }

    pub const fn guarded(mut self, guard: &'static dyn BodyGuard) -> Self {
        self.guard = Some(guard);
        self
    }

    pub const fn or_put(mut self) -> Self {
        self.accepts_put = true;
        self
    }

    /// The call's WebSocket message has its fields at the top level, instead of inside `data`.
    pub const fn flat(mut self) -> Self {
        // The call's reader must accept flat messages, as `Self::read` does.
        assert!(!self.path_params.is_empty(), "a flat call names its entity");
        self.is_flat = true;
        self
    }

    /// On a WebSocket, further messages follow the reply.
    pub const fn with_inbox(mut self, inbox: NewInbox) -> Self {
        self.inbox = Some(inbox);
        self
    }
}

impl Call {
    /// The name to show to users: the alias if the call has one, else [`Self::name`].
    #[must_use]
    pub fn standard_name(&self) -> &'static str {
        self.alias.map_or(self.name, |alias| alias.name)
    }

    /// The path to show to users: the alias if the call has one, else [`Self::path`].
    #[must_use]
    pub fn standard_path(&self) -> &'static str {
        self.alias.map_or(self.path, |alias| alias.path)
    }

    /// The released path, then the standard path if it differs.
    pub fn paths(&self) -> impl Iterator<Item = &'static str> + use<> {
        let standard = Some(self.standard_path()).filter(|path| *path != self.path);
        std::iter::once(self.path).chain(standard)
    }

    /// Whether the call changes state.
    #[must_use]
    pub fn is_command(&self) -> bool {
        self.method != Method::GET
    }

    /// The class of callers that may make this call.
    #[must_use]
    pub const fn permission(&self) -> Permission {
        self.action.who
    }

    /// Whether the response can be as long as a list. An HTTP connection has one such response at a time.
    pub(crate) fn may_have_long_response(&self) -> bool {
        self.is_positioned || self.cost != Cost::One
    }

    /// Whether the call is allowed in a batch: it neither needs the connection nor has a long reply.
    #[must_use]
    pub fn may_be_batched(&self) -> bool {
        self.inbox.is_none() && !self.may_have_long_response()
    }

    /// Whether `read` is a field of the request. A positioned call takes it only in a URL, where it has more values.
    pub const fn has_read_field(&self) -> bool {
        self.is_cached && !self.is_positioned
    }

    /// Whether the call reads a request body or query.
    pub const fn takes_input(&self) -> bool {
        self.request.is_some()
    }

    /// The JSON Schema of the request, including the route's parameters; `None` if it has no fields.
    #[must_use]
    pub fn request_schema(&self) -> Option<Value> {
        schema::with_path_params(self.fields(), &self.path_params)
    }

    /// The schema of the request without the parts of its path.
    pub fn fields(&self) -> Option<Value> {
        let mut fields = self.request.map(schema::inlined);
        if self.takes_partial {
            partial::describe_request(fields.get_or_insert_default());
        }
        if self.has_read_field() {
            cached::describe_request(fields.get_or_insert_default());
        }
        fields
    }

    /// The call's summary, in one sentence.
    #[must_use]
    pub fn summary(&self) -> String {
        let described = schema::inlined(self.request.unwrap_or(self.response));
        let text = self.summary.or(described["description"].as_str());
        let first = text.unwrap_or_default().split("\n\n").next();
        first.unwrap_or_default().to_owned()
    }

    /// The route's parameters, as a message gives them.
    pub fn path_params_in<'a>(&self, sent: RawRequest<'a>) -> Result<PathValues<'a>, Failure> {
        sent.path_values(&self.path_params)
    }

    fn named_path_values<'a>(&'a self, path_values: &'a PathValues<'_>) -> Vec<(&'a str, &'a str)> {
        let parts = self.path_params.iter().zip(path_values.iter().flatten());
        parts
            .map(|(name, part)| (name.as_str(), part.as_str()))
            .collect()
    }

    pub(super) fn invalid_id(&self, path_values: &PathValues<'_>) -> Failure {
        let mut parts = self.named_path_values(path_values).into_iter();
        let invalid = parts.find(|(_, part)| Uuid::try_parse(part).is_err());
        Failure::bad_request(format!(
            "`{}` must be a UUID",
            invalid.map_or("id", |(name, _)| name)
        ))
    }

    /// Rejects the [misplaced](crate::protocol::misplaced) fields of the JSON object `unread`.
    pub(crate) fn reject_misplaced(
        &self,
        by: Requester<'_>,
        (path_values, sent): (&PathValues<'_>, RawRequest<'_>),
        unread: &str,
    ) -> Result<(), Failure> {
        let (known, denies_unknown) = self.known.get_or_init(|| {
            let schema = self.request_schema().unwrap_or_default();
            (
                KnownFields::of(&schema),
                schema["additionalProperties"] == false,
            )
        });
        let query;
        let (place, json, path) = match sent {
            RawRequest::Query(uri) => {
                query = query_as_json(uri.query());
                (
                    RequestPart::Query,
                    query.as_str(),
                    self.named_path_values(path_values),
                )
            }
            RawRequest::Body(json) => {
                (RequestPart::Body, json, self.named_path_values(path_values))
            }
            RawRequest::Data(json) => (RequestPart::Data, json, Vec::new()),
            RawRequest::Message(json) => (RequestPart::Envelope, json, Vec::new()),
        };
        // Calls that take unknown fields leave the name `user` to their clients.
        let is_personal = matches!(self.permission(), Permission::LoggedIn | Permission::Owner)
            && (*denies_unknown || !self.takes_input());
        let effective = EffectiveRequest {
            path: &path,
            is_command: self.is_command(),
            key: by.key,
            required_user: is_personal.then_some(by.user().0),
            ..EffectiveRequest::new(known, place, json)
        };
        effective.check(unread).map_err(Failure::bad_request)
    }

    /// Looks for misplaced fields in a body, unless all of it was decoded. `ignored` is `None` if decoding failed.
    pub fn check_decoded(
        &self,
        by: Requester<'_>,
        request: (&PathValues<'_>, RawRequest<'_>),
        ignored: Option<&Vec<String>>,
    ) -> Result<(), Failure> {
        let is_all_read = self.takes_input() && ignored.is_some_and(Vec::is_empty);
        match request.1 {
            RawRequest::Body(json) | RawRequest::Data(json) if !is_all_read => {
                self.reject_misplaced(by, request, json)
            }
            // A flat message is checked with its envelope, and a query string by its route.
            _ => Ok(()),
        }
    }

    /// Parses the request, and starts the call for an authorised caller.
    pub fn begin<'a>(
        &'a self,
        (shared, by): (&'a Shared, Requester<'a>),
        (path_values, sent): (&PathValues<'_>, RawRequest<'a>),
        fresh: Read,
    ) -> Result<Work<'a>, Failure> {
        let json = sent.json();
        if json.len() > self.bytes_max {
            let text = format!("the request is too long: at most {} bytes", self.bytes_max);
            return Err(Failure::new(ErrorCode::MessageTooLarge, text));
        }
        if self.has_read_field()
            && let Some((is_stale, rest)) = cached::split(sent)?
        {
            return Ok(Box::pin(async move {
                let run =
                    |by| self.begin((shared, by), (&PathValues::default(), rest.raw()), fresh);
                match is_stale {
                    true => cached::serve((shared, by), (self.name, rest.raw()), run).await,
                    false => run(by)?.await,
                }
            }));
        }
        let original = sent;
        let split = match self.takes_partial {
            true => partial::split(sent)?,
            false => None,
        };
        let (coverage, sent) = match &split {
            Some((coverage, rest)) => (*coverage, rest.raw()),
            None => (Coverage::Complete, sent),
        };
        let context = CallContext {
            shared,
            by,
            name: self.name,
            is_draining: self.class == CommandClass::Draining,
            json,
            fresh,
            coverage,
        };
        let mut work = (self.begin)(self, context, path_values, sent)?;
        if let Some(check) = self
            .precheck
            .and_then(|check| check(context, Uuid::read(path_values)?))
        {
            work = async move { check.await.map(|()| work)?.await }.boxed();
        }
        if let Some(read_target) = self.destroys {
            let in_path = Uuid::read(path_values).into_iter();
            let target = in_path.chain(read_target(self, sent)?).collect();
            work = acts::record_call(context, self.standard_name(), target, work).boxed();
        }
        if second_factor::is_restricted(&by.caller) {
            work = work
                .map(|done| done.map_err(second_factor::explain))
                .boxed();
        }
        let quota = self.quota.unwrap_or(Quota::Commands);
        if !self.is_command()
            || matches!(quota, Quota::PerUnit)
            || !quotas::is_subject_to_quotas(shared, &by.caller)
        {
            return Ok(work);
        }
        Ok(quotas::metered(
            (shared, by.caller),
            (quota, original),
            self.class == CommandClass::Draining,
            work,
        ))
    }
}
