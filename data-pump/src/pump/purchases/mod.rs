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

mod spool;
#[cfg(test)]
mod tests;
mod upload;

use std::net::IpAddr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sqlx::PgConnection;
use uuid::Uuid;

use self::upload::Destination;
pub(super) use self::upload::keep_purchases;
use super::connections::WRITE_WAIT;
use super::error::{WriteError, WriterFailure};
use super::partition_writer::settle;
use super::service_stats::DatabaseRoute;
use super::shared::{Shared, acquire};
use crate::projections::statement_builder::{Columns, Route, execute};

/// The most records in one transaction or one message to a node.
const RECORDS_MAX: usize = 1_000;
/// The longest names of an operation and an outcome, in bytes.
const NAME_BYTES_MAX: usize = 64;

/// One record of the purchase log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Purchase {
    /// The time of the request, in milliseconds since the Unix epoch.
    pub at_ms: i64,
    /// The requested operation, such as `check_out`.
    pub operation: String,
    /// The caller's user ID.
    pub person: Uuid,
    /// The caller's IP address.
    pub address: IpAddr,
    /// The event that the request was for.
    pub event_id: Uuid,
    /// The ID of the hold, order or ticket.
    pub subject: Uuid,
    /// `ok`, or the rejection's error code.
    pub outcome: String,
    /// The number of identical rejections that this record counts; 1 for a success.
    #[serde(default = "once", skip_serializing_if = "is_once")]
    pub times: u32,
}

const fn once() -> u32 {
    1
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde wants it so")]
const fn is_once(times: &u32) -> bool {
    *times == 1
}

impl Purchase {
    fn is_plausible(&self) -> bool {
        let is_name = |text: &str| {
            let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte == b'_';
            !text.is_empty() && text.len() <= NAME_BYTES_MAX && text.bytes().all(is_plain)
        };
        is_name(&self.operation) && is_name(&self.outcome)
    }
}

/// A batch of consecutive records from one spool file.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Records {
    file: Uuid,
    first_line: u32,
    purchases: Vec<Purchase>,
}

impl Records {
    /// Whether the batch is within the limits that a real gateway observes.
    pub(super) fn are_plausible(&self) -> bool {
        self.purchases.len() <= RECORDS_MAX && self.purchases.iter().all(Purchase::is_plausible)
    }
}

impl Destination for DatabaseRoute {
    async fn store(&self, records: &Records) -> bool {
        match self {
            Self::Pump(shared) => {
                let written = write_records(shared, records).await;
                if let Err(error) = &written {
                    tracing::debug!(%error, "purchases are written later");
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
