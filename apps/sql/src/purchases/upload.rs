//! The task that moves purchase records from a gateway to the spool, and from there to the database.
//!
//! Spooling never waits for an upload. Otherwise a slow database or a long backlog would overflow the gateway's buffer.

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use tokio::sync::watch;
use uuid::Uuid;

use super::records::{Purchase, Records};
use super::spool::{BatchReader, Spool};

/// How often records are spooled and uploaded, and how often a failed batch is retried.
pub(super) const PERIOD: Duration = Duration::from_secs(1);
/// How long a shutdown waits for the last records to be written.
const SHUTDOWN_WAIT: Duration = Duration::from_secs(2);

/// The receiver of uploads.
pub(crate) trait Destination {
    /// Returns whether all records were stored.
    async fn store(&self, records: &Records) -> bool;
}

#[derive(Clone, Copy)]
enum OnFailure {
    Retry,
    /// The remaining files stay for the next start.
    Stop,
}

/// Spools and uploads records until `stop`, then flushes the rest. `take` returns the records since its previous call.
pub(crate) async fn spool_and_upload(
    destination: impl Destination,
    mut stop: watch::Receiver<bool>,
    folder: PathBuf,
    take: impl Fn() -> Vec<Purchase>,
) {
    let spool = Spool { folder };
    let (spooled, mut awaited) = watch::channel(());
    let spooling = async {
        loop {
            tokio::time::sleep(PERIOD).await;
            append(&spool, &take());
            spooled.send_replace(());
        }
    };
    let uploading = async {
        while awaited.changed().await.is_ok() {
            upload(&destination, &spool, OnFailure::Retry).await;
        }
    };
    tokio::select! {
        _ = stop.wait_for(|stop| *stop) => {}
        () = spooling => {}
        () = uploading => {}
    }
    append(&spool, &take());
    let flushing = upload(&destination, &spool, OnFailure::Stop);
    if tokio::time::timeout(SHUTDOWN_WAIT, flushing).await.is_err() {
        tracing::debug!("the remaining purchase records will be uploaded after the next start");
    }
}

fn append(spool: &Spool, purchases: &[Purchase]) {
    match spool.append(purchases) {
        Ok(0) => {}
        Ok(lost) => tracing::error!(
            lost,
            "the purchase log's spool is full; check the database with `grid pump status`"
        ),
        Err(error) => tracing::error!(%error, "the purchase log cannot be written"),
    }
}

/// Uploads all records that are in the spool now. An unreadable file does not block the others.
async fn upload(destination: &impl Destination, spool: &Spool, on_failure: OnFailure) {
    // A rename can fail on a full disk, where uploading the closed files frees space.
    if let Err(error) = spool.rotate() {
        tracing::error!(%error, "the purchase log cannot be rotated");
    }
    let files = spool.closed_files().unwrap_or_else(|error| {
        tracing::error!(%error, "the purchase log's files cannot be listed");
        Vec::new()
    });
    for (file, path) in files {
        match upload_file(destination, file, &path, on_failure).await {
            Ok(ControlFlow::Continue(())) => {}
            Ok(ControlFlow::Break(())) => return,
            Err(error) => {
                tracing::error!(%error, path = %path.display(), "the purchase log cannot be read");
            }
        }
    }
}

/// Deletes the file once all its records are stored.
async fn upload_file(
    destination: &impl Destination,
    file: Uuid,
    path: &Path,
    on_failure: OnFailure,
) -> io::Result<ControlFlow<()>> {
    let mut reader = BatchReader::open(file, path)?;
    while let Some(records) = reader.next_batch()? {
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
    fs::remove_file(path).map(ControlFlow::Continue)
}
