//! The calls `unit_command` and `unit_query`, which carry the calls of all deployed units.
//!
//! A call is first admitted: checked against the unit's cached manifest, so that an invalid one costs no log entry. An
//! `Address` is an entity's `unit/type/id` with its routing key. Fuel measures the WebAssembly instructions that a handler has
//! run.

use std::sync::Arc;
use std::time::Instant;

use axum::http::Method;
use grid_core::PartitionId;
use processing_unit::messages::Done;
use processing_unit::units::limits::PAYLOAD_BYTES_MAX;
use processing_unit::units::{self, Address, Called, Json, Kind, Outcome, RawJson, Reply, Roles};
use processing_unit::{Actor, UserId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::callers::{charge, claims, identity, is_service, refresh_quotas};
use super::catalog::{CachedUnit, query_latest};
use super::find;
use super::input::{fingerprint, unknown_fields};
use super::outcomes::{busy, denied, output_of};
use crate::auth::Caller;
use crate::calls::{Call, CallContext, CallResponse, Operation, Permission, RawRequest, Requester};
use crate::convert::now;
use crate::failure::Failure;
use crate::grid::CommandKey;
use crate::protocol::misplaced::{EffectiveRequest, KnownFields, RequestPart};
use crate::protocol::{shape, type_errors};
use crate::quotas::{self, Quota};
use crate::shared::Shared;

pub(super) const COMMAND: &str = "unit_command";
pub(super) const QUERY: &str = "unit_query";

pub fn calls() -> Vec<Call> {
    let bytes_max = PAYLOAD_BYTES_MAX + (1 << 10);
    vec![
        Call::with_reader(COMMAND, (Method::POST, "/v1/unit-commands"), Permission::PublicByDefault, run_command, read)
            .quota(Quota::PerUnit)
            .described_as("Run a command of a deployed unit. The unit decides who may, and the form of input and output.")
            .body_limit(bytes_max),
        Call::with_reader(QUERY, (Method::GET, "/v1/unit-queries"), Permission::PublicByDefault, run_query, read)
            .described_as("Run a query of a deployed unit. The unit decides who may, and the form of input and output.")
            .body_limit(bytes_max),
        find::call(),
    ]
}

/// A call to an entity of a deployed unit.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct UnitCall {
    /// The entity, as `unit/type/id`.
    pub(super) entity: String,
    /// The name of the command or query.
    pub(super) name: String,
    /// Its input; `{}` by default. In a URL it is JSON text.
    #[serde(default)]
    #[schemars(with = "Option<Value>")]
    pub(super) input: Option<RawJson>,
}

/// Parses a call; the list of ignored fields is always empty.
/// The input is kept as text, so that its numbers reach the unit unrounded.
fn read(_: &Call, sent: RawRequest<'_>) -> Result<(UnitCall, Vec<String>), Failure> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct InUrl {
        entity: String,
        name: String,
        input: Option<String>,
    }

    if !matches!(sent, RawRequest::Query(_)) {
        return Ok((sent.read_with_hints()?, Vec::new()));
    }
    let in_url: InUrl = sent.read()?;
    let input = in_url.input.map(RawJson::parse).transpose();
    let input = input
        .map_err(|error| Failure::bad_request(format!("`input`: {}", shape::reason(&error))))?;
    let call = UnitCall {
        entity: in_url.entity,
        name: in_url.name,
        input,
    };
    Ok((call, Vec::new()))
}

struct Output {
    json: Json,
    ignored: Vec<String>,
}

/// The handler's output: any JSON value, as the unit's own document describes it.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "only its schema is used")]
struct UnitOutput(Value);

impl CallResponse for Output {
    type Schema = UnitOutput;

    fn view(&self) -> &impl Serialize {
        &self.json
    }

    fn ignored(&self) -> &[String] {
        &self.ignored
    }
}

/// Builds the call to an entity's watch handler, which authorises a subscriber and returns their first snapshot. The routing key
/// follows the cached manifest, if there is one.
pub(crate) fn subscription(
    shared: &Shared,
    to: Address,
    caller: &Caller,
) -> Result<Box<units::Call>, Failure> {
    let (claims, is_service) = (
        claims(shared, caller, &to.unit)?,
        is_service(shared, caller),
    );
    let (caller, roles, own_roles) = identity(shared, caller, &to.unit)?;
    Ok(Box::new(units::Call {
        to: shared.units.with_group_key(to),
        name: String::new(),
        input: "{}".to_owned(),
        caller,
        roles,
        own_roles,
        claims,
        is_service,
    }))
}

