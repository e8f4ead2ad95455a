//! Admin routes for this node's status, and for rebuilding a replica, moving a leader, and taking or downloading a snapshot.

use std::time::{Duration, Instant};

use axum::body::Body;
use axum::extract::Path;
use axum::http::{HeaderName, Uri, header};
use axum::response::IntoResponse;
use grid::{LeaderCommand, NodeId, NodeStatus, OperationError};
use grid_core::{PartitionId, Timestamp};
use serde::{Deserialize, Serialize};
use tokio::io::AsyncReadExt;

use crate::calls::RawRequest;
use crate::connection::http::{self, HttpResult, ok};
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use crate::shared::SharedState;

/// How long a request waits for the outcome of an operation. The operation itself ends sooner if it makes no progress.
const OPERATION_TIMEOUT_MS: u64 = 6 * 3_600_000;
const SNAPSHOT_CHUNK_BYTES: usize = 256 << 10;

const SNAPSHOT_INDEX: HeaderName = HeaderName::from_static("x-snapshot-index");

#[derive(Serialize)]
struct LocalNodeStatus {
    node_id: NodeId,
    status: NodeStatus,
}

/// Selects a replica by its node.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Target {
    node: NodeId,
}

#[derive(Serialize, schemars::JsonSchema)]
pub(super) struct SnapshotTaken {
    #[schemars(with = "u32")]
    partition: PartitionId,
    node_id: NodeId,
    index: u64,
}

impl From<OperationError> for Failure {
    fn from(error: OperationError) -> Self {
        let code = match error {
            OperationError::NotHeld => ErrorCode::NotFound,
            OperationError::Leads | OperationError::Diverged => ErrorCode::BadRequest,
            OperationError::Failed(_) => ErrorCode::Internal,
            OperationError::NoLeader | OperationError::Busy => ErrorCode::Unavailable,
            // The node may have got the request, and may still be working on it.
            OperationError::Unreachable { .. } | OperationError::TimedOut => {
                return Self::outcome_unknown(error.to_string());
            }
        };
        Self::new(code, error.to_string())
    }
}

pub(super) fn node_id(text: &str) -> Result<NodeId, Failure> {
    text.parse()
        .map_err(|_| Failure::bad_request("the node ID must be a number"))
}

/// Parses the target replica: the partition from the path, and the node from the body.
async fn parse_replica(
    partition: &str,
    body: http::Body,
) -> Result<(PartitionId, NodeId), Failure> {
    let partition = http::partition(partition)?;
    let Target { node } = body.json().await?;
    Ok((partition, node))
}

fn deadline() -> Instant {
    Instant::now() + Duration::from_millis(OPERATION_TIMEOUT_MS)
}

/// This node's own status. It contacts no peers, so it also works when the node is isolated.
pub(super) async fn node(shared: SharedState) -> HttpResult {
    let node = shared.node()?;
    ok(&LocalNodeStatus {
        node_id: node.node_id(),
        status: node.status(),
    })
}

/// Rebuilds a replica from its leader.
pub(super) async fn rebuild(
    shared: SharedState,
    Path(id): Path<String>,
    body: http::Body,
) -> HttpResult {
    let (partition, node) = parse_replica(&id, body).await?;
    ok(&shared.node()?.rebuild(node, partition, deadline()).await?)
}

/// Transfers a partition's leadership to a node.
pub(super) async fn move_leader(
    shared: SharedState,
    Path((id, node)): Path<(String, String)>,
) -> HttpResult {
    let partition = http::partition(&id)?;
    let node = node_id(&node)?;
    let command = LeaderCommand::TransferTo(node);
    let moving = shared
        .node()?
        .order_leader(partition, command, shared.grid.deadline());
    moving.await.map_err(|error| match error {
        OperationError::Failed(reason) => Failure::bad_request(reason),
        error => error.into(),
    })?;
    ok(&serde_json::json!({"partition": partition, "leader": node}))
}

/// Takes a snapshot of a replica, unless one exists at its current position.
pub(super) async fn take_snapshot(
    shared: SharedState,
    Path(id): Path<String>,
    body: http::Body,
) -> HttpResult {
    let (partition, node) = parse_replica(&id, body).await?;
    let index = shared
        .node()?
        .take_snapshot(node, partition, deadline())
        .await?;
    ok(&SnapshotTaken {
        partition,
        node_id: node,
        index,
    })
}

/// Selects a snapshot.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(super) struct Moment {
    /// A future time, in milliseconds since the Unix epoch. The snapshot has the state at that time.
    at: Option<u64>,
    /// With `at`, the partition's leader. By default this node.
    node: Option<NodeId>,
}

/// Downloads a snapshot file: this node's newest, or the leader's for the time `?at=`.
pub(super) async fn fetch_snapshot(
    shared: SharedState,
    Path(id): Path<String>,
    uri: Uri,
) -> HttpResult {
    let moment: Moment = RawRequest::Query(&uri).read_with_hints()?;
    let partition = http::partition(&id)?;
    let node = shared.node()?;
    if let Some(at) = moment.at.map(Timestamp::from_millis) {
        let leader = moment.node.unwrap_or_else(|| node.node_id());
        let snapshot = node.open_snapshot(leader, partition, at).await?;
        let headers = snapshot_headers(snapshot.index, snapshot.bytes);
        let body = futures_util::stream::try_unfold(snapshot, |mut snapshot| async move {
            let chunk = snapshot.next_chunk().await?;
            Ok::<_, std::io::Error>(chunk.map(|chunk| (chunk, snapshot)))
        });
        return Ok((headers, Body::from_stream(body)).into_response());
    }
    if moment.node.is_some() {
        return Err(Failure::bad_request("`node` needs `at`").into());
    }
    let (index, path) = node
        .newest_snapshot(partition)
        .ok_or_else(|| Failure::not_found("this node has no snapshot of the partition"))?;
    let unreadable = |error: std::io::Error| {
        Failure::new(
            ErrorCode::Internal,
            format!("the snapshot cannot be read: {error}"),
        )
    };
    let file = tokio::fs::File::open(path).await.map_err(unreadable)?;
    let bytes = file.metadata().await.map_err(unreadable)?.len();
    let headers = snapshot_headers(index, bytes);
    Ok((headers, Body::from_stream(chunks(file))).into_response())
}

fn snapshot_headers(index: u64, bytes: u64) -> [(HeaderName, String); 3] {
    [
        (header::CONTENT_TYPE, "application/octet-stream".to_owned()),
        (header::CONTENT_LENGTH, bytes.to_string()),
        (SNAPSHOT_INDEX, index.to_string()),
    ]
}

/// Streams a file in chunks, which are read on demand.
fn chunks(
    file: tokio::fs::File,
) -> impl futures_util::Stream<Item = std::io::Result<bytes::Bytes>> + Send {
    futures_util::stream::try_unfold(file, |mut file| async move {
        let mut chunk = vec![0; SNAPSHOT_CHUNK_BYTES];
        let read = file.read(&mut chunk).await?;
        chunk.truncate(read);
        Ok((read > 0).then(|| (chunk.into(), file)))
    })
}
