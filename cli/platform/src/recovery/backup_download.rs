//! Downloads the snapshots of all partitions, as of one moment, from their leaders.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use cli_shared::api::Api;
use cli_shared::failure::Failure;
use cli_shared::output::Output;
use indicatif::ProgressBar;
use tokio::io::AsyncWriteExt;

use crate::recovery::restore_keys::private_file;
use crate::status::cluster::{self, ClusterStatus};

/// The backup fails after a period of this length without a byte of any partition. A node sends nothing while it writes a snapshot.
const STALL_WAIT: Duration = Duration::from_secs(900);
/// How long a download that has begun may be silent before the backup starts over.
const CHUNK_WAIT: Duration = Duration::from_secs(60);
/// How far in the future the common snapshot time is set. Every partition must receive the request before then.
const MOMENT_AHEAD_MS: u64 = 2_000;
/// How long a partition may be without a leader before the backup fails.
const LEADER_WAIT: Duration = Duration::from_secs(60);
const LEADER_PAUSE: Duration = Duration::from_millis(500);
/// The maximum number of attempts to copy all partitions.
const COPY_ATTEMPTS_MAX: u32 = 5;

/// The partitions' leaders, and the grid's time.
struct BackupSources {
    /// Each partition with the URL of its leader's gateway.
    gateways: Vec<(u32, String)>,
    clock_ms: u64,
}

/// Waits until every partition has a leader, so that a recent node restart does not fail the backup.
async fn sources(api: &Api) -> anyhow::Result<BackupSources> {
    let began = Instant::now();
    loop {
        let cluster = ClusterStatus::fetch(api).await?;
        let partitions = cluster.health.partitions.iter();
        let gateways = partitions.map(|health| {
            let leader = health.leader;
            let status = leader
                .and_then(|leader| cluster.statuses().find(|status| status.node_id == leader));
            let url = status.and_then(cluster::gateway_url);
            url.map(|url| (health.partition.0, url))
                .ok_or(health.partition.0)
        });
        match gateways.collect::<Result<Vec<_>, u32>>() {
            Ok(mut gateways) => {
                name_hosts(api, &cluster, &mut gateways).await?;
                let clocks = cluster.statuses().map(|status| status.clock_ms);
                let clock_ms = clocks.max().unwrap_or_default();
                return Ok(BackupSources { gateways, clock_ms });
            }
            Err(partition) if began.elapsed() > LEADER_WAIT => {
                let seconds = LEADER_WAIT.as_secs();
                let text = format!(
                    "partition {partition} has had no leader for {seconds} seconds; see `grid doctor`"
                );
                return Err(Failure::Unreachable(text).into());
            }
            Err(_) => tokio::time::sleep(LEADER_PAUSE).await,
        }
    }
}

/// A gateway that listens on all addresses reports no usable host. Its node's peer address names the machine.
async fn name_hosts(
    api: &Api,
    cluster: &ClusterStatus,
    gateways: &mut [(u32, String)],
) -> anyhow::Result<()> {
    if gateways
        .iter()
        .all(|(_, url)| at_host_of(url, ":").is_none())
    {
        return Ok(());
    }
    let members: serde_json::Value = api.get("/admin/v1/members").await?;
    for ((_, url), health) in gateways.iter_mut().zip(&cluster.health.partitions) {
        let mut nodes = members["nodes"].as_array().into_iter().flatten();
        let leader = nodes.find(|node| node["node_id"].as_u64() == health.leader);
        if let Some(named) = leader.and_then(|node| at_host_of(url, node["peer_address"].as_str()?))
        {
            *url = named;
        }
    }
    Ok(())
}

/// The URL with the host of `peer_address`; `None` if the URL names a host already.
fn at_host_of(url: &str, peer_address: &str) -> Option<String> {
    let port = ["http://0.0.0.0:", "http://[::]:"]
        .iter()
        .find_map(|any| url.strip_prefix(any))?;
    Some(format!(
        "http://{}:{port}",
        peer_address.rsplit_once(':')?.0
    ))
}

