//! The call `space_count`. Each partition adds up the totals of its tree, so the cost does not grow with the count.

use axum::http::Method;
use futures_util::{StreamExt as _, stream};
use processing_unit::units::RawJson;
use processing_unit::units::limits::PAYLOAD_BYTES_MAX;
use processing_unit::units::spaces::{Counts, Filter, Found, Permission, Read, State};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::access::Access;
use super::errors::require_queues;
use super::query::{conditions_in_url, home_keys_of};
use crate::calls::Permission::PublicByDefault;
use crate::calls::{Call, CallContext, Cost, Decoded, RawRequest};
use crate::failure::Failure;
use crate::units::PARTITIONS_AT_A_TIME;

pub(super) fn call() -> Call {
    Call::with_reader(
        "space_count",
        (Method::GET, "/v1/space-counts"),
        PublicByDefault,
        serve,
        decode,
    )
    .described_as("Count a space's entries, by key prefix or by indexed fields.")
    .rate_cost(Cost::AllPartitions)
    .body_limit(PAYLOAD_BYTES_MAX)
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpaceCount {
    /// The space's name.
    space: String,
    /// The start of the keys.
    prefix: Option<String>,
    /// Conditions on indexed fields, as in a query.
    #[serde(rename = "where")]
    #[schemars(with = "Option<Value>")]
    conditions: Option<RawJson>,
}

/// The matching entries that have not expired.
#[derive(Serialize, JsonSchema)]
struct SpaceCounts {
    /// The sum of the other fields.
    entries: u64,
    /// Any take can get these.
    waiting: u64,
    /// These wait for the end of a delay.
    delayed: u64,
    /// Jobs that are being worked on, and locks.
    leased: u64,
    /// Jobs that have used up their attempts.
    dead: u64,
    /// Entries of the kind `result`.
    results: u64,
}

fn decode(_: &Call, sent: RawRequest<'_>) -> Decoded<SpaceCount> {
    #[derive(Deserialize, JsonSchema)]
    #[serde(deny_unknown_fields)]
    struct InUrl {
        space: String,
        prefix: Option<String>,
        #[serde(rename = "where")]
        conditions: Option<String>,
    }

    let count = match sent {
        RawRequest::Query(_) => {
            let sent: InUrl = sent.read_with_hints()?;
            SpaceCount {
                space: sent.space,
                prefix: sent.prefix,
                conditions: conditions_in_url(sent.conditions)?,
            }
        }
        _ => sent.read_with_hints()?,
    };
    Ok((count, Vec::new()))
}

async fn serve(context: CallContext<'_>, (): (), sent: SpaceCount) -> Result<SpaceCounts, Failure> {
    let (shared, prefix) = (context.shared, sent.prefix.as_deref().unwrap_or_default());
    let access = Access::of(
        shared,
        &context.by.caller,
        &sent.space,
        Permission::Read,
        prefix,
    )
    .await?;
    require_queues(shared, "a count")?;
    let conditions = sent.conditions.as_ref().map(RawJson::get);
    let filter = Filter::parse(None, Some(prefix), conditions).map_err(Failure::bad_request)?;
    let mut queries = Vec::new();
    for home in home_keys_of(shared, &sent.space, &filter) {
        let filter = filter.clone();
        queries.push(Box::pin(access.read(
            shared,
            Read::Count { home, filter },
            grid::Read::Linearizable,
        )));
    }
    let mut answers = stream::iter(queries).buffer_unordered(PARTITIONS_AT_A_TIME);
    let mut sum = Counts::default();
    while let Some(answer) = answers.next().await {
        let (Found::Count(counts), _) = answer? else {
            return Err(Failure::unexpected("a count was expected"));
        };
        sum = sum + counts;
    }
    Ok(SpaceCounts {
        entries: sum.sum(),
        waiting: sum.of(State::Waiting),
        delayed: sum.of(State::Delayed),
        leased: sum.of(State::Leased),
        dead: sum.of(State::Dead),
        results: sum.of(State::Result),
    })
}
