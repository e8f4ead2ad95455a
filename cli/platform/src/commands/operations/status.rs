//! `grid status`: shows the health of the grid, its nodes and its partitions, and the database's lag.

use std::time::Duration;

use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{clear_screen, comma_separated, counted, plain, table, with_commas};
use comfy_table::{Cell, Color};
use data_pump::database::explain;
use data_pump::verify::{DatabaseError, DeadLetter, SqlCheckpoint, Verifier};
use grid::health::{HealthState, NodeHealth, PartitionHealth};
use grid::{ClockJump, GatewayEntry, NodeReport};
use grid_core::PartitionId;
use serde::Serialize;

use crate::recovery::outbox_hold::Hold;
use crate::status::cluster::{self, ClusterStatus};
use crate::supervise::start_failure_in;

/// The most dead-lettered changes that are counted one by one.
const DEAD_LETTERS_MAX: u32 = 1_000;
/// The timeout for the database. After it, the grid's status is shown without the database's.
const DATABASE_WAIT: Duration = Duration::from_secs(5);
/// Reasons that the text shows; the JSON has all.
const REASONS_MAX: usize = 12;

/// `grid status`
#[derive(Debug, Args)]
pub(crate) struct StatusArgs {
    /// Refresh the status every two seconds, or at the given interval
    #[arg(long, value_name = "SECONDS", num_args = 0..=1, default_missing_value = "2",
        value_parser = clap::value_parser!(u64).range(1..=3600))]
    watch: Option<u64>,
}

/// The state, checkpoints and dead letters read from the database.
#[derive(Debug, Serialize)]
struct DatabaseStatus {
    state: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    checkpoints: Vec<SqlCheckpoint>,
    dead_letters: Vec<DeadLetter>,
}

/// The `--json` output.
#[derive(Debug, Serialize)]
struct Document {
    state: HealthState,
    #[serde(skip_serializing_if = "Option::is_none")]
    hold: Option<Hold>,
    #[serde(flatten)]
    cluster: ClusterStatus,
    /// The standalone gateways.
    gateways: Vec<GatewayEntry>,
    /// Nodes that `grid up` cannot start.
    not_started: Vec<NotStarted>,
    database: DatabaseStatus,
}

/// A node of this machine's grid that does not start.
#[derive(Debug, Serialize)]
struct NotStarted {
    node_id: u64,
    /// The node's own error message.
    reason: String,
}

impl DatabaseStatus {
    fn absent(state: &'static str, error: Option<String>) -> Self {
        Self {
            state,
            error,
            checkpoints: Vec::new(),
            dead_letters: Vec::new(),
        }
    }

    async fn read(url: Option<&str>) -> Self {
        let Some(url) = url else {
            return Self::absent("none", None);
        };
        let error = match tokio::time::timeout(DATABASE_WAIT, Self::fetch(url)).await {
            Ok(Ok(written)) => return written,
            Ok(Err(error)) => explain(&error),
            Err(_) => format!("no answer within {} s", DATABASE_WAIT.as_secs()),
        };
        Self::absent("unreachable", Some(error))
    }

    async fn fetch(url: &str) -> Result<Self, DatabaseError> {
        let mut verifier = Verifier::connect(url).await?;
        // A database that no pump has written to yet has no tables.
        let (checkpoints, dead_letters) = match verifier.has_schema().await? {
            true => (
                verifier.checkpoints().await?,
                verifier.dead_letters(DEAD_LETTERS_MAX).await?,
            ),
            false => (Vec::new(), Vec::new()),
        };
        verifier.pause().await;
        Ok(Self {
            state: "running",
            error: None,
            checkpoints,
            dead_letters,
        })
    }

    fn index_of(&self, partition: u32) -> Option<u64> {
        self.checkpoints
            .iter()
            .find(|row| u32::try_from(row.partition) == Ok(partition))
            .and_then(|row| u64::try_from(row.applied_index).ok())
    }
}

