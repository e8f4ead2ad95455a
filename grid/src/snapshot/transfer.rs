//! The parts of a snapshot transfer that Raft's installs and rebuilds share. A transfer times out only when it makes no progress.

use std::io;
use std::time::Duration;

use bytes::Bytes;
#[cfg(not(feature = "sim"))]
use tokio::io::AsyncWriteExt;

use super::SnapshotFile;
use crate::jobs::JobSpec;
use crate::platform::AsyncFile;
use crate::transport::{StreamReceiver, StreamSender};

pub(crate) static JOB: JobSpec = JobSpec::new(
    "snapshot_transfers",
    "receives snapshots for new, lagging and halted replicas",
    "the node needs room for the partition's snapshot on its disk and in its memory (`grid snapshot list` has the sizes), and a \
     working link to the leader. The transfer is retried automatically",
)
.on_demand(Duration::from_secs(300))
.explained_by(&["disk_full", "dead_node"]);

/// One sync of a whole large file would stall the log's syncs, and outlast the sender's timeout.
const SYNC_EVERY_BYTES: u64 = 8 << 20;

/// The peer's next message, unless it is silent for `stall`.
pub(crate) async fn next(receiver: &mut StreamReceiver, stall: Duration) -> io::Result<Bytes> {
    receiver.reply_within(stall).await.map_err(io::Error::other)
}

/// Writes `bytes` of chunks to a synced file, and acknowledges each chunk with an empty message.
pub(crate) async fn receive(
    file: &SnapshotFile,
    bytes: u64,
    (sender, receiver): (&StreamSender, &mut StreamReceiver),
    stall: Duration,
    on_chunk: impl Fn(),
) -> io::Result<()> {
    let mut out = AsyncFile::create(&file.path).await?;
    let (mut received, mut synced) = (0, 0);
    while received < bytes {
        let chunk = receiver
            .chunk_within(stall)
            .await
            .map_err(io::Error::other)?;
        received += chunk.len() as u64;
        if received > bytes {
            return Err(io::Error::other("the peer sent more than it announced"));
        }
        on_chunk();
        out.write_all(&chunk).await?;
        if received == bytes || received - synced >= SYNC_EVERY_BYTES {
            out.sync_all().await?;
            synced = received;
        }
        sender.send(Bytes::new()).await.map_err(io::Error::other)?;
    }
    Ok(())
}

/// Sends an empty message each `period` while `work` runs, so that the peer keeps waiting. The work goes on without the peer.
pub(crate) async fn keep_alive<T>(
    sender: &StreamSender,
    period: Duration,
    work: impl Future<Output = T>,
) -> T {
    tokio::pin!(work);
    loop {
        if let Ok(done) = tokio::time::timeout(period, &mut work).await {
            return done;
        }
        let _ = tokio::time::timeout(period, sender.send(Bytes::new())).await;
    }
}
