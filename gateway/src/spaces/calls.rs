//! The calls that name one entry.

use std::sync::atomic::{AtomicUsize, Ordering};

use axum::http::Method;
use processing_unit::units::Json;
use processing_unit::units::limits::VALUE_BYTES_MAX;
use processing_unit::units::spaces::{
    Action, Done, Edit, Found, Key, Operation, Permission, Precondition, Read, Written,
};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use super::access::Access;
use super::views::{ReadReply, SpaceDeleted, SpaceEntry, SpaceFound, SpaceLease, SpaceWritten};
use crate::calls::Permission::PublicByDefault;
use crate::calls::{
    Call, CallContext, CallResponse, CallResult, Decoded, Input, RawRequest, Serve,
};
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use crate::quotas::Quota;
use crate::shared::Shared;

pub(super) const READ: &str = "space_read";
/// The default length of a lease.
pub(super) const LEASE_MS: u64 = 30_000;
pub(super) const REQUEST_BYTES_MAX: usize = 192 << 10;
/// The limit on the bytes that the reads of one `batch` message return. Many replies can queue up for a client that does not read.
const BATCH_READ_BYTES_MAX: usize = 1 << 20;

pub(super) fn single_entry_calls() -> Vec<Call> {
    vec![
        command(
            "space_write",
            "/v1/space-writes",
            "Write an entry of a space.",
            write,
        ),
        Call::with_reader(
            READ,
            (Method::GET, "/v1/space-reads"),
            PublicByDefault,
            read,
            decode,
        )
        .described_as("Read an entry of a space.")
        .with_raw_values(),
        command(
            "space_delete",
            "/v1/space-deletes",
            "Delete an entry of a space.",
            delete,
        ),
        command(
            "space_patch",
            "/v1/space-patches",
            "Merge a patch into an entry of a space.",
            patch,
        ),
        command(
            "space_increment",
            "/v1/space-increments",
            "Add to a number in an entry of a space.",
            increment,
        ),
        command(
            "space_ack",
            "/v1/space-acks",
            "Delete a leased entry whose work is done.",
            ack,
        )
        .draining(),
        command(
            "space_renew",
            "/v1/space-renewals",
            "Extend the lease of an entry.",
            renew,
        )
        .draining(),
        command(
            "space_release",
            "/v1/space-releases",
            "Return a leased entry to its space.",
            release,
        )
        .draining(),
    ]
}

/// A command whose space checks the roles, and has its own quota.
pub(super) fn command<S: Input, A: CallResponse>(
    name: &'static str,
    path: &'static str,
    summary: &'static str,
    serve: impl for<'a> Serve<'a, (), S, A>,
) -> Call {
    Call::with_reader(name, (Method::POST, path), PublicByDefault, serve, decode)
        .quota(Quota::PerUnit)
        .described_as(summary)
        .body_limit(REQUEST_BYTES_MAX)
        .with_raw_values()
}

fn decode<S: Input>(_: &Call, sent: RawRequest<'_>) -> Decoded<S> {
    Ok((sent.read_with_hints()?, Vec::new()))
}

/// Replaces the answer of a read that exceeds its `batch` message's limit. `bytes` counts the earlier ones.
pub(crate) fn limit_batch_reads(
    call: &Call,
    result: Result<CallResult, Failure>,
    bytes: &AtomicUsize,
) -> Result<CallResult, Failure> {
    let answer = result?;
    if call.name == READ
        && bytes.fetch_add(answer.json.len(), Ordering::Relaxed) >= BATCH_READ_BYTES_MAX
    {
        let text = "the batch's answers have reached 1 MiB: send this read again";
        return Err(Failure::retry_after(ErrorCode::Overloaded, text, 0));
    }
    Ok(answer)
}

/// Checks and normalises a value or a patch. `label` names it in errors.
pub(super) fn parse_value(label: &str, json: &str) -> Result<Json, Failure> {
    Json::parse_value(json.as_bytes(), VALUE_BYTES_MAX).map_err(|reason| {
        match json.len() > VALUE_BYTES_MAX {
            true => Failure::new(
                ErrorCode::MessageTooLarge,
                format!("{label} {reason}: split it into several entries"),
            ),
            false => Failure::bad_request(format!("{label} {reason}")),
        }
    })
}