/// Fetches the status from one gateway, which queries every node.
pub(crate) async fn run(context: &Context, args: StatusArgs) -> anyhow::Result<()> {
    let api = context.api()?;
    let Some(seconds) = args.watch else {
        let document = read(context, &api).await?;
        return context.output.coloured(&document, || text(&document));
    };
    let mut ticks = tokio::time::interval(Duration::from_secs(seconds));
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        match read(context, &api).await {
            Ok(document) => context.output.coloured(&document, || {
                format!("{}{}", clear_screen(), text(&document))
            })?,
            // With --watch, keep polling until the grid is reachable again.
            Err(error) if matches!(error.downcast_ref(), Some(Failure::Unreachable(_))) => {
                if !context.output.json {
                    let text = || format!("{}{error:#}", clear_screen());
                    context.output.coloured(&(), text)?;
                }
            }
            Err(error) => return Err(error),
        }
    }
}

async fn read(context: &Context, api: &Api) -> anyhow::Result<Document> {
    let cluster = ClusterStatus::fetch(api).await?;
    let database = DatabaseStatus::read(context.database_url(None)?.as_deref()).await;
    Ok(Document {
        state: cluster.health.state,
        hold: Hold::of(&cluster),
        gateways: cluster.gateways(),
        not_started: not_started(context, &cluster),
        cluster,
        database,
    })
}

/// The startup errors recorded on this machine for nodes that do not answer.
fn not_started(context: &Context, cluster: &ClusterStatus) -> Vec<NotStarted> {
    let Some(data_dir) = context.local_data_dir() else {
        return Vec::new();
    };
    let silent = cluster.nodes.iter().filter(|node| node.status.is_none());
    silent
        .filter_map(|node| {
            Some(NotStarted {
                node_id: node.node_id,
                reason: start_failure_in(&data_dir.node(node.node_id), "node")?,
            })
        })
        .collect()
}

/// A state, coloured on a terminal.
pub(crate) fn state_cell(state: HealthState) -> Cell {
    Cell::new(state).fg(match state {
        HealthState::Healthy => Color::Green,
        HealthState::Degraded => Color::Yellow,
        HealthState::ReadOnly | HealthState::Unavailable => Color::Red,
    })
}

fn mebibytes(bytes: u64) -> String {
    format!("{} MiB", with_commas(bytes >> 20))
}

fn dash(text: Option<String>) -> String {
    text.unwrap_or_else(|| "-".to_owned())
}

fn text(document: &Document) -> String {
    let Document {
        cluster, database, ..
    } = document;
    let mut nodes = table([
        "node",
        "state",
        "version",
        "up",
        "leads",
        "memory",
        "log",
        "disk free",
        "slowest sync",
        "clock",
    ]);
    for report in &cluster.nodes {
        let health = cluster
            .health
            .nodes
            .iter()
            .find(|node| node.node_id == report.node_id);
        if let Some(health) = health {
            nodes.add_row(node_row(report, health));
        }
    }
    let mut partitions = table([
        "partition",
        "state",
        "leader",
        "term",
        "applied",
        "lag",
        "in SQL",
        "behind",
        "queue",
        "moving",
    ]);
    for health in &cluster.health.partitions {
        partitions.add_row(partition_row(cluster, database, health));
    }
    let hold = document.hold.map_or("", Hold::paragraph);
    let state = match document.hold {
        Some(Hold::OutOfService) => "out of service".to_owned(),
        _ => document.state.to_string(),
    };
    let mut text = format!("the grid is {state}\n\n{hold}{nodes}\n\n{partitions}\n\n");
    // This part quotes text from other processes, so its control characters are escaped. Only the tables have colours.
    let mut rest = String::new();
    if 2 * cluster.statuses().count() <= cluster.nodes.len() {
        rest.push_str("this gateway reaches no majority, and may itself be cut off: also ask another node's gateway with --url\n");
    }
    for NotStarted { node_id, reason } in &document.not_started {
        rest.push_str(&format!("node {node_id} was not started: {reason}\n"));
    }
    rest.push_str(&reasons(cluster));
    rest.push_str(&feature_level(cluster));
    rest.push_str(&gateways(&document.gateways));
    rest.push_str(&rejected_connections(cluster));
    rest.push_str(&pump_text(cluster, database));
    text.push_str(&plain(&rest));
    text
}

