//! The calls that name one entry.

use std::sync::atomic::{AtomicUsize, Ordering};

use axum::http::Method;
use processing_unit::units::Json;
use processing_unit::units::RawJson;
use processing_unit::units::limits::{JOB_ERROR_BYTES_MAX, VALUE_BYTES_MAX};
use processing_unit::units::spaces::{
    Action, Done, Edit, EntryKind, Found, Key, Operation, Permission, Precondition, Read, Written,
};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::access::Access;
use super::errors::has_queues;
use super::views::{
    ReadReply, SpaceDeleted, SpaceEntry, SpaceFound, SpaceLease, SpaceTouched, SpaceWritten,
};
use crate::calls::Permission::PublicByDefault;
use crate::calls::{
    Call, CallContext, CallResponse, CallResult, Decoded, Input, RawRequest, Serve,
};
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use crate::quotas::Quota;
use crate::shared::Shared;

pub(super) const READ: &str = "space_read";
pub(super) const WRITE: &str = "space_write";
/// The default length of a lease.
pub(super) const LEASE_MS: u64 = 30_000;
pub(super) const REQUEST_BYTES_MAX: usize = 192 << 10;
/// The limit on the bytes that the reads of one `batch` message return. Many replies can queue up for a client that does not read.
const BATCH_READ_BYTES_MAX: usize = 1 << 20;

pub(super) fn single_entry_calls() -> Vec<Call> {
    vec![
        command(
            WRITE,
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
            "space_touch",
            "/v1/space-touches",
            "Restart the lifetime of an entry, and keep its value and version.",
            touch,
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
    if call.name == READ {
        check_read_bytes(bytes.fetch_add(answer.json.len(), Ordering::Relaxed))?;
    }
    Ok(answer)
}

/// Whether a `batch` message may return another entry, after so many bytes of them.
pub(super) fn check_read_bytes(earlier_bytes: usize) -> Result<(), Failure> {
    if earlier_bytes >= BATCH_READ_BYTES_MAX {
        let text = "the batch's answers have reached 1 MiB: send this read again";
        return Err(Failure::retry_after(ErrorCode::Overloaded, text, 0));
    }
    Ok(())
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

pub(super) fn parse_number(by: &RawJson) -> Result<Json, Failure> {
    match by
        .get()
        .starts_with(|first: char| first == '-' || first.is_ascii_digit())
    {
        true => parse_value("`by`", by.get()),
        false => Err(Failure::bad_request("`by` must be a number")),
    }
}

/// The kinds that a write can give an entry.
#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum SpaceKind {
    /// Only a take that names its key gets it, so no worker mistakes it for a job.
    Result,
    /// No take gets it until it is retried.
    Dead,
}

pub(super) const fn kind_of(sent: Option<SpaceKind>) -> EntryKind {
    match sent {
        None => EntryKind::Plain,
        Some(SpaceKind::Result) => EntryKind::Result,
        Some(SpaceKind::Dead) => EntryKind::Dead,
    }
}

/// A failure must be recorded whatever its text, so that is cut and cleaned instead of rejected.
pub(super) fn release_or_failure(version: u64, error: Option<&str>) -> Edit {
    let Some(error) = error else {
        return Edit::Release { version };
    };
    let kept = &error[..error.floor_char_boundary(JOB_ERROR_BYTES_MAX)];
    let error = kept.replace(|one: char| one.is_control() && one != '\n', " ");
    Edit::Fail { version, error }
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
        // A failure without a delay gets the default one.
        delay_ms: delay_ms.filter(|ms| *ms > 0 || matches!(edit, Edit::Fail { .. })),
        edit,
        kind: EntryKind::Plain,
    })
}

/// The result of [`Action::One`].
pub(super) fn written(done: Done) -> Result<Written, Failure> {
    match done {
        Done::One(written) => Ok(written),
        _ => Err(Failure::unexpected("an operation's result was expected")),
    }
}

/// `build` runs once the caller is admitted, because a value with exponents grows when it is normalised.
async fn change<T: From<Written>>(
    context: &CallContext<'_>,
    permission: Permission,
    (space, key): (&str, &str),
    build: impl FnOnce() -> Result<Operation, Failure>,
) -> Result<T, Failure> {
    let access = Access::of(context.shared, &context.by.caller, space, permission, key).await?;
    let done = access.execute(context.shared, context.by.key, Action::One(build()?));
    written(done.await?).map(T::from)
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
            None => {
                let started = access.start_read(shared, id);
                let confirmed = access.confirm_read(shared, id, started).await;
                access.finish_read(shared, confirmed).await?
            }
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
    value: RawJson,
    /// The lifetime, in place of the space's default. 0 means no expiry.
    ttl_ms: Option<u64>,
    /// The version that the entry must have; 0 if it must be absent.
    if_version: Option<u64>,
    /// How long the entry cannot be taken.
    delay_ms: Option<u64>,
    /// Keeps workers from taking the entry.
    kind: Option<SpaceKind>,
}