pub(super) fn parse_number(by: &RawValue) -> Result<Json, Failure> {
    match by
        .get()
        .starts_with(|first: char| first == '-' || first.is_ascii_digit())
    {
        true => parse_value("`by`", by.get()),
        false => Err(Failure::bad_request("`by` must be a number")),
    }
}

pub(super) fn operation(
    space: &str,
    key: &str,
    if_version: Option<u64>,
    delay_ms: Option<u64>,
    edit: Edit,
) -> Result<Operation, Failure> {
    Ok(Operation {
        key: Key::new(space, key).map_err(Failure::bad_request)?,
        condition: if_version.map(|version| Precondition::OneOf(vec![version])),
        edit,
        delay_ms: delay_ms.filter(|ms| *ms > 0),
    })
}

/// The result of [`Action::One`].
pub(super) fn written(done: Done) -> Result<Written, Failure> {
    match done {
        Done::One(written) => Ok(written),
        _ => Err(Failure::unexpected("an operation's result was expected")),
    }
}

/// `edit` runs once the caller is admitted, because a value with exponents grows when it is normalised.
async fn change<T: From<Written>>(
    context: &CallContext<'_>,
    permission: Permission,
    (space, key, if_version): (&str, &str, Option<u64>),
    delay_ms: Option<u64>,
    edit: impl FnOnce() -> Result<Edit, Failure>,
) -> Result<T, Failure> {
    let access = Access::of(context.shared, &context.by.caller, space, permission, key).await?;
    let action = Action::One(operation(space, key, if_version, delay_ms, edit()?)?);
    written(
        access
            .execute(context.shared, context.by.key, action)
            .await?,
    )
    .map(T::from)
}

pub(crate) async fn read_entry(
    shared: &Shared,
    access: &Access,
    key: &str,
    stale: Option<bool>,
) -> Result<Option<SpaceEntry>, Failure> {
    let id = Key::id_of(&access.space.name, key).map_err(Failure::bad_request)?;
    let found = match stale {
        Some(true) => {
            Box::pin(access.read(shared, Read::Entry(id), grid::Read::Stale))
                .await?
                .0
        }
        _ => match access.read_local(shared, id) {
            Some(found) => found?,
            None => access.read_queued(shared, id).await?,
        },
    };
    entry_of(found)
}

