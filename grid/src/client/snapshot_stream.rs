//! Reads a partition's snapshot for a backup from its leader, over the nodes' own authenticated connections.
//!
//! The leader holds the file open and sends one chunk for each request. So a backup can open all partitions at one moment, and
//! then read one after another at the speed of its store, without a copy on disk.

use std::io;
use std::sync::Arc;
use std::time::Duration;

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use bytes::Bytes;
use grid_core::{PartitionId, Timestamp, codec};
#[cfg(not(feature = "sim"))]
use tokio::io::AsyncReadExt;

use super::NodeClient;
use crate::error::OperationError;
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::AsyncFile;
use crate::service::wire::SERVICE_BACKUP;
use crate::snapshot::transfer;
use crate::transport::{Lane, StreamReceiver, StreamSender};

const CHUNK_BYTES: u64 = 1 << 20;
const KEEP_ALIVE_PERIOD: Duration = Duration::from_secs(10);
/// A leader that sends nothing for this long has failed.
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// How long a leader holds a file open while other partitions are read. A lost connection closes it at once.
const UNREAD_MAX: Duration = Duration::from_secs(24 * 3_600);

/// The leader's first message: the snapshot's log index and size.
type Opened = Result<(u64, u64), OperationError>;

enum Source {
    Local(AsyncFile),
    Peer(StreamSender, StreamReceiver),
}

/// An open snapshot file on some node. It stays readable when a newer snapshot replaces it.
pub struct SnapshotStream {
    /// The last log index that the snapshot includes.
    pub index: u64,
    /// The size of the whole file.
    pub bytes: u64,
    unread_bytes: u64,
    source: Source,
}

impl SnapshotStream {
    /// The next bytes, at most 1 MiB; `None` after the last. A transfer that ends early is an error.
    #[async_recursion]
    pub async fn next_chunk(&mut self) -> io::Result<Option<Bytes>> {
        if self.unread_bytes == 0 {
            return Ok(None);
        }
        let chunk = match &mut self.source {
            Source::Local(file) => {
                let mut chunk = vec![0_u8; self.unread_bytes.min(CHUNK_BYTES) as usize];
                file.read_exact(&mut chunk).await?;
                Bytes::from(chunk)
            }
            Source::Peer(sender, receiver) => {
                sender.send(Bytes::new()).await.map_err(io::Error::other)?;
                transfer::next(receiver, SILENCE_MAX).await?
            }
        };
        self.unread_bytes = self.unread_bytes.saturating_sub(chunk.len() as u64);
        Ok(Some(chunk))
    }
}

fn failed(error: impl std::fmt::Display) -> OperationError {
    OperationError::Failed(error.to_string())
}

impl NodeClient {
    /// Runs [`Self::snapshot_of_moment`] on `node`, which must lead the partition, and opens the file.
    #[async_recursion]
    pub async fn open_snapshot(
        &self,
        node: NodeId,
        partition: PartitionId,
        at: Timestamp,
    ) -> Result<SnapshotStream, OperationError> {
        let (index, bytes, source) = if node == self.node_id() {
            let (index, path) = self.snapshot_of_moment(partition, at).await?;
            let file = AsyncFile::open(&path).await.map_err(failed)?;
            let bytes = file.metadata().await.map_err(failed)?.len();
            (index, bytes, Source::Local(file))
        } else {
            let request = codec::encode(&(partition, at)).map_err(failed)?;
            let transport = &self.components.transport;
            let (sender, mut receiver) = transport
                .open_stream(node, Lane::Bulk, SERVICE_BACKUP, request.into())
                .map_err(|_| OperationError::Unreachable { node })?;
            let (index, bytes) = loop {
                let message = transfer::next(&mut receiver, SILENCE_MAX).await;
                let message = message.map_err(|error| {
                    OperationError::Failed(format!(
                        "node {node} sent no snapshot ({error}); it has stopped, or runs an older build"
                    ))
                })?;
                if !message.is_empty() {
                    break codec::decode::<Opened>(&message).map_err(failed)??;
                }
            };
            (index, bytes, Source::Peer(sender, receiver))
        };
        Ok(SnapshotStream {
            index,
            bytes,
            unread_bytes: bytes,
            source,
        })
    }
}

/// The leader's side of [`NodeClient::open_snapshot`].
pub(crate) async fn serve(
    components: Arc<Components>,
    (partition, at): (PartitionId, Timestamp),
    sender: StreamSender,
    receiver: StreamReceiver,
) {
    let client = NodeClient::new(components);
    let opening = client.open_snapshot(client.node_id(), partition, at);
    let opened = transfer::keep_alive(&sender, KEEP_ALIVE_PERIOD, opening).await;
    // A slow reader must not keep a stopped node's components alive.
    drop(client);
    if let Err(error) = send(opened, sender, receiver).await {
        tracing::info!(%error, %partition, "a backup did not read its snapshot to the end");
    }
}

async fn send(
    opened: Result<SnapshotStream, OperationError>,
    sender: StreamSender,
    mut receiver: StreamReceiver,
) -> io::Result<()> {
    let header: Opened = match &opened {
        Ok(stream) => Ok((stream.index, stream.bytes)),
        Err(error) => Err(error.clone()),
    };
    let header = codec::encode(&header).map_err(|error| io::Error::other(error.to_string()))?;
    sender.send(header.into()).await.map_err(io::Error::other)?;
    if let Ok(mut stream) = opened {
        while stream.unread_bytes > 0 {
            transfer::next(&mut receiver, UNREAD_MAX).await?;
            let chunk = stream.next_chunk().await?.unwrap_or_default();
            sender.send(chunk).await.map_err(io::Error::other)?;
        }
    }
    // The reader ends the stream, once it has the last message.
    let _ = transfer::next(&mut receiver, SILENCE_MAX).await;
    Ok(())
}
