//! Archives the grid's safeguards, and records how far the database is complete. The meta group's leader does both.
//!
//! A round notes the time, and then each partition's log index. A later round stores that time, once all checkpoints have reached
//! those indexes. So the stored time is that of the slowest partition, and idle partitions do not hold it back.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use grid::Read;
use grid::jobs::{Job, JobSpec};
use grid_core::Timestamp;
use processing_unit::Query;
use processing_unit::messages::DomainQuery;

use super::error::WriterFailure;
use super::jobs::{DATABASE_FINDINGS, DATABASE_REMEDY};
use super::shared::PumpContext;
use crate::archive::safeguards::Beat;
use crate::columns::log_index;

const PERIOD: Duration = Duration::from_secs(1);
/// The period while nothing changes, for a private database, which has no standby.
const PRIVATE_PERIOD: Duration = Duration::from_secs(60);
const READ_WAIT: Duration = Duration::from_secs(2);
/// The timeout of the round at a shutdown, when the meta group may have lost its quorum.
const LAST_ROUND_WAIT: Duration = Duration::from_millis(500);
const GATEWAYS_MAX: usize = 64;

pub(super) static JOB: JobSpec = JobSpec::new(
    "sql_safeguards",
    "archives the revocations, operators, record of keys and placement policy",
    DATABASE_REMEDY,
)
.grace(super::connections::WRITE_WAIT)
.explained_by(DATABASE_FINDINGS);

#[derive(Default)]
struct Rounds {
    /// The version that was stored last, and when.
    stored: Option<(String, Instant)>,
    sample: Option<(Timestamp, Vec<i64>)>,
}

pub(super) async fn run(shared: Arc<PumpContext>, job: Job) {
    let (mut revocations, mut operators) = (shared.client.revocations(), shared.client.operators());
    let mut rounds = Rounds::default();
    let beating = async {
        loop {
            tokio::select! {
                () = tokio::time::sleep(PERIOD) => {}
                Ok(()) = revocations.changed() => {}
                Ok(()) = operators.changed() => {}
            }
            match rounds.run(&shared).await {
                Ok(true) => job.succeeded(),
                Ok(false) => job.idle(),
                Err(error) => job.failed(error),
            }
        }
    };
    shared.until_stopped(beating).await;
    // A failure loses only the changes of the last moment.
    let _ = tokio::time::timeout(LAST_ROUND_WAIT, rounds.run(&shared)).await;
}

impl Rounds {
    /// Returns whether this node is in charge.
    async fn run(&mut self, shared: &Arc<PumpContext>) -> Result<bool, WriterFailure> {
        let client = &shared.client;
        let Some(at) = grid::time::if_agreed().filter(|_| shared.has_schema()) else {
            return Ok(false);
        };
        let version = tokio::time::timeout(READ_WAIT, client.safeguards_version()).await;
        let Ok(Some(version)) = version else {
            *self = Self::default();
            return Ok(false);
        };
        let version = format!("{version} {}", shared.seal.key_id());
        let is_private = shared.shares_machine || shared.connections.is_single();
        let is_stored =
            |(stored, at): &(String, Instant)| *stored == version && at.elapsed() < PRIVATE_PERIOD;
        if is_private && self.stored.as_ref().is_some_and(is_stored) {
            return Ok(true);
        }
        let mut gateways = client.gateways();
        gateways.truncate(GATEWAYS_MAX);
        let beat = Beat {
            grid_id: shared.grid_id,
            version: &version,
            at,
            gateways: &gateways,
            sample: self.sample.as_ref(),
        };
        let writing = shared.with_connection(async |connection| {
            let is_reached = beat.write(connection).await?;
            if is_reached.is_none() {
                beat.write_safeguards(connection, &shared.seal, &client.safeguards())
                    .await?;
            }
            Ok(is_reached == Some(true))
        });
        let is_reached = writing.await?;
        self.stored = Some((version, Instant::now()));
        if is_reached || self.sample.is_none() {
            // The time precedes the safeguards' version too, so a complete database has them.
            self.sample = log_indexes(shared).await.map(|indexes| (at, indexes));
        }
        Ok(true)
    }
}

/// Each partition's log index, which includes every write that was acknowledged before the call.
async fn log_indexes(shared: &PumpContext) -> Option<Vec<i64>> {
    let deadline = Instant::now() + READ_WAIT;
    let reads = shared.client.layout().iter().map(|partition| {
        let query = Query::new(DomainQuery::Unread);
        shared
            .client
            .query(partition, query, Read::Linearizable, deadline)
    });
    let answers = try_join_all(reads).await.ok()?;
    Some(
        answers
            .iter()
            .map(|answer| log_index(answer.position.index))
            .collect(),
    )
}
