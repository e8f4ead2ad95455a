//! Lists of operations: the atomic call `space_batch`, and the operators' bulk writes, which are not atomic.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use processing_unit::units::RawJson;
use processing_unit::units::is_owner;
use processing_unit::units::limits::BATCH_OPERATIONS_MAX;
use processing_unit::units::spaces::{Action, Done, Edit, Operation, Permission};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Value, json};
use xxhash_rust::xxh3::xxh3_128;

use super::access::Access;
use super::calls::{
    LEASE_MS, REQUEST_BYTES_MAX, SpaceKind, command, kind_of, operation, parse_number, parse_value,
    release_or_failure, written,
};
use super::errors::with_batch_position;
use super::quota::bytes_of;
use super::views::SpaceResult;
use crate::calls::{Call, CallContext};
use crate::failure::Failure;
use crate::grid::check_key;
use crate::protocol::code::ErrorCode;
use crate::shared::Shared;

const BULK_OPERATIONS_MAX: usize = 1_000;

pub(super) fn call() -> Call {
    let summary = "Change several entries of one group, all or none.";
    command("space_batch", "/v1/space-batches", summary, serve)
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum SpaceOperationKind {
    Write,
    Delete,
    Patch,
    Increment,
    Check,
    Ack,
    Renew,
    Release,
    Touch,
    Retry,
}

// Not a tagged enum, whose deserialiser would round numbers.
/// An operation, with the fields of the call of that name. A check only tests `if_version`, and a retry revives a dead job.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpaceOperation {
    op: SpaceOperationKind,
    key: String,
    /// For a write.
    #[serde(default, deserialize_with = "also_null")]
    #[schemars(with = "Option<Value>")]
    value: Option<RawJson>,
    /// For a patch.
    #[serde(default, deserialize_with = "also_null")]
    #[schemars(with = "Option<Value>")]
    patch: Option<RawJson>,
    field: Option<String>,
    #[schemars(with = "Option<f64>")]
    by: Option<RawJson>,
    ttl_ms: Option<u64>,
    if_version: Option<u64>,
    version: Option<u64>,
    lease_ms: Option<u64>,
    delay_ms: Option<u64>,
    kind: Option<SpaceKind>,
    error: Option<String>,
}

fn also_null<'de, D: Deserializer<'de>>(from: D) -> Result<Option<RawJson>, D::Error> {
    RawJson::deserialize(from).map(Some)
}

fn required<T>(field: &mut Option<T>, name: &str) -> Result<T, Failure> {
    field
        .take()
        .ok_or_else(|| Failure::bad_request(format!("`{name}` is missing")))
}

impl SpaceOperation {
    fn parse(mut self, space: &str) -> Result<Operation, Failure> {
        let edit = match self.op {
            SpaceOperationKind::Write => Edit::Write {
                value: parse_value("`value`", required(&mut self.value, "value")?.get())?,
                ttl_ms: self.ttl_ms.take(),
            },
            SpaceOperationKind::Patch => Edit::Patch {
                patch: parse_value("`patch`", required(&mut self.patch, "patch")?.get())?,
                ttl_ms: self.ttl_ms.take(),
            },
            SpaceOperationKind::Increment => Edit::Increment {
                field: self.field.take(),
                by: required(&mut self.by, "by").and_then(|by| parse_number(&by))?,
                ttl_ms: self.ttl_ms.take(),
            },
            SpaceOperationKind::Delete => Edit::Delete,
            SpaceOperationKind::Check => Edit::Check,
            SpaceOperationKind::Ack => Edit::Ack {
                version: required(&mut self.version, "version")?,
            },
            SpaceOperationKind::Release => release_or_failure(
                required(&mut self.version, "version")?,
                self.error.take().as_deref(),
            ),
            SpaceOperationKind::Touch => Edit::Touch {
                ttl_ms: self.ttl_ms.take(),
            },
            SpaceOperationKind::Retry => Edit::Retry,
            SpaceOperationKind::Renew => Edit::Renew {
                version: required(&mut self.version, "version")?,
                lease_ms: self.lease_ms.take().unwrap_or(LEASE_MS),
            },
        };
        let unused = [
            ("value", self.value.is_some_and(|json| json.get() != "null")),
            ("patch", self.patch.is_some_and(|json| json.get() != "null")),
            ("field", self.field.is_some()),
            ("by", self.by.is_some()),
            ("ttl_ms", self.ttl_ms.is_some()),
            ("version", self.version.is_some()),
            ("lease_ms", self.lease_ms.is_some()),
            ("error", self.error.is_some()),
        ];
        match unused.into_iter().find(|(_, is_given)| *is_given) {
            Some((name, _)) => Err(Failure::bad_request(format!("this `op` takes no `{name}`"))),
            None => Ok(Operation {
                kind: kind_of(self.kind),
                ..operation(space, &self.key, self.if_version, self.delay_ms, edit)?
            }),
        }
    }
}

