//! The purchase log: records each purchase, return and transfer with its user, IP address and outcome, including rejections.
//!
//! ```text
//!   gateway ─► its spool file ─► this node's pump, or any node's ─► the table `purchases`
//! ```
//!
//! The records bypass the Raft log, because IP addresses should be kept for a year and not for ever. They are spooled to files,
//! so a database outage loses none, and a killed process loses only the last second. A process that leaves hands its files
//! to a node: see [`data_pump::pump::spool_files`].
//!
//! Invariant: the file's ID and the line number identify a record, so repeated writes store it only once.

mod spool;
#[cfg(test)]
mod tests;
mod upload;

use std::path::PathBuf;
use std::sync::Arc;

pub use app_projections::purchases::Purchase;
use app_projections::purchases::{Records, insert};
use data_pump::projections::statement_builder::{InsertMode, execute};
use data_pump::pump::{
    DATABASE_FINDINGS, DATABASE_REMEDY, DatabaseRoute, PumpContext, Uploader, WRITE_WAIT,
    WriterFailure,
};
use grid::jobs::{Job, JobSpec};
use grid::{Deposit, Router};
use sqlx::PgConnection;

use self::upload::{Destination, spool_and_upload};

pub(crate) const DELETE_EXPIRED: &str = "DELETE FROM purchases WHERE at < to_timestamp($1::bigint)";

static UPLOAD: JobSpec = JobSpec::new(
    "purchase_upload",
    "writes the purchase log to the database",
    DATABASE_REMEDY,
)
.explained_by(DATABASE_FINDINGS);

/// Spools records in `folder` while the database is unavailable. `take` returns the records since its previous call.
pub fn uploader(folder: PathBuf, take: Box<dyn Fn() -> Vec<Purchase> + Send + Sync>) -> Uploader {
    Box::new(|route: DatabaseRoute, stop| {
        let jobs = route.jobs().clone();
        let job = jobs.register(&UPLOAD);
        let database = Database {
            route,
            job: job.clone(),
        };
        // The task returns only at a stop.
        job.run(spool_and_upload(database, stop, folder, take, jobs))
            .may_end_if(|| true)
    })
}

/// Writes a standalone gateway's records. Returns any other deposit.
pub(crate) async fn store_upload(pump: &Arc<PumpContext>, deposit: Deposit) -> Option<Deposit> {
    let Ok(records) = Records::from_deposit(&deposit.payload) else {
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

struct Database {
    route: DatabaseRoute,
    job: Job,
}

impl Destination for Database {
    async fn store(&self, records: &Records) -> bool {
        let written = match &self.route {
            DatabaseRoute::Pump(shared) => write_records(shared, records)
                .await
                .map_err(|error| error.to_string()),
            DatabaseRoute::Nodes(client) => deposit(client, records).await,
        };
        self.route.report(&self.job, written)
    }
}

async fn deposit(client: &Router, records: &Records) -> Result<(), String> {
    let payloads = records.to_deposits().map_err(|error| error.to_string())?;
    for payload in payloads {
        if !client.deposit(&payload, WRITE_WAIT).await {
            return Err("no node can write to the database".to_owned());
        }
    }
    Ok(())
}

/// Writes with one of the pump's connections.
async fn write_records(shared: &Arc<PumpContext>, records: &Records) -> Result<(), WriterFailure> {
    shared
        .with_connection(async |connection| write(connection, records).await)
        .await
}

async fn write(connection: &mut PgConnection, records: &Records) -> Result<(), sqlx::Error> {
    let mut written = execute(connection, insert(records, InsertMode::Fast)).await;
    if let Err(sqlx::Error::Database(_)) = written {
        // An earlier upload may have stored some of the records.
        written = execute(connection, insert(records, InsertMode::Tolerant)).await;
    }
    written.map(drop)
}
