//! Downloads the snapshots of all partitions, as of one moment, from their leaders.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use cli_shared::api::Api;
use cli_shared::failure::Failure;
use cli_shared::output::Output;
use indicatif::ProgressBar;
use tokio::io::AsyncWriteExt;

use crate::recovery::backup_sources::{self, Source};
use crate::recovery::restore_keys::private_file;

/// The backup fails after a period of this length without a byte of any partition. A node sends nothing while it writes a snapshot.
const STALL_WAIT: Duration = Duration::from_secs(900);
/// How long a download that has begun may be silent before the backup starts over.
const CHUNK_WAIT: Duration = Duration::from_secs(60);
/// How far in the future the common snapshot time is set. Every partition must receive the request before then.
pub(super) const MOMENT_AHEAD_MS: u64 = 2_000;
/// The maximum number of attempts to copy all partitions.
const COPY_ATTEMPTS_MAX: u32 = 5;

/// Copies all partitions as of one moment. If a leader fails meanwhile, starts over with a later moment.
pub(super) async fn copy_all(
    output: Output,
    api: &Api,
    directory: &Path,
) -> anyhow::Result<Vec<CopiedFile>> {
    let mut attempt = 1;
    loop {
        let (sources, now_ms) = backup_sources::find(api).await?;
        let moment = now_ms + MOMENT_AHEAD_MS;
        // A snapshot's size is known only once it is written, so the total grows.
        let bar = output.bar(0, "bytes copied");
        let mut copies = Vec::new();
        for source in &sources {
            copies.push(copy(api, source, moment, directory, &bar));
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
                for source in &sources {
                    remove_if_there(&directory.join(file_name(source.partition)))?;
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

/// Downloads a partition's snapshot as of `moment`.
async fn copy(
    api: &Api,
    source: &Source,
    moment: u64,
    directory: &Path,
    bar: &ProgressBar,
) -> anyhow::Result<CopiedFile> {
    let (partition, url) = (source.partition, &source.url);
    let name = file_name(partition);
    let path = directory.join(&name);
    let address = source.path(moment);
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
