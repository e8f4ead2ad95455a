//! Collects observations: each node's status from its own gateway, the cluster status from one gateway, and the database's state.
//!
//! Querying each node directly distinguishes a dead node from one that its peers cannot reach.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use cli_shared::api::{Api, Problem, RequestError};
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::rolling::millis;
use cli_shared::tls;
use data_pump::database::AccessError;
use data_pump::verify::{DatabaseError, Verifier};
use grid::time::now_ms;
use grid::{NodeReport, NodeStatus, health};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::observations::{
    DatabaseObservation, GatewayAnswer, NodeObservation, Observations, UnitListing,
    unreachable_peers,
};
use super::suspended;
use crate::application::CliApplication;
use crate::status::cluster::{self, ClusterStatus};
use crate::status::jobs::read_local;
use crate::supervise::start_failure_in;

/// The timeout of a gateway request. A gateway answers for its own node locally, and waits up to two seconds for the others.
const GATEWAY_WAIT: Duration = Duration::from_secs(4);
const DATABASE_WAIT: Duration = Duration::from_secs(5);
/// The pause between two listings of the units. A change or a migration without progress in this time is reported.
const PROGRESS_WAIT: Duration = Duration::from_secs(2);
/// The most dead-lettered changes that are counted.
const DEAD_LETTERS_MAX: u32 = 1_000;
const EXAMPLES_MAX: usize = 3;

#[derive(Debug, Deserialize)]
struct OwnNode {
    node_id: u64,
    status: NodeStatus,
}

/// One gateway's answer.
struct GatewayProbe {
    url: String,
    answer: GatewayAnswer,
    node: Option<OwnNode>,
    clock_ahead_ms: Option<(i64, u64)>,
    /// Set if the gateway responded but denied access.
    denied: Option<Problem>,
}

pub(crate) async fn gather(
    apps: &dyn CliApplication,
    context: &Context,
) -> anyhow::Result<Observations> {
    let api = context.api()?;
    let urls = context.gateways()?;
    let (mut probes, database) = tokio::join!(
        probe_all(&api, urls),
        probe_database(context.database_url(None)?)
    );
    if let Some(denied) = probes.iter_mut().find_map(|probe| probe.denied.take()) {
        return Err(Failure::refused(&denied.code, denied.detail).into());
    }
    // The node that reaches the most peers has the best view.
    probes.sort_by_key(|probe| {
        probe
            .node
            .as_ref()
            .map(|node| unreachable_peers(&node.status).len())
    });
    let cluster = fetch_from_any(&api, &probes, "/admin/v1/status").await;
    let members: Option<Value> = fetch_from_any(&api, &probes, "/admin/v1/members").await;
    // Gateways of older builds lack these routes.
    let (unread, of_apps, suspended, (earlier_units, units)) = tokio::join!(
        fetch_from_any(&api, &probes, "/admin/v1/letters/unread"),
        async { fetch_from_any(&api, &probes, apps.checks().route?).await },
        fetch_from_any(&api, &probes, suspended::STALE_PATH),
        list_units(&api, &probes)
    );
    // Also probe the gateways that were not named but appear in the cluster status.
    let more = known_gateways(context, cluster.as_ref(), &probes);
    probes.extend(probe_all(&api, more).await);

    let mut nodes: BTreeMap<u64, NodeObservation> = BTreeMap::new();
    for report in cluster.iter().flat_map(|cluster| &cluster.nodes) {
        let observed = NodeObservation {
            gateway_url: report.status.as_ref().and_then(cluster::gateway_url),
            status: report.status.clone(),
            clock_ahead_ms: relayed_clock(report, cluster.as_ref(), &probes),
            ..NodeObservation::default()
        };
        nodes.insert(report.node_id, observed);
    }
    let by_file = gateways_of_file(context)?;
    let remaining = remaining_node(&nodes, &probes);
    let mut failures = Vec::new();
    for probe in probes {
        let id = match &probe.node {
            Some(node) => Some(node.node_id),
            None => by_file
                .get(&probe.url)
                .copied()
                .or_else(|| node_with_gateway(&nodes, &probe.url))
                .or(remaining),
        };
        let Some(id) = id else {
            if let GatewayAnswer::Refused(why) | GatewayAnswer::Silent(why) = probe.answer {
                failures.push(format!("{}: {why}", probe.url));
            }
            continue;
        };
        let observed = nodes.entry(id).or_default();
        observed.gateway_url = Some(probe.url);
        observed.gateway = probe.answer;
        observed.clock_ahead_ms = probe.clock_ahead_ms;
        if let Some(node) = probe.node {
            observed.status = Some(node.status);
        }
    }
    if nodes.is_empty() && !failures.is_empty() {
        return Err(Failure::Unreachable(failures.join("; ")).into());
    }
    for failure in failures {
        tracing::warn!("{failure}");
    }
    let members = members.iter().filter_map(|map| map["nodes"].as_array());
    for removed in members.flatten().filter(|node| node["state"] == "removed") {
        nodes.retain(|id, _| removed["node_id"] != *id);
    }
    if let Some(data_dir) = context.local_data_dir() {
        add_local_facts(data_dir, &mut nodes)?;
    }
    Ok(Observations {
        app_checks: apps.checks(),
        app_response: of_apps.unwrap_or(Value::Null),
        health: assess(&nodes, cluster.as_ref(), context)?,
        nodes,
        database,
        unread: unread.unwrap_or_default(),
        suspended: suspended.unwrap_or_default(),
        units,
        earlier_units,
        local_jobs: read_local(context.data_dir.path()).unwrap_or_default(),
        ignores_grace: false,
        is_for_production: false,
    })
}