pub(super) fn entry_of(found: Found) -> Result<Option<SpaceEntry>, Failure> {
    match found {
        Found::Entry(entry) => Ok(entry.map(SpaceEntry::from)),
        _ => Err(Failure::unexpected("an entry was expected")),
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpaceRead {
    /// The space's name.
    space: String,
    /// The entry's key.
    key: String,
    /// Whether the nearest replica may answer, although it may be behind.
    stale: Option<bool>,
}

async fn read(context: CallContext<'_>, (): (), sent: SpaceRead) -> Result<ReadReply, Failure> {
    let shared = context.shared;
    let access = Access::of(
        shared,
        &context.by.caller,
        &sent.space,
        Permission::Read,
        &sent.key,
    )
    .await?;
    let entry = read_entry(shared, &access, &sent.key, sent.stale).await?;
    Ok(ReadReply(SpaceFound { entry }))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpaceWrite {
    space: String,
    /// The entry's key: 1 to 128 bytes.
    key: String,
    /// Any JSON of up to 64 KiB.
    #[schemars(with = "Value")]
    value: Box<RawValue>,
    /// The lifetime, in place of the space's default. 0 means no expiry.
    ttl_ms: Option<u64>,
    /// The version that the entry must have; 0 if it must be absent.
    if_version: Option<u64>,
    /// How long the entry cannot be taken.
    delay_ms: Option<u64>,
}

async fn write(
    context: CallContext<'_>,
    (): (),
    sent: SpaceWrite,
) -> Result<SpaceWritten, Failure> {
    let (value, ttl_ms) = (sent.value, sent.ttl_ms);
    let edit =
        move || parse_value("`value`", value.get()).map(|value| Edit::Write { value, ttl_ms });
    change(
        &context,
        Permission::Write,
        (&sent.space, &sent.key, sent.if_version),
        sent.delay_ms,
        edit,
    )
    .await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpaceDelete {
    space: String,
    key: String,
    /// The version that the entry must have.
    if_version: Option<u64>,
}

async fn delete(
    context: CallContext<'_>,
    (): (),
    sent: SpaceDelete,
) -> Result<SpaceDeleted, Failure> {
    let edit = || Ok(Edit::Delete);
    change(
        &context,
        Permission::Write,
        (&sent.space, &sent.key, sent.if_version),
        None,
        edit,
    )
    .await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpacePatch {
    space: String,
    key: String,
    /// A merge patch (RFC 7396): null removes a field.
    #[schemars(with = "Value")]
    patch: Box<RawValue>,
    /// A new lifetime; 0 for no expiry. Without it, the deadline stays.
    ttl_ms: Option<u64>,
    /// The version that the entry must have.
    if_version: Option<u64>,
}

async fn patch(
    context: CallContext<'_>,
    (): (),
    sent: SpacePatch,
) -> Result<SpaceWritten, Failure> {
    let (json, ttl_ms) = (sent.patch, sent.ttl_ms);
    let edit =
        move || parse_value("`patch`", json.get()).map(|patch| Edit::Patch { patch, ttl_ms });
    change(
        &context,
        Permission::Write,
        (&sent.space, &sent.key, sent.if_version),
        None,
        edit,
    )
    .await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpaceIncrement {
    space: String,
    key: String,
    /// The dotted path of the number. Without it, the value is the number.
    field: Option<String>,
    /// It is added exactly. A missing entry or field starts at 0.
    #[schemars(with = "f64")]
    by: Box<RawValue>,
    /// The lifetime, if the entry is new.
    ttl_ms: Option<u64>,
    /// The version that the entry must have.
    if_version: Option<u64>,
}

async fn increment(
    context: CallContext<'_>,
    (): (),
    sent: SpaceIncrement,
) -> Result<SpaceWritten, Failure> {
    let (field, by, ttl_ms) = (sent.field, sent.by, sent.ttl_ms);
    let edit = move || parse_number(&by).map(|by| Edit::Increment { field, by, ttl_ms });
    change(
        &context,
        Permission::Write,
        (&sent.space, &sent.key, sent.if_version),
        None,
        edit,
    )
    .await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpaceLeaseEnd {
    space: String,
    key: String,
    /// The version from the take, or from the holder's latest write.
    version: u64,
}

async fn ack(
    context: CallContext<'_>,
    (): (),
    sent: SpaceLeaseEnd,
) -> Result<SpaceDeleted, Failure> {
    let version = sent.version;
    let edit = || Ok(Edit::Ack { version });
    change(
        &context,
        Permission::Take,
        (&sent.space, &sent.key, None),
        None,
        edit,
    )
    .await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpaceRelease {
    space: String,
    key: String,
    /// The version from the take, or from the holder's latest write.
    version: u64,
    /// How long the entry cannot be taken.
    delay_ms: Option<u64>,
}

async fn release(
    context: CallContext<'_>,
    (): (),
    sent: SpaceRelease,
) -> Result<SpaceLease, Failure> {
    let version = sent.version;
    let edit = || Ok(Edit::Release { version });
    change(
        &context,
        Permission::Take,
        (&sent.space, &sent.key, None),
        sent.delay_ms,
        edit,
    )
    .await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpaceRenewal {
    space: String,
    key: String,
    /// The version from the take, or from the holder's latest write.
    version: u64,
    /// The lease's length from now: 30,000 by default.
    lease_ms: Option<u64>,
}

async fn renew(
    context: CallContext<'_>,
    (): (),
    sent: SpaceRenewal,
) -> Result<SpaceLease, Failure> {
    let (version, lease_ms) = (sent.version, sent.lease_ms.unwrap_or(LEASE_MS));
    let edit = || Ok(Edit::Renew { version, lease_ms });
    change(
        &context,
        Permission::Take,
        (&sent.space, &sent.key, None),
        None,
        edit,
    )
    .await
}