/// The parts of a checked call that its response needs. The call itself moves to the grid.
struct AdmittedCall {
    unit: Arc<CachedUnit>,
    /// The manifest's indexes of the entity type, and of the handler within it.
    handler: (usize, usize),
    roles: Roles,
    input: Json,
    /// The input's fields that the handler does not declare.
    ignored: Vec<String>,
}

impl AdmittedCall {
    /// Checks the handler and the roles.
    fn new(
        unit: Arc<CachedUnit>,
        kind: Kind,
        call: &units::Call,
        input: &Json,
    ) -> Result<Self, Failure> {
        let handler = unit.handler(&call.to, kind, &call.name)?;
        let declared = unit.item(handler);
        let item = &declared.item;
        if let Err(message) = item.admit_to(&call.to.id, call.caller, call.roles, &call.own_roles) {
            let own = item.own_roles.iter().find(|role| *role != units::OWNER);
            let advice = own.map(|role| format!(" (in a token: `{}:{role}`)", call.to.unit));
            return Err(denied(message + &advice.unwrap_or_default(), call.roles));
        }
        Ok(Self {
            ignored: unknown_fields(&declared.input, input.as_str()),
            unit,
            handler,
            roles: call.roles,
            input: input.clone(),
        })
    }

    fn input_schema(&self) -> &Value {
        &self.unit.item(self.handler).input
    }
}

