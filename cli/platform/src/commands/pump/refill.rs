//! Refills tables from the grid's memory for `grid pump resync`. This is needed if a partition's log no longer reaches back to
//! the database's checkpoint, or if the rows cannot be rebuilt from `changes`.
//!
//! The partition's own writer does the work (see the pump's module `refill`). This module requests it and shows its progress.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use cli_shared::failure::Failure;
use cli_shared::output::{Output, table, with_commas};
use data_pump::pump::{PartitionControl, PumpOperator, WriterErrorKind};
use serde::Serialize;

use crate::common::to_failure::ToFailure;
use crate::status::cluster::{self, ClusterStatus};

const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// A partition whose tables can only be filled from memory.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct Refill {
    pub(super) partition: u32,
    /// The log index up to which the database has everything.
    written_to: u64,
    /// The grid's log index. The change events between the two indexes will be missing from `changes`.
    grid_at: u64,
    /// Whether the refill is complete.
    pub(super) filled: bool,
}

/// The partitions whose writer reports that it needs a refill, and those that are already being refilled.
pub(super) fn needed(cluster: &ClusterStatus, rows: &[PartitionControl]) -> Vec<Refill> {
    let pumps = cluster.statuses().filter_map(cluster::pump);
    let cut_off: Vec<u32> = pumps
        .flat_map(|pump| pump.writers)
        .filter(|writer| writer.active && writer.error_kind == Some(WriterErrorKind::ResyncNeeded))
        .map(|writer| writer.partition.0)
        .collect();
    let applied = cluster.applied();
    rows.iter()
        .filter_map(|row| Some((u32::try_from(row.partition).ok()?, row)))
        .filter(|(partition, row)| cut_off.contains(partition) || row.refill_asked_at_ms.is_some())
        .map(|(partition, row)| Refill {
            partition,
            written_to: u64::try_from(row.applied_index).unwrap_or(0),
            grid_at: applied.get(&partition).copied().unwrap_or(0),
            filled: false,
        })
        .collect()
}

/// Requests refills and waits for them, but gives up after `timeout` without progress. The requests are durable: they survive a
/// failure of this command, a node or the database.
pub(super) async fn request_and_wait(
    output: Output,
    database_url: &str,
    partitions: &[u32],
    timeout: Duration,
) -> anyhow::Result<()> {
    let mut operator = connect(database_url).await?;
    operator
        .refill(partitions)
        .await
        .map_err(ToFailure::failure)?;
    operator.close().await;
    let bar = output.bar(0, "rows into SQL");
    let mut last = BTreeMap::new();
    let mut moved_at = Instant::now();
    loop {
        // Reconnect for each poll, so that other clients can use a database that serves one connection at a time.
        let rows = match connect(database_url).await {
            Ok(mut operator) => {
                let rows = operator.partitions().await;
                operator.close().await;
                rows.ok()
            }
            Err(_) => None,
        };
        if let Some(rows) = rows {
            let requested = rows
                .iter()
                .filter(|row| u32::try_from(row.partition).is_ok_and(|p| partitions.contains(&p)));
            let now: BTreeMap<i32, (i64, i64, bool)> = requested
                .map(|row| {
                    let is_done = row.refill_asked_at_ms.is_none();
                    (row.partition, (row.refill_done, row.refill_total, is_done))
                })
                .collect();
            let sum = |of: fn(&(i64, i64, bool)) -> i64| {
                u64::try_from(now.values().map(of).sum::<i64>()).unwrap_or(0)
            };
            bar.set_length(sum(|(_, total, _)| *total));
            bar.set_position(sum(|(done, _, _)| *done));
            if now.values().all(|(_, _, is_done)| *is_done) {
                bar.finish_and_clear();
                return Ok(());
            }
            if now != last {
                last = now;
                moved_at = Instant::now();
            }
        }
        if moved_at.elapsed() > timeout {
            let text = "the tables are not being filled; the refill remains pending, and `grid pump \
                        status` shows the cause";
            return Err(Failure::Database(text.to_owned()).into());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

pub(super) async fn connect(database_url: &str) -> anyhow::Result<PumpOperator> {
    let operator = PumpOperator::connect(database_url).await;
    Ok(operator.map_err(ToFailure::failure)?)
}

pub(super) fn text(fills: &[Refill]) -> String {
    if fills.is_empty() {
        return String::new();
    }
    let mut rows = table([
        "partition",
        "SQL was written to",
        "the grid was at",
        "its tables",
    ]);
    for fill in fills {
        rows.add_row([
            fill.partition.to_string(),
            with_commas(fill.written_to),
            with_commas(fill.grid_at),
            match fill.filled {
                true => "are filled from the grid's memory".to_owned(),
                false => "can only be filled from the grid's memory".to_owned(),
            },
        ]);
    }
    let advice = match fills.iter().all(|fill| fill.filled) {
        true => {
            "The history in between is missing from `changes`; `grid audit verify` reports the gap."
        }
        false => {
            "The log no longer reaches back to the database's checkpoint. --repair fills auctions, bids, events, seats, holds \
             and tickets with their current state; the history in between will be missing from `changes`. To keep it, restore \
             a newer backup of the database instead."
        }
    };
    format!("{rows}\n{advice}\n")
}
