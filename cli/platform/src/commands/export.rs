//! `grid export`: the status of the exporter to NATS JetStream, as the partitions' leaders report it.

use clap::Subcommand;
use cli_shared::context::Context;
use cli_shared::output::{table, with_commas};
use data_pump::export::ExportStatus;
use processing_unit::Moment;
use serde::Serialize;

use crate::status::cluster::ClusterStatus;

/// The key under which a node with an exporter lists the partitions that it exports.
pub(crate) const ATTACHED_EXPORT: &str = "export";

/// `grid export …`
#[derive(Debug, Subcommand)]
pub(crate) enum ExportCommand {
    /// Show the export of each partition: state, lag, last gap and last error
    Status,
}

#[derive(Debug, Serialize)]
struct Entry {
    node_id: u64,
    #[serde(flatten)]
    status: ExportStatus,
}

#[derive(Debug, Default, Serialize)]
struct Document {
    /// Whether any node has an exporter.
    enabled: bool,
    partitions: Vec<Entry>,
    /// The partitions without a leader, or whose leader has no exporter.
    not_exported: Vec<u32>,
}

pub(crate) async fn run(context: &Context, command: ExportCommand) -> anyhow::Result<()> {
    let ExportCommand::Status = command;
    let cluster = ClusterStatus::fetch(&context.api()?).await?;
    let mut document = Document::default();
    for node in cluster.statuses() {
        let Some(attached) = node.attached.get(ATTACHED_EXPORT) else {
            continue;
        };
        document.enabled = true;
        let statuses: Vec<ExportStatus> = serde_json::from_value(attached.clone())?;
        let node_id = node.node_id;
        let entries = statuses.into_iter().map(|status| Entry { node_id, status });
        document.partitions.extend(entries);
    }
    let entries = &mut document.partitions;
    entries.sort_by_key(|entry| entry.status.partition);
    document.not_exported = cluster.partitions();
    (document.not_exported).retain(|id| entries.iter().all(|entry| entry.status.partition != *id));
    context.output.result(&document, || text(&document))
}

fn text(document: &Document) -> String {
    if !document.enabled {
        return "The exporter is off. Set export.nats_urls and export.events on every node."
            .to_owned();
    }
    let mut rows = table([
        "partition",
        "node",
        "state",
        "exported to",
        "entries behind",
        "lag",
        "last gap",
        "error",
    ]);
    let number = |number: Option<u64>| number.map_or("-".to_owned(), with_commas);
    for Entry { node_id, status } in &document.partitions {
        rows.add_row([
            status.partition.to_string(),
            node_id.to_string(),
            status.state.to_string(),
            number(status.exported_index),
            number(status.behind_entries),
            format!("{:.1} s", status.behind_ms as f64 / 1_000.0),
            status.last_gap.map_or("-".to_owned(), |gap| {
                format!("entries {} to {}", gap.first_index, gap.last_index)
            }),
            status.last_error.clone().unwrap_or_default(),
        ]);
    }
    let mut text = rows.to_string();
    let statuses = || document.partitions.iter().map(|entry| &entry.status);
    if let Some(at_ms) = statuses()
        .filter_map(|status| status.stream_lost_at_ms)
        .max()
    {
        let at = Moment::from_millis(at_ms);
        text.push_str(&format!(
            "\nAt {at} the stream had lost its events, and the export started over. Check the stream's limits and consumers."
        ));
    }
    if statuses().any(|status| status.is_pipelined == Some(false)) {
        text.push_str(
            "\nThis replicated stream takes one event per round trip. For batches, use NATS 2.12.1 or later, and set the stream's allow_atomic.",
        );
    }
    for partition in &document.not_exported {
        text.push_str(&format!(
            "\nPartition {partition} is not exported: it has no leader, or its leader lacks the [export] settings."
        ));
    }
    text
}
