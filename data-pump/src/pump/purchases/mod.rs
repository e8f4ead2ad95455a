//! The purchase log: records each purchase, return and transfer with its user, IP address and outcome, including rejections.
//!
//! ```text
//!   gateway ─► its spool file ─► this node's pump, or any node's ─► the table `purchases`
//! ```
//!
//! The records bypass the Raft log, because IP addresses should be kept for a year and not for ever. They are spooled to files,
//! so a database outage loses none, and a killed process loses only the last second.
//!
//! Invariant: the file's ID and the line number identify a record, so repeated writes store it only once.

mod records;
mod spool;
#[cfg(test)]
mod tests;
mod upload;

use std::sync::Arc;

use sqlx::PgConnection;

pub use self::records::Purchase;
pub(super) use self::records::Records;
use self::upload::Destination;
pub(super) use self::upload::keep_purchases;
use super::connections::WRITE_WAIT;
use super::error::{WriteError, WriterFailure};
use super::partition_writer::settle;
use super::service_stats::DatabaseRoute;
use super::shared::{Shared, acquire};
use crate::projections::statement_builder::{Columns, Route, execute};

impl Destination for DatabaseRoute {
    async fn store(&self, records: &Records) -> bool {
        match self {
            Self::Pump(shared) => {
                let written = write_records(shared, records).await;
                if let Err(error) = &written {
                    tracing::debug!(%error, "cannot write purchase records, and will retry");
                }
                written.is_ok()
            }
            Self::Nodes(client) => match serde_json::to_vec(records) {
                Ok(payload) => client.deposit(&payload, WRITE_WAIT).await,
                Err(_) => false,
            },
        }
    }
}

/// Writes with one of the pump's connections.
pub(super) async fn write_records(
    shared: &Arc<Shared>,
    records: &Records,
) -> Result<(), WriterFailure> {
    shared.make_schema().await?;
    let mut lease = acquire(shared).await?;
    let written = tokio::time::timeout(WRITE_WAIT, write(&mut lease, records)).await;
    settle(lease, written).await
}

async fn write(connection: &mut PgConnection, records: &Records) -> Result<(), WriteError> {
    let lines = records.first_line..u32::MAX;
    let insert = Columns::of(lines.zip(&records.purchases)).map(|columns| {
        columns
            .key("file", |_| records.file)
            .key("line", |(line, _)| i64::from(line))
            .time("at", |(_, row)| row.at_ms)
            .column("operation", |(_, row)| row.operation.as_str())
            .column("person", |(_, row)| row.person)
            .address("address", |(_, row)| row.address)
            .column("event_id", |(_, row)| row.event_id)
            .column("subject", |(_, row)| row.subject)
            .column("outcome", |(_, row)| row.outcome.as_str())
            .column("times", |(_, row)| i64::from(row.times))
            .insert("purchases", Route::Tolerant)
    });
    execute(connection, insert).await?;
    Ok(())
}