/// Rejects a field of the handler's input that was sent outside the input. Accepts all calls that are not a unit's.
/// `outer_fields` is a JSON object of the fields that were sent elsewhere in the request.
pub(crate) async fn reject_misplaced_input(
    (shared, by): (&Shared, Requester<'_>),
    (call, sent): (&Call, RawRequest<'_>),
    outer_fields: &str,
) -> Result<(), Failure> {
    let kind = match call.name {
        COMMAND => Kind::Command,
        QUERY => Kind::Query,
        _ => return Ok(()),
    };
    let (sent, _) = read(call, sent)?;
    let (admitted, _) = admit(shared, &by.caller, kind, &sent).await?;
    let known = KnownFields::of(admitted.input_schema());
    let input = EffectiveRequest::new(&known, RequestPart::Input, admitted.input.as_str());
    input.check(outer_fields).map_err(Failure::bad_request)
}

async fn admit(
    shared: &Shared,
    caller: &Caller,
    kind: Kind,
    sent: &UnitCall,
) -> Result<(AdmittedCall, units::Call), Failure> {
    let to = Address::parse(&sent.entity).map_err(Failure::bad_request)?;
    units::check_name(&sent.name).map_err(Failure::bad_request)?;
    let text = sent.input.as_ref().map_or("{}", RawJson::get);
    let input = Json::parse(text.as_bytes(), PAYLOAD_BYTES_MAX)
        .map_err(|reason| Failure::bad_request(format!("the input {reason}")))?;
    let (claims, is_service) = (
        claims(shared, caller, &to.unit)?,
        is_service(shared, caller),
    );
    let (caller, roles, own_roles) = identity(shared, caller, &to.unit)?;
    let mut call = units::Call {
        to,
        name: sent.name.clone(),
        input: input.as_str().to_owned(),
        caller,
        roles,
        own_roles,
        claims,
        is_service,
    };
    let admitted = if let Some(unit) = shared.units.cached(&call.to.unit)
        && let Ok(admitted) = AdmittedCall::new(unit, kind, &call, &input)
        && (admitted.ignored.is_empty() || admitted.unit.is_recent())
    {
        admitted
    } else {
        // The cache may be stale, so only the current manifest may reject a call.
        let unit = shared.units.fetch_for(&shared.grid, &call.to).await?;
        AdmittedCall::new(unit, kind, &call, &input)?
    };
    call.to = admitted.unit.with_group_key(call.to);
    Ok((admitted, call))
}

fn run_command(
    context: CallContext<'_>,
    (): (),
    sent: UnitCall,
) -> impl Future<Output = Result<Output, Failure>> {
    run(context, Kind::Command, sent)
}

fn run_query(
    context: CallContext<'_>,
    (): (),
    sent: UnitCall,
) -> impl Future<Output = Result<Output, Failure>> {
    run(context, Kind::Query, sent)
}

async fn run(context: CallContext<'_>, kind: Kind, sent: UnitCall) -> Result<Output, Failure> {
    let (shared, mut is_retry) = (context.shared, false);
    let mut wait = shared.grid.index_waiters.start(shared.grid.deadline());
    let mut sent_key = None;
    loop {
        let (admitted, call) = admit(shared, &context.by.caller, kind, &sent).await?;
        let called = match kind {
            Kind::Command => command(&context, &admitted, call, &mut sent_key).await?,
            _ => Box::pin(query(shared, call)).await?,
        };
        if wait.pause_after(&called.outcome).await {
            continue;
        }
        let is_unknown = matches!(called.outcome, Outcome::Unknown(_));
        // The partition has refused the call without running the module, so the cached version is out of date.
        if called.fuel == 0 && (is_unknown || matches!(called.outcome, Outcome::Rejected { .. })) {
            shared.units.forget(&admitted.unit.manifest.name);
            // A unit that was removed and deployed again may group its entities differently.
            if is_unknown && !is_retry {
                is_retry = true;
                continue;
            }
        }
        return finish(admitted, kind, called);
    }
}

fn finish(admitted: AdmittedCall, kind: Kind, mut called: Called) -> Result<Output, Failure> {
    // The SDK reports an unreadable input with the parser's message.
    if let Outcome::Rejected { code, message } = &mut called.outcome
        && code == "bad_request"
        && type_errors::is_serde_message(message)
    {
        let input = (admitted.input.as_str(), admitted.input_schema());
        *message = type_errors::explain_json(message, input, &|_| false);
    }
    admitted.unit.count(kind, &called.outcome, called.fuel);
    Ok(Output {
        json: output_of(called, &admitted.unit.manifest.name, admitted.roles)?,
        ignored: admitted.ignored,
    })
}

/// Rejects misplaced fields and throttled commands, then builds the idempotent operation.
fn prepare(
    context: &CallContext<'_>,
    admitted: &AdmittedCall,
    call: &units::Call,
    (user, partition): (UserId, PartitionId),
    sent_key: &mut Option<CommandKey>,
) -> Result<Operation, Failure> {
    let (grid, unit) = (&context.shared.grid, &admitted.unit);
    if !admitted.ignored.is_empty() {
        let known = KnownFields::of(admitted.input_schema());
        let effective = EffectiveRequest {
            is_command: true,
            key: context.by.key,
            ..EffectiveRequest::new(&known, RequestPart::Input, &call.input)
        };
        effective.check(&call.input).map_err(Failure::bad_request)?;
    }
    let parties = (call.accountable().unwrap_or_default(), call.to.key);
    if let Err((who, wait_ms)) = unit.throttles(partition).admit(parties, Instant::now()) {
        unit.count(Kind::Command, &Outcome::Busy(String::new()), 0);
        return Err(busy(who.reason(), wait_ms));
    }
    let key = match *sent_key {
        Some(key) => key,
        None => *sent_key.insert(grid.command_key(user, context.by.key)?),
    };
    // A generated idempotency key serves only one request, so it needs no fingerprint.
    let input = context
        .by
        .key
        .map(|_| fingerprint(&call.input))
        .transpose()?;
    let operation = Operation::create(grid, key, COMMAND, call.to.key, &input.unwrap_or_default());
    Ok(operation.id(call.to.key).text(&call.name))
}

/// The attempts of one request share `sent_key`, and only the first counts against quotas.
async fn command(
    context: &CallContext<'_>,
    admitted: &AdmittedCall,
    call: units::Call,
    sent_key: &mut Option<CommandKey>,
) -> Result<Called, Failure> {
    let (shared, unit) = (context.shared, &*admitted.unit);
    let partition = shared.grid.layout.partition_of(call.to.key);
    // Anonymous callers share one user ID, so that their keys survive a reconnection.
    let user = UserId(call.caller.unwrap_or_default());
    let is_metered = sent_key.is_none() && quotas::is_subject_to_quotas(shared, &context.by.caller);
    let operation = prepare(context, admitted, &call, (user, partition), sent_key)?;
    let charged = match is_metered {
        true => charge(shared, context.by.caller, unit, call.input.len()).await,
        false => Ok(()),
    };
    let result = match charged {
        Ok(()) => {
            let parties = (call.accountable().unwrap_or_default(), call.to.key);
            let (by, command) = (Actor::new(user, false), units::Command::Call(call).into());
            let Done::Units(Reply::Called(called)) =
                operation.execute(&shared.grid, by, command).await?
            else {
                return Err(Failure::unexpected("a unit's reply was expected"));
            };
            unit.throttles(partition)
                .record(parties, &called, Instant::now());
            Ok(called)
        }
        Err(exceeded) => Err(exceeded),
    };
    // Refresh after the command: waiting before it would let the connection's later commands overtake it.
    if is_metered && !unit.is_recent() {
        Box::pin(refresh_quotas(shared, unit, partition)).await;
    }
    result
}

async fn query(shared: &Shared, call: units::Call) -> Result<Called, Failure> {
    let (kind, now) = (Kind::Query, now());
    match query_latest(&shared.grid, units::Query::Call { call, kind, now }).await? {
        units::Answer::Call(called) => Ok(called),
        _ => Err(Failure::unexpected("a unit's output was expected")),
    }
}