/// What only the data directory of `grid up` records.
fn add_local_facts(
    data_dir: &cli_shared::data_dir::DataDir,
    nodes: &mut BTreeMap<u64, NodeObservation>,
) -> anyhow::Result<()> {
    let file = data_dir.read()?;
    for (id, observed) in nodes {
        observed.start_failure = start_failure_in(&data_dir.node(*id), "node");
        let known = file
            .iter()
            .flat_map(|file| &file.nodes)
            .find(|node| node.id == *id);
        observed.is_supervised = known.is_some();
        observed.joined_here = known.is_some_and(|node| node.joined.is_some());
    }
    Ok(())
}

/// Computes the grid's health from each node's own report, which a partitioned node cannot send to its peers.
fn assess(
    nodes: &BTreeMap<u64, NodeObservation>,
    cluster: Option<&ClusterStatus>,
    context: &Context,
) -> anyhow::Result<health::GridHealth> {
    let reports: Vec<NodeReport> = nodes
        .iter()
        .map(|(&node_id, observed)| NodeReport {
            node_id,
            status: observed.status.clone(),
            round_trip_ms: None,
            clock_ahead_ms: None,
        })
        .collect();
    let partitions = match cluster {
        Some(cluster) => u32::try_from(cluster.health.partitions.len()).unwrap_or(u32::MAX),
        None => context.data_dir.read()?.map_or(0, |file| file.partitions),
    };
    Ok(health::assess(&reports, partitions))
}

fn gateways_of_file(context: &Context) -> anyhow::Result<BTreeMap<String, u64>> {
    let file = context.data_dir.read()?;
    let nodes = file.iter().flat_map(|file| &file.nodes);
    Ok(nodes.map(|node| (node.gateway_url(), node.id)).collect())
}

/// The one node without a status, if its gateway must be the one that timed out: all other nodes and gateways have answered.
fn remaining_node(nodes: &BTreeMap<u64, NodeObservation>, probes: &[GatewayProbe]) -> Option<u64> {
    let has_answered = |id: u64| {
        probes
            .iter()
            .flat_map(|probe| &probe.node)
            .any(|node| node.node_id == id)
    };
    let others: Vec<_> = nodes.iter().filter(|(id, _)| !has_answered(**id)).collect();
    let failed: Vec<_> = probes
        .iter()
        .filter(|probe| probe.node.is_none())
        .map(|probe| &probe.answer)
        .collect();
    match (&others[..], &failed[..]) {
        ([(id, node)], [GatewayAnswer::Silent(_)]) if node.status.is_none() => Some(**id),
        _ => None,
    }
}

fn node_with_gateway(nodes: &BTreeMap<u64, NodeObservation>, url: &str) -> Option<u64> {
    nodes
        .iter()
        .find(|(_, observed)| {
            let gateway = observed.status.as_ref().and_then(cluster::gateway);
            let tls_url = gateway.and_then(|gateway| gateway.tls_url);
            [observed.gateway_url.as_deref(), tls_url.as_deref()].contains(&Some(url))
        })
        .map(|(id, _)| *id)
}

/// The nodes report their plain listeners. Those are probed only if the operator has named one of them: after TLS they would expose
/// the token, and behind a tunnel they are out of reach, or some other program's port on this machine.
fn known_gateways(
    context: &Context,
    cluster: Option<&ClusterStatus>,
    probes: &[GatewayProbe],
) -> Vec<String> {
    let known = cluster.into_iter().flat_map(ClusterStatus::statuses);
    let (named, others): (Vec<String>, Vec<String>) = known
        .filter_map(cluster::gateway_url)
        .filter(|url| context.local_data_dir().is_some() || !tls::is_local(url))
        .partition(|url| probes.iter().any(|probe| probe.url == *url));
    if named.is_empty() { Vec::new() } else { others }
}

