//! The purchase log's records, as spool files store them, gateways send them to nodes, and the pump inserts them.
//!
//! Every hold has a record. Encode and decode it with these functions, so that the generic code is compiled in this optimised crate.

use std::net::IpAddr;

use data_pump::projections::statement_builder::{Columns, InsertMode, Statement};
use data_pump::projections::values::int;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The most records in one transaction.
pub const RECORDS_MAX: usize = 1_000;
/// This many records of the largest size fit into a deposit's 64 KiB.
const DEPOSIT_RECORDS_MAX: usize = 128;
/// The year 10000, in milliseconds since the Unix epoch. A time that the database rejects would block the spool.
const AT_MS_MAX: i64 = 253_402_300_800_000;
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

const fn is_once(times: &u32) -> bool {
    *times == 1
}

impl Purchase {
    /// Appends the record's line of a spool file.
    pub fn write_line(&self, out: &mut Vec<u8>) -> serde_json::Result<()> {
        serde_json::to_writer(&mut *out, self)?;
        out.push(b'\n');
        Ok(())
    }

    /// Returns `None` for a damaged or implausible line. It may come from a standalone gateway, the least trusted process.
    pub fn from_line(line: &[u8]) -> Option<Self> {
        serde_json::from_slice(line).ok().filter(Self::is_plausible)
    }

    fn is_plausible(&self) -> bool {
        let is_name = |text: &str| {
            let is_plain =
                |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_';
            !text.is_empty() && text.len() <= NAME_BYTES_MAX && text.bytes().all(is_plain)
        };
        is_name(&self.operation) && is_name(&self.outcome) && (0..AT_MS_MAX).contains(&self.at_ms)
    }
}

/// A batch of consecutive records from one spool file.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Records {
    pub file: Uuid,
    pub first_line: u32,
    pub purchases: Vec<Purchase>,
}

impl Records {
    pub fn from_deposit(payload: &[u8]) -> serde_json::Result<Self> {
        serde_json::from_slice(payload)
    }

    /// Encodes the batch in parts that a node accepts.
    pub fn to_deposits(&self) -> serde_json::Result<Vec<Vec<u8>>> {
        let first_lines = (self.first_line..u32::MAX).step_by(DEPOSIT_RECORDS_MAX);
        let parts = first_lines.zip(self.purchases.chunks(DEPOSIT_RECORDS_MAX));
        let encoded = parts.map(|(first_line, part)| {
            serde_json::to_vec(&Self {
                file: self.file,
                first_line,
                purchases: part.to_vec(),
            })
        });
        encoded.collect()
    }

    /// Whether the batch is within the limits that a real gateway observes.
    pub fn are_plausible(&self) -> bool {
        self.purchases.len() <= RECORDS_MAX && self.purchases.iter().all(Purchase::is_plausible)
    }
}

pub fn insert(records: &Records, mode: InsertMode) -> Option<Statement> {
    let lines = records.first_line..u32::MAX;
    let columns = Columns::of(lines.zip(&records.purchases))?
        .key("file", |_| records.file)
        .key("line", |(line, _)| line.cast_signed())
        .time("at", |(_, row)| row.at_ms)
        .column("operation", |(_, row)| row.operation.as_str())
        .column("person", |(_, row)| row.person)
        .column("address", |(_, row)| row.address)
        .column("event_id", |(_, row)| row.event_id)
        .column("subject", |(_, row)| row.subject)
        .column("outcome", |(_, row)| row.outcome.as_str())
        .column("times", |(_, row)| int(row.times));
    Some(columns.insert("purchases", mode))
}
