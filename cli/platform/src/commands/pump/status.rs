//! `grid pump status`.

use std::time::Duration;

use cli_shared::context::Context;
use cli_shared::output::{table, with_commas};
use data_pump::archive::{ArchiveReader, PartitionExtent, PartitionReadiness};
use data_pump::pump::{
    CheckpointComparisons, PartitionControl, WriterErrorKind, WriterState, WriterStatus,
};
use serde::Serialize;

use super::operator;
use crate::commands::sql::database::DatabaseArgs;
use crate::common::to_failure::ToFailure;
use crate::status::cluster::{self, ClusterStatus};

/// The timeout for the database. After it, only the nodes' reports are shown.
const DATABASE_WAIT: Duration = Duration::from_secs(10);

/// One partition's pump, combined from its leader's report and the database.
#[derive(Debug, Serialize)]
struct Entry {
    partition: u32,
    /// The node that runs the writer; `None` if no node reports that it leads the partition.
    node_id: Option<u64>,
    state: WriterState,
    checkpoint_index: Option<u64>,
    behind_entries: Option<u64>,
    /// The approximate lag in bytes of log.
    behind_bytes: Option<u64>,
    behind_ms: u64,
    #[serde(rename = "parked_changes")]
    dead_lettered_changes: u64,
    /// `None` if the database could not be queried.
    #[serde(rename = "parked_entities")]
    dead_lettered_entities: Option<u64>,
    paused: bool,
    paused_by: Option<String>,
    pause_reason: Option<String>,
    #[serde(rename = "fence")]
    comparisons: CheckpointComparisons,
    /// `None` if the database could not be queried, or has no log archive.
    archive: Option<Archive>,
    trouble: Option<WriterErrorKind>,
    last_error: Option<String>,
}

/// From when, and how completely, the partition can be restored from the database.
#[derive(Debug, Serialize)]
struct Archive {
    readiness: PartitionReadiness,
    earliest: Option<jiff::Timestamp>,
    last_index: Option<u64>,
    states: u64,
    newest_state_index: Option<u64>,
    log_bytes: u64,
}

impl From<&PartitionExtent> for Archive {
    fn from(extent: &PartitionExtent) -> Self {
        Self {
            readiness: extent.readiness(),
            earliest: extent
                .earliest_ms
                .and_then(|at| jiff::Timestamp::from_millisecond(at).ok()),
            last_index: extent.last_index,
            states: extent.bases,
            newest_state_index: extent.newest_base_index,
            log_bytes: extent.block_bytes,
        }
    }
}

#[derive(Debug, Serialize)]
struct Document {
    partitions: Vec<Entry>,
    /// Why the database could not be queried.
    database_error: Option<String>,
}

/// Queries the nodes and the database. An unreachable database is reported in the output, and is not an error.
pub(crate) async fn run(context: &Context, args: &DatabaseArgs) -> anyhow::Result<()> {
    let cluster = ClusterStatus::fetch(&context.api()?).await?;
    let reading = tokio::time::timeout(DATABASE_WAIT, read_database(context, args));
    let (rows, extent, database_error) = match reading.await {
        Ok(Ok((rows, extent))) => (rows, extent, None),
        Ok(Err(error)) => (Vec::new(), Vec::new(), Some(format!("{error:#}"))),
        Err(_) => {
            let seconds = DATABASE_WAIT.as_secs();
            let error = format!("the database does not answer within {seconds} s");
            (Vec::new(), Vec::new(), Some(error))
        }
    };
    let writers = cluster::active_writers(cluster.statuses());
    let partitions = cluster
        .partitions()
        .into_iter()
        .map(|partition| entry(partition, &writers, &rows, &extent))
        .collect();
    let document = Document {
        partitions,
        database_error,
    };
    context.output.result(&document, || text(&document))
}

async fn read_database(
    context: &Context,
    args: &DatabaseArgs,
) -> anyhow::Result<(Vec<PartitionControl>, Vec<PartitionExtent>)> {
    let mut operator = operator(args, context).await?;
    let rows = operator.partitions().await.map_err(ToFailure::failure)?;
    operator.close().await;
    Ok((rows, read_archive(&args.url(context)?).await))
}

/// The range of each partition's log archive; empty if there is no archive.
async fn read_archive(url: &str) -> Vec<PartitionExtent> {
    let Ok(mut reader) = ArchiveReader::connect(&processing_unit::NoApps, url, Vec::new()).await
    else {
        return Vec::new();
    };
    let extent = reader.extent().await;
    reader.close().await;
    extent.map_or_else(|_| Vec::new(), |extent| extent.by_partition)
}

