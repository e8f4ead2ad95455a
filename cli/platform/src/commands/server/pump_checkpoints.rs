//! Passes the pump's checkpoints from the database to a node's replicas. With them, a node detects that its disk is an outdated
//! copy before it sells anything from that state.

use std::collections::BTreeMap;
use std::time::Duration;

use data_pump::verify::{DatabaseError, Verifier};
use grid::GridClient;
use grid_core::PartitionId;
use processing_unit::Platform;
use uuid::Uuid;

/// The timeout for reading the checkpoints. A node must be able to start without the database.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// Reports each partition's checkpoint in the database to this node's replicas, and retires a grid that has been replaced.
pub(crate) async fn report_to_replicas(
    client: &GridClient<Platform>,
    grid_id: Uuid,
    database_url: &str,
) {
    let takeover = data_pump::pump::check_for_takeover(client, database_url, QUERY_TIMEOUT);
    let (written, ()) = tokio::join!(
        tokio::time::timeout(QUERY_TIMEOUT, positions(grid_id, database_url)),
        takeover
    );
    match written {
        Ok(Ok(written)) => client.note_written(&written),
        Ok(Err(error)) => {
            tracing::info!(%error, "the pump's checkpoints cannot be read from the database")
        }
        Err(_) => tracing::warn!("reading the pump's checkpoints from the database timed out"),
    }
}

async fn positions(
    grid_id: Uuid,
    database_url: &str,
) -> Result<BTreeMap<PartitionId, u64>, DatabaseError> {
    let mut database = Verifier::connect(database_url).await?;
    let written = database.applied_indexes(grid_id).await?;
    // Release the connection: some databases serve only one at a time.
    database.pause().await;
    let positions = written.into_iter().filter_map(|(partition, index)| {
        Some((
            PartitionId(partition.try_into().ok()?),
            index.try_into().ok()?,
        ))
    });
    Ok(positions.collect())
}
