//! The calls `unit_command` and `unit_query`, which carry the calls of all deployed units.

use std::sync::Arc;
use std::time::Duration;

use axum::http::Method;
use processing_unit::messages::Done;
use processing_unit::units::limits::PAYLOAD_BYTES_MAX;
use processing_unit::units::{self, Address, Called, Json, Kind, Outcome, Reply, Roles};
use processing_unit::{Actor, UserId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use uuid::Uuid;

use super::catalog::{KnownUnit, query_latest};
use super::outcomes::{busy, denied, output_of};
use crate::calls::{Call, CallContext, CallResponse, Operation, Permission, RawRequest, Requester};
use crate::convert::now;
use crate::failure::Failure;
use crate::people::{Caller, Role};
use crate::protocol::misplaced::{EffectiveRequest, KnownFields, Place};
use crate::protocol::{shape, type_errors};
use crate::quotas::Quota;
use crate::shared::Shared;

pub(super) const COMMAND: &str = "unit_command";
pub(super) const QUERY: &str = "unit_query";

/// A call with unknown fields or a query string refreshes the cached manifest if it is older than this.
pub(super) const MANIFEST_AGE_MAX: Duration = Duration::from_secs(1);
/// The most unknown fields that a response lists.
const IGNORED_FIELDS_MAX: usize = 16;

pub fn calls() -> Vec<Call> {
    let bytes_max = PAYLOAD_BYTES_MAX + (1 << 10);
    vec![
        Call::with_reader(COMMAND, (Method::POST, "/v1/unit-commands"), Permission::Watcher, command, read)
            .quota(Quota::Commands)
            .described_as("Run a command of a deployed unit. The unit decides who may, and the form of input and output.")
            .body_limit(bytes_max),
        Call::with_reader(QUERY, (Method::GET, "/v1/unit-queries"), Permission::Watcher, run_query, read)
            .described_as("Run a query of a deployed unit. The unit decides who may, and the form of input and output.")
            .body_limit(bytes_max),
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
    pub(super) input: Option<Box<RawValue>>,
}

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
        return Ok((sent.read_described()?, Vec::new()));
    }
    let in_url: InUrl = sent.read()?;
    let input = in_url.input.map(RawValue::from_string).transpose();
    let input = input
        .map_err(|error| Failure::bad_request(format!("`input`: {}", shape::reason(&error))))?;
    let call = UnitCall {
        entity: in_url.entity,
        name: in_url.name,
        input,
    };
    Ok((call, Vec::new()))
}

/// A handler's output.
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

/// The caller as units know them. A guest who came by an emailed link counts as anonymous.
fn identity(caller: &Caller) -> (Option<Uuid>, Roles) {
    use units::Role as UnitRole;

    if caller.is_guest || caller.roles.has(Role::Holder) {
        return (None, Roles::from_iter([UnitRole::Anyone]));
    }
    let is_granted = |role: &UnitRole| match role {
        UnitRole::Anyone | UnitRole::User => true,
        UnitRole::Bidder => caller.roles.has(Role::Bidder),
        UnitRole::Buyer => caller.roles.has(Role::Buyer),
        UnitRole::Host => caller.roles.has(Role::Host),
        UnitRole::Manager => caller.is_manager,
        UnitRole::Admin => caller.roles.has(Role::Admin),
        UnitRole::Cashier => caller.roles.has(Role::Cashier),
        UnitRole::Steward => caller.roles.has(Role::Steward),
    };
    (
        Some(caller.user.0),
        UnitRole::ALL.into_iter().filter(is_granted).collect(),
    )
}

/// The call to an entity's watch handler that admits a subscriber.
pub(crate) fn subscription(to: Address, caller: &Caller) -> units::Call {
    let (caller, roles) = identity(caller);
    units::Call {
        to,
        name: String::new(),
        input: "{}".to_owned(),
        caller,
        roles,
    }
}

/// A call that has passed the gateway's checks.
struct Admitted {
    call: units::Call,
    unit: Arc<KnownUnit>,
    /// The input with its fields in a fixed order.
    input: Value,
    ignored: Vec<String>,
}

/// Checks the handler and the roles, and returns the input's fields that the handler does not declare.
fn check(
    unit: &KnownUnit,
    kind: Kind,
    call: &units::Call,
    input: &Value,
) -> Result<Vec<String>, Failure> {
    let handler = unit.handler(&call.to, kind, &call.name)?;
    handler
        .item
        .admit(call.roles)
        .map_err(|message| denied(message, call.roles))?;
    let is_open = ["additionalProperties", "oneOf", "anyOf", "allOf", "$ref"]
        .iter()
        .any(|keyword| handler.input.get(keyword).is_some());
    let declared = handler.input["properties"].as_object().filter(|_| !is_open);
    let fields = declared.zip(input.as_object()).into_iter();
    let unknown = fields
        .flat_map(|(declared, sent)| sent.keys().filter(|name| !declared.contains_key(*name)));
    Ok(unknown.take(IGNORED_FIELDS_MAX).cloned().collect())
}

impl Admitted {
    fn input_schema(&self, kind: Kind) -> Result<&Value, Failure> {
        Ok(&self
            .unit
            .handler(&self.call.to, kind, &self.call.name)?
            .input)
    }
}