fn check_count(operations: &[SpaceOperation], max: usize) -> Result<(), Failure> {
    match (1..=max).contains(&operations.len()) {
        true => Ok(()),
        false => Err(Failure::bad_request(format!(
            "`operations` must have 1 to {max} operations"
        ))),
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpaceBatch {
    space: String,
    /// Up to 128, whose keys begin with the same `{group}`. Each sees the earlier ones.
    operations: Vec<SpaceOperation>,
}

#[derive(Serialize, JsonSchema)]
struct SpaceResults {
    /// In the order of the operations.
    results: Vec<SpaceResult>,
}

async fn serve(
    context: CallContext<'_>,
    (): (),
    sent: SpaceBatch,
) -> Result<SpaceResults, Failure> {
    check_count(&sent.operations, BATCH_OPERATIONS_MAX)?;
    // Only leases have a `version`. The partition checks the right to each operation.
    let permission = match sent.operations.iter().any(|one| one.version.is_some()) {
        true => Permission::Take,
        false => Permission::Write,
    };
    // The caller counts as the owner only if all keys are theirs.
    let user = Some(context.by.caller.user.0);
    let foreign = sent.operations.iter().find(|one| !is_owner(user, &one.key));
    let key = &foreign.unwrap_or(&sent.operations[0]).key;
    let access = Access::of(
        context.shared,
        &context.by.caller,
        &sent.space,
        permission,
        key,
    )
    .await?;
    let (mut operations, mut views, mut bytes) = (Vec::new(), Vec::new(), 0);
    for (position, one) in sent.operations.into_iter().enumerate() {
        let one = one.parse(&sent.space).map_err(|mut failure| {
            failure.message = format!("operations[{position}]: {}", failure.message).into();
            with_batch_position(failure, position)
        })?;
        bytes += bytes_of(&one);
        if bytes > REQUEST_BYTES_MAX {
            let text = format!(
                "with its exponents written out, the batch exceeds {REQUEST_BYTES_MAX} bytes"
            );
            return Err(Failure::new(ErrorCode::MessageTooLarge, text));
        }
        views.push(SpaceResult::view_of(&one.edit));
        operations.push(one);
    }
    let action = Action::Batch(operations);
    let Done::Batch(results) = access
        .execute(context.shared, context.by.key, action)
        .await?
    else {
        return Err(Failure::unexpected("a batch's results were expected"));
    };
    let results = results
        .into_iter()
        .zip(views)
        .map(|(done, view)| view(done));
    Ok(SpaceResults {
        results: results.collect(),
    })
}

/// Independent operations on any keys.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Bulk {
    operations: Vec<SpaceOperation>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct BulkResults {
    results: Vec<BulkResult>,
}

#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
enum BulkResult {
    Done(SpaceResult),
    Failed {
        #[schemars(schema_with = "error_schema")]
        error: Value,
    },
}

fn error_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "object",
        "properties": {
            "code": {"$ref": "#/components/schemas/Code"},
            "message": {"type": "string"},
            "detail": {"$ref": "#/components/schemas/Detail"},
        },
        "required": ["code", "message"],
    })
}

impl Bulk {
    pub(crate) fn has_deletes(&self) -> bool {
        let mut operations = self.operations.iter();
        operations.any(|one| matches!(one.op, SpaceOperationKind::Delete))
    }

    /// Runs the operations of different entries concurrently. `key` is the request's idempotency key.
    pub(crate) async fn run(
        self,
        shared: &Shared,
        access: &Access,
        key: Option<&str>,
    ) -> Result<RawJson, Failure> {
        check_count(&self.operations, BULK_OPERATIONS_MAX)?;
        key.map_or(Ok(()), check_key)?;
        let key = key.map(|key| xxh3_128(key.as_bytes()));
        let mut by_entry: BTreeMap<String, Vec<_>> = BTreeMap::new();
        for (position, one) in self.operations.into_iter().enumerate() {
            by_entry
                .entry(one.key.clone())
                .or_default()
                .push((position, one));
        }
        let chains = by_entry
            .into_values()
            .map(|chain| run_in_order(shared, access, key, chain));
        let results: BTreeMap<_, _> = join_all(chains).await.into_iter().flatten().collect();
        let response = BulkResults {
            results: results.into_values().collect(),
        };
        RawJson::of(&response)
            .map_err(|_| Failure::new(ErrorCode::Internal, "the response could not be serialised"))
    }
}

async fn run_in_order(
    shared: &Shared,
    access: &Access,
    key: Option<u128>,
    chain: Vec<(usize, SpaceOperation)>,
) -> Vec<(usize, BulkResult)> {
    let (mut results, mut transient_error) = (Vec::new(), None::<Failure>);
    for (position, one) in chain {
        let key = key.map(|key| format!("bulk {key:032x} {position}"));
        // After a transient error the later operations are left out, since a retry would apply the earlier one over them.
        let result = match transient_error
            .take()
            .map_or_else(|| one.parse(&access.space.name), Err)
        {
            Ok(one) => {
                let view = SpaceResult::view_of(&one.edit);
                let done = access
                    .execute(shared, key.as_deref(), Action::One(one))
                    .await;
                done.and_then(written).map(view)
            }
            Err(failure) => Err(failure),
        };
        let result = match result {
            Ok(done) => BulkResult::Done(done),
            Err(failure) => {
                let mut error = json!({"code": failure.name(), "message": failure.message});
                if let Some(detail) = &failure.detail {
                    error["detail"] = json!(detail);
                }
                transient_error = failure.code.is_server_error().then_some(failure);
                BulkResult::Failed { error }
            }
        };
        results.push((position, result));
    }
    results
}
