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

use std::path::PathBuf;
use std::sync::Arc;

use data_pump::projections::statement_builder::{Columns, InsertMode, execute};
use data_pump::pump::{DatabaseRoute, PumpContext, Uploader, WRITE_WAIT, WriterFailure};
use grid::Deposit;
use sqlx::PgConnection;

pub use self::records::Purchase;
use self::records::Records;
use self::upload::{Destination, spool_and_upload};

pub(crate) const DELETE_EXPIRED: &str =
    "DELETE FROM purchases WHERE at < now() - $1 * interval '1 day'";

/// Spools records in `folder` while the database is unavailable. `take` returns the records since its previous call.
pub fn uploader(folder: PathBuf, take: Box<dyn Fn() -> Vec<Purchase> + Send + Sync>) -> Uploader {
    Box::new(|route, stop| Box::pin(spool_and_upload(route, stop, folder, take)))
}

/// Writes a standalone gateway's records. Returns any other deposit.
pub(crate) async fn store_deposit(pump: &Arc<PumpContext>, deposit: Deposit) -> Option<Deposit> {
    let Ok(records) = serde_json::from_slice::<Records>(&deposit.payload) else {
        return Some(deposit);
    };
    if !records.are_plausible() {
        tracing::warn!("a gateway's purchase records are invalid");
        return None;
    }
    match write_records(pump, &records).await {
        Ok(()) => deposit.kept(),
        Err(error) => tracing::debug!(%error, "cannot write a gateway's purchase records yet"),
    }
    None
}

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
async fn write_records(shared: &Arc<PumpContext>, records: &Records) -> Result<(), WriterFailure> {
    shared
        .with_connection(async |connection| write(connection, records).await)
        .await
}

async fn write(connection: &mut PgConnection, records: &Records) -> Result<(), sqlx::Error> {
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
            .insert("purchases", InsertMode::Tolerant)
    });
    execute(connection, insert).await?;
    Ok(())
}