/// Rejects a field of the handler's input that was sent outside the input. Accepts all calls that are not a unit's.
pub(crate) async fn check_stray(
    (shared, by): (&Shared, Requester<'_>),
    (call, sent): (&Call, RawRequest<'_>),
    stray: &str,
) -> Result<(), Failure> {
    let kind = match call.name {
        COMMAND => Kind::Command,
        QUERY => Kind::Query,
        _ => return Ok(()),
    };
    let admitted = admit(shared, &by.caller, kind, read(call, sent)?.0).await?;
    let known = KnownFields::of(admitted.input_schema(kind)?);
    let input = EffectiveRequest::new(&known, Place::Input, &admitted.call.input);
    input.check(stray).map_err(Failure::bad_request)
}

async fn admit(
    shared: &Shared,
    caller: &Caller,
    kind: Kind,
    sent: UnitCall,
) -> Result<Admitted, Failure> {
    let to = Address::parse(&sent.entity).map_err(Failure::bad_request)?;
    units::check_name(&sent.name).map_err(Failure::bad_request)?;
    let text = sent.input.as_deref().map_or("{}", RawValue::get);
    let json = Json::parse(text.as_bytes(), PAYLOAD_BYTES_MAX);
    let json = json.map_err(|reason| Failure::bad_request(format!("the input {reason}")))?;
    let input = serde_json::from_str(json.as_str())
        .map_err(|error| Failure::bad_request(shape::reason(&error)))?;
    let (caller, roles) = identity(caller);
    let call = units::Call {
        to,
        name: sent.name,
        input: json.as_str().to_owned(),
        caller,
        roles,
    };

    let (unit, ignored) = if let Some(unit) = shared.units.cached(&call.to.unit)
        && let Ok(ignored) = check(&unit, kind, &call, &input)
        && (ignored.is_empty() || unit.checked_at.lock().elapsed() < MANIFEST_AGE_MAX)
    {
        (unit, ignored)
    } else {
        // A rejection needs the current version.
        let partition = shared.grid.layout.partition_of(call.to.key);
        let unit = Box::pin(shared.units.fetch(&shared.grid, &call.to.unit, partition)).await?;
        let ignored = check(&unit, kind, &call, &input)?;
        (unit, ignored)
    };
    Ok(Admitted {
        call,
        unit,
        input,
        ignored,
    })
}

fn finish(
    shared: &Shared,
    admitted: Admitted,
    kind: Kind,
    mut called: Called,
) -> Result<Output, Failure> {
    // The SDK reports an unreadable input with the parser's message.
    if let Outcome::Rejected { code, message } = &mut called.outcome
        && code == "bad_request"
        && type_errors::is_serde_message(message)
    {
        let input = (admitted.call.input.as_str(), admitted.input_schema(kind)?);
        *message = type_errors::in_json(message, input, &|_| false);
    }
    let (call, ignored) = (admitted.call, admitted.ignored);
    admitted.unit.count(kind, &called.outcome, called.fuel);
    // The partition has refused the call without running the module, so the cached version is out of date.
    if called.fuel == 0
        && matches!(
            called.outcome,
            Outcome::Unknown(_) | Outcome::Rejected { .. }
        )
    {
        shared.units.forget(&call.to.unit);
    }
    let json = output_of(called, &call.to, call.roles)?;
    Ok(Output { json, ignored })
}

/// The input with its fields in a fixed order. `parsed` may have rounded long numbers, so those are appended from the text.
fn fingerprint(parsed: &Value, text: &str) -> String {
    let canonical = parsed.to_string();
    let numbers = text.split(|c: char| !c.is_ascii_digit() && c != '.');
    let mut rounded: Vec<_> = numbers
        .filter(|digits| digits.len() > f64::DIGITS as usize && !canonical.contains(digits))
        .collect();
    rounded.sort_unstable();
    canonical + &rounded.join(" ")
}

async fn command(context: CallContext<'_>, (): (), sent: UnitCall) -> Result<Output, Failure> {
    let (shared, grid) = (context.shared, &context.shared.grid);
    let admitted = admit(shared, &context.by.caller, Kind::Command, sent).await?;
    let Admitted {
        call, unit, input, ..
    } = &admitted;
    if !admitted.ignored.is_empty() {
        let known = KnownFields::of(admitted.input_schema(Kind::Command)?);
        let effective = EffectiveRequest {
            is_command: true,
            key: context.by.key,
            ..EffectiveRequest::new(&known, Place::Input, &call.input)
        };
        effective.check(&call.input).map_err(Failure::bad_request)?;
    }
    let partition = grid.layout.partition_of(call.to.key);
    if let Some(wait_ms) = unit.throttled_ms(partition) {
        unit.count(Kind::Command, &Outcome::Busy(String::new()), 0);
        return Err(busy(
            "the unit has used up its share of the partition's time",
            wait_ms,
        ));
    }
    // Anonymous callers share one user ID, so that their keys survive a reconnection.
    let user = UserId(call.caller.unwrap_or_default());
    let key = grid.command_key(user, context.by.key)?;
    let operation = Operation::create(
        grid,
        key,
        COMMAND,
        call.to.key,
        &fingerprint(input, &call.input),
    );
    let command = units::Command::Call(call.clone()).into();
    let operation = operation.id(call.to.key).text(&call.name);
    let executing = operation.execute(grid, Actor::new(user, false), command);
    let Done::Units(Reply::Called(called)) = executing.await? else {
        return Err(Failure::unexpected("a unit's reply was expected"));
    };
    unit.throttle(partition, called.wait_ms);
    finish(shared, admitted, Kind::Command, called)
}

async fn run_query(context: CallContext<'_>, (): (), sent: UnitCall) -> Result<Output, Failure> {
    let admitted = admit(context.shared, &context.by.caller, Kind::Query, sent).await?;
    let request = units::Query::Call {
        call: admitted.call.clone(),
        kind: Kind::Query,
        now: now(),
    };
    let units::Answer::Call(called) = query_latest(&context.shared.grid, request).await? else {
        return Err(Failure::unexpected("a unit's output was expected"));
    };
    finish(context.shared, admitted, Kind::Query, called)
}