async fn write(
    context: CallContext<'_>,
    (): (),
    sent: SpaceWrite,
) -> Result<SpaceWritten, Failure> {
    let (space, key, json, ttl_ms) = (&sent.space, &sent.key, sent.value, sent.ttl_ms);
    let build = move || {
        let value = parse_value("`value`", json.get())?;
        let mut write = operation(
            space,
            key,
            sent.if_version,
            sent.delay_ms,
            Edit::Write { value, ttl_ms },
        )?;
        write.kind = kind_of(sent.kind);
        Ok(write)
    };
    change(&context, Permission::Write, (space, key), build).await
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
    let build = || operation(&sent.space, &sent.key, sent.if_version, None, Edit::Delete);
    change(&context, Permission::Write, (&sent.space, &sent.key), build).await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpacePatch {
    space: String,
    key: String,
    /// A merge patch (RFC 7396): null removes a field.
    #[schemars(with = "Value")]
    patch: RawJson,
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
    let (space, key, json, ttl_ms) = (&sent.space, &sent.key, sent.patch, sent.ttl_ms);
    let build = move || {
        let patch = parse_value("`patch`", json.get())?;
        operation(
            space,
            key,
            sent.if_version,
            None,
            Edit::Patch { patch, ttl_ms },
        )
    };
    change(&context, Permission::Write, (space, key), build).await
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
    by: RawJson,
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
    let (space, key, field, ttl_ms) = (&sent.space, &sent.key, sent.field, sent.ttl_ms);
    let build = move || {
        let by = parse_number(&sent.by)?;
        operation(
            space,
            key,
            sent.if_version,
            None,
            Edit::Increment { field, by, ttl_ms },
        )
    };
    change(&context, Permission::Write, (space, key), build).await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpaceTouch {
    space: String,
    key: String,
    /// The lifetime from now, in place of the space's default. 0 means no expiry. Without either, the deadline stays.
    ttl_ms: Option<u64>,
    /// The version that the entry must have.
    if_version: Option<u64>,
}

async fn touch(
    context: CallContext<'_>,
    (): (),
    sent: SpaceTouch,
) -> Result<SpaceTouched, Failure> {
    let ttl_ms = sent.ttl_ms;
    let build = || {
        operation(
            &sent.space,
            &sent.key,
            sent.if_version,
            None,
            Edit::Touch { ttl_ms },
        )
    };
    change(&context, Permission::Write, (&sent.space, &sent.key), build).await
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
    let build = || operation(&sent.space, &sent.key, None, None, Edit::Ack { version });
    change(&context, Permission::Take, (&sent.space, &sent.key), build).await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpaceRelease {
    space: String,
    key: String,
    /// The version from the take, or from the holder's latest write.
    version: u64,
    /// How long the entry cannot be taken. After an `error`, the default doubles from 1 to 256 seconds.
    delay_ms: Option<u64>,
    /// Counts a failed attempt. The entry keeps the first 1,024 bytes of this text.
    error: Option<String>,
    /// Says that the entry was taken as a lock, and had no value. Only grids below feature level 38 need it to delete the entry.
    unlock: Option<bool>,
}

async fn release(
    context: CallContext<'_>,
    (): (),
    sent: SpaceRelease,
) -> Result<SpaceLease, Failure> {
    let (shared, space, key) = (context.shared, &sent.space, &sent.key);
    let access = Access::of(shared, &context.by.caller, space, Permission::Take, key).await?;
    let edit = release_or_failure(sent.version, sent.error.as_deref());
    let release = operation(space, key, None, sent.delay_ms, edit)?;
    let done = match has_queues(shared) {
        true => written(
            access
                .execute(shared, context.by.key, Action::One(release))
                .await?,
        ),
        false => {
            let unlocks = sent.unlock == Some(true);
            Box::pin(super::before_queues::release(
                &context, &access, release, unlocks,
            ))
            .await
        }
    };
    done.map(SpaceLease::from)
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
    let build = || {
        operation(
            &sent.space,
            &sent.key,
            None,
            None,
            Edit::Renew { version, lease_ms },
        )
    };
    change(&context, Permission::Take, (&sent.space, &sent.key), build).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_failure_keeps_a_delay_of_zero() {
        for (error, delay_ms) in [(None, None), (Some("boom"), Some(0))] {
            let release = operation("jobs", "a", None, Some(0), release_or_failure(1, error));
            assert_eq!(release.expect("an operation").delay_ms, delay_ms);
        }
    }
}