/// Copies all partitions as of one moment. If a leader fails meanwhile, starts over with a later moment.
pub(super) async fn copy_all(
    output: Output,
    api: &Api,
    directory: &Path,
) -> anyhow::Result<Vec<CopiedFile>> {
    let mut attempt = 1;
    loop {
        let BackupSources { gateways, clock_ms } = sources(api).await?;
        let moment = clock_ms + MOMENT_AHEAD_MS;
        // A snapshot's size is known only once it is written, so the total grows.
        let bar = output.bar(0, "bytes copied");
        let mut copies = Vec::new();
        for (partition, url) in &gateways {
            copies.push(copy(api, url, (*partition, moment), directory, &bar));
        }
        // Concurrently, because every partition must receive its request before the moment passes.
        let copies = tokio::select! {
            copies = futures_util::future::try_join_all(copies) => copies,
            failure = stall(&bar) => Err(failure.into()),
        };
        bar.finish_and_clear();
        match copies {
            Err(error) if attempt < COPY_ATTEMPTS_MAX && is_request_error(&error) => {
                tracing::info!(attempt, "the download restarts: {error:#}");
                for (partition, _) in &gateways {
                    remove_if_there(&directory.join(file_name(*partition)))?;
                }
                attempt += 1;
            }
            copies => return copies,
        }
    }
}

/// Completes only when the downloads make no progress.
async fn stall(bar: &ProgressBar) -> Failure {
    loop {
        let before = bar.position();
        tokio::time::sleep(STALL_WAIT).await;
        if bar.position() == before {
            let seconds = STALL_WAIT.as_secs();
            return Failure::Unreachable(format!(
                "no node has sent a snapshot for {seconds} seconds; see `grid doctor`"
            ));
        }
    }
}

/// Whether the error came from a request to a node, rather than from the local disk.
fn is_request_error(error: &anyhow::Error) -> bool {
    error
        .chain()
        .any(|cause| cause.is::<reqwest::Error>() || cause.is::<tokio::time::error::Elapsed>())
}

pub(crate) fn file_name(partition: u32) -> String {
    format!("p{partition}.snap")
}

fn remove_if_there(path: &Path) -> anyhow::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(error).with_context(|| format!("cannot remove {}", path.display()))
        }
        _ => Ok(()),
    }
}

/// A downloaded snapshot.
pub(super) struct CopiedFile {
    pub(super) partition: u32,
    pub(super) name: String,
    pub(super) bytes: u64,
    pub(super) blake3: String,
}

/// Downloads a partition's snapshot as of `moment` from its leader's gateway.
async fn copy(
    api: &Api,
    url: &str,
    (partition, moment): (u32, u64),
    directory: &Path,
    bar: &ProgressBar,
) -> anyhow::Result<CopiedFile> {
    let name = file_name(partition);
    let path = directory.join(&name);
    let address = format!("/admin/v1/partitions/{partition}/snapshot?at={moment}");
    let mut response = api
        .fetch(url, &address, Duration::MAX)
        .await
        .with_context(|| format!("partition {partition} cannot be read from {url}"))?;
    bar.inc_length(response.content_length().unwrap_or(0));
    let mut file = tokio::fs::File::from_std(private_file(&path)?);
    let mut hasher = blake3::Hasher::new();
    let mut bytes = 0;
    let silent = || format!("{url} has stopped sending partition {partition}");
    while let Some(chunk) = tokio::time::timeout(CHUNK_WAIT, response.chunk())
        .await
        .with_context(silent)??
    {
        file.write_all(&chunk).await?;
        bar.inc(chunk.len() as u64);
        hasher.update(&chunk);
        bytes += chunk.len() as u64;
    }
    // Only a flush reports the error of the last write.
    file.flush().await?;
    file.sync_all().await?;
    Ok(CopiedFile {
        partition,
        name,
        bytes,
        blake3: hasher.finalize().to_hex().to_string(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gateway_on_all_addresses_is_reached_at_its_nodes_host() {
        let named = at_host_of("http://0.0.0.0:7700", "node-1.grid:7800");
        assert_eq!(named.as_deref(), Some("http://node-1.grid:7700"));
        let named = at_host_of("http://[::]:7700", "[fd00::1]:7800");
        assert_eq!(named.as_deref(), Some("http://[fd00::1]:7700"));
        assert_eq!(at_host_of("http://10.0.0.0:7700", "other:7800"), None);
    }
}