/// A node's clock against this machine's, by way of a node that was probed directly.
fn relayed_clock(
    report: &NodeReport,
    cluster: Option<&ClusterStatus>,
    probes: &[GatewayProbe],
) -> Option<(i64, u64)> {
    probes.iter().find_map(|probe| {
        let (id, (ahead, round_trip)) = (probe.node.as_ref()?.node_id, probe.clock_ahead_ms?);
        let probed = cluster?.nodes.iter().find(|other| other.node_id == id)?;
        let apart = report.clock_ahead_ms?.checked_sub(probed.clock_ahead_ms?)?;
        let slowest = report.round_trip_ms.max(probed.round_trip_ms)?;
        Some((ahead.saturating_add(apart), slowest.max(round_trip)))
    })
}

async fn probe_all(api: &Api, urls: Vec<String>) -> Vec<GatewayProbe> {
    futures_util::future::join_all(urls.into_iter().map(|url| probe(api, url))).await
}

async fn probe(api: &Api, url: String) -> GatewayProbe {
    let (sent_ms, started) = (now_ms(), Instant::now());
    let response = api
        .get_once::<OwnNode>(&url, "/admin/v1/node", GATEWAY_WAIT)
        .await;
    let mut probe = GatewayProbe {
        url,
        answer: GatewayAnswer::Answered,
        node: None,
        clock_ahead_ms: None,
        denied: None,
    };
    match response {
        Ok(node) => {
            let round_trip = millis(started.elapsed());
            let here = i128::from(sent_ms) + i128::from(round_trip / 2);
            let ahead = i64::try_from(i128::from(node.status.clock_ms) - here).ok();
            probe.clock_ahead_ms = ahead.map(|ahead| (ahead, round_trip));
            probe.node = Some(node);
        }
        Err(RequestError::TimedOut(why)) => probe.answer = GatewayAnswer::Silent(why),
        Err(RequestError::Refused(why) | RequestError::Tls(why)) => {
            probe.answer = GatewayAnswer::Refused(why);
        }
        Err(RequestError::Denied { problem, .. }) => probe.denied = Some(problem),
    }
    probe
}

/// The response of the first gateway that answers `path`.
async fn fetch_from_any<T: DeserializeOwned>(
    api: &Api,
    probes: &[GatewayProbe],
    path: &str,
) -> Option<T> {
    for probe in probes.iter().filter(|probe| probe.node.is_some()) {
        if let Ok(body) = api.get_once(&probe.url, path, GATEWAY_WAIT).await {
            return Some(body);
        }
    }
    None
}

/// An earlier and the latest listing of the deployed units. It lists twice only if a unit has unfinished work.
async fn list_units(
    api: &Api,
    probes: &[GatewayProbe],
) -> (Option<UnitListing>, Option<UnitListing>) {
    let list = || async move {
        let (units, spaces) = tokio::join!(
            Box::pin(fetch_from_any::<UnitListing>(
                api,
                probes,
                "/admin/v1/units"
            )),
            Box::pin(fetch_from_any::<UnitListing>(
                api,
                probes,
                "/admin/v1/spaces"
            ))
        );
        units.map(|units| units.with_spaces(spaces))
    };
    let first = list().await;
    if !first.as_ref().is_some_and(UnitListing::has_unfinished_work) {
        return (None, first);
    }
    tokio::time::sleep(PROGRESS_WAIT).await;
    match list().await {
        None => (None, first),
        second => (first, second),
    }
}

pub(super) async fn probe_database(url: Option<String>) -> DatabaseObservation {
    let Some(url) = url else {
        return DatabaseObservation::Unknown;
    };
    let query = async {
        let mut verifier = Verifier::connect(&url).await?;
        // A database that no pump has written to yet has no tables, and nothing dead-lettered.
        let dead_letters = match verifier.has_schema().await? {
            true => verifier.dead_letters(DEAD_LETTERS_MAX).await?,
            false => Vec::new(),
        };
        // A role that may not read the size has still reached the database.
        let size = verifier.size().await.unwrap_or_else(|error| {
            tracing::warn!(%error, "the database's growth is not checked");
            None
        });
        verifier.pause().await;
        Ok::<_, DatabaseError>((dead_letters, size))
    };
    match tokio::time::timeout(DATABASE_WAIT, query).await {
        Ok(Ok((dead_letters, size))) => DatabaseObservation::Running {
            size,
            dead_lettered: dead_letters.len(),
            examples: dead_letters
                .iter()
                .take(EXAMPLES_MAX)
                .map(|dead_letter| {
                    format!(
                        "{dead_letter}: {} ({})",
                        dead_letter.reason, dead_letter.error
                    )
                })
                .collect(),
        },
        Ok(Err(error)) => match AccessError::of(&error) {
            Some(access_error) => DatabaseObservation::Refuses(access_error, error.to_string()),
            None => DatabaseObservation::Unreachable(error.to_string()),
        },
        Err(_) => DatabaseObservation::Unreachable(format!(
            "no answer within {} s",
            DATABASE_WAIT.as_secs()
        )),
    }
}
