//! The task that moves purchase records from a gateway to the spool, and from there to the database.
//!
//! Spooling never waits for an upload. Otherwise a slow database or a long backlog would overflow the gateway's buffer.

use std::io;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use app_projections::purchases::{Purchase, Records};
use data_pump::pump::spool_files::{self, blocking_io};
use grid::jobs::{Job, JobSpec, Jobs};
use tokio::sync::{Mutex, watch};
use tokio::task::spawn_blocking;
use uuid::Uuid;

use super::spool::{BatchReader, Spool};

/// How often records are spooled and uploaded, and how often a failed batch is retried.
pub(super) const PERIOD: Duration = Duration::from_secs(1);
/// How long a shutdown waits for the last records to be written.
const SHUTDOWN_WAIT: Duration = Duration::from_secs(2);

static SPOOL: JobSpec = JobSpec::new(
    "purchase_spool",
    "keeps the purchase log in files until the database has it",
    "check the free space and permissions of the named folder; if it is full, check the database with `grid pump status`. \
     A failed write is reported until the next record is written",
);

/// The lock keeps a rotation from closing the file during an append. Those records would miss the upload.
type SharedSpool = Arc<Mutex<Spool>>;

/// The receiver of uploads.
pub(crate) trait Destination {
    /// Returns whether all records were stored.
    async fn store(&self, records: &Records) -> bool;
}

#[derive(Clone, Copy)]
enum OnFailure {
    Retry,
    /// The remaining files stay, for a handover or the next start.
    Stop,
}

/// Spools and uploads records until `stop`, then flushes the rest. `take` returns the records since its previous call.
pub(crate) async fn spool_and_upload(
    destination: impl Destination,
    mut stop: watch::Receiver<bool>,
    folder: PathBuf,
    take: impl Fn() -> Vec<Purchase>,
    jobs: Jobs,
) {
    let [writing, reading] = ["writing", "reading"].map(|part| jobs.register_for(&SPOOL, part));
    let spool = Arc::new(Mutex::new(Spool { folder }));
    let (spooled, mut awaited) = watch::channel(());
    let spool_new_records = || async {
        let (spool, job) = (Arc::clone(&spool).lock_owned().await, writing.clone());
        let purchases = take();
        if let Err(error) = spawn_blocking(move || append(&spool, &purchases, &job)).await {
            writing.failed(error);
        }
    };
    let spooling = async {
        loop {
            tokio::time::sleep(PERIOD).await;
            spool_new_records().await;
            spooled.send_replace(());
        }
    };
    let uploading = async {
        while awaited.changed().await.is_ok() {
            upload(&destination, &spool, OnFailure::Retry, &reading).await;
        }
    };
    tokio::select! {
        _ = stop.wait_for(|stop| *stop) => {}
        () = spooling => {}
        () = uploading => {}
    }
    spool_new_records().await;
    let flushing = upload(&destination, &spool, OnFailure::Stop, &reading);
    if tokio::time::timeout(SHUTDOWN_WAIT, flushing).await.is_err() {
        tracing::debug!("the remaining purchase records stay in their files");
    }
}

fn append(spool: &Spool, purchases: &[Purchase], job: &Job) {
    let folder = spool.folder.display();
    match spool.append(purchases) {
        Ok(_) if purchases.is_empty() => {}
        Ok(0) => job.succeeded(),
        Ok(lost) => job.failed(format!("{folder} is full, and {lost} records are lost")),
        Err(error) => job.failed(format!(
            "{} records are lost: {folder}: {error}",
            purchases.len()
        )),
    }
    if let Ok(files) = spool_files::closed_files(&spool.folder) {
        job.set_backlog(files.len() as u64);
    }
}

/// Uploads all records that are in the spool now. An unreadable file does not block the others.
async fn upload(
    destination: &impl Destination,
    spool: &SharedSpool,
    on_failure: OnFailure,
    job: &Job,
) {
    let describe = |path: &Path, error: io::Error| format!("{}: {error}", path.display());
    let spool = Arc::clone(spool).lock_owned().await;
    let folder = spool.folder.clone();
    let rotated = blocking_io(&folder, move |_| spool_files::rotate(&spool.folder)).await;
    // A rename can fail on a full disk, where uploading the closed files frees space.
    let mut outcome = rotated.map_err(|error| describe(&folder, error));
    let files = blocking_io(&folder, spool_files::closed_files).await;
    let files = files.unwrap_or_else(|error| {
        outcome = Err(describe(&folder, error));
        Vec::new()
    });
    for (file, path) in files {
        match upload_file(destination, file, &path, on_failure).await {
            Ok(ControlFlow::Continue(())) => {}
            Ok(ControlFlow::Break(())) => break,
            // The file was handed to a node meanwhile.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => outcome = Err(describe(&path, error)),
        }
    }
    job.report(outcome);
}

/// Deletes the file once all its records are stored.
async fn upload_file(
    destination: &impl Destination,
    file: Uuid,
    path: &Path,
    on_failure: OnFailure,
) -> io::Result<ControlFlow<()>> {
    let mut reader = blocking_io(path, move |path| BatchReader::open(file, path)).await?;
    loop {
        let batch;
        (batch, reader) = spawn_blocking(move || (reader.next_batch(), reader)).await?;
        let Some(records) = batch? else { break };
        while !destination.store(&records).await {
            match on_failure {
                OnFailure::Retry => tokio::time::sleep(PERIOD).await,
                OnFailure::Stop => return Ok(ControlFlow::Break(())),
            }
        }
    }
    if reader.damaged_lines > 0 {
        let lines = reader.damaged_lines;
        tracing::warn!(%file, lines, "skipped damaged lines of the purchase log");
    }
    blocking_io(path, spool_files::remove)
        .await
        .map(ControlFlow::Continue)
}
