//! Retires the grid when any server of its database records that a restored grid has replaced it.
//!
//! A writer notices a takeover only on the server that it writes to. After a standby's promotion that is still the old primary.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use grid::NodeClient;
use grid::jobs::{Job, JobSpec};
use sqlx::{Connection as _, PgConnection};
use uuid::Uuid;

use super::claim::replacement;
use super::shared::PumpContext;
use crate::database::{Address, within};

const PERIOD: Duration = Duration::from_secs(1);
/// Short, so that a connection that a cut link has swallowed is soon replaced.
const ANSWER_WAIT: Duration = Duration::from_secs(4);
const APPLICATION: &str = "spacegrid-look";

pub(super) static JOB: JobSpec = JobSpec::internal("takeover_watch", "asks each database server whether the grid was replaced")
    .remedy("finish the takeover, or else stop the promoted server and make it a replica again (docs/operating/standby.md)");

pub(super) async fn run(shared: Arc<PumpContext>, job: Job) {
    let address = shared.connections.address();
    if address.server_count() > 1 {
        let are_primaries: &Vec<_> = &(0..address.server_count())
            .map(|_| AtomicBool::new(false))
            .collect();
        let watches = (0..address.server_count()).map(async |server| {
            let mut connection = None;
            loop {
                let is_primary = ask(&shared.client, (address, server), &mut connection).await;
                are_primaries[server].store(is_primary, Ordering::Relaxed);
                match are_primaries.iter().filter(|one| one.load(Ordering::Relaxed)).count() {
                    0 | 1 => job.succeeded(),
                    _ => job.failed("two servers of the database's URL accept this grid's writes, so the pump may use either"),
                }
                tokio::time::sleep(PERIOD).await;
            }
        });
        shared
            .until_stopped(async {
                let _: Vec<()> = join_all(watches).await;
            })
            .await;
    }
    job.finish();
}

/// Asks each server once, for a node that does not serve yet. Returns after `wait` at the latest.
#[async_recursion::async_recursion]
pub async fn check_for_takeover(client: &NodeClient, database_url: &str, wait: Duration) {
    // The pump reports an invalid URL.
    let Ok(address) = Address::parse(database_url) else {
        return;
    };
    let checks = (0..address.server_count()).map(async |server| {
        let mut connection = None;
        ask(client, (&address, server), &mut connection).await;
        if let Some(connection) = connection {
            // The answer is there, so an error does not matter.
            let _ = connection.close().await;
        }
    });
    let _ = tokio::time::timeout(wait, join_all(checks)).await;
}

/// Returns whether the server is a primary that belongs to this grid.
async fn ask(
    client: &NodeClient,
    (address, server): (&Address, usize),
    kept: &mut Option<PgConnection>,
) -> bool {
    let asking = async {
        let mut connection = match kept.take() {
            Some(connection) => connection,
            None => address.connect_to(server, APPLICATION).await?,
        };
        let grid_id = Uuid::from_u128(client.grid_id());
        if let Some(replacement) = replacement(&mut connection, grid_id).await? {
            client.retire(replacement.successor);
        }
        let query = format!(
            "SELECT FROM pump_checkpoint WHERE grid_id = '{grid_id}' AND NOT pg_is_in_recovery() LIMIT 1"
        );
        let rows = sqlx::raw_sql(sqlx::AssertSqlSafe(query))
            .fetch_all(&mut connection)
            .await?;
        *kept = Some(connection);
        Ok(!rows.is_empty())
    };
    within(ANSWER_WAIT, asking)
        .await
        .unwrap_or_else(|error: sqlx::Error| {
            // `grid standby watch` reports a standby that is down, and the writers report a primary.
            tracing::debug!(server, %error, "a database server does not answer");
            false
        })
}
