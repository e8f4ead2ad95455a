//! The purchase log's records, as spool files store them and gateways send them to nodes.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The most records in one transaction.
pub(super) const RECORDS_MAX: usize = 1_000;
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
    pub(super) fn is_plausible(&self) -> bool {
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
pub(crate) struct Records {
    pub(super) file: Uuid,
    pub(super) first_line: u32,
    pub(super) purchases: Vec<Purchase>,
}

impl Records {
    /// Encodes the batch in parts that a node accepts.
    pub(super) fn to_deposits(&self) -> serde_json::Result<Vec<Vec<u8>>> {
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
    pub(crate) fn are_plausible(&self) -> bool {
        self.purchases.len() <= RECORDS_MAX && self.purchases.iter().all(Purchase::is_plausible)
    }
}