fn node_row(report: &NodeReport, health: &NodeHealth) -> Vec<Cell> {
    let mut row = vec![Cell::new(report.node_id), state_cell(health.state)];
    let Some(status) = &report.status else {
        return row;
    };
    let wal = &status.wal;
    row.extend([
        Cell::new(&status.version),
        Cell::new(duration(status.uptime_ms)),
        Cell::new(health.leads),
        Cell::new(dash(status.memory.as_ref().map(|memory| {
            format!("{} %", memory.used_bytes * 100 / memory.limit_bytes.max(1))
        }))),
        Cell::new(mebibytes(wal.bytes)),
        Cell::new(dash(wal.disk_free_bytes.map(mebibytes))),
        Cell::new(format!("{:.1} ms", wal.slowest_sync_us as f64 / 1_000.0)),
        Cell::new(dash(report.clock_ahead_ms.map(|ms| format!("{ms:+} ms")))),
    ]);
    row
}

fn duration(ms: u64) -> String {
    let seconds = ms / 1_000;
    match seconds {
        0..120 => format!("{seconds} s"),
        120..7_200 => format!("{} min", seconds / 60),
        7_200..172_800 => format!("{} h", seconds / 3_600),
        _ => format!("{} d", seconds / 86_400),
    }
}

fn partition_row(
    cluster: &ClusterStatus,
    database: &DatabaseStatus,
    health: &PartitionHealth,
) -> Vec<Cell> {
    let PartitionId(partition) = health.partition;
    let leading = cluster
        .leaders()
        .find(|(node, replica)| Some(*node) == health.leader && replica.partition.0 == partition)
        .map(|(_, replica)| replica);
    let applied = leading.map(|replica| replica.applied_index);
    let in_sql = database.index_of(partition);
    let behind = applied
        .zip(in_sql)
        .map(|(applied, in_sql)| with_commas(applied.saturating_sub(in_sql)));
    let lag = health.lag_entries.values().max().copied();
    let moving = health
        .moving
        .as_ref()
        .map(|moving| match moving.joining.is_empty() {
            true => "voters change".to_owned(),
            false => format!("to node {}", comma_separated(&moving.joining)),
        });
    vec![
        Cell::new(partition),
        state_cell(health.state),
        Cell::new(dash(health.leader.map(|node| format!("node {node}")))),
        Cell::new(health.term),
        Cell::new(dash(applied.map(with_commas))),
        Cell::new(dash(lag.map(with_commas))),
        Cell::new(dash(in_sql.map(with_commas))),
        Cell::new(dash(behind)),
        Cell::new(dash(
            leading.map(|replica| replica.proposal_queue.to_string()),
        )),
        Cell::new(moving.unwrap_or_default()),
    ]
}

fn reasons(cluster: &ClusterStatus) -> String {
    let health = &cluster.health;
    let nodes = health.nodes.iter().flat_map(|node| {
        let id = node.node_id;
        node.reasons
            .iter()
            .map(move |reason| format!("node {id}: {reason}"))
    });
    let partitions = health.partitions.iter().flat_map(|partition| {
        let id = partition.partition;
        let reasons = partition.reasons.iter();
        reasons.map(move |reason| format!("partition {id}: {reason}"))
    });
    let all: Vec<String> = nodes.chain(partitions).collect();
    if all.is_empty() {
        return String::new();
    }
    let mut text = String::new();
    for reason in all.iter().take(REASONS_MAX) {
        text.push_str(&format!("{reason}\n"));
    }
    if all.len() > REASONS_MAX {
        text.push_str(&format!("... and {} more\n", all.len() - REASONS_MAX));
    }
    if cluster.statuses().any(|status| status.clock_jump.is_some()) {
        text.push_str(&format!("{}\n", ClockJump::REMEDY));
    }
    text.push_str("`grid doctor` suggests remedies.\n\n");
    text
}

