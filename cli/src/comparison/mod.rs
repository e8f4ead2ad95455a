//! Compares the database with the grid: waits until the database has caught up, then compares entity by entity.
//!
//! `grid verify` compares everything, `grid pump resync` the entities that it can repair, and the load generator the entities
//! that it sold.

pub(crate) mod entities;
pub(crate) mod fields;
pub(crate) mod money;
pub(crate) mod records;

use std::time::{Duration, Instant};

use data_pump::database::explain;
use data_pump::pump::EntityKind;
use data_pump::verify::{DatabaseError, Verifier};
use serde::Deserialize;
use uuid::Uuid;

use crate::api::{Api, Money};
use crate::failure::Failure;
use crate::output::Output;
use crate::status::cluster::ClusterStatus;
use fields::{Differences, different, in_grid, in_sql};

const RETRY_PAUSE: Duration = Duration::from_millis(300);
/// The maximum number of differing fields that are listed per entity.
const EXAMPLES_MAX: usize = 5;

/// The failure for an unreadable database.
pub(crate) fn database(error: &DatabaseError) -> Failure {
    Failure::Database(format!("the database cannot be read: {}", explain(error)))
}

/// Postpones the deadline by the time that `work` takes. A timeout limits waiting and retries, not the first pass over a large state.
pub(crate) async fn untimed<T>(deadline: &mut Instant, work: impl Future<Output = T>) -> T {
    let started = Instant::now();
    let result = work.await;
    *deadline += started.elapsed();
    result
}

#[derive(Debug, Deserialize)]
struct BidView {
    bid_id: Uuid,
    /// The bidder's alias.
    user_id: String,
    amount: Money,
    at: String,
    withdrawn: bool,
}

#[derive(Debug, Deserialize)]
struct TicketView {
    ticket_id: Uuid,
    seat_index: u32,
    buyer_id: Uuid,
    price: Money,
}

async fn tickets(api: &Api, event_id: Uuid) -> anyhow::Result<Vec<TicketView>> {
    api.list(&format!("/v1/events/{event_id}/tickets")).await
}

/// Waits until the database has everything that the grid had when it was called.
pub(crate) async fn await_written(
    output: Output,
    api: &Api,
    verifier: &mut Verifier,
    deadline: Instant,
) -> anyhow::Result<()> {
    let cluster: ClusterStatus = api.get("/admin/v1/status").await?;
    let wanted = cluster.applied();
    let mut bar = None;
    loop {
        // A new database has no tables until the first pump connects.
        let written = verifier.checkpoints().await.unwrap_or_default();
        let behind: u64 = wanted
            .iter()
            .map(|(partition, applied)| {
                let checkpoint = written
                    .iter()
                    .find(|row| u32::try_from(row.partition) == Ok(*partition))
                    .and_then(|row| u64::try_from(row.applied_index).ok());
                applied.saturating_sub(checkpoint.unwrap_or(0))
            })
            .sum();
        let bar = bar.get_or_insert_with(|| output.bar(behind, "log entries into SQL"));
        bar.set_position(bar.length().unwrap_or(0).saturating_sub(behind));
        if behind == 0 {
            bar.finish_and_clear();
            return Ok(());
        }
        if Instant::now() > deadline {
            let text = format!(
                "the database is {behind} log entries behind and does not catch up; see `grid status`"
            );
            return Err(Failure::Database(text).into());
        }
        verifier.pause().await;
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Compares an event, auction or item in the database with the grid, retrying until each field has matched or the deadline
/// passes. Returns the differences.
pub(crate) async fn compare(
    api: &Api,
    verifier: &mut Verifier,
    (kind, entity): (EntityKind, Uuid),
    deadline: Instant,
) -> anyhow::Result<Vec<String>> {
    let mut earlier = None;
    loop {
        let grid = in_grid(api, kind, entity).await?;
        let sql = in_sql(verifier, kind, entity).await;
        let sql = sql.map_err(|error| database(&error))?;
        let unequal = persistent_differences(different(&grid, &sql), earlier.as_ref());
        if unequal.is_empty() {
            return Ok(Vec::new());
        }
        if Instant::now() > deadline {
            return Ok(match sql.is_empty() {
                true => vec![format!("{kind} {entity} is not in SQL")],
                false => describe(&format!("{kind} {entity}"), unequal),
            });
        }
        earlier = Some(unequal);
        verifier.pause().await;
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Keeps the fields that also differed in all earlier rounds. The two sides are read one after the other, so an event that is
/// selling may never match as a whole.
fn persistent_differences(mut now: Differences, earlier: Option<&Differences>) -> Differences {
    now.retain(|name, _| earlier.is_none_or(|earlier| earlier.contains_key(name)));
    now
}

fn describe(entity: &str, different: Differences) -> Vec<String> {
    let more = different.len().saturating_sub(EXAMPLES_MAX);
    let examples = different.into_iter().take(EXAMPLES_MAX);
    let mut found: Vec<String> = examples
        .map(|(name, (grid, sql))| format!("{entity}: {name} is {grid} in the grid, {sql} in SQL"))
        .collect();
    if more > 0 {
        found.push(format!("{entity}: {more} more fields differ"));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_field_that_never_matched_is_a_difference() {
        let round = |names: &[&str]| -> Differences {
            let values = || ("sold".to_owned(), "available".to_owned());
            let fields = names.iter().map(|name| ((*name).to_owned(), values()));
            fields.collect()
        };
        let first = persistent_differences(round(&["seat 1", "seat 2"]), None);
        assert_eq!(first, round(&["seat 1", "seat 2"]));
        let second = persistent_differences(round(&["seat 2", "seat 3"]), Some(&first));
        assert_eq!(second, round(&["seat 2"]));
        assert_eq!(
            persistent_differences(round(&["seat 1", "seat 3"]), Some(&second)),
            round(&[])
        );
    }
}