fn entry(
    partition: u32,
    writers: &[(u64, WriterStatus)],
    rows: &[PartitionControl],
    extent: &[PartitionExtent],
) -> Entry {
    let writer = writers
        .iter()
        .find(|(_, writer)| writer.partition.0 == partition);
    let row = rows
        .iter()
        .find(|row| u32::try_from(row.partition) == Ok(partition));
    let count = |number: i64| u64::try_from(number).unwrap_or(0);
    let status = writer.map(|(_, writer)| writer);
    let paused = row.map_or(status.is_some_and(|writer| writer.paused), |row| {
        row.paused_at_ms.is_some()
    });
    let state = match status.map(WriterStatus::state) {
        // A writer checks for pauses only once a second, so its state may be outdated.
        Some(WriterState::Running | WriterState::Resting) if paused => WriterState::Paused,
        Some(state) => state,
        None => WriterState::NotLeading,
    };
    Entry {
        partition,
        node_id: writer.map(|(node, _)| *node),
        state,
        checkpoint_index: row
            .map(|row| count(row.applied_index))
            .or(status.and_then(|writer| writer.checkpoint_index)),
        behind_entries: status.and_then(|writer| writer.behind_entries),
        behind_bytes: status.and_then(|writer| writer.behind_bytes),
        behind_ms: status.map_or(0, |writer| writer.behind_ms),
        dead_lettered_changes: row.map_or(
            status.map_or(0, |writer| writer.dead_lettered_in_all),
            |row| count(row.dead_lettered_changes),
        ),
        dead_lettered_entities: row.map(|row| count(row.dead_lettered_entities)),
        paused,
        paused_by: row.and_then(|row| row.paused_by.clone()),
        pause_reason: row.and_then(|row| row.pause_reason.clone()),
        archive: extent
            .iter()
            .find(|extent| extent.partition.0 == partition)
            .map(Archive::from),
        comparisons: status
            .map_or_else(CheckpointComparisons::default, |writer| writer.comparisons),
        trouble: status.and_then(|writer| writer.error_kind),
        last_error: status.and_then(|writer| writer.last_error.clone()),
    }
}

fn text(document: &Document) -> String {
    let mut rows = table([
        "partition",
        "node",
        "state",
        "written to",
        "entries behind",
        "bytes",
        "oldest waits",
        "dead letters",
        "database found there/ahead/behind",
        "restorable from",
        "note",
    ]);
    for entry in &document.partitions {
        let dead_lettered = match entry.dead_lettered_entities {
            Some(0) | None => with_commas(entry.dead_lettered_changes),
            Some(entities) => {
                format!(
                    "{} of {entities} entities",
                    with_commas(entry.dead_lettered_changes)
                )
            }
        };
        let note = entry.last_error.clone().or_else(|| {
            let reason = entry.pause_reason.clone().filter(|_| entry.paused)?;
            let by = entry.paused_by.as_deref().unwrap_or("somebody");
            Some(format!("paused by {by}: {reason}"))
        });
        let number = |number: Option<u64>| number.map_or("-".to_owned(), with_commas);
        rows.add_row([
            entry.partition.to_string(),
            entry
                .node_id
                .map_or("-".to_owned(), |node| node.to_string()),
            entry.state.to_string(),
            number(entry.checkpoint_index),
            number(entry.behind_entries),
            number(entry.behind_bytes),
            format!("{:.1} s", entry.behind_ms as f64 / 1_000.0),
            dead_lettered,
            format!(
                "{}/{}/{}",
                entry.comparisons.equal, entry.comparisons.ahead, entry.comparisons.behind
            ),
            restorable(entry.archive.as_ref()),
            note.unwrap_or_default(),
        ]);
    }
    let mut text = rows.to_string();
    if let Some(error) = &document.database_error {
        text.push_str(&format!(
            "\n{error}; pauses and dead-lettered entities are not shown"
        ));
    }
    text
}

fn restorable(archive: Option<&Archive>) -> String {
    match archive {
        None => "-".to_owned(),
        Some(Archive {
            readiness: PartitionReadiness::Broken,
            ..
        }) => "not until a snapshot is archived".to_owned(),
        Some(archive) => archive
            .earliest
            .map_or("-".to_owned(), |earliest| format!("{earliest:.0}")),
    }
}