fn feature_level(cluster: &ClusterStatus) -> String {
    match cluster::feature_levels(cluster.statuses()) {
        Some((active, supported)) if supported > active => {
            format!("feature level: {active}; the nodes that answer support {supported}\n")
        }
        Some((active, _)) => format!("feature level: {active}\n"),
        None => String::new(),
    }
}

fn gateways(gateways: &[GatewayEntry]) -> String {
    let line = |gateway: &GatewayEntry| {
        let (url, version) = (&gateway.url, &gateway.version);
        format!("gateway in a process of its own: {url}, version {version}\n")
    };
    gateways.iter().map(line).collect()
}

/// Summarises the database and the pumps of all nodes.
fn pump_text(cluster: &ClusterStatus, database: &DatabaseStatus) -> String {
    let writers = cluster::active_writers(cluster.statuses());
    let mut text = match (database.state, &database.error) {
        ("running", _) => format!(
            "database: running, {} dead-lettered\n",
            counted(database.dead_letters.len(), "change")
        ),
        (state, Some(error)) => format!("database: {state} ({error})\n"),
        ("none", None)
            if cluster
                .statuses()
                .any(|status| cluster::pump(status).is_some()) =>
        {
            "database: not checked, because its URL is not configured here\n".to_owned()
        }
        (state, None) => format!("database: {state}\n"),
    };
    if !writers.is_empty() {
        let behind = writers
            .iter()
            .filter_map(|(_, writer)| writer.behind_entries);
        let oldest_ms = writers.iter().map(|(_, writer)| writer.behind_ms).max();
        text.push_str(&format!(
            "pump: {}, a backlog of {} in the log; the oldest change waits {} ms\n",
            counted(writers.len(), "active writer"),
            with_commas(behind.sum()),
            oldest_ms.unwrap_or(0)
        ));
    }
    for (node, writer) in &writers {
        if let Some(error) = &writer.last_error {
            let (partition, stuck) = (writer.partition, if writer.stuck { ", STUCK" } else { "" });
            text.push_str(&format!(
                "pump of partition {partition} on node {node}{stuck}: {error}\n"
            ));
        }
    }
    text
}

/// Lists rejected connections between nodes, and connections from clients that were not nodes.
fn rejected_connections(cluster: &ClusterStatus) -> String {
    let mut text = String::new();
    for node in &cluster.nodes {
        let Some(status) = &node.status else {
            continue;
        };
        for refusal in &status.refusals {
            text.push_str(&format!(
                "node {} has no connection to {refusal}\n",
                node.node_id
            ));
        }
        if !status.refused_connections.is_empty() {
            let refused = status.refused_connections.iter();
            text.push_str(&format!(
                "node {} refused or dropped connections: {}\n",
                node.node_id,
                comma_separated(refused.map(|(reason, count)| format!("{count} × {reason}")))
            ));
        }
    }
    text.push_str(match cluster.statuses().all(|status| status.encrypted) {
        true => "between nodes: mutual TLS\n",
        false => "between nodes: plain text\n",
    });
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_from_nodes_are_escaped() {
        let health = grid::health::assess(&[], 0);
        let document = Document {
            hold: None,
            state: health.state,
            cluster: ClusterStatus {
                node_id: 1,
                health,
                nodes: Vec::new(),
            },
            gateways: Vec::new(),
            not_started: vec![NotStarted {
                node_id: 1,
                reason: "\u{1b}[2J".to_owned(),
            }],
            database: DatabaseStatus::absent("none", None),
        };
        let shown = text(&document);
        assert!(shown.contains("was not started: \\u{1b}[2J"), "{shown:?}");
    }
}
